//! The Keys page offers only the changes that its visitor may make.

use serde_json::json;

use super::holder::{Holder, PASSWORD, first_admin};
use crate::harness::Node;
use crate::harness::link::Link;

const PAGE: (&str, &str) = ("Accept", "text/html");
const FORM: (&str, &str) = ("Content-Type", "application/x-www-form-urlencoded");

/// Goal: without the right to write a key, its pages have no controls that write, and their forms have no effect.
#[test]
fn readers_see_no_controls() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut node = Node::start_with(directory.path(), &[("resp.listen", "127.0.0.1:0")]);
    let admin = first_admin(&node, "ada");
    let reader = admin.add(&node, "eve", "reader", &json!([]));
    let limited = admin.add(&node, "bob", "editor", &json!([{ "prefix": "a", "access": "read" }]));
    let mut link = Link::to_node(&mut node);
    link.ask(&["AUTH", "ada", PASSWORD]);
    link.pipeline(&["SADD a:set secret", "SET a:string secret", "SADD other secret"]);
    let get = |holder: &Holder, path: &str| holder.send_with(&node, "GET", path, &[PAGE], b"");
    let text = |holder, path| String::from_utf8(get(holder, path).body).expect("text");
    for (path, controls) in [
        ("/keys?key=a:set", &["Add member", "Set TTL", "Delete key"][..]),
        ("/keys?key=a:set&element=secret", &["Save", "Remove member"]),
        ("/keys?prefix=a&key=a:string", &["Save", "Delete", "Time to live"]),
    ] {
        for (holder, may_write) in [(&admin, true), (&reader, false), (&limited, false)] {
            let page = text(holder, path);
            assert!(page.contains("secret"), "{page}");
            assert!(controls.iter().all(|control| page.contains(control) == may_write), "{page}");
        }
    }
    assert!(!text(&reader, "/keys").contains("New key"));
    assert_eq!(get(&limited, "/keys?key=other").status, 403);
    for action in ["element/save", "collection/expire", "collection/delete"] {
        let (path, form) = (format!("/keys/{action}?key=a:set"), b"type=set&value=new&ttl=1&sure=1");
        assert_eq!(reader.send_with(&node, "POST", &path, &[PAGE, FORM], form).status, 403, "{action}");
    }
    assert_eq!([link.ask(&["SCARD", "a:set"]), link.ask(&["PERSIST", "a:set"])], [b":1\r\n", b":0\r\n"]);
}
