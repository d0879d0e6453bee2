//! The Python example of the page on watch.

use std::process::Command;

use rustix::process::Signal;

use super::support::{Running, SMALL_BUFFER, overflow, put, set_all};
use crate::harness::cluster::{Cluster, leader_of, settled};
use crate::harness::require::require;

const PAGE: &str = include_str!("../../../src/docs/watch.md");

/// Goal: the cache follows the store, resumes on another node without a scan, and scans again after `compacted`.
#[test]
fn the_cache_of_the_manual_stays_current() {
    if !require("python3") {
        return;
    }
    let places = Cluster::of(3, 3).with(SMALL_BUFFER.0, SMALL_BUFFER.1);
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let first_place = (leader_of(&nodes) + 1) % 3;
    nodes.rotate_left(first_place);
    let (first, second, leader) = (nodes.remove(0), nodes.remove(0), nodes.remove(0));
    put(&leader, "app:a", b"\xff");
    let script = PAGE.split("```python\n").nth(1).and_then(|rest| rest.split("```").next());
    let mut python = Command::new("python3");
    python.args(["-c", script.expect("an example"), "app:", &first.url(), &second.url(), &leader.url()]);
    python.env("no_proxy", "*").env_remove("KVORUM_TOKEN");
    let cache = Running::start(python);
    assert_eq!(cache.line(), r"{b'app:a': b'\xff'}");
    set_all(&leader, &["app:a", "other", "app:b"]);
    assert_eq!(cache.line(), "{b'app:a': b'v', b'app:b': b'v'}");

    first.kill();
    assert_eq!(leader.send("DELETE", "/v1/kv/app:a", &[], b"").status, 204);
    assert_eq!(cache.line(), "{b'app:b': b'v'}");

    // The first node returns on another port, for the quorum. The cache can only reach the leader then.
    let _first = places.start(first_place);
    settled(&leader, 3, 3);
    cache.signal(Signal::STOP);
    second.kill();
    put(&leader, "app:c", b"missed");
    overflow(&leader);
    cache.signal(Signal::CONT);
    assert_eq!(cache.line(), "compacted: scanning again");
    assert_eq!(cache.line(), "{b'app:b': b'v', b'app:c': b'missed'}");
    assert_eq!(leader.send("DELETE", "/v1/kv?confirm=all", &[], b"").status, 200);
    assert_eq!(cache.line(), "{}");
}
