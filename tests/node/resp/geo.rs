//! The behaviour of geo commands that the comparison with Redis cannot check.

use crate::harness::layout::alone;
use crate::harness::link::Link;
use crate::harness::replies::words;
use crate::harness::shards::{HIGH, LOW, pair};

/// Goal: a search reads only its cells. A transaction would pass the limit on work if each search read the whole set.
#[test]
fn a_search_reads_only_its_cells() {
    let (_directory, mut node) = alone(&[]);
    let mut link = Link::to_node(&mut node);
    for row in 0..20 {
        let members = words(1_000, |column| format!("{} {row} {row}:{column}", column as f64 / 10.0));
        link.check(&[(&format!("GEOADD grid {members}"), "1000")]);
    }
    let searches = vec!["GEOSEARCH grid FROMLONLAT 0.06 1 BYRADIUS 10 KM ASC"; 1_000];
    let replies = link.calls(&[&["MULTI"], searches.as_slice(), &["EXEC"]].concat());
    assert_eq!(replies[1_001], format!("[{}]", words(1_000, |_| "[1:1 1:0]".to_owned())));
}

/// Goal: a search with COUNT keeps the nearest or the farthest members while it drops the others.
#[test]
fn a_count_selects_from_all_matches() {
    let (_directory, mut node) = alone(&[]);
    let mut link = Link::to_node(&mut node);
    let members = words(1_000, |n| format!("{} 0 {n}", n as f64 / 100.0));
    link.check(&[
        (&format!("GEOADD line {members}"), "1000"),
        ("GEOSEARCH line FROMLONLAT 3.004 0 BYRADIUS 5000 KM COUNT 3", "[300 301 299]"),
        ("GEOSEARCH line FROMLONLAT 6 0 BYRADIUS 5000 KM COUNT 3 DESC", "[0 1 2]"),
    ]);
}

/// Goal: keys that follow an option or a count decide the shard, and must share a hash slot.
#[test]
fn movable_keys_are_routed() {
    let (_places, mut nodes) = pair();
    let mut link = Link::to_node(&mut nodes[0]);
    link.check(&[
        (&format!("GEOADD {HIGH}places 1 2 a"), "1"),
        (&format!("GEORADIUS {HIGH}places 1 2 1 KM STORE {LOW}near"), "-CROSSSLOT"),
        (&format!("GEORADIUSBYMEMBER {HIGH}places a 1 KM STOREDIST {HIGH}near"), "1"),
        (&format!("ZRANGE {HIGH}near 0 -1 WITHSCORES"), "[a 0]"),
        (&format!("MSETEX 2 {HIGH}1 x {LOW}1 y"), "-CROSSSLOT"),
        (&format!("MSETEX 2 {HIGH}1 x {HIGH}2 y EX 1000"), "1"),
        (&format!("MGET {HIGH}1 {HIGH}2 {LOW}1"), "[x y nil]"),
        ("COMMAND GETKEYS MSETEX 2 a 1 b 2 NX", "[a b]"),
        ("COMMAND GETKEYS GEORADIUS a 1 2 3 M STORE b STOREDIST store ASC", "[a store]"),
        ("COMMAND GETKEYS GEORADIUSBYMEMBER a store 3 M", "[a]"),
    ]);
}
