//! The TTLs of hash fields. The differential test compares their replies, so these tests let time pass.

use crate::harness::layout::{Layout, alone, layouts};
use crate::harness::link::Link;
use crate::harness::replies::words;
use crate::harness::{Node, eventually, program};

const CLOCK: (&str, &str) = ("SET clock 1 EX 1000", "OK");

/// Waits until cluster time has advanced by `millis`. It reads no hash meanwhile.
fn pass(link: &mut Link, millis: i64) {
    let end = link.cluster_time("clock") + millis;
    eventually("time passes", || (link.cluster_time("clock") > end).then_some(()));
}

/// Goal: every read and write treats an expired field as absent, also while more fields have expired than the sweep
/// removes at once.
#[test]
fn an_expired_field_is_absent_to_every_command() {
    const FIELDS: usize = 9_000;
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        link.check(&[CLOCK, ("RPUSH ids h", "1")]);
        // The sweep removes these last, and a transaction runs before the sweep of its entry.
        let late = "zget zincr zset znx zdel zttl";
        let names = format!("{} {late}", words(FIELDS, |n| format!("f{n}")));
        let pairs: Vec<_> = names.split(' ').map(|name| format!("{name} 7")).collect();
        link.call(&format!("HSET h stays 1 {}", pairs.join(" ")));
        link.call(&format!("HPEXPIRE h 1 FIELDS {} {names}", pairs.len()));
        pass(&mut link, 1);
        let checks = [
            ("HLEN h", "1"),
            ("HMGET h zget stays", "[nil 1]"),
            ("HEXISTS h zget", "0"),
            ("HGETALL h", "[stays 1]"),
            ("HSCAN h 0 COUNT 100000", "[0 [stays 1]]"),
            ("HRANDFIELD h -2", "[stays stays]"),
            ("SORT ids BY nosort GET *->zget", "[nil]"),
            ("HDEL h zdel", "0"),
            ("HEXPIRE h 100 FIELDS 1 zttl", "[-2]"),
            ("HINCRBY h zincr 1", "1"),
            ("HSET h zset 7", "1"),
            ("HSETNX h znx 8", "1"),
            ("HTTL h FIELDS 3 zincr zset znx", "[-1 -1 -1]"),
        ];
        let replies = link.calls(&[&["MULTI"], &checks.map(|(line, _)| line)[..], &["EXEC"]].concat());
        assert_eq!(replies[checks.len() + 1], format!("[{}]", checks.map(|(_, reply)| reply).join(" ")));
        eventually("the sweep frees the fields", || (link.number("MEMORY USAGE h") < 200).then_some(()));
        link.check(&[("HMGET h zincr zset znx", "[1 7 8]"), ("HLEN h", "4")]);
    }
}

/// Goal: a reply that lacks an expired field leaves only after the log has made that final. Otherwise the field could
/// reappear under a leader with a slower clock.
#[test]
fn an_expiry_is_in_the_log_before_a_reply_shows_it() {
    let (_directory, mut node) = alone(&[]);
    let mut link = Link::to_node(&mut node);
    link.check(&[("HSET h stays 1", "1")]);
    let swept = link.number("MEMORY USAGE h");
    // One reads this node's store, and the other is a round without mutations.
    for (probe, absent) in [("HEXISTS h f", "0"), ("HGETEX h FIELDS 1 f", "[nil]")].repeat(10) {
        link.check(&[("HSETEX h PX 15 FIELDS 1 f 1", "1")]);
        eventually("it expires", || (link.call(probe) == absent).then_some(()));
        assert_eq!(link.number("MEMORY USAGE h"), swept, "{probe}");
    }
}

/// Goal: a hash ends with its last field, for commands that never open it too, and the node knows why it is gone.
#[test]
fn a_hash_ends_with_its_last_field() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        link.check(&[CLOCK]);
        // The sweep would hide a late answer in one try of several.
        for (read, absent) in
            [("EXISTS h", "0"), ("TYPE h", "none"), ("KEYS h", "[]"), ("GET h", "nil")].repeat(3)
        {
            link.check(&[("HSETEX h PX 2 FIELDS 2 a 1 b 2", "1")]);
            pass(&mut link, 2);
            link.check(&[(read, absent)]);
        }
        eventually("the sweep removes the key", || (link.number("DBSIZE") == 1).then_some(()));
        assert!(node.get("/v1/kv/h").json().to_string().contains("expired"));
    }
}

/// Goal: subscribers, tracking clients and WATCH all learn of an expired field.
#[test]
fn an_expired_field_has_its_events() {
    for mut node in layouts(&[]) {
        let [mut link, mut subscriber, mut cache] = [(); 3].map(|()| Link::to_node(&mut node));
        link.check(&[("CONFIG SET notify-keyspace-events Khg", "OK"), ("HSET h a 1 b 2 c 3", "3")]);
        subscriber.call("SUBSCRIBE __keyspace@0__:h");
        let mut expect = |events: &[&str]| {
            events.iter().for_each(|event| {
                assert_eq!(subscriber.text(), format!("[message __keyspace@0__:h {event}]"))
            });
        };
        link.check(&[
            ("HSETEX h EX 100 FIELDS 1 a 5", "1"),
            ("HINCRBY h a 1", "6"),
            ("HGETEX h PERSIST FIELDS 1 a", "[6]"),
            ("HGETDEL h FIELDS 1 a", "[6]"),
        ]);
        expect(&["hset", "hexpire", "hincrby", "hpersist", "hdel"]);

        cache.calls(&["HELLO 3", "CLIENT TRACKING ON"]);
        let replies = cache.calls(&["HPEXPIRE h 200 FIELDS 1 b", "WATCH h", "HGET h b"]);
        expect(&["hexpire", "hexpired"]);
        // On a slow machine the field has expired before it is read.
        if replies[2] == "2" {
            assert_eq!(cache.text(), ">[invalidate [h]]");
            assert_eq!(cache.calls(&["MULTI", "SET x 1", "EXEC"])[2], "nil");
        }
        link.check(&[("HPEXPIRE h 1 FIELDS 1 c", "[1]")]);
        expect(&["hexpire", "hexpired", "del"]);
    }
}

/// Goal: the TTLs follow a hash that is copied or renamed, and its cost returns to that of a hash without them.
#[test]
fn deadlines_belong_to_the_value() {
    for mut node in layouts(&[]).except(Layout::Follower, "the same commands run at the owner of two shards")
    {
        let mut link = Link::to_node(&mut node);
        link.check(&[("HSET h a 1 b 2", "2")]);
        let plain = link.number("MEMORY USAGE h");
        link.check(&[("HEXPIREAT h 4000000000 FIELDS 1 a", "[1]"), ("COPY h c", "1"), ("RENAME c r", "OK")]);
        assert!(link.number("MEMORY USAGE h") > plain);
        link.check(&[("HPERSIST h FIELDS 1 a", "[1]"), ("HEXPIRETIME r FIELDS 2 a b", "[4000000000 -1]")]);
        assert_eq!(link.number("MEMORY USAGE h"), plain);
    }
}

/// Goal: a restore keeps the deadlines of fields, or with `--ttl remaining` moves them as it moves those of keys.
#[test]
fn a_restore_treats_fields_as_keys() {
    let (directory, mut node) = alone(&[]);
    let mut link = Link::to_node(&mut node);
    link.check(&[CLOCK, ("SET key 1 PXAT 4000000000000", "OK")]);
    link.check(&[("HSETEX h PXAT 4000000000000 FIELDS 1 a 1", "1")]);
    let file = directory.path().join("the.backup").display().to_string();
    assert!(node.client(&["backup", &file]).status.success());
    pass(&mut link, 50);
    for (options, is_moved) in [(&[][..], false), (&["--ttl", "remaining"], true)] {
        let target = tempfile::tempdir().expect("a directory");
        let path = target.path().display().to_string();
        let restored = program(&[&["restore", &file, "--data-dir", &path], options].concat()).output();
        assert!(restored.as_ref().is_ok_and(|output| output.status.success()), "{restored:?}");
        let mut node = Node::start_with(target.path(), &[("resp.listen", "127.0.0.1:0")]);
        let mut link = Link::to_node(&mut node);
        let deadline = link.number("PEXPIRETIME key");
        assert_eq!(deadline > 4_000_000_000_000, is_moved);
        link.check(&[("HPEXPIRETIME h FIELDS 1 a", &format!("[{deadline}]"))]);
    }
}
