//! The stream of the dashboard's live view.

use crate::harness::dashboard::LiveView;
use crate::harness::events::Events;
use crate::harness::layout::{alone, layouts};
use crate::harness::link::Link;

#[test]
fn each_removal_has_its_cause() {
    for mut node in layouts(&[("store.max_bytes", "64KiB"), ("store.eviction", "lru")]) {
        let mut link = Link::to_node(&mut node);
        let mut view = LiveView::open(&node, "prefix=a:", &[]);
        link.pipeline(&["SET other 1", "SADD a:<b> x", "DEL a:<b>", "SET a:ttl 1 PX 1"]);
        let rows = view.until("expired");
        assert_eq!(rows[..2], ["written a:<b> set", "deleted a:<b> set, a client deleted it"]);
        assert_eq!(rows.last().expect("a row"), "expired a:ttl string, its TTL ran out");
        for key in ["a:old", "b", "c"] {
            assert_eq!(link.ask(&["SET", key, &"x".repeat(40_000)]), b"+OK\r\n");
        }
        view.until("evicted a:old string, the store reached its limit");
        link.ask(&["FLUSHDB"]);
        view.until("cleared all keys a client deleted all keys of database 0");
    }
}

/// Goal: every event is shown or counted as skipped, and a stream resumes without a gap or says that it cannot.
#[test]
fn no_event_is_lost_in_silence() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        let mut view = LiveView::open(&node, "", &[]);
        link.ask(&["EVAL", "for n = 1, 1000 do redis.call('SET', 'k:' .. n, 1) end", "0"]);
        link.ask(&["SET", "last", "1"]);
        let rows = view.until("written last");
        let events = |row: &String| match row.strip_prefix("Skipped ") {
            Some(rest) => rest.split(' ').next().and_then(|number| number.parse().ok()).expect("a number"),
            None => 1,
        };
        assert!(rows.len() < 1_000, "{}", rows.len());
        assert_eq!(rows.iter().map(events).sum::<usize>(), 1_001);

        let after = format!("after={}", view.position);
        drop(view);
        link.ask(&["SET", "between", "1"]);
        assert_eq!(LiveView::open(&node, &after, &[]).until("between"), ["written between string"]);

        let (_other_directory, other) = alone(&[]);
        let mut events =
            Events::open(other.address(), &format!("/events/stream?{after}"), &[]).expect("a stream");
        let first = events.next().expect("a batch").data;
        assert!(first["rows"].as_str().is_some_and(|rows| rows.contains("Events may be missing")), "{first}");
    }
}

#[test]
fn messages_match_a_pattern_or_a_shard_channel() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        let (mut news, mut exact) =
            (LiveView::open(&node, "pattern=news.*", &[]), LiveView::open(&node, "pattern=orders", &[]));
        link.pipeline(&["PUBLISH sport goal", "PUBLISH news.a <script>\u{1}", "SPUBLISH orders 7"]);
        link.ask(&["PUBLISH", "news.b", &"x".repeat(2_048)]);
        let long = format!("news.b {}… 2.0 KiB", "x".repeat(500));
        assert_eq!(news.until("news.b"), [r"news.a <script>\x01", &long]);
        assert_eq!(exact.until("orders"), ["orders 7"]);
        let too_long = format!("/events?pattern={}", "x".repeat(5_000));
        assert_eq!(node.send("GET", &too_long, &[], b"").status, 400);
    }
}
