//! Random values at each boundary of the RDB encodings move from real servers to a node, and back.

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};

use super::contents::{REDIS_7, REDIS_8, Real, VALKEY_9, assert_same, node, succeed};
use crate::cli::workspace::Workspace;
use crate::harness::link::Link;
use crate::harness::replies::words;

/// The lengths at which the encoding of a string changes: compression (20), an LZF literal (32), match (264) and window
/// (8,192), RDB lengths (64, 16,384), listpack strings (64, 4,096), the length behind them (123 and 126 with their two
/// headers, 16,378), and the reader's step (65,536).
const LENGTHS: [usize; 12] = [1, 20, 32, 64, 123, 126, 264, 4_096, 8_192, 16_378, 16_384, 65_536];

/// The last such length below the maximum of a value.
const LONGEST: usize = 2_097_146;

/// The same for elements: RDB lengths, the entries of a stream node, and the count in the header of a listpack.
const COUNTS: [usize; 5] = [64, 100, 128, 16_384, 65_535];

/// The widths of integers in strings, intsets and listpacks.
const BITS: [u32; 6] = [7, 12, 15, 23, 31, 63];

fn around(bounds: &[usize]) -> impl Iterator<Item = usize> {
    bounds.iter().flat_map(|bound| bound - 1..=bound + 1)
}

/// Letters that repeat with a random period, so that some strings compress and some do not.
fn text(random: &mut Xoshiro256PlusPlus, length: usize) -> String {
    let period = length.clamp(1, 1 << random.random_range(0..15));
    let letters = String::from_iter((0..period).map(|_| random.random_range('a'..='z')));
    letters.repeat(length / period + 1)[..length].to_owned()
}

fn fill(link: &mut Link, random: &mut Xoshiro256PlusPlus) {
    let integers = BITS.iter().flat_map(|bits| [(1_i128 << bits) - 1, 1 << bits]).flat_map(|n| [n, -n - 1]);
    let all = Vec::from_iter(
        around(&LENGTHS).map(|length| text(random, length)).chain(integers.map(|n| n.to_string())),
    );
    for (name, limit) in [("packed", 1 << 20), ("plain", 0)] {
        for kind in ["hash", "set", "zset"] {
            succeed(
                link,
                &[&format!(
                    "CONFIG SET {kind}-max-listpack-entries {limit} {kind}-max-listpack-value {limit}"
                )],
            );
        }
        for (n, word) in all.iter().enumerate() {
            let lines = "SET string# $,RPUSH list# $ end,SADD set# $ 1,ZADD zset# 1 $ 2 end,HSET hash# $ $ end 1,\
                 XADD stream# 1 $ $ end 1,XADD stream# 2 other $ $ 1";
            let lines = lines.replace('#', &format!(":{name}:{n}")).replace('$', word);
            succeed(link, &Vec::from_iter(lines.split(',')));
        }
    }
    for length in around(&[LONGEST]) {
        succeed(link, &[&format!("XADD longest * f {} end 1", text(random, length))]);
    }
    succeed(link, &["CONFIG SET list-max-listpack-size -5"]);
    for count in around(&COUNTS) {
        // A node with one entry has eight words beside its fields and values.
        let fields = if count > 60_000 { count - 32_771 } else { count };
        succeed(link, &[&format!("XADD fields:{count} 1 {}", words(fields, |n| format!("{n} v")))]);
        if count < 60_000 {
            succeed(link, &[&format!("RPUSH list:{count} {}", words(count, |n| n.to_string()))]);
            succeed(link, &[&format!("SADD set:{count} {}", words(count, |n| n.to_string()))]);
        }
        if count < 200 {
            link.calls(&vec![format!("XADD entries:{count} * f v"); count]);
        }
    }
    for id in [6, 7, 12, 14, 32, 63].into_iter().flat_map(|bits| [(1_u64 << bits) - 1, 1 << bits]) {
        succeed(link, &[&format!("XADD id:{id} 0-1 f v"), &format!("XADD id:{id} {id}-{id} f v")]);
    }
}

/// Returns the output of the export.
fn round_trip(product: (&str, &str), option: &str, seed: u64) -> Option<String> {
    let mut real = Real::start(product, &[])?;
    let (mut node, _directory) = node();
    fill(&mut real.link, &mut Xoshiro256PlusPlus::seed_from_u64(seed));
    real.link.call("SAVE");
    real.import("dump.rdb", &mut node, 0);
    assert_same(&mut real.link, &mut Link::to_node(&mut node));
    let workspace = Workspace::new();
    let output = workspace.run(&format!("export dump.rdb --url {}{option}", node.url()), 0);
    let mut again = Real::start_in(workspace, product, &["--sanitize-dump-payload", "yes"])?;
    assert_same(&mut real.link, &mut again.link);
    Some(output)
}

/// Goal: Redis 7.2 gets its own form by default, with a warning for each stream that newer servers cannot read.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn redis_7_round_trip() {
    let Some(output) = round_trip(REDIS_7, "", 1) else { return };
    assert!(output.contains("stream longest") && output.matches("--for redis-8.8").count() == 3, "{output}");
}

/// Goal: Redis 8.8 gets its own form.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn redis_8_round_trip() {
    assert!(round_trip(REDIS_8, " --for redis-8.8", 2).is_none_or(|output| !output.contains("warning")));
}

/// Goal: Valkey 9.1 gets its own form.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn valkey_9_round_trip() {
    assert!(round_trip(VALKEY_9, " --for valkey-9.1", 3).is_none_or(|output| !output.contains("warning")));
}
