//! Requests and tools that reach a limit only with several shards.

use serde_json::json;

use super::rig::{pair, post};
use crate::harness::link::Link;

const EXCEEDED: &str = "may read or compute at most 134217728 bytes";

/// Goal: a short request cannot make a node hold any number of copies of a large value.
#[test]
fn copies_between_shards_are_bounded() {
    let (_places, [mut first, _second]) = pair();
    let mut link = Link::to_node(&mut first);
    link.check(&[("SETRANGE a 3999999 x", "4000000"), ("SETRANGE b 3999999 x", "4000000")]);
    let batch = post(&first, "/v1/batch", &json!({ "steps": vec![json!({ "op": "get", "key": "a" }); 40] }));
    assert!(batch.problem(400, "invalid-argument").to_string().contains(EXCEEDED));
    assert!(link.call(&format!("MGET{}", " a b".repeat(17))).contains(EXCEEDED));
    // These replies leave in parts, so they have no limit.
    link.begin(&[&["INCR c"][..], &["GET a"; 40]].concat());
    assert_eq!(link.text(), "1");
    (0..40).for_each(|_| assert!(link.reply().starts_with(b"$4000000")));
}

/// Goal: a field that no move could carry is rejected.
#[test]
fn a_field_and_its_value_share_a_limit() {
    let (_places, [mut first, _second]) = pair();
    let mut link = Link::to_node(&mut first);
    let script = "local s = ('x'):rep(ARGV[1]) return redis.call('hset', KEYS[1], s, s)";
    assert!(link.eval(script, "1 a 8388608").starts_with("-ERR"));
    assert_eq!(link.eval(script, "1 a 8372224"), "1");
    super::rig::remove(&first, 1);
    link.check(&[("HLEN a", "1")]);
}

#[test]
fn the_export_of_one_shard_warns() {
    let (places, [first, _second]) = pair();
    let exported = first.client(&["export", "--local", places[0].directory_of("dump.rdb").to_str().unwrap()]);
    assert!(String::from_utf8_lossy(&exported.stderr).contains("only the keys of shard 0"), "{exported:?}");
}
