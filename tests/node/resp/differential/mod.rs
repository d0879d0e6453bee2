//! Kvorum and redis-server receive the same commands, and must give the same replies and end with the same data.
//!
//! Replies are compared byte for byte. `rule` lists the exceptions: order, random choices and time.
//! `KVORUM_RESP_SEEDS` sets the number of sequences.

mod acl;
mod connection;
mod coverage;
mod functions;
mod generate;
mod messages;
mod pair;
mod pools;
mod reply;
mod rule;
mod scripts;
mod suites;
mod table;
mod templates;

use self::coverage::{Coverage, Mode};
use self::generate::{Generator, Scope};
use self::pair::{Difference, Pair, history};
use self::suites::{FIELDS, GEO, REDIS_8, Suite, VALKEY_9};
use crate::harness::layout::Layout;
use crate::harness::redis::Redis;
use crate::harness::require::skip;

/// Each protocol alone and pipelined, with and without transactions.
const VARIANTS: u64 = 8;

/// A suite also sends its commands from scripts, in each protocol.
const SUITE_VARIANTS: u64 = VARIANTS + 2;

/// A suite goes on until it has covered its commands and options, for at most this many sequences.
const MAX_SUITE_SEEDS: u64 = 100;

/// Compares `seeds` sequences on a single node. Panics with the first difference of each, and the history of the first.
fn compare(pair: &mut Pair, scope: Scope, seeds: u64) -> Coverage {
    let is_suite = matches!(scope, Scope::Suite(_));
    let variants = if is_suite { SUITE_VARIANTS } else { VARIANTS };
    // Each command takes much longer through a second node, so those layouts get one sequence of each variant.
    let seeds = if pair.layout() == Layout::Single { seeds } else { variants };
    let wanted = std::env::var("KVORUM_RESP_SEEDS").ok().map(|seeds| seeds.parse().expect("a number"));
    let mut generators: Vec<_> = (0..variants).map(|variant| Generator::new(scope, variant)).collect();
    let (mut coverage, mut report) = (Coverage::default(), String::new());
    let seeds = seeds.max(wanted.unwrap_or(0));
    for seed in 0..seeds.max(MAX_SUITE_SEEDS) {
        let lacks_coverage = || matches!(scope, Scope::Suite(suite) if !coverage.gaps_of(suite).is_empty());
        if seed >= seeds && !(pair.layout() == Layout::Single && report.is_empty() && lacks_coverage()) {
            break;
        }
        let variant = seed % variants;
        let (protocol, is_pipelined, in_transactions) = (2 + variant % 2, variant & 2 == 0, variant & 4 != 0);
        if is_suite && !is_pipelined && pair.layout() != Layout::Single && wanted.is_none() {
            continue;
        }
        let mode = match variant {
            VARIANTS.. => Mode::Script,
            _ if is_pipelined => Mode::Pipelined,
            _ => Mode::Alone,
        };
        let commands = generators[variant as usize].sequence(in_transactions);
        pair.set_protocol(protocol);
        pair.uses_scripts = mode == Mode::Script;
        let compared = pair.compare(&commands, is_pipelined);
        pair.uses_scripts = false;
        let compared = compared.and_then(|outcomes| {
            for (command, outcome) in commands.iter().zip(&outcomes) {
                coverage.record(command, outcome, protocol, mode);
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
    for mut pair in Pair::on_layouts(program) {
        compare(&mut pair, Scope::Strings, 16);
    }
}

/// Goal: the same holds for every data command and option, on keys of every type and in every database.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn all_types_behave_as_in_redis() {
    for mut pair in Pair::with_redis_7_2() {
        let coverage = compare(&mut pair, Scope::AllTypes, 64);
        if pair.layout() == Layout::Single {
            let gaps = coverage.gaps(&mut pair.ours, &mut pair.theirs);
            assert!(gaps.is_empty(), "these commands and options need a template: {gaps:?}");
        }
    }
}

fn compare_suite(suite: &'static Suite) {
    for mut pair in Pair::with(suite.peer) {
        let coverage = compare(&mut pair, Scope::Suite(suite), SUITE_VARIANTS);
        if pair.layout() == Layout::Single {
            let gaps = coverage.gaps_of(suite);
            assert!(
                gaps.is_empty(),
                "these commands and options need a template that succeeds more often: {gaps:?}"
            );
        }
    }
}

/// Goal: geo commands give the scores, distances, number formats and orders of Redis.
#[test]
fn geo_behaves_as_in_redis() {
    compare_suite(&GEO);
}

/// Goal: the commands and options that came with Redis 8 behave as they do there.
#[test]
fn newer_commands_behave_as_in_redis_8() {
    compare_suite(&REDIS_8);
}

/// Goal: the same holds for those of Valkey.
#[test]
fn newer_commands_behave_as_in_valkey_9() {
    compare_suite(&VALKEY_9);
}

/// Goal: the commands on the TTLs of hash fields behave as in Redis 8.
#[test]
fn field_ttls_behave_as_in_redis_8() {
    compare_suite(&FIELDS);
}

#[test]
fn released_entries_behave_as_in_redis_8() {
    compare_suite(&suites::RELEASES);
}
