//! The commands of a transaction take effect in their order, or not at all.

use super::{exec, invalidations, pushes, resp3};
use crate::harness::layout::{Layout, layouts};
use crate::harness::link::Link;

#[test]
fn tracking_starts_at_its_place() {
    for mut node in layouts(&[]) {
        let (mut cache, mut other) = (resp3(&mut node), Link::to_node(&mut node));
        assert_eq!(exec(&mut cache, "GET a;CLIENT TRACKING ON;GET b"), "[nil OK nil]");
        other.check(&[("MSET a 1 b 1", "OK")]);
        assert_eq!(pushes(&mut cache), invalidations(&["b"]));
        exec(&mut cache, "CLIENT TRACKING OFF;CLIENT TRACKING ON OPTIN;GET c;CLIENT CACHING YES;GET d;GET e");
        cache.check(&[("GET f", "nil")]);
        other.check(&[("MSET c 1 d 1 e 1 f 1", "OK")]);
        assert_eq!(pushes(&mut cache), invalidations(&["d", "e"]));
    }
}

#[test]
fn subscriptions_start_and_end_at_their_place() {
    for mut node in layouts(&[]) {
        let mut link = resp3(&mut node);
        assert_eq!(exec(&mut link, "SUBSCRIBE a;PUBLISH a 1"), "[>[subscribe a 1] 1]");
        assert_eq!(pushes(&mut link), [">[message a 1]"]);
        assert_eq!(exec(&mut link, "PUBLISH b 2;SUBSCRIBE b;GET k"), "[0 >[subscribe b 2] nil]");
        assert_eq!(exec(&mut link, "UNSUBSCRIBE b;PUBLISH b 3"), "[>[unsubscribe b 1] 0]");
        assert_eq!(exec(&mut link, "PUBLISH a 4;UNSUBSCRIBE a"), "[1 >[unsubscribe a 0]]");
        assert_eq!(pushes(&mut link), [">[message a 4]"]);
    }
}

#[test]
fn commands_on_the_node_see_the_keys_of_their_place() {
    for mut node in layouts(&[]) {
        let (mut link, mut listener) = (Link::to_node(&mut node), resp3(&mut node));
        listener.call("SUBSCRIBE __keyevent@0__:set");
        assert_eq!(exec(&mut link, "CONFIG SET notify-keyspace-events E$;SET a 1"), "[OK OK]");
        assert_eq!(pushes(&mut listener), [">[message __keyevent@0__:set a]"]);
        assert_eq!(exec(&mut link, "GET a;KEYS *;DEL a;KEYS *"), "[1 [a] 1 []]");
        assert_eq!(exec(&mut link, "SET b 1;KEYS *;SELECT 1;GET b;SELECT 0"), "[OK [b] OK nil OK]");
        if node.layout != Layout::Shards {
            assert_eq!(exec(&mut link, "RENAME b c;KEYS *;RANDOMKEY;DEL c"), "[OK [c] c 1]");
        }
        let waited = exec(&mut link, "WAIT 9 0;CLIENT REPLY OFF;CLIENT REPLY ON");
        assert!(waited.ends_with(" OK OK]"), "{waited}");
    }
}

/// Goal: a transaction that does not run leaves the connection and the settings as they were.
#[test]
fn an_aborted_transaction_has_no_effect() {
    for mut node in layouts(&[]) {
        let (mut link, mut other) = (resp3(&mut node), Link::to_node(&mut node));
        other.check(&[("SET k 0", "OK")]);
        link.check(&[("CLIENT SETNAME old", "OK"), ("WATCH k", "OK")]);
        other.check(&[("SET k 1", "OK")]);
        let changes = "CONFIG SET notify-keyspace-events KA;HELLO 2 SETNAME new;SELECT 3;CLIENT TRACKING ON;SUBSCRIBE a";
        assert_eq!(exec(&mut link, &format!("{changes};SET k 2")), "nil");
        link.check(&[
            ("CLIENT GETNAME", "old"),
            ("CLIENT GETREDIR", "-1"),
            ("GET k", "1"),
            ("PUBLISH a 1", "0"),
        ]);
        assert_eq!(link.ask(&["GET", "absent"]), b"_\r\n");
        other.check(&[("CONFIG GET notify-keyspace-events", "[notify-keyspace-events ]")]);

        link.check(&[("CLIENT TRACKING ON", "OK"), ("WATCH w", "OK")]);
        other.check(&[("SET w 1", "OK")]);
        assert_eq!(exec(&mut link, "CLIENT TRACKING OFF;GET k"), "nil");
        assert_eq!(pushes(&mut link), [">[invalidate nil]"], "it may have missed a change");
        link.check(&[("GET k", "1")]);
        other.check(&[("SET k 3", "OK")]);
        assert_eq!(pushes(&mut link), invalidations(&["k"]));
    }
}

/// Goal: EXEC does not claim that nothing has happened after a setting has changed.
#[test]
fn a_changed_setting_is_reported_although_the_writes_fail() {
    for mut node in layouts(&[("store.eviction", "noeviction"), ("store.max_keys", "1")]) {
        let mut link = Link::to_node(&mut node);
        let reply = exec(&mut link, "SELECT 1;SET a 1;SET b 1");
        assert!(reply.starts_with("-EXECABORT"), "{reply}");
        assert!(link.call("CLIENT INFO").contains(" db=0 "));
        let reply = exec(&mut link, "CONFIG SET notify-keyspace-events KA;SET a 1;SET b 1");
        assert!(reply.starts_with("[OK -OOM") && reply.matches("-OOM").count() == 2, "{reply}");
        link.check(&[("DBSIZE", "0")]);
    }
}
