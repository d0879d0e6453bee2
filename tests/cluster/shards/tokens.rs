//! A fencing token never falls when the name of its lock passes to another shard. The lock is absent at that moment.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use serde_json::{Value, json};

use super::rig::{HIGH, LOW, accepted, add, joined, places, post, rebalance, remove};
use crate::harness::cluster::{id, leader_of, one_history, settled};
use crate::harness::http::{Connection, Response};
use crate::harness::link::Link;
use crate::harness::stop::SetOnDrop;
use crate::harness::{Node, eventually, program};

/// Its hash slot belongs to the second of two even shards.
const LOCK: &str = "{a}lock";

/// Takes the lock and releases it in one batch. Returns its token, or `None` if the request has failed.
fn try_token(node: SocketAddr) -> Option<u64> {
    let steps = json!([{ "op": "set", "key": LOCK, "value": "me" }, { "op": "delete", "key": LOCK }]);
    let body = json!({ "steps": steps }).to_string();
    let response = Connection::open(node).send(
        "POST",
        "/v1/batch",
        &[("Content-Type", "application/json")],
        body.as_bytes(),
    );
    (response.status == 200).then(|| response.json()["results"][0]["version"].as_u64().expect("a version"))
}

/// Takes the lock after `change`, and compares its token with one from before.
#[track_caller]
fn rises_through<T>(node: &Node, change: impl FnOnce() -> T) {
    let before = try_token(node.address()).expect("a token");
    change();
    let after = try_token(node.address()).expect("a token");
    assert!(after > before, "the token falls from {before} to {after}");
}

/// Raises the revision of the shard that owns this hash tag, and leaves no key.
fn run_ahead(node: &mut Node, tag: &str, writes: usize) {
    let mut lines = vec![format!("SET {tag}other v"); writes];
    lines.push(format!("DEL {tag}other"));
    assert_eq!(Link::to_node(node).calls(&lines).pop().as_deref(), Some("1"));
}

fn try_place(node: &Node, mode: &str) -> Response {
    post(node, "/v1/shards/place", &json!({ "mode": mode, "prefix": LOCK }))
}

fn place(node: &Node, mode: &str) -> Value {
    accepted(&try_place(node, mode))
}

/// Goal: the shard that loses the lock is far ahead each time: at a move to a new shard, at a new rule, at the removal of
/// that rule, and at the removal of the shard.
#[test]
fn a_token_rises_wherever_its_lock_goes() {
    let (_places, [mut first, second]) = joined([places(1), places(1)]);
    run_ahead(&mut first, HIGH, 100);
    rises_through(&second, || rebalance(&first));
    run_ahead(&mut first, HIGH, 200);
    rises_through(&first, || place(&second, "together"));
    run_ahead(&mut first, LOW, 400);
    rises_through(&second, || place(&first, "none"));
    run_ahead(&mut first, HIGH, 800);
    rises_through(&first, || remove(&first, 1));
}

/// Goal: a client takes the lock all the time, while the rule comes and goes and shard 0 changes its leader.
#[test]
fn tokens_rise_while_rules_and_leaders_change() {
    let places = [places(3), places(1)];
    let nodes = places[0].start_all();
    let other = places[1].start(0);
    settled(&nodes[0], 3, 3);
    add(&nodes[0], &places[1]);
    rebalance(&nodes[0]);
    let address = other.address();
    let is_done = AtomicBool::new(false);
    let last = AtomicU64::new(0);
    std::thread::scope(|scope| {
        let _stop = SetOnDrop(&is_done);
        let holder = scope.spawn(|| {
            while !is_done.load(Ordering::Relaxed) {
                let Some(token) = try_token(address) else { continue };
                let before = last.swap(token, Ordering::Relaxed);
                assert!(token > before, "the token falls from {before} to {token}");
            }
        });
        for mode in ["together", "none"].repeat(3) {
            let next = &nodes[(leader_of(&nodes) + 1) % 3];
            let mut transfer = program(&["cluster", "transfer", &id(next).to_string(), "--url", &next.url()]);
            let transfer = scope.spawn(move || transfer.output().expect("it runs"));
            eventually("the rule is set", || (try_place(&other, mode).status == 200).then_some(()));
            transfer.join().expect("no panic");
            let seen = last.load(Ordering::Relaxed);
            let has_gone_on = || last.load(Ordering::Relaxed) > seen + 10 || holder.is_finished();
            eventually("the new owner gives tokens", || has_gone_on().then_some(()));
        }
    });
    one_history(&nodes);
}
