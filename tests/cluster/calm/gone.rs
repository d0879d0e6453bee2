//! Members that are dead, or stopped.

use std::net::TcpListener;
use std::time::{Duration, Instant};

use super::figures::State;
use super::group::Group;
use super::truth::Says;
use crate::harness::cluster::Cluster;
use crate::harness::eventually;

impl Group {
    /// Whether the nodes that run are ready, say that `leader` leads, and that these members are not there.
    fn misses(&self, leader: usize, missing: &[usize]) -> Result<(), String> {
        let here = self.running().into_iter().filter(|n| !missing.contains(n)).map(|n| (n, "ok"));
        let states: Vec<_> = here.chain(missing.iter().map(|n| (*n, "silent"))).collect();
        let says = Says { ready: true, leader: Some(leader), states: &states };
        self.running().into_iter().try_for_each(|n| self.says(n, says))
    }
}

#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_member_that_is_dead_or_stopped_disturbs_nobody() {
    let mut group = Group::at(Cluster::of(4, 3));
    group.start_all(0..3);
    let whole = group.whole("whole cluster of three");
    let (leader, followers) = group.roles();
    let away = followers[0];
    let misses = |group: &Group| group.misses(leader, &[away]);

    let mark = group.mark();
    group.kill(away);
    let dead = State { name: "follower dead", truth: &misses, ..State::default() };
    group.endures(&whole, &mark, &dead);
    let mark = group.mark();
    group.start(away);
    group.is_mended(away, &mark, 1);

    let mark = group.mark();
    group.freeze(away);
    let stopped = State { name: "follower stopped", truth: &misses, ..State::default() };
    group.endures(&whole, &mark, &stopped);
    let mark = group.mark();
    group.thaw(away);
    group.is_mended(away, &mark, 1);

    group.set(3, "cluster.role", "learner");
    group.start_all([3]);
    group.wait_until_quiet();
    let (leader, _) = group.roles();
    let mark = group.mark();
    group.kill(3);
    let misses = |group: &Group| group.misses(leader, &[3]);
    let gone = State { name: "learner gone", truth: &misses, ..State::default() };
    group.endures(&whole, &mark, &gone);
    let mark = group.mark();
    group.start(3);
    group.is_mended(3, &mark, 1);
    group.finish();
}

/// Goal: the leader backs off from a member that closes every connection. A busy machine only makes the attempts rarer.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn connections_to_a_failing_member_back_off() {
    const ATTEMPTS: usize = 40;
    // Entries and heartbeats each wait at least 250 ms from their fifth failure on.
    const MINIMUM: Duration = Duration::from_secs(3);
    // A heartbeat whose connection breaks counts as unanswered, and those are not delayed at first.
    const UNDELAYED: Duration = Duration::from_secs(2);
    let mut group = Group::at(Cluster::of(3, 3));
    group.start_all(0..3);
    let away = group.roles().1[0];
    group.kill(away);
    group.write();
    let bound = Instant::now();
    let listener = TcpListener::bind(group.places.peers[away]).expect("its port is free");
    listener.set_nonblocking(true).expect("a socket");
    while bound.elapsed() < UNDELAYED {
        eventually("the leader connects", || listener.accept().ok());
    }
    let started = Instant::now();
    for _ in 0..ATTEMPTS {
        eventually("the leader connects", || listener.accept().ok());
    }
    assert!(started.elapsed() > MINIMUM, "{ATTEMPTS} connections in {:?}", started.elapsed());
}

#[test]
#[ignore = "watches a cluster for long: `.ci/run calm` runs it"]
fn two_of_five_members_that_are_dead_disturb_nobody() {
    let mut group = Group::at(Cluster::of(5, 5));
    group.start_all(0..5);
    let whole = group.whole("whole cluster of five");
    let (leader, followers) = group.roles();
    let away = [followers[0], followers[1]];
    let mark = group.mark();
    away.iter().for_each(|n| group.kill(*n));
    let misses = |group: &Group| group.misses(leader, &away);
    // A line of each.
    let dead = State { name: "two of five dead", truth: &misses, lines: 2, ..State::default() };
    group.endures(&whole, &mark, &dead);
    let mark = group.mark();
    away.iter().for_each(|n| group.start(*n));
    group.is_well();
    away.iter().for_each(|n| group.is_mended(*n, &mark, 2));
    group.finish();
}
