//! Requests that follow each other closely on a slow network do not wait for each other, and reply as if they had.

use futures_util::future::join_all;
use tokio::time::{Duration, Instant, sleep, timeout};

use crate::leases::{HOSTS, Rig, with_rig};
use crate::net::{WHOLE, Way};
use crate::redis::Connection;
use crate::redis::Reply::{self, NotApplied, Null, Number};

const ROUND_TRIP: Duration = Duration::from_millis(30);
const GAP: Duration = Duration::from_millis(2);

/// Runs `test` with the number of the leader, after the commands of `before`.
fn across_zones(before: &str, test: impl AsyncFnOnce(&Rig, usize)) {
    with_rig(1, [100; HOSTS], async |rig, _| {
        let (leader, _) = rig.leader();
        for command in before.split(';') {
            staggered(rig, leader, command).await;
        }
        // The read leases end.
        sleep(Duration::from_secs(6)).await;
        let delay_us = ROUND_TRIP.as_micros() as u64 / 2;
        rig.net.set_all(HOSTS, Way { delay_us: (delay_us, delay_us), ..WHOLE });
        test(rig, leader).await;
    });
}

/// Sends each command on a connection of its own, shortly after the last one. Returns the replies and the longest time.
async fn staggered(rig: &Rig, at: usize, commands: &str) -> (Vec<Reply>, Duration) {
    let calls = (0..).zip(commands.split(';')).map(async |(n, command)| {
        sleep(n * GAP).await;
        let began = Instant::now();
        (Connection::open(&rig.hosts[at]).expect("it serves").call(command).await, began.elapsed())
    });
    let (replies, times): (_, Vec<_>) = join_all(calls).await.into_iter().unzip();
    (replies, times.into_iter().max().expect("a command"))
}

#[test]
fn writes_do_not_queue_behind_each_other() {
    for (distance, round_trips) in [(0, 1), (1, 2)] {
        across_zones("PING", async |rig, leader| {
            let commands = "INCR n;RPUSH q 7;INCR n;RPUSH q 8;INCR n;LPOP q;SADD s a;SADD s a";
            let (replies, longest) = staggered(rig, (leader + distance) % 3, commands).await;
            assert_eq!(replies, [1, 1, 2, 2, 3, 7, 1, 0].map(Number));
            assert!(longest < ROUND_TRIP * round_trips + ROUND_TRIP / 2, "{longest:?}");
        });
    }
}

#[test]
fn reads_do_not_queue_behind_each_other() {
    across_zones("SET a 1", async |rig, _| {
        for at in 0..3 {
            staggered(rig, at, "GET a").await;
            let (replies, longest) = staggered(rig, at, "GET a;GET a;GET a").await;
            assert_eq!(replies, [Number(1); 3]);
            assert!(longest < ROUND_TRIP * 3 / 2, "{longest:?}");
        }
    });
}

/// Goal: a round sees the writes, evictions and expiry of the entries before it, and the failure of a round.
#[test]
fn a_round_replies_as_if_it_had_waited() {
    let large = format!("SET large {}", "v".repeat(830));
    let full = "CONFIG SET maxmemory 1000 maxmemory-policy allkeys-lru;RPUSH q 7;RPUSH r 1";
    let cases: [(&str, &str, &[Reply]); 8] = [
        ("SET a 1", "SET a 123;APPEND a 4", &[Null, Number(4)]),
        ("RPUSH q 7", "RPUSH q 8;DEL q;RPUSH q 9", &[Number(2), Number(1), Number(1)]),
        ("RPUSH q 7", "FLUSHALL;RPUSH q 8", &[Null, Number(1)]),
        ("RPUSH q 7", "RENAME q r;RPUSH r 8", &[Null, Number(2)]),
        ("SET a 1", "GETEX a PX 1;APPEND a 22", &[Number(1), Number(2)]),
        // The large value evicts `q`.
        (full, &format!("{large};RPUSH q 8"), &[Null, Number(1)]),
        (full, &format!("{large};RPOPLPUSH q r;RPUSH r 2"), &[Null, Null, Number(2)]),
        (
            "CONFIG SET maxmemory 950 maxmemory-policy noeviction",
            &format!("{large};RPUSH q 8"),
            &[Null, NotApplied],
        ),
    ];
    for (before, commands, expected) in cases {
        across_zones(before, async |rig, leader| {
            assert_eq!(staggered(rig, leader, commands).await.0, expected, "{before}; {commands}");
        });
    }
}

/// Goal: a command that writes nothing does not report a member that may never be added.
#[test]
fn a_reply_waits_for_the_round_that_it_has_seen() {
    across_zones("PING", async |rig, leader| {
        // The followers still confirm the leader, but commit nothing.
        (1..3).for_each(|n| rig.hosts[(leader + n) % 3].set_latency(50_000_000));
        let add = async |delay| {
            sleep(delay).await;
            timeout(3 * ROUND_TRIP, staggered(rig, leader, "SADD s a")).await.ok()
        };
        assert_eq!(join_all([Duration::ZERO, GAP].map(add)).await, [None, None]);
    });
}

#[test]
fn polling_an_empty_queue_beside_a_write_adds_no_entry() {
    across_zones("PING", async |rig, leader| {
        let entries = || rig.leader().1.status().applied_index;
        let before = entries();
        assert_eq!(staggered(rig, leader, "SET a 1;LPOP q;LPOP q").await.0, [Null; 3]);
        assert_eq!(entries(), before + 1);
    });
}
