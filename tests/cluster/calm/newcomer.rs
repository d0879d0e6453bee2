//! The log of the leader while a new member starts.

use std::time::{Duration, Instant};

use super::figures::pause;
use super::group::Group;
use crate::harness::cluster::Cluster;
use crate::harness::eventually;
use crate::harness::shim::{self, SlowDisk};

/// Goal: a node that is admitted gets time to create its log before the leader warns about it. The warning
/// still comes if the node never starts.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_new_member_gets_time_to_start() {
    let mut group = Group::at(Cluster::of(2, 1));
    group.start_all([0]);
    // In its first two seconds a leader reports no member at all.
    pause(Duration::from_secs(2));
    let disk = SlowDisk::at(group.places.directory_of("disk"));
    disk.take(Duration::from_millis(300));
    let variables = shim::variables(Some(&disk), &[]);
    group.own[1].variables = variables.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
    let mark = group.mark();
    let has_logged = |group: &Group, message: &str| {
        group.lines_since(&mark).iter().any(|(_, line)| line["message"] == message)
    };

    let mut before_admission = Instant::now();
    group.start(1);
    eventually("it is admitted", || {
        let now = Instant::now();
        let is_admitted = has_logged(&group, "a node joins the cluster");
        before_admission = if is_admitted { before_admission } else { now };
        is_admitted.then_some(())
    });
    group.freeze(1);
    eventually("the leader warns", || has_logged(&group, "a member does not respond").then_some(()));
    let waited = before_admission.elapsed();
    assert!(waited > Duration::from_secs(5), "the leader warned {waited:?} after the admission");
}
