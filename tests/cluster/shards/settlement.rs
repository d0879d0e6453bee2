//! A failed leader of another shard is a pause: each write runs once, and gets its real reply.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use rustix::process::Signal;

use super::rig::{add, places, rebalance};
use crate::harness::cluster::{leader_of, settled};
use crate::harness::eventually;
use crate::harness::link::Link;
use crate::harness::stop::SetOnDrop;

const CLIENTS: usize = 6;

/// Writes in the ways that the log settles differently: a plain write, one with a read, a round and a transaction.
fn write(link: &mut Link, client: usize, n: u64) {
    let (key, next) = (format!("{{a}}{client}"), (n + 1).to_string());
    let (replies, expected) = match client % 4 {
        0 => (link.call(&format!("INCR {key}")), next),
        1 => (
            link.call(&format!("GETSET {key} {next}")),
            if n == 0 { "nil".to_owned() } else { n.to_string() },
        ),
        2 => (link.call(&format!("RPUSH {key} x")), next),
        _ => {
            let mut replies = link.calls(&["MULTI", &format!("INCR {key}"), &format!("GET {key}"), "EXEC"]);
            (replies.remove(3), format!("[{next} {next}]"))
        }
    };
    assert_eq!(replies, expected, "client {client}");
}

/// Goal: no client of shard 0 sees an error or a repeated write while the leaders of shard 1 are killed and paused.
#[test]
fn writes_to_another_shard_run_once_through_its_failovers() {
    let places = [places(1), places(3)];
    let (mut first, mut nodes) = (places[0].start(0), places[1].start_all());
    settled(&nodes[0], 3, 3);
    add(&first, &places[1]);
    rebalance(&first);
    let (address, over) = (first.redis_address(), AtomicBool::new(false));
    let counts = [(); CLIENTS].map(|()| AtomicU64::new(0));
    std::thread::scope(|scope| {
        let work = |client: usize| {
            let mut link = Link::to_address(address);
            while !over.load(Relaxed) {
                write(&mut link, client, counts[client].load(Relaxed));
                counts[client].fetch_add(1, Relaxed);
            }
        };
        let _over = SetOnDrop(&over);
        let clients: Vec<_> = (0..CLIENTS).map(|client| scope.spawn(move || work(client))).collect();
        let await_progress = || {
            let goals = counts.each_ref().map(|count| count.load(Relaxed) + 20);
            eventually("all clients go on", || {
                assert!(!clients.iter().any(|client| client.is_finished()), "a client has failed");
                counts.iter().zip(goals).all(|(count, goal)| count.load(Relaxed) >= goal).then_some(())
            });
        };
        for is_killed in [true, false, true, false] {
            await_progress();
            let leader = leader_of(&nodes);
            if is_killed {
                nodes.remove(leader).kill();
                await_progress();
                nodes.insert(leader, places[1].start(leader));
            } else {
                nodes[leader].signal(Signal::STOP);
                await_progress();
                nodes[leader].signal(Signal::CONT);
            }
            settled(&nodes[leader], 3, 3);
        }
    });
}
