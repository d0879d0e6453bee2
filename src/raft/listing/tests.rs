//! Tests of the work that a listing causes. A test takes all turns for scans, so a listing that needs one times out.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::time::Instant;

use crate::model::{
    Command, Condition, Database, EvictionRules, Expiry, Key, OrderedScan, Principal, RegistryChange,
    Transaction,
};
use crate::platform::clock::SystemClock;
use crate::platform::disk::Faulty;
use crate::raft::{Consistency, Node, Options};

const WAIT_LIMIT: Duration = Duration::from_secs(30);

async fn node(rules: &str) -> Arc<Node> {
    let rules = Box::new(EvictionRules::parse(rules).expect("valid rules"));
    let options = Options {
        registry: vec![RegistryChange::EvictionRules { base: 0, rules }],
        ..Options::new("/data", Arc::new(Faulty::new()), Arc::new(SystemClock))
    };
    Node::open(options).await.expect("a new node")
}

async fn write(node: &Node, command: Command) {
    node.write(Transaction::single(command), Instant::now() + WAIT_LIMIT).await.expect("a write");
}

fn key(name: &'static str) -> Key {
    Key::new(name).expect("a short key")
}

async fn set(node: &Node, name: &'static str, bytes: usize) {
    let value = vec![0; bytes].into();
    write(node, Command::Set { key: key(name), value, expiry: Expiry::Never, condition: Condition::Always })
        .await;
}

/// Writes unprotected keys until the ring has lost all earlier events.
async fn overflow(node: &Node) {
    let feed = &node.listings().replica.feed;
    let end = feed.end();
    feed.resize(64 << 10, 64 << 10);
    while feed.floor() <= end {
        set(node, "cache:filler", 40 << 10).await;
    }
}

fn scan(prefix: &'static str) -> OrderedScan {
    OrderedScan {
        database: Database::DEFAULT,
        prefix: prefix.into(),
        delimiter: String::new(),
        from: Bytes::new(),
        limit: 10,
        values: false,
    }
}

async fn list(node: &Node, prefix: &'static str) -> Vec<Key> {
    let scan = scan(prefix);
    let listed = node.listings().list_in_order(
        &Principal::Node,
        &scan,
        Consistency::Linearizable,
        Instant::now() + WAIT_LIMIT,
    );
    let part = listed.await.expect("the listing needs no scan").expect("the node may read all keys");
    part.page.items.into_iter().map(|(item, _)| item.key).collect()
}

/// Goal: one scan serves all protected prefixes of a rule, however further rules divide it, and whatever the cache writes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_scan_serves_all_prefixes_of_a_rule() {
    let rules = "never database=0, normal prefix=cache:, last prefix=a/jobs/, \
                 normal prefix=a/locks/, never database=0 prefix=a/locks/";
    let node = node(rules).await;
    for name in ["a/flag", "a/jobs/1", "b/name", "cache:1"] {
        set(&node, name, 1).await;
    }
    assert_eq!(list(&node, "b/").await, [key("b/name")]);

    let indexes = &node.listings().indexes;
    let turns = (indexes.turn().await, indexes.turn().await);
    assert_eq!(list(&node, "a/").await, ["a/flag", "a/jobs/1"].map(key));
    for name in ["a/locks/1", "a/jobs/2", "c/name"] {
        set(&node, name, 1).await;
    }
    write(&node, Command::Delete { key: key("a/jobs/1"), condition: Condition::Always }).await;
    overflow(&node).await;
    assert_eq!(list(&node, "a/").await, ["a/flag", "a/jobs/2", "a/locks/1"].map(key));
    assert_eq!(list(&node, "c/").await, [key("c/name")]);
    drop(turns);

    let slot = indexes.slot(Database::DEFAULT, Bytes::new()).expect("the index of the database's rule");
    assert_eq!(slot.lock().await.keys.sorted.len(), 5, "the cache takes no space in the index");
    for prefix in ["", "c", "cache:"] {
        assert!(
            !node.listings().is_indexed(&Principal::Node, &scan(prefix)).await,
            "{prefix:?} has unprotected keys"
        );
    }
    node.close().await.expect("a clean stop");
}
