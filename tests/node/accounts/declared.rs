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

/// Writes the files of a user whose password is its name.
fn declare(users: &Path, name: &str, rules: &str) {
    fs::create_dir_all(users).unwrap();
    fs::write(users.join(format!("{name}.password")), name).unwrap();
    fs::write(users.join(".next"), rules).unwrap();
    fs::rename(users.join(".next"), users.join(format!("{name}.acl"))).unwrap();
}

fn remove(users: &Path, name: &str) {
    ["acl", "password"]
        .iter()
        .for_each(|kind| fs::remove_file(users.join(format!("{name}.{kind}"))).unwrap());
}

/// Whether the user of [`declare`] is on. Wrong passwords would be throttled, so an admin asks.
fn is_on(admin: &mut Link, name: &str) -> bool {
    admin.call("ACL LIST").contains(&format!("user {name} on"))
}

/// Returns once the node has gone through its directory, from start to end, after this call began.
fn await_pass(users: &Path, admin: &mut Link) {
    for _ in 0..2 {
        let name = format!("probe{}", admin.call("ACL USERS").len());
        declare(users, &name, EDITOR);
        eventually("a pass over the files", || is_on(admin, &name).then_some(()));
    }
}

fn as_admin(node: &mut Node) -> Link {
    let mut admin = connect_when_ready(node);
    admin.check(&[("AUTH admin first-password", "OK")]);
    admin
}

fn start(home: &Path, name: &str, settings: &[(&str, &str)]) -> Node {
    start_with_users(home, &home.join(name), settings)
}

fn start_with_users(users: &Path, data: &Path, settings: &[(&str, &str)]) -> Node {
    let mut command = Command::new(PROGRAM);
    command.env("KVORUM_USERS_DIR", users).env("KVORUM_ADMIN_PASSWORD", "first-password\n");
    let settings = [
        settings,
        &[("auth.enabled", "true"), ("resp.listen", "127.0.0.1:0"), ("peer.listen", "127.0.0.1:0")],
    ]
    .concat();
    Node::try_start(command, data, &settings).unwrap()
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

/// Goal: a user whose files are removed, also between two runs, loses access until they return or an admin turns it on.
#[test]
fn a_removed_user_is_turned_off() {
    let home = tempfile::tempdir().unwrap();
    let (users, data) = (&home.path().join("users"), &home.path().join("data"));
    ["app", "intern", "reused"].iter().for_each(|name| declare(users, name, EDITOR));
    let mut node = start_with_users(users, data, &[]);
    as_admin(&mut node)
        .check(&[("ACL DELUSER reused", "1"), ("ACL SETUSER reused on >own-password ~* +get", "OK")]);
    node.kill();
    ["intern", "reused"].iter().for_each(|name| remove(users, name));
    let mut node = start_with_users(users, data, &[]);
    let mut admin = as_admin(&mut node);
    await_pass(users, &mut admin);
    let mut client = Link::to_node(&mut node);
    client.check(&[
        ("AUTH intern intern", "-WRONGPASS"),
        ("AUTH reused own-password", "OK"),
        ("AUTH app app", "OK"),
    ]);

    remove(users, "app");
    eventually("the end of the login", || client.call("GET k").starts_with('-').then_some(()));
    declare(users, "app", EDITOR);
    admin.check(&[("ACL SETUSER intern on", "OK")]);
    await_pass(users, &mut admin);
    client.check(&[("AUTH app app", "OK"), ("SET k v", "OK"), ("AUTH intern intern", "OK"), ("GET k", "v")]);
}

/// Goal: a mount that has failed locks nobody out. A marker file tells it from a directory without users.
#[test]
fn an_empty_or_missing_directory_turns_nobody_off() {
    let home = tempfile::tempdir().unwrap();
    let (users, data) = (&home.path().join("users"), &home.path().join("data"));
    declare(users, "app", EDITOR);
    let mut node = start_with_users(users, data, &[]);
    connect_when_ready(&mut node);
    node.kill();
    fs::remove_dir_all(users).unwrap();
    for entry in ["", "..data", "lost+found"] {
        if !entry.is_empty() {
            fs::create_dir_all(users.join(entry)).unwrap();
        }
        // A changed `store.*` keeps the node unready until it has gone through the directory.
        let max_keys = (1_000 + entry.len()).to_string();
        let mut node = start_with_users(users, data, &[("store.max_keys", &max_keys)]);
        connect_when_ready(&mut node).check(&[("AUTH app app", "OK")]);
    }
    fs::write(users.join("README"), "").unwrap();
    let mut node = start_with_users(users, data, &[]);
    let mut admin = as_admin(&mut node);
    wait_for_value("the user is on", false, || is_on(&mut admin, "app"));
}

#[test]
fn the_last_admin_stays_on() {
    let home = tempfile::tempdir().unwrap();
    let users = &home.path().join("users");
    declare(users, "app", EDITOR);
    declare(users, "root", "on ~* &* +@all");
    let mut node = start_with_users(users, &home.path().join("data"), &[]);
    let mut root = connect_when_ready(&mut node);
    root.check(&[("AUTH root root", "OK"), ("ACL DELUSER admin", "1")]);
    remove(users, "root");
    eventually("the error", || node.said().contains("root.acl is gone, but the user stays on").then_some(()));
    root.check(&[("AUTH root root", "OK"), ("ACL SETUSER next on >next-password ~* &* +@all", "OK")]);
    root.check(&[("AUTH next next-password", "OK")]);
    wait_for_value("the user is on", false, || is_on(&mut root, "root"));
}

/// Goal: a user is off only when no node has its files, and no node undoes the `off` of an admin.
#[test]
fn a_node_with_the_files_keeps_the_user_on() {
    let home = tempfile::tempdir().unwrap();
    let [one, other] = &["one", "other"].map(|name| home.path().join(name));
    for users in [one, other] {
        ["app", "suspended"].iter().for_each(|name| declare(users, name, EDITOR));
    }
    declare(one, "newcomer", EDITOR);
    let mut first = start_with_users(one, &home.path().join("first"), &[]);
    let mut admin = as_admin(&mut first);
    let seed = first.wait_for("listens to peers")["address"].as_str().unwrap().to_owned();
    let mut second = start_with_users(other, &home.path().join("second"), &[("cluster.seeds", &seed)]);
    connect_when_ready(&mut second);
    admin.check(&[("ACL SETUSER suspended off", "OK")]);

    ["app", "suspended"].iter().for_each(|name| remove(other, name));
    await_pass(other, &mut admin);
    await_pass(one, &mut admin);
    assert_eq!(second.said().matches("turned off a user").count(), 1);
    Link::to_node(&mut second).check(&[
        ("AUTH app app", "OK"),
        ("AUTH newcomer newcomer", "OK"),
        ("AUTH suspended suspended", "-WRONGPASS"),
    ]);

    remove(one, "app");
    await_pass(one, &mut admin);
    await_pass(other, &mut admin);
    Link::to_node(&mut second).check(&[("AUTH app app", "-WRONGPASS")]);
}
