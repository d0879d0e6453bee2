//! A cluster that has lost its majority.

use std::time::{Duration, Instant};

use super::figures::{State, pause};
use super::group::Group;
use super::truth::{Says, state_of};
use crate::harness::cluster::Cluster;
use crate::harness::eventually;

/// A node says so late that nobody leads it: readiness outlives an election.
const LEADERLESS: Duration = Duration::from_secs(12);

#[test]
#[ignore = "long, and the gate tests its fault: `.ci/run faults` runs it"]
fn the_last_of_three_members_is_calm_and_says_that_nobody_leads() {
    let places = Cluster::of(3, 3).with_default_timeouts().with("http.request_timeout_ms", "1000");
    let mut group = Group::at(places);
    group.start_all(0..3);
    let whole = group.whole("whole cluster of three");
    for leads in [false, true] {
        let (leader, followers) = group.roles();
        let left = if leads { leader } else { followers[0] };
        let away: Vec<_> = (0..3).filter(|n| *n != left).collect();
        let mark = group.mark();
        away.iter().for_each(|n| group.kill(*n));
        let truth = |group: &Group| {
            group.says(
                left,
                Says { ready: false, leader: None, states: &[(away[0], "!ok"), (away[1], "!ok")] },
            )
        };
        let name = if leads { "no quorum: the leader is left" } else { "no quorum: a follower is left" };
        // One for each that went, and one that nobody leads.
        let state = State { name, truth: &truth, within: LEADERLESS, lines: 3, refusing: Some(left) };
        group.endures(&whole, &mark, &state);
        let mark = group.mark();
        away.iter().for_each(|n| group.start(*n));
        group.is_well();
        group.is_mended(away[0], &mark, 4);
    }
    group.finish();
}

/// Goal: a leader without a quorum pauses its heartbeats, and does not take that for the silence of a member.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_leader_without_a_quorum_blames_only_the_members_that_are_gone() {
    // With these timeouts, a pause is longer than the two seconds after which a member counts as silent.
    const LONG_TIMEOUTS: [(&str, &str); 2] =
        [("raft.election_min_ms", "1000"), ("raft.election_max_ms", "2000")];
    // The first pause, and the heartbeats after it.
    const WATCHED: Duration = Duration::from_secs(12);
    const LEARNER: usize = 3;
    let mut group = Group::at(Cluster::of(4, 3).with_default_timeouts().with_all(&LONG_TIMEOUTS));
    group.start_all(0..3);
    group.set(LEARNER, "cluster.role", "learner");
    group.start_all([LEARNER]);
    group.wait_until_quiet();
    let (leader, followers) = group.roles();
    let mark = group.mark();
    group.kill(followers[0]);
    group.freeze(followers[1]);
    let state = |n| state_of(&group.member(leader).cluster().expect("a status"), group.id(n));
    let peer = format!("peer=\"{}\"", group.id(LEARNER));
    let is_round_trip = |line: &str| line.starts_with("kvorum_raft_peer_round_trip") && line.contains(&peer);
    let begun = Instant::now();
    while begun.elapsed() < WATCHED {
        assert_eq!(state(LEARNER), "ok", "after {:?}", begun.elapsed());
        let status = group.member(leader).cluster().expect("a status");
        let mut members = status["members"].as_array().expect("a list").iter();
        let learner = members.find(|member| member["node"] == group.id(LEARNER)).expect("a member");
        assert!(learner["round_trip_us"].is_u64(), "after {:?}: {learner}", begun.elapsed());
        let metrics = group.member(leader).get("/metrics").expect("a response").body;
        assert!(String::from_utf8_lossy(&metrics).lines().any(is_round_trip), "after {:?}", begun.elapsed());
        pause(Duration::from_millis(50));
    }
    assert_eq!([state(followers[0]), state(followers[1])], ["silent", "silent"]);
    // One for each that went, and one that nobody leads.
    group.check_lines(&mark, 3, "without a quorum");
    group.finish();
}

/// Goal: a replacement that was admitted just before the majority was lost names the way out, whichever voter is left.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_learner_names_the_step_after_a_lost_majority() {
    for is_leader_left in [false, true] {
        let mut group = Group::at(Cluster::of(3, 3).with("cluster.replace_after_s", "3600"));
        group.start_all(0..3);
        let (leader, followers) = group.roles();
        let replaced = followers[0];
        group.kill(replaced);
        group.empty(replaced);
        group.start(replaced);
        eventually("it is a learner", || {
            (group.member(replaced).cluster()?["role"] == "learner").then_some(())
        });
        let mark = group.mark();
        group.kill(if is_leader_left { followers[1] } else { leader });
        eventually("the advice", || {
            let mut lines = group.lines_since(&mark).into_iter().filter(|(n, _)| *n == replaced);
            lines.find(|(_, line)| line["advice"].to_string().contains("delete all pods"))
        });
        group.finish();
    }
}
