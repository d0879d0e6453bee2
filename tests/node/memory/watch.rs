//! Watchers in the memory budget.

use super::probe::{MIB, gauge, start};
use crate::harness::eventually;
use crate::watch::support::{change, metric, put, watch};

/// Goal: the node drops watchers that never read when their events exhaust the budget, and no timeout does it first. A
/// watcher that reads gets every event.
#[test]
fn a_watcher_that_never_reads_is_dropped() {
    const STALLED: usize = 16;
    let (_directory, node, _link) = start();
    let stalled: Vec<_> = (0..STALLED).map(|_| watch(&node, "values=true", &[])).collect();
    let mut reading = watch(&node, "values=true", &[]);
    let value = "x".repeat(8 * MIB);
    let mut write_and_read = || {
        let version = put(&node, "k", value.as_bytes());
        let data = change(&mut reading).data;
        assert!(data["version"] == version && data["value"] == value.as_str(), "version {version}");
        assert!(gauge(&node, "bytes") <= 192 * MIB);
    };
    write_and_read();
    write_and_read();
    eventually("one is dropped", || (metric(&node, "kvorum_watchers", &[]) <= STALLED as u64).then_some(()));
    write_and_read();
    drop(stalled);
    eventually("an idle watcher holds nothing", || (gauge(&node, "bytes") == 0).then_some(()));
}
