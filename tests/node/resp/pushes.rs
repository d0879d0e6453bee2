//! Subscribers and tracking clients of one node: their limits, and the pushes that no command causes.

use crate::harness::eventually;
use crate::harness::layout::{Layout, alone, layouts};
use crate::harness::link::Link;

/// Goal: a subscriber that does not read is closed, and costs the others no message.
#[test]
fn a_slow_subscriber_is_disconnected() {
    let (_directory, mut node) = alone(&[("resp.send_timeout_ms", "600000")]);
    let mut publisher = Link::to_node(&mut node);
    let [mut slow, mut quick] = [(); 2].map(|()| Link::to_node(&mut node));
    slow.check(&[("SUBSCRIBE c", "[subscribe c 1]")]);
    quick.check(&[("SUBSCRIBE c", "[subscribe c 1]")]);
    let payload = "x".repeat(1 << 20);
    for n in 0..64 {
        publisher.number(&format!("PUBLISH c {n}{payload}"));
        assert!(quick.text() == format!("[message c {n}{payload}]"), "message {n}");
    }
    assert!(slow.rest().len() < 32 << 20, "its backlog was dropped");
    eventually("it is not counted", || (publisher.call("PUBSUB NUMSUB c") == "[c 1]").then_some(()));
    assert_eq!(node.metric("kvorum_slow_subscribers_total"), 1.0);
    node.wait_for_gauge("kvorum_subscribers", 1.0);
}

/// Goal: a transaction costs a tracking client one push for each key and one for its flushes, however often it repeats them.
#[test]
fn a_transaction_repeats_no_invalidation() {
    for mut node in layouts(&[]).except(Layout::Shards, "a transaction cannot flush two shards") {
        let [mut writer, mut cache] = [(); 2].map(|()| Link::to_node(&mut node));
        cache.call("HELLO 3");
        cache.check(&[("CLIENT TRACKING ON BCAST", "OK")]);
        writer.calls(&[&["MULTI"][..], &["SET a 1", "FLUSHDB"].repeat(300), &["EXEC"]].concat());
        writer.check(&[("SET b 1", "OK")]);
        let pushes = [(); 3].map(|()| cache.text());
        assert_eq!(pushes, [">[invalidate [a]]", ">[invalidate nil]", ">[invalidate [b]]"]);
    }
}

/// Goal: expiry, eviction and writes over HTTP notify and invalidate too, also while the client is blocked.
#[test]
fn changes_without_a_redis_command_are_pushed() {
    for mut node in layouts(&[("store.max_keys", "1"), ("store.eviction", "lru")]) {
        let mut link = Link::to_node(&mut node);
        link.check(&[
            ("CONFIG SET notify-keyspace-events EA", "OK"),
            ("CONFIG SET notify-keyspace-events Em", "-ERR"),
        ]);
        let [mut subscriber, mut cache] = [(); 2].map(|()| Link::to_node(&mut node));
        subscriber.call("PSUBSCRIBE __keyevent@0__:*");
        cache.call("HELLO 3");
        cache.check(&[("CLIENT TRACKING ON", "OK"), ("GET a", "nil")]);
        cache.begin(&["BLPOP never 0"]);
        link.wait_for_blocked(1);
        assert!(node.put("/v1/kv/a", b"1").status < 300);
        assert_eq!(cache.text(), ">[invalidate [a]]");
        link.check(&[("SET b 1 PX 50", "OK")]);
        for event in ["set a", "evicted a", "set b", "expire b", "expired b"] {
            assert_eq!(subscriber.text(), format!("[pmessage __keyevent@0__:* __keyevent@0__:{event}]"));
        }
        node.wait_for_gauge("kvorum_blocked_clients", 1.0);
    }
}

/// Goal: a client of RESP2 gets its invalidations on a second connection, and an idle subscriber stays connected.
#[test]
fn invalidations_are_redirected() {
    for mut node in layouts(&[("resp.idle_timeout_ms", "1000")]) {
        let mut receiver = Link::to_node(&mut node);
        let id = receiver.call("CLIENT ID");
        receiver.call("SUBSCRIBE __redis__:invalidate");
        let mut cache = Link::to_node(&mut node);
        cache.check(&[
            (&format!("CLIENT TRACKING ON REDIRECT {id}"), "OK"),
            ("CLIENT GETREDIR", &id),
            ("GET a", "nil"),
        ]);
        let mut idle = Link::to_node(&mut node);
        idle.check(&[("PING", "PONG")]);
        assert!(idle.rest().is_empty());
        Link::to_node(&mut node).check(&[("SET a 1", "OK")]);
        assert_eq!(receiver.text(), "[message __redis__:invalidate [a]]");
        // Shards have no common order: an earlier flush of the node's own shard could arrive first, and cover the key.
        Link::to_node(&mut node).check(&[("FLUSHDB", "OK")]);
        assert_eq!(receiver.text(), "[message __redis__:invalidate nil]");
        cache.check(&[("GET a", "nil")]);
    }
}

#[test]
fn names_and_counts_have_limits() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        let long = "c".repeat(65_600);
        link.check(&[
            (&format!("PUBLISH {long} m"), "-ERR a channel may have at most 65599 bytes"),
            (&format!("SUBSCRIBE {long}"), "-ERR a channel may have at most 65599 bytes"),
            (&format!("PSUBSCRIBE {}", &long[..4_161]), "-ERR a pattern may have at most 4160 bytes"),
            (&format!("PSUBSCRIBE{}", " p".repeat(10_001)), "-ERR a connection may have at most 10000"),
            ("GET a", "nil"),
        ]);
        assert!(
            link.load(&" ".repeat((1 << 20) + 1)).starts_with("-ERR a script may have at most 1048576 bytes")
        );
    }
}

/// Goal: a key is tracked before it is read, so no write can fall between the two. A script holds the read back.
#[test]
fn a_key_is_tracked_before_its_read() {
    for mut node in layouts(&[("scripts.max_time_ms", "20000")]) {
        let mut admin = Link::to_node(&mut node);
        let mut cache = Link::to_node(&mut node);
        cache.call("HELLO 3");
        cache.check(&[("CLIENT TRACKING ON", "OK")]);
        cache.begin(&["EVAL repeat\tuntil(false) 0", "GET k"]);
        eventually("the key is tracked", || (admin.info("stats", "tracking_total_keys") == 1).then_some(()));
        eventually("the script still runs", || (admin.call("SCRIPT KILL") == "OK").then_some(()));
        assert!(cache.text().starts_with("-ERR"));
        assert_eq!(cache.text(), "nil");
        admin.check(&[("SET k 1", "OK")]);
        assert_eq!(cache.text(), ">[invalidate [k]]");
    }
}
