//! A cache whose container is full evicts below its limit.

use super::probe::{MIB, PATIENT, limited, peak_bytes, start_limited};
use crate::harness::cluster::{Cluster, leader_of, one_history, settled};
use crate::harness::link::Link;
use crate::harness::{Node, eventually};

const CONTAINER_BYTES: usize = 96 * MIB;
const CACHE: (&str, &str) = ("store.max_bytes", "128MiB");
const LRU: (&str, &str) = ("store.eviction", "lru");

/// Goal: no write fails, the rules hold, the node tells of it once, and a restart evicts the same keys.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_cache_evicts_for_its_container() {
    let settings = [CACHE, LRU, ("store.eviction_rules", "never prefix=lock:, last collections")];
    let Some((directory, mut node, mut link)) = start_limited(CONTAINER_BYTES, &settings) else { return };
    link.check(&[("SET lock:a 1", "OK"), ("RPUSH jobs a", "1")]);
    assert_eq!(node.metric("kvorum_store_held_bytes"), 0.0);
    link.set_pages(0..64 * 150).unwrap();
    assert!(node.metric("kvorum_store_held_bytes") > (32 * MIB) as f64);
    // These go through rounds.
    for n in 0..200 {
        assert_eq!(link.number(&format!("SETRANGE padded:{n} 199999 x")), 200_000);
    }
    assert!(peak_bytes(&node) < CONTAINER_BYTES, "{} MiB", peak_bytes(&node) / MIB);
    assert!(String::from_utf8_lossy(&node.get("/v1/kv/page:0").body).contains("evicted"));
    link.check(&[("CLIENT EVICTION NONE", "OK")]);
    assert!(link.set_pages(20_000..22_000).unwrap_err().starts_with("-OOM"));
    assert_eq!(node.said().matches("held below its limit").count(), 1);
    let keys = link.number("DBSIZE");
    node.kill();
    let mut node = Node::start_with(directory.path(), PATIENT);
    let mut link = Link::to_node(&mut node);
    assert!(link.number("DBSIZE") <= keys);
    link.check(&[("EXISTS lock:a jobs padded:199", "3"), ("CONFIG GET maxmemory", "[maxmemory 134217728]")]);
}

/// Goal: a store that may not evict loses no key.
#[test]
fn other_stores_reject_writes() {
    let settings = [CACHE, ("store.eviction", "noeviction")];
    let Some((_directory, _node, mut link)) = start_limited(64 * MIB, &settings) else { return };
    assert!(link.set_pages(0..64 * 80).unwrap_err().starts_with("-OOM"));
    assert_eq!(link.info("stats", "evicted_keys"), 0);
}

/// Goal: a write that the next eviction would remove is rejected, so no two clients get one lock.
#[test]
fn a_write_must_fit_below_the_ceiling() {
    let Some((_directory, _node, mut link)) =
        start_limited(CONTAINER_BYTES, &[CACHE, ("store.eviction", "volatile-lru")])
    else {
        return;
    };
    assert!(link.set_pages(0..64 * 100).unwrap_err().starts_with("-OOM"));
    assert!(link.info("memory", "used_memory") < 76 * MIB as u64);
}

/// Goal: a leader without a limit evicts for the smallest voter, and all members stay equal.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn the_smallest_voter_sets_the_ceiling() {
    let Some(command) = limited(CONTAINER_BYTES) else { return };
    let cluster =
        Cluster::of(3, 1).with_all(PATIENT).with_all(&[CACHE, LRU]).with("cluster.state_hash_every", "16");
    let mut nodes = vec![cluster.start(0), cluster.start(1)];
    nodes
        .push(cluster.try_begin_as(command, cluster.path(2), cluster.peers[2], &[]).join().unwrap().unwrap());
    settled(&nodes[0], 3, 3);
    let leader = leader_of(&nodes);
    let mut link = Link::to_node(&mut nodes[leader]);
    link.set_pages(0..64 * 110).unwrap();
    eventually("the store fits", || (link.info("memory", "used_memory") < 80 * MIB as u64).then_some(()));
    one_history(&nodes);
}

#[test]
fn the_log_names_the_smallest_container() {
    let Some((_directory, mut node, _link)) = start_limited(24 * MIB, &[]) else { return };
    assert!(node.said().contains("a node needs at least 48 MiB"));
}
