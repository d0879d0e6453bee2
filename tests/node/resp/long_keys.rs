//! Keys above 4,096 bytes.

use serde_json::json;

use crate::harness::events::Events;
use crate::harness::layout::{alone, layouts};
use crate::harness::link::Link;
use crate::harness::shards;

fn longest(last: char) -> String {
    format!("{}{last}", "k".repeat(65_534))
}

#[test]
fn they_work_as_short_ones_do() {
    for mut node in layouts(&[]) {
        let [mut link, mut subscriber, mut worker] = [(); 3].map(|()| Link::to_node(&mut node));
        let [text, list] = ['t', 'l'].map(longest);
        link.check(&[("CONFIG SET notify-keyspace-events KA", "OK")]);
        subscriber.call(&format!("SUBSCRIBE __keyspace@0__:{text}"));
        let mut watch = Events::open(node.address(), "/v1/watch?prefix=kk", &[]).expect("a watch");
        link.check(&[(&format!("SET {text} rows EX 99"), "OK"), (&format!("GET {text}"), "rows")]);
        assert!(subscriber.text() == format!("[message __keyspace@0__:{text} set]"));
        let event = std::iter::from_fn(|| watch.next()).find(|event| event.data.get("key").is_some());
        assert!(event.expect("an event").data["key"] == text);

        let batch =
            json!({"steps": [{"op": "set", "key": text, "value": "new"}, {"op": "get", "key": text}]});
        assert_eq!(shards::post(&node, "/v1/batch", &batch).json()["results"][1]["value"], "new");
        worker.begin(&[format!("BLPOP {list} 0")]);
        link.check(&[(&format!("RPUSH {list} job"), "1")]);
        assert!(worker.text() == format!("[{list} job]"));
        assert_eq!(link.eval("return redis.call('del', KEYS[1])", &format!("1 {text}")), "1");
        assert!(link.call(&format!("WHY {text}")).contains("deleted"));
        link.check(&[(&format!("SET {text}x 1"), "-ERR the key has 65536 bytes; the maximum is 65535")]);
    }
}

#[test]
fn they_move_between_shards() {
    let (_places, [mut first, _second]) = shards::joined([1, 1].map(shards::places));
    let mut link = Link::to_node(&mut first);
    let keys = Vec::from_iter(('a'..='z').map(longest));
    keys.iter().for_each(|key| link.check(&[(&format!("HSET {key} field value"), "1")]));
    let all = shards::rebalance(&first);
    assert_eq!(all["moves"], json!([]));
    keys.iter().for_each(|key| link.check(&[(&format!("HGET {key} field"), "value")]));
    assert!(link.call("INFO keyspace").contains("db0:keys=1"), "about half have left");
}

#[test]
fn the_dashboard_opens_them() {
    let (_directory, mut node) = alone(&[]);
    Link::to_node(&mut node)
        .check(&[(&format!("MSET {} first-value {} second-value", longest('a'), longest('b')), "OK")]);
    let page =
        |path: &str| String::from_utf8(node.send("GET", path, &[("Accept", "text/html")], b"").body).unwrap();
    let list = page("/keys");
    let links = list
        .split("href=\"")
        .filter_map(|rest| rest.split('"').next())
        .filter(|link| link.contains("key_sha1="));
    let pages = Vec::from_iter(links.map(|link| page(&link.replace("&#38;", "&").replace("&amp;", "&"))));
    for value in ["first-value", "second-value"] {
        assert!(pages.iter().any(|page| page.contains(value)), "{value}");
    }
}
