//! Results that take several log entries.

use std::time::Duration;

use super::trio::{by_role, last_log_index, places};
use crate::harness::cluster::{cluster, one_history, settled};
use crate::harness::link::Link;
use crate::harness::replies::words;
use crate::harness::shim::{self, SlowDisk};
use crate::harness::{Node, eventually, program};

/// Long enough to kill the leader between the first parts and the commit.
const SLOW_SYNC_TIME: Duration = Duration::from_millis(600);

/// Writes the sets `a` and `b`, whose union has 2,000 members and 20 MB, and a string in its place.
fn fill(link: &mut Link) {
    for part in 0..20 {
        let members = words(100, |n| format!("{:010000}", 100 * part + n));
        link.check(&[(&format!("SADD {} {members}", ["a", "b"][part % 2]), "100")]);
    }
    link.check(&[("SET union old", "OK")]);
}

fn applied_index(node: &Node) -> u64 {
    cluster(node)["applied_index"].as_u64().expect("an index")
}

/// Goal: a transaction above the size of one entry applies whole on all nodes, from the log, and in a recovery.
#[test]
fn a_result_of_many_entries_is_stored_and_replayed() {
    let places = places();
    let mut nodes = Vec::from(by_role(places.start_all()));
    let mut link = Link::to_node(&mut nodes[1]);
    fill(&mut link);
    let before = last_log_index(&nodes[0]);
    assert_eq!(link.calls(&["MULTI", "INCR runs", "SUNIONSTORE union a b", "EXEC"])[3], "[1 2000]");
    assert!(last_log_index(&nodes[0]) - before > 16);
    let has_it = |node: &mut Node| Link::to_node(node).check(&[("SCARD union", "2000"), ("GET runs", "1")]);
    nodes.iter_mut().for_each(has_it);
    one_history(&nodes);

    nodes.drain(..).for_each(Node::kill);
    nodes = places.start_all();
    nodes.iter_mut().for_each(has_it);

    nodes.drain(..).for_each(Node::kill);
    let path = places.path(0).display().to_string();
    let recovered = program(&["recover", "--data-dir", &path, "--yes"]).output().expect("it runs");
    assert!(recovered.status.success(), "{recovered:?}");
    has_it(&mut places.start(0));
}

/// Goal: nobody sees the parts of a result, no snapshot covers them, and a failover drops them.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_failover_between_the_parts_leaves_nothing() {
    // Without a quorum, the compaction first waits for the whole request timeout.
    let places = places().with("wal.segment_bytes", "64MiB").with("http.request_timeout_ms", "15000");
    let disk = SlowDisk::at(places.directory_of("slow"));
    let starting = [0, 1, 2].map(|n| places.try_begin_with(n, &shim::variables(Some(&disk), &[])));
    let nodes = starting.map(|node| node.join().expect("no panic").expect("it starts"));
    let [mut leader, survivor, other] = by_role(nodes.into());
    let mut link = Link::to_node(&mut leader);
    fill(&mut link);
    let before = last_log_index(&leader);
    eventually("the survivor has the sets", || (applied_index(&survivor) >= before).then_some(()));
    disk.take(SLOW_SYNC_TIME);
    link.begin(&["SUNIONSTORE union a b"]);
    eventually("it has applied some parts", || (applied_index(&survivor) >= before + 5).then_some(()));
    leader.kill();
    other.kill();
    disk.take(Duration::ZERO);
    assert_eq!(survivor.get("/v1/kv/union?consistency=stale").body, b"old");
    let compacted = survivor.client(&["compact"]);
    assert!(compacted.status.success(), "{compacted:?}");
    let snapshot = survivor.get("/v1/stats").json()["raft"]["snapshot_index"].as_u64().expect("an index");
    // Entries with touches may precede the parts.
    assert!(snapshot <= before + 3, "the snapshot at {snapshot} covers parts after {before}");

    let mut nodes = vec![survivor];
    for _ in 0..2 {
        nodes.push(places.start(places.place_of_missing(&nodes)));
    }
    settled(&nodes[0], 3, 3);
    nodes.iter_mut().for_each(|node| Link::to_node(node).check(&[("GET union", "old")]));
    Link::to_node(&mut nodes[0]).check(&[("SUNIONSTORE union a b", "2000")]);
    one_history(&nodes);
}
