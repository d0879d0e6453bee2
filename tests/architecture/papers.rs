//! The pages in `docs/tables` are generated from the code. `UPDATE_GOLDEN=1` writes them anew.

use kvorum::platform::telemetry::metrics::{METRICS, Metric};
use kvorum::server::config::{KEYS, Key};

use crate::project::{Project, Violation};

const TABLES: &str = "docs/tables";
const METRICS_SOURCES: &str = "src/platform/telemetry/metrics/";
const EXIT_CODES_SOURCE: &str = "src/cli/mod.rs";

const NOTICE: &str = "<!-- `UPDATE_GOLDEN=1 cargo test --test architecture` generates this page. -->";

/// The names of cookies, which look like metrics.
const COOKIES: [&str; 2] = ["kvorum_session", "kvorum_theme"];

/// The names of labels, which do so too.
const LABELS: [&str; 1] = ["kvorum_cluster"];

/// The path and the text of each generated page.
pub(crate) fn generate(project: &Project) -> [(String, String); 3] {
    [("settings", settings()), ("metrics", metrics()), ("exit_codes", exit_codes(project))]
        .map(|(name, text)| (format!("{TABLES}/{name}.md"), format!("{NOTICE}\n\n{text}")))
}

/// Each generated page is current.
pub(crate) fn check_tables(project: &Project) -> Vec<Violation> {
    let outdated = generate(project).into_iter().filter(|(path, text)| project.files.get(path) != Some(text));
    outdated.map(|(path, _)| Violation::new(&path, 1, "outdated: UPDATE_GOLDEN=1 writes it anew")).collect()
}

fn settings() -> String {
    let row = |key: &Key| {
        let note = if key.seeds { "; applies only to a new cluster" } else { "" };
        let default = if key.default.is_empty() { "none".to_owned() } else { format!("`{}`", key.default) };
        format!("| `{}` | {default} | {}{note} |\n", key.name, key.doc)
    };
    let head = "# Table of settings\n\n\
                [Configuration](../deploy/configuration.md) explains how to set these in a file, a variable or a flag.\n\n\
                | key | default | meaning |\n|---|---|---|\n";
    head.to_owned() + &KEYS.iter().map(row).collect::<String>()
}

fn metrics() -> String {
    let row = |Metric { name, kind, labels, scope, help }: &Metric| {
        let kind = format!("{kind:?}").to_lowercase();
        let scope = format!("{scope:?}").to_lowercase();
        let labels = labels.iter().map(|label| format!("`{label}`")).collect::<Vec<_>>().join(", ");
        format!("| `{name}` | {kind} | {labels} | {scope} | {help} |\n")
    };
    let head = "# Table of metrics\n\n\
                [Metrics](../operate/telemetry.md#labels-and-aggregation) explains the scopes, and the labels of all series.\n\n\
                | name | type | labels | scope | description |\n|---|---|---|---|---|\n";
    head.to_owned() + &METRICS.iter().map(row).collect::<String>()
}

/// The table is the one in the module comment of the command line.
fn exit_codes(project: &Project) -> String {
    let source = project.files.get(EXIT_CODES_SOURCE).map_or("", String::as_str);
    let rows = source.lines().filter_map(|line| line.strip_prefix("//! |")).map(|row| format!("|{row}\n"));
    let head = "# Table of exit codes\n\nThe server and all [commands](../api/command_line.md) share these statuses.\n\n";
    head.to_owned() + &rows.collect::<String>()
}

/// Every literal that starts with `kvorum_` is in the table of metrics, and stands in the folder for metrics.
pub(crate) fn check_metrics(project: &Project) -> Vec<Violation> {
    let mut violations = Vec::new();
    for (file, source) in project.crate_sources().filter(|(file, _)| !project.is_test_file(file)) {
        for (at, token) in source.texts().filter(|(at, t)| is_metric(&t.text) && !source.is_test(*at)) {
            let name = token.text.as_str();
            let line = source.tokens[at].line;
            if !METRICS.iter().any(|metric| metric.name == name) && !LABELS.contains(&name) {
                violations.push(Violation::new(
                    file,
                    line,
                    format!("`{name}` is not in the table of metrics"),
                ));
            }
            if !file.starts_with(METRICS_SOURCES) {
                violations.push(Violation::new(
                    file,
                    line,
                    format!("`{name}`: metric names live in {METRICS_SOURCES}"),
                ));
            }
        }
    }
    violations
}

fn is_metric(text: &str) -> bool {
    if COOKIES.contains(&text) {
        return false;
    }
    let rest = text.strip_prefix("kvorum_").unwrap_or("");
    !rest.is_empty() && rest.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outdated_or_missing_table_is_found() {
        let source = (EXIT_CODES_SOURCE, "//! Line.\n//! | 0 | done |\n");
        let [settings, metrics, codes] = generate(&Project::planted(&[source]));
        assert!(codes.1.ends_with("\n\n| 0 | done |\n"));
        let found =
            |pages: &[(&str, &str)]| check_tables(&Project::planted(&[pages, &[source]].concat())).len();
        let current = [&settings, &metrics, &codes].map(|(path, text)| (path.as_str(), text.as_str()));
        assert_eq!(found(&current), 0);
        assert_eq!(found(&current[1..]), 1);
        let edited = settings.1.replace("127.0.0.1:8080", "127.0.0.1:8081");
        assert_eq!(found(&[(&settings.0, &edited), current[1], current[2]]), 1);
    }

    #[test]
    fn a_metric_outside_the_table_or_its_folder_is_found() {
        let found = |file, text| check_metrics(&Project::planted(&[(file, text)])).len();
        assert_eq!(found("src/platform/telemetry/metrics/table.rs", "const A: &str = \"kvorum_keys\";"), 0);
        assert_eq!(found("src/platform/telemetry/metrics/table.rs", "const A: &str = \"kvorum_values\";"), 1);
        assert_eq!(found("src/engine/store/a.rs", "const A: &str = \"kvorum_keys\"; // \"kvorum_x\""), 1);
        assert_eq!(found("src/engine/store/a.rs", "const A: &str = \"kvorum_Keys kvorum_\";"), 0);
    }
}
