//! Libraries of functions, and the commands around them.

use super::pair::Pair;
use super::reply::{ask, play};
use crate::harness::layout::Layout;
use crate::harness::link::{Link, Words};
use crate::harness::reply::Reply;

/// Commands in their order. A bar separates words, `;` is a line break, and `R(` begins a registration. Redis lists in
/// a random order, so no list has two libraries or two functions.
const COMMANDS: &str = "\
FUNCTION|FLUSH
FUNCTION
FUNCTION|OTHER
FUNCTION|LIST
FUNCTION|STATS
FUNCTION|STATS|x
FUNCTION|KILL
FUNCTION|LOAD
FUNCTION|LOAD|REPLACE
FUNCTION|LOAD|OTHER|x
FUNCTION|LOAD|return 1
FUNCTION|LOAD|#!lua name=a
FUNCTION|LOAD|#!lua;
FUNCTION|LOAD|#!lua name=;
FUNCTION|LOAD|#!js name=a-b;
FUNCTION|LOAD|#!js name=a;
FUNCTION|LOAD|#! name=a;
FUNCTION|LOAD|#!lua name=a name=b;
FUNCTION|LOAD|#!lua name=a flags=no-writes;
FUNCTION|LOAD|#!lua name=\"a;
FUNCTION|LOAD|#!LUA  NAME=\"one\"\r;R('add', function(k, a) return redis.call('incrby', k[1], a[1]) end)
FUNCTION|LOAD|#!lua name=one;(
FUNCTION|LOAD|REPLACE|#!lua name=one;(
FUNCTION|LOAD|#!lua name=two;R('ADD', function() end)
FUNCTION|LOAD|replace|REPLACE|#!lua name=Two;local n = 0;R('count', function() n = n + 1 return n end)
FUNCTION|LOAD|REPLACE|#!lua name=Two;R('add', function() end)
FCALL|add|1|n|5
FCALL|ADD|1|n|x
FCALL_RO|add|1|n|5
FCALL_RO|add|2|n
FCALL|add
FCALL|add|x
FCALL|add|-1
FCALL|add|2|n
FCALL|none|x
FCALL|count|0
EVAL|return rawget(_G, 'n')|0
FLUSHALL
SCRIPT|FLUSH
FCALL|count|0
FUNCTION|STATS
FUNCTION|LIST|LIBRARYNAME|t*
FUNCTION|LIST|withcode|libraryname|O?e
FUNCTION|LIST|LIBRARYNAME|none
FUNCTION|LIST|LIBRARYNAME
FUNCTION|LIST|WITHCODE|WITHCODE
FUNCTION|LIST|LIBRARYNAME|a|LIBRARYNAME|b
FUNCTION|DELETE|two
FUNCTION|DELETE|Two|one
FUNCTION|DELETE|Two
FCALL|count|0
FUNCTION|LOAD|#!lua name=Two;local n = 0;R('count', function() n = n + 1 return n end)
FCALL|count|0
MULTI
SET|n|1
FCALL|add|1|n|1
FUNCTION|LOAD|REPLACE|#!lua name=one;R('double', function(k) return 2 * redis.call('get', k[1]) end)
FCALL|add|1|n|1
FCALL|double|1|n
FUNCTION|LOAD|#!lua name=one;(
FUNCTION|DELETE|Two
FUNCTION|LIST
EXEC
MULTI
FUNCTION|FLUSH
FCALL|double
EXEC
FCALL|double|1|n
FUNCTION|DUMP|x
FUNCTION|RESTORE
FUNCTION|RESTORE|short
FUNCTION|RESTORE|long enough for a checksum|FLUSH
FUNCTION|RESTORE|x|OTHER
FUNCTION|RESTORE|x|FLUSH|REPLACE
FUNCTION|FLUSH|NOW
FUNCTION|FLUSH|SYNC|ASYNC
FUNCTION|FLUSH|ASYNC
FCALL|double|1|n
COMMAND|GETKEYS|FCALL|f|2|a|b|c";

fn words(words: &[&str]) -> Words {
    words.iter().map(|word| Vec::from(*word)).collect()
}

fn commands() -> Vec<Words> {
    let text = |word: &str| word.replace(';', "\n").replace("R(", "redis.register_function(").into_bytes();
    COMMANDS.split('\n').map(|line| line.split('|').map(text).collect()).collect()
}

fn libraries() -> Vec<Words> {
    let sources =
        include_str!("functions.txt").lines().filter(|line| !line.is_empty() && !line.starts_with("--"));
    let commands = |source: &str| {
        let source = [
            ("R(", "redis.register_function("),
            ("R{", "redis.register_function{"),
            ("= R ", "= redis.register_function "),
        ]
        .iter()
        .fold(source.to_owned(), |source, (short, long)| source.replace(short, long));
        [
            words(&["FUNCTION", "LOAD", &format!("#!lua name=library\n{source}")]),
            words(&["FUNCTION", "LIST", "WITHCODE"]),
            words(&["FCALL", "f", "1", "k", "a1", "a2"]),
            words(&["FCALL", "f", "1", "k", "a3"]),
            words(&["FCALL_RO", "f", "1", "k"]),
            words(&["DEL", "k"]),
            words(&["FUNCTION", "FLUSH"]),
        ]
    };
    sources.flat_map(commands).collect()
}

#[track_caller]
fn assert_same(pair: &mut Pair, commands: &[Words], is_pipelined: bool) {
    let [ours, theirs] = [&mut pair.ours, &mut pair.theirs].map(|link| play(link, commands, is_pipelined));
    let differences = commands.iter().zip(ours.iter().zip(&theirs)).filter(|(_, (a, b))| a.reply != b.reply);
    let report: Vec<_> = differences
        .map(|(command, (ours, theirs))| {
            format!(
                "{}\n  Kvorum: {:?}\n  Redis:  {:?}",
                command.join(&b' ').escape_ascii(),
                ours.reply,
                theirs.reply
            )
        })
        .collect();
    assert!(report.is_empty(), "the servers differ:\n{}", report.join("\n"));
}

fn dump(link: &mut Link) -> Vec<u8> {
    let Reply::Scalar(b'$', payload) = ask(link, words(&["FUNCTION", "DUMP"])) else { panic!("no payload") };
    payload
}

/// Restores the payload of each server on both, with every policy. Redis compresses the long library.
fn payloads_restore_alike(pair: &mut Pair) {
    let load = |name: &str, function: &str, result: &str| {
        let source = format!(
            "#!lua name={name}\nredis.register_function('{function}', function() return '{result}' end)"
        );
        words(&["FUNCTION", "LOAD", "REPLACE", &source])
    };
    let flush = words(&["FUNCTION", "FLUSH"]);
    assert_same(
        pair,
        &[flush.clone(), load("a", "f", &"long text ".repeat(2_000)), load("b", "g", "old")],
        true,
    );
    for payload in [dump(&mut pair.ours), dump(&mut pair.theirs)] {
        for before in [load("b", "g", "new"), load("c", "g", "taken"), load("c", "h", "other")] {
            for policy in [&[][..], &["APPEND"], &["replace"], &["FLUSH"]] {
                let restore =
                    [words(&["FUNCTION", "RESTORE"]), vec![payload.clone()], words(policy)].concat();
                let calls = ["f", "g", "h"].map(|function| words(&["FCALL", function, "0"]));
                assert_same(pair, &[&[flush.clone(), before.clone(), restore][..], &calls].concat(), true);
            }
        }
    }
}

/// Goal: a client cannot tell the commands on functions, their errors or their payloads from those of Redis.
#[test]
fn functions_behave_as_in_redis() {
    for mut pair in Pair::with_redis_7_2() {
        for (protocol, is_pipelined) in [(2, false), (3, true)] {
            pair.set_protocol(protocol);
            assert_same(&mut pair, &commands(), is_pipelined);
            // The language is the same on every layout.
            if pair.layout() == Layout::Single {
                assert_same(&mut pair, &libraries(), true);
            }
        }
        payloads_restore_alike(&mut pair);
    }
}
