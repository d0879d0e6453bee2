//! Kvorum and redis-server receive the same commands, and must give the same replies and end with the same data.
//!
//! Replies are compared byte for byte. `rule` lists the exceptions: order, random choices and time.
//! `KVORUM_RESP_SEEDS` sets the number of sequences.

mod coverage;
mod generate;
mod messages;
mod pair;
mod pools;
mod reply;
mod rule;
mod scripts;
mod templates;

use self::coverage::Coverage;
use self::generate::{Generator, Scope};
use self::pair::{Difference, Pair, history};
use crate::harness::redis::Redis;
use crate::harness::require::skip;

/// Each protocol alone and pipelined, with and without transactions.
const VARIANTS: u64 = 8;

/// Compares at least `seeds` sequences. Panics with the first difference of each, and the history of the first.
fn compare(pair: &mut Pair, scope: Scope, seeds: u64) -> Coverage {
    let wanted = std::env::var("KVORUM_RESP_SEEDS").ok().map(|seeds| seeds.parse().expect("a number"));
    let mut generators: Vec<_> = (0..VARIANTS).map(|variant| Generator::new(scope, variant)).collect();
    let (mut coverage, mut report) = (Coverage::default(), String::new());
    for seed in 0..seeds.max(wanted.unwrap_or(0)) {
        let (protocol, is_pipelined, in_transactions) = (2 + seed % 2, seed & 2 == 0, seed & 4 != 0);
        let commands = generators[(seed % VARIANTS) as usize].sequence(in_transactions);
        pair.set_protocol(protocol);
        let compared = pair.compare(&commands, is_pipelined).and_then(|outcomes| {
            for (command, outcome) in commands.iter().zip(&outcomes) {
                coverage.record(command, outcome, protocol, is_pipelined);
            }
            pair.compare_contents()
                .map_err(|difference| Difference { history: history(&commands), ..difference })
        });
        if let Err(Difference { summary, history }) = compared {
            if report.is_empty() {
                report = history;
            }
            report += &format!("seed {seed}, RESP{protocol}, pipelined: {is_pipelined}: {summary}\n");
        }
    }
    assert!(report.is_empty(), "the servers differ:\n{report}");
    coverage
}

/// Goal: a client that uses strings cannot tell the replies from those of Redis, whatever it sends.
#[test]
fn strings_behave_as_in_redis() {
    let Some(program) = Redis::find("7") else { return skip("redis-server 7 is not installed") };
    compare(&mut Pair::start(&program), Scope::Strings, 16);
}

/// Goal: the same holds for every data command and option, on keys of every type and in every database.
#[test]
fn all_types_behave_as_in_redis() {
    let Some(mut pair) = Pair::with_redis_7_2() else { return };
    let coverage = compare(&mut pair, Scope::AllTypes, 64);
    let gaps = coverage.gaps(&mut pair.ours, &mut pair.theirs);
    assert!(gaps.is_empty(), "these commands and options need a template: {gaps:?}");
}
