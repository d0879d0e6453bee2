//! The author of a removal.

use std::sync::Barrier;

use serde_json::{Value, json};

use super::holder::{Holder, PASSWORD, first_admin};
use crate::harness::Node;
use crate::harness::layout::{alone, layouts};
use crate::harness::link::Link;

fn by(holder: &Holder, node: &Node, key: &str) -> Value {
    let response = holder.send(node, "GET", &format!("/v1/kv/{key}"));
    assert!(response.status == 404 && response.json()["gone"].is_object(), "{key}");
    response.json()["gone"]["by"].clone()
}

fn run(holder: &Holder, node: &Node, line: &str) {
    let command = json!({ "command": Vec::from_iter(line.split(' ')) });
    assert_eq!(holder.ask(node, "POST", "/v1/command", &command).status, 200, "{line}");
}

/// Goal: each way to remove a key names its own author, also after the token is revoked, and only to an admin.
#[test]
fn only_an_admin_learns_who_removed_a_key() {
    for mut node in layouts(&[]) {
        let admin = first_admin(&node, "ada");
        let bob = admin.add(&node, "bob", "editor", &json!([]));
        let (job, id) = bob.token(&node, &json!({ "label": "<clean>" }));
        for line in ["MSET {t}a 1 {t}b 1 {t}c 1 {t}d 1 {t}e 1 {t}kept 1", "RPUSH {t}list 1"] {
            run(&admin, &node, line);
        }
        assert_eq!(job.send(&node, "DELETE", "/v1/kv/%7Bt%7Da").status, 204);
        for line in
            ["GETDEL {t}b", "RENAME {t}c {t}new", "LPOP {t}list", "EVAL redis.call('DEL',KEYS[1]) 1 {t}d"]
        {
            run(&job, &node, line);
        }
        run(&bob, &node, "DEL {t}e");
        assert_eq!(bob.send(&node, "DELETE", &format!("/v1/auth/tokens/{id}")).status, 204);

        let token = format!("bob, token {id} (<clean>)");
        let authors =
            |holder| ["a", "b", "c", "list", "d", "e"].map(|key| by(holder, &node, &format!("%7Bt%7D{key}")));
        assert_eq!(json!(authors(&admin)), json!([token, token, token, token, token, "bob"]));
        assert!(authors(&bob).iter().all(Value::is_null));
        let page = |holder: &Holder| {
            let page = holder.send_with(&node, "GET", "/keys?key=%7Bt%7Da", &[("Accept", "text/html")], b"");
            String::from_utf8(page.body).expect("text")
        };
        assert!(page(&admin).contains(&format!("bob, token {id}")) && !page(&admin).contains("<clean>"));
        assert!(page(&bob).contains("was deleted") && !page(&bob).contains(&format!("token {id}")));

        let mut link = Link::to_node(&mut node);
        for (user, is_shown) in [("ada", true), ("bob", false)] {
            link.ask(&["AUTH", user, PASSWORD]);
            assert_eq!(link.call("WHY {t}a").contains(&token), is_shown);
        }
        run(&admin, &node, "FLUSHALL");
        assert_eq!(by(&admin, &node, "%7Bt%7Dkept"), "ada");
    }
}

/// Goal: where several users share the entries of the log, each removal has its own author.
#[test]
fn concurrent_users_keep_their_own_removals() {
    const KEYS: usize = 300;
    let (_directory, mut node) = alone(&[]);
    let admin = first_admin(&node, "ada");
    let users = ["bob", "eve", "joe"];
    let address = node.redis_address();
    users.iter().for_each(|user| _ = admin.add(&node, user, "editor", &json!([])));
    let ready = Barrier::new(users.len());
    let remove = |user: &str| {
        let mut link = Link::to_address(address);
        link.ask(&["AUTH", user, PASSWORD]);
        ready.wait();
        (0..KEYS).for_each(|n| _ = link.calls(&[format!("SADD {user}{n} x"), format!("SREM {user}{n} x")]));
    };
    std::thread::scope(|scope| users.into_iter().for_each(|user| _ = scope.spawn(move || remove(user))));
    for user in users {
        (0..KEYS).for_each(|n| assert_eq!(by(&admin, &node, &format!("{user}{n}")), user));
    }
}
