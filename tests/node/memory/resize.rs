//! A node follows the limit of its container, and tells when the limit of its store does not fit.

use super::probe::{MIB, PATIENT, resize, start_limited};
use crate::harness::link::Link;
use crate::harness::{Node, eventually};

const SIZED: &str = "the node is sized; its files grow with the data";
const CACHE: (&str, &str) = ("store.max_bytes", "100MiB");
const LRU: (&str, &str) = ("store.eviction", "lru");

/// Goal: a running cache shrinks with its container, and grows again.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_cache_follows_its_container() {
    let Some((_directory, mut node, mut link)) = start_limited(1 << 30, &[CACHE, LRU]) else { return };
    link.set_pages(0..64 * 90).unwrap();
    resize(&mut node, 96 * MIB);
    eventually("the store fits", || (link.info("memory", "used_memory") < 72 * MIB as u64).then_some(()));
    resize(&mut node, 256 * MIB);
    link.set_pages(0..64 * 90).unwrap();
    assert_eq!(link.number("DBSIZE"), 64 * 90);
}

/// Goal: the setting stands in for a hidden limit. A limit of the store that exceeds it gets a warning, and is stored.
#[test]
fn a_setting_supplies_a_hidden_limit() {
    let directory = tempfile::tempdir().unwrap();
    let mut node =
        Node::start_with(directory.path(), &[PATIENT, &[("runtime.memory_bytes", "96MiB"), LRU]].concat());
    for (limit, warning) in [
        ("64MiB", ""),
        ("100MiB", "small container: it holds about 72 MiB of keys, and the limit is 100 MiB"),
    ] {
        let output = node.client(&["cluster", "settings", "--max-bytes", limit]);
        let said = String::from_utf8(output.stderr).unwrap();
        assert!(
            output.status.success() && said.contains(warning) && said.is_empty() == warning.is_empty(),
            "{said}"
        );
    }
    let mut link = Link::to_node(&mut node);
    link.set_pages(0..64 * 90).unwrap();
    assert!(link.info("memory", "used_memory") < 76 * MIB as u64);
}

/// Goal: `--keep-keys` stores a limit only if all keys fit.
#[test]
fn a_careful_change_keeps_all_keys() {
    let directory = tempfile::tempdir().unwrap();
    let mut node = Node::start_with(directory.path(), &[PATIENT, &[LRU]].concat());
    let mut link = Link::to_node(&mut node);
    link.set_pages(0..128).unwrap();
    for (limit, status, stored) in [("1MiB", 3, 0), ("3MiB", 0, 3 * MIB)] {
        let output = node.client(&["cluster", "settings", "--keep-keys", "--max-bytes", limit]);
        assert_eq!(output.status.code(), Some(status), "{output:?}");
        link.check(&[("CONFIG GET maxmemory", &format!("[maxmemory {stored}]")), ("DBSIZE", "128")]);
    }
}

/// Goal: a node that was created with a small limit starts its threads for the limit that it has now.
#[test]
fn threads_follow_the_stored_limit() {
    let directory = tempfile::tempdir().unwrap();
    let start = || Node::start_with(directory.path(), &[("store.max_bytes", "32MiB")]);
    let mut node = start();
    assert_eq!(node.wait_for(SIZED)["cores"], 1);
    assert!(node.client(&["cluster", "settings", "--max-bytes", "64MiB"]).status.success());
    node.terminate();
    assert_eq!(start().wait_for(SIZED)["cores"], std::thread::available_parallelism().unwrap().get().min(2));
}
