//! Clients of shard 0, while their keys move to other shards and back, and its leader is killed.

use std::time::Duration;

use serde_json::{Value, json};

use super::collections::work_on_queues;
use super::history::History;
use super::live::{MIN_ANSWERS, is_answered, record};
use super::nemesis::{Cluster, Fault, REDIS};
use super::report;
use crate::harness::eventually;
use crate::harness::http::Connection;
use crate::shards::rig::{column, places, post, shards, try_add};

/// Plans moves, kills the leader that has planned them, and waits until `is_done` holds for the shards at rest.
fn reshard(cluster: &mut Cluster, (path, body): (&str, Value), is_done: impl Fn(&Value) -> bool) {
    let is_at_goal = |cluster: &Cluster| {
        let all = shards(cluster.node(0));
        all["moves"] == json!([]) && is_done(&all)
    };
    eventually("the moves are planned", || {
        (post(cluster.node(0), path, &body).status == 200 || is_at_goal(cluster)).then_some(())
    });
    cluster.suffer(Fault::KillLeader(Duration::from_millis(700)));
    eventually("the moves end", || is_at_goal(cluster).then_some(()));
}

/// Goal: from one shard to three and then two, the answers for each key are linearizable and its versions rise.
#[test]
fn keys_are_linearizable_while_they_move() {
    let mut cluster = Cluster::start_with(&[
        ("http.request_timeout_ms", "30000"),
        ("raft.election_min_ms", "500"),
        ("raft.election_max_ms", "1000"),
    ]);
    let places = [places(1), places(1)];
    let _nodes = [places[0].start(0), places[1].start(0)];
    // With three even shards, the tags `b`, `c` and `a` belong to one shard each.
    let keys = ["{a}1", "{a}2", "{b}1", "{b}2", "{c}1", "{c}2"]
        .map(|key| key.replace('{', "%7B").replace('}', "%7D"));
    let (history, problems) = record::<Connection>(&mut cluster, &keys, |cluster| {
        for shard in &places {
            eventually("the shard is added", || {
                (try_add(cluster.node(0), shard).status == 200).then_some(())
            });
        }
        let is_even = |all: &Value| column(all, "slots").iter().all(|slots| *slots > 5_000);
        reshard(cluster, ("/v1/shards/rebalance", json!({})), is_even);
        reshard(cluster, ("/v1/shards/remove", json!({ "shard": 1 })), |all| column(all, "id") == [0, 2]);
    });
    println!("{}; {problems:?}", report::summary(&history));
    // Versions do not order the writes of different shards, so each key is judged alone.
    for records in history.by_key().into_values() {
        let history = History { records: records.into_iter().cloned().collect() };
        report::check(&history).unwrap_or_else(|report| panic!("{report}"));
    }
    assert!(history.records.iter().filter(|record| is_answered(record)).count() >= MIN_ANSWERS);
}

/// Goal: no push is lost and no element is popped twice or out of order, while the queues move to another shard and back.
#[test]
fn queues_are_linearizable_while_they_move() {
    let mut cluster = Cluster::start_with(&[
        ("http.request_timeout_ms", "30000"),
        ("raft.election_min_ms", "500"),
        ("raft.election_max_ms", "1000"),
        REDIS,
    ]);
    let places = places(1);
    let _node = places.start(0);
    work_on_queues(&mut cluster, |cluster| {
        eventually("the shard is added", || (try_add(cluster.node(0), &places).status == 200).then_some(()));
        reshard(cluster, ("/v1/shards/rebalance", json!({})), |all| column(all, "slots")[1] > 8_000);
        cluster.suffer(Fault::KillLeader(Duration::from_millis(700)));
        reshard(cluster, ("/v1/shards/remove", json!({ "shard": 1 })), |all| column(all, "id") == [0]);
    });
}
