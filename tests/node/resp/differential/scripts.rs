//! Scripts, and the commands around them.

use super::pair::Pair;
use crate::harness::layout::Layout;
use crate::harness::link::Words;

/// The SHA-1 of `return 1`.
const ONE: &str = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";

/// Commands in their order. A bar separates words, and `ONE` stands for [`ONE`].
const COMMANDS: &str = "\
SCRIPT|FLUSH
EVALSHA|ONE|0
EVALSHA|short|x
SCRIPT|LOAD|return 1
SCRIPT|LOAD|return (
SCRIPT|EXISTS|ONE|nothing
EVALSHA|ONE|0
EVALSHA|E0E1F9FABFC9D4800C877A703B823AC0578FF8DB|1|k
EVALSHA_RO|ONE|0
EVALSHA|ONE|-1
EVALSHA|ONE|2|k
EVALSHA|ONE|x
EVAL|return 1
SCRIPT|FLUSH|NOW
SCRIPT|FLUSH|ASYNC
SCRIPT|EXISTS|ONE
EVAL|return 1|0
SCRIPT|EXISTS|ONE
SCRIPT|KILL
EVAL|redis.call('set', 'a', 1) error('stop')|0
GET|a
EVAL_RO|return redis.call('get', KEYS[1])|1|a
EVAL_RO|return redis.call('set', 'a', 2)|0
EVAL_RO|return redis.pcall('publish', 'c', 'm')|0
EVAL|return redis.pcall('multi')|0
EVAL|return redis.pcall('eval', 'return 1', 0)|0
EVAL|return redis.pcall('config', 'set', 'notify-keyspace-events', 'KEA')|0
EVAL|return {redis.call('ping'), redis.call('echo', 'x'), #redis.call('time'), redis.call('publish', 'c', 'm')}|0
EVAL|return redis.call('blpop', 'empty', 0)|0
EVAL|redis.call('select', 3) redis.call('set', 'b', 1) return {redis.call('keys', '*'), redis.call('randomkey')}|0
EXISTS|b
EVAL|redis.call('mset', 'p1', 1, 'p2', 2, 'p3', 3) local k = redis.call('keys', 'p*') table.sort(k) return k|0
EVAL|redis.call('del', 'p1') redis.call('set', 'p4', 4) local k = redis.call('keys', 'p*') table.sort(k) return k|0
EVAL|redis.call('rpush', 'p5', 1) return redis.call('scan', 0, 'match', 'p*', 'count', 100, 'type', 'list')|0
EVAL|redis.call('flushdb') redis.call('set', 'p2', 0) return {redis.call('keys', '*'), redis.call('dbsize')}|0
MULTI
INCR|n
EVAL|return redis.call('incr', 'n')|0
SCRIPT|LOAD|return 2
EVALSHA|7f923f79fe76194c868d7e1d0820de36700eb649|0
EVALSHA|0000000000000000000000000000000000000000|0
EVAL|return redis.call('lpush', 'n', 1)|0
GET|n
EXEC
COMMAND|GETKEYS|EVAL|return 1|2|a|b|c";

/// Sends a command to both servers, and describes the difference of their replies.
fn difference(pair: &mut Pair, command: &Words) -> Option<String> {
    let [ours, theirs] = [&mut pair.ours, &mut pair.theirs].map(|link| {
        link.send(std::slice::from_ref(command));
        link.reply()
    });
    let shown = |bytes: &[u8]| format!("{:.300}", bytes.escape_ascii().to_string());
    (ours != theirs).then(|| {
        format!("{}\n  Kvorum: {}\n  Redis:  {}\n", shown(&command.join(&b' ')), shown(&ours), shown(&theirs))
    })
}

/// Goal: a script cannot tell the language, its libraries or `redis.call` from those of Redis.
#[test]
fn scripts_behave_as_in_redis() {
    for mut pair in Pair::with_redis_7_2() {
        let scripts =
            include_str!("scripts.txt").lines().filter(|line| !line.is_empty() && !line.starts_with("--"));
        // The language is the same on every layout. Only calls of commands meet the other nodes.
        let is_single = pair.layout() == Layout::Single;
        let scripts = scripts
            .filter(|script| is_single || script.contains("redis.call") || script.contains("redis.pcall"));
        let evaluated =
            scripts.flat_map(|script| [vec!["FLUSHALL"], vec!["EVAL", script, "2", "k1", "k2", "a1", "a2"]]);
        let others = COMMANDS
            .lines()
            .map(|line| line.split('|').map(|word| if word == "ONE" { ONE } else { word }).collect());
        let commands: Vec<Words> = evaluated
            .chain([vec!["FLUSHALL"]])
            .chain(others)
            .chain(
                ["#!lua\nreturn 1", "#!lua flags=no-writes\nreturn 1"]
                    .map(|script| vec!["EVAL_RO", script, "0"]),
            )
            .map(|words| words.into_iter().map(Vec::from).collect())
            .collect();
        // The node that a client talks to encodes the replies, so one protocol suffices for each further layout.
        let protocols: &[u64] = match pair.layout() {
            Layout::Single => &[2, 3],
            Layout::Follower => &[2],
            Layout::Shards => &[3],
        };
        for &protocol in protocols {
            pair.set_protocol(protocol);
            let differences: String =
                commands.iter().filter_map(|command| difference(&mut pair, command)).collect();
            // Unlike in Redis, SCRIPT EXISTS misses a script that EVAL has cached on another shard.
            let missed =
                format!("SCRIPT EXISTS {ONE}\n  Kvorum: *1\\r\\n:0\\r\\n\n  Redis:  *1\\r\\n:1\\r\\n\n");
            let known = if pair.layout() == Layout::Shards { missed.as_str() } else { "" };
            assert!(
                differences == known,
                "the servers differ in RESP{protocol}:\n{differences}\nexpected:\n{known}"
            );
        }
    }
}
