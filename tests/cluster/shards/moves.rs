//! Hash slots move while the shards serve.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use serde_json::json;

use super::rig::{
    accepted, add, at_rest, column, fill, places, plan, post, rebalance, rebalance_slowly, remove, scan_from,
    shards, try_add,
};
use crate::harness::cluster::one_history;
use crate::harness::events::Events;
use crate::harness::eventually;
use crate::harness::http::Connection;
use crate::harness::link::Link;
use crate::harness::replies::words;
use crate::harness::stop::SetOnDrop;

fn version(address: SocketAddr, key: &str) -> u64 {
    let path = format!("/v1/kv/{}", key.replace('{', "%7B").replace('}', "%7D"));
    let response = Connection::open(address).send("GET", &path, &[], b"");
    response.header("kvorum-version").and_then(|version| version.parse().ok()).expect("a version")
}

/// Goal: keys of every type keep value, version and deadline, in every database. A blocked client follows its key, a
/// watch ends, a scan starts again, and the source frees its memory.
#[test]
fn keys_arrive_as_they_were() {
    let places = [places(1), places(1)];
    let [mut first, mut second] = [places[0].start(0), places[1].start(0)];
    let [mut link, mut blocked] = [(); 2].map(|()| Link::to_node(&mut first));
    fill(&mut link, 2_000, 8);
    let elements = words(30_000, |n| format!("element-{n:040}"));
    link.check(&[(&format!("RPUSH {{a}}list {elements}"), "30000"), ("SET {a}lock me PX 600000", "OK")]);
    link.check(&[("HSET {a}hash f v", "1"), ("ZADD {a}zset 2 m", "1"), ("XADD {a}stream 1-1 f v", "1-1")]);
    link.check(&[
        ("XGROUP CREATE {a}stream g 0", "OK"),
        ("MSET {a}x 1 {b}x 1", "OK"),
        ("COPY {a}hash {a}hash DB 5", "1"),
    ]);
    let (lock, cursor) =
        (version(first.address(), "{a}lock"), link.call("SCAN 0 COUNT 1500")[1..5].to_owned());
    let mut watch = Events::open(first.address(), "/v1/watch?prefix=", &[]).expect("a watch");
    blocked.begin(&["BLPOP {a}queue 0"]);
    link.wait_for_blocked(1);

    assert_eq!(
        add(&first, &places[1]),
        json!({ "shard": 1, "readmitted": false, "cross_slot_requests": 1, "suggested_rules": [{ "database": 0, "mode": "together" }] })
    );
    let plan = accepted(&post(&second, "/v1/shards/rebalance", &json!({ "dry_run": true })));
    assert_eq!(
        (&plan["moves"][0]["last"], column(&shards(&first), "slots")),
        (&json!(16_383), vec![16_384, 0])
    );
    let all = rebalance(&second);
    let bytes = column(&all, "bytes");
    first.wait_for_gauge("kvorum_store_bytes", bytes[0] as f64);
    assert_eq!(column(&all, "keys").iter().sum::<u64>(), 2_008);

    let ended = std::iter::from_fn(|| watch.next()).find(|event| event.name != "progress").expect("an error");
    assert_eq!(ended.data["code"], "compacted", "a move has no events");
    first.get(&format!("/v1/kv?cursor={cursor}")).problem(409, "conflict");
    assert_eq!(scan_from(&mut link, cursor).into_iter().collect::<BTreeSet<_>>().len(), 2_007);
    let mut there = Link::to_node(&mut second);
    there.check(&[("RPUSH {a}queue job", "1"), ("LRANGE {a}list 0 -1", &format!("[{elements}]"))]);
    assert_eq!(blocked.text(), "[{a}queue job]");
    there.check(&[
        ("HGETALL {a}hash", "[f v]"),
        ("ZSCORE {a}zset m", "2"),
        ("SELECT 5", "OK"),
        ("HLEN {a}hash", "1"),
    ]);
    link.check(&[("XREADGROUP GROUP g c STREAMS {a}stream >", "[[{a}stream [[1-1 [f v]]]]]")]);
    assert!((500_000..=600_000).contains(&link.number("PTTL {a}lock")));
    assert_eq!(version(second.address(), "{a}lock"), lock);
    link.check(&[("SET {a}lock you", "OK")]);
    assert!(version(second.address(), "{a}lock") > lock);

    assert_eq!(column(&remove(&first, 1), "keys"), [2_008]);
    link.check(&[("MSET {a}x 2 {b}x 2", "OK"), ("LLEN {a}list", "30000"), ("DBSIZE", "2007")]);
    second.wait_for_gauge("kvorum_keys", 0.0);
    assert_eq!(add(&first, &places[1])["shard"], 1, "a removed shard can come back");
}

/// Goal: from one shard to three and then two under load, no request fails, no acknowledged write is lost, no deleted
/// key comes back, and no version falls.
#[test]
fn no_request_notices_a_move() {
    let places = [places(3), places(1), places(1)];
    let mut nodes = places[0].start_all();
    nodes.extend([places[1].start(0), places[2].start(0)]);
    let addresses: Vec<_> =
        nodes.iter_mut().take(3).map(|node| (node.redis_address(), node.address())).collect();
    let mut link = Link::to_node(&mut nodes[0]);
    fill(&mut link, 5_000, 100);
    let is_over = AtomicBool::new(false);
    let work = |client: usize| {
        let (redis, http) = addresses[client];
        let (mut link, mut rounds, mut last) = (Link::to_address(redis), 0, 0);
        while rounds < 5 || !is_over.load(Relaxed) {
            rounds += 1;
            let lines = |n| {
                let key = format!("{client}:{n}");
                let toggle = if rounds % 2 == 1 {
                    format!("SET t:{key} x NX PX 600000")
                } else {
                    format!("DEL t:{key}")
                };
                [format!("INCR n:{key}"), format!("RPUSH q:{key} {rounds}"), toggle]
            };
            let toggled = if rounds % 2 == 1 { "OK" } else { "1" };
            let expected: Vec<_> =
                (0..10).flat_map(|_| [rounds.to_string(), rounds.to_string(), toggled.into()]).collect();
            assert_eq!(link.calls(&(0..10).flat_map(lines).collect::<Vec<_>>()), expected);
            let now = version(http, &format!("n:{client}:0"));
            assert!(now > std::mem::replace(&mut last, now), "a version has fallen");
        }
    };
    std::thread::scope(|scope| {
        let _stop = SetOnDrop(&is_over);
        (0..3).for_each(|client| _ = scope.spawn(move || work(client)));
        places[1..].iter().for_each(|shard| _ = add(&nodes[1], shard));
        let bytes = column(&rebalance(&nodes[3]), "bytes");
        assert!(
            bytes.iter().max().expect("three") * 100 < bytes.iter().min().expect("three") * 125,
            "{bytes:?}"
        );
        assert_eq!(column(&remove(&nodes[4], 1), "id"), [0, 2]);
    });
    assert_eq!(scan_from(&mut link, "0".into()).iter().filter(|key| key.starts_with("key:")).count(), 5_000);
    one_history(&nodes[..3]);
}

/// Goal: keys that are on their way are not seen twice, a flush removes them too, and a cancelled move leaves nothing.
#[test]
fn a_flush_or_a_cancel_aborts_a_move() {
    let places = [places(1), places(1)];
    let [mut first, second] = [places[0].start(0), places[1].start(0)];
    let mut link = Link::to_node(&mut first);
    fill(&mut link, 4_000, 2_000);
    add(&first, &places[1]);
    rebalance_slowly(&first);
    assert_eq!((link.number("DBSIZE"), scan_from(&mut link, "0".into()).len()), (4_000, 4_000));
    post(&first, "/v1/shards/rebalance", &json!({})).problem(409, "conflict");
    accepted(&second.send("DELETE", "/v1/shards/moves", &[], b""));
    let all = at_rest(&first);
    assert_eq!(
        (&all["failure"], column(&all, "slots")),
        (&json!("the moves were cancelled"), vec![16_384, 0])
    );
    second.wait_for_gauge("kvorum_keys", 0.0);

    rebalance_slowly(&first);
    link.check(&[("FLUSHALL", "OK")]);
    let all = at_rest(&first);
    assert!(column(&all, "slots")[1] > 0 && column(&all, "keys") == [0, 0], "{all}");
}

/// Goal: a cluster that cannot be a shard is rejected with the reason, and so is a removal whose keys would not fit.
#[test]
fn unsuitable_changes_are_rejected() {
    let secret = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&secret, "another-secret-of-sufficient-length\n").expect("it is writable");
    let places = [
        places(1).with("store.max_keys", "1500").with("store.eviction", "lru"),
        places(1),
        places(1).with("cluster.secret_file", secret.path().to_str().expect("text")),
    ];
    let [mut first, second, _other_secret] = places.each_ref().map(|shard| shard.start(0));
    assert_eq!(second.put("/v1/kv/key", b"value").status, 201);
    for (shard, reason) in [(0, "member of shard 0"), (1, "has 1 keys"), (2, "another cluster secret")] {
        let rejected = try_add(&first, &places[shard]).problem(409, "conflict");
        assert!(rejected["detail"].as_str().is_some_and(|detail| detail.contains(reason)), "{rejected}");
    }
    assert_eq!(second.send("DELETE", "/v1/kv/key", &[], b"").status, 204);
    add(&first, &places[1]);
    rebalance(&first);
    fill(&mut Link::to_node(&mut first), 2_000, 1);
    let rejected = post(&first, "/v1/shards/remove", &json!({ "shard": 1 })).problem(409, "conflict");
    assert!(rejected["detail"].to_string().contains("would hold 2000 keys"), "{rejected}");
    assert_eq!(shards(&first)["shards"][1]["state"], "ok");
    post(&first, "/v1/shards/remove", &json!({ "shard": 0 })).problem(409, "conflict");
}

/// Goal: the second key waits 8 s for the rate limit, and its time to live runs on meanwhile. So does that of a field.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_slow_move_keeps_deadlines() {
    let places = [places(1), places(1)];
    let [mut first, _second] = [places[0].start(0), places[1].start(0)];
    let mut link = Link::to_node(&mut first);
    let value = "v".repeat(500 << 10);
    link.check(&[
        (&format!("SET {{a}}1 {value} EX 3600"), "OK"),
        (&format!("SET {{a}}2 {value} EX 3600"), "OK"),
        ("HSET {a}3 stays 1", "1"),
        ("HSETEX {a}3 EX 3600 FIELDS 1 goes 1", "1"),
    ]);
    let lines = ["PEXPIRETIME {a}1", "PEXPIRETIME {a}2", "HPEXPIRETIME {a}3 FIELDS 1 goes"];
    let mut deadlines =
        || lines.map(|line| link.call(line).trim_matches(['[', ']']).parse::<i64>().expect("a time"));
    let before = deadlines();
    add(&first, &places[1]);
    plan(&first, "/v1/shards/rebalance", &json!({ "rate_bytes": 64 << 10 }));
    assert_eq!(at_rest(&first)["failure"], serde_json::Value::Null);
    eventually("all keys have moved", || (column(&shards(&first), "keys") == [0, 3]).then_some(()));
    let after = deadlines();
    assert!(
        before.iter().zip(after).all(|(before, after)| (after - before).abs() < 5_000),
        "{before:?} {after:?}"
    );
}
