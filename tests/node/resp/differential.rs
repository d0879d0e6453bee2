//! The same commands to Kvorum and to redis-server 7: the replies are the same, byte for byte.
//!
//! Two things may differ: the order of KEYS, and the remaining time to live when one server was slower.

use super::generate::{Luck, sequence};
use super::peer::Redis;
use crate::harness::Node;
use crate::harness::link::{Link, Words};
use crate::harness::require::require;

/// Commands in a sequence.
const LENGTH: usize = 60;

/// How far times to live may lie apart, in milliseconds.
const SLOWER_MS: i64 = 120_000;

fn shown(words: &Words) -> String {
    words.iter().map(|word| format!("\"{}\"", word.escape_ascii())).collect::<Vec<_>>().join(" ")
}

/// The parts of an array of strings, sorted.
fn sorted(reply: &[u8]) -> Vec<Vec<u8>> {
    let text = String::from_utf8_lossy(reply).into_owned();
    let mut parts: Vec<Vec<u8>> = text.split("\r\n").map(|part| part.as_bytes().to_vec()).collect();
    parts.sort();
    parts
}

fn number(reply: &[u8]) -> Option<i64> {
    std::str::from_utf8(reply.strip_prefix(b":")?).ok()?.trim_end().parse().ok()
}

/// Whether two replies to a command say the same. Those of a transaction may hold any of its commands'.
fn agree(names: &[Vec<u8>], ours: &[u8], theirs: &[u8]) -> bool {
    const TIMES: [&[u8]; 4] = [b"TTL", b"PTTL", b"EXPIRETIME", b"PEXPIRETIME"];
    let is_time = |name: &Vec<u8>| TIMES.contains(&name.as_slice());
    let is_list = |name: &Vec<u8>| name == b"KEYS";
    match names {
        _ if ours == theirs => true,
        [name] if is_list(name) => sorted(ours) == sorted(theirs),
        [name] if is_time(name) => {
            let unit_ms = if name.starts_with(b"P") { 1 } else { 1_000 };
            number(ours)
                .zip(number(theirs))
                .is_some_and(|(a, b)| a > 0 && b > 0 && (a - b).abs() * unit_ms < SLOWER_MS)
        }
        [_] => false,
        names if names.iter().any(|name| is_time(name) || is_list(name)) => {
            let without_digits = |reply: &[u8]| {
                reply.iter().filter(|byte| !byte.is_ascii_digit()).copied().collect::<Vec<_>>()
            };
            sorted(&without_digits(ours)) == sorted(&without_digits(theirs))
        }
        _ => false,
    }
}

/// Sends one sequence to both; panics where they differ.
fn compare(seed: u64, protocol: &str, pipelined: bool, (ours, theirs): (&mut Link, &mut Link)) {
    let commands = sequence(&mut Luck(seed), LENGTH);
    for link in [&mut *ours, &mut *theirs] {
        link.ask(&["HELLO", protocol]);
    }
    if pipelined {
        ours.send(&commands);
        theirs.send(&commands);
    }
    let mut names = Vec::new();
    for (n, words) in commands.iter().enumerate() {
        let name = words[0].to_ascii_uppercase();
        match name.as_slice() {
            b"EXEC" if !names.is_empty() => {}
            b"MULTI" => names = vec![name],
            _ if names.is_empty() => {}
            _ => names.push(name),
        }
        if !pipelined {
            ours.send(std::slice::from_ref(words));
            theirs.send(std::slice::from_ref(words));
        }
        let (our, their) = (ours.reply(), theirs.reply());
        let alone = [words[0].to_ascii_uppercase()];
        let is_end = alone[0] == b"EXEC" || alone[0] == b"DISCARD" || alone[0] == b"RESET";
        if !agree(if is_end && !names.is_empty() { &names } else { &alone }, &our, &their) {
            let story: Vec<_> = commands[..=n].iter().map(shown).collect();
            panic!(
                "seed {seed}, RESP{protocol}, pipelined: {pipelined}\n{}\nkvorum: {}\nredis:  {}",
                story.join("\n"),
                our.escape_ascii(),
                their.escape_ascii()
            );
        }
        if is_end {
            names.clear();
        }
    }
}

/// Goal: a client cannot tell the replies from those of Redis, whatever it sends, in both protocols, one by one and
/// pipelined, in transactions and outside. `KVORUM_RESP_SEEDS` tries more of them.
#[test]
fn replies_are_those_of_redis() {
    if !require("redis-server") {
        return;
    }
    let seeds = std::env::var("KVORUM_RESP_SEEDS").ok().and_then(|seeds| seeds.parse().ok()).unwrap_or(40);
    let directory = tempfile::tempdir().expect("a directory");
    let redis = Redis::start(directory.path());
    let mut node = Node::start_with(
        &directory.path().join("data"),
        &[("resp.listen", "127.0.0.1:0"), ("store.max_value_bytes", "1MiB")],
    );
    let (mut ours, mut theirs) = (Link::to_node(&mut node), Link::to_socket(redis.socket()));
    for seed in 0..seeds {
        let (protocol, pipelined) = (["2", "3"][seed as usize % 2], seed % 4 < 2);
        compare(seed, protocol, pipelined, (&mut ours, &mut theirs));
    }
}
