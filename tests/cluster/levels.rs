//! The command that raises the feature level. `upgrade` has the clusters whose members differ in their versions.

use kvorum::model::Level;
use rustix::process::Signal;

use crate::harness::cluster::{Cluster, cluster, id, leader_of, settled};
use crate::harness::eventually;

/// Goal: the leader asks each member for its present version, and names the first that stands in the way. An earlier
/// report may be out of date, because the member may be about to come back in another version.
#[test]
fn the_level_is_not_raised_on_what_a_member_said_before() {
    let places = Cluster::of(3, 3);
    let mut nodes = places.start_all();
    nodes.sort_by_key(id);
    settled(&nodes[0], 3, 3);
    eventually("the first member follows", || {
        nodes[1].client(&["cluster", "transfer", &id(&nodes[1]).to_string()]);
        (leader_of(&nodes) == 1).then_some(())
    });
    settled(&nodes[1], 3, 3);
    let first = format!("member {} ", id(&nodes[0]));
    let rejects = |reason: &str| {
        let done = nodes[1].client(&["cluster", "level", "raise", &(Level::LATEST.0 + 1).to_string()]);
        let error = String::from_utf8_lossy(&done.stderr);
        assert!(
            done.status.code() == Some(5) && error.contains(&first) && error.contains(reason),
            "{done:?}"
        );
    };
    rejects(&format!("supports feature levels up to {}", Level::LATEST));
    nodes[0].signal(Signal::STOP);
    rejects("does not respond");
    assert_eq!(cluster(&nodes[1])["level"], Level::LATEST.0);
}
