//! Goal: settings change on all members at the same log entry, and evictions and expirations are the same on
//! all of them.

use serde_json::{Value, json};

use crate::harness::cluster::{Cluster, cluster, keys, leader_of, one_history, settled};
use crate::harness::link::Link;
use crate::harness::replies::words;
use crate::harness::{Node, eventually};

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
    let places = Cluster::of(3, 3).with("cluster.state_hash_every", "10").with("store.max_keys", "50");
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
