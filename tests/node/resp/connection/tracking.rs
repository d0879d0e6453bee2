//! Tracking follows the keys that a command has read.

use super::{invalidations, pushes, resp3};
use crate::harness::layout::layouts;
use crate::harness::link::Link;

const SLOW: [(&str, &str); 1] = [("scripts.max_time_ms", "20000")];

#[test]
fn undeclared_keys_are_tracked() {
    for mut node in layouts(&SLOW) {
        let (mut cache, mut other) = (resp3(&mut node), Link::to_node(&mut node));
        other.check(&[("RPUSH l 1", "1")]);
        cache.check(&[("CLIENT TRACKING ON", "OK"), ("SORT_RO l BY weight:* GET name:*->first", "[nil]")]);
        assert_eq!(
            cache.eval("redis.call('hset', 'written', 1, 1) return redis.call('get', 'read')", "0"),
            "nil"
        );
        assert!(cache.eval("redis.call('llen', 'before') error('x')", "0").starts_with("-ERR"));
        other.check(&[
            ("MSET weight:1 1 read 1 written 1 before 1 unread 1", "OK"),
            ("HSET name:1 first A", "1"),
        ]);
        assert_eq!(pushes(&mut cache), invalidations(&["before", "name:1", "read", "weight:1"]));
    }
}

/// Goal: a change between the read of a script and its reply is not lost. Here the script makes it itself.
#[test]
fn a_change_before_the_reply_invalidates() {
    for mut node in layouts(&SLOW) {
        let (mut cache, mut other) = (resp3(&mut node), Link::to_node(&mut node));
        let script = "redis.call('get', 'k') return redis.call('incr', 'k')";
        cache.check(&[("CLIENT TRACKING ON", "OK")]);
        for round in 1..=20 {
            assert_eq!(cache.eval(script, "0"), round.to_string());
            assert_eq!(pushes(&mut cache), invalidations(&["k"]));
        }
        cache.check(&[("CLIENT TRACKING ON NOLOOP", "OK")]);
        assert_eq!(cache.eval(script, "0"), "21");
        assert!(pushes(&mut cache).is_empty());
        other.check(&[("DEL k", "1")]);
        assert_eq!(pushes(&mut cache), invalidations(&["k"]));
    }
}

#[test]
fn too_many_undeclared_keys_invalidate_all() {
    for mut node in layouts(&SLOW) {
        let mut cache = resp3(&mut node);
        cache.check(&[("CLIENT TRACKING ON", "OK")]);
        assert_eq!(
            cache.eval("for i = 1, 300 do redis.call('get', string.rep('k', 4000) .. i) end", "0"),
            "nil"
        );
        assert_eq!(pushes(&mut cache), [">[invalidate nil]"]);
    }
}

#[test]
fn an_own_write_keeps_a_key_tracked() {
    for mut node in layouts(&[]) {
        let (mut cache, mut other) = (resp3(&mut node), Link::to_node(&mut node));
        assert_eq!(cache.calls(&["CLIENT TRACKING ON NOLOOP", "SET k 1", "GET k"]), ["OK", "OK", "1"]);
        assert!(pushes(&mut cache).is_empty());
        other.check(&[("SET k 2", "OK")]);
        assert_eq!(pushes(&mut cache), invalidations(&["k"]));
    }
}

/// Goal: the invalidation for a change during the wait does not end the tracking of the reply.
#[test]
fn a_blocked_read_stays_tracked() {
    for mut node in layouts(&[]) {
        let (mut cache, mut other) = (resp3(&mut node), Link::to_node(&mut node));
        cache.check(&[("CLIENT TRACKING ON", "OK")]);
        cache.begin(&["XREAD BLOCK 0 STREAMS a b 5 5"]);
        other.wait_for_blocked(1);
        other.check(&[("XADD a 1-1 f v", "1-1")]);
        assert_eq!(cache.text(), ">[invalidate [a]]");
        other.check(&[("XADD b 6-1 f v", "6-1")]);
        while cache.text().starts_with('>') {}
        pushes(&mut cache);
        other.check(&[("XADD a 6-1 f v", "6-1")]);
        assert_eq!(pushes(&mut cache), invalidations(&["a"]));
    }
}

#[test]
fn an_unknown_command_ends_an_opt_out() {
    for mut node in layouts(&[]) {
        let (mut cache, mut other) = (resp3(&mut node), Link::to_node(&mut node));
        cache.calls(&["CLIENT TRACKING ON OPTOUT", "CLIENT CACHING NO", "GETT a", "GET a"]);
        cache.calls(&["CLIENT CACHING NO", "MULTI", "DISCARD", "GET b", "CLIENT CACHING NO", "GET c"]);
        other.check(&[("MSET a 1 b 1 c 1", "OK")]);
        assert_eq!(pushes(&mut cache), invalidations(&["a", "b"]));
    }
}
