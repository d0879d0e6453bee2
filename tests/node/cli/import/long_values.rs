//! Long values in backups, exports, imports and undo.

use super::contents::{REDIS_7, Real};
use super::undo::last_flush;
use crate::cli::workspace::Workspace;
use crate::harness::Node;
use crate::harness::link::Link;
use crate::harness::long::long_value;

/// A long element is one write, which a busy machine must not time out.
fn node() -> (Node, Workspace) {
    let workspace = Workspace::new();
    let settings = [("resp.listen", "127.0.0.1:0"), ("http.request_timeout_ms", "50000")];
    (Node::start_with(&workspace.path("data"), &settings), workspace)
}

/// Goal: an export and a backup hold long values, and an import or an undo brings them back.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn long_values_come_back() {
    let (mut node, workspace) = node();
    let mut link = Link::to_node(&mut node);
    let value = long_value(1);
    link.write_long_keys("", &value);
    workspace.run(&format!("export dump.rdb --url {}", node.url()), 0);
    workspace.run(&format!("backup store.snap --url {}", node.url()), 0);
    let target = format!("--url redis://{}", node.redis_address());
    link.check(&[("FLUSHALL", "OK")]);
    let undo = format!("{} --yes", last_flush(&workspace));
    for command in [undo, format!("import dump.rdb {target}"), format!("import store.snap {target}")] {
        link.check(&[("FLUSHALL", "OK")]);
        workspace.run(&command, 0);
        link.check_long_keys("", &value);
        link.check(&[("DBSIZE", "3")]);
    }
    // The keys are equal, so a second run has nothing to do.
    workspace.run(&format!("import dump.rdb {target}"), 0);
}

/// Goal: Redis gives the same replies to long values, and an import copies them from it.
#[test]
fn long_values_are_copied_from_redis() {
    let Some(mut real) = Real::start(REDIS_7, &["--proto-max-bulk-len", "512mb"]) else { return };
    let (mut node, _workspace) = node();
    let value = long_value(2);
    real.link.write_long_keys("", &value);
    real.import(&format!("redis://{}", real.address), &mut node, 0);
    let mut link = Link::to_node(&mut node);
    link.check_long_keys("", &value);
    for line in [
        "APPEND string end",
        "SETBIT string 300000000 1",
        "SETRANGE string 1048570 across-two-parts",
        "BITCOUNT string",
        "BITPOS string 1 17900000",
        "GETRANGE string 1048500 1048700",
        "HSTRLEN hash long",
        "LPOS list z",
        "GET string",
        "LRANGE list 0 -1",
    ] {
        let words = Vec::from_iter(line.split(' '));
        assert!(link.ask(&words) == real.link.ask(&words), "{line}");
    }
}
