//! Starts shards, and drives them through the HTTP API.

use serde_json::{Value, json};

use crate::harness::cluster::Cluster;
use crate::harness::http::Response;
use crate::harness::link::Link;
use crate::harness::{Node, eventually};

/// With two even shards, keys with these tags belong to shard 0 and to shard 1. Their hash slots are 3300 and 15495.
pub(crate) const LOW: &str = "{b}";
pub(crate) const HIGH: &str = "{a}";

/// The places of one shard. Requests outlast a busy machine.
pub(crate) fn places(nodes: usize) -> Cluster {
    Cluster::of(nodes, nodes)
        .with("resp.listen", "127.0.0.1:0")
        .with("http.request_timeout_ms", "30000")
        .with("resp.quorum_timeout_ms", "30000")
        .with("cluster.state_hash_every", "1")
}

/// Starts two clusters of one node each.
pub(crate) fn apart(places: [Cluster; 2]) -> ([Cluster; 2], [Node; 2]) {
    let nodes = places.each_ref().map(|shard| shard.begin(0)).map(|node| node.join().expect("it starts"));
    (places, nodes)
}

/// Two shards of one node each. Shard 1 owns no hash slots yet.
pub(crate) fn joined(places: [Cluster; 2]) -> ([Cluster; 2], [Node; 2]) {
    let (places, nodes) = apart(places);
    add(&nodes[0], &places[1]);
    (places, nodes)
}

/// Two even shards of one node each.
pub(crate) fn pair() -> ([Cluster; 2], [Node; 2]) {
    let (places, nodes) = joined([places(1), places(1)]);
    rebalance(&nodes[0]);
    (places, nodes)
}

pub(crate) fn post(node: &Node, path: &str, body: &Value) -> Response {
    node.send("POST", path, &[("Content-Type", "application/json")], body.to_string().as_bytes())
}

#[track_caller]
pub(crate) fn accepted(response: &Response) -> Value {
    assert_eq!(response.status, 200, "{}", String::from_utf8_lossy(&response.body));
    response.json()
}

pub(crate) fn try_add(node: &Node, shard: &Cluster) -> Response {
    post(node, "/v1/shards", &json!({ "address": shard.peers[0].to_string() }))
}

/// Adds a shard, once both clusters have a leader.
pub(crate) fn add(node: &Node, shard: &Cluster) -> Value {
    accepted(&eventually("the clusters are ready", || {
        Some(try_add(node, shard)).filter(|added| added.status != 503)
    }))
}

pub(crate) fn shards(node: &Node) -> Value {
    accepted(&node.get("/v1/shards"))
}

/// Waits until no move is left, and returns the shards.
pub(crate) fn at_rest(node: &Node) -> Value {
    eventually("the moves end", || Some(shards(node)).filter(|all| all["moves"] == json!([])))
}

/// Plans moves, once all shards have a leader.
pub(crate) fn plan(node: &Node, path: &str, body: &Value) {
    accepted(&eventually("the shards are ready", || {
        Some(post(node, path, body)).filter(|plan| plan.status != 503)
    }));
}

pub(crate) fn rebalance(node: &Node) -> Value {
    plan(node, "/v1/shards/rebalance", &json!({}));
    let all = at_rest(node);
    assert_eq!(all["failure"], Value::Null);
    all
}

/// Starts a rebalance at the lowest rate, and waits until the first keys have arrived.
pub(crate) fn rebalance_slowly(node: &Node) {
    accepted(&post(node, "/v1/shards/rebalance", &json!({ "rate_bytes": 64 << 10 })));
    eventually("keys arrive", || (shards(node)["moves"][0]["copied_bytes"].as_u64() > Some(0)).then_some(()));
}

pub(crate) fn remove(node: &Node, shard: u64) -> Value {
    plan(node, "/v1/shards/remove", &json!({ "shard": shard }));
    let all = at_rest(node);
    assert!(!column(&all, "id").contains(&shard), "{all}");
    all
}

/// A number of each shard.
pub(crate) fn column(all: &Value, field: &str) -> Vec<u64> {
    let shards = all["shards"].as_array().expect("a list");
    shards
        .iter()
        .map(|shard| shard[field].as_u64().unwrap_or_else(|| panic!("no {field} in {all}")))
        .collect()
}

/// Writes the keys `key:0` and on, with values of this length.
pub(crate) fn fill(link: &mut Link, keys: usize, value_bytes: usize) {
    let all: Vec<_> = (0..keys).map(|n| format!("SET key:{n} {n:0>value_bytes$}")).collect();
    all.chunks(500).for_each(|lines| assert!(link.calls(lines).iter().all(|reply| reply == "OK")));
}

/// The keys of a whole SCAN.
pub(crate) fn scan_from(link: &mut Link, mut cursor: String) -> Vec<String> {
    let mut keys = Vec::new();
    loop {
        let page = link.call(&format!("SCAN {cursor} COUNT 100")).replace(['[', ']'], "");
        let mut words = page.split_whitespace().map(str::to_owned);
        cursor = words.next().expect("a cursor");
        keys.extend(words);
        if cursor == "0" {
            return keys;
        }
    }
}
