//! A cluster in one process, in simulated time: real nodes, an in-memory network, faulty disks, wrong clocks.
//! A seed determines the faults and the requests of the clients.
//!
//! Only the ends are replaced: `net` replaces TCP (the gRPC on top is real), the faulty disk replaces the
//! file system, `clock` the machine's clocks, and `processor` sets how fast a node applies entries. Time is
//! tokio's paused clock, which jumps to the next timer when no task can run. `quiet` holds the clock while a
//! thread of the log works.
//!
//! `KVORUM_SIM_SEED=17` runs one seed and prints its events. `KVORUM_SIM_SEEDS=200` sets the number of seeds,
//! from `KVORUM_SIM_FIRST` (default 1) on.
//!
//! There are two builds. With `cargo test`, the kernel schedules the threads of the nodes, and ids, election
//! timeouts and the order of `select!` are random. That finds races, but a failing seed may pass the next time
//! (`KVORUM_SIM_TIMES=20` repeats it). With `cargo replay`, the seed determines all of these too.

// `quiet` reads the state of threads from `/proc`.
#![cfg(target_os = "linux")]
#![allow(
    clippy::disallowed_methods,
    clippy::print_stdout,
    reason = "the rig looks at threads, measures itself and says which seed it runs"
)]

#[path = "../harness/mod.rs"]
mod harness;

mod admission;
mod chaos;
mod check;
mod clients;
mod clock;
mod collections;
mod disk;
mod failover;
mod history;
mod host;
mod install;
mod leases;
mod logins;
mod logs;
mod minority;
mod net;
mod overlap;
mod pipe;
mod processor;
mod quiet;
mod raise;
mod random;
mod reading;
mod redis;
#[cfg(replay)]
mod repeats;
mod rewinds;
mod run;
mod shards;
mod slowness;
mod trio;
mod waiters;

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, mpsc};
use std::time::{Duration, Instant};

use crate::harness::series::series;
use run::{Report, Summary, Workload, run};

/// Default number of seeds.
const SEEDS: u64 = 24;

/// The arguments of cargo that run this build.
const COMMAND: &str = if cfg!(replay) { "replay" } else { "test --release --test simulation" };

/// A seed that takes longer than this in real time hangs.
const SEED_TIMEOUT: Duration = Duration::from_secs(180);

fn variable(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|text| text.parse().expect("a number"))
}

/// How many seeds to run of a series with `all` of them.
fn seed_count(all: u64) -> u64 {
    variable("KVORUM_SIM_SEEDS").unwrap_or_else(|| series(0..all).count() as u64)
}

/// The number of seeds with users. They need not look for the bugs that the other seeds find.
const SEEDS_WITH_ACCOUNTS: u64 = 6;

/// The number of seeds with lists and hashes.
const SEEDS_WITH_COLLECTIONS: u64 = 4;

/// The number of seeds with bad disks on a minority. Each has all of these faults.
const SEEDS_WITH_BAD_DISKS: u64 = 4;

/// Runs seeds on all processors, and passes on each report.
fn run_all(
    seeds: impl Iterator<Item = u64>,
    workload: Workload,
    mut take: impl FnMut(u64, Report, Duration),
) {
    let seeds: VecDeque<u64> = seeds.collect();
    let count = seeds.len();
    let seeds = Arc::new(Mutex::new(seeds));
    let (sender, receiver) = mpsc::channel();
    for _ in 0..std::thread::available_parallelism().map_or(1, |count| count.get()).min(count) {
        let (seeds, sender) = (Arc::clone(&seeds), sender.clone());
        std::thread::spawn(move || {
            loop {
                let next = seeds.lock().expect("nobody fails under it").pop_front();
                let Some(seed) = next else { return };
                let begun = Instant::now();
                // A thread of its own, so that no thread-local state comes from an earlier seed.
                let report = std::thread::spawn(move || run(seed, workload)).join();
                if sender.send((seed, report, begun.elapsed())).is_err() {
                    return;
                }
            }
        });
    }
    for _ in 0..count {
        let (seed, report, took) = receiver.recv_timeout(SEED_TIMEOUT).expect("a seed hangs");
        let report = report.unwrap_or_else(|_| panic!("seed {seed}: the simulation itself failed"));
        take(seed, report, took);
    }
}

/// Runs one seed after the other as the variables say, and fails if an invariant was violated.
fn run_seeds(test: &str, count: u64, workload: Workload) -> Summary {
    let one = variable("KVORUM_SIM_SEED");
    let first = one.or(variable("KVORUM_SIM_FIRST")).unwrap_or(1);
    let count = seed_count(count);
    let times = variable("KVORUM_SIM_TIMES").unwrap_or(1);
    let seeds = match one {
        Some(seed) => vec![seed; times as usize],
        None => (first..first + count).collect(),
    };
    let mut failed = Vec::new();
    let mut total = Summary::default();
    let begun = Instant::now();
    run_all(seeds.into_iter(), workload, |seed, report, took| {
        let Report { wrongs, notes, summary, .. } = report;
        println!("seed {seed}: {summary} in {took:.1?}");
        total.ops += summary.ops;
        total.logins += summary.logins;
        total.pops += summary.pops;
        total.simulated += summary.simulated;
        if !wrongs.is_empty() || one.is_some() {
            notes.iter().for_each(|note| println!("{note}"));
        }
        for wrong in wrongs.iter().take(1) {
            let at = wrong.at.as_secs_f64();
            failed.push(format!(
                "seed {seed}, at {at:.3} s: {}: {} (and {} more)\n  replay: KVORUM_SIM_SEED={seed} cargo {COMMAND} {test}",
                wrong.what,
                wrong.seen,
                wrongs.len() - 1
            ));
        }
    });
    println!(
        "{} operations in {:?} of simulated and {:.1?} of real time",
        total.ops,
        total.simulated,
        begun.elapsed()
    );
    assert!(failed.is_empty(), "{} seeds fail:\n{}", failed.len(), failed.join("\n"));
    total
}

/// Goal: every invariant holds, whatever the seed does to network, processes, disks and clocks.
#[test]
fn every_seed_keeps_every_invariant() {
    run_seeds("every_seed", SEEDS, Workload::Strings);
}

/// Goal: with users and a cluster secret too. A login that was ended opens nothing on any host, not even one that was cut off meanwhile.
#[test]
fn a_login_counts_everywhere_or_nowhere() {
    let total = run_seeds("a_login", SEEDS_WITH_ACCOUNTS, Workload::Accounts);
    assert!(total.logins > 0, "no login was ended");
}

/// Goal: with lists and hashes too. No acknowledged push is lost, and no element is popped twice.
#[test]
fn collections_keep_their_elements() {
    let total = run_seeds("collections_keep", SEEDS_WITH_COLLECTIONS, Workload::Collections);
    assert!(total.pops > 0, "no element was popped");
}

/// Goal: on a node without peers too, which commits by itself.
#[test]
fn a_sole_node_keeps_every_invariant() {
    let total = run_seeds("a_sole_node", SEEDS_WITH_COLLECTIONS, Workload::Sole);
    assert!(total.pops > 0, "no element was popped");
}

/// Goal: full, slow or hung disks on a minority neither stop the writes nor lengthen the logs of the others, and
/// their members catch up afterwards.
#[test]
fn a_minority_of_bad_disks_stops_no_write() {
    run_seeds("a_minority", SEEDS_WITH_BAD_DISKS, Workload::Minority);
}
