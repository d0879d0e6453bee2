//! `user` and `aclfile`.

use std::fs;

use rustix::process::{Signal, kill_process};

use super::dumps::members;
use super::server::Server;
use crate::harness::http::Connection;
use crate::harness::ports::free_port;

/// The SHA-256 of `b`.
const DIGEST: &str = "3e23e8160039594a33894f6564e1b1348bbd7a0088d42c4acb73eeaed59c009d";

/// Goal: declared users have their passwords and limits, also in scripts and without any admin among them.
#[test]
fn declared_rules_hold() {
    let mut server = Server::new();
    let app = format!("--user app on >a #{DIGEST} >c <c ~app:* +@all -@admin -del +psync");
    let mut link = server.start(&["--user default off", &app, "--user idle off nopass ~* +@all"]);
    link.check(&[
        ("GET app:k", "-NOAUTH"),
        ("AUTH default any", "-WRONGPASS"),
        ("AUTH idle any", "-WRONGPASS"),
        ("AUTH kvorum-internal declared", "-WRONGPASS"),
        ("AUTH app c", "-WRONGPASS"),
        ("AUTH app a", "OK"),
        ("AUTH app b", "OK"),
        ("SET app:k v", "OK"),
        ("GET other", "-NOPERM"),
        ("SHUTDOWN", "-NOPERM"),
    ]);
    assert!(link.eval("return redis.call('DEL', 'app:k')", "0").contains("no permissions"));
    server
        .start(&["--user default on nopass ~* +get"])
        .check(&[("GET app:k", "v"), ("DEL app:k", "-NOPERM")]);
    server.start(&[]).check(&[("DEL app:k", "1"), ("ACL USERS", "[default]")]);
}

/// Goal: a user who leaves the file loses access, even after a change of the password. Other users stay.
#[test]
fn users_follow_the_acl_file() {
    let mut server = Server::new();
    let file = server.path("users.acl");
    fs::write(&file, "\u{feff}# users\r\nuser ann on >it's ~* +get\r\nuser bob on >b ~* +get\r\n").unwrap();
    let mut admin = server.start(&["--aclfile users.acl"]);
    let mut ann = server.connect();
    ann.check(&[("AUTH ann it's", "OK"), ("GET k", "nil")]);
    admin.check(&[("ACL SETUSER own on >o ~* +get", "OK")]);
    fs::write(&file, "user bob on >b ~* +gett").unwrap();
    assert!(admin.call("ACL LOAD").contains("users.acl:1"));
    ann.check(&[("GET k", "nil")]);
    fs::write(&file, "user bob on >b ~* +get").unwrap();
    admin.check(&[("ACL LOAD", "OK"), ("ACL SETUSER bob >new", "OK")]);
    ann.check(&[("GET k", "-NOAUTH"), ("AUTH bob new", "OK")]);
    fs::write(&file, "").unwrap();
    server.start(&["--aclfile users.acl"]).check(&[
        ("ACL USERS", "[default own]"),
        ("AUTH bob new", "-WRONGPASS"),
        ("AUTH own o", "OK"),
    ]);
}

/// Goal: `nopass` opens neither HTTP nor a default user that has a password.
#[test]
fn nopass_is_for_redis_ports_only() {
    let mut server = Server::new();
    let http = free_port();
    server.set("KVORUM_HTTP__LISTEN", http);
    let log_in = |name: &str| {
        let body = format!(r#"{{"name":"{name}","password":"any"}}"#);
        Connection::open(http)
            .send("POST", "/v1/auth/login", &[("Content-Type", "application/json")], body.as_bytes())
            .status
    };
    let editor = "--user default on nopass ~* &* +@all -@admin";
    for default in ["--user default on nopass ~* &* +@all", editor] {
        server
            .start(&[
                default,
                "--requirepass a",
                "--user root on nopass ~* +@all",
                "--user web on >any ~* +@all",
            ])
            .check(&[
                ("GET k", "-NOAUTH"),
                ("AUTH default any", "-WRONGPASS"),
                ("AUTH a", "OK"),
                ("AUTH root any", "OK"),
                ("SET k v", "OK"),
            ]);
        assert_eq!(["root", "default", "web"].map(log_in), [401, 401, 200]);
    }
    server.start(&[editor]).check(&[("GET k", "v")]);
    assert_eq!(Connection::open(http).send("GET", "/v1/kv/k", &[], b"").status, 401);
}

/// Goal: a `user` line does not open a server that its stored admin has closed.
#[test]
fn a_closed_server_stays_closed() {
    let mut server = Server::new();
    server.set("KVORUM_ADMIN_PASSWORD", "long enough");
    server.start(&["--user app on >a ~* +get"]).check(&[("GET k", "-NOAUTH"), ("AUTH app a", "OK")]);
}

/// Goal: a member that has waited for a quorum since before a change of the `aclfile` does not undo that change.
#[test]
fn a_late_member_revives_no_user() {
    let shared = Server::new();
    let file = shared.path("users.acl");
    let declare = |state| {
        fs::write(&file, format!("user default on nopass ~* &* +@all\nuser leaked {state} >a ~* +@all\n"))
            .unwrap()
    };
    let signal =
        |servers: &[Server], signal| servers.iter().for_each(|one| kill_process(one.pid(), signal).unwrap());
    declare("on");
    let flags = ["--aclfile", file.to_str().unwrap()];
    let mut servers = members(&flags);
    signal(&servers[..2], Signal::STOP);
    servers[2].try_start(&flags).unwrap();
    signal(&servers[2..], Signal::STOP);
    signal(&servers[..2], Signal::CONT);
    declare("off");
    servers[0].wait_until(|server| server.connect().call("ACL LOAD") == "OK");
    signal(&servers[2..], Signal::CONT);
    // A login waits until the member has stored its users.
    servers[2].wait_until(|server| server.connect().call("AUTH default any") == "OK");
    servers[0].connect().check(&[("GET k", "v"), ("AUTH leaked a", "-WRONGPASS")]);
}
