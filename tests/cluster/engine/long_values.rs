//! Values that travel in parts: through logs, snapshots and a failover.

use std::time::Duration;

use super::trio::{by_role, last_log_index, leave_behind, places};
use crate::harness::cluster::{cluster, one_history, settled};
use crate::harness::link::Link;
use crate::harness::long::{LONG_BYTES, long_value};
use crate::harness::shim::{self, SlowDisk};
use crate::harness::{Node, eventually};

/// Goal: values that a follower takes reach all members from the log, by the install of a snapshot, and after a restart.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn long_values_outlast_logs_and_snapshots() {
    let places = places();
    let mut nodes = Vec::from(by_role(places.start_all()));
    let [first, second] = [1, 2].map(long_value);
    Link::to_node(&mut nodes[1]).write_long_keys("first:", &first);
    nodes.pop().unwrap().kill();
    nodes.push(places.start(places.place_of_missing(&nodes)));
    Link::to_node(&mut nodes[2]).check_long_keys("first:", &first);

    nodes.pop().unwrap().kill();
    leave_behind(&mut nodes, |link| link.write_long_keys("second:", &second));
    nodes.push(places.start(places.place_of_missing(&nodes)));
    nodes[2].wait_for("this node has installed a snapshot");
    let has_all = |node: &mut Node| {
        let mut link = Link::to_node(node);
        link.check_long_keys("first:", &first);
        link.check_long_keys("second:", &second);
    };
    settled(&nodes[0], 3, 3);
    has_all(&mut nodes[2]);

    nodes.drain(..).for_each(Node::kill);
    nodes = places.start_all();
    nodes.iter_mut().for_each(has_all);
    Link::to_node(&mut nodes[0]).check(&[("APPEND first:string x", &(LONG_BYTES + 1).to_string())]);
    one_history(&nodes);
}

/// Goal: the write of a follower's client applies exactly once if the leader dies while it is staged.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_long_write_goes_through_a_failover() {
    let places = places().with("wal.segment_bytes", "64MiB");
    let disk = SlowDisk::at(places.directory_of("slow"));
    let starting = [0, 1, 2].map(|n| places.try_begin_with(n, &shim::variables(Some(&disk), &[])));
    let [leader, mut survivor, other] = by_role(starting.map(|node| node.join().unwrap().unwrap()).into());
    let mut link = Link::to_node(&mut survivor);
    let value = long_value(3);
    let before = last_log_index(&leader);
    disk.take(Duration::from_millis(600));
    link.begin_with("RPUSH list ?", &value);
    eventually("some parts are applied", || {
        (cluster(&survivor)["applied_index"].as_u64() >= Some(before + 3)).then_some(())
    });
    leader.kill();
    disk.take(Duration::ZERO);
    assert_eq!(link.text(), "1");
    link.check(&[("LLEN list", "1")]);
    assert!(link.bytes("LINDEX list 0") == value);
    one_history(&[survivor, other]);
}

/// Goal: on slow disks a long write outlasts the timeout, and the write that times out behind it has no effect.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_long_write_finishes_on_slow_disks() {
    let places = places().with("wal.segment_bytes", "128MiB").with("http.request_timeout_ms", "5000");
    let disk = SlowDisk::at(places.directory_of("slow"));
    let starting = [0, 1, 2].map(|n| places.try_begin_with(n, &shim::variables(Some(&disk), &[])));
    let [mut leader, _others @ ..] = by_role(starting.map(|node| node.join().unwrap().unwrap()).into());
    let [mut long, mut short] = [(); 2].map(|()| Link::to_node(&mut leader));
    let before = last_log_index(&leader);
    // The 86 parts need 11 syncs.
    disk.take(Duration::from_millis(900));
    long.begin_with("SET long ?", &long_value(4).repeat(5));
    eventually("it is being staged", || (last_log_index(&leader) >= before + 3).then_some(()));
    short.check(&[("SET short 1", "-TRYAGAIN")]);
    assert_eq!(long.text(), "OK");
    disk.take(Duration::ZERO);
    short.check(&[("EXISTS long", "1"), ("EXISTS short", "0")]);
}
