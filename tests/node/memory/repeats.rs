//! A transaction that repeats short commands takes memory in proportion to its own bytes, also in the replay after a kill.

use std::collections::BTreeSet;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};
use tempfile::TempDir;

use super::probe::{MIB, PATIENT, SETTINGS, peak_bytes};
use crate::harness::Node;
use crate::harness::layout::alone;
use crate::harness::link::{Link, Words};
use crate::harness::replies::{is_error, words};
use crate::harness::reply::Reply;

const REPEATS: usize = 500;

/// The bound for one transaction. A copy of `k:long` or a table for each repetition would take twice as much, or more.
const MAX_GROWTH_BYTES: usize = 16 * MIB;

const LONG_BYTES: usize = 70_000;

/// Each write command, separated by commas. `+` joins commands that need each other to have an effect each time.
const WRITES: &str = "\
    SET k:n 1,SETNX k:new 1,SETEX k:n 999 1,PSETEX k:n 999999 1,GETSET k:n 1,GETDEL k:n,GETEX k:n EX 999,\
    MSET k:n 1 k:new 1,MSETNX k:new 1,MSETEX 1 k:n 1 EX 999,DELEX k:n IFEQ 1,DELIFEQ k:n 1,\
    INCR k:n,DECR k:n,INCRBY k:n 2,DECRBY k:n 2,INCRBYFLOAT k:f 0.5,INCREX k:n EX 999,\
    APPEND k:long x,APPEND k:short x,SETRANGE k:long 9 x,SETRANGE k:new 60000 x,SETBIT k:long 9 1,\
    BITFIELD k:long INCRBY u8 0 1,BITOP NOT k:new k:n,PFADD k:hll a,PFMERGE k:hll k:hll,\
    DEL k:new,UNLINK k:long,COPY k:long k:new REPLACE,COPY k:z k:new REPLACE+ZINCRBY k:new 1 7,\
    RENAME k:long k:other+RENAME k:other k:long,RENAMENX k:z k:other+RENAMENX k:other k:z,\
    MOVE k:long 1+SELECT 1+MOVE k:long 0+SELECT 0,RESTORE k:new 0 PAYLOAD REPLACE,SORT k:l LIMIT 0 1 STORE k:new,\
    EXPIRE k:long 999,PEXPIRE k:short 999999,EXPIREAT k:z 9999999999,PEXPIREAT k:new 1,PERSIST k:long,\
    FLUSHDB,FLUSHALL,SWAPDB 0 1,\
    HSET k:h 7 x,HMSET k:h 7 y,HSETNX k:h new x,HDEL k:h 7,HINCRBY k:h 8 1,HINCRBYFLOAT k:h 9 0.5,\
    HEXPIRE k:h 999 FIELDS 1 7,HPEXPIRE k:h 999999 FIELDS 1 7,HEXPIREAT k:h 9999999999 FIELDS 1 7,\
    HPEXPIREAT k:h 1 FIELDS 1 7,HPERSIST k:h FIELDS 1 7,HGETDEL k:h FIELDS 1 7,HGETEX k:h EX 999 FIELDS 1 7,\
    HSETEX k:h EX 999 FIELDS 1 7 x,\
    LPUSH k:l 1,RPUSH k:l 1,LPUSHX k:l 1,RPUSHX k:l 1,LPOP k:l,RPOP k:l,BLPOP k:l 1,BRPOP k:l 1,LMPOP 1 k:l LEFT,\
    BLMPOP 1 1 k:l LEFT,LMOVE k:l k:l LEFT RIGHT,BLMOVE k:l k:l LEFT RIGHT 1,RPOPLPUSH k:l k:l,BRPOPLPUSH k:l k:l 1,\
    LSET k:l 0 1,LTRIM k:l 1 -1,LINSERT k:l BEFORE 7 1,LREM k:l 1 1,\
    SADD k:s new,SREM k:s 7,SPOP k:s,SMOVE k:s k:few 7,SDIFFSTORE k:new k:few,SINTERSTORE k:new k:few k:s,\
    SUNIONSTORE k:new k:few,\
    ZADD k:z 1 new,ZINCRBY k:z 1 7,ZREM k:z 7,ZPOPMIN k:z,ZPOPMAX k:z,BZPOPMIN k:z 1,BZPOPMAX k:z 1,ZMPOP 1 k:z MIN,\
    BZMPOP 1 1 k:z MIN,ZREMRANGEBYRANK k:z 0 0,ZREMRANGEBYSCORE k:z 7 7,ZREMRANGEBYLEX k:z [7 [7,\
    ZRANGESTORE k:new k:z 0 1,ZDIFFSTORE k:new 1 k:few,ZINTERSTORE k:new 2 k:few k:z,ZUNIONSTORE k:new 1 k:few,\
    GEOADD k:g 1 1 a,GEOSEARCHSTORE k:new k:g FROMLONLAT 1 1 BYRADIUS 1 km,GEORADIUS k:g 1 1 1 km STORE k:new,\
    GEORADIUSBYMEMBER k:g a 1 km STORE k:new,\
    XADD k:x * f v,XDEL k:x 1,XDELEX k:x IDS 1 1,XTRIM k:x MAXLEN 1,XSETID k:x 9999999999999,\
    XREADGROUP GROUP g c COUNT 1 STREAMS k:x >,XACK k:x g 1,XACKDEL k:x g IDS 1 1,XNACK k:x g FAIL IDS 1 1,\
    XCLAIM k:x g d 0 1,XAUTOCLAIM k:x g d 0 0 COUNT 1,XGROUP CREATE k:x new 0,XGROUP CREATECONSUMER k:x g d,\
    XGROUP DELCONSUMER k:x g c,XGROUP SETID k:x g 0,XGROUP DESTROY k:x g";

/// These change no key, or take a payload that only the program builds.
const LEFT_OUT: [&str; 2] = ["function", "undo"];

struct Subject {
    directory: TempDir,
    node: Node,
    link: Link,
    /// The result of DUMP for a short string.
    payload: Vec<u8>,
}

impl Subject {
    /// The first rule protects the keys of the test.
    fn start(rule_count: usize) -> Subject {
        let prefixes = ["k:".to_owned()].into_iter().chain((1..).map(|number| format!("t{number}/")));
        let rules = Vec::from_iter(prefixes.take(rule_count).map(|prefix| format!("never prefix={prefix}")))
            .join(",");
        let directory = tempfile::tempdir().expect("a directory");
        let settings = [SETTINGS, PATIENT, &[("store.eviction_rules", &rules)]].concat();
        let mut node = Node::start_with(directory.path(), &settings);
        let mut link = Link::to_node(&mut node);
        link.begin(&["SET k:n 1", "DUMP k:n"]);
        let [_, Reply::Scalar(b'$', payload)] = [link.tree(), link.tree()] else { panic!("DUMP fails") };
        Subject { directory, node, link, payload }
    }

    fn fill(&mut self) {
        let pairs = words(REPEATS, |number| format!("{number} {number}"));
        let commands = format!(
            "FLUSHALL,SET k:long {},SET k:short {},HSET k:h {pairs},RPUSH k:l {pairs},SADD k:s {pairs},ZADD k:z {pairs},\
             SADD k:few 7,GEOADD k:g 1 1 a,XADD k:x 1 f v,XGROUP CREATE k:x g 0,XREADGROUP GROUP g c STREAMS k:x >",
            "x".repeat(LONG_BYTES),
            "x".repeat(15_000),
        );
        let replies = self.link.calls(&Vec::from_iter(commands.split(',')));
        assert!(!replies.iter().any(|reply| is_error(reply)), "{replies:?}");
    }

    /// Repeats these writes in one transaction. Returns the reply to the first command.
    fn repeat(&mut self, writes: &[&str]) -> Reply {
        self.fill();
        let word = |word: &str| if word == "PAYLOAD" { self.payload.clone() } else { word.into() };
        let commands = writes.iter().flat_map(|write| write.split('+'));
        let once: Vec<Words> = commands.map(|command| command.split(' ').map(word).collect()).collect();
        let before = peak_bytes(&self.node);
        self.link.begin(&["MULTI"]);
        self.link.send(&Vec::from_iter(std::iter::repeat_n(once.clone(), REPEATS).flatten()));
        self.link.begin(&["EXEC"]);
        (0..=once.len() * REPEATS).for_each(|_| _ = self.link.tree());
        let reply = self.link.tree();
        let growth = peak_bytes(&self.node).saturating_sub(before);
        assert!(growth < MAX_GROWTH_BYTES, "{writes:?} take {growth} bytes");
        let Reply::Aggregate(_, mut replies) = reply else { panic!("{writes:?}: {}", reply.text()) };
        replies.swap_remove(0)
    }

    /// Kills the node, and checks that its next start has the same keys and needs no more memory.
    fn replay(mut self) {
        self.link.check(&[("SET k:last 1", "OK")]);
        let keys = self.link.call("DBSIZE");
        let before = peak_bytes(&self.node);
        self.node.kill();
        let mut node = Node::start_with(self.directory.path(), SETTINGS);
        Link::to_node(&mut node).check(&[("GET k:last", "1"), ("DBSIZE", &keys)]);
        assert!(peak_bytes(&node) < before + MAX_GROWTH_BYTES, "{before} bytes, then {}", peak_bytes(&node));
    }
}

fn writes() -> Vec<&'static str> {
    WRITES.split(',').collect()
}

/// Repeats each write alone and before a flush, and then some pairs.
fn repeat_each(rule_count: usize) {
    let mut subject = Subject::start(rule_count);
    let writes = writes();
    for &write in &writes {
        let reply = subject.repeat(&[write]);
        assert!(reply.is_success(), "{write}: {}", reply.text());
        subject.repeat(&[write, "FLUSHDB"]);
    }
    let mut random = Xoshiro256PlusPlus::seed_from_u64(rule_count as u64);
    for _ in 0..100 {
        subject.repeat(&[(); 2].map(|()| writes[random.random_range(0..writes.len())]));
    }
    subject.replay();
}

#[test]
fn the_list_has_each_write_command() {
    let (_directory, mut node) = alone(&[]);
    let listed = Link::to_node(&mut node).call("ACL CAT write");
    let name = |command: &str| command.split([' ', '|']).next().map(str::to_lowercase);
    let known = BTreeSet::from_iter(writes().into_iter().chain(LEFT_OUT).filter_map(name));
    let names = Vec::from_iter(listed.trim_matches(['[', ']']).split(' ').filter_map(name));
    let missing = Vec::from_iter(names.iter().filter(|name| !known.contains(*name)));
    assert!(names.len() > 100 && missing.is_empty(), "WRITES lacks {missing:?}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn repeated_writes_take_little_memory() {
    repeat_each(0);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn repeated_writes_beside_many_rules_take_little_memory() {
    repeat_each(1_000);
}

#[test]
#[ignore = "slow: `.ci/run million` runs it"]
fn each_pair_of_writes_takes_little_memory() {
    for rule_count in [0, 1_000] {
        let mut subject = Subject::start(rule_count);
        let writes = writes();
        for (at, &first) in writes.iter().enumerate() {
            writes[at + 1..].iter().for_each(|&second| _ = subject.repeat(&[first, second]));
        }
        subject.replay();
    }
}

/// Goal: flushes that each find more keys than a small database has build no tables either, and each removes all keys.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn flushes_of_many_keys_share_their_tables() {
    let mut subject = Subject::start(1);
    let before = peak_bytes(&subject.node);
    let script = "local pairs = {} for n = 1, 2200 do pairs[n] = 'k:' .. n end \
        for n = 1, 40 do redis.call('MSET', unpack(pairs)) redis.call('FLUSHDB') end return redis.call('EXISTS', 'k:1')";
    assert_eq!(subject.link.eval(script, "0"), "0");
    let growth = peak_bytes(&subject.node).saturating_sub(before);
    assert!(growth < 3 * MAX_GROWTH_BYTES, "{growth} bytes");
    assert!(subject.link.call("WHY k:1").contains("cleared"));
    subject.replay();
}

/// Goal: the events of a script that renews one key again and again do not each keep a copy of its value.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn renewals_do_not_multiply_a_value() {
    let mut subject = Subject::start(0);
    subject.link.check(&[(&format!("SET k:n {}", "x".repeat(1_900)), "OK")]);
    let before = peak_bytes(&subject.node);
    let script = "for n = 1, 20000 do redis.call('EXPIRE', 'k:n', 1000 + n) end return 1";
    assert_eq!(subject.link.eval(script, "0"), "1");
    let growth = peak_bytes(&subject.node).saturating_sub(before);
    assert!(growth < 2 * MAX_GROWTH_BYTES, "{growth} bytes");
    subject.replay();
}
