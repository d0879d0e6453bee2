//! Where foreign crates and the dangerous parts of std may be named.
//!
//! A first segment that the file itself binds (an import, a child module) is not taken for a crate; `use`
//! renames are followed. The rule does not see names from a glob import of a foreign crate.

use crate::project::{Project, Violation, layer_of};
use crate::syntax::{Path, Source};
use crate::table::{CORE, HOMES, LOCK_IN_CORE, NOT_IN_CORE, WORDS_NOT_IN_CORE};

/// A path of the table is named only in its home.
pub(crate) fn check_homes(project: &Project) -> Vec<Violation> {
    let judge = |file: &str, path: &Path| {
        let (name, home) = HOMES.iter().find(|(name, _)| path.segments.starts_with(&owned(name)))?;
        (!file.starts_with(home)).then(|| format!("the home of `{}` is {home}", name.join("::")))
    };
    judged(project, judge)
}

/// store and model depend on nothing but their arguments.
pub(crate) fn check_determinism(project: &Project) -> Vec<Violation> {
    let judge = |file: &str, path: &Path| {
        let banned = NOT_IN_CORE.iter().find(|banned| path.segments.starts_with(&owned(banned)))?;
        let what = format!("`{}` has no place in the deterministic core", banned.join("::"));
        let is_allowed = file == LOCK_IN_CORE && **banned == ["parking_lot"];
        (CORE.contains(&layer_of(file)) && !is_allowed).then_some(what)
    };
    let mut violations = judged(project, judge);
    for (file, source) in project.crate_sources() {
        if !CORE.contains(&layer_of(file)) || project.is_test_file(file) {
            continue;
        }
        for (word, why) in WORDS_NOT_IN_CORE {
            for at in source.find(&[word]).filter(|at| !source.is_test(*at)) {
                violations.push(Violation::new(file, source.tokens[at].line, format!("`{word}`: {why}")));
            }
        }
    }
    violations
}

/// Runs a judge over everything foreign that the crate names outside of tests.
fn judged(project: &Project, judge: impl Fn(&str, &Path) -> Option<String>) -> Vec<Violation> {
    let mut violations = Vec::new();
    for (file, source) in project.crate_sources().filter(|(file, _)| !project.is_test_file(file)) {
        for path in foreign_paths(source).filter(|path| !path.test) {
            let broken = judge(file, &path).map(|what| Violation::new(file, path.line, what));
            violations.extend(broken);
        }
    }
    violations
}

/// Imports and paths that do not start at a name of this crate, imported first segments replaced.
fn foreign_paths(source: &Source) -> impl Iterator<Item = Path> {
    let imports = source.uses.iter().map(|u| u.path.clone());
    let paths = source.paths.iter().map(|p| source.expand(p));
    imports.chain(paths).filter(|path| {
        let first = path.segments.first().map_or("", String::as_str);
        let own = source.declares(&path.inside, first);
        path.global || !(own || matches!(first, "" | "crate" | "super" | "self"))
    })
}

fn owned(path: &[&str]) -> Vec<String> {
    path.iter().map(ToString::to_string).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    type Rule = fn(&Project) -> Vec<Violation>;

    /// The violations that the rule finds in a crate of this one file.
    fn found(rule: Rule, file: &str, text: &str) -> Vec<String> {
        let project = Project::planted(&[("src/lib.rs", "mod x;"), (file, text)]);
        rule(&project).into_iter().map(|v| format!("{}: {}", v.line, v.what)).collect()
    }

    #[test]
    fn a_crate_away_from_home_is_found() {
        let home = "1: the home of `openraft` is src/raft/";
        assert_eq!(found(check_homes, "src/storage/wal/a.rs", "use openraft::Vote;"), [home]);
        assert_eq!(found(check_homes, "src/storage/wal/a.rs", "use openraft;"), [home]);
        assert_eq!(found(check_homes, "src/storage/wal/a.rs", "fn f(x: ::openraft::Vote) {}"), [home]);
        assert_eq!(
            found(check_homes, "src/storage/wal/a.rs", "#[openraft::add_async_trait] struct S;"),
            [home]
        );
        let many = "use {poem::Route, openraft as r};\nfn f() { r::x() }";
        assert_eq!(found(check_homes, "src/storage/wal/a.rs", many).len(), 2);
        assert_eq!(
            found(check_homes, "src/storage/wal/a.rs", "use std::{io, os::unix::fs::symlink};").len(),
            1
        );
    }

    #[test]
    fn a_crate_at_home_is_not() {
        assert_eq!(found(check_homes, "src/raft/a.rs", "use openraft::Vote;"), Vec::<String>::new());
        let ours = "use crate::openraft; fn f() { openraft::load() }";
        assert_eq!(found(check_homes, "src/server/app/serve.rs", ours).len(), 0);
        let test = "#[cfg(test)] mod tests { use openraft::Vote; }";
        assert_eq!(found(check_homes, "src/storage/wal/a.rs", test), Vec::<String>::new());
    }

    #[test]
    fn the_core_is_kept_deterministic() {
        let ways = [
            "use std::sync::{Arc, Mutex};",
            "use std::sync; fn f() { sync::RwLock::new(()) }",
            "use std::time::Instant;",
            "fn f() { tracing::info!() }",
            "use parking_lot::Mutex;",
            "async fn f() {}",
            "use std::collections::HashMap;",
            "fn f() -> std::collections::HashSet<u8> { x }",
            "fn f() { getrandom::fill(x) }",
            "use tokio::sync::mpsc;",
        ];
        for text in ways {
            assert_eq!(found(check_determinism, "src/engine/store/a.rs", text).len(), 1, "{text}");
            assert_eq!(found(check_determinism, "src/model/a.rs", text).len(), 1, "{text}");
            assert_eq!(found(check_determinism, "src/raft/a.rs", text).len(), 0, "{text}");
        }
        let fine = "use std::{sync::Arc, time::Duration, collections::BTreeMap}; // HashMap, async\n\
                    #[cfg(test)] mod tests { use std::collections::HashMap; }";
        assert_eq!(found(check_determinism, "src/engine/store/a.rs", fine), Vec::<String>::new());
    }
}
