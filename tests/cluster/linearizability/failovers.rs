//! Patient clients at nodes that keep or regain their quorum. Their answers must be linearizable, and none may be an error.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use super::client::{Client, Wire};
use super::collections::Fields;
use super::history::History;
use super::live::is_answered;
use super::nemesis::{Cluster, Fault, pause};
use super::redis::Redis;
use super::report;
use crate::harness::PATIENCE;
use crate::harness::http::Connection;
use crate::harness::stop::SetOnDrop;

/// Requests outlast any election of a busy machine, and the log is never purged.
const SETTINGS: [(&str, &str); 6] = [
    ("http.request_timeout_ms", "30000"),
    ("resp.quorum_timeout_ms", "30000"),
    ("raft.heartbeat_ms", "100"),
    ("raft.election_min_ms", "500"),
    ("raft.election_max_ms", "1000"),
    ("resp.listen", "127.0.0.1:0"),
];

/// Longer than an election.
const AWAY: Duration = Duration::from_millis(2_500);

/// How long clients work before and after a fault.
const CALM: Duration = Duration::from_millis(300);

const FAULTS: [Fault; 6] = [
    Fault::BreakLinks,
    Fault::MuteLeader(AWAY),
    Fault::StopLeader(AWAY),
    Fault::DeafenLeader(AWAY),
    Fault::KillLeader(Duration::ZERO),
    Fault::EndLeader(Duration::ZERO),
];

/// `stays` tells whether the clients of the leader have the promise too.
fn every_fault_is_a_pause<W: Wire + Send>(
    settings: &[(&'static str, &'static str)],
    stays: fn(Fault) -> bool,
) {
    let mut cluster = Cluster::start_in_network(settings);
    for (number, fault) in FAULTS.into_iter().enumerate() {
        let leader = cluster.settled_leader();
        let mut addresses = cluster.addresses.lock().expect("nobody panics with it").clone();
        addresses[leader].take_if(|_| !stays(fault));
        let (addresses, began, over) = (Mutex::new(addresses), Instant::now(), AtomicBool::new(false));
        let keys: Vec<_> = (0..4).map(|n| format!("{number}-{n}")).collect();
        let work = |n| {
            let mut client = Client::<W>::new(n, &addresses, began, PATIENCE);
            while !over.load(Ordering::Relaxed) {
                client.act(&keys);
            }
            client
        };
        let clients: Vec<_> = std::thread::scope(|scope| {
            let working: Vec<_> = (0..8).map(|n| scope.spawn(move || work(n))).collect();
            let over = SetOnDrop(&over);
            pause(CALM);
            cluster.suffer_at(leader, fault);
            pause(CALM);
            drop(over);
            working.into_iter().map(|client| client.join().expect("clients do not panic")).collect()
        });
        for client in &clients {
            let failed = client.records.iter().find(|record| !is_answered(record));
            assert!(failed.is_none(), "{fault:?} of node {leader}: {:?}, first {failed:?}", client.problems);
            assert!(!client.records.is_empty());
        }
        let history = History { records: clients.into_iter().flat_map(|client| client.records).collect() };
        report::check(&history).unwrap_or_else(|report| panic!("{fault:?}: {report}"));
    }
}

/// A leader that is cut off sends its Redis clients away.
fn keeps_redis_clients(fault: Fault) -> bool {
    matches!(fault, Fault::BreakLinks | Fault::StopLeader(_))
}

#[test]
#[ignore = "long, and the gate tests its fault: `.ci/run faults` runs it"]
fn http_clients_get_no_error() {
    let stays = |fault| !matches!(fault, Fault::KillLeader(_) | Fault::EndLeader(_));
    every_fault_is_a_pause::<Connection>(&SETTINGS[..5], stays);
}

#[test]
#[ignore = "long, and the gate tests its fault: `.ci/run faults` runs it"]
fn redis_clients_of_strings_get_no_error() {
    every_fault_is_a_pause::<Redis>(&SETTINGS, keeps_redis_clients);
}

#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn redis_clients_of_hashes_get_no_error() {
    every_fault_is_a_pause::<Fields>(&SETTINGS, keeps_redis_clients);
}
