//! The TTLs of hash fields through changes of the leader.

use super::trio::{places, roles};
use crate::harness::cluster::one_history;
use crate::harness::link::Link;
use crate::harness::replies::words;

const FIELDS: i64 = 60;
const STEP_MS: i64 = 50;

/// Goal: while leaders are killed, no node hides a field before its deadline, and none shows a field that any node has
/// hidden.
#[test]
#[ignore = "long, and the gate tests its fault: `.ci/run faults` runs it"]
fn a_field_expires_never_early_and_never_returns() {
    let places = places();
    let mut nodes = places.start_all();
    for key in ["first", "second"] {
        let [leader, follower, _] = roles(&nodes);
        let mut link = Link::to_node(&mut nodes[follower]);
        link.check(&[("SET clock 1 EX 1000", "OK")]);
        let start = link.cluster_time("clock") + 500;
        link.call(&format!("HSET {key} stays 1 {}", words(FIELDS as usize, |n| format!("f{n} 1"))));
        let expire = |n| format!("HPEXPIREAT {key} {} FIELDS 1 f{n}", start + n * STEP_MS);
        link.calls(&(0..FIELDS).map(expire).collect::<Vec<_>>());

        let (mut expired, mut is_killed) = (0, false);
        while expired < FIELDS {
            for node in &mut nodes {
                let mut link = Link::to_node(node);
                let before = link.cluster_time("clock");
                let shown = FIELDS + 1 - link.number(&format!("HLEN {key}"));
                let due = |time: i64| ((time - start).div_euclid(STEP_MS) + 1).clamp(0, FIELDS);
                assert!(shown >= expired, "{shown} fields have expired, after {expired}");
                assert!(shown <= due(link.cluster_time("clock")), "{shown} fields have expired early");
                assert!(shown >= due(before) || is_killed, "only {shown} fields have expired");
                expired = shown;
            }
            if expired > 0 && !std::mem::replace(&mut is_killed, true) {
                nodes.remove(leader).kill();
            }
        }
        nodes.push(places.start(places.place_of_missing(&nodes)));
        Link::to_node(&mut nodes[2]).check(&[(&format!("HGETALL {key}"), "[stays 1]")]);
    }
    Link::to_node(&mut nodes[0]).check(&[("SADD mark a", "1")]);
    one_history(&nodes);
}
