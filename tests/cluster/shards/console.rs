//! The dashboard's console and live view reach every shard.

use super::rig::{HIGH, LOW, pair};
use crate::harness::dashboard::{LiveView, reply, submit};

#[test]
fn the_console_and_the_live_view_cover_all_shards() {
    let (_places, [first, second]) = pair();
    let (mut keys, mut channels) =
        (LiveView::open(&second, "prefix=", &[]), LiveView::open(&second, "pattern=*", &[]));
    let run = |line: &str| reply(&submit(&first, &[], line, "sure=1"));
    for tag in [LOW, HIGH] {
        assert_eq!(run(&format!("SET {tag}k v")), "OK");
        keys.until(&format!("written {tag}k"));
        run(&format!("PUBLISH {tag}c hello"));
        channels.until(&format!("{tag}c hello"));
    }
    let listed = run("KEYS *");
    assert!(listed.contains(LOW) && listed.contains(HIGH), "{listed}");
    assert!(run(&format!("RENAME {LOW}k {HIGH}k")).starts_with("(error) CROSSSLOT"));
    assert_eq!(["DBSIZE", "FLUSHALL", "DBSIZE"].map(run), ["(integer) 2", "OK", "(integer) 0"]);
    keys.until("cleared");
}
