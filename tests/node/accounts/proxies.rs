//! A node behind a reverse proxy.

use serde_json::json;

use super::holder::{Holder, PASSWORD};
use super::pools::{start, trail};
use crate::harness::http::Response;
use crate::harness::{Node, program};

const TRUSTED: (&str, &str) = ("http.trusted_proxies", "127.0.0.1, 10.0.0.0/8");
const BELOW: (&str, &str) = ("http.base_path", "/kv/");
const FOR: &str = "X-Forwarded-For";

fn log_in(node: &Node, password: &str, headers: &[(&str, &str)]) -> Response {
    let headers = [&[("Content-Type", "application/json")], headers].concat();
    node.send(
        "POST",
        "/v1/auth/login",
        &headers,
        json!({ "name": "ada", "password": password }).to_string().as_bytes(),
    )
}

/// Goal: the throttle separates the clients of a trusted proxy. Nobody else can choose an address.
#[test]
fn only_a_trusted_proxy_names_the_client() {
    for (trusted, status) in [("127.0.0.0/8", 200), ("10.0.0.1", 429)] {
        let (_directory, node, _) = start(&[("http.trusted_proxies", trusted)]);
        for n in 0..10 {
            assert_eq!(log_in(&node, &format!("guess {n}"), &[(FOR, "192.0.2.1")]).status, 401);
        }
        assert_eq!(log_in(&node, PASSWORD, &[(FOR, "192.0.2.1")]).status, 429);
        assert_eq!(log_in(&node, PASSWORD, &[(FOR, "192.0.2.2")]).status, status);
    }
}

/// Goal: the audit trail has the address that the proxy appended, whatever the client sent before it.
#[test]
fn the_client_is_the_last_untrusted_hop() {
    let (_directory, node, admin) = start(&[TRUSTED]);
    let cases: [(&[(&str, &str)], &str); 8] = [
        (&[(FOR, "192.0.2.9, 192.0.2.1, 10.1.1.1")], "192.0.2.1"),
        (&[(FOR, "192.0.2.9"), (FOR, "\u{e4}, 192.0.2.2:4711")], "192.0.2.2"),
        (&[(FOR, "10.2.2.2, 10.1.1.1")], "10.2.2.2"),
        (&[(FOR, "192.0.2.9, unknown")], "127.0.0.1"),
        (&[("Forwarded", "for=\"192.0.2.9, proto=http;For=\"[2001:db8::1]\"")], "2001:db8::1"),
        (&[("Forwarded", "for=192.0.2.3"), (FOR, "::ffff:192.0.2.3")], "192.0.2.3"),
        (&[("Forwarded", "for=192.0.2.3"), (FOR, "192.0.2.9")], "127.0.0.1"),
        (&[], "127.0.0.1"),
    ];
    for (headers, _) in cases {
        assert_eq!(log_in(&node, PASSWORD, headers).status, 200);
    }
    assert_eq!(trail(&node, &admin, "login"), cases.map(|(_, address)| format!("login|ada||{address}")));
}

/// Goal: with a rewritten `Host`, the checks of origin and host name apply to the public host.
#[test]
fn the_public_host_is_checked() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start_with(directory.path(), &[TRUSTED, ("http.allowed_hosts", "kv.example")]);
    for (header, origin, status) in [
        (("X-Forwarded-Host", "kv.example:81"), "http://kv.example:81", 200),
        (("Forwarded", "host=\"kv.example\";proto=https"), "https://kv.example", 200),
        (("X-Forwarded-Host", "kv.example"), "http://other.example", 403),
        (("X-Forwarded-Host", "other.example"), "http://other.example", 421),
        (("X-Forwarded-Host", "a b"), "http://localhost", 400),
        (("X-Forwarded-Prefix", "//other.example"), "http://localhost", 400),
    ] {
        assert_eq!(
            node.send("GET", "/v1/stats", &[header, ("Origin", origin)], b"").status,
            status,
            "{header:?}"
        );
    }
}

/// Goal: links and redirects stay below the base path, whether the proxy passes it on, strips it or announces it.
#[test]
fn links_stay_below_the_base_path() {
    for (setting, sent) in [(BELOW, "/kv"), (BELOW, ""), (TRUSTED, "")] {
        let (_directory, node, admin) = start(&[setting]);
        let headers = [("X-Forwarded-Prefix", "/kv"), ("Accept", "text/html")];
        let get = |holder: &Holder, path: &str| {
            holder.send_with(&node, "GET", &format!("{sent}{path}"), &headers, b"")
        };
        assert_eq!(admin.send_with(&node, "PUT", &format!("{sent}/v1/kv/a%2Fb"), &[], b"v").status, 201);
        let pages = "/keys?key=a%2Fb /keys?new=1&prefix=a /keys/clear?prefix=a /stats /cluster /slow /users /users/remove?name=ada /audit /account";
        for path in pages.split(' ') {
            assert_links_are_below(&get(&admin, path));
        }
        assert_links_are_below(&get(&Holder::nobody(), "/login"));
        assert_eq!(get(&admin, "/").header("location"), Some("/kv/keys"));
        assert_eq!(get(&admin, "/login?to=/stats").header("location"), Some("/kv/stats"));
        assert_eq!(get(&admin, "/openapi.json").json()["servers"], json!([{ "url": "/kv" }]));
        assert!(
            String::from_utf8_lossy(&get(&admin, "/keys?key=a%2Fb").body)
                .contains("http://localhost/kv/v1/kv/a%2Fb")
        );
        assert_eq!(get(&admin, "/readyz").status, 200);
        assert_eq!(node.get("/kvreadyz").status, 404);
    }
}

fn assert_links_are_below(page: &Response) {
    let html = String::from_utf8_lossy(&page.body);
    assert_eq!(page.status, 200, "{html}");
    for attribute in ["href=\"", "src=\"", "action=\"", "data-series=\""] {
        for link in html.split(attribute).skip(1).filter_map(|rest| rest.split('"').next()) {
            assert!(link == "#main" || link.starts_with("/kv/") && !link.starts_with("/kv/kv"), "{link}");
        }
    }
}

/// Goal: the cookie is limited to the base path, and counts beside the credentials of a proxy.
#[test]
fn a_session_works_behind_a_proxy_with_its_own_login() {
    let (_directory, node, _) = start(&[TRUSTED, BELOW]);
    let response = log_in(&node, PASSWORD, &[("Forwarded", "proto=https")]);
    let cookie = response.header("set-cookie").expect("a cookie");
    assert!(cookie.starts_with("__Secure-kvorum_session="), "{cookie}");
    assert!(cookie.ends_with("; HttpOnly; SameSite=Strict; Secure; Path=/kv"), "{cookie}");
    let session = Holder::of_session(&response);
    for (credentials, status) in [("Basic YTpi", 200), ("Bearer a.b.c", 200), ("Bearer kvorum_1_x", 401)] {
        let me = session.send_with(&node, "GET", "/kv/v1/auth/me", &[("Authorization", credentials)], b"");
        assert_eq!(me.status, status, "{credentials}");
    }
}

#[test]
fn invalid_settings_are_named() {
    let paths = ["kv", "//kv", "/a/../b", "/a\"b", "/v1", "/keys/x", "/assets"].map(|path| (BELOW.0, path));
    for (key, value) in paths.into_iter().chain([(TRUSTED.0, "proxy"), (TRUSTED.0, "10.0.0.0/33")]) {
        let output =
            program(&["config", "check", "--set", &format!("{key}={value}")]).output().expect("it runs");
        assert_eq!(output.status.code(), Some(78), "{value}");
        assert!(String::from_utf8_lossy(&output.stderr).contains(key), "{output:?}");
    }
}
