//! Hashes and lists on three real nodes, while their leader is killed and stopped.
//!
//! The fields of one hash are the registers of [`checker`](super::checker). Lists are the queues of [`queue`].

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use super::client::{Addresses, Refusal, Wire};
use super::history::{Answer, Condition, Operation};
use super::live::{MIN_ANSWERS, kill_and_stop_leader, run};
use super::nemesis::Cluster;
use super::redis::{Redis, Reply, is_refused, refusal};
use super::register::Random;
use super::transactions::connect;
use crate::harness::eventually;
use crate::harness::queue::{self, Call, Event};
use crate::harness::stop::SetOnDrop;

const QUEUE_CLIENTS: u64 = 6;

/// Only the first queue has consumers. So no pop of unknown outcome can excuse a loss in the second one.
const QUEUES: [&str; 2] = ["jobs", "archive"];

/// Fewest pops of a useful run.
const MIN_POPS: usize = 20;

/// A connection that keeps each key as a field of one hash.
pub(crate) struct Fields(Redis);

impl Wire for Fields {
    fn open(address: SocketAddr, patience: Duration) -> Option<Fields> {
        Redis::open(address, patience).map(Fields)
    }

    fn fit(operation: Operation) -> Operation {
        match Redis::fit(operation) {
            Operation::Set(value, Condition::Present) => Operation::Set(value, Condition::Always),
            other => other,
        }
    }

    fn ask(&mut self, field: &str, operation: &Operation, _: &str) -> Option<Result<Answer, Refusal>> {
        let (command, argument) = match operation {
            Operation::Get => ("HGET", None),
            Operation::Set(value, Condition::Always) => ("HSET", Some(value.clone())),
            Operation::Set(value, _) => ("HSETNX", Some(value.clone())),
            Operation::Delete(_) => ("HDEL", None),
            Operation::Incr(by) => ("HINCRBY", Some(by.to_string())),
        };
        let words: Vec<_> = [command, "hash", field].into_iter().chain(argument.as_deref()).collect();
        let version = None;
        Some(Ok(match (command, self.0.call(&[&words])?.pop()?) {
            ("HGET", Reply::Text(value)) => Answer::Found { value, version },
            ("HGET", Reply::Nothing) | ("HDEL", Reply::Number(0)) => Answer::Absent,
            ("HSETNX", Reply::Number(0)) => Answer::Unmet { version },
            ("HSET" | "HSETNX", Reply::Number(added)) => Answer::Written { version, created: added == 1 },
            ("HDEL", Reply::Number(1)) => Answer::Deleted,
            ("HINCRBY", Reply::Number(value)) => Answer::Sum { value, version },
            ("HINCRBY", Reply::Error(error)) if error.contains("not an integer") => Answer::NotAnInteger,
            (_, Reply::Error(error)) => return Some(Err(refusal(operation, &error))),
            (_, reply) => panic!("{operation} -> {reply:?}"),
        }))
    }
}

/// A producer and consumer.
struct Worker<'a> {
    addresses: &'a Addresses,
    /// Orders the invocations and returns of all workers, and numbers their elements.
    clock: &'a AtomicU64,
    random: Random,
    redis: Option<Redis>,
    /// For each queue.
    calls: [Vec<Call>; 2],
}

impl<'a> Worker<'a> {
    fn new(addresses: &'a Addresses, clock: &'a AtomicU64, seed: u64) -> Worker<'a> {
        Worker { addresses, clock, random: Random::new(seed), redis: None, calls: Default::default() }
    }

    fn act(&mut self) {
        match self.random.below(10) {
            0 => self.send(1, "RPUSH"),
            1..=4 => self.send(0, "RPUSH"),
            5..=7 => self.send(0, "LPOP"),
            _ => self.send(0, "BLPOP"),
        };
    }

    /// Sends a command to a running node, and records what became of it.
    fn send(&mut self, queue: usize, command: &str) -> Option<Event> {
        let kept = self.redis.take().filter(|_| !self.random.percent(2));
        let mut redis = kept.unwrap_or_else(|| {
            eventually("a node accepts", || connect(self.addresses, self.random.below(3) as usize))
        });
        let invoked = self.clock.fetch_add(1, Ordering::SeqCst);
        let element = invoked.to_string();
        let argument =
            [("RPUSH", element.as_str()), ("BLPOP", "0.05")].into_iter().find(|(name, _)| *name == command);
        let words: Vec<_> =
            [command, QUEUES[queue]].into_iter().chain(argument.map(|(_, word)| word)).collect();
        let reply = redis.call(&[&words]).and_then(|mut replies| replies.pop());
        let returned = self.clock.fetch_add(1, Ordering::SeqCst);
        self.redis = reply.is_some().then_some(redis);
        let popped = |element: &str| Event::Popped(element.parse().expect("a number"));
        let event = match (command, reply.unwrap_or(Reply::Error("UNKNOWN".to_owned()))) {
            ("RPUSH", Reply::Number(_)) => Event::Pushed(invoked),
            ("RPUSH", Reply::Error(error)) if is_refused(&error) => Event::NotPushed(invoked),
            ("RPUSH", Reply::Error(error)) if error.starts_with("UNKNOWN") => Event::MaybePushed(invoked),
            ("LPOP", Reply::Nothing) => Event::FoundEmpty,
            ("LPOP", Reply::Text(element)) => popped(&element),
            ("BLPOP", Reply::Nothing) => return None,
            ("BLPOP", Reply::List(pair)) => match &pair[..] {
                [_, Reply::Text(element)] => popped(element),
                _ => panic!("BLPOP -> {pair:?}"),
            },
            (_, Reply::Error(error)) if is_refused(&error) => return None,
            (_, Reply::Error(error)) if error.starts_with("UNKNOWN") => Event::MaybePopped,
            (_, reply) => panic!("{command} -> {reply:?}"),
        };
        self.calls[queue].push(Call { event, invoked, returned });
        Some(event)
    }
}

/// Works on the queues while `nemesis` works on the cluster, drains them, and judges their histories.
pub(super) fn work_on_queues(cluster: &mut Cluster, nemesis: impl FnOnce(&mut Cluster)) {
    let (addresses, clock, over) =
        (Arc::clone(&cluster.addresses), AtomicU64::new(0), AtomicBool::new(false));
    let work = |seed| {
        let mut worker = Worker::new(&addresses, &clock, seed);
        while !over.load(Ordering::Relaxed) {
            worker.act();
        }
        worker.calls
    };
    let histories: Vec<_> = std::thread::scope(|scope| {
        let working: Vec<_> = (0..QUEUE_CLIENTS).map(|seed| scope.spawn(move || work(seed))).collect();
        let over = SetOnDrop(&over);
        nemesis(cluster);
        drop(over);
        working.into_iter().map(|worker| worker.join().expect("workers do not panic")).collect()
    });
    let mut last = Worker::new(&addresses, &clock, QUEUE_CLIENTS);
    let queues: [Vec<Call>; 2] = [0, 1].map(|queue| {
        eventually("the queue is drained", || {
            let mut events = std::iter::repeat_with(|| last.send(queue, "LPOP"));
            events
                .find(|event| !matches!(event, Some(Event::Popped(_))))?
                .filter(|event| *event == Event::FoundEmpty)
        });
        histories.iter().chain([&last.calls]).flat_map(|calls| &calls[queue]).copied().collect()
    });
    for (name, calls) in QUEUES.iter().zip(&queues) {
        assert_eq!(queue::check(calls), Ok(()), "{name}");
    }
    let pops = queues[0].iter().filter(|call| matches!(call.event, Event::Popped(_))).count();
    assert!(pops >= MIN_POPS, "{pops} pops are too few to mean anything");
}

/// Goal: the fields of a hash are linearizable. No acknowledged push is lost, and no element is popped twice.
#[test]
#[ignore = "long, and the gate tests its fault: `.ci/run faults` runs it"]
fn hashes_and_lists_are_linearizable_while_the_leader_is_killed_and_stopped() {
    run::<Fields>(&mut Cluster::start_for_redis_clients(), "hash", MIN_ANSWERS, |cluster| {
        work_on_queues(cluster, kill_and_stop_leader);
    });
}

/// Goal: the rules of a queue accept what concurrency and unknown outcomes explain, and name each other fault.
#[test]
fn the_queue_checker_names_each_violation() {
    use Event::{FoundEmpty, MaybePopped, MaybePushed, NotPushed, Popped, Pushed};
    let verdict = |calls: &[Call]| queue::check(calls).err().unwrap_or_default();
    let in_turn = |events: &[Event]| -> Vec<Call> {
        let call = |(event, n): (&Event, u64)| Call { event: *event, invoked: 2 * n, returned: 2 * n + 1 };
        events.iter().zip(0..).map(call).collect()
    };
    let histories: [(&[Event], &str); 13] = [
        (&[Pushed(1), Pushed(2), Popped(1), Popped(2), FoundEmpty], ""),
        (&[MaybePushed(1), MaybePushed(2), FoundEmpty, Popped(2), FoundEmpty], ""),
        (&[MaybePopped, Pushed(1), Pushed(2), Popped(2), FoundEmpty], ""),
        (&[Pushed(1), Popped(1), Popped(1), FoundEmpty], "popped twice"),
        (&[NotPushed(1), Popped(1), FoundEmpty], "never pushed"),
        (&[Popped(1), Pushed(1), FoundEmpty], "never pushed"),
        (&[Pushed(1), Pushed(2), Popped(2), Popped(1), FoundEmpty], "out of order"),
        (&[Pushed(1), FoundEmpty, Popped(1), FoundEmpty], "out of order"),
        (&[Pushed(1), FoundEmpty], "lost"),
        (&[Pushed(1), FoundEmpty, MaybePopped, FoundEmpty], "lost"),
        (&[Pushed(1), Pushed(2), Popped(2), MaybePopped, FoundEmpty], "lost"),
        (&[Pushed(1), Pushed(2), MaybePopped, FoundEmpty], "lost"),
        (&[Pushed(1)], "the queue was not drained"),
    ];
    for (events, expected) in histories {
        let found = verdict(&in_turn(events));
        assert!(
            found.starts_with(expected) && found.is_empty() == expected.is_empty(),
            "{events:?}: {found}"
        );
    }
    // The order is free if the two pushes overlap, or the two pops.
    for overlapping in [0, 2] {
        let mut calls = in_turn(&[Pushed(1), Pushed(2), Popped(2), Popped(1), FoundEmpty]);
        calls[overlapping].returned = calls[overlapping + 1].returned;
        assert_eq!(verdict(&calls), "");
    }
}
