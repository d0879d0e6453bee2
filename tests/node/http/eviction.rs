//! Eviction rules through the API, and on the dashboard without scripts.

use serde_json::{Value, json};

use super::analysis::page;
use crate::harness::Node;
use crate::harness::http::Response;
use crate::harness::layout::{alone, layouts};
use crate::watch::support::{put, run};

fn set_rule(node: &Node, rule: &Value) -> Response {
    node.send(
        "PUT",
        "/v1/eviction/rules",
        &[("Content-Type", "application/json")],
        rule.to_string().as_bytes(),
    )
}

fn submit(node: &Node, form: &str) -> Response {
    let headers = [("Accept", "text/html"), ("Content-Type", "application/x-www-form-urlencoded")];
    node.send("POST", "/analysis/rule", &headers, form.as_bytes())
}

fn rules(node: &Node) -> Value {
    node.get("/v1/eviction").json()["rules"].take()
}

/// Goal: rules protect the oldest keys, and the totals, the analysis and an evicted key show their classes.
#[test]
fn rules_protect_keys_and_classes_are_shown() {
    for node in layouts(&[("store.max_keys", "4"), ("store.eviction", "lru")]) {
        put(&node, "lock:a", b"v");
        run(&node, 0, json!(["RPUSH", "jobs", "v"]));
        let never = json!({ "class": "never", "database": 0, "prefix": "lock:" });
        let last = json!({ "class": "last", "collections": true });
        assert_eq!(set_rule(&node, &last).status, 200);
        let view = set_rule(&node, &never).json();
        assert_eq!(view["rules"], json!([never, last]));
        assert_eq!(view["classes"]["never"], json!({ "keys": 1, "bytes": 71, "evictions": 0 }));
        assert_eq!(view["changing"], false);
        for key in ["%3Cxmp%3E", "b", "c", "d"] {
            put(&node, key, b"v");
        }
        assert_eq!(run(&node, 0, json!(["EXISTS", "lock:a", "jobs"])), 2);
        assert_eq!(node.get("/v1/eviction").json()["classes"]["normal"]["evictions"], 2);

        for path in ["/v1/kv/%3Cxmp%3E", "/v1/kv/%3Cxmp%3E/ttl"] {
            let problem = node.get(path).problem(404, "not-found");
            assert_eq!(problem["gone"]["class"], "normal");
            assert_eq!(problem["gone"]["protect"], "kvorum evict rule --database 0 --prefix='<xmp>' never");
        }
        for (path, class) in
            [("/keys?key=", "class was <b>normal"), ("/analysis?prefix=", "<b>never</b></th>")]
        {
            let shown = page(&node, &format!("{path}%3Cxmp%3E"));
            assert!(
                shown.contains(class) && shown.contains("evict rule") && !shown.contains("<xmp>"),
                "{shown}"
            );
        }
        let analysis = node.get("/v1/analysis?prefix=lock:").json();
        assert_eq!(analysis["classes"], json!([{ "class": "never", "keys": 1, "bytes": 71 }]));
        assert_eq!(analysis["largest"][0]["class"], "never");
        assert_eq!(analysis["protect"], "kvorum evict rule --database 0 --prefix=lock: never");
    }
}

/// Goal: neither the API nor the form stores an invalid rule.
#[test]
fn invalid_rules_are_rejected() {
    let (_directory, node) = alone(&[]);
    for rule in [
        json!({ "prefix": "a" }),
        json!({ "class": "soon" }),
        json!({ "class": "never", "db": 1 }),
        json!({ "class": "never", "database": 16 }),
        json!({ "class": "never", "prefix": "a".repeat(257) }),
        json!({ "class": "never", "collections": true, "database": 0 }),
        json!({ "class": "never", "collections": true, "prefix": "a" }),
    ] {
        set_rule(&node, &rule).problem(400, "invalid-argument");
    }
    for form in ["class=soon", "class=last&keys=16", "class=last&keys=collections"] {
        let rejected = submit(&node, &format!("{form}&prefix=typed"));
        assert_eq!(rejected.status, 400, "{form}");
        assert!(String::from_utf8_lossy(&rejected.body).contains("value=\"typed\""), "{form}");
    }
    assert_eq!(rules(&node), json!([]));
}

/// Goal: the Memory page adds each kind of rule, and its own button removes that rule.
#[test]
fn the_page_adds_and_removes_rules() {
    let (_directory, node) = alone(&[]);
    for (form, rule) in [
        (
            "class=never&keys=3&prefix=%FF",
            json!({ "class": "never", "database": 3, "prefix_base64": "/w==" }),
        ),
        ("class=last&keys=collections&prefix=", json!({ "class": "last", "collections": true })),
        ("class=last&keys=&prefix=", json!({ "class": "last" })),
    ] {
        assert_eq!(submit(&node, form).status, 200);
        assert_eq!(rules(&node), json!([rule]));
        let shown = page(&node, "/analysis");
        let value = shown.split("name=\"remove\" value=\"").nth(1).and_then(|rest| rest.split('"').next());
        let value =
            value.expect("a button").replace('%', "%25").replace("&#38;", "%26").replace("&amp;", "%26");
        assert_eq!(submit(&node, &format!("remove={value}")).status, 200);
        assert_eq!(rules(&node), json!([]));
    }
}
