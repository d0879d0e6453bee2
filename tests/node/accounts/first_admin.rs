//! The first admin, whose password file is not there at the start.

use tempfile::TempDir;

use super::holder::{PASSWORD, try_log_in};
use crate::harness::{Node, eventually, program};

const FAILURE: &str = "cannot create the first admin";

fn start() -> (TempDir, Node) {
    let directory = tempfile::tempdir().expect("a directory");
    let file = directory.path().join("password");
    let settings = [("auth.enabled", "true"), ("auth.admin_password_file", file.to_str().expect("text"))];
    let mut node = Node::start_with(&directory.path().join("data"), &settings);
    eventually("the error", || node.said().contains(FAILURE).then_some(()));
    assert_eq!(node.get("/readyz").status, 503);
    (directory, node)
}

fn await_ready(node: &Node) {
    eventually("the node is ready", || (node.get("/readyz").status == 200).then_some(()));
}

/// Goal: the node needs no restart after the file is created or corrected.
#[test]
fn the_password_file_may_appear_later() {
    let (directory, mut node) = start();
    let file = directory.path().join("password");
    std::fs::write(&file, "short").expect("a file");
    eventually("the next error", || node.said().contains("at least 8").then_some(()));
    assert_eq!(node.get("/readyz").status, 503);
    std::fs::write(&file, PASSWORD).expect("a file");
    await_ready(&node);
    assert_eq!(try_log_in(&node, "admin", PASSWORD).status, 200);
}

/// Goal: a user who is created in another way ends the wait for the file.
#[test]
fn another_admin_ends_the_wait() {
    let (directory, mut node) = start();
    let file = directory.path().join("other");
    std::fs::write(&file, PASSWORD).expect("a file");
    let mut add = program(&["user", "add", "ada", "--role", "admin", "--password-file"]);
    let added = add.arg(&file).arg("--data-dir").arg(node.directory()).output().expect("it runs");
    assert!(added.status.success(), "{added:?}");
    await_ready(&node);
    assert_eq!(node.said().matches(FAILURE).count(), 1);
}
