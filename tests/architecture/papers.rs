//! The pages in `src/docs` name the facts that users rely on: every config key with its default, every exit
//! code, every metric.
//!
//! `configuration.md` has exactly one row for each config key, with its default and its meaning, between the lines
//! `<!-- config keys: begin -->` and `<!-- config keys: end -->`. The exit codes in `command_line.md` are the rows at the
//! head of `src/cli/mod.rs`. Metric names are the literals that start with `kvorum_`. They stand in `metrics.md`, and in
//! the code only in `src/telemetry/metrics`.

use std::collections::BTreeMap;

use kvorum::config::Key;

use crate::project::{Project, Violation};

const CONFIGURATION: &str = "src/docs/configuration.md";
const COMMAND_LINE: &str = "src/docs/command_line.md";
const METRICS: &str = "src/docs/metrics.md";
const METRICS_SOURCES: &str = "src/telemetry/metrics/";
const KEY_TABLE: &str = "config keys";
const EXIT_CODES: &str = "src/cli/mod.rs";
const EXIT_CODE_TABLE: &str = "exit codes";

/// The page on configuration has one row for every config key of the code, and no other.
pub(crate) fn check_keys(project: &Project, keys: &[Key]) -> Vec<Violation> {
    let (table, first_line) = marked_table(project, CONFIGURATION, KEY_TABLE);
    let coded: Vec<String> = keys.iter().map(row).collect();
    let mut violations = Vec::new();
    for row in coded.iter().filter(|row| !table.lines().any(|line| line == *row)) {
        violations.push(Violation::new(
            CONFIGURATION,
            first_line,
            format!("the table lacks the row\n    {row}"),
        ));
    }
    for (at, row) in table.lines().enumerate().filter(|(_, row)| row.starts_with("| `")) {
        if !coded.iter().any(|known| known == row) {
            violations.push(Violation::new(
                CONFIGURATION,
                first_line + at,
                format!("there is no key for\n    {row}"),
            ));
        }
    }
    violations
}

fn row(key: &Key) -> String {
    let note = if key.seeds { "; applies only to a new cluster" } else { "" };
    let default = if key.default.is_empty() { "none".to_owned() } else { format!("`{}`", key.default) };
    format!("| `{}` | {default} | {}{note} |", key.name, key.doc)
}

/// Every metric name stands in the page on metrics and in the folder for metrics. (`kvorum_cluster` is a label.)
pub(crate) fn check_metrics(project: &Project) -> Vec<Violation> {
    let page = project.files.get(METRICS).map_or("", String::as_str);
    let mut violations = Vec::new();
    for (file, source) in project.crate_sources().filter(|(file, _)| !project.is_test_file(file)) {
        for (at, token) in source.texts().filter(|(at, t)| is_metric(&t.text) && !source.is_test(*at)) {
            let (name, line) = (&token.text, source.tokens[at].line);
            if !page.contains(&format!("`{name}`")) {
                violations.push(Violation::new(file, line, format!("`{name}` is not in {METRICS}")));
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

/// The page on the command line has the exit codes that the head of `src/cli/mod.rs` lists, and no others.
pub(crate) fn check_exit_codes(project: &Project) -> Vec<Violation> {
    let Some(source) = project.files.get(EXIT_CODES) else { return Vec::new() };
    let is_row = |row: &str| row.starts_with("| ") && row[2..].starts_with(|c: char| c.is_ascii_digit());
    let (table, first_line) = marked_table(project, COMMAND_LINE, EXIT_CODE_TABLE);
    let comments =
        source.lines().enumerate().filter_map(|(at, line)| Some((line.strip_prefix("//! ")?, at + 1)));
    let coded: BTreeMap<&str, usize> = comments.filter(|(row, _)| is_row(row)).collect();
    let mut violations = Vec::new();
    if coded.is_empty() {
        violations.push(Violation::new(EXIT_CODES, 1, "no table of exit codes at the head of the file"));
    }
    for (row, line) in coded.iter().filter(|(row, _)| !table.lines().any(|line| line == **row)) {
        violations.push(Violation::new(
            EXIT_CODES,
            *line,
            format!("{COMMAND_LINE} lacks the row\n    {row}"),
        ));
    }
    for (at, row) in table.lines().enumerate().filter(|(_, row)| is_row(row) && !coded.contains_key(row)) {
        violations.push(Violation::new(
            COMMAND_LINE,
            first_line + at,
            format!("{EXIT_CODES} lacks the row\n    {row}"),
        ));
    }
    violations
}

/// The text between the two marks of a table in a page, and the line of the first mark.
fn marked_table<'a>(project: &'a Project, page: &str, name: &str) -> (&'a str, usize) {
    let page = project.files.get(page).map_or("", String::as_str);
    let (begin, end) = (format!("<!-- {name}: begin -->"), format!("<!-- {name}: end -->"));
    let Some((before, rest)) = page.split_once(&begin) else { return ("", 1) };
    (rest.split_once(&end).map_or("", |(table, _)| table), before.lines().count() + 1)
}

/// The names of cookies, which look like metrics.
const COOKIES: [&str; 2] = ["kvorum_session", "kvorum_theme"];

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

    fn keys(table: &str) -> Vec<String> {
        let page = format!(
            "# Kvorum\n`not.counted`\n<!-- config keys: begin -->\n{table}\n<!-- config keys: end -->\n`nor.this`"
        );
        let key =
            |name, default, doc, seeds| Key { name, default, doc, seeds, secret: false, takes_empty: false };
        let keys =
            [key("http.listen", "1:80", "Address", false), key("store.max_keys", "0", "Most keys", true)];
        check_keys(&Project::planted(&[(CONFIGURATION, page.as_str())]), &keys)
            .iter()
            .map(ToString::to_string)
            .collect()
    }

    const LISTEN: &str = "| `http.listen` | `1:80` | Address |";
    const MAX_KEYS: &str = "| `store.max_keys` | `0` | Most keys; applies only to a new cluster |";

    #[test]
    fn keys_of_code_and_page_are_the_same() {
        let head = "| key | default | meaning |\n|---|---|---|";
        assert_eq!(keys(&format!("{head}\n{LISTEN}\n{MAX_KEYS}")), Vec::<String>::new());
        let expected = [format!("src/docs/configuration.md:3: the table lacks the row\n    {MAX_KEYS}")];
        assert_eq!(keys(LISTEN), expected);
        let old = "| `store.old` | `0` | Gone |";
        let expected = [format!("src/docs/configuration.md:5: there is no key for\n    {old}")];
        assert_eq!(keys(&format!("{LISTEN}\n{old}\n{MAX_KEYS}")), expected);
    }

    #[test]
    fn another_default_or_meaning_is_found() {
        for (from, to) in [("1:80", "1:81"), ("Address", "Port")] {
            let table = format!("{}\n{MAX_KEYS}", LISTEN.replace(from, to));
            assert_eq!(keys(&table).len(), 2, "{to}");
        }
        assert_eq!(
            keys(&format!("{LISTEN}\n{}", MAX_KEYS.replace("; applies only to a new cluster", ""))).len(),
            2
        );
    }

    #[test]
    fn exit_codes_of_code_and_page_are_the_same() {
        let head = "//! Line.\n//!\n//! | status | meaning |\n//! |---|---|\n//! | 0 | done |\n//! | 75 | locked |\n";
        let found = |code: &str, table: &str| {
            let page = format!("<!-- exit codes: begin -->\n{table}\n<!-- exit codes: end -->");
            let files = [(EXIT_CODES, code), (COMMAND_LINE, page.as_str())];
            check_exit_codes(&Project::planted(&files))
                .iter()
                .map(|v| (v.line, v.file.clone()))
                .collect::<Vec<_>>()
        };
        assert_eq!(found(head, "| status | meaning |\n|---|---|\n| 0 | done |\n| 75 | locked |"), []);
        assert_eq!(found(head, "| 0 | done |"), [(6, EXIT_CODES.into())]);
        assert_eq!(found(head, "| 0 | done |\n| 75 | locked |\n| 9 | x |"), [(4, COMMAND_LINE.into())]);
        assert_eq!(found("//! None.", ""), [(1, EXIT_CODES.into())]);
    }

    #[test]
    fn a_metric_outside_the_page_or_its_file_is_found() {
        let page = (METRICS, "`kvorum_keys`");
        let found = |file, text| check_metrics(&Project::planted(&[page, (file, text)])).len();
        assert_eq!(found("src/telemetry/metrics/table.rs", "const A: &str = \"kvorum_keys\";"), 0);
        assert_eq!(found("src/telemetry/metrics/table.rs", "const A: &str = \"kvorum_values\";"), 1);
        assert_eq!(found("src/store/a.rs", "const A: &str = \"kvorum_keys\"; // \"kvorum_x\""), 1);
        assert_eq!(found("src/store/a.rs", "const A: &str = \"kvorum_Keys kvorum_\";"), 0);
    }
}
