//! Rebuilds earlier states, and brings keys back.

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};
use serde_json::Value;

use super::contents::{contents, fill, node};
use crate::cli::workspace::Workspace;
use crate::harness::eventually;
use crate::harness::link::Link;

fn backup(workspace: &Workspace, options: &str) -> Value {
    serde_json::from_str(
        &workspace.run(&format!("backup past.snap --force --json --data-dir data{options}"), 0),
    )
    .unwrap()
}

/// Goal: the keys of before a FLUSHALL return, all or some, and newer writes stay.
#[test]
fn a_flush_is_undone() {
    let (mut node, workspace) = node();
    let mut link = Link::to_node(&mut node);
    fill(&mut link, true);
    let before = contents(&mut link);
    let now_ms = |link: &mut Link| link.call("EVAL local\tt=redis.call('time')return\tt[1]*1000+t[2]/1000 0");
    let at: i64 = now_ms(&mut link).parse().unwrap();
    eventually("time moves on", || (now_ms(&mut link).parse::<i64>().unwrap() > at + 50).then_some(()));
    link.calls(&["FLUSHALL", "SET text newer"]);
    let time = chrono::DateTime::from_timestamp_millis(at + 25).unwrap().to_rfc3339();
    backup(&workspace, &format!(" --at {time}"));

    let import = format!("import past.snap --url redis://{}", node.redis_address());
    workspace.run(&format!("{import} --match large-*"), 0);
    assert_eq!(link.number("DBSIZE"), 5);
    assert!(workspace.run(&import, 1).contains("0\ttext\tthe target has another value"));
    assert_eq!(link.call("GET text"), "newer");
    workspace.run(&format!("{import} --overwrite"), 0);
    assert!(contents(&mut link) == before);
}

/// Goal: the store rebuilt at an index has the state hash that it had there, beside the node and after its end.
#[test]
fn a_rebuilt_store_has_the_recorded_hash() {
    let (mut node, workspace) = node();
    let (mut link, mut random) = (Link::to_node(&mut node), Xoshiro256PlusPlus::seed_from_u64(39));
    let lines =
        ["SET $ 1 PX 3", "INCR $", "RPUSH $ a", "HSET $ a 1", "DEL $", "RENAME $ 0", "EXPIRE $ 900", "GET $"];
    let mut recorded = Vec::new();
    for _ in 0..6 {
        for _ in 0..60 {
            link.call(
                &lines[random.random_range(0..lines.len())]
                    .replace('$', &random.random_range(0..9).to_string()),
            );
        }
        recorded.push(backup(&workspace, ""));
    }
    let check = |record: &Value| {
        let rebuilt =
            backup(&workspace, &format!(" --before-index {}", record["index"].as_u64().unwrap() + 1));
        assert!(record["state_hash"].is_string(), "{record}");
        assert_eq!([&rebuilt["index"], &rebuilt["state_hash"]], [&record["index"], &record["state_hash"]]);
    };
    recorded.iter().for_each(check);
    let late = "backup x.snap --data-dir data --before-index 100000";
    assert!(workspace.run(late, 5).contains("only up to index"));
    node.kill();
    recorded.iter().for_each(check);
}

/// Goal: a moment that the log no longer has is an error that names the oldest one.
#[test]
fn a_purged_moment_is_rejected() {
    let (mut node, workspace) = node();
    Link::to_node(&mut node).call("SET a 1");
    workspace.run("compact --data-dir data", 0);
    Link::to_node(&mut node).call("SET a 2");
    assert!(
        workspace.run("backup past.snap --data-dir data --at 1h", 7).contains("the oldest state is that of")
    );
}
