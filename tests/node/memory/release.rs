//! An idle node returns the memory of deleted values to the system.

use std::time::{Duration, Instant};

use super::probe::{MIB, start, status};
use crate::harness::{Node, eventually};

/// Buffers of the log, spare pages and caches of the allocator, beyond those of a new node: about 25 MiB.
const OVERHEAD_BYTES: usize = 36 * MIB;

/// A node is ready while openraft still fills 26 MB of tables, so an early reading may lack any part of them.
fn settled_memory(node: &Node) -> usize {
    let mut last = 0;
    let mut grown_at = Instant::now();
    eventually("the memory stops growing", || {
        let resident = status(node, "RssAnon");
        if resident > last + MIB {
            last = resident;
            grown_at = Instant::now();
        }
        (grown_at.elapsed() > Duration::from_secs(2)).then_some(resident)
    })
}

/// Writes 100 MB of values, and deletes nine in ten.
fn memory_follows_deletes(length: usize) {
    let (_directory, node, mut link) = start();
    let before = settled_memory(&node);
    let value = "v".repeat(length);
    let keys: Vec<_> = (0..100_000_000 / length).map(|n| n.to_string()).collect();
    for keys in keys.chunks(400_000 / length) {
        let pairs = keys.iter().flat_map(|key| [key.as_str(), &value]);
        assert_eq!(link.ask(&["MSET"].into_iter().chain(pairs).collect::<Vec<_>>()), b"+OK\r\n");
    }
    for keys in keys.chunks(1_000) {
        let doomed = keys.iter().map(String::as_str).filter(|key| !key.ends_with('0'));
        assert_eq!(link.ask(&["DEL"].into_iter().chain(doomed).collect::<Vec<_>>()), b":900\r\n");
    }
    let accounted = node.get("/v1/stats").json()["store"]["bytes"].as_u64().expect("a number") as usize;
    let maximum = before + OVERHEAD_BYTES + accounted * 3 / 2;
    eventually("the memory is returned", || (status(&node, "RssAnon") <= maximum).then_some(()));
    assert_eq!(node.get("/v1/kv/10").body, value.as_bytes());
}

#[test]
#[ignore = "long, and the gate tests its fault: `.ci/run faults` runs it"]
fn pages_of_tiny_values_are_returned() {
    memory_follows_deletes(100);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn pages_of_small_values_are_returned() {
    memory_follows_deletes(1_000);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn pages_of_medium_values_are_returned() {
    memory_follows_deletes(4_000);
}

/// Such values share their slabs only if jemalloc has the large pages of arm64.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn pages_of_long_values_are_returned() {
    memory_follows_deletes(20_000);
}
