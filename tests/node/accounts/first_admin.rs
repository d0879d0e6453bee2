//! The first admin: one whose password file is not there at the start, and several that arrive at once.

use serde_json::json;
use tempfile::TempDir;

use super::holder::{Holder, PASSWORD, log_in, try_log_in};
use crate::harness::layout::layouts;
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

/// Goal: anonymous clients add one user, however many ask at once and for whatever role.
#[test]
fn only_one_of_concurrent_first_users_is_added() {
    for node in layouts(&[]) {
        let mut connections = ["ada", "bob", "eve", "joe"].map(|name| (name, node.connect()));
        let statuses = std::thread::scope(|scope| {
            let requests = connections.each_mut().map(|(name, connection)| {
                let user = json!({ "name": name, "password": PASSWORD, "role": "editor" }).to_string();
                let headers = [("Content-Type", "application/json")];
                scope.spawn(move || connection.send("POST", "/v1/users", &headers, user.as_bytes()).status)
            });
            requests.map(|request| request.join().expect("a response"))
        });
        assert_eq!(statuses.iter().filter(|status| **status == 401).count(), 3, "{statuses:?}");
        let first = connections[statuses.iter().position(|status| *status == 200).expect("one is added")].0;
        let users = log_in(&node, first).send(&node, "GET", "/v1/users").json();
        assert_eq!(users["items"].as_array().map(Vec::len), Some(1), "{users}");
        assert_eq!(users["items"][0]["role"], "admin");
        assert_eq!(Holder::nobody().send(&node, "GET", "/v1/users").status, 401);
    }
}
