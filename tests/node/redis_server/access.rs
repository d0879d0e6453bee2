//! `requirepass`, the user `default`, and protected mode.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;

use super::server::Server;
use crate::harness::Node;
use crate::harness::http::Connection;
use crate::harness::link::Link;
use crate::harness::ports::free_port;

/// Goal: only the password of this start works, on every protocol.
#[test]
fn the_password_is_that_of_the_start() {
    let mut server = Server::new();
    let http = free_port();
    server.set("KVORUM_HTTP__LISTEN", http);
    server.set("KVORUM_AUTH__ENABLED", false);
    let get =
        |cookie: &str| Connection::open(http).send("GET", "/v1/kv/k", &[("Cookie", cookie)], b"").status;
    server.start(&["--requirepass", "a"]).check(&[
        ("GET k", "-NOAUTH"),
        ("AUTH configured", "-WRONGPASS"),
        ("AUTH a", "OK"),
        ("ACL WHOAMI", "default"),
        ("SET k v", "OK"),
    ]);
    let login = Connection::open(http).send(
        "POST",
        "/v1/auth/login",
        &[("Content-Type", "application/json")],
        br#"{"name":"default","password":"a"}"#,
    );
    let session = login.header("set-cookie").unwrap().split(';').next().unwrap();
    assert_eq!([get(""), get(session)], [401, 200]);
    let long = "b".repeat(2_000);
    server
        .start(&["--requirepass", &long])
        .check(&[("AUTH a", "-WRONGPASS"), (&format!("AUTH default {long}"), "OK")]);
    assert_eq!(get(session), 401);
    server.start(&["--requirepass", ""]).check(&[("GET k", "v"), ("AUTH a", "-ERR AUTH")]);
    assert_eq!(get(""), 200);
    server.kill();
    let mut plain = Node::start_with(&server.path("kvorum"), &[("resp.listen", "127.0.0.1:0")]);
    Link::to_node(&mut plain).check(&[("GET k", "-NOAUTH"), ("AUTH a", "-WRONGPASS")]);
}

/// Goal: as in Redis, a new user leaves the default user open, until that gets a password.
#[test]
fn the_default_user_stays_beside_others() {
    let mut server = Server::new();
    let mut link = server.start(&[]);
    link.check(&[
        ("ACL SETUSER app on >a ~k +get", "OK"),
        ("ACL SETUSER default on nopass ~* &* +@all", "OK"),
        ("SET k v", "OK"),
    ]);
    server.connect().check(&[
        ("ACL USERS", "[app default]"),
        ("AUTH app a", "OK"),
        ("GET k", "v"),
        ("DEL k", "-NOPERM"),
    ]);
    link.check(&[("ACL SETUSER default >b", "OK"), ("GET k", "v")]);
    server.start(&[]).check(&[("GET k", "-NOAUTH"), ("AUTH b", "OK")]);
    server.start(&["--requirepass c"]).check(&[("AUTH b", "-WRONGPASS"), ("AUTH c", "OK")]);
}

/// Goal: a client of another machine needs a password, or protected mode turned off. A PROXY header names its address.
#[test]
fn protected_mode_rejects_other_machines() {
    let mut server = Server::new();
    server.set("KVORUM_PROXY_PROTOCOL_FROM", "127.0.0.1");
    for (variable, flag, expected) in [
        ("", "--save", "-DENIED"),
        ("", "--requirepass a", "-NOAUTH"),
        ("no", "--protected-mode yes", "-DENIED"),
        ("no", "--save", "+PONG"),
    ] {
        server.set("KVORUM_PROTECTED_MODE", variable);
        server.start(&[flag]);
        let mut stream = TcpStream::connect(server.address).unwrap();
        stream.write_all(b"PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\nPING\r\n").unwrap();
        let reply = BufReader::new(stream).lines().next().unwrap().unwrap();
        assert!(reply.starts_with(expected), "{variable} {flag}: {reply}");
        assert_eq!(server.log().matches("there is no password").count(), usize::from(expected == "+PONG"));
    }
    server.set("KVORUM_HTTP__LISTEN", "0.0.0.0:0");
    server.exits(&["--protected-mode yes"], 78, "http.listen");
}

#[test]
fn why_needs_the_right_to_read_the_key() {
    let mut server = Server::new();
    let mut link = server.start(&[]);
    link.calls(&[
        "MSET mine v other v",
        "DEL mine other",
        "ACL SETUSER app on >a ~mine* +@read",
        "AUTH app a",
    ]);
    assert!(link.call("WHY mine").starts_with("[reason deleted"));
    link.check(&[("WHY other", "-NOPERM")]);
}
