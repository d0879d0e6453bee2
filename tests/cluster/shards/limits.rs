//! Requests and tools that reach a limit only with several shards.

use serde_json::json;

use super::rig::{pair, post};
use crate::harness::link::Link;
use crate::harness::long::long_value;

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

/// Goal: a field and its value may together exceed the limit of a value only a little.
#[test]
fn a_field_and_its_value_share_a_limit() {
    let (_places, [mut first, _second]) = pair();
    let mut link = Link::to_node(&mut first);
    assert!(link.call_with("HSET a ? ?", &vec![b'x'; 51 << 20]).starts_with("-ERR string exceeds"));
    let script = "local s = ('x'):rep(ARGV[1]) return redis.call('hset', KEYS[1], s, s)";
    assert_eq!(link.eval(script, "1 a 8372224"), "1");
    super::rig::remove(&first, 1);
    link.check(&[("HLEN a", "1")]);
}

/// Goal: long values reach another shard, and move with their hash slots. Nothing else arrives with them.
#[test]
fn long_values_move() {
    let (_places, [mut first, _second]) = pair();
    let mut link = Link::to_node(&mut first);
    let value = long_value(1);
    // The name of the second string has no hash tag.
    link.write_long_keys("{a}", &value);
    assert_eq!(link.call_with("SET a ?", &value), "OK");
    super::rig::remove(&first, 1);
    link.check_long_keys("{a}", &value);
    assert!(link.bytes("GET a") == value);
    link.check(&[("DBSIZE", "4")]);
}

#[test]
fn the_export_of_one_shard_warns() {
    let (places, [first, _second]) = pair();
    let exported = first.client(&["export", "--local", places[0].directory_of("dump.rdb").to_str().unwrap()]);
    assert!(String::from_utf8_lossy(&exported.stderr).contains("only the keys of shard 0"), "{exported:?}");
}
