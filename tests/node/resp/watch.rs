//! WATCH on a key that is missing at first, and missing again at EXEC.

use crate::harness::eventually;
use crate::harness::layout::layouts;
use crate::harness::link::Link;

/// Transactions that the store executes itself, that the leader evaluates, that only read, and that are empty.
const BODIES: [&[&str]; 4] = [&["SET balance 1"], &["RPUSH log seen"], &["GET balance"], &[]];

fn commits(link: &mut Link, body: &[&str]) -> bool {
    let reply = link.calls(&[&["MULTI"], body, &["EXEC"]].concat()).pop().expect("a reply");
    assert!(reply == "nil" || reply.starts_with('['), "{reply}");
    reply != "nil"
}

/// Creates and deletes more keys than the table of removals holds.
fn churn(link: &mut Link) {
    let script =
        "for n = 1, 5000 do local key = ARGV[1] .. n redis.call('set', key, 1) redis.call('del', key) end";
    for round in 0..60 {
        assert_eq!(link.eval(script, &format!("0 other:{round}:")), "nil");
    }
}

/// Goal: each way in which a key can leave fails the transaction, and its retry commits.
#[test]
fn a_key_that_came_and_went_fails_exec() {
    let visits: [&[&str]; 9] = [
        &["SET lock me NX", "DEL lock"],
        &["MULTI", "SET lock me", "DEL lock", "EXEC"],
        &["MULTI", "RPUSH lock me", "LPOP lock", "EXEC"],
        &["SET lock me PX 1"],
        &["HSETEX lock PX 1 FIELDS 1 owner me"],
        &["SET lock me", "FLUSHALL"],
        &["SET lock me", "RENAME lock other"],
        &["SET lock me", "MOVE lock 1"],
        &["SWAPDB 0 1", "SWAPDB 0 1"],
    ];
    for mut node in layouts(&[]) {
        let (mut watcher, mut other) = (Link::to_node(&mut node), node.link_to_owner());
        for (visit, body) in visits.iter().flat_map(|visit| BODIES.map(|body| (visit, body))) {
            watcher.check(&[("FLUSHALL", "OK"), ("WATCH lock", "OK")]);
            let replies = other.calls(visit);
            assert!(!replies.iter().any(|reply| reply.starts_with('-')), "{replies:?}");
            eventually("the lock is gone", || (other.call("EXISTS lock") == "0").then_some(()));
            assert!(!commits(&mut watcher, body), "{visit:?} {body:?}");
            watcher.check(&[("WATCH lock", "OK")]);
            assert!(commits(&mut watcher, body), "the retry after {visit:?} {body:?}");
        }
    }
}

#[test]
fn an_evicted_key_fails_exec() {
    for mut node in layouts(&[("store.max_keys", "3"), ("store.eviction", "lru")]) {
        let (mut watcher, mut other) = (Link::to_node(&mut node), node.link_to_owner());
        watcher.check(&[("WATCH lock", "OK")]);
        for key in ["lock", "a", "b", "c"] {
            other.check(&[(&format!("SET {key} 1"), "OK")]);
        }
        other.check(&[("EXISTS lock", "0")]);
        assert!(!commits(&mut watcher, BODIES[0]));
    }
}

/// Goal: only the watched key counts, and only from its own WATCH on.
#[test]
fn other_changes_let_exec_commit() {
    for mut node in layouts(&[]) {
        let (mut watcher, mut other) = (Link::to_node(&mut node), node.link_to_owner());
        for body in BODIES {
            watcher.check(&[("WATCH lock", "OK")]);
            other.check(&[("SET second 1", "OK"), ("DEL second lock", "1"), ("FLUSHALL", "OK")]);
            other.check(&[("SELECT 1", "OK"), ("SET lock 1", "OK"), ("DEL lock", "1"), ("SELECT 0", "OK")]);
            watcher.check(&[("WATCH second", "OK"), ("GET lock", "nil")]);
            assert!(commits(&mut watcher, body), "{body:?}");
        }
    }
}

/// Goal: however many other keys come and go, a slow client commits, and a visit before them is not forgotten.
#[test]
fn a_busy_store_neither_fails_nor_forgets() {
    for mut node in layouts(&[]) {
        let [mut patient, mut unlucky] = [(); 2].map(|()| Link::to_node(&mut node));
        let mut other = node.link_to_owner();
        patient.check(&[("WATCH free idle vacant", "OK")]);
        unlucky.check(&[("WATCH lock", "OK")]);
        other.check(&[("SET lock me", "OK"), ("DEL lock", "1")]);
        churn(&mut other);
        // The node of the client has then applied all removals.
        patient.check(&[("GET free", "nil")]);
        assert!(commits(&mut patient, BODIES[0]));
        assert!(!commits(&mut unlucky, BODIES[0]));
    }
}
