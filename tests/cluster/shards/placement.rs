//! Placement rules: keys that stay together, requests that are divided, and changes of the rules.

use serde_json::{Value, json};

use super::rig::{
    accepted, add, at_rest, column, fill, pair, places, post, rebalance, rebalance_slowly, shards,
};
use crate::harness::http::Response;
use crate::harness::link::Link;
use crate::harness::{Node, eventually, program};

fn try_place(node: &Node, body: Value) -> Response {
    post(node, "/v1/shards/place", &body)
}

#[track_caller]
fn place(node: &Node, body: Value) {
    accepted(&try_place(node, body));
}

#[track_caller]
fn rejection(response: &Response) -> String {
    let text = String::from_utf8_lossy(&response.body).into_owned();
    assert_eq!(response.status, 409, "{text}");
    text
}

fn exec(link: &mut Link, lines: &[&str]) -> String {
    link.calls(&[&["MULTI"], lines, &["EXEC"]].concat()).pop().expect("a reply")
}

/// Goal: keys that stay together allow every atomic request through a node of another shard, and survive moves and
/// restarts, while the keys of a spread database move.
#[test]
fn keys_that_stay_together_work_as_without_shards() {
    let places = [places(1), places(1)];
    let [mut first, mut second] = [places[0].start(0), places[1].start(0)];
    let mut near = Link::to_node(&mut first);
    fill(&mut near, 20_000, 8);
    near.check(&[("SELECT 2", "OK")]);
    fill(&mut near, 2_000, 8);
    place(&first, json!({ "mode": "together" }));
    place(&first, json!({ "mode": "spread", "database": 2 }));
    add(&first, &places[1]);
    let keys = column(&rebalance(&first), "keys");
    assert!(keys[0] + keys[1] == 22_000 && (900..1_100).contains(&keys[1]), "{keys:?}");

    let mut link = Link::to_node(&mut second);
    link.check(&[
        ("MSET {a}1 x {b}1 y", "OK"),
        ("RENAME {a}1 {b}2", "OK"),
        ("RPUSH {a}low job", "1"),
        ("BRPOP {b}high {a}low 1", "[{a}low job]"),
        ("WATCH {a}n {b}n", "OK"),
    ]);
    assert_eq!(exec(&mut link, &["INCR {a}n", "INCR {b}n", "PUBLISH {a}c m", "DBSIZE"]), "[1 1 0 20004]");
    let script = "redis.call('set', '{a}' .. ARGV[1], 1) return #redis.call('keys', '{*')";
    assert_eq!(link.eval(script, "0 undeclared"), "5");
    link.check(&[
        ("SELECT 2", "OK"),
        ("MSET {a}1 x {b}1 y", "-CROSSSLOT"),
        ("DBSIZE", "2000"),
        ("SELECT 0", "OK"),
    ]);
    assert!(exec(&mut link, &["SET k 1", "SELECT 2", "SET k 1", "SELECT 0"]).starts_with("-CROSSSLOT"));

    assert!(first.client(&["compact"]).status.success());
    first.kill();
    let first = places[0].start(0);
    eventually("shard 0 is back", || (link.call("DBSIZE") == "20005").then_some(()));
    assert_eq!(exec(&mut link, &["FLUSHDB", "SET {a}k 1"]), "[OK OK]");
    assert_eq!(column(&shards(&first), "keys"), [keys[0] - 19_999, keys[1]]);
}

/// Goal: the cluster port forwards a key that stays together, because its client computes another owner.
#[test]
fn the_cluster_port_forwards_keys_that_stay_together() {
    let places = [0, 1].map(|_| places(1).with("resp.cluster_listen", "127.0.0.1:0"));
    let [mut first, mut second] = [places[0].start(0), places[1].start(0)];
    place(&first, json!({ "mode": "together", "prefix": "q:" }));
    add(&first, &places[1]);
    rebalance(&first);
    let address = second.wait_for("resp cluster listens")["address"].as_str().expect("text").parse();
    let mut link = Link::to_address(address.expect("an address"));
    link.check(&[("MSET q:{a} 1 q:{b} 2", "OK"), ("GET q:{a}", "1")]);
    eventually("other keys are redirected", || link.call("GET {b}").starts_with("-MOVED").then_some(()));
    Link::to_node(&mut first).check(&[("MGET q:{a} q:{b}", "[1 2]")]);
}

/// Goal: no rule makes a key unreachable, in either direction, and none is set during a move.
#[test]
fn a_rule_that_would_move_keys_is_rejected() {
    let places = [places(1), places(1)];
    let [mut first, second] = [places[0].start(0), places[1].start(0)];
    let mut link = Link::to_node(&mut first);
    fill(&mut link, 1_000, 2_000);
    add(&first, &places[1]);
    rebalance_slowly(&first);
    let rule = |mode: &str| json!({ "mode": mode, "prefix": "q:" });
    assert!(rejection(&try_place(&second, rule("together"))).contains("moving"));
    link.check(&[("FLUSHALL", "OK")]);
    at_rest(&first);

    link.check(&[("SET q:{a}1 far", "OK"), ("SET q:{a}2 far", "OK"), ("SET q:{b} near", "OK")]);
    assert!(rejection(&try_place(&second, rule("together"))).contains("(2 of them)"));
    link.check(&[("MGET q:{a}1 q:{b}", "[far near]"), ("DEL q:{a}1 q:{a}2", "2")]);
    place(&second, rule("together"));
    link.check(&[("RENAME q:{b} q:{a}1", "OK")]);
    assert_eq!(column(&shards(&first), "keys"), [1, 0]);

    assert!(rejection(&try_place(&second, rule("none"))).contains("(1 of them)"));
    link.check(&[("RENAME q:{a}1 q:{b}", "OK")]);
    place(&second, rule("none"));
    link.check(&[("SET q:{a}1 far", "OK"), ("MGET q:{a}1 q:{b}", "[far near]")]);
    assert_eq!(column(&shards(&first), "keys"), [1, 1]);
}

/// Goal: under `split`, MSET, simple transactions and blocking pops span shards. What cannot be divided changes nothing.
#[test]
fn split_requests_are_divided_among_the_shards() {
    let (_places, [mut first, mut second]) = pair();
    place(&first, json!({ "mode": "split" }));
    let (mut link, mut worker) = (Link::to_node(&mut first), Link::to_node(&mut second));
    link.check(&[("MSET {a}1 x {b}1 y {a}1 z", "OK"), ("MSET {a}1 no {b}1", "-ERR wrong number")]);
    let lines =
        ["MSET {a}2 1 {b}2 2", "EXPIRE {a}2 90", "INCR {b}1", "MGET {b}2 {a}1 {a}none {a}2", "DEL {a}2 {b}2"];
    assert_eq!(exec(&mut link, &lines), "[OK 1 -ERR value is not an integer or out of range [2 z nil 1] 2]");
    assert!(exec(&mut link, &["DEL {a}1", "RENAME {b}1 {a}3"]).starts_with("-CROSSSLOT"));
    link.check(&[("WATCH {a}1", "OK")]);
    assert!(exec(&mut link, &["DEL {a}1", "DEL {b}1"]).starts_with("-CROSSSLOT"));
    assert!(link.eval("return 1", "2 {a}1 {b}1").starts_with("-CROSSSLOT"));
    link.check(&[("MSETNX {a}4 1 {b}4 1", "-CROSSSLOT"), ("MGET {a}1 {b}1", "[z y]")]);

    for queue in ["{a}q", "{b}q"] {
        worker.begin(&["BLPOP {b}q {a}q 0"]);
        Link::to_node(&mut second).wait_for_blocked(1);
        link.check(&[(&format!("RPUSH {queue} job"), "1")]);
        assert_eq!(worker.text(), format!("[{queue} job]"));
    }
    link.check(&[("RPUSH {a}q low", "1"), ("RPUSH {b}q 1 2", "2")]);
    worker
        .check(&[("BLMPOP 1 2 {b}q {a}q LEFT COUNT 5", "[{b}q [1 2]]"), ("BLPOP {b}q {a}q 1", "[{a}q low]")]);

    second.kill();
    link.check(&[("MSET {a}1 x {b}1 partly", "-UNKNOWN"), ("GET {b}1", "partly")]);
}

/// Goal: a script lists the keys of its own hash tag, and of no wider pattern.
#[test]
fn a_script_lists_the_keys_of_its_tag() {
    let (_places, [mut first, _second]) = pair();
    let mut link = Link::to_node(&mut first);
    link.check(&[("MSET {a}:1 1 {a}:2 1", "OK"), ("SET {b}:1 1", "OK")]);
    let count = "return #redis.call('keys', ARGV[1])";
    assert_eq!([link.eval(count, "1 {a} {a}:*"), link.eval(count, "0 {a}*")], ["2", "2"]);
    for rest in ["1 {a} {b}*", "1 {a} {*", "0 *{a}*"] {
        assert!(link.eval(count, rest).contains("CROSSSLOT"), "{rest}");
    }
}

/// Goal: the dry run counts each kind of request that a second shard rejects, and its rules make all of them pass.
#[test]
fn the_dry_run_foresees_every_rejection() {
    let places = [places(1), places(1)];
    let [mut first, _second] = [places[0].start(0), places[1].start(0)];
    let mut link = Link::to_node(&mut first);
    let run_all = |link: &mut Link| {
        let replies = [
            link.call("MSET m:{a} 1 m:{b} 1"),
            link.call("BRPOP q:{a} q:{b} 0.01"),
            link.eval("return redis.call('set', 'j:' .. redis.call('incr', KEYS[1]), 1)", "1 j:next"),
            link.eval("return #redis.call('keys', 'k:*')", "0"),
            exec(link, &["INCR t:{a}", "INCR t:{b}"]),
            link.call("MGET {a} {b}"),
            exec(link, &["INCR {a}1", "INCR {a}2"]),
        ];
        assert!(replies.iter().all(|reply| !reply.starts_with('-')), "{replies:?}");
    };
    run_all(&mut link);
    let dry_run = || {
        let body = json!({ "address": places[1].peers[0].to_string(), "dry_run": true });
        eventually("both are ready", || {
            Some(post(&first, "/v1/shards", &body)).filter(|reply| reply.status == 200)
        })
        .json()
    };
    let forecast = dry_run();
    let rules = forecast["suggested_rules"].as_array().expect("a list");
    assert_eq!(Vec::from_iter(rules.iter().map(|rule| &rule["prefix"])), ["j:", "k:", "m:", "q:", "t:"]);
    assert!(forecast["cross_slot_requests"].as_u64() >= Some(5), "{forecast}");
    for rule in rules {
        place(&first, json!({ "mode": "together", "database": rule["database"], "prefix": rule["prefix"] }));
    }
    assert_eq!(dry_run()["cross_slot_requests"], 0);
    add(&first, &places[1]);
    rebalance(&first);
    run_all(&mut link);
}

/// Goal: a backup that is restored into one cluster has all keys and the rules, and takes a second shard again.
#[test]
fn a_restore_keeps_the_rules() {
    let (_places, [mut first, _second]) = pair();
    place(&first, json!({ "mode": "together", "prefix": "q:" }));
    Link::to_node(&mut first).check(&[("MSET q:{a} 1 q:{b} 2", "OK"), ("SET {a} 3", "OK")]);
    let places = [places(1), places(1)];
    let (file, data) = (places[1].directory_of("backup"), places[0].path(0));
    let (file, data) = (file.to_str().expect("UTF-8"), data.to_str().expect("UTF-8"));
    assert!(first.client(&["backup", file]).status.success());
    assert!(program(&["restore", file, "--data-dir", data]).output().expect("it runs").status.success());
    let [mut restored, _new] = [places[0].start(0), places[1].start(0)];
    add(&restored, &places[1]);
    assert_eq!(column(&rebalance(&restored), "keys"), [2, 1]);
    Link::to_node(&mut restored).check(&[("MGET q:{a} q:{b} {a}", "[1 2 3]"), ("RENAME q:{a} q:{b}", "OK")]);
}

/// Goal: a swap runs only where it is atomic, and keys that were swapped before still move to another shard.
#[test]
fn a_swap_needs_one_shard_for_both_databases() {
    let places = [places(1), places(1)];
    let [mut first, mut second] = [places[0].start(0), places[1].start(0)];
    let mut near = Link::to_node(&mut first);
    fill(&mut near, 200, 8);
    near.check(&[("SWAPDB 0 1", "OK")]);
    place(&first, json!({ "mode": "together", "database": 2 }));
    place(&first, json!({ "mode": "together", "database": 3 }));
    place(&first, json!({ "mode": "split", "database": 0 }));
    near.check(&[("SWAPDB 1 2", "-ERR SWAPDB is not allowed: the placement rules"), ("SWAPDB 1 4", "OK")]);
    add(&first, &places[1]);
    let keys = column(&rebalance(&first), "keys");
    assert!(keys[0] + keys[1] == 200 && keys[1] > 0, "{keys:?}");

    let mut link = Link::to_node(&mut second);
    let rejected = "-ERR SWAPDB is not allowed: with several shards";
    link.check(&[("SWAPDB 0 4", rejected), ("SWAPDB 2 4", rejected)]);
    assert!(exec(&mut link, &["SET {a}k 1", "SET {b}k 1", "SWAPDB 2 3"]).starts_with("-CROSSSLOT"));
    link.check(&[
        ("SELECT 2", "OK"),
        ("SET k v", "OK"),
        ("SWAPDB 2 3", "OK"),
        ("SELECT 3", "OK"),
        ("GET k", "v"),
    ]);
    link.check(&[("SELECT 4", "OK"), ("DBSIZE", "200")]);
}

/// Goal: a watched key has its version again after two swaps, which the node of the client does not apply.
#[test]
fn a_swap_on_another_shard_that_the_client_has_seen_fails_exec() {
    let (_places, [mut first, mut second]) = pair();
    place(&first, json!({ "mode": "together" }));
    let [mut other, mut watcher] = [&mut first, &mut second].map(Link::to_node);
    watcher.check(&[("RPUSH q job", "1"), ("WATCH q", "OK")]);
    other.check(&[("SWAPDB 0 1", "OK")]);
    watcher.check(&[("LLEN q", "0")]);
    other.check(&[("SWAPDB 0 1", "OK")]);
    assert_eq!(exec(&mut watcher, &["LPOP q"]), "nil");
    watcher.check(&[("WATCH q", "OK"), ("LLEN q", "1")]);
    assert_eq!(exec(&mut watcher, &["LPOP q"]), "[job]");
}
