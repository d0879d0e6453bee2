//! The pages of a real node as a browser without scripts gets them. `tests/browser` uses them with scripts.

use std::net::TcpListener;

use crate::harness::http::Response;
use crate::harness::layout::{alone, layouts};

const PAGE: (&str, &str) = ("Accept", "text/html");
const FORM: (&str, &str) = ("Content-Type", "application/x-www-form-urlencoded");

fn text(page: &Response) -> String {
    assert_eq!(page.header("content-type"), Some("text/html; charset=utf-8"));
    String::from_utf8(page.body.clone()).expect("text")
}

/// The store takes no value of 1,500 bytes, and the setting forbids one of 3,000.
const SMALL: [(&str, &str); 3] =
    [("store.max_bytes", "1KiB"), ("store.max_value_bytes", "2KiB"), ("store.eviction", "noeviction")];

/// Goal: a page that shows an error has the status that the API gives the same error.
#[test]
fn pages_have_the_status_of_their_error() {
    for node in layouts(&SMALL) {
        let page = node.send("GET", "/keys?database=16", &[PAGE], b"");
        assert_eq!((page.status, node.get("/v1/kv/k?database=16").status), (400, 400));
        assert_eq!(node.send("GET", "/nowhere", &[PAGE], b"").status, 404);
        for (status, length) in [(507, 1_500), (413, 3_000)] {
            let value = "v".repeat(length);
            let form = format!("name=k&value={value}");
            let page = node.send("POST", "/keys/save", &[PAGE, FORM], form.as_bytes());
            assert_eq!((page.status, node.put("/v1/kv/k", value.as_bytes()).status), (status, status));
        }
        let page = node.send("POST", "/cluster/promote", &[PAGE, FORM], b"node=9");
        let same = node.send("POST", "/v1/cluster/members/9/promote", &[], b"");
        assert_eq!((page.status, same.status), (404, 404));
    }
}

/// Goal: a form that is refused comes back as it was typed, with the deadline of a key that is put back.
#[test]
fn a_refused_form_comes_back() {
    for node in layouts(&SMALL) {
        let value = "v".repeat(1_500);
        let form = format!("name=my+key&value={value}&until=4000000000000");
        let page = text(&node.send("POST", "/keys/save", &[PAGE, FORM], form.as_bytes()));
        for part in [
            "value=\"my key\"",
            &value,
            "name=\"until\" value=\"4000000000000\" checked",
            "The store is full",
        ] {
            assert!(page.contains(part), "{part} is missing in:\n{page}");
        }
    }
}

/// Goal: no page offers a command for a Redis that is not this node.
#[test]
fn a_port_of_redis_that_another_process_has_is_not_offered() {
    // Fails if another process has the port already, which is as good.
    let _taken = TcpListener::bind("127.0.0.1:6379");
    let (_directory, node) = alone(&[("resp.listen", "auto")]);
    node.put("/v1/kv/k", b"v");
    let page = text(&node.send("GET", "/keys?key=k", &[PAGE], b""));
    assert!(page.contains("Read with curl") && !page.contains("redis-cli"), "{page}");
}
