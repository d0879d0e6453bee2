//! Goal: an operator adds, rebalances and removes shards with `kvorum shard`, and sees them in stats, metrics and the
//! dashboard. Each shard is a cluster of one node.

use std::io::{BufRead, BufReader, Read};
use std::process::{Child, ChildStderr, Output, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use crate::harness::cluster::Cluster;
use crate::harness::shards::{self, accepted, add, apart, post};
use crate::harness::{Node, eventually, program, wait, wait_for_value};

const KEYS: u64 = 200;

/// Half of the keys with values of this size take half a minute at [`SLOW`].
const LARGE_BYTES: usize = 20_000;
const SLOW: &str = "64KiB";

/// Two clusters. The first has keys.
fn filled(value_bytes: usize) -> ([Cluster; 2], [Node; 2]) {
    let (places, nodes) = apart([Cluster::of(1, 1), Cluster::of(1, 1)]);
    let value = "v".repeat(value_bytes);
    let steps: Vec<_> =
        (0..KEYS).map(|n| json!({ "op": "set", "key": format!("k{n}"), "value": value })).collect();
    accepted(&post(&nodes[0], "/v1/batch", &json!({ "steps": steps })));
    (places, nodes)
}

/// A command that follows moves. It uses the admin socket, which outlasts a restart of its node.
struct Follower {
    child: Child,
    stderr: BufReader<ChildStderr>,
}

impl Follower {
    fn start(node: &Node, arguments: &[&str]) -> Follower {
        let mut command = program(arguments);
        command.arg("--data-dir").arg(node.directory()).stdout(Stdio::null()).stderr(Stdio::piped());
        let mut child = command.spawn().expect("the program runs");
        Follower { stderr: BufReader::new(child.stderr.take().expect("a pipe")), child }
    }

    fn wait_for(&mut self, text: &str) {
        let mut lines = self.stderr.by_ref().lines().map_while(Result::ok);
        assert!(lines.any(|line| line.contains(text)), "the command ended without {text:?}");
    }

    /// The exit code, and the rest of standard error.
    fn end(&mut self) -> (Option<i32>, String) {
        let (status, mut rest) = (wait(&mut self.child), String::new());
        self.stderr.read_to_string(&mut rest).expect("text");
        (status.code(), rest)
    }
}

impl Drop for Follower {
    fn drop(&mut self) {
        // It has ended already, unless the test has failed.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Standard output and standard error of a command that must exit with `code`.
#[track_caller]
fn run(node: &Node, arguments: &[&str], code: i32) -> (String, String) {
    let Output { status, stdout, stderr } = node.client(arguments);
    let (stdout, stderr) =
        (String::from_utf8(stdout).expect("text"), String::from_utf8(stderr).expect("text"));
    assert_eq!(status.code(), Some(code), "{arguments:?}\n{stdout}\n{stderr}");
    (stdout, stderr)
}

#[track_caller]
fn document(node: &Node, arguments: &[&str]) -> Value {
    let (stdout, stderr) = run(node, &[arguments, &["--json"]].concat(), 0);
    assert_eq!(stderr, "", "--json has no notices");
    serde_json::from_str(&stdout).expect("JSON")
}

fn column(node: &Node, field: &str) -> Vec<u64> {
    shards::column(&document(node, &["shard", "list"]), field)
}

#[track_caller]
fn page(node: &Node, path: &str) -> String {
    let response = node.send("GET", path, &[("Accept", "text/html")], b"");
    let text = String::from_utf8(response.body).expect("text");
    assert_eq!(response.status, 200, "{text}");
    text
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is missing in\n{text}");
    }
}

/// Goal: nothing is added before the operator has seen what breaks and has confirmed it. Then it does break.
#[test]
fn the_second_shard_needs_a_confirmation() {
    let (places, [node, second]) = &filled(1);
    let [own, address] = places.each_ref().map(|places| places.peers[0].to_string());
    assert_eq!(node.metric("kvorum_cross_slot_requests_total"), 1.0, "the batch that wrote the keys");
    let (result, warning) = run(node, &["shard", "add", &address, "--dry-run"], 0);
    assert_has(&result, &["can be added as shard 1"]);
    assert_has(&warning, &["MULTI, scripts, MSET, RENAME and batches", "redis-py", "would have failed: 1\n"]);
    assert_has(&run(node, &["shard", "add", &address], 2).1, &["redis-py", "use --yes"]);
    assert_has(&run(second, &["shard", "add", &own, "--yes"], 5).1, &["has 200 keys"]);
    assert_eq!(column(node, "id"), [0]);
    assert!(node.get("/v1/stats").json().get("shards").is_none());
    assert!(!page(node, "/metrics").contains("shard=\""));
    assert!(!page(node, "/cluster").contains("Shard 0"));

    let added = document(node, &["shard", "add", &address, "--yes"]);
    assert_eq!(
        added,
        json!({ "shard": 1, "readmitted": false, "cross_slot_requests": 1, "suggested_rules": [{ "database": 0, "mode": "together" }] })
    );
    assert_eq!(run(node, &["shard", "add", &address, "--yes"], 0).1, "", "a repetition has no warning");
    assert_eq!(column(node, "slots"), [16_384, 0]);
    let steps = ["a", "b"].map(|key| json!({ "op": "set", "key": key, "value": "v" }));
    assert_eq!(
        post(node, "/v1/batch", &json!({ "steps": steps })).problem(400, "cross-slot")["applied"],
        "no"
    );
    post(node, "/v1/command", &json!({ "command": ["RENAME", "k1", "k2"] })).problem(400, "cross-slot");
    assert_eq!(node.get("/v1/kv/a").status, 404);
}

/// Goal: with `--wait`, `add` outlasts the start of the new shard, but not a rejection that cannot end.
#[test]
fn an_addition_waits_only_for_transient_failures() {
    let (places, [first, second]) = filled(1);
    let [own, new] = places.each_ref().map(|places| places.peers[0].to_string());
    assert_has(&run(&second, &["shard", "add", &own, "--yes", "--wait", "1h"], 5).1, &["has 200 keys"]);
    second.kill();
    let mut adding = Follower::start(&first, &["shard", "add", &new, "--yes", "--wait", "1h"]);
    adding.wait_for("retrying");
    let _second = places[1].start(0);
    assert!(wait(&mut adding.child).success());
    assert_eq!(column(&first, "id"), [0, 1]);
}

/// Goal: `rebalance` and `remove` return only when the keys are where they belong, and dry runs move nothing.
#[test]
fn keys_move_to_a_shard_and_back() {
    let (places, [node, second]) = &filled(100);
    add(node, &places[1]);
    assert_has(
        &run(node, &["shard", "rebalance", "--dry-run"], 0).0,
        &["FROM\tTO\tSLOTS", "\n0\t1\t", "-16383\t"],
    );
    assert_has(&run(node, &["shard", "rebalance", "--rate", "1KiB"], 5).1, &["at least 65536"]);
    assert_eq!(column(node, "keys"), [KEYS, 0]);

    assert_eq!(document(node, &["shard", "rebalance"])["moves"], json!([]));
    let (slots, keys) = (column(node, "slots"), column(node, "keys"));
    assert!(keys.iter().all(|keys| *keys > KEYS / 3) && keys[0] + keys[1] == KEYS, "{keys:?}");
    assert_eq!(run(node, &["shard", "rebalance", "--dry-run"], 0).0, "nothing has to move\n");
    let row = format!("\n1\tok\t{}\t{}\t", slots[1], keys[1]);
    assert_has(
        &run(node, &["shard", "list"], 0).0,
        &["ID\tSTATE\tSLOTS\tKEYS", &row, &places[1].peers[0].to_string()],
    );

    assert_has(&run(node, &["shard", "remove", "1"], 2).1, &["use --yes"]);
    assert_has(&run(node, &["shard", "remove", "0", "--yes"], 5).1, &["cannot be removed"]);
    assert_has(&run(node, &["shard", "remove", "7", "--yes"], 5).1, &["there is no shard 7"]);
    assert_has(&run(node, &["shard", "remove", "1", "--dry-run"], 0).0, &["\n1\t0\t"]);
    assert_eq!(column(node, "slots"), slots);
    assert_has(&run(second, &["shard", "remove", "1", "--yes"], 0).0, &["shard 1 was removed"]);
    assert_eq!((column(node, "id"), column(node, "keys")), (vec![0], vec![KEYS]));
}

/// Goal: moves outlast Ctrl-C. A second command follows them through a restart of its node, and fails on a cancellation.
#[test]
fn moves_outlast_the_command_until_they_are_cancelled() {
    let (places, [first, second]) = filled(LARGE_BYTES);
    add(&first, &places[1]);
    let mut starter = Follower::start(&first, &["shard", "rebalance", "--rate", SLOW]);
    starter.wait_for("started");
    kill_process(Pid::from_child(&starter.child), Signal::INT).expect("it runs");
    let (code, message) = starter.end();
    assert_eq!(code, Some(130), "{message}");
    assert_has(&message, &["keep running"]);

    assert_has(&run(&first, &["shard", "list"], 0).0, &["\n\nFROM\tTO\tSLOTS\tBYTES\tCOPIED\n0\t1\t"]);
    assert_has(&page(&first, "/cluster"), &["Shard 0 to shard 1", "class=\"meter\""]);
    first.wait_for_gauge("kvorum_shard_moves_pending", 1.0);
    eventually("bytes remain", || (first.metric("kvorum_shard_move_remaining_bytes") > 0.0).then_some(()));
    post(&first, "/v1/shards/rebalance", &json!({})).problem(409, "conflict");

    let mut follower = Follower::start(&second, &["shard", "rebalance"]);
    follower.wait_for("following the running moves");
    second.kill();
    follower.wait_for("retrying");
    let _second = places[1].start(0);
    run(&first, &["shard", "cancel"], 0);
    let (code, message) = follower.end();
    assert_eq!(code, Some(5), "{message}");
    assert_has(&message, &["the moves were cancelled"]);
    assert_eq!(column(&first, "slots"), [16_384, 0]);
    first.wait_for_gauge("kvorum_shard_move_failed", 1.0);

    // The failure of an earlier plan does not fail the removal of an empty shard.
    run(&first, &["shard", "remove", "1", "--yes"], 0);
    assert_eq!(column(&first, "id"), [0]);
}

/// Goal: stats, metrics and pages name the shard that they describe, and a shard that is down.
#[test]
fn stats_metrics_and_pages_show_the_shards() {
    let (places, [first, second]) = filled(100);
    add(&first, &places[1]);
    let cursor = first.get("/v1/kv?limit=50").json()["cursor"].as_str().expect("a cursor").to_owned();
    run(&first, &["shard", "rebalance"], 0);
    let keys = page(&first, &format!("/keys?from={cursor}"));
    assert_has(&keys, &["Keys have moved between shards", "200 keys · ", "keys in shard 0"]);
    assert_has(&page(&second, "/cluster"), &["Shard 0", "Shard 1", "Nodes of shard 1"]);

    let bytes: u64 = column(&second, "bytes").iter().sum();
    let totals = json!({ "shard": 1, "count": 2, "keys": KEYS, "bytes": bytes, "down": [] });
    eventually("the totals", || (second.get("/v1/stats").json()["shards"] == totals).then_some(()));
    assert_has(&run(&second, &["stats"], 0).0, &["this is shard 1 (2 in all); all shards hold 200 keys"]);
    let metrics = eventually("shard 0 is up", || {
        Some(page(&second, "/metrics")).filter(|page| page.contains("shard=\"1\",peer_shard=\"0\"} 1\n"))
    });
    assert!(metrics.lines().all(|line| line.starts_with('#') || line.contains(",shard=\"1\"")), "{metrics}");
    let values = ["kvorum_shard_id", "kvorum_shards", "kvorum_shard_slots", "kvorum_shard_detached"];
    let expected = [1.0, 2.0, column(&first, "slots")[1] as f64, 0.0];
    wait_for_value("the gauges of the shard", expected, || values.map(|name| second.metric(name)));
    assert!(second.metric("kvorum_shard_requests_total") > 0.0);

    second.kill();
    first.wait_for_gauge("kvorum_shard_up", 0.0);
    for command in [&["stats"][..], &["cluster", "status"]] {
        assert_has(&run(&first, command, 0).0, &["this is shard 0 (2 in all); shard 1 is down\n"]);
    }
    assert_has(&run(&first, &["shard", "list"], 0).0, &["\n1\tdown\t"]);
    assert_has(&page(&first, "/cluster"), &["state bad\">down"]);
    assert_has(&page(&first, "/keys?prefix=absent&new=1"), &["The keys cannot be listed now", "New key"]);
}
