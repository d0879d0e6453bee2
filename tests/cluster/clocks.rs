//! Absolute times after the wall clocks of a running cluster were corrected.

use std::path::PathBuf;
use std::thread::JoinHandle;

use kvorum::platform::clock::{Clock, SystemClock};
use serde_json::json;

use crate::harness::cluster::{Cluster, leader_of, serves, settled};
use crate::harness::events::Events;
use crate::harness::link::Link;
use crate::harness::require::require_faketime;
use crate::harness::shards::{accepted, add, places, post, rebalance};
use crate::harness::{Ended, Node, eventually, program};

const HOUR_MS: i64 = 3_600_000;

/// The seconds by which a clock is wrong at the start.
const ERRORS: [i64; 2] = [-28_800, 28_800];

/// A cluster whose nodes have clocks of their own.
struct Machines {
    places: Cluster,
    library: String,
}

impl Machines {
    fn new(nodes: usize, error_s: i64) -> Option<Machines> {
        let machines = Machines { places: places(nodes), library: require_faketime()? };
        (0..nodes).for_each(|n| machines.set_error(n, error_s));
        Some(machines)
    }

    fn clock(&self, n: usize) -> PathBuf {
        self.places.directory_of(&format!("clock{n}"))
    }

    /// Renames the file, because a node would take an empty one for a right clock.
    fn set_error(&self, n: usize, seconds: i64) {
        let draft = self.places.directory_of("draft");
        std::fs::write(&draft, format!("{seconds:+}s")).unwrap();
        std::fs::rename(draft, self.clock(n)).unwrap();
    }

    fn begin(&self, n: usize) -> JoinHandle<Result<Node, Ended>> {
        let clock = self.clock(n).display().to_string();
        let variables = [
            ("LD_PRELOAD", self.library.as_str()),
            ("FAKETIME_TIMESTAMP_FILE", clock.as_str()),
            ("FAKETIME_NO_CACHE", "1"),
            ("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
        ];
        self.places.try_begin_with(n, &variables)
    }

    fn start(&self, n: usize) -> Node {
        self.begin(n).join().unwrap().expect("it starts")
    }

    fn start_three(&self) -> Vec<Node> {
        let nodes = [0, 1, 2].map(|n| self.begin(n)).map(|node| node.join().unwrap().expect("it starts"));
        settled(&nodes[0], 3, 3);
        nodes.into()
    }

    /// A node that has started with a wrong clock, which is right now. It has taken a lock for an hour before.
    fn corrected(error_s: i64) -> Option<(Machines, Node)> {
        let machines = Machines::new(1, error_s)?;
        let mut node = machines.start(0);
        Link::to_node(&mut node).check(&[("SET {a}lock me EX 3600", "OK")]);
        machines.set_error(0, 0);
        wait_for_offset(&node, -error_s);
        Some((machines, node))
    }
}

fn now() -> i64 {
    SystemClock.wall().0 as i64
}

fn let_pass(millis: i64) {
    let end = now() + millis;
    eventually("time passes", || (now() >= end).then_some(()));
}

fn wait_for_offset(node: &Node, seconds: i64) {
    eventually("the node has the offset", || {
        let offset_ms = node.get("/v1/stats").json()["raft"]["voters_clock_offset_ms"].as_i64()?;
        (offset_ms.abs_diff(seconds * 1_000) <= 2_000).then_some(())
    });
}

/// The margin is for a busy machine. A missing conversion is off by hours.
#[track_caller]
fn assert_near(found_ms: i64, expected_ms: i64, what: &str) {
    assert!(found_ms.abs_diff(expected_ms) < 120_000, "{what}: {found_ms}, not {expected_ms}");
}

/// The first number in a reply.
fn number(reply: &str) -> i64 {
    let digits = reply.split(|one: char| !one.is_ascii_digit()).find(|word| !word.is_empty());
    digits.and_then(|digits| digits.parse().ok()).unwrap_or_else(|| panic!("no number in {reply}"))
}

/// A whole second, an hour from now.
fn in_an_hour() -> i64 {
    (now() + HOUR_MS) / 1_000 * 1_000
}

fn check_deadlines(link: &mut Link) {
    let at = in_an_hour();
    let fill = |line: &str| line.replace("$ms", &at.to_string()).replace("$s", &(at / 1_000).to_string());
    for line in [
        "SET {a}k 1 PXAT $ms",
        "SET {a}k 1 EXAT $s",
        "SET {a}k 1 IFEQ 1 PXAT $ms",
        "MSETEX 1 {a}k 1 PXAT $ms",
        "GETEX {a}k PXAT $ms",
        "INCREX {a}k PXAT $ms",
        "PEXPIREAT {a}k $ms",
        "EXPIREAT {a}k $s",
        "PEXPIREAT {a}k $ms GT",
    ] {
        // The push makes the leader evaluate the transaction.
        for lines in [&["MULTI", &fill(line), "EXEC"][..], &["MULTI", &fill(line), "RPUSH {a}log 1", "EXEC"]]
        {
            link.check(&[("SET {a}k 1 EX 600", "OK")]);
            link.calls(lines);
            assert_eq!(link.number("PEXPIRETIME {a}k"), at, "{lines:?}");
            assert_near(link.number("PTTL {a}k"), HOUR_MS, line);
        }
    }
    link.check(&[(&fill("PEXPIREAT {a}k $ms GT"), "0"), ("EXPIRE {a}k 7200 LT", "0")]);
    assert_eq!(link.eval("return redis.call('pexpiretime', KEYS[1])", "1 {a}k"), at.to_string());
    let copy =
        "return redis.call('restore', KEYS[1], ARGV[1], redis.call('dump', KEYS[1]), 'REPLACE', 'ABSTTL')";
    assert_eq!(link.eval(copy, &format!("1 {{a}}k {}", at + 1)), "OK");
    assert_eq!(link.number("PEXPIRETIME {a}k"), at + 1);
    link.check(&[(&format!("PEXPIREAT {{a}}k {}", now() - 5_000), "1"), ("EXISTS {a}k", "0")]);
    for line in [
        "HPEXPIREAT {a}h $ms FIELDS 1 f",
        "HGETEX {a}h EXAT $s FIELDS 1 f",
        "HSETEX {a}h PXAT $ms FIELDS 1 f 1",
    ] {
        link.calls(&["HSETEX {a}h EX 600 FIELDS 1 f 1", &fill(line)]);
        assert_eq!(number(&link.call("HPEXPIRETIME {a}h FIELDS 1 f")), at, "{line}");
        assert_near(number(&link.call("HPTTL {a}h FIELDS 1 f")), HOUR_MS, line);
    }
}

fn check_times(link: &mut Link) {
    assert_near(number(&link.call("TIME")) * 1_000, now(), "TIME");
    assert_near(number(&link.eval("return redis.call('time')", "1 {a}k")) * 1_000, now(), "TIME in a script");
    link.call("DEL {a}s");
    let id = link.call("XADD {a}s * f v");
    assert_near(number(&id), now(), "a stream id");
    link.calls(&["XGROUP CREATE {a}s g 0", "XREADGROUP GROUP g c STREAMS {a}s >"]);
    let delivered = now() - HOUR_MS;
    link.call(&format!("XCLAIM {{a}}s g c 0 {id} TIME {delivered}"));
    assert_near(idle_ms(link), HOUR_MS, "the idle time");
    let report = link.call("XINFO STREAM {a}s FULL");
    assert!(report.contains(&format!("c {delivered} ")), "{report}");
    assert_near(number(report.split("seen-time").nth(1).unwrap()), now(), "seen-time");
}

fn idle_ms(link: &mut Link) -> i64 {
    number(link.call("XPENDING {a}s g - + 1").split(" c ").nth(1).unwrap())
}

fn check_http(node: &Node) {
    let (at, path) = (in_an_hour(), "/v1/kv/%7Ba%7Dweb");
    let mut events =
        eventually("a watch", || Events::open(node.address(), "/v1/watch?key=%7Ba%7Dweb", &[]).ok());
    let step = json!({ "op": "set", "key": "{a}web", "value": "v", "expires_at": at });
    accepted(&post(node, "/v1/batch", &json!({ "steps": [step] })));
    let countdown = node.get(&format!("{path}/ttl")).json();
    assert_eq!(countdown["expires_at"], at);
    assert_near(countdown["ttl_ms"].as_i64().unwrap(), HOUR_MS, "ttl_ms");
    let put = std::iter::from_fn(|| events.next()).find(|event| event.data["cause"] == "put").unwrap();
    assert_eq!(put.data["expires_at"], at);
    let step = json!({ "op": "expire", "key": "{a}web", "ttl_ms": HOUR_MS });
    let done = accepted(&post(node, "/v1/batch", &json!({ "steps": [step] })));
    assert_near(done["results"][0]["expires_at"].as_i64().unwrap(), at, "expires_at");
    node.send("DELETE", path, &[], b"");
    assert_near(node.get(path).json()["gone"]["at"].as_i64().unwrap(), now(), "the time of a removal");
}

fn check_all(node: &mut Node) {
    let mut link = Link::to_node(node);
    check_deadlines(&mut link);
    check_times(&mut link);
    check_http(node);
}

/// Goal: every absolute time is right, and a lock from before the correction keeps its TTL.
#[test]
fn absolute_times_follow_a_corrected_clock() {
    for error_s in ERRORS {
        let Some((_machines, mut node)) = Machines::corrected(error_s) else { return };
        check_all(&mut node);
        assert_near(Link::to_node(&mut node).number("PTTL {a}lock"), HOUR_MS, "the lock");
    }
}

#[test]
fn a_restart_after_a_correction_moves_no_deadline() {
    for error_s in ERRORS {
        let Some((machines, mut node)) = Machines::corrected(error_s) else { return };
        let at = in_an_hour();
        Link::to_node(&mut node).check(&[(&format!("SET k v PXAT {at}"), "OK")]);
        eventually("the offset is noted", || {
            machines.places.path(0).join("clock.json").exists().then_some(())
        });
        node.kill();
        let mut node = machines.start(0);
        let mut link = Link::to_node(&mut node);
        assert_eq!(link.number("PEXPIRETIME k"), at);
        assert_near(link.number("PTTL {a}lock"), HOUR_MS, "the lock");
        check_deadlines(&mut link);
    }
}

/// Goal: all nodes convert alike, through a change of leader, and whatever the clock of one of them shows.
#[test]
fn only_a_majority_of_clocks_counts() {
    let Some(machines) = Machines::new(3, ERRORS[0]) else { return };
    let mut nodes = machines.start_three();
    let leader = leader_of(&nodes);
    (0..3).filter(|n| *n != leader).for_each(|n| machines.set_error(n, 0));
    nodes.iter().for_each(|node| wait_for_offset(node, -ERRORS[0]));
    nodes.iter_mut().for_each(check_all);
    let at = in_an_hour();
    Link::to_node(&mut nodes[0]).check(&[(&format!("SET k v PXAT {at}"), "OK")]);

    nodes.remove(leader).kill();
    serves(&nodes, "after");
    // One of the two voters that are left.
    let wrong = usize::from(leader == 0);
    for error_s in [2 * ERRORS[0], ERRORS[1]] {
        machines.set_error(wrong, error_s);
        // The leader looks at the clocks once a second.
        let_pass(2_500);
        for node in &mut nodes {
            assert_eq!(Link::to_node(node).number("PEXPIRETIME k"), at);
            check_all(node);
        }
    }
}

/// Goal: the shard of the key converts its times, also for the clients of another one.
#[test]
fn each_shard_converts_by_its_own_offset() {
    let Some((_first, mut node)) = Machines::corrected(ERRORS[0]) else { return };
    let Some(second) = Machines::new(1, ERRORS[1]) else { return };
    let other = second.start(0);
    add(&node, &second.places);
    second.set_error(0, 0);
    wait_for_offset(&other, -ERRORS[1]);
    rebalance(&node);
    check_all(&mut node);
    assert_near(Link::to_node(&mut node).number("PTTL {a}lock"), HOUR_MS, "the lock that has moved");
}

/// Goal: a restore, an import and an export of the file keep a lock, whichever way the clock was wrong.
#[test]
fn a_backup_keeps_its_deadlines_after_a_corrected_clock() {
    for error_s in ERRORS {
        let Some((machines, node)) = Machines::corrected(error_s) else { return };
        let [backup, dump, restored] =
            ["the.backup", "keys.rdb", "restored"].map(|name| machines.places.directory_of(name));
        let [file, dump, directory] = [&backup, &dump, &restored].map(|path| path.to_str().unwrap());
        // The leader records the offset within a second.
        let_pass(2_500);
        assert!(node.client(&["backup", file]).status.success());
        let run = |arguments: &[&str]| {
            let done = program(arguments).output().unwrap();
            assert!(done.status.success(), "{done:?}");
            String::from_utf8(done.stdout).unwrap()
        };
        assert!(run(&["restore", file, "--data-dir", directory]).contains("revoked since works again"));
        let mut new = Node::start_with(&restored, &[("resp.listen", "127.0.0.1:0")]);
        assert_near(Link::to_node(&mut new).number("PTTL {a}lock"), HOUR_MS, "after a restore");

        run(&["export", dump, "--from", file]);
        for source in [file, dump] {
            let healthy = places(1);
            let mut target = healthy.start(0);
            run(&["import", source, "--url", &format!("redis://{}", target.redis_address())]);
            assert_near(Link::to_node(&mut target).number("PTTL {a}lock"), HOUR_MS, source);
        }
    }
}

/// Goal: payloads, exports and an undo carry the deadlines of keys and fields, and the idle times of streams.
#[test]
fn copies_keep_their_times() {
    let Some((machines, mut node)) = Machines::corrected(ERRORS[0]) else { return };
    let (healthy, mut link) = (places(1), Link::to_node(&mut node));
    let mut target = healthy.start(0);
    let mut copy = Link::to_node(&mut target);
    check_deadlines(&mut link);
    check_times(&mut link);
    link.check(&[("SETRANGE {a}long 20000000 x", "20000001"), ("EXPIRE {a}long 3600", "1")]);
    let check = |link: &mut Link| {
        assert_near(number(&link.call("HPTTL {a}h FIELDS 1 f")), HOUR_MS, "a field");
        assert_near(idle_ms(link), HOUR_MS, "the idle time");
    };
    for key in ["{a}h", "{a}s"] {
        let payload = link.ask(&["DUMP", key]);
        let start = payload.iter().position(|byte| *byte == b'\n').unwrap() + 1;
        let words = [&b"RESTORE"[..], key.as_bytes(), b"0", &payload[start..payload.len() - 2], b"REPLACE"];
        for link in [&mut link, &mut copy] {
            link.send(&[words.map(<[u8]>::to_vec).into()]);
            assert_eq!(link.text(), "OK");
        }
    }
    check(&mut link);
    check(&mut copy);

    let run = |arguments: &[&str]| {
        let done = program(arguments).output().unwrap();
        assert!(done.status.success(), "{done:?}");
    };
    let (directory, file) = (machines.places.path(0), healthy.directory_of("keys.rdb"));
    let [directory, file] = [directory, file].map(|path| path.display().to_string());
    copy.check(&[("FLUSHALL", "OK")]);
    run(&["export", &file, "--for", "redis", "--data-dir", &directory]);
    run(&["import", &file, "--url", &format!("redis://{}", target.redis_address())]);
    check(&mut copy);

    // The moment is to lie clearly between the last write and the flush.
    let_pass(3_000);
    link.check(&[("FLUSHALL", "OK")]);
    let moment = crate::harness::rfc3339(now() - 1_500);
    run(&["undo", "--at", &moment, "--yes", "--data-dir", &directory]);
    check(&mut link);
    assert_near(link.number("PTTL {a}long"), HOUR_MS, "a long string");
}
