//! Goal: settings change on all members at the same log entry, and evictions and expirations are the same on
//! all of them.

use std::path::Path;

use serde_json::{Value, json};

use crate::harness::cluster::{Cluster, await_ready, cluster, keys, leader_of, one_history, settled};
use crate::harness::fixture::Fixture;
use crate::harness::link::Link;
use crate::harness::replies::words;
use crate::harness::{Node, eventually, program};

fn settings(node: &Node) -> Value {
    node.get("/v1/cluster/settings").json()
}

fn change(node: &Node, change: &Value) -> Value {
    let headers = [("Content-Type", "application/json")];
    let done = node.send("PUT", "/v1/cluster/settings", &headers, change.to_string().as_bytes());
    assert_eq!(done.status, 200, "{done:?}");
    done.json()
}

#[test]
fn settings_are_the_same_on_all_members() {
    let places = Cluster::of(3, 3);
    let nodes = places.start_all();
    let changed = change(&nodes[1], &json!({ "max_keys": 100, "eviction": "volatile-lru", "voters": 3 }));
    assert_eq!(changed["max_keys"], 100);
    for node in &nodes {
        assert_eq!(settings(node), changed);
    }
    let table =
        nodes[2].client(&["cluster", "settings", "--max-bytes", "1MiB", "--eviction", "lru", "--json"]);
    let table: Value = serde_json::from_slice(&table.stdout).expect("JSON");
    assert_eq!((&table["max_bytes"], &table["eviction"]), (&json!(1 << 20), &json!("lru")));
    let refused = nodes[0].client(&["cluster", "settings", "--voters", "4"]);
    assert_eq!(refused.status.code(), Some(5), "an even number: {refused:?}");
}

/// Goal: under `lfu`, keys that a follower's client reads outlast a scan of twice the capacity, in which they are not
/// read. A member that restarts from a snapshot evicts the same keys.
#[test]
fn read_keys_outlast_a_scan() {
    let places = Cluster::of(3, 3).with("resp.listen", "127.0.0.1:0").with("cluster.state_hash_every", "1");
    let mut nodes = places.start_all();
    change(&nodes[0], &json!({ "max_keys": 200 }));
    let follower = (leader_of(&nodes) + 1) % 3;
    let mut link = Link::to_node(&mut nodes[follower]);
    link.check(&[("CONFIG SET maxmemory-policy allkeys-lfu", "OK")]);
    assert_eq!(settings(&nodes[0])["eviction"], "lfu");
    let lines = |count, line: &dyn Fn(usize) -> String| (0..count).map(line).collect::<Vec<_>>();
    let mut attempt = 0;
    // Members notice the new policy within two seconds. So the first attempt that passes may have counted only its last reads.
    let mut passes = 0;
    let hot = eventually("the reads count", || {
        // Each attempt has its own keys. The return of keys that were evicted without uses would turn `lfu` into `lru`.
        attempt += 1;
        link.check(&[("FLUSHALL", "OK")]);
        link.calls(&lines(50, &|n| format!("SET hot{attempt}:{n} v")));
        for _ in 0..10 {
            link.calls(&lines(50, &|n| format!("GET hot{attempt}:{n}")));
            link.calls(&lines(10, &|_| format!("SET other{attempt} v")));
        }
        link.calls(&lines(400, &|n| format!("SET scan{attempt}:{n} v")));
        let hot = format!("EXISTS {}", words(50, |n| format!("hot{attempt}:{n}")));
        passes = if link.call(&hot) == "50" { passes + 1 } else { 0 };
        (passes == 2).then_some(hot)
    });

    let other = (follower + 1) % 3;
    assert!(nodes[other].client(&["compact"]).status.success());
    nodes.remove(other).kill();
    nodes.insert(other, places.start(other));
    link.calls(&lines(100, &|n| format!("SET late{n} v")));
    link.check(&[(&hot, "50"), ("DBSIZE", "200")]);
    one_history(&nodes);
}

/// Evictions, expiries and their order: the same keys and the same hash of the state on every member, through
/// a failover.
#[test]
fn members_evict_and_expire_the_same_keys() {
    let places = Cluster::of(3, 3)
        .with("cluster.state_hash_every", "10")
        .with("store.max_keys", "50")
        .with("store.eviction", "lru");
    let mut nodes = places.start_all();
    for n in 0..120 {
        let path = format!("/v1/kv/k{n}{}", if n % 3 == 0 { "?ttl_ms=1500" } else { "" });
        assert!(nodes[n % 3].put(&path, b"v").status < 300);
        nodes[(n + 1) % 3].get(&format!("/v1/kv/k{}", n / 2));
    }
    let leader = leader_of(&nodes);
    nodes.remove(leader).kill();
    let back = places.begin(leader);
    for n in 120..200 {
        let mut written = nodes[n % 2].put(&format!("/v1/kv/k{n}"), b"v");
        if written.status == 504 {
            // The killed leader had received it.
            written = nodes[n % 2].put(&format!("/v1/kv/k{n}"), b"v");
        }
        assert!(written.status < 300, "{written:?}");
    }
    nodes.insert(leader, back.join().expect("it starts"));
    settled(&nodes[0], 3, 3);
    one_history(&nodes);
    let left = keys(&nodes[0]).len();
    assert!(left <= 50, "{left} keys");
    eventually("the hashes were compared on all members", || {
        let told = cluster(&nodes[0]);
        let members = told["members"].as_array().expect("a list");
        members.iter().all(|member| member["agreed_index"].is_u64()).then_some(())
    });
}

/// Starts a member with further settings.
fn start_with(places: &Cluster, n: usize, further: &[(&str, &str)]) -> Node {
    let node = places.try_begin(n, further).join().expect("no panic").expect("it starts");
    await_ready(&node);
    node
}

/// Goal: a member applies a value when its own configuration changes. Neither an unchanged value nor a member that has
/// another one undoes a later change.
#[test]
fn members_apply_only_changed_store_values() {
    let places = Cluster::of(3, 3).with("store.max_keys", "100");
    let mut nodes = places.start_all();
    let mut restart = |n: usize, further: &[(&str, &str)]| {
        nodes.remove(n).terminate();
        nodes.insert(n, start_with(&places, n, further));
        let now = settings(&nodes[n]);
        if further.is_empty() {
            change(&nodes[n], &json!({ "max_keys": 400 }));
        }
        (now["max_keys"].as_u64().unwrap(), now["eviction"].as_str().unwrap().to_owned())
    };
    let cache = [("store.max_keys", "200"), ("store.eviction", "lru")];
    assert_eq!(restart(1, &cache), (200, "lru".to_owned()));
    // The admin raises the limit after this start.
    assert_eq!(restart(2, &[]), (200, "lru".to_owned()));
    assert_eq!(restart(1, &cache), (400, "lru".to_owned()));
    assert_eq!(restart(0, &[("store.eviction", "noeviction")]), (400, "noeviction".to_owned()));
    // A line that is missing for one start is not new when it returns.
    assert_eq!(restart(1, &cache[..1]), (400, "noeviction".to_owned()));
    assert_eq!(restart(1, &cache), (400, "noeviction".to_owned()));
}

/// Goal: a node of an earlier version, a new member and a restored cluster keep the settings that they find.
#[test]
fn a_node_without_a_record_applies_nothing() {
    let small = [("store.max_keys", "2"), ("store.eviction", "lru")];
    let places = Cluster::of(2, 1);
    let node = start_with(&places, 0, &[("store.max_keys", "100")]);
    (0..5).for_each(|n| assert_eq!(node.put(&format!("/v1/kv/k{n}"), b"v").status, 201));
    let backup = places.directory_of("backup").display().to_string();
    assert!(node.client(&["backup", &backup]).status.success());
    node.terminate();
    std::fs::remove_file(places.path(0).join("store.json")).unwrap();
    let restored = Cluster::of(1, 1).with("cluster.restore_from", &backup);
    for _ in 0..2 {
        let nodes =
            [(&places, 0), (&places, 1), (&restored, 0)].map(|(places, n)| start_with(places, n, &small));
        for node in &nodes {
            assert_eq!((&settings(node)["max_keys"], keys(node).len()), (&json!(100), 5));
        }
    }
    let mut node = start_with(&restored, 0, &[("store.max_keys", "50"), small[1]]);
    assert_eq!(
        (&settings(&node)["max_keys"], &settings(&node)["eviction"]),
        (&json!(50), &json!("noeviction"))
    );
    assert!(node.said().contains("the cluster keeps its setting"));
}

/// Goal: changed rules and redelivery apply before the first request, and the rules of an admin stay.
#[test]
fn changed_rules_and_redelivery_apply() {
    let directory = tempfile::tempdir().unwrap();
    let start = |rules, redelivery| {
        Node::start_with(directory.path(), &[("store.eviction_rules", rules), redelivery])
    };
    let rules = |node: &Node| {
        let rule = |rule: &Value| {
            format!("{} {}", rule["class"].as_str().unwrap(), rule["prefix"].as_str().unwrap())
        };
        let mut all =
            Vec::from_iter(node.get("/v1/eviction").json()["rules"].as_array().unwrap().iter().map(rule));
        all.sort();
        all.join(", ")
    };
    let node = start("last prefix=a, last prefix=b, last prefix=c", ("store.redeliver_prefixes", "queue:"));
    for prefix in ["b", "own"] {
        assert!(node.client(&["evict", "rule", "--prefix", prefix, "never"]).status.success());
    }
    node.kill();
    let node = start("last prefix=b, never prefix=c, last prefix=d", ("store.redeliver_pops", "no"));
    assert_eq!(rules(&node), "last d, never b, never c, never own");
    assert_eq!(settings(&node)["redeliver_prefixes"], "");
}

/// Goal: a store with the earlier default `lru` evicts only if it had a limit, or if somebody has named that policy.
#[test]
fn the_earlier_default_evicts_only_in_a_cache() {
    let lru = ("store.eviction", "lru");
    // This store got its first limit after the tenth entry of its log.
    let (_fixture, folder) = Fixture::cluster("rules-fad60e6c", "late-key-limit-4");
    for (had_limit, later, evicts) in [(false, None, false), (false, Some(lru), true), (true, None, true)] {
        let directory = tempfile::tempdir().unwrap();
        let run = |line: &str, data: &Path| {
            let mut command = program(&Vec::from_iter(line.split(' ')));
            let done = command.arg("--data-dir").arg(data).current_dir(&directory).output().unwrap();
            assert!(done.status.success(), "{done:?}");
        };
        let data = directory.path().join("data");
        run(if had_limit { "backup old" } else { "backup old --before-index 10" }, &folder.join("0"));
        run("restore old", &data);
        Node::start_with(&data, later.as_slice()).terminate();
        let mut node = Node::start_with(&data, &[("resp.listen", "127.0.0.1:0")]);
        Link::to_node(&mut node).check(&[("FLUSHALL", "OK")]);
        for max_keys in [0, 2] {
            change(&node, &json!({ "max_keys": max_keys }));
        }
        let statuses = ["a", "b", "c"].map(|key| node.put(&format!("/v1/kv/{key}"), b"v").status);
        assert_eq!(statuses, [201, 201, if evicts { 201 } else { 507 }], "{had_limit} {later:?}");
        assert_eq!(keys(&node).contains("a"), !evicts);
    }
}

/// Goal: the number of voters follows the setting, up and down.
#[test]
fn as_many_members_vote_as_are_wanted() {
    let places = Cluster::of(5, 5);
    let nodes = places.start_all();
    settled(&nodes[0], 5, 5);
    change(&nodes[0], &json!({ "voters": 3 }));
    settled(&nodes[0], 3, 5);
    change(&nodes[0], &json!({ "voters": 0 }));
    settled(&nodes[0], 5, 5);
}

/// Goal: under the policies of level 5, a member that restarts from a snapshot evicts the same keys as the others, also
/// after swaps and a change of the leader.
#[test]
fn members_draw_the_same_victims() {
    let places = Cluster::of(3, 3).with("resp.listen", "127.0.0.1:0").with("cluster.state_hash_every", "1");
    let mut nodes = places.start_all();
    for policy in ["allkeys-random", "volatile-random", "volatile-lfu"] {
        let leader = leader_of(&nodes);
        change(&nodes[(leader + 1) % 3], &json!({ "max_keys": 100, "eviction": policy }));
        let mut link = Link::to_node(&mut nodes[(leader + 1) % 3]);
        link.check(&[("FLUSHALL", "OK")]);
        let mut write = |prefix: &str| {
            let line = |n: usize| match n % 30 {
                0 => "SWAPDB 0 5".to_owned(),
                1 => format!("SET {prefix}{n} v"),
                2..6 => format!("DEL {prefix}{}", n / 2),
                _ => format!("SET {prefix}{n} v EX {}", 9_000 - n),
            };
            link.calls(&Vec::from_iter((0..300).map(line)));
        };
        write("before");
        assert!(nodes[leader].client(&["compact"]).status.success());
        nodes.remove(leader).terminate();
        nodes.insert(leader, places.start(leader));
        settled(&nodes[leader], 3, 3);
        write("after");
        one_history(&nodes);
        assert_eq!(settings(&nodes[leader])["eviction"], policy);
        assert_eq!(nodes[leader].get("/v1/stats").json()["store"]["keys"], 100);
    }
}
