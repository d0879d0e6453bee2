//! Three real nodes with a dozen clients, while their leader is killed and stopped. The answers must be
//! linearizable, and no read may find a write that was refused as not applied.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use super::client::{Client, Wire};
use super::history::{History, Operation, Outcome, Record};
use super::nemesis::{Cluster, Fault, pause};
use super::redis::Redis;
use super::register::Random;
use super::report;
use crate::harness::eventually;
use crate::harness::http::Connection;
use crate::harness::layout::{MANY_THREADS, ONE_THREAD};
use crate::harness::stop::SetOnDrop;

const CLIENTS: usize = 12;
const KEYS: usize = 6;

/// Longest waits of clients for an answer. Some clients give up before a node does.
const ANSWER_TIMEOUTS: [Duration; 2] = [Duration::from_millis(500), Duration::from_millis(3_000)];

/// Fewest answers of a useful run. A slow machine gives several times as many.
pub(crate) const MIN_ANSWERS: usize = 100;

/// Time between two faults.
const FAULT_INTERVAL: Duration = Duration::from_millis(1_500);

pub(crate) fn is_answered(record: &Record) -> bool {
    matches!(record.outcome, Outcome::Done(_))
}

/// Runs a dozen clients while `nemesis` works on the cluster. Returns their history, and the number of reports
/// of each problem.
pub(crate) fn record<W: Wire + Send>(
    cluster: &mut Cluster,
    keys: &[String],
    nemesis: impl FnOnce(&mut Cluster),
) -> (History, BTreeMap<String, u64>) {
    let (began, over) = (Instant::now(), AtomicBool::new(false));
    let addresses = Arc::clone(&cluster.addresses);
    let work = |n: usize| {
        let mut client = Client::<W>::new(n, &addresses, began, ANSWER_TIMEOUTS[n % ANSWER_TIMEOUTS.len()]);
        while !over.load(Ordering::Relaxed) {
            client.act(keys);
        }
        client
    };
    let mut clients: Vec<Client<'_, W>> = std::thread::scope(|scope| {
        let work = &work;
        let working: Vec<_> = (0..CLIENTS).map(|n| scope.spawn(move || work(n))).collect();
        let over = SetOnDrop(&over);
        nemesis(cluster);
        drop(over);
        working.into_iter().map(|client| client.join().expect("clients do not panic")).collect()
    });
    let mut last = Client::new(CLIENTS, &addresses, began, ANSWER_TIMEOUTS[1]);
    for (key, node) in keys.iter().flat_map(|key| (0..3).map(move |node| (key, node))) {
        eventually("an answer of every node, once all is well again", || {
            last.record(node, key, Operation::Get);
            last.records.last().filter(|record| is_answered(record)).map(|_| ())
        });
    }
    clients.push(last);
    let mut problems = BTreeMap::new();
    for (problem, count) in clients.iter().flat_map(|client| &client.problems) {
        *problems.entry(problem.clone()).or_default() += count;
    }
    (History { records: clients.into_iter().flat_map(|client| client.records).collect() }, problems)
}

/// Runs clients while `nemesis` works on the cluster, and judges their history. Fewer than `enough` answers are
/// a failure.
pub(crate) fn run<W: Wire + Send>(
    cluster: &mut Cluster,
    name: &str,
    enough: usize,
    nemesis: impl FnOnce(&mut Cluster),
) {
    let keys: Vec<String> = (0..KEYS).map(|n| format!("{name}-{n}")).collect();
    let (history, problems) = record::<W>(cluster, &keys, nemesis);
    println!("{name}: {}; {problems:?}", report::summary(&history));
    if let Ok(directory) = std::env::var("LINEARIZABILITY_DUMP") {
        dump(&history, &format!("{directory}/{name}.txt"));
    }
    if let Err(report) = report::check(&history) {
        panic!("{name}: {report}");
    }
    let answered = history.records.iter().filter(|record| is_answered(record)).count();
    assert!(answered >= enough, "{answered} answers are too few to mean anything");
}

fn dump(history: &History, path: &str) {
    let mut records: Vec<&Record> = history.records.iter().collect();
    records.sort_by_key(|record| record.invoked);
    let lines: String = records.iter().map(|record| format!("{} {record}\n", record.key)).collect();
    std::fs::write(path, lines).expect("it can be written");
}

/// The leader is killed and comes back. Then it is stopped for longer than an election, and still believes that it leads.
pub(crate) fn kill_and_stop_leader(cluster: &mut Cluster) {
    pause(FAULT_INTERVAL);
    cluster.suffer(Fault::KillLeader(Duration::from_millis(700)));
    pause(FAULT_INTERVAL);
    cluster.suffer(Fault::StopLeader(Duration::from_millis(2_000)));
    pause(FAULT_INTERVAL);
}

/// Goal: answers are linearizable and "not applied" is true, while the leader is killed and stopped.
#[test]
fn three_nodes_are_linearizable_while_their_leader_is_killed_and_stopped() {
    run::<Connection>(&mut Cluster::start(), "short", MIN_ANSWERS, kill_and_stop_leader);
}

/// Goal: the same for Redis clients.
#[test]
fn redis_clients_get_linearizable_answers_while_the_leader_is_killed_and_stopped() {
    run::<Redis>(&mut Cluster::start_for_redis_clients(), "redis", MIN_ANSWERS, kill_and_stop_leader);
}

/// Goal: the same under faults of every kind, for `LINEARIZABILITY_SECONDS` (default 300). The nodes have one thread in
/// each runtime for the first half, and several for the second.
#[test]
#[ignore = "takes minutes: `.ci/run full` runs it"]
fn three_nodes_are_linearizable_for_as_long_as_is_asked() {
    let setting = |name: &str| std::env::var(name).ok().map(|text| text.parse().expect("a number"));
    let half = Duration::from_secs(setting("LINEARIZABILITY_SECONDS").unwrap_or(300)) / 2;
    let mut random = Random::new(setting("LINEARIZABILITY_SEED").unwrap_or(0));
    for (name, threads) in [("one-thread", ONE_THREAD), ("many-threads", MANY_THREADS)] {
        let mut cluster = Cluster::start_also_with(&threads);
        let end = Instant::now() + half;
        for round in (0..).take_while(|_| Instant::now() <= end) {
            run::<Connection>(&mut cluster, &format!("{name}-round{round}"), 0, |cluster| {
                for _ in 0..4 {
                    let fault = Fault::random(&mut random);
                    println!("  {fault:?}");
                    cluster.suffer(fault);
                    pause(Duration::from_millis(random.below(1_500)));
                }
            });
        }
    }
}
