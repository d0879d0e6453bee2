//! Users that were stored at feature level 9, where they got less than their ACL rules name.

use std::fs;

use super::server::Server;
use crate::harness::fixture::Fixture;

pub(super) const FILE: [&str; 1] = ["--aclfile users.acl"];

/// A server with the volume that `tests/fixtures/record_narrowed.py` has recorded, and the rules of both its users.
pub(super) fn recorded() -> (Server, String) {
    let (server, fixture) = (Server::new(), Fixture::unpack("narrowed-0.7.0"));
    server.copy_from(fixture.directory.path());
    (server, fixture.expected["rules"].as_str().unwrap().to_owned())
}

/// Whether a user has the channels and the command for admins that its rules name.
pub(super) fn is_wide(server: &Server, login: &str) -> bool {
    let mut link = server.connect();
    link.check(&[(&format!("AUTH {login}"), "OK"), ("PUBLISH shop:1 m", "0")]);
    let [publishes, counts] = ["PUBLISH room m", "SLOWLOG LEN"].map(|line| !link.call(line).starts_with('-'));
    assert_eq!(publishes, counts);
    publishes
}

/// Goal: a raise, a start, an unchanged file, a new password and other commands widen nobody. Setting the rules does.
#[test]
fn only_new_rules_widen_a_user() {
    let (mut server, rules) = recorded();
    server.start(&FILE);
    server.assert_logged("the data was raised");
    server.assert_logged("set the rules again with ACL SETUSER");
    assert_eq!(["shop a", "own a"].map(|login| is_wide(&server, login)), [false; 2]);
    let mut admin = server.start(&FILE);
    admin.check(&[
        ("ACL LOAD", "OK"),
        ("ACL SETUSER own off", "OK"),
        ("ACL SETUSER own on >b -del ~b:*", "OK"),
    ]);
    assert_eq!(["shop a", "own b"].map(|login| is_wide(&server, login)), [false; 2]);
    let listed = admin.call("ACL LIST");
    assert!(
        listed.contains("shop on ~shop:* resetchannels &shop:* +@all -@dangerous +slowlog -@admin"),
        "{listed}"
    );

    admin.check(&[("ACL SETUSER shop >b", "OK"), ("ACL SAVE", "OK"), ("ACL LOAD", "OK")]);
    assert!(!is_wide(&server, "shop b"));

    fs::write(server.path("users.acl"), format!("user shop on >c {rules}\n")).unwrap();
    admin.check(&[("ACL LOAD", "OK"), (&format!("ACL SETUSER own reset on >a {rules}"), "OK")]);
    assert_eq!(["shop c", "own a"].map(|login| is_wide(&server, login)), [false, true]);
    admin.check(&[("ACL SETUSER shop &* +slowlog", "OK")]);
    server.start(&FILE);
    assert!(is_wide(&server, "shop c"));
}

/// Goal: a rule that level 9 lacks works at the start that raises the level, and widens no other user.
#[test]
fn a_new_pattern_works_at_the_first_start() {
    let (mut server, rules) = recorded();
    let users = format!("user shop on >a {rules}\nuser cache on >a ~*:cache +get\n");
    fs::write(server.path("users.acl"), users).unwrap();
    server.start(&FILE).check(&[("AUTH cache a", "OK"), ("GET a:cache", "nil"), ("GET a", "-NOPERM")]);
    assert!(!is_wide(&server, "shop a"));
}
