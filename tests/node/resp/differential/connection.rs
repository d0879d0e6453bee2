//! Commands on the connection and the server, mixed with commands on keys, alone and in transactions.

use super::generate::words;
use super::pair::{Pair, history};
use super::pools::Luck;
use crate::harness::layout::Layout;
use crate::harness::link::{Link, Words};
use crate::harness::reply::Reply;

/// Templates in a sequence.
const LENGTH: usize = 60;

/// Commands are separated by semicolons. A word with commas is a choice.
const TEMPLATES: &[&str] = &[
    "SELECT 0,1,2,15,16,-1,x",
    "SELECT",
    "HELLO 2,3",
    "HELLO 2,3",
    "HELLO",
    "HELLO 1,4,x",
    "HELLO 2,3 SETNAME,NAME ann,bob,é",
    "CLIENT SETNAME ann,bob,,é",
    "CLIENT GETNAME",
    "CLIENT GETNAME,SETNAME,NOTHING x y",
    "CLIENT SETINFO LIB-NAME,LIB-VER,x lib,é",
    "CLIENT NO-TOUCH,NO-EVICT ON,OFF,x",
    "CLIENT GETREDIR,TRACKINGINFO",
    "CLIENT CACHING YES,NO",
    "CLIENT PAUSE 0,-1,x WRITE,ALL,x",
    "CLIENT UNPAUSE",
    "CLIENT UNBLOCK 999999,x",
    "ACL WHOAMI",
    "ECHO a,",
    "ECHO",
    "PING",
    "PING a,",
    "PING a b",
    "UNWATCH",
    "WAIT x 0",
    "WAIT 0 -1,x",
    "CONFIG GET databases,nothing",
    "CONFIG SET nothing 1",
    "COMMAND INFO,DOCS nothing",
    "COMMAND INFO get,mset,dbsize,lpush",
    "COMMAND LIST FILTERBY PATTERN,MODULE,x GETD*,nothing",
    "COMMAND GETKEYS,GETKEYSANDFLAGS GET,SET,MSET,DEL,PING,nothing",
    "COMMAND GETKEYS,GETKEYSANDFLAGS GET,SET,MSET,DEL,RENAME,BLPOP,SPUBLISH,PFMERGE a b",
    "COMMAND GETKEYS,GETKEYSANDFLAGS SET a b GET,NX",
    "COMMAND GETKEYS,GETKEYSANDFLAGS EVAL,EVALSHA_RO,ZUNIONSTORE,BLMPOP x 0,1,2,3,x a b",
    "COMMAND GETKEYS,GETKEYSANDFLAGS SORT,SORT_RO a STORE,GET,ALPHA STORE,b c",
    "COMMAND GETKEYS,GETKEYSANDFLAGS BITFIELD a GET,SET u8 0",
    "COMMAND GETKEYS XREAD STREAMS,COUNT a b 0 0",
    "EVAL return(redis.call('command','getkeys','get','a')) 0",
    "SET a,b 1,2",
    "GET a,b,absent",
    "GET a,b,absent",
    "DEL a,b,h,z",
    "HSET h f 1;HGETALL h",
    "ZINCRBY z 1.5 m",
    "EVAL return(false) 0",
    "KEYS a",
];

/// In a transaction, Redis announces replies that it then leaves out.
const ALONE: &[&str] = &[
    "RESET",
    "CLIENT REPLY SKIP;INCR n;GET n",
    "CLIENT REPLY SKIP;NOTHING;PING",
    "CLIENT REPLY OFF;INCR n;SELECT 1;HELLO 3;CLIENT REPLY SKIP;CLIENT REPLY ON",
    "CLIENT REPLY OFF;SUBSCRIBE c;PING;UNSUBSCRIBE c;CLIENT REPLY ON",
    "CLIENT REPLY SKIP;PSUBSCRIBE c;PING;PUNSUBSCRIBE",
    "CLIENT REPLY x",
    "SUBSCRIBE c;GET a;RESET",
];

fn expand(template: &str, luck: &mut Luck) -> Vec<Words> {
    let mut choose = |word: &str| {
        let choices: Vec<_> = if word.contains('(') { vec![word] } else { word.split(',').collect() };
        Vec::from(luck.of(&choices))
    };
    template.split(';').map(|line| line.split(' ').map(&mut choose).collect()).collect()
}

/// A sequence that starts and ends with a fresh connection.
fn sequence(luck: &mut Luck, layout: Layout) -> Vec<Words> {
    let mut templates = vec!["FLUSHALL"];
    while templates.len() < LENGTH {
        if luck.one_in(3) {
            templates.push(if luck.one_in(6) { luck.of(ALONE) } else { luck.of(TEMPLATES) });
            continue;
        }
        templates.push(luck.of(&["MULTI", "MULTI", "WATCH w;MULTI", "WATCH w;INCR w;MULTI"]));
        let queued: Vec<_> = (0..luck.below(8)).map(|_| luck.of(TEMPLATES)).collect();
        // With shards, KEYS cannot run between two writes of a transaction.
        templates.extend(queued.into_iter().filter(|line| layout != Layout::Shards || *line != "KEYS a"));
        templates.push(luck.of(&["EXEC", "EXEC", "EXEC", "EXEC", "EXEC", "DISCARD", "RESET"]));
    }
    templates.push("RESET");
    templates.into_iter().flat_map(|template| expand(template, luck)).collect()
}

/// Of the reply to HELLO, only the protocol is the same.
fn without_identity(reply: Reply) -> Reply {
    match reply {
        Reply::Aggregate(kind, items) if items.first().is_some_and(|first| first.text() == "server") => {
            Reply::Aggregate(kind, items[4..6].to_vec())
        }
        Reply::Aggregate(kind, items) => {
            Reply::Aggregate(kind, items.into_iter().map(without_identity).collect())
        }
        scalar => scalar,
    }
}

/// Sends the commands in one piece, and returns all replies.
fn replies(link: &mut Link, commands: &[Words]) -> Vec<Reply> {
    link.send(&[commands, &[words("ECHO end")]].concat());
    std::iter::repeat_with(|| link.tree())
        .take_while(|reply| reply.text() != "end")
        .map(without_identity)
        .collect()
}

#[test]
fn connection_commands_behave_as_in_redis() {
    let wanted = std::env::var("KVORUM_RESP_SEEDS").ok().map(|seeds| seeds.parse().expect("a number"));
    for mut pair in Pair::with_redis_7_2() {
        for seed in 0..wanted.unwrap_or(if pair.layout() == Layout::Single { 100 } else { 20 }) {
            let commands = sequence(&mut Luck(seed), pair.layout());
            let (ours, theirs) = (replies(&mut pair.ours, &commands), replies(&mut pair.theirs, &commands));
            let same = ours.iter().zip(&theirs).take_while(|(ours, theirs)| ours == theirs).count();
            let (ours, theirs) = (ours.get(same), theirs.get(same));
            assert!(
                ours == theirs,
                "{}seed {seed}, reply {same}\n kvorum: {ours:?}\n redis:  {theirs:?}",
                history(&commands)
            );
        }
    }
}
