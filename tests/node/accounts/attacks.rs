//! Attacks: requests without rights, and requests that a foreign page has a browser send.

use std::io::{Read, Write};
use std::net::TcpStream;

use serde_json::json;

use super::holder::{Holder, PASSWORD, first_admin};
use crate::harness::Node;
use crate::harness::http::Response;

const FORM: (&str, &str) = ("Content-Type", "application/x-www-form-urlencoded");

/// How a page of another site has a browser send something.
const FOREIGN: [(&str, &str); 2] = [("Origin", "https://evil.example"), ("Sec-Fetch-Site", "cross-site")];

fn node() -> (tempfile::TempDir, Node, Holder) {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start(directory.path());
    let admin = first_admin(&node, "ada");
    (directory, node, admin)
}

fn name(node: &Node, holder: &Holder) -> String {
    let me = holder.send(node, "GET", "/v1/auth/me");
    assert_eq!(me.status, 200, "{me:?}");
    me.json()["user"]["name"].as_str().expect("a name").to_owned()
}

/// Logs in by the form of the page.
fn sign_in(node: &Node, holder: &Holder, to: &str) -> Response {
    let form = format!("name=ada&password={}&to={to}", PASSWORD.replace(' ', "+"));
    holder.send_with(node, "POST", "/login", &[FORM], form.as_bytes())
}

/// Goal: a login never takes over a session that the browser showed before it, neither a real one of somebody else nor an
/// invented one.
#[test]
fn a_login_begins_a_session_of_its_own() {
    let (_directory, node, admin) = node();
    let mallory = admin.add(&node, "mallory", "reader", &json!([]));
    let login = json!({ "name": "ada", "password": PASSWORD });
    let victim = Holder::of_session(&mallory.ask(&node, "POST", "/v1/auth/login", &login));
    assert_ne!(victim.secret(), mallory.secret());
    assert_eq!((name(&node, &victim), name(&node, &mallory)), ("ada".to_owned(), "mallory".to_owned()));
    let invented = Holder::of_session(&Response {
        status: 200,
        headers: vec![("set-cookie".into(), format!("kvorum_session=kvorum_9_{}", "A".repeat(43)))],
        body: Vec::new(),
    });
    let victim = Holder::of_session(&invented.ask(&node, "POST", "/v1/auth/login", &login));
    assert_eq!(name(&node, &victim), "ada");
    invented.send(&node, "GET", "/v1/auth/me").problem(401, "unauthenticated");
}

/// Goal: a page of another site changes nothing with the session of its visitor, and reads nothing.
#[test]
fn a_session_is_of_no_use_to_other_sites() {
    let (_directory, node, admin) = node();
    let cookie = node.send("POST", "/v1/auth/login", &[("Content-Type", "application/json")], &{
        json!({ "name": "ada", "password": PASSWORD }).to_string().into_bytes()
    });
    let cookie = cookie.header("set-cookie").expect("a cookie").to_owned();
    assert!(cookie.contains("; HttpOnly") && cookie.contains("; SameSite=Strict"), "{cookie}");
    for foreign in FOREIGN {
        for (method, path, body) in [
            ("POST", "/v1/users", r#"{"name":"eve","password":"correct horse","role":"admin"}"#),
            ("POST", "/v1/auth/tokens", r#"{"label":"it"}"#),
            ("DELETE", "/v1/users/ada", ""),
            ("PUT", "/v1/kv/k", "evil"),
        ] {
            let headers = [("Content-Type", "application/json"), foreign];
            admin.send_with(&node, method, path, &headers, body.as_bytes()).problem(403, "forbidden");
        }
        for path in ["/v1/auth/me", "/v1/users", "/account"] {
            admin.send_with(&node, "GET", path, &[foreign], b"").problem(403, "forbidden");
        }
        for (path, form) in [("/users/add", "name=eve&password=correct+horse&role=admin"), ("/logout", "")] {
            admin.send_with(&node, "POST", path, &[FORM, foreign], form.as_bytes()).problem(403, "forbidden");
        }
    }
    let users = admin.send(&node, "GET", "/v1/users").json();
    assert_eq!(users["items"].as_array().map(Vec::len), Some(1), "{users}");
    admin.send(&node, "GET", "/v1/kv/k").problem(404, "not-found");
}

/// Goal: a link to the login page leads to no other site afterwards.
#[test]
fn a_login_leads_to_own_pages_only() {
    let (_directory, node, admin) = node();
    for (to, place) in [
        ("/stats", "/stats"),
        ("https://evil.example/", "/"),
        ("//evil.example/", "/"),
        ("/%5Cevil.example/", "/"),
        ("/%09/evil.example/", "/"),
        ("javascript:alert(1)", "/"),
    ] {
        let entered = sign_in(&node, &Holder::nobody(), to);
        assert_eq!((entered.status, entered.header("location")), (303, Some(place)), "{to}");
        let known = admin.send(&node, "GET", &format!("/login?to={to}"));
        assert_eq!((known.status, known.header("location")), (303, Some(place)), "{to}");
    }
}

/// Goal: who has not logged in cannot make the node read a long body, or hash a long password.
#[test]
fn strangers_send_little() {
    let (_directory, node, _admin) = node();
    let announced = |method: &str, path: &str, kind: &str, bytes: u64| {
        let mut connection = node.connect();
        let head = format!(
            "{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: {kind}\r\nContent-Length: {bytes}\r\n\r\n"
        );
        connection.write(head.as_bytes()).expect("a socket takes some bytes");
        connection.read(false).expect("an answer before the body")
    };
    let json = "application/json";
    announced("PUT", "/v1/kv/k", "text/plain", 8 << 20).problem(401, "unauthenticated");
    announced("POST", "/v1/batch", json, 8 << 20).problem(401, "unauthenticated");
    announced("POST", "/v1/users", json, 60 << 10).problem(401, "unauthenticated");
    announced("POST", "/v1/auth/login", json, 8 << 10).problem(413, "body-too-large");
    announced("POST", "/login", FORM.1, 64 << 10).problem(413, "body-too-large");
}

/// Goal: markup in keys, values and labels stays text, on pages and where a browser opens a value by itself.
#[test]
fn stored_markup_is_never_run() {
    const MARKUP: &str = "<script>alert(1)</script>";
    const ENCODED: &str = "%3Cscript%3Ealert(1)%3C%2Fscript%3E";
    let (_directory, node, admin) = node();
    let path = format!("/v1/kv/{ENCODED}");
    assert_eq!(admin.send_with(&node, "PUT", &path, &[], MARKUP.as_bytes()).status, 201);
    let value = admin.send(&node, "GET", &path);
    assert_eq!(value.header("content-type"), Some("application/octet-stream"));
    assert_eq!(value.header("x-content-type-options"), Some("nosniff"));
    admin.token(&node, &json!({ "label": MARKUP }));
    for page in ["/keys".to_owned(), format!("/keys?key={ENCODED}"), "/account".to_owned()] {
        let shown = admin.send_with(&node, "GET", &page, &[("Accept", "text/html")], b"");
        let text = String::from_utf8(shown.body.clone()).expect("a page is text");
        assert_eq!(shown.status, 200, "{page}: {text}");
        assert!(text.contains("alert(1)") && !text.contains(MARKUP), "{page}: {text}");
        let policy = shown.header("content-security-policy").expect("a policy");
        assert!(policy.contains("default-src 'none'") && !policy.contains("unsafe"), "{policy}");
    }
    // Names are plain, so they need no care.
    let user = json!({ "name": MARKUP, "password": PASSWORD });
    admin.ask(&node, "POST", "/v1/users", &user).problem(400, "invalid-argument");
}

/// Goal: forms that are announced and never sent take no memory away from writes.
#[test]
fn an_announced_form_holds_up_no_write() {
    let (_directory, node, admin) = node();
    let head = format!(
        "POST /theme HTTP/1.1\r\nHost: localhost\r\nCookie: kvorum_session={}\r\n{}: {}\r\n\
         Content-Length: 4194304\r\nExpect: 100-continue\r\n\r\n",
        admin.secret(),
        FORM.0,
        FORM.1
    );
    let mut streams: Vec<_> =
        (0..70).map(|_| TcpStream::connect(node.address()).expect("it listens")).collect();
    for stream in &mut streams {
        stream.write_all(head.as_bytes()).expect("the node reads");
        let mut status = [0; 12];
        stream.read_exact(&mut status).expect("the node answers");
        assert_eq!(&status, b"HTTP/1.1 100", "the node waits for the form");
    }
    assert_eq!(admin.send_with(&node, "PUT", "/v1/kv/a", &[], b"1").status, 201);
}

/// Goal: a cookie of another program on the same host locks nobody out, whatever its bytes.
#[test]
fn a_foreign_cookie_does_not_hide_the_session() {
    let (_directory, node, admin) = node();
    let cookies = format!("city=Zürich; kvorum_session={}", admin.secret());
    assert_eq!(node.send("GET", "/v1/auth/me", &[("Cookie", &cookies)], b"").status, 200);
}
