//! A module imports only from the layers below it that its row in the table names.
//!
//! The rule counts imports and paths anywhere in the code, through groups and relative paths. `main.rs` is
//! held to the table too, with `kvorum::` for `crate::`. An item that a layer re-exports with `pub use`
//! counts as its own, since that `pub use` is held to the table as well. An item that `lib.rs` re-exports
//! counts for the layer that declares it.

use crate::project::{Project, Violation, layer_of};
use crate::table::{FOLDERS, RAFT, may_import, place_of};

pub(crate) fn check(project: &Project) -> Vec<Violation> {
    let mut violations: Vec<Violation> = unknown(project).collect();
    for reference in project.references.iter().filter(|r| !r.test) {
        let (from, to) = (layer_of(&reference.from), reference.through.as_str());
        if !(from == to || may_import(from, to)) {
            let what = format!("`{}`: {from} may not import from {to}", reference.path);
            violations.push(Violation::new(&reference.from, reference.line, what));
        }
    }
    violations
}

/// The modules of `raft` keep their order. A new one needs a place in it.
pub(crate) fn check_raft(project: &Project) -> Vec<Violation> {
    let rank = |entry: &str| {
        RAFT.split_whitespace().position(|name| entry.trim_end_matches(".rs") == format!("src/raft/{name}"))
    };
    let imports = project.references.iter().filter(|import| !import.test && !import.hands_on);
    let upwards = imports.filter(|import| {
        let (folder, from, to) = import.meeting();
        folder == "src/raft/" && rank(from).zip(rank(to)).is_none_or(|(from, to)| from < to)
    });
    let what = |path| format!("`{path}` is not below this module in the order of raft");
    upwards.map(|import| Violation::new(&import.from, import.line, what(&import.path))).collect()
}

/// Files that are in no layer of their folder. Only the `mod.rs` of a folder needs none.
fn unknown(project: &Project) -> impl Iterator<Item = Violation> {
    let is_known = |file: &str| {
        let (folder, layer) = place_of(file);
        let mut layers = FOLDERS.iter().filter(|(name, _)| *name == folder).flat_map(|(_, layers)| *layers);
        layers.any(|(name, _)| *name == layer || file == format!("src/{folder}/mod.rs"))
    };
    let strange = project.crate_sources().map(|(file, _)| file).filter(move |file| !is_known(file));
    strange.map(|file| Violation::new(file, 1, "this file is in no layer of the table"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const WAL: &str = "src/storage/wal.rs";
    const INDEX: &str = "src/engine/store/index.rs";
    const RESP: &str = "src/api/resp.rs";

    const LIB: &str = "mod api; mod engine; mod model; mod platform; mod raft; mod service; mod storage;";

    const SOUND: [(&str, &str); 15] = [
        ("src/lib.rs", LIB),
        ("src/api/mod.rs", "pub mod http; pub mod resp;"),
        ("src/api/http/mod.rs", "pub mod routes;"),
        ("src/api/http/routes.rs", "pub struct Api;"),
        (RESP, ""),
        ("src/engine/mod.rs", "pub mod store;"),
        ("src/engine/store/mod.rs", "mod index; pub use index::Index;"),
        (INDEX, "pub struct Index;"),
        ("src/model/mod.rs", "pub struct Key;"),
        ("src/platform/mod.rs", "pub mod net;"),
        ("src/platform/net.rs", ""),
        ("src/raft.rs", "pub struct Status;"),
        ("src/service.rs", "pub use crate::raft::Status; pub fn g() {}"),
        ("src/storage/mod.rs", "pub mod wal;"),
        (WAL, "pub struct Wal;"),
    ];

    /// The violations of a sound crate in which these files are replaced.
    fn found(files: &[(&str, &str)]) -> Vec<String> {
        check(&Project::planted(&[&SOUND, files].concat())).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn the_planted_crate_is_sound() {
        assert_eq!(found(&[]), Vec::<String>::new());
        let imports = "use crate::{engine::store::Index, storage::wal::Wal, model::*};";
        assert_eq!(found(&[("src/raft.rs", imports)]), Vec::<String>::new());
    }

    #[test]
    fn an_import_from_above_is_found() {
        let expected = ["src/storage/wal.rs:2: `crate::raft`: wal may not import from raft"];
        assert_eq!(found(&[(WAL, "pub struct Wal;\nuse crate::raft;")]), expected);
    }

    #[test]
    fn an_import_from_a_forbidden_layer_below_is_found() {
        let expected =
            ["src/engine/store/index.rs:1: `crate::platform::net::serve`: store may not import from net"];
        assert_eq!(found(&[(INDEX, "fn f() { crate::platform::net::serve() }")]), expected);
        let expected = [
            "src/storage/wal.rs:1: `crate::model`: wal may not import from model",
            "src/storage/wal.rs:1: `crate::model::Key`: wal may not import from model",
        ];
        assert_eq!(found(&[(WAL, "pub struct Wal; use crate::{model::{self, Key}};")]), expected);
    }

    #[test]
    fn a_front_end_may_not_import_another() {
        let expected = ["src/api/resp.rs:1: `super::http::routes::Api`: resp may not import from http"];
        assert_eq!(found(&[(RESP, "use super::http::routes::Api;")]), expected);
    }

    #[test]
    fn connections_know_neither_protocols_nor_operations() {
        let files = [
            (RESP, "use crate::platform::net; fn f() { net::serve(crate::service::g()) }"),
            (
                "src/platform/net.rs",
                "pub fn serve() { tracing::warn!(\"{}\", crate::api::resp::f()); }\nuse crate::service::g;",
            ),
        ];
        let expected = [
            "src/platform/net.rs:2: `crate::service::g`: net may not import from service",
            "src/platform/net.rs:1: `crate::api::resp::f`: net may not import from resp",
        ];
        assert_eq!(found(&files), expected);
    }

    #[test]
    fn a_reexport_does_not_hide_the_layer() {
        let lib = format!("{LIB} pub use storage::wal::Wal;");
        let found = found(&[("src/lib.rs", &lib), (INDEX, "use crate::Wal;")]);
        assert_eq!(found[0], "src/engine/store/index.rs:1: `crate::Wal`: store may not import from wal");
    }

    #[test]
    fn a_layer_may_hand_on_what_it_may_import() {
        let imports = "use crate::service::Status;\nuse crate::raft::Status as Direct;";
        let expected = ["src/api/resp.rs:2: `crate::raft::Status`: resp may not import from raft"];
        assert_eq!(found(&[(RESP, imports)]), expected);
    }

    #[test]
    fn a_file_without_a_layer_is_found() {
        for file in ["src/utils.rs", "src/wal.rs", "src/storage/utils.rs", "src/engine/wal/mod.rs"] {
            assert_eq!(found(&[(file, "")]), [format!("{file}:1: this file is in no layer of the table")]);
        }
    }

    #[test]
    fn an_import_against_the_order_of_raft_is_found() {
        let files = [
            ("src/lib.rs", "mod raft;"),
            ("src/raft/mod.rs", "mod log; mod read; mod write; mod extra;"),
            ("src/raft/log.rs", "use super::write::Batcher; pub struct Log;"),
            ("src/raft/write.rs", "pub struct Batcher;"),
            ("src/raft/read.rs", "use super::{log::Log, write::Batcher};"),
            ("src/raft/extra.rs", "use super::log::Log;"),
        ];
        let found = Vec::from_iter(check_raft(&Project::planted(&files)).into_iter().map(|found| found.file));
        assert_eq!(found, ["src/raft/extra.rs", "src/raft/log.rs"]);
    }

    #[test]
    fn comments_strings_and_tests_do_not_count() {
        let text = "//! [`crate::raft`]\n/* crate::raft */ const X: &str = \"crate::raft\";\n\
                    #[cfg(test)]\nmod tests { use crate::raft; }\npub struct Wal;";
        assert_eq!(found(&[(WAL, text)]), Vec::<String>::new());
    }
}
