//! Errors keep their meaning on the way from another shard to the client.

use rustix::process::Signal;
use serde_json::{Value, json};

use super::rig::{HIGH, LOW, pair, post};
use crate::harness::link::Link;
use crate::harness::{Node, eventually};

/// The status, the code and `applied` of a command that fails.
fn problem(node: &Node, command: &Value) -> String {
    let response = post(node, "/v1/command", &json!({ "command": command }));
    let problem = response.json();
    format!("{} {} {}", response.status, problem["code"], problem["applied"]).replace('"', "")
}

/// Goal: `applied` is `no` exactly if the failed script has left nothing behind, on either shard.
#[test]
fn a_script_that_has_written_is_not_denied() {
    let (_places, [mut near, _far]) = pair();
    let mut link = Link::to_node(&mut near);
    for key in [LOW, HIGH] {
        let eval = |script: &str| problem(&near, &json!(["EVAL", script, 1, key]));
        let unknown = "504 timeout-unknown-outcome unknown";
        assert_eq!(eval("redis.call('incr', KEYS[1]) redis.call('lpop', KEYS[1])"), unknown);
        assert_eq!(eval("redis.call('publish', KEYS[1], 'm') return redis.error_reply('no')"), unknown);
        assert_eq!(eval("redis.call('lpop', KEYS[1])"), "409 wrong-type no");
        assert_eq!(eval("return redis.error_reply('TRYAGAIN later')"), "400 invalid-argument no");
        assert_eq!(problem(&near, &json!(["LPOP", key])), "409 wrong-type no");
        link.check(&[(&format!("GET {key}"), "1")]);
    }
}

/// Goal: a write that a paused shard may still apply is unknown, and a shard that is down is unavailable.
#[test]
fn the_errors_of_a_shard_keep_their_codes() {
    let ([places, _far_places], [near, far]) = pair();
    near.terminate();
    let near = places.with("http.request_timeout_ms", "1500");
    let node = near.start(0);
    let increment = json!({ "command": ["INCR", HIGH] });
    eventually("the shards serve", || (post(&node, "/v1/command", &increment).status == 200).then_some(()));
    far.signal(Signal::STOP);
    // Signals take a moment.
    let failed = eventually("it fails", || {
        Some(problem(&node, &increment["command"])).filter(|p| !p.starts_with("200"))
    });
    assert_eq!(failed, "504 timeout-unknown-outcome unknown");
    far.kill();
    eventually("it is down", || {
        (problem(&node, &increment["command"]) == "503 unavailable no").then_some(())
    });
}
