//! SWAPDB, where it meets transactions, scripts, blocked and tracking clients, and the memory limit.

use crate::harness::layout::{Layout, alone, layouts};
use crate::harness::link::Link;

fn exec(link: &mut Link, lines: &[&str]) -> String {
    link.calls(&[&["MULTI"], lines, &["EXEC"]].concat()).pop().expect("a reply")
}

/// Goal: commands after a swap see the other keys, in the same transaction or script too.
#[test]
fn a_swap_takes_effect_in_its_place() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        link.check(&[
            ("SET k zero EX 1000", "OK"),
            ("SELECT 9", "OK"),
            ("RPUSH k nine", "1"),
            ("SELECT 0", "OK"),
        ]);
        let lines = ["APPEND k !", "SWAPDB 0 9", "RPUSH k more", "SET new 1", "DBSIZE", "SWAPDB 3 3"];
        assert_eq!(exec(&mut link, &lines), "[5 OK 2 OK 2 OK]");
        let script = "redis.call('swapdb', 9, 0) return {redis.call('keys', '*'), redis.call('get', 'k')}";
        assert_eq!(link.eval(script, "0"), "[[k] zero!]");
        assert!(link.number("TTL k") > 0);
        link.check(&[("SELECT 9", "OK"), ("LRANGE k 0 -1", "[nine more]"), ("GET new", "1")]);
        link.check(&[
            ("SWAPDB 9 15", "OK"),
            ("DBSIZE", "0"),
            ("SWAPDB 0 16", "-ERR DB index is out of range"),
        ]);
    }
}

/// Goal: a swap reaches the clients that depend on the keys of either database.
#[test]
fn clients_notice_a_swap() {
    for mut node in layouts(&[]) {
        let [mut link, mut blocked, mut watching, mut receiver, mut cache] =
            [(); 5].map(|()| Link::to_node(&mut node));
        link.check(&[("SET k old", "OK"), ("SELECT 1", "OK"), ("SET k new", "OK"), ("RPUSH jobs a", "1")]);
        blocked.begin(&["BLPOP jobs 0"]);
        link.wait_for_blocked(1);
        watching.check(&[("WATCH k", "OK")]);
        let id = receiver.call("CLIENT ID");
        receiver.call("SUBSCRIBE __redis__:invalidate");
        cache.check(&[(&format!("CLIENT TRACKING ON REDIRECT {id}"), "OK"), ("GET k", "old")]);

        link.check(&[("SWAPDB 0 1", "OK")]);
        assert_eq!(blocked.text(), "[jobs a]");
        assert_eq!(exec(&mut watching, &["SET k lost"]), "nil");
        assert_eq!(receiver.text(), "[message __redis__:invalidate nil]");
        cache.check(&[("GET k", "new")]);
    }
}

/// Goal: a client that has read the other value of a watched key cannot commit after a second swap has undone the first.
#[test]
fn a_watch_fails_after_two_swaps() {
    for mut node in layouts(&[]) {
        let [mut link, mut watching] = [(); 2].map(|()| Link::to_node(&mut node));
        link.check(&[("SET k zero", "OK"), ("SELECT 1", "OK"), ("SET k one", "OK")]);
        watching.check(&[("WATCH k", "OK")]);
        link.check(&[("SWAPDB 0 1", "OK")]);
        watching.check(&[("GET k", "one")]);
        link.check(&[("SWAPDB 0 1", "OK")]);
        assert_eq!(exec(&mut watching, &["SET k lost"]), "nil");

        watching.check(&[("WATCH k", "OK")]);
        link.check(&[("SWAPDB 1 2", "OK")]);
        assert_eq!(exec(&mut watching, &["GET k"]), "[zero]", "other databases do not count");
    }
}

/// Goal: a removal from before a swap does not explain the absence of a key after it.
#[test]
fn a_swap_leaves_no_wrong_reason() {
    for mut node in layouts(&[]).except(Layout::Shards, "the reason comes from the same table") {
        let mut link = Link::to_node(&mut node);
        let reason = || node.get("/v1/kv/k").problem(404, "not-found")["gone"]["reason"].clone();
        link.check(&[("SET k 1", "OK"), ("DEL k", "1")]);
        assert_eq!(reason(), "deleted");
        link.check(&[("SET k 2", "OK"), ("SWAPDB 0 1", "OK")]);
        assert!(reason().is_null());
        link.check(&[("SET k 3", "OK"), ("DEL k", "1")]);
        assert_eq!(reason(), "deleted");
    }
}

/// Goal: a transaction does not evict the keys that it has written before a swap.
#[test]
fn written_keys_stay_protected_after_a_swap() {
    let (_directory, mut node) = alone(&[("store.max_keys", "2"), ("store.eviction", "volatile-ttl")]);
    let mut link = Link::to_node(&mut node);
    link.check(&[("SET late 1 EX 9000", "OK"), ("SET later 1 EX 9999", "OK")]);
    assert_eq!(exec(&mut link, &["SET soon 1 EX 1000", "SWAPDB 0 1"]), "[OK OK]");
    link.check(&[("SELECT 1", "OK"), ("MGET soon late later", "[1 nil 1]")]);
}
