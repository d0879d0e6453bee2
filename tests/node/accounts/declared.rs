//! Users that files declare, and the first password in a variable.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;

use crate::harness::link::Link;
use crate::harness::{Node, PROGRAM, eventually, wait_for_value};

const EDITOR: &str = "on ~* &* +@all -@admin\n";

/// Replaces all files at once, as Kubernetes does.
fn project(home: &Path, files: &[(&str, &str)]) {
    let version = tempfile::Builder::new().prefix("..").tempdir_in(home).unwrap().keep();
    files.iter().for_each(|(name, text)| fs::write(version.join(name), text).unwrap());
    symlink(&version, home.join("..next")).unwrap();
    fs::rename(home.join("..next"), home.join("..data")).unwrap();
    files.iter().for_each(|(name, _)| _ = symlink(Path::new("..data").join(name), home.join(name)));
}

fn start(home: &Path, name: &str, settings: &[(&str, &str)]) -> Node {
    let mut command = Command::new(PROGRAM);
    command.env("KVORUM_USERS_DIR", home).env("KVORUM_ADMIN_PASSWORD", "first-password\n");
    let settings = [
        settings,
        &[("auth.enabled", "true"), ("resp.listen", "127.0.0.1:0"), ("peer.listen", "127.0.0.1:0")],
    ]
    .concat();
    Node::try_start(command, &home.join(name), &settings).unwrap()
}

fn connect_when_ready(node: &mut Node) -> Link {
    wait_for_value("readiness", 200, || node.get("/readyz").status);
    Link::to_node(node)
}

/// Goal: a ready node has the users. Neither a new member nor a change of the rules ends their logins.
#[test]
fn users_follow_their_files() {
    let directory = tempfile::tempdir().unwrap();
    let home = directory.path();
    project(home, &[("default.acl", EDITOR), ("default.password", "a\n")]);
    let mut first = start(home, "first", &[]);
    let mut app = connect_when_ready(&mut first);
    app.check(&[("AUTH a", "OK"), ("SET k v", "OK"), ("ACL USERS", "-NOPERM")]);
    let seed = first.wait_for("listens to peers")["address"].as_str().unwrap().to_owned();
    let mut second = start(home, "second", &[("cluster.seeds", &seed)]);
    let mut admin = connect_when_ready(&mut second);
    admin.check(&[("AUTH admin first-password", "OK"), ("ACL SETUSER other on", "OK")]);
    project(home, &[("default.acl", "on ~k +get"), ("default.password", "a")]);
    eventually("the new rules", || app.call("SET k v").starts_with("-NOPERM").then_some(()));
    app.check(&[("GET k", "v")]);
    project(home, &[("default.acl", EDITOR), ("default.password", "b")]);
    eventually("the new password", || app.call("GET k").starts_with("-NOAUTH").then_some(()));
    app.check(&[("AUTH a", "-WRONGPASS"), ("AUTH b", "OK"), ("SET k w", "OK")]);
    admin.check(&[("ACL USERS", "[admin default other]")]);
}

/// Goal: an invalid file fails an install, but no restart.
#[test]
fn an_invalid_file_holds_up_only_a_new_node() {
    let directory = tempfile::tempdir().unwrap();
    let home = directory.path();
    let invalid = [("app.acl", "on +nosuch"), ("app.password", "a")];
    project(home, &invalid);
    let mut node = start(home, "data", &[]);
    eventually("the error", || node.said().contains("app.acl").then_some(()));
    assert_eq!(node.get("/readyz").status, 503);
    project(home, &[("app.acl", EDITOR), ("app.password", "a")]);
    connect_when_ready(&mut node);
    node.kill();
    project(home, &invalid);
    connect_when_ready(&mut start(home, "data", &[])).check(&[("AUTH app a", "OK"), ("SET k v", "OK")]);
}
