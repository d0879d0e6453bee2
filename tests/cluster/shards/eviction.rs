//! Eviction rules hold on all members and shards, and in backups.

use serde_json::{Value, json};

use super::rig::{add, apart, column, fill, pair, places, rebalance, shards};
use crate::harness::cluster::{leader_of, one_history};
use crate::harness::link::Link;
use crate::harness::{Node, eventually};

/// The error message, if the command fails.
fn rule(node: &Node, words: &str) -> Result<(), String> {
    let output = node.client(&Vec::from_iter(["evict", "rule"].into_iter().chain(words.split(' '))));
    if output.status.success() { Ok(()) } else { Err(String::from_utf8_lossy(&output.stderr).into_owned()) }
}

fn never(node: &Node) -> Value {
    node.get("/v1/eviction").json()["classes"]["never"]["keys"].clone()
}

/// Goal: a rule from a follower holds for all existing keys when it is acknowledged, and under the next leader.
#[test]
fn a_rule_holds_once_it_is_acknowledged() {
    let places = places(3).with("store.max_keys", "60001").with("store.eviction", "lru");
    let mut nodes = places.start_all();
    let leader = nodes.remove(leader_of(&nodes));
    let mut link = Link::to_node(&mut nodes[0]);
    // The queue is the oldest key, and the last one that a change reaches.
    link.check(&[("SELECT 15", "OK"), ("RPUSH jobs a b", "2"), ("SELECT 0", "OK")]);
    fill(&mut link, 60_000, 1);
    let body = br#"{"database":15,"class":"never"}"#;
    let response = nodes[0]
        .connect()
        .send("PUT", "/v1/eviction/rules", &[("Content-Type", "application/json")], body)
        .json();
    assert_eq!((&response["changing"], &response["classes"]["never"]["keys"]), (&json!(false), &json!(1)));
    leader.kill();
    leader_of(&nodes);
    link.check(&[
        ("SET page 1", "OK"),
        ("DBSIZE", "60000"),
        ("CONFIG GET maxmemory-policy", "[maxmemory-policy allkeys-lru]"),
    ]);
    assert!(link.call("SWAPDB 0 15").contains("the eviction rules differ"));
    link.check(&[("SELECT 15", "OK"), ("LLEN jobs", "2")]);
    assert!(link.call("INFO memory").contains("maxmemory_policy:noeviction"));
    one_history(&nodes);
}

/// Goal: a new shard loses its own rules and gets those of shard 0. A change through any shard reaches all, and a
/// restored cluster has it too.
#[test]
fn all_shards_and_backups_have_the_rules() {
    let seeded = |rules| {
        places(1)
            .with("store.max_keys", "100")
            .with("store.eviction", "lru")
            .with("store.eviction_rules", rules)
    };
    let (both, mut nodes) = apart([seeded("never collections"), seeded("never database=0")]);
    let mut link = Link::to_node(&mut nodes[0]);
    link.check(&[("RPUSH {a} 1", "1"), ("RPUSH {b} 1", "1")]);
    fill(&mut link, 40, 1);
    add(&nodes[0], &both[1]);
    rebalance(&nodes[0]);
    link.check(&[("MSET lock{a} 1", "OK"), ("SET tmp{b} 1", "OK")]);
    assert_eq!(never(&nodes[1]), 2);
    rule(&nodes[1], "--prefix lock never").unwrap();
    link.check(&[("RENAME tmp{b} lock{b}", "OK")]);
    fill(&mut link, 2_000, 1);
    assert_eq!(column(&shards(&nodes[0]), "keys"), [100, 100]);
    link.check(&[("EXISTS {a} {b} lock{a} lock{b}", "4")]);

    let file = both[0].directory_of("all.snap").display().to_string();
    assert!(nodes[0].client(&["backup", &file]).status.success());
    let merged =
        places(1).with("cluster.restore_from", &file).with("store.eviction_rules", "never database=0");
    let mut restored = merged.start_all().remove(0);
    let mut link = Link::to_node(&mut restored);
    fill(&mut link, 2_000, 1);
    link.check(&[("EXISTS {a} {b} lock{a} lock{b}", "4"), ("SET lock 1", "OK")]);
    assert_eq!(never(&restored), 5);
}

/// Goal: a further shard of a cache is a cache, also at a later limit. One that names a policy keeps it.
#[test]
fn a_new_shard_gets_the_policy_of_its_cluster() {
    for (first, own, expected) in [
        ("lru", None, "lru"),
        ("allkeys-random", None, "allkeys-random"),
        ("lru", Some("noeviction"), "noeviction"),
        ("noeviction", Some("lru"), "lru"),
    ] {
        let further = own.into_iter().fold(places(1), |places, own| places.with("store.eviction", own));
        let (both, mut nodes) =
            apart([places(1).with("store.eviction", first).with("store.max_keys", "900"), further]);
        add(&nodes[0], &both[1]);
        rebalance(&nodes[0]);
        assert!(nodes[1].client(&["cluster", "settings", "--max-keys", "3"]).status.success());
        assert_eq!(nodes[1].get("/v1/cluster/settings").json()["eviction"], expected, "{first} {own:?}");
        let replies =
            Link::to_node(&mut nodes[0]).calls(&Vec::from_iter((0..40).map(|n| format!("SET k{n} v"))));
        assert_eq!(replies.iter().any(|reply| reply.starts_with("-OOM")), expected == "noeviction");
        assert_eq!(column(&shards(&nodes[0]), "keys")[1], 3);
    }
}

#[test]
fn a_rule_needs_every_shard() {
    let (places, [first, second]) = pair();
    second.kill();
    assert!(rule(&first, "--collections never").unwrap_err().contains("shard 1"));
    let _second = places[1].start(0);
    let view =
        eventually("shard 1", || Some(first.get("/v1/eviction")).filter(|response| response.status == 200));
    assert_eq!(view.json()["rules"], json!([]));
}

/// Goal: default rules and settings only seed a new cluster.
#[test]
fn seeds_change_no_existing_cluster() {
    let seeds = [
        ("store.eviction_rules", "never collections"),
        ("store.redeliver_pops", "yes"),
        ("store.eviction", "allkeys-lfu"),
    ];
    let places = places(1).with_all(&seeds);
    let mut node = places.start_all().remove(0);
    Link::to_node(&mut node)
        .check(&[("RPUSH jobs a", "1"), ("CONFIG GET redeliver-pops", "[redeliver-pops yes]")]);
    assert_eq!(never(&node), 1);
    rule(&node, "--collections none").expect("the rule is removed");
    node.kill();
    let node = places.start_all().remove(0);
    assert_eq!(never(&node), 0);
    assert_eq!(node.get("/v1/cluster/settings").json()["eviction"], "lfu");
}

/// Goal: a `never` queue that fills the store rejects producers, and workers still drain it.
#[test]
fn a_runaway_queue_can_be_drained() {
    let places = places(1)
        .with("store.max_keys", "16")
        .with("store.eviction", "lru")
        .with("store.eviction_rules", "never prefix=queue, last prefix=lock");
    let mut node = places.start_all().remove(0);
    let mut link = Link::to_node(&mut node);
    (0..16).for_each(|n| link.check(&[(&format!("RPUSH queue{n} a b"), "2")]));
    link.check(&[
        ("RPUSH queue a", "-OOM"),
        ("SET page 1", "-OOM"),
        ("LMOVE queue0 queue-taken LEFT LEFT", "a"),
        ("DEL queue0 queue-taken", "2"),
        ("DBSIZE", "15"),
    ]);
    link.check(&[("SET lock 1", "OK"), ("SET page 1", "OK"), ("EXISTS lock", "0")]);
    assert_eq!(node.wait_for("keys of the eviction class `last` were evicted: raise the store's limit, or give them a `never` rule")["keys"], 1);
}
