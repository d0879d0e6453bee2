//! The Stats page of a cluster with users.

use serde_json::json;

use super::holder::{Holder, first_admin, try_log_in};
use crate::harness::Node;
use crate::harness::eventually;
use crate::harness::layout::alone;
use crate::harness::link::Link;

fn stats(node: &Node, holder: &Holder) -> String {
    String::from_utf8(holder.send(node, "GET", "/stats").body).expect("text")
}

/// Goal: a wrong password or token shows among the errors, whatever its protocol.
#[test]
fn rejected_logins_are_errors() {
    let (_directory, mut node) = alone(&[("resp.listen", "127.0.0.1:0")]);
    let admin = first_admin(&node, "ada");
    assert!(!stats(&node, &admin).contains("unauthenticated"));
    assert_eq!(try_log_in(&node, "ada", "wrong").status, 401);
    assert_eq!(Holder::of_token("wrong").send(&node, "GET", "/v1/kv/k").status, 401);
    Link::to_node(&mut node).check(&[("AUTH ada other", "-WRONGPASS")]);
    eventually("all three", || stats(&node, &admin).contains("unauthenticated: 3<").then_some(()));
}

#[test]
fn only_admins_compact() {
    let (_directory, node) = alone(&[]);
    let admin = first_admin(&node, "ada");
    let editor = admin.add(&node, "bob", "editor", &json!([]));
    assert!(
        stats(&node, &admin).contains("/stats/compact") && !stats(&node, &editor).contains("/stats/compact")
    );
    let bearer = format!("Bearer {}", editor.secret());
    let headers = [("Authorization", bearer.as_str()), ("Content-Type", "application/x-www-form-urlencoded")];
    node.send("POST", "/stats/compact", &headers, b"").problem(403, "forbidden");
}
