//! Libraries of functions on a cluster.

use super::access::{add_users, log_in};
use super::trio::{by_role, last_log_index, places};
use crate::harness::cluster::one_history;
use crate::harness::eventually;
use crate::harness::layout::alone;
use crate::harness::link::Link;

const ADD: &str = "return redis.call('incr', keys[1])";

/// Goal: a library works after a failover and after a restart from a snapshot and the log. A call that only reads, and
/// a load of the same source, cost no log entry.
#[test]
fn a_library_outlives_its_leader() {
    let places = places();
    let [leader, mut a, mut b] = by_role(places.start_all());
    let mut link = Link::to_node(&mut a);
    assert_eq!([link.load_function("add", "return 0"), link.load_function("gone", "")], ["add", "gone"]);
    link.check(&[("FCALL add 0", "0")]);
    assert_eq!(link.load_function("add", ADD), "add");
    link.check(&[("FCALL add 1 n", "1")]);
    let entries = last_log_index(&leader);
    assert_eq!(link.load_function("add", ADD), "add");
    link.check(&[("FCALL gone 0", "nil")]);
    assert_eq!(last_log_index(&leader), entries);
    leader.kill();
    eventually("another node leads", || (link.call("GET n") == "1").then_some(()));
    Link::to_node(&mut b).check(&[("FCALL add 1 n", "2")]);
    for node in [&a, &b] {
        assert!(node.client(&["compact"]).status.success());
    }
    link.check(&[("FUNCTION DELETE gone", "OK")]);
    assert_eq!(link.load_function("late", "return 7"), "late");
    a.kill();
    b.kill();
    let mut nodes = by_role(places.start_all());
    let mut link = Link::to_node(&mut nodes[1]);
    link.check(&[("FCALL add 1 n", "3"), ("FCALL late 0", "7"), ("FCALL gone 0", "-ERR Function not found")]);
    one_history(&nodes);
}

/// Goal: a user with grants on a prefix calls functions within those grants, and cannot change the code of any.
#[test]
fn only_a_writer_of_all_keys_changes_libraries() {
    let (_directory, mut node) = alone(&[]);
    add_users(&node);
    let [mut admin, mut bob] = ["ada", "bob"].map(|name| log_in(&mut node, name));
    let copy = "redis.call('set', keys[1], 1) return redis.pcall('get', args[1])";
    assert_eq!(admin.load_function("copy", copy), "copy");
    for name in ["copy", "other"] {
        assert!(bob.load_function(name, "return 1").starts_with("-NOPERM"), "{name}");
    }
    assert_eq!(bob.load_function("copy", copy), "copy");
    bob.check(&[
        ("FUNCTION DELETE copy", "-NOPERM"),
        ("FUNCTION FLUSH", "-NOPERM"),
        ("FUNCTION RESTORE payload FLUSH", "-NOPERM"),
        ("FUNCTION KILL", "-NOPERM"),
        ("SCRIPT SHOW sha", "-NOPERM"),
        ("FCALL copy 1 shared:a app:a", "-NOPERM"),
        ("FCALL copy 1 app:a secret:a", "-NOPERM"),
        ("EXISTS app:a", "0"),
        ("FCALL copy 1 app:a app:a", "1"),
    ]);
    assert!(bob.call("FUNCTION LIST").contains("copy"));
}
