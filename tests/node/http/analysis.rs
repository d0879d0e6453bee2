//! Memory analysis through the API, and on the Memory page without scripts.

use serde_json::{Value, json};

use crate::harness::Node;
use crate::harness::layout::{Layout, alone, layouts};
use crate::watch::support::{put, run, set_all};

fn analysis(node: &Node, query: &str) -> Value {
    let response = node.get(&format!("/v1/analysis{query}"));
    assert_eq!(response.status, 200, "{response:?}");
    response.json()
}

/// The name and the number of keys of each entry of a list.
fn keys_by(analysis: &Value, list: &str, name: &str) -> Value {
    analysis[list]
        .as_array()
        .expect("a list")
        .iter()
        .map(|entry| json!([entry[name], entry["keys"]]))
        .collect()
}

/// Writes the keys that `name` makes of the numbers below `count`.
pub(super) fn fill(node: &Node, count: usize, name: impl Fn(usize) -> String) {
    let keys: Vec<_> = (0..count).map(name).collect();
    keys.chunks(5_000).for_each(|keys| set_all(node, &keys.iter().map(String::as_str).collect::<Vec<_>>()));
}

pub(super) fn page(node: &Node, path: &str) -> String {
    let page = node.send("GET", path, &[("Accept", "text/html")], b"");
    assert_eq!(page.status, 200, "{path}");
    String::from_utf8(page.body).expect("text")
}

/// Goal: the bytes are those of MEMORY USAGE and of the store's limit, for every type, and each grouping adds up to them.
#[test]
fn bytes_are_the_accounted_bytes() {
    for node in layouts(&[]) {
        for command in [
            json!(["SET", "plain", "v".repeat(9_000), "EX", 50_000]),
            json!(["HSET", "user:1:profile", "bio", "v".repeat(5_000)]),
            json!(["RPUSH", "user:1:jobs", "v".repeat(4_000)]),
            json!(["SADD", "user:2:tags", "v".repeat(3_000)]),
            json!(["ZADD", "user:ranks", 1, "v".repeat(1_200)]),
            json!(["XADD", "log/today", "*", "line", "v".repeat(500)]),
            json!(["SET", "cache:a", "v", "EX", 3_000]),
            json!(["EXPIRE", "user:ranks", 10_000_000]),
        ] {
            run(&node, 0, command);
        }
        let all = analysis(&node, "");
        assert_eq!(
            (&all["keys"], &all["cursor"], &all["progress_percent"]),
            (&json!(7), &Value::Null, &json!(100))
        );
        assert_eq!(all["bytes"], node.owner_stats()["store"]["bytes"]);
        for list in ["prefixes", "types", "ttls", "classes", "largest"] {
            let bytes =
                all[list].as_array().expect("a list").iter().filter_map(|entry| entry["bytes"].as_u64());
            assert_eq!(all["bytes"], bytes.sum::<u64>(), "{list}");
        }
        let largest = all["largest"].as_array().expect("a list");
        for key in largest {
            assert_eq!(key["bytes"], run(&node, 0, json!(["MEMORY", "USAGE", key["key"]])), "{key}");
        }
        assert!(
            largest
                .iter()
                .map(|key| &key["type"])
                .eq(["string", "hash", "list", "set", "zset", "stream", "string"])
        );
        assert_eq!(keys_by(&all, "prefixes", "prefix"), json!([["user:", 4], ["", 2], ["cache:", 1]]));
        assert_eq!(
            keys_by(&all, "ttls", "ttl"),
            json!([["hour", 1], ["day", 1], ["longer", 1], ["none", 4]])
        );

        let prefixes = |query| keys_by(&analysis(&node, query), "prefixes", "prefix");
        assert_eq!(prefixes("?prefix=user:"), json!([["user:1:", 2], ["user:2:", 1], ["user:", 1]]));
        assert_eq!(prefixes("?delimiter=/"), json!([["", 6], ["log/", 1]]));
        assert_eq!(node.put("/v1/kv/%FF:k?database=3", b"v").status, 201);
        assert_eq!(
            analysis(&node, "?database=3")["prefixes"],
            json!([{ "prefix_base64": "/zo=", "keys": 1, "bytes": 68 }])
        );
        for (query, cause) in [("delimiter=", "delimiter"), ("limit=0", "limit"), ("database=16", "database")]
        {
            let problem = node.get(&format!("/v1/analysis?{query}")).problem(400, "invalid-argument");
            assert!(problem["detail"].to_string().contains(cause), "{problem}");
        }
    }
}

/// Goal: an analysis is no hit, and does not save a key from eviction.
#[test]
fn an_analysis_is_no_use_of_a_key() {
    let (_directory, node) = alone(&[("store.max_keys", "3"), ("store.eviction", "lru")]);
    for key in ["old", "second", "third"] {
        put(&node, key, b"v");
    }
    for _ in 0..50 {
        assert_eq!(analysis(&node, "?prefix=old")["keys"], 1);
    }
    // The first write would carry the uses into the log.
    put(&node, "third", b"w");
    put(&node, "fourth", b"v");
    let stats = node.get("/v1/stats").json();
    assert_eq!([&stats["hits"], &stats["misses"], &stats["evictions"]], [0, 0, 1]);
    assert_eq!(node.get("/v1/kv/old").status, 404);
}

/// Goal: steps cover each key once and stay small, even if nearly every key has a prefix of its own. The page says when it
/// covers only a part.
#[test]
fn steps_are_bounded() {
    for node in layouts(&[]).except(Layout::Shards, "progress gives an empty shard the weight of a full one")
    {
        fill(&node, 24_000, |n| if n % 4 == 0 { format!("<b>:{n}") } else { format!("{n}:own") });
        let (mut cursor, mut keys, mut percents) = (json!("0"), 0, Vec::new());
        while let Some(from) = cursor.as_str() {
            let mut step = analysis(&node, &format!("?limit=12000&cursor={from}"));
            let count = step["keys"].as_u64().expect("a number");
            assert!(count <= 12_000, "{count}");
            assert_eq!(step["prefixes"].as_array().map(Vec::len), Some(1_000));
            assert_eq!(
                (&step["prefixes"][0]["prefix"], &step["prefixes_exact"]),
                (&json!("<b>:"), &json!(false))
            );
            assert_eq!(step["largest"].as_array().map(Vec::len), Some(20));
            keys += count;
            percents.push((step["progress_percent"].as_u64(), Some(100 * keys / 24_000)));
            cursor = step["cursor"].take();
        }
        assert_eq!(keys, 24_000);
        assert!(percents.iter().all(|(reported, real)| reported == real), "{percents:?}");

        assert!(page(&node, "/analysis").contains("Partial result"));
        let whole = page(&node, "/analysis?all=1");
        for part in [">24,000<", ">6,000<", "other prefixes", "lower bounds"] {
            assert!(whole.contains(part), "{part} is missing in:\n{whole}");
        }
        assert!(!whole.contains("Partial result") && !whole.contains("<b>:"), "{whole}");
    }
}
