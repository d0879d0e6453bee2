//! The settings, backups and flushes of the Cluster page, and the errors and the compaction of the Stats page.

use crate::harness::layout::{alone, layouts};
use crate::harness::link::Link;
use crate::harness::{Node, eventually, shards};

fn page(node: &Node, path: &str) -> String {
    String::from_utf8(node.send("GET", path, &[("Accept", "text/html")], b"").body).expect("text")
}

/// Goal: the form has every setting of the API, and saves only the edited ones.
#[test]
fn the_form_changes_every_kind_of_setting() {
    for node in layouts(&[("store.max_keys", "70")]) {
        let form = page(&node, "/cluster");
        for name in node.get("/v1/cluster/settings").json().as_object().unwrap().keys() {
            assert!(form.contains(&format!("name=\"{name}\"")), "{name}");
        }
        let headers = [("Accept", "text/html"), ("Content-Type", "application/x-www-form-urlencoded")];
        let save = |form: &str| node.send("POST", "/cluster/settings", &headers, form.as_bytes()).status;
        assert_eq!(save("max_keys=5&seen-max_keys=5&max_bytes=1+MiB&eviction=lfu&redeliver_pops=yes"), 200);
        assert_eq!(save("max_bytes=2+MiB&max_keys=many"), 400);
        let settings = node.get("/v1/cluster/settings").json();
        assert_eq!(settings["max_keys"], 70);
        assert_eq!(settings["max_bytes"], 1 << 20);
        assert_eq!(settings["eviction"], "lfu");
        assert_eq!(settings["redeliver_pops"], true);
        assert_eq!(save("redeliver_prefixes=jobs:&redeliver_pops=no"), 200);
        let json = [("Content-Type", "application/json")];
        assert_eq!(
            node.send("PUT", "/v1/cluster/settings", &json, br#"{"redeliver_prefixes":false}"#).status,
            400
        );
        assert!(page(&node, "/cluster").contains("name=\"redeliver_prefixes\" value=\"jobs:\""));
    }
}

#[test]
fn backups_and_flushes_are_listed() {
    let bucket = tempfile::tempdir().unwrap();
    let url = format!("file://{}", bucket.path().display());
    let (_directory, mut node) = alone(&[("backup.url", &url), ("resp.listen", "127.0.0.1:0")]);
    let file = eventually("a backup", || {
        let names = std::fs::read_dir(&bucket).unwrap().map(|entry| entry.unwrap().file_name());
        names.filter_map(|name| name.into_string().ok()).find(|name| name.ends_with(".backup"))
    });
    eventually("both lists", || {
        let text = page(&node, "/cluster");
        (text.contains(&url) && text.contains(&file) && text.contains("has no flush")).then_some(())
    });
    eventually("the time of the backup", || node.get("/v1/cluster").json()["backup_current_at"].as_u64());
    assert!(!page(&node, "/cluster?only=live").contains(&file), "an open page does not list the bucket");
    Link::to_node(&mut node).check(&[("FLUSHALL", "OK")]);
    eventually("the flush", || page(&node, "/cluster").contains(">anonymous<").then_some(()));
}

#[test]
fn only_a_node_with_a_limit_shows_its_memory() {
    for settings in [&[][..], &[("runtime.memory_bytes", "1GiB")]] {
        let (_directory, node) = alone(settings);
        let text = page(&node, "/cluster");
        assert_eq!(text.contains("data-label=\"Memory\""), !settings.is_empty(), "{text}");
        assert!(text.contains(concat!("\"Version\">", env!("CARGO_PKG_VERSION"))), "{text}");
    }
}

#[test]
fn errors_show_their_cause() {
    for mut node in layouts(&[("store.max_keys", "1"), ("store.eviction", "noeviction")]) {
        Link::to_node(&mut node).check(&[("SET a 1", "OK"), ("SET b 1", "-OOM"), ("LPOP a", "-WRONGTYPE")]);
        assert_eq!(node.put("/v1/kv/c", b"1").status, 507);
        eventually("the cause", || page(&node, "/stats").contains("out-of-memory: 2").then_some(()));
    }
}

/// Goal: the button compacts the selected node, or all nodes of all shards, whichever node serves the page.
#[test]
fn the_selected_nodes_are_compacted() {
    let form = [("Content-Type", "application/x-www-form-urlencoded")];
    let places = [shards::places(1), shards::places(1)];
    let (_places, nodes) = shards::joined(places);
    let snapshot = |node: &Node| node.get("/v1/stats").json()["raft"]["snapshot_index"].as_u64();
    let compact = |query: &str| {
        let page = nodes[0].send("POST", &format!("/stats/compact?{query}"), &form, b"");
        String::from_utf8(page.body).expect("text")
    };
    let before = nodes.each_ref().map(snapshot);
    assert!(page(&nodes[0], "/stats/compact?shard=1").contains("log of all nodes of shard 1"));
    assert!(compact("shard=1&node=99").contains("Compaction has not started"));
    assert_eq!(nodes.each_ref().map(snapshot), before);
    assert!(compact("shard=1&node=1").contains("started on 1 node<"));
    eventually("the other shard's snapshot", || (snapshot(&nodes[1]) > before[1]).then_some(()));
    assert_eq!(snapshot(&nodes[0]), before[0]);
    assert!(compact("").contains("started on 2 nodes"));
    eventually("this shard's snapshot", || (snapshot(&nodes[0]) > before[0]).then_some(()));
}
