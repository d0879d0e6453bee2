//! No file is left over: sources belong to a crate, golden files to a test.
//!
//! A golden file counts as used when a string in some source names its path below tests/, or a folder above
//! it that is read as a whole; below `tests/golden/` the string must name at least one folder or the file
//! itself.

use std::collections::BTreeSet;

use crate::project::{HARNESS, Project, Violation};
use crate::syntax::Source;

/// Every source is reached by a chain of `mod` from lib.rs, main.rs, a test or a target of Cargo.toml.
pub(crate) fn check_sources(project: &Project) -> Vec<Violation> {
    let mut violations = Vec::new();
    for (file, source) in &project.sources {
        if !project.is_reached(file) {
            violations.push(Violation::new(file, 1, "no `mod` and no target of Cargo.toml leads here"));
        }
        for at in source.find(&["#", "[", "path", "="]) {
            if file.starts_with("tests/") && source.tokens[at + 4].text == HARNESS.replace("tests/", "../") {
                continue;
            }
            let what = "`#[path]` hides where a module lives";
            violations.push(Violation::new(file, source.tokens[at].line, what));
        }
    }
    violations
}

/// Every file of tests/golden is read by a test.
pub(crate) fn check_test_files(project: &Project) -> Vec<Violation> {
    let sources: Vec<&Source> = project.sources_but_rules().collect();
    let texts: BTreeSet<&str> =
        sources.iter().flat_map(|s| s.texts().map(|(_, t)| t.text.as_str())).collect();
    let mut violations = Vec::new();
    for file in project.files.keys() {
        if file.starts_with("tests/golden/") && !is_named(file, &texts) {
            violations.push(Violation::new(file, 1, "no test names this golden file or its folder"));
        }
    }
    violations
}

/// Whether a string says the file's name, or its path or a folder of its path as far as `golden/<folder>`.
fn is_named(file: &str, texts: &BTreeSet<&str>) -> bool {
    let below = file.strip_prefix("tests/").unwrap_or(file);
    let mut said: Vec<&str> = vec![below.rsplit('/').next().unwrap_or(below), below];
    while let Some((folder, _)) = said[said.len() - 1].rsplit_once('/')
        && folder.contains('/')
    {
        said.push(folder);
    }
    said.iter().any(|part| texts.iter().any(|text| text.trim_end_matches('/').ends_with(part)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(rule: fn(&Project) -> Vec<Violation>, files: &[(&str, &str)]) -> Vec<String> {
        rule(&Project::planted(files)).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn an_unreached_source_is_found() {
        let files =
            [("src/lib.rs", "mod a; // mod b;"), ("src/a.rs", ""), ("src/b.rs", ""), ("src/main.rs", "")];
        assert_eq!(
            found(check_sources, &files),
            ["src/b.rs:1: no `mod` and no target of Cargo.toml leads here"]
        );
        let files = [
            ("Cargo.toml", "[[bench]]\nname = \"d\"\npath = \"tests/bench/d.rs\""),
            ("tests/a.rs", "mod common;"),
            ("tests/b/main.rs", "mod c;"),
            ("tests/b/c.rs", "mod inner;"),
            ("tests/b/c/inner.rs", ""),
            ("tests/bench/d.rs", ""),
            ("tests/bench/e.rs", ""),
            ("tests/common/mod.rs", ""),
            ("tests/other/mod.rs", ""),
            ("tests/own/Cargo.toml", "[lib]\npath = \"lib.rs\""),
            ("tests/own/lib.rs", "mod inner;"),
            ("tests/own/inner.rs", ""),
            ("tests/own/outer.rs", ""),
        ];
        let lost: Vec<_> = check_sources(&Project::planted(&files)).into_iter().map(|v| v.file).collect();
        assert_eq!(lost, ["tests/bench/e.rs", "tests/other/mod.rs", "tests/own/outer.rs"]);
        let files = [("src/lib.rs", "#[path = \"b.rs\"]\nmod a;")];
        assert_eq!(found(check_sources, &files).len(), 1);
    }

    #[test]
    fn an_unread_golden_file_is_found() {
        let golden = ("tests/golden/wal/segment.bin", "");
        let unread = ["tests/golden/wal/segment.bin:1: no test names this golden file or its folder"];
        assert_eq!(found(check_test_files, &[golden, ("tests/a.rs", "// golden/wal/segment.bin")]), unread);
        assert_eq!(found(check_test_files, &[golden, ("tests/a.rs", "g!(\"tests/golden/store\");")]), unread);
        assert_eq!(found(check_test_files, &[golden, ("tests/a.rs", "g!(\"golden\");")]), unread);
        let quoted = ("tests/architecture/leftovers.rs", "g!(\"golden/wal\");");
        assert_eq!(found(check_test_files, &[golden, quoted]), unread);
        for name in ["segment.bin", "tests/golden/wal/", "golden/wal/segment.bin"] {
            let reader = format!("g!(\"{name}\");");
            assert!(found(check_test_files, &[golden, ("tests/a.rs", &reader)]).is_empty(), "{name}");
        }
    }
}
