//! A lock that is held by its value, and the events of its renewals.

use serde_json::{Value, json};

use super::support::{position, run, send};
use crate::harness::Node;
use crate::harness::layout::{Layout, layouts};

/// The status of a batch that first checks the value of the lock.
fn guarded(node: &Node, holder: &str, step: &Value) -> u16 {
    let steps = json!({ "steps": [{ "op": "check", "key": "{job}lock", "value": holder }, step] });
    node.send("POST", "/v1/batch", &[], steps.to_string().as_bytes()).status
}

/// Goal: a holder guards, renews and releases with one check, which no other holder, type or absent key passes.
#[test]
fn a_check_of_the_value_outlasts_renewals() {
    for node in layouts(&[]) {
        let work = json!({ "op": "incr", "key": "{job}done" });
        let renew = json!({ "op": "expire", "key": "{job}lock", "ttl_ms": 90_000 });
        let release = json!({ "op": "delete", "key": "{job}lock" });
        assert_eq!(guarded(&node, "", &work), 412);
        run(&node, 0, json!(["SET", "{job}lock", "first", "PX", 60_000]));
        for step in [&work, &renew, &renew, &work] {
            assert_eq!(
                ["firs", "first", "first "].map(|holder| guarded(&node, holder, step)),
                [412, 200, 412]
            );
        }
        assert_eq!([&release, &release, &work].map(|step| guarded(&node, "first", step)), [200, 412, 412]);
        run(&node, 0, json!(["RPUSH", "{job}lock", "first"]));
        assert_eq!(["first", ""].map(|holder| guarded(&node, holder, &work)), [412; 2]);
        run(&node, 0, json!(["SET", "{job}lock", "second"]));
        assert_eq!(["first", "second"].map(|holder| guarded(&node, holder, &work)), [412, 200]);
        let node = if node.layout == Layout::Single { node.restart() } else { node };
        assert_eq!(run(&node, 0, json!(["GET", "{job}done"])), "3");
    }
}

/// Goal: exactly the events that leave the content as it is are marked, and a watch can skip them.
#[test]
fn a_renewal_is_marked() {
    for node in layouts(&[]) {
        let start = position(&node);
        let script = "redis.call('hset', KEYS[1], 'f', 'w') redis.call('expire', KEYS[1], 90)";
        for command in [
            json!(["SET", "{s}1", "v", "EX", 60]),
            json!(["EXPIRE", "{s}1", 90]),
            json!(["SET", "{s}1", "v", "EX", 60]),
            json!(["GETEX", "{s}1", "PERSIST"]),
            json!(["HSET", "{s}h", "f", "v"]),
            json!(["EVAL", script, 1, "{s}h"]),
        ] {
            run(&node, 0, command);
        }
        let steps = json!([{ "op": "set", "key": "{s}2", "value": "v" }, { "op": "expire", "key": "{s}2", "ttl_ms": 90_000 }]);
        send(&node, "POST", "/v1/batch", &json!({ "steps": steps }));
        let changes = |option| {
            let page = node.get(&format!("/v1/changes?values=true&after={start}&{option}")).json();
            page["items"].as_array().cloned().expect("changes")
        };
        let all = changes("skip_ttl_only=false");
        let marks = Vec::from_iter(all.iter().map(|change| u8::from(change["ttl_only"] == true)));
        assert_eq!(marks, [0, 1, 0, 1, 0, 0, 1, 0, 1]);
        assert_eq!((all[1]["cause"].as_str(), all[1]["value"].as_str()), (Some("put"), Some("v")));
        let rest = changes("skip_ttl_only=true");
        let unmarked = all.iter().filter(|change| change.get("ttl_only").is_none());
        assert!(rest.iter().map(|change| &change["version"]).eq(unmarked.map(|change| &change["version"])));
        assert!(rest.iter().all(|change| change.get("more").is_none()), "{rest:?}");
    }
}
