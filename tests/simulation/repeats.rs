//! A seed repeats exactly.

use std::collections::BTreeMap;

use crate::run::{Report, Workload};
use crate::{run_all, seed_count, variable};

/// All that a run has recorded: each operation with its moments, times and response, and each event.
fn history(report: &Report) -> Vec<String> {
    let ops = report.ops.iter().map(|op| format!("{:?} {op:?}", op.span));
    ops.chain(report.notes.iter().cloned()).collect()
}

fn check_repeats(count: u64, workload: Workload) {
    let first = variable("KVORUM_SIM_FIRST").unwrap_or(1);
    let seeds = first..first + seed_count(count);
    let mut runs: BTreeMap<u64, Vec<Vec<String>>> = BTreeMap::new();
    run_all(seeds.clone().chain(seeds), workload, |seed, report, _| {
        runs.entry(seed).or_default().push(history(&report));
    });
    let mut differences = Vec::new();
    for (seed, histories) in &runs {
        let [one, other] = &histories[..] else { panic!("seed {seed} did not run twice") };
        assert!(one.len() > 500, "seed {seed} has recorded only {} lines", one.len());
        if one != other {
            let pair = one.iter().zip(other).find(|(one, other)| one != other);
            differences.push(format!("seed {seed}: {pair:#?}"));
        }
    }
    assert!(
        differences.is_empty(),
        "{} of {} differ:\n{}",
        differences.len(),
        runs.len(),
        differences.join("\n")
    );
}

/// Goal: two runs of a seed have the same history, to the millisecond and in the same order.
#[test]
fn a_seed_has_one_history() {
    check_repeats(20, Workload::Strings);
}

/// Goal: also with Redis clients, whose commands run in rounds and block.
#[test]
fn a_seed_with_collections_has_one_history() {
    check_repeats(4, Workload::Collections);
}

/// Goal: also with users and the challenge between members, whose secrets and nonces stay random.
#[test]
fn a_seed_with_accounts_has_one_history() {
    check_repeats(4, Workload::Accounts);
}

/// Goal: also with full and hung disks, where nodes purge their logs and send snapshots.
#[test]
fn a_seed_with_bad_disks_has_one_history() {
    check_repeats(2, Workload::Minority);
}
