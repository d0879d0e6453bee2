//! Grants and revoked logins on open watches.

use serde_json::json;

use super::holder::first_admin;
use crate::harness::events::Events;
use crate::harness::layout::alone;
use crate::watch::support::{assert_ends, change, watch};

/// Goal: a watcher gets only the keys that it may read at the time, and nothing after its token is revoked.
#[test]
fn a_watch_follows_grants_and_ends_with_its_token() {
    let (_directory, node) = alone(&[]);
    let admin = first_admin(&node, "ada");
    let grants = |prefix: &str| json!([{ "prefix": prefix, "access": "read" }]);
    let bob = admin.add(&node, "bob", "reader", &grants("app:"));
    let (token, id) = bob.token(&node, &json!({ "label": "watch" }));
    let bearer = format!("Bearer {}", token.secret());
    let login = [("Authorization", bearer.as_str())];
    let set = |keys: &[&str]| {
        let steps: Vec<_> = keys.iter().map(|key| json!({ "op": "set", "key": key, "value": "v" })).collect();
        assert_eq!(admin.ask(&node, "POST", "/v1/batch", &json!({ "steps": steps })).status, 200);
    };
    Events::open(node.address(), "/v1/watch", &[]).err().expect("no stream").problem(401, "unauthenticated");
    let forbidden = Events::open(node.address(), "/v1/watch?key=secret", &login);
    forbidden.err().expect("no stream").problem(403, "forbidden");

    let mut events = watch(&node, "values=true", &login);
    set(&["secret:1", "app:1", "secret:2"]);
    let data = change(&mut events).data;
    assert_eq!((data["key"].as_str(), data.get("more")), (Some("app:1"), None));
    let mut single = watch(&node, "key=app:2", &login);
    let mut folder = watch(&node, "prefix=app:private:", &login);
    let narrowed = json!({ "role": "reader", "grants": grants("app:public:") });
    assert_eq!(admin.ask(&node, "PUT", "/v1/users/bob", &narrowed).status, 200);
    set(&["app:2", "app:public:1"]);
    assert_eq!(change(&mut events).data["key"], "app:public:1");
    assert_ends(&mut single, "forbidden");
    assert_ends(&mut folder, "forbidden");

    let mut idle = watch(&node, "prefix=app:public:idle", &login);
    assert_eq!(admin.send(&node, "DELETE", &format!("/v1/auth/tokens/{id}")).status, 204);
    set(&["app:public:2"]);
    assert_ends(&mut events, "unauthenticated");
    assert_ends(&mut idle, "unauthenticated");
}
