//! Long values in containers.

use super::probe::{MIB, PATIENT, limited, peak_bytes, start_limited};
use crate::harness::cluster::{Cluster, id, settled};
use crate::harness::eventually;
use crate::harness::link::Link;
use crate::harness::long::long_value;

const SMALL_BYTES: usize = 64 * MIB;

/// Goal: a node rejects a request that it has no memory for, before it reads it.
#[test]
fn a_small_container_rejects_a_long_request() {
    let Some((_directory, node, mut link)) = start_limited(SMALL_BYTES, &[]) else { return };
    assert!(link.call_with("SET a ?", &vec![b'x'; 80 * MIB]).starts_with("-OOM"));
    link.check(&[("SET a 1", "OK")]);
    assert!(peak_bytes(&node) < SMALL_BYTES);
}

/// Goal: a value that one voter cannot stage is rejected, whether that voter follows or leads, and also by a leader
/// that was just elected.
#[test]
fn the_smallest_voter_decides() {
    let places = Cluster::of(3, 3).with_all(PATIENT);
    let begin = |n| {
        let command = limited(if n == 0 { SMALL_BYTES } else { 1 << 30 })?;
        Some(places.try_begin_as(command, places.path(n), places.peers[n], &[]))
    };
    let Some(starting) = (0..3).map(begin).collect::<Option<Vec<_>>>() else { return };
    let mut nodes = Vec::from_iter(starting.into_iter().map(|node| node.join().unwrap().unwrap()));
    let mut link = Link::to_node(&mut nodes[2]);
    let value = long_value(1).repeat(4);
    for leader in [1, 2, 0] {
        eventually("it leads", || {
            let node = &nodes[leader];
            node.client(&["cluster", "transfer", &id(node).to_string()]);
            (crate::harness::cluster::cluster(node)["role"] == "leader").then_some(())
        });
        settled(&nodes[leader], 3, 3);
        let reply = link.call_with("SET long ?", &value);
        assert!(reply.starts_with("-OOM"), "{reply}");
        link.check(&[("SET short 1", "OK"), ("EXISTS long", "0")]);
    }
    assert!(peak_bytes(&nodes[0]) < SMALL_BYTES);
}

/// Goal: the copies of a value that is written again and again evict nothing.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn copies_in_transit_evict_nothing() {
    let Some((_directory, _node, mut link)) =
        start_limited(256 * MIB, &[("store.max_bytes", "200MiB"), ("store.eviction", "lru")])
    else {
        return;
    };
    link.set_pages(0..64 * 100).unwrap();
    for seed in 0..8 {
        assert_eq!(link.call_with("SET long ?", &long_value(seed)), "OK");
    }
    assert_eq!(link.info("stats", "evicted_keys"), 0);
}
