//! Transactions of Redis clients on three real nodes, while their leader is killed and stopped.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::time::Duration;

use super::client::{Addresses, Wire};
use super::live::kill_and_stop_leader;
use super::nemesis::Cluster;
use super::redis::{Redis, Reply, is_refused};
use crate::harness::eventually;
use crate::harness::stop::SetOnDrop;

const CLIENTS: usize = 6;

/// Longest wait for an answer.
const PATIENCE: Duration = Duration::from_millis(3_000);

/// Fewest transactions of a useful run.
const MIN_DONE: i64 = 50;

/// Outcomes of the transactions, as the clients learn them.
#[derive(Default)]
struct Told {
    done: AtomicI64,
    unknown: AtomicI64,
}

/// A connection to this node, if it runs.
pub(crate) fn connect(addresses: &Addresses, node: usize) -> Option<Redis> {
    let address = addresses.lock().expect("nobody panics with it")[node]?;
    Redis::open(address, PATIENCE)
}

/// Writes two keys and a count in one transaction, then reads the two keys. Goes on until the connection ends.
fn work(client: usize, mut redis: Redis, told: &Told, over: &AtomicBool) -> Option<()> {
    for n in 0.. {
        if over.load(Ordering::Relaxed) {
            break;
        }
        let value = format!("{client}-{n}");
        let transaction: [&[&str]; 5] =
            [&["MULTI"], &["SET", "one", &value], &["INCR", "count"], &["SET", "two", &value], &["EXEC"]];
        told.unknown.fetch_add(1, Ordering::Relaxed);
        match redis.call(&transaction)?.pop()? {
            Reply::List(replies) => {
                assert!(matches!(replies[..], [_, Reply::Number(_), _]), "{replies:?}");
                told.unknown.fetch_sub(1, Ordering::Relaxed);
                told.done.fetch_add(1, Ordering::Relaxed);
            }
            Reply::Error(error) if is_refused(&error) => {
                told.unknown.fetch_sub(1, Ordering::Relaxed);
            }
            Reply::Error(error) => assert!(error.starts_with("UNKNOWN"), "{error}"),
            reply => panic!("EXEC -> {reply:?}"),
        }
        if let Reply::List(pair) = redis.call(&[&["MGET", "one", "two"]])?.pop()? {
            assert_eq!(pair[0], pair[1], "a half transaction is seen");
        }
    }
    Some(())
}

/// Goal: a transaction takes effect as a whole, once or not at all, and an acknowledged one is not lost, whichever node got
/// it.
#[test]
fn transactions_are_whole_while_their_leader_is_killed_and_stopped() {
    let mut cluster = Cluster::start_for_redis_clients();
    let addresses = Arc::clone(&cluster.addresses);
    let (told, over) = (Told::default(), AtomicBool::new(false));
    std::thread::scope(|scope| {
        for client in 0..CLIENTS {
            let (addresses, told, over) = (&addresses, &told, &over);
            scope.spawn(move || {
                for node in (0..3).cycle().skip(client) {
                    if over.load(Ordering::Relaxed) {
                        break;
                    }
                    match connect(addresses, node) {
                        // Its answers are counted. Then the next node gets the next one.
                        Some(redis) => _ = work(client, redis, told, over),
                        None => std::thread::park_timeout(Duration::from_millis(10)),
                    }
                }
            });
        }
        let over = SetOnDrop(&over);
        kill_and_stop_leader(&mut cluster);
        drop(over);
    });
    let (done, unknown) = (told.done.into_inner(), told.unknown.into_inner());
    println!("transactions: {done} done, {unknown} unknown");
    for node in 0..3 {
        let count = eventually("an answer of every node", || {
            match connect(&addresses, node)?.call(&[&["GET", "count"]])?.pop()? {
                Reply::Text(count) => count.parse::<i64>().ok(),
                _ => None,
            }
        });
        assert!((done..=done + unknown).contains(&count), "{count} were counted on node {node}");
    }
    assert!(done >= MIN_DONE, "{done} transactions are too few to mean anything");
}
