//! Any node serves any key.

use std::collections::BTreeSet;

use rustix::process::Signal;
use serde_json::json;

use super::rig::{HIGH, LOW, accepted, column, fill, pair, post, scan_from, shards};
use crate::harness::events::Events;
use crate::harness::link::Link;
use crate::harness::replies::words;

/// Goal: pipelines keep their order, commands on many keys fan out, and commands on all keys cover all shards.
#[test]
fn commands_reach_the_shards_of_their_keys() {
    let (_places, mut nodes) = pair();
    let [mut first, mut second] = nodes.each_mut().map(Link::to_node);
    fill(&mut second, 1_000, 1);
    let keys = column(&shards(&nodes[1]), "keys");
    assert!(keys.iter().all(|keys| *keys > 400) && keys.iter().sum::<u64>() == 1_000, "{keys:?}");
    for link in [&mut first, &mut second] {
        let lines: Vec<_> = (0..50)
            .flat_map(|n| [format!("GET key:{n}"), format!("RPUSH list:{n} a b"), format!("LPOP list:{n} 2")])
            .collect();
        let expected: Vec<_> = (0..50).flat_map(|n| [n.to_string(), "2".into(), "[a b]".into()]).collect();
        assert_eq!(link.calls(&lines), expected);
        let many = words(20, |n| format!("key:{n}"));
        link.check(&[
            (&format!("MGET none {many}"), &format!("[nil {}]", words(20, |n| n.to_string()))),
            (&format!("EXISTS {many} none key:0"), "21"),
            ("DBSIZE", "1000"),
        ]);
        assert_eq!(scan_from(link, "0".into()).into_iter().collect::<BTreeSet<_>>().len(), 1_000);
        assert_eq!(link.call("KEYS key:99*").split(' ').count(), 11);
        assert!(link.call("RANDOMKEY").starts_with("key:"));
    }
    first.check(&[(&format!("DEL {}", words(20, |n| format!("key:{n}"))), "20"), ("SELECT 3", "OK")]);
    assert_eq!(first.calls(&["SET {a}x 1", "GET {a}x", "SET {b}x 2", "GET {b}x"]), ["OK", "1", "OK", "2"]);
    assert_eq!(first.calls(&["SET {a}x 3", "GET {a}x", "DBSIZE"]), ["OK", "3", "2"]);
    second.check(&[("DBSIZE", "980"), ("FLUSHDB", "OK"), ("DBSIZE", "0")]);
    first.check(&[("DBSIZE", "2"), ("FLUSHALL", "OK"), ("DBSIZE", "0")]);
}

/// Goal: an atomic request needs one hash slot, even within one shard, and otherwise changes nothing.
#[test]
fn atomic_requests_keep_to_one_hash_slot() {
    let (_places, mut nodes) = pair();
    let mut link = Link::to_node(&mut nodes[0]);
    // `{b}` and `{c}` both belong to shard 0.
    for other in [HIGH, "{c}"] {
        link.check(&[(&format!("MSET {LOW}1 x {other}1 x"), "-CROSSSLOT"), ("MULTI", "OK")]);
        link.check(&[
            ("SET {b}1 x", "QUEUED"),
            (&format!("SET {other}1 x"), "QUEUED"),
            ("EXEC", "-CROSSSLOT"),
        ]);
        let script = format!("redis.call('set', KEYS[1], 'x') return redis.pcall('set', '{other}1', 'x')");
        assert!(link.eval(&script, "1 {b}1").starts_with("-CROSSSLOT"));
        let set = |key: &str| json!({ "op": "set", "key": key, "value": "x" });
        let batch = json!({ "steps": [set("{b}1"), set(&format!("{other}1"))] });
        post(&nodes[1], "/v1/batch", &batch).problem(400, "cross-slot");
    }
    assert!(link.eval("return redis.call('flushall')", "0").starts_with("-CROSSSLOT"));
    let mixed =
        link.calls(&["SET {a}1 1", "RENAME {a}1 {b}1", "MSET {a}2 2 {a}3 3", "BLPOP {a}q {b}q 1", "DBSIZE"]);
    assert_eq!(
        mixed.iter().map(|reply| &reply[..2.min(reply.len())]).collect::<Vec<_>>(),
        ["OK", "-C", "OK", "-C", "3"]
    );

    link.check(&[("WATCH {a}1", "OK"), ("MULTI", "OK"), ("INCR {a}1", "QUEUED"), ("RPUSH {a}q x", "QUEUED")]);
    link.check(&[("EXEC", "[2 1]"), ("WATCH {a}1", "OK"), ("INCR {a}1", "3"), ("MULTI", "OK")]);
    link.check(&[("INCR {a}1", "QUEUED"), ("EXEC", "nil")]);
    let sha = link.load("return redis.call('get', KEYS[1])");
    link.check(&[(&format!("EVALSHA {sha} 1 {HIGH}1"), "3"), (&format!("SCRIPT EXISTS {sha} 00"), "[1 0]")]);
    assert_eq!(link.eval("return redis.call('incr', '{a}1')", "0"), "4", "a script finds its undeclared key");
}

/// Goal: HTTP serves the keys of another shard, with their versions and the reason why they are gone.
#[test]
fn http_serves_the_keys_of_other_shards() {
    let (_places, [first, second]) = pair();
    let path = "/v1/kv/%7Ba%7Dkey";
    assert_eq!(first.put(&format!("{path}?ttl_ms=600000"), b"value").status, 201);
    let (here, there) = (second.get(path), first.get(path));
    assert_eq!((&there.body, there.header("etag")), (&here.body, here.header("etag")));
    first.send("PUT", path, &[("If-Match", "\"99\"")], b"other").problem(412, "precondition-failed");
    assert_eq!(first.put("/v1/kv/%7Bb%7Dkey", b"value").status, 201);
    let page = accepted(&first.get("/v1/kv"));
    let next =
        accepted(&second.get(&format!("/v1/kv?cursor={}", page["cursor"].to_string().trim_matches('"'))));
    assert_eq!((&page["items"][0]["key"], &next["items"][0]["key"]), (&json!("{b}key"), &json!("{a}key")));
    assert_eq!(first.send("DELETE", path, &[], b"").status, 204);
    assert_eq!(first.get(path).problem(404, "not-found")["gone"]["reason"], "deleted");
    assert_eq!(accepted(&second.send("DELETE", "/v1/kv?confirm=all", &[], b""))["keys"], 1);
}

/// Goal: the page that deletes by prefix counts and deletes on all shards, and leaves other keys alone.
#[test]
fn a_prefix_is_deleted_on_all_shards() {
    let (_places, mut nodes) = pair();
    let mut link = Link::to_node(&mut nodes[1]);
    fill(&mut link, 2_000, 1);
    let path = "/keys/clear?prefix=key:1";
    assert!(String::from_utf8_lossy(&nodes[1].get(path).body).contains("Delete 1,111 keys"));
    let form = [("Content-Type", "application/x-www-form-urlencoded"), ("Accept", "text/html")];
    assert!(
        String::from_utf8_lossy(&nodes[1].send("POST", path, &form, b"").body).contains("1,111 keys deleted")
    );
    link.check(&[("KEYS key:1*", "[]"), ("DBSIZE", "889")]);
}

/// Goal: subscribers, tracking clients, blocked clients and watchers get the events of the other shard.
#[test]
fn events_cross_shards() {
    let (_places, mut nodes) = pair();
    let [mut subscriber, mut tracker, mut blocked] = [(); 3].map(|()| Link::to_node(&mut nodes[0]));
    let mut writer = Link::to_node(&mut nodes[1]);
    writer.check(&[("PUBLISH {a}news early", "0"), ("CONFIG SET notify-keyspace-events El", "OK")]);
    subscriber.check(&[
        ("SUBSCRIBE {a}news", "[subscribe {a}news 1]"),
        ("PSUBSCRIBE __key*push", "[psubscribe __key*push 2]"),
    ]);
    writer.check(&[("PUBLISH {a}news late", "1"), ("PUBSUB NUMSUB {a}news", "[{a}news 1]")]);
    assert_eq!(subscriber.text(), "[message {a}news late]");

    tracker.call("HELLO 3");
    tracker.check(&[("CLIENT TRACKING ON", "OK"), ("GET {a}cached", "nil")]);
    let mut watch = Events::open(nodes[0].address(), "/v1/watch?prefix=", &[]).expect("a watch");
    let start = watch.next().and_then(|acknowledgement| acknowledgement.id).expect("a position");
    blocked.begin(&["BLPOP {a}queue 0"]);
    Link::to_node(&mut nodes[0]).wait_for_blocked(1);
    writer.check(&[("SET {a}cached 1", "OK"), ("SET {b}near 1", "OK"), ("RPUSH {a}queue job", "1")]);
    assert_eq!(tracker.text(), ">[invalidate [{a}cached]]");
    assert_eq!(blocked.text(), "[{a}queue job]");
    assert_eq!(subscriber.text(), "[pmessage __key*push __keyevent@0__:rpush {a}queue]");

    let resumed =
        Events::open(nodes[1].address(), &format!("/v1/watch?prefix=&after={start}"), &[]).expect("a watch");
    for mut watch in [watch, resumed] {
        let events = std::iter::from_fn(|| watch.next()).filter(|event| event.name != "progress").take(4);
        let mut keys: Vec<_> =
            events.map(|event| event.data["key"].as_str().expect("a key").to_owned()).collect();
        keys.sort();
        assert_eq!(keys, ["{a}cached", "{a}queue", "{a}queue", "{b}near"]);
    }
}

/// Goal: workers share a queue evenly with those at the nodes of its own shard.
#[test]
fn workers_of_all_shards_share_a_queue() {
    let (_places, mut nodes) = pair();
    let counts =
        crate::engine::blocking::shares(&mut nodes, &[0, 0, 1], ("BRPOP {a}q 0", "LPUSH {a}q job"), 30);
    assert_eq!(counts.iter().sum::<usize>(), 30);
    assert!(counts.iter().all(|count| (5..=20).contains(count)), "{counts:?}");
}

/// Goal: the shard of a queue holds the pops of another shard's node, and a move of the queue waits for them.
#[test]
fn pops_are_redelivered_across_shards_and_moves() {
    use crate::engine::redelivery::{stalled_worker, switch_on, wait_for_held, wait_for_return};

    let (_places, mut nodes) = pair();
    switch_on(&mut nodes);
    let mut link = Link::to_node(&mut nodes[0]);
    link.check(&[("RPUSH {a}small job", "1"), ("BLPOP {a}small 0", "[{a}small job]")]);
    wait_for_held(&mut nodes[1], 0);
    link.check(&[("EXISTS {a}small", "0")]);

    let worker = stalled_worker(&mut nodes[0], "{a}q");
    wait_for_held(&mut nodes[1], 1);
    super::rig::plan(&nodes[0], "/v1/shards/remove", &serde_json::json!({ "shard": 1 }));
    // Longer than the lease, which the worker's node renews, and than the move would take.
    link.check(&[("BLPOP {b}idle 7", "nil"), ("LLEN {a}q", "1")]);
    drop(worker);
    super::rig::at_rest(&nodes[0]);
    assert_eq!(Link::to_node(&mut nodes[1]).info("clients", "held_pops"), 0);
    wait_for_return(&mut nodes[0], "{a}q");
}

/// Goal: connections whose commands share requests get their own replies, in their own database and protocol. Large
/// replies cut such a request short, and no write runs twice because of that.
#[test]
fn connections_share_requests_to_another_shard() {
    let (_places, mut nodes) = pair();
    let mut links: Vec<_> = (0..24).map(|_| Link::to_node(&mut nodes[0])).collect();
    let large = "x".repeat(100_000);
    links[0].check(&[(&format!("SET {HIGH}large {large}"), "OK")]);
    for (n, link) in links.iter_mut().enumerate() {
        link.call(&format!("HELLO {}", 2 + n % 2));
        link.check(&[(&format!("SELECT {}", n % 3), "OK")]);
    }
    for round in 1..=20 {
        // The node finds all pipelines at once when it continues.
        nodes[0].signal(Signal::STOP);
        for (n, link) in links.iter_mut().enumerate() {
            let read = if round % 2 == 0 { "GET {a}large" } else { "GET {a}none" };
            link.begin(&[&format!("INCRBY {HIGH}{n} {n}"), read, &format!("HINCRBY {HIGH}h{n} f 1")]);
        }
        nodes[0].signal(Signal::CONT);
        for (n, link) in links.iter_mut().enumerate() {
            assert_eq!(link.text(), (round * n).to_string());
            match (round % 2, n % 3, n % 2) {
                (0, 0, _) => assert!(link.text() == large),
                (.., 0) => assert_eq!(link.reply(), b"$-1\r\n"),
                _ => assert_eq!(link.reply(), b"_\r\n"),
            }
            assert_eq!(link.text(), round.to_string());
        }
    }
}

/// Goal: a long reply is whole and in its place, whichever shard holds the key and whatever follows it.
#[test]
fn long_replies_come_from_both_shards() {
    let (_places, [mut first, _second]) = pair();
    let mut link = Link::to_node(&mut first);
    let elements = words(3_000, |n| format!("{n:0100}"));
    link.check(&[
        (&format!("RPUSH {{a}}q {elements}"), "3000"),
        (&format!("RPUSH {{b}}q {elements}"), "3000"),
    ]);
    let (reads, whole) = (["LRANGE {a}q 0 -1", "LRANGE {b}q 0 -1"], format!("[{elements}]"));
    reads.iter().for_each(|read| link.check(&[(read, &whole)]));
    let replies = link.calls(&[reads[1], reads[0], "LLEN {b}q", reads[1]]);
    assert!(replies == [&whole[..], &whole, "3000", &whole]);
}
