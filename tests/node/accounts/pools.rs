//! Ordinary clients of accounts: pools, retries, encodings of passwords, open pages, and their audit entries.

use std::io::{Read, Write};
use std::net::TcpStream;

use serde_json::json;
use tempfile::TempDir;

use super::holder::{Holder, PASSWORD, first_admin, log_in, try_log_in};
use crate::harness::link::Link;
use crate::harness::{Node, PATIENCE, eventually};

/// A node with a Redis listener, and the session of its admin `ada`.
pub(super) fn start(settings: &[(&str, &str)]) -> (TempDir, Node, Holder) {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start_with(directory.path(), &[&[("resp.listen", "127.0.0.1:0")], settings].concat());
    let admin = first_admin(&node, "ada");
    (directory, node, admin)
}

/// The audit entries whose action starts with `action`, oldest first, as `action|user|about|address`.
pub(super) fn trail(node: &Node, admin: &Holder, action: &str) -> Vec<String> {
    let page = admin.send(node, "GET", "/v1/audit").json();
    let entries = page["items"].as_array().expect("entries").iter().rev();
    let fields = ["action", "user", "about", "address"];
    let lines = entries.map(|entry| fields.map(|field| entry[field].as_str().unwrap_or_default()).join("|"));
    lines.filter(|line| line.starts_with(action)).collect()
}

/// Sends each password of `ada` on its own connection, all at once. Counts the replies that start with `reply`.
fn auth(node: &mut Node, passwords: &[impl AsRef<str>], reply: &str) -> usize {
    let mut pool: Vec<_> = passwords.iter().map(|_| Link::to_node(node)).collect();
    for (link, password) in pool.iter_mut().zip(passwords) {
        link.send(&[["AUTH", "ada", password.as_ref()].map(Vec::from).into()]);
    }
    pool.iter_mut().map(Link::reply).filter(|got| got.starts_with(reply.as_bytes())).count()
}

fn set_password(node: &Node, admin: &Holder, password: &str) {
    assert_eq!(admin.ask(node, "PUT", "/v1/users/ada", &json!({ "password": password })).status, 200);
}

/// Goal: one wrong password is one guess, at once or in turn, over either protocol. All repeats share an audit entry.
#[test]
fn an_old_password_locks_nobody_out() {
    let (_directory, mut node, admin) = start(&[]);
    assert_eq!(auth(&mut node, &["the old one"; 150], "-WRONGPASS"), 150);
    for _ in 0..12 {
        try_log_in(&node, "Ada", "the old one").problem(401, "unauthenticated");
    }
    log_in(&node, "ada");
    let mut failures = trail(&node, &admin, "login-failed");
    failures.sort();
    assert_eq!(failures, ["login-failed|ada|repeated|127.0.0.1", "login-failed|ada||127.0.0.1"]);
}

/// Goal: a pool larger than the hashing queue logs in, and leaves one audit entry for each credential.
#[test]
fn a_redis_pool_logs_in_at_once() {
    let (_directory, mut node, admin) = start(&[]);
    let (token, id) = admin.token(&node, &json!({ "label": "pool" }));
    assert_eq!(auth(&mut node, &[PASSWORD; 200], "+OK"), 200);
    assert_eq!(auth(&mut node, &[token.secret(); 20], "+OK"), 20);
    assert_eq!(admin.send(&node, "DELETE", &format!("/v1/auth/tokens/{id}")).status, 204);
    assert_eq!(auth(&mut node, &[token.secret(); 20], "-WRONGPASS"), 20);
    let by_token = format!("login|ada|resp, token {id}|127.0.0.1");
    let expected = ["login|ada|resp|127.0.0.1", &by_token, "login-failed||resp, token|127.0.0.1"];
    assert_eq!(trail(&node, &admin, "login"), expected);
}

/// Goal: concurrent HTTP logins succeed as they would in turn, although later sessions displace earlier ones.
#[test]
fn an_http_pool_logs_in_at_once() {
    let (_directory, node, _) = start(&[("http.request_timeout_ms", "60000")]);
    let body = json!({ "name": "ada", "password": PASSWORD }).to_string();
    let request = format!(
        "POST /v1/auth/login HTTP/1.1\r\nHost: localhost\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    let mut pool: Vec<_> = (0..200).map(|_| node.connect()).collect();
    for connection in &mut pool {
        connection.write(request.as_bytes()).expect("the node reads");
    }
    for connection in &mut pool {
        let response = connection.read(false).expect("a response");
        assert_eq!((response.status, &response.json()["user"]["name"]), (200, &json!("ada")));
    }
}

/// Goal: distinct guesses get no further at once than in turn. Up to four hashing threads may finish together.
#[test]
fn distinct_guesses_at_once_are_throttled() {
    let (_directory, mut node, _) = start(&[]);
    let guesses: Vec<_> = (0..50).map(|n| format!("guess {n}")).collect();
    let checked = auth(&mut node, &guesses, "-WRONGPASS");
    assert!((10..14).contains(&checked), "{checked}");
    try_log_in(&node, "ada", PASSWORD).problem(429, "rate-limited");
}

/// Goal: a client that got its new password early logs in as soon as the password is set.
#[test]
fn no_result_outlives_a_password_change() {
    let (_directory, node, admin) = start(&[]);
    let statuses = || [PASSWORD, "the next one"].map(|password| try_log_in(&node, "ada", password).status);
    assert_eq!(statuses(), [200, 401]);
    set_password(&node, &admin, "the next one");
    assert_eq!(statuses(), [401, 200]);
}

/// Goal: composed, decomposed and mixed umlauts, and a byte order mark, are the same password.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_password_matches_in_every_encoding() {
    let (_directory, node, admin) = start(&[]);
    let forms = [
        "gr\u{fc}n K\u{f6}ln",
        "gru\u{308}n Ko\u{308}ln",
        "gr\u{fc}n Ko\u{308}ln",
        "\u{feff}gr\u{fc}n K\u{f6}ln",
    ];
    for stored in forms {
        set_password(&node, &admin, stored);
        assert_eq!(forms.map(|typed| try_log_in(&node, "ada", typed).status), [200; 4], "{stored:?}");
        assert_eq!(try_log_in(&node, "ada", "grun Koln").status, 401);
    }
}

/// Goal: every way to clear all keys names its user and address. A client without the permission leaves no entry.
#[test]
fn clearing_all_keys_is_audited() {
    let (_directory, mut node, admin) = start(&[]);
    let mut link = Link::to_node(&mut node);
    assert!(link.ask(&["FLUSHALL"]).starts_with(b"-NOAUTH"));
    assert_eq!(admin.send(&node, "DELETE", "/v1/kv?confirm=all").status, 200);
    link.ask(&["AUTH", "ada", PASSWORD]);
    link.pipeline(&["FLUSHALL"]);
    link.pipeline(&["MULTI", "FLUSHDB", "EXEC"]);
    link.pipeline(&["MULTI", "APPEND k v", "FLUSHALL", "EXEC"]);
    link.eval("redis.call('flushdb')", "0");
    link.pipeline(&["SET k 1", "WATCH k", "SET k changed", "MULTI", "FLUSHALL", "EXEC"]);
    let mut expected = vec!["clear|ada||127.0.0.1"; 6];
    expected.push("clear-failed|ada|(aborted)|127.0.0.1");
    assert_eq!(trail(&node, &admin, "clear"), expected);
    let (token, id) = admin.token(&node, &json!({ "label": "deploy" }));
    link.ask(&["AUTH", token.secret()]);
    link.pipeline(&["FLUSHALL"]);
    assert_eq!(trail(&node, &admin, "clear").pop(), Some(format!("clear|ada|token {id} (deploy)|127.0.0.1")));
}

/// Goal: a user's live pages are limited over all sessions, others still get theirs, and proxies buffer none.
#[test]
fn one_user_cannot_take_all_live_pages() {
    let (_directory, node, admin) = start(&[]);
    let head = |holder: &Holder| holder.send(&node, "HEAD", "/live");
    let bob = admin.add(&node, "bob", "reader", &json!([]));
    let open = |_| {
        let mut page = TcpStream::connect(node.address()).expect("the node listens");
        page.set_read_timeout(Some(PATIENCE)).expect("a socket");
        write!(
            page,
            "GET /live HTTP/1.1\r\nHost: localhost\r\nCookie: kvorum_session={}\r\n\r\n",
            bob.secret()
        )
        .expect("the node reads");
        let mut status = [0; 12];
        page.read_exact(&mut status).expect("a response");
        assert_eq!(&status, b"HTTP/1.1 200");
        page
    };
    let mut pages: Vec<_> = (0..32).map(open).collect();
    assert_eq!(head(&log_in(&node, "bob")).status, 503);
    assert_eq!(head(&admin).header("x-accel-buffering"), Some("no"));
    pages.pop();
    eventually("a closed page frees its slot", || (head(&bob).status == 200).then_some(()));
}
