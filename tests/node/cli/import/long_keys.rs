//! Keys above 4,096 bytes in snapshots, backups, exports, imports and undo.

use super::contents::{REDIS_8, Real, node};
use super::undo::last_flush;
use crate::harness::Node;
use crate::harness::link::Link;

fn write(link: &mut Link) {
    let key = "k".repeat(65_534);
    link.check(&[(&format!("SET {key}s rows EX 9999"), "OK"), (&format!("HSET {key}h field value"), "1")]);
}

fn check(link: &mut Link) {
    let key = "k".repeat(65_534);
    link.check(&[
        (&format!("GET {key}s"), "rows"),
        (&format!("HGET {key}h field"), "value"),
        ("DBSIZE", "2"),
    ]);
}

#[test]
fn long_keys_come_back() {
    let (mut node, workspace) = node();
    let mut link = Link::to_node(&mut node);
    write(&mut link);
    workspace.run(&format!("export dump.rdb --url {}", node.url()), 0);
    workspace.run(&format!("backup store.snap --url {}", node.url()), 0);
    let target = format!("--url redis://{}", node.redis_address());
    link.check(&[("FLUSHALL", "OK")]);
    let undo = format!("{} --yes", last_flush(&workspace));
    for command in [undo, format!("import dump.rdb {target}"), format!("import store.snap {target}")] {
        link.check(&[("FLUSHALL", "OK")]);
        workspace.run(&command, 0);
        check(&mut link);
    }
    assert!(node.client(&["compact"]).status.success());
    node.kill();
    let mut node = Node::start_with(&workspace.path("data"), &[("resp.listen", "127.0.0.1:0")]);
    check(&mut Link::to_node(&mut node));
}

#[test]
fn long_keys_are_copied_from_redis() {
    let Some(mut real) = Real::start(REDIS_8, &[]) else { return };
    let (mut node, _workspace) = node();
    write(&mut real.link);
    real.import(&format!("redis://{}", real.address), &mut node, 0);
    check(&mut Link::to_node(&mut node));
}
