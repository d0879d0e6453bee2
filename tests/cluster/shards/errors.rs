//! Errors keep their meaning on the way from another shard to the client, and make no client repeat a write.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};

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

/// Goal: a client that repeats a pipeline after CLUSTERDOWN, as go-redis does, doubles no write of the other shard.
#[test]
fn a_pipeline_with_a_write_is_not_repeated() {
    let (_places, [mut near, far]) = pair();
    let (get, increment) = (&format!("GET {HIGH}")[..], &format!("INCR {LOW}")[..]);
    let (down, skipped) = ("-CLUSTERDOWN shard 1", "-SKIPPED shard 1");
    let mut link = Link::to_node(&mut near);
    let large = "v".repeat(20_000);
    link.check(&[(&format!("SET {LOW}large {large}"), "OK")]);
    far.kill();
    eventually("it is down", || link.call(get).starts_with(down).then_some(()));
    let mut check = |pipeline: &[&str], wanted: &[&str]| {
        let replies = link.calls(pipeline);
        assert!(replies.iter().zip(wanted).all(|(reply, start)| reply.starts_with(start)), "{replies:.200?}");
    };
    check(&[get, increment], &[skipped, "1"]);
    check(&[increment, get], &["2", skipped]);
    check(&[get, "PING", "MULTI", increment, "EXEC"], &[skipped, "PONG", "OK", "QUEUED", "[3]"]);
    check(&["MULTI", "KEYS *", increment, "EXEC"], &["OK", "QUEUED", "QUEUED", &format!("[{skipped}")]);
    let read = &format!("GET {LOW}large")[..];
    check(
        &[get, "PING", read, "PING", get, "PING", read, increment],
        &[skipped, "PONG", &large, "PONG", skipped, "PONG", &large, "5"],
    );
    // Nothing of these has written, so the client may repeat them.
    check(&[get, &format!("GET {LOW}"), &format!("INCR {HIGH}")], &[down, "5", down]);
    check(&["MULTI", &format!("INCR {HIGH}"), "EXEC"], &["OK", "QUEUED", down]);

    // The write is not complete when the first reply is due.
    let mut stream = TcpStream::connect(near.redis_address()).unwrap();
    stream.write_all(format!("{get}\r\nINCR ").as_bytes()).unwrap();
    let mut word = [0; 8];
    stream.read_exact(&mut word).unwrap();
    assert_eq!(&word, b"-SKIPPED");

    // A read of the socket takes 16 KiB, so it ends with the last whole command before the write.
    let mut stream = TcpStream::connect(near.redis_address()).unwrap();
    let first = format!("{get}\r\nECHO {}\r\n", "x".repeat((16 << 10) - get.len() - 9));
    stream.write_all(format!("{first}{increment}\r\n").as_bytes()).unwrap();
    stream.shutdown(Shutdown::Write).unwrap();
    let mut replies = String::new();
    stream.read_to_string(&mut replies).unwrap();
    assert!(replies.starts_with(skipped) && replies.ends_with(":6\r\n"), "{replies:.100}");
}

/// Goal: with the setting, the client gets the earlier replies and no UNKNOWN, and its later commands do not run.
#[test]
fn an_unknown_outcome_can_close_the_connection() {
    let ([places, _far_places], [near, far]) = pair();
    near.terminate();
    let places = places.with("http.request_timeout_ms", "1500").with("resp.close_on_unknown_outcome", "true");
    let mut near = places.start(0);
    let (increment, later) = (&format!("INCR {HIGH}")[..], &format!("SET {LOW} later")[..]);
    eventually("the shards serve", || {
        (post(&near, "/v1/command", &json!({ "command": ["INCR", HIGH] })).status == 200).then_some(())
    });
    let (mut plain, mut atomic) = (Link::to_node(&mut near), Link::to_node(&mut near));
    far.signal(Signal::STOP);
    plain.begin(&["PING", increment, "MULTI", later, "EXEC"]);
    atomic.begin(&["MULTI", increment, "EXEC", later]);
    assert_eq!(String::from_utf8_lossy(&plain.rest()), "+PONG\r\n");
    assert_eq!(String::from_utf8_lossy(&atomic.rest()), "+OK\r\n+QUEUED\r\n");
    Link::to_node(&mut near).check(&[(&format!("GET {LOW}"), "nil"), ("LPOP", "-ERR"), ("PING", "PONG")]);
}
