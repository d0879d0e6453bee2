//! Listings in the order of keys, and the changes between their pages.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

use super::support::{SMALL_BUFFER, position, put, run, send, set_all};
use crate::harness::layout::{alone, layouts};
use crate::harness::shards::{joined, places, rebalance};
use crate::harness::{Node, eventually};

fn protect(node: &Node, prefix: &str) {
    send(node, "PUT", "/v1/eviction/rules", &json!({ "class": "never", "prefix": prefix }));
}

/// All pages of a listing. Each comes from the next node.
fn pages(nodes: &[&Node], query: &str) -> Vec<Value> {
    let mut pages = Vec::<Value>::new();
    for node in nodes.iter().cycle() {
        let cursor = match pages.last().map(|page| page["cursor"].as_str()) {
            Some(None) => break,
            Some(Some(cursor)) => format!("&cursor={cursor}"),
            None => String::new(),
        };
        let response = node.get(&format!("/v1/kv?{query}{cursor}"));
        assert_eq!(response.status, 200, "{response:?}");
        pages.push(response.json());
    }
    pages
}

fn list<'a>(page: &'a Value, field: &str) -> &'a [Value] {
    page[field].as_array().expect("a list")
}

fn text(value: &Value) -> String {
    value.as_str().expect("text").to_owned()
}

/// The keys of a listing, and its folders.
fn names(nodes: &[&Node], query: &str) -> (Vec<String>, Vec<String>) {
    let pages = pages(nodes, query);
    let keys = pages.iter().flat_map(|page| list(page, "items")).map(|item| text(&item["key"]));
    (keys.collect(), pages.iter().flat_map(|page| list(page, "prefixes")).map(text).collect())
}

/// Applies the changes of `cfg/` between two positions to the versions of its keys.
fn advance(node: &Node, model: &mut BTreeMap<String, u64>, after: &str, until: &str) {
    let mut after = after.to_owned();
    loop {
        let response = node.get(&format!("/v1/changes?prefix=cfg/&limit=7&after={after}&until={until}"));
        assert_eq!(response.status, 200, "{response:?}");
        let page = response.json();
        assert!(after != until || list(&page, "items").is_empty(), "{page}");
        after = text(&page["position"]);
        for change in list(&page, "items") {
            match change["version"].as_u64().filter(|_| change["cause"] == "put") {
                Some(version) => model.insert(text(&change["key"]), version),
                None => model.remove(&text(&change["key"])),
            };
        }
        if list(&page, "items").is_empty() {
            return assert_eq!(after, until);
        }
    }
}

/// Lists `cfg/` while its keys come and go, and compares each page with the changes up to its position.
fn check_pages_beside_writes(nodes: &[&Node]) {
    let (mut model, mut reached) = (BTreeMap::new(), position(nodes[0]));
    let (is_done, mut connection) = (AtomicBool::new(false), nodes[0].connect());
    let batches = AtomicUsize::new(0);
    let listings = std::thread::scope(|scope| {
        scope.spawn(|| {
            let mut random = Xoshiro256PlusPlus::seed_from_u64(7);
            while !is_done.load(Ordering::Relaxed) {
                let group = random.random_range(0..12);
                let steps = (0..4).map(|_| {
                    let key = format!("cfg/{{{group}}}{}", random.random_range(0..4));
                    match random.random_bool(0.6) {
                        true => json!({ "op": "set", "key": key, "value": "v" }),
                        false => json!({ "op": "delete", "key": key }),
                    }
                });
                let body = json!({ "steps": Vec::from_iter(steps) }).to_string();
                assert_eq!(connection.send("POST", "/v1/batch", &[], body.as_bytes()).status, 200);
                batches.fetch_add(1, Ordering::Relaxed);
            }
        });
        let listings = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
            // Listings of an empty prefix could all end before the first write.
            eventually("the prefix has keys", || (batches.load(Ordering::Relaxed) >= 20).then_some(()));
            Vec::from_iter((0..12).map(|_| pages(nodes, "prefix=cfg/&order=key&limit=9")))
        }));
        is_done.store(true, Ordering::Relaxed);
        listings.expect("the listings")
    });
    for listing in listings {
        let mut from = String::new();
        for page in listing {
            let until = text(&page["position"]);
            advance(nodes[nodes.len() - 1], &mut model, &reached, &until);
            reached = until;
            let end = page["cursor"].as_str().map_or_else(|| "~".to_owned(), cursor_name);
            let expected = model.range(from..end.clone()).map(|(key, version)| json!([key, version]));
            let found = list(&page, "items").iter().map(|item| json!([item["key"], item["version"]]));
            assert_eq!(Vec::from_iter(found), Vec::from_iter(expected));
            from = end;
        }
    }
    assert!(!model.is_empty());
}

fn cursor_name(cursor: &str) -> String {
    use base64::Engine;
    let name = base64::engine::general_purpose::URL_SAFE_NO_PAD.decode(&cursor[1..]).expect("base64");
    format!("cfg/{}", String::from_utf8(name).expect("text"))
}

/// Writes enough other keys that a scan needs several holds of the store.
fn add_cache(node: &Node) {
    for part in 0..3 {
        let keys = Vec::from_iter((0..10_000).map(|number| format!("page:{{{part}}}{number}")));
        set_all(node, &Vec::from_iter(keys.iter().map(String::as_str)));
    }
}

/// Goal: each page, from a scan or from an index, has exactly the keys of its range at its position.
#[test]
fn a_page_is_the_store_at_its_position() {
    for is_protected in [false, true] {
        for node in layouts(&[]) {
            add_cache(&node);
            if is_protected {
                protect(&node, "cfg/");
            }
            check_pages_beside_writes(&[&node, node.owner()]);
        }
    }
}

/// Goal: the same holds for keys on two shards, and their folders come once.
#[test]
fn pages_of_two_shards_are_merged() {
    let (_places, [first, second]) = joined([places(1), places(1)]);
    protect(&first, "dir/");
    let keys = Vec::from_iter((10..40).map(|number| format!("dir/{}/{number}", number % 3)));
    keys.iter().for_each(|key| set_all(&first, &[key]));
    assert_eq!(names(&[&first], "prefix=dir/&order=key").0.len(), 30);
    rebalance(&first);
    let sorted = Vec::from_iter(BTreeSet::from_iter(keys));
    assert_eq!(names(&[&first, &second], "prefix=dir/&order=key&limit=4").0, sorted);
    assert_eq!(
        names(&[&second, &first], "prefix=dir/&delimiter=/&limit=2").1,
        ["dir/0/", "dir/1/", "dir/2/"]
    );
    check_pages_beside_writes(&[&first, &second]);
}

/// Goal: folders, `start_after` and limits give the same names with and without an index.
#[test]
fn folders_come_once_and_in_order() {
    let (_directory, node) = alone(&[]);
    set_all(&node, &["c/z", "c/p/w", "c/p0", "c/", "c/p/", "c/a", "c/p/a/1", "c/q::1", "c//x", "d", "c"]);
    for _ in 0..2 {
        for limit in 1..=8 {
            let found = |query| {
                let (keys, folders) = names(&[&node], &format!("prefix=c/&limit={limit}&{query}"));
                format!("{} | {}", keys.join(" "), folders.join(" "))
            };
            assert_eq!(found("delimiter=/"), "c/ c/a c/p0 c/q::1 c/z | c// c/p/");
            assert_eq!(found("delimiter=/&start_after=c/a"), "c/p0 c/q::1 c/z | c/p/");
            assert_eq!(found("delimiter=/&start_after=c/p/"), "c/p0 c/q::1 c/z | ");
            assert_eq!(found("delimiter=::&start_after=c/p/w"), "c/p0 c/z | c/q::");
            assert_eq!(found("start_after=a"), "c/ c//x c/a c/p/ c/p/a/1 c/p/w c/p0 c/q::1 c/z | ");
            assert_eq!(found("start_after=d"), " | ");
        }
        protect(&node, "c");
    }
    put(&node, "b%FF%2F1", b"v");
    assert_eq!(node.get("/v1/kv?prefix=b&delimiter=/").json()["prefixes_base64"], json!(["Yv8v"]));
    for query in ["order=size", "delimiter=", "order=key&cursor=7", "cursor=kYQ"] {
        node.get(&format!("/v1/kv?{query}")).problem(400, "invalid-argument");
    }
}

/// Goal: an index forgets the keys of a flush, a swap and an expiry, and misses none after its lane has overflowed.
#[test]
fn an_index_follows_what_has_no_events() {
    let (_directory, node) = alone(&[SMALL_BUFFER]);
    protect(&node, "cfg/");
    let folders = || names(&[&node], "prefix=cfg/&delimiter=/").1;
    set_all(&node, &["cfg/a/1"]);
    assert_eq!(folders(), ["cfg/a/"]);
    run(&node, 1, json!(["SET", "cfg/b/1", "v"]));
    run(&node, 0, json!(["SWAPDB", 0, 1]));
    assert_eq!(folders(), ["cfg/b/"]);
    run(&node, 0, json!(["FLUSHDB"]));
    run(&node, 0, json!(["RPUSH", "cfg/c/1", "v"]));
    assert_eq!(folders(), ["cfg/c/"]);
    run(&node, 0, json!(["RENAME", "cfg/c/1", "cfg/d/1"]));
    (0..3).for_each(|_| _ = put(&node, "cfg%2Fe%2F1", &[b'x'; 40 << 10]));
    assert_eq!(folders(), ["cfg/d/", "cfg/e/"]);
    run(&node, 0, json!(["PEXPIREAT", "cfg/d/1", 1]));
    assert_eq!(folders(), ["cfg/e/"]);
}

/// Goal: listings and deletions have all keys of their prefix while rules within it come and go.
#[test]
fn an_index_follows_nested_rules() {
    for node in layouts(&[]) {
        let rule = |class, prefix| {
            send(&node, "PUT", "/v1/eviction/rules", &json!({ "class": class, "prefix": prefix }));
        };
        let keys = |prefix| names(&[&node], &format!("prefix={prefix}&order=key&limit=2")).0;
        rule("never", "app/");
        rule("normal", "app/a/tmp/");
        set_all(&node, &["app/a/tmp/1", "app/a/x", "app/b/locks/1", "app/b/x"]);
        assert_eq!(keys("app/b/"), ["app/b/locks/1", "app/b/x"]);
        assert_eq!(keys("app/a/"), ["app/a/tmp/1", "app/a/x"]);
        rule("none", "app/a/tmp/");
        assert_eq!(keys("app/a/"), ["app/a/tmp/1", "app/a/x"]);
        rule("last", "app/b/locks/");
        assert_eq!(keys("app/b/").len(), 2);
        set_all(&node, &["app/b/locks/2", "app/b/y"]);
        assert_eq!(keys("app/b/"), ["app/b/locks/1", "app/b/locks/2", "app/b/x", "app/b/y"]);
        let output = node.client(&["del", "--prefix", "app/b/", "--yes"]);
        assert_eq!(String::from_utf8_lossy(&output.stdout), "4 deleted\n");
        assert_eq!(keys("app/"), ["app/a/tmp/1", "app/a/x"]);
    }
}

/// Goal: a page ends at about 1 MiB, and a deletion takes all keys of a protected prefix and no other.
#[test]
fn large_prefixes_are_listed_and_deleted_whole() {
    let (_directory, node) = alone(&[]);
    protect(&node, "cfg/");
    let keys = Vec::from_iter((0..2_500).map(|number| format!("cfg/small/{number}")));
    set_all(&node, &Vec::from_iter(keys.iter().map(String::as_str)));
    (0..5).for_each(|number| _ = put(&node, &format!("cfg%2Fvast%2F{number}"), &vec![b'x'; 600 << 10]));
    let vast = pages(&[&node], "prefix=cfg/vast/&order=key&values=true");
    assert_eq!(Vec::from_iter(vast.iter().map(|page| list(page, "items").len())), [2, 2, 1]);
    let output = node.client(&["del", "--prefix", "cfg/small/", "--yes"]);
    assert_eq!(String::from_utf8_lossy(&output.stdout), "2500 deleted\n");
    set_all(&node, &["cfg/a", "cfg/z"]);
    let output = node.client(&["keys", "--prefix", "cfg/", "--delimiter", "/"]);
    assert_eq!(String::from_utf8_lossy(&output.stdout), "cfg/a\ncfg/vast/\ncfg/z\n");
}

/// Goal: `until` never waits, and rejects an end before the start.
#[test]
fn until_is_between_the_start_and_the_present() {
    for node in layouts(&[]) {
        let start = position(&node);
        set_all(&node, &["a"]);
        let end = position(&node);
        node.get(&format!("/v1/changes?after={end}&until={start}")).problem(400, "invalid-argument");
        let future = end.replace("-0", "000-0");
        let page = node.get(&format!("/v1/changes?after={end}&until={future}&wait_ms=60000")).json();
        assert_eq!(page["items"], json!([]));
    }
}
