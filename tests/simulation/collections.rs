//! Redis clients that use lists as queues, and the fields of a hash as counters.
//!
//! * **queues keep their elements**: the rules of [`queue`]. No acknowledged push is lost, and no element is popped twice.
//! * **counted once**: as for the counters in [`check`].

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::time::{Duration, Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::check;
use crate::harness::queue::{self, Call, Event};
use crate::history::{Ask, History, Op, Told};
use crate::host::{Crash, Host};
use crate::random::Random;
use crate::redis::{Connection, Reply};
use crate::run::{eventually, in_simulated_time};

/// Only the first queue has consumers. So no pop of unknown outcome can excuse a loss in the second one.
const QUEUES: [&str; 2] = ["jobs", "archive"];

const FIELDS: [&str; 2] = ["c0", "c1"];

/// The operations of all workers.
#[derive(Default)]
pub(crate) struct Ledger {
    queues: [Vec<Call>; 2],
    counters: Vec<Op>,
}

/// A client with a connection to each host.
pub(crate) struct Worker {
    number: usize,
    hosts: Arc<Vec<Arc<Host>>>,
    history: History,
    ledger: Arc<Mutex<Ledger>>,
    random: Random,
    connections: BTreeMap<usize, Connection>,
}

impl Ledger {
    /// Records violations in the history. Returns the number of popped elements.
    pub(crate) fn check(&self, history: &History) -> usize {
        for (name, calls) in QUEUES.iter().zip(&self.queues) {
            if let Err(violation) = queue::check(calls) {
                history.wrong("queues keep their elements", format!("{name}: {violation}"));
            }
        }
        check::counters(history, &self.counters);
        self.queues.iter().flatten().filter(|call| matches!(call.event, Event::Popped(_))).count()
    }
}

impl Worker {
    pub(crate) fn new(
        number: usize,
        hosts: Arc<Vec<Arc<Host>>>,
        (history, ledger): (History, Arc<Mutex<Ledger>>),
        random: Random,
    ) -> Worker {
        Worker { number, hosts, history, ledger, random, connections: BTreeMap::new() }
    }

    /// Sends commands to any host until `stop`.
    pub(crate) async fn run(mut self, stop: CancellationToken) {
        while !stop.is_cancelled() {
            sleep(self.random.millis(0, 120)).await;
            let (at, field) = (self.random.index(self.hosts.len()), FIELDS[self.random.index(FIELDS.len())]);
            match self.random.below(20) {
                0..2 => _ = self.push(at, 1).await,
                2..8 => _ = self.push(at, 0).await,
                8..12 => _ = self.pop(at, 0, false).await,
                12..15 => _ = self.pop(at, 0, true).await,
                15..18 => _ = self.count(at, field, Ask::Add).await,
                _ => _ = self.count(at, field, Ask::Get { lease: false }).await,
            }
        }
    }

    /// Pops all elements and reads all fields, through one host after the other.
    pub(crate) async fn drain(mut self) {
        let mut hosts = (0..self.hosts.len()).cycle();
        for (queue, field) in FIELDS.into_iter().enumerate() {
            let end = Instant::now() + Duration::from_secs(60);
            for at in hosts.by_ref().take_while(|_| Instant::now() < end) {
                self.count(at, field, Ask::Get { lease: false }).await;
                if self.pop(at, queue, false).await == Some(Event::FoundEmpty) {
                    break;
                }
                sleep(Duration::from_millis(1)).await;
            }
        }
    }

    /// `None` if the host does not serve.
    async fn call(&mut self, at: usize, command: &str) -> Option<Reply> {
        let kept = self.connections.remove(&at).filter(|connection| !connection.is_over());
        let mut connection = kept.or_else(|| Connection::open(&self.hosts[at]))?;
        if command.starts_with("HGET") {
            let mode = if self.random.percent(50) { "LEASE" } else { "LINEARIZABLE" };
            connection.call(&format!("CLIENT CONSISTENCY {mode}")).await;
        }
        let reply = connection.call(command).await;
        self.connections.insert(at, connection);
        Some(reply)
    }

    async fn push(&mut self, at: usize, queue: usize) -> Option<Event> {
        let (element, _) = self.history.moment();
        let event = match self.call(at, &format!("RPUSH {} {element}", QUEUES[queue])).await? {
            Reply::Number(_) => Event::Pushed(element),
            Reply::Unknown => Event::MaybePushed(element),
            Reply::NotApplied | Reply::Null => Event::NotPushed(element),
        };
        Some(self.record(queue, event, element))
    }

    async fn pop(&mut self, at: usize, queue: usize, blocks: bool) -> Option<Event> {
        let (name, (invoked, _)) = (QUEUES[queue], self.history.moment());
        let command = if blocks { format!("BLPOP {name} 0.3") } else { format!("LPOP {name}") };
        let event = match self.call(at, &command).await? {
            Reply::Number(element) => Event::Popped(element),
            Reply::Unknown => Event::MaybePopped,
            Reply::Null if !blocks => Event::FoundEmpty,
            Reply::NotApplied | Reply::Null => return None,
        };
        Some(self.record(queue, event, invoked))
    }

    fn record(&self, queue: usize, event: Event, invoked: u64) -> Event {
        self.ledger.lock().queues[queue].push(Call { event, invoked, returned: self.history.moment().0 });
        event
    }

    async fn count(&mut self, at: usize, field: &str, ask: Ask) -> Option<()> {
        let command =
            if ask == Ask::Add { format!("HINCRBY hash {field} 1") } else { format!("HGET hash {field}") };
        let begin = self.history.moment();
        let told = match self.call(at, &command).await? {
            Reply::Number(sum) if ask == Ask::Add => Told::Written { version: 0, number: Some(sum as i64) },
            Reply::Number(sum) => Told::Found { value: Some((sum as i64, 0)), now_ms: 0 },
            Reply::Null => Told::Found { value: None, now_ms: 0 },
            Reply::NotApplied => Told::Not,
            Reply::Unknown => Told::Unknown,
        };
        let end = self.history.moment();
        let (span, times) = ((begin.0, end.0), (begin.1, end.1));
        let op = Op { client: self.number, host: at, key: field.to_owned(), ask, told, span, times };
        self.ledger.lock().counters.push(op);
        Some(())
    }
}

/// Goal: one push of three elements serves three waiters at once. A last attempt at the timeout would find the
/// elements too, so the test needs simulated time.
#[test]
fn a_waiter_that_is_served_wakes_the_next() {
    in_simulated_time(1, |world, random| async move {
        let host = Host::new(0, &[0], false, &world, random);
        host.start();
        eventually("the cluster forms", async || host.is_ready()).await;
        let (begun, mut waiters) = (Instant::now(), Vec::new());
        for _ in 0..3 {
            let mut connection = Connection::open(&host).expect("it serves");
            waiters.push(tokio::spawn(async move { connection.call("BLPOP q 5").await }));
            sleep(Duration::from_millis(20)).await;
        }
        assert_eq!(Connection::open(&host).expect("it serves").call("RPUSH q 0 1 2").await, Reply::Number(3));
        for (waiter, element) in waiters.into_iter().zip(0..) {
            assert_eq!(waiter.await.expect("a waiter does not fail"), Reply::Number(element));
        }
        assert!(begun.elapsed() < Duration::from_millis(500), "served after {:?}", begun.elapsed());
        host.crash(Crash::Kill);
    });
}
