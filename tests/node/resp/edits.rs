//! Commands that depend on each other, or on keys that other clients change.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use crate::harness::layout::layouts;
use crate::harness::link::Link;
use crate::harness::{PATIENCE, eventually};

/// Goal: a key that one pipeline removes and makes again does not expire with the old one.
#[test]
fn a_key_that_is_made_again_has_no_deadline() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        for commands in
            [["DEL k", "APPEND k x"], ["RENAME k other", "INCR k"], ["GETDEL k", "INCRBYFLOAT k 1"]]
        {
            link.pipeline(&["SET k 1 EX 1000"]);
            link.pipeline(&commands);
            assert_eq!(link.pipeline(&["TTL k"]), [":-1"], "{commands:?}");
        }
    }
}

/// Goal: an MSET that answers with an error has written no key.
#[test]
fn one_long_value_refuses_a_whole_mset() {
    for mut node in layouts(&[("store.max_value_bytes", "1KiB")]) {
        let mut link = Link::to_node(&mut node);
        for command in ["MSET", "MSETNX"] {
            assert!(link.ask(&[command, "a", "1", "b", &"x".repeat(1_025), "c", "1"]).starts_with(b"-ERR"));
            assert_eq!(link.pipeline(&["DBSIZE"]), [":0"], "{command}");
        }
    }
}

/// Goal: a client that sends WATCH without waiting for the reply never commits unguarded.
#[test]
fn a_failed_watch_stops_its_transaction() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        let watch = format!("WATCH k {}", "x".repeat(65_536));
        let replies = link.pipeline(&[&watch, "MULTI", "SET k 1", "EXEC", "EXISTS k"]);
        assert_eq!(replies[3..], ["-EXECABORT Transaction discarded because of previous errors.", ":0"]);
        assert_eq!(link.pipeline(&["MULTI", "SET k 1", "EXEC", "EXISTS k"])[3], ":1");
    }
}

/// Goal: the usual rate limiter, and an edit beside a read of the counter, succeed while others count without a pause.
#[test]
fn a_hot_key_starves_no_rate_limiter() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        let address = node.address();
        let is_done = AtomicBool::new(false);
        let begun = Instant::now();
        std::thread::scope(|scope| {
            for _ in 0..8 {
                scope.spawn(|| {
                    let mut connection = crate::harness::http::Connection::open(address);
                    while !is_done.load(Ordering::Relaxed) && begun.elapsed() < PATIENCE {
                        connection.send(
                            "POST",
                            "/v1/kv/hot/incr",
                            &[("Content-Type", "application/json")],
                            b"{}",
                        );
                    }
                });
            }
            eventually("the others count", || (node.get("/v1/kv/hot").status == 200).then_some(()));
            for round in 1..=30 {
                let replies = link.pipeline(&["MULTI", "INCR hot", "EXPIRE hot 1000 NX", "EXEC"]);
                assert!(replies[3].ends_with(if round == 1 { "\n:1" } else { "\n:0" }), "{replies:?}");
                assert_eq!(link.pipeline(&["GET hot", "APPEND other x"])[1], format!(":{round}"));
            }
            is_done.store(true, Ordering::Relaxed);
        });
    }
}

/// Goal: CLIENT REPLY SKIP skips one reply, also that of an unknown command.
#[test]
fn a_skipped_reply_may_be_a_refusal() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        link.send(&[["CLIENT", "REPLY", "SKIP"].map(Vec::from).to_vec(), vec![b"NOSUCH".to_vec()]]);
        assert_eq!(link.pipeline(&["PING"]), ["+PONG"]);
    }
}
