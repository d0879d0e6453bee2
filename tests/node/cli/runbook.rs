//! The commands of an operator in a container without a shell, and behind a proxy.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::os::unix::net::UnixListener;
use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use super::workspace::Workspace;
use crate::harness::{Node, eventually, wait};

/// Goal: with accounts on, `--data-dir` replaces the login of every client command.
#[test]
fn the_data_directory_replaces_the_login() {
    let home = Workspace::new();
    let node = home.node_with_admin();
    assert!(home.run(&format!("get k --url {}", node.url()), 5).contains("--data-dir"));
    let long = "v".repeat(2 << 20);
    home.save("long", &long);
    home.save("steps", r#"{"op": "get", "key": "long"}"#);
    for (line, status, expected) in [
        ("set k 41", 0, "created"),
        ("incr k", 0, "42"),
        ("get k", 0, "42"),
        ("ttl k", 0, "none"),
        ("keys", 0, "k\n"),
        ("set long --file long", 0, "created"),
        ("batch steps --json", 0, long.as_str()),
        ("cluster settings --max-value-bytes 1.5KB", 0, "1500"),
        ("set long --file long", 5, "1500"),
        ("cluster members", 0, "leader"),
        ("cluster level raise", 0, "level"),
        ("backup saved", 0, "2 keys"),
        ("snapshot take", 0, "2 keys"),
        ("compact", 0, "log:"),
        ("del k --json", 0, "deleted"),
        ("clear --yes", 0, "1 keys removed"),
        ("healthcheck --json", 0, "status"),
        ("bench -n 100", 0, "admin.sock"),
        ("login", 2, "bypasses login"),
    ] {
        let printed = home.run(&format!("{line} --data-dir data"), status);
        assert!(printed.contains(expected), "{line}: {printed:.900}");
    }
}

/// Goal: a response that breaks off is no value, and leaves the outcome of a write unknown.
#[test]
fn a_truncated_response_of_the_socket_is_an_error() {
    let home = Workspace::new();
    let socket = UnixListener::bind(home.path("admin.sock")).expect("a socket");
    let node = std::thread::spawn(move || {
        for response in ["HTTP/1.0 200 OK\r\nContent-Length: 9\r\n\r\nhalf", "HTTP/1.0 200 OK\r\n"] {
            let (mut stream, _) = socket.accept().expect("a client");
            assert!(BufReader::new(&stream).lines().any(|line| line.expect("a request").is_empty()));
            stream.write_all(response.as_bytes()).expect("a response");
        }
    });
    assert!(!home.run("get k --data-dir .", 4).contains("half"));
    home.run("del k --data-dir .", 6);
    node.join().expect("two requests");
}

/// Goal: `latest` is the newest backup whatever its name, and never an older one in place of a corrupt one.
#[test]
fn restore_finds_the_latest_backup() {
    let home = Workspace::new();
    let node = Node::start(&home.path("data"));
    assert!(home.run("restore latest --data-dir new", 74).contains("no backup"));
    for name in ["kvorum-20200101T000000Z.backup", "by-hand", "unfinished.tmp"] {
        assert_eq!(node.put(&format!("/v1/kv/{name}"), b"v").status, 201);
        home.run(&format!("backup {name} --data-dir data"), 0);
    }
    let missing = home.run("restore typo --data-dir new", 74);
    assert!(missing.ends_with(": by-hand, kvorum-20200101T000000Z.backup\n"), "{missing}");
    assert!(!home.path("new").exists());
    let restored = home.run("restore ./latest --data-dir $new", 0);
    assert!(restored.contains("2 keys") && restored.contains("--data-dir '$new'"), "{restored}");
    home.save("kvorum-29990101T000000Z.backup", [0; 4_096]);
    home.run("restore latest --data-dir other", 65);
    std::fs::rename(home.path("unfinished.tmp"), home.path("latest")).expect("renamed");
    assert!(home.run("restore latest --data-dir third", 0).contains("3 keys"));
}

/// Goal: `docker stop` ends the load with its report.
#[test]
fn bench_reports_at_sigterm() {
    let home = Workspace::new();
    let node = Node::start(&home.path("data"));
    let line = format!("bench -c 1 -d 5m --mix set=1 --json --url {}", node.url());
    let mut bench = home.command(&line).stdout(Stdio::piped()).spawn().expect("it runs");
    eventually("two keys", || node.get("/v1/kv").json()["items"].get(1).map(|_| ()));
    kill_process(Pid::from_child(&bench), Signal::TERM).expect("a signal");
    assert_eq!(wait(&mut bench).code(), Some(0));
    let report: Value =
        serde_json::from_slice(&bench.wait_with_output().expect("output").stdout).expect("a report");
    assert_eq!(report["cut_short"], "interrupted", "{report}");
}

/// Goal: requests go below the path of `--url`, and a wrong path does not look like a missing key.
#[test]
fn a_url_may_have_a_path() {
    let home = Workspace::new();
    for line in ["get k", "bench -c 1 -n 1 --mix get=1"] {
        let proxy = TcpListener::bind("127.0.0.1:0").expect("a port");
        let address = proxy.local_addr().expect("an address");
        let head = std::thread::spawn(move || {
            let (mut stream, _) = proxy.accept().expect("a client");
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let head: String = lines.take_while(|line| !line.is_empty()).collect();
            stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\nv").expect("a response");
            head
        });
        let printed = home.run(&format!("{line} --url http://ada:hunter2@{address}/apps/kv/"), 0);
        assert!(!printed.contains("hunter2"), "{printed}");
        assert!(head.join().expect("a request").starts_with("GET /apps/kv/v1/kv/"), "{line}");
    }
    let node = Node::start(&home.path("data"));
    home.run(&format!("get k --url {}/wrong", node.url()), 5);
}
