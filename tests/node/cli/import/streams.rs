//! The import of streams.

use super::servers::{Servers, counts, reason};

/// Goal: entries, IDs, groups, consumers and pending entries arrive, also those whose entry was deleted or trimmed.
#[test]
fn streams_keep_their_groups() {
    let Some(mut servers) = Servers::start(&[], &[]) else { return };
    let entries: Vec<_> = (1..=2_500).map(|n| format!("XADD jobs {n}-1 n {n} n again")).collect();
    servers.source.calls(&entries);
    let replies = servers.source.calls(&[
        "XGROUP CREATE jobs workers 0",
        "XGROUP CREATE jobs late $",
        "XGROUP CREATECONSUMER jobs workers idle",
        "XREADGROUP GROUP workers ada COUNT 1200 STREAMS jobs >",
        "XREADGROUP GROUP workers bob COUNT 5 STREAMS jobs >",
        "XCLAIM jobs workers bob 0 7-1 IDLE 500000 RETRYCOUNT 9",
        "XACK jobs workers 8-1",
        "XTRIM jobs MINID 3",
        "XDEL jobs 5-1 2500-1",
        "EXPIRE jobs 900",
        "XGROUP CREATE new group $ MKSTREAM",
        "XADD drained 1-1 a b",
        "XGROUP CREATE drained group 0",
        "XREADGROUP GROUP group ada STREAMS drained >",
        "XTRIM drained MAXLEN 0",
    ]);
    assert!(!replies.iter().any(|reply| reply.starts_with('-')), "{replies:?}");

    assert_eq!(counts(&servers.import("--json", 0)), [3, 0, 3]);
    for (key, group) in [("jobs", "workers"), ("new", "group"), ("drained", "group")] {
        servers.same(&format!("XRANGE {key} - +"));
        servers.same(&format!("XINFO GROUPS {key}"));
        servers.same(&format!("XPENDING {key} {group}"));
        servers.same(&format!("PEXPIRETIME {key}"));
        // The fields before this one describe the memory layout.
        let [theirs, ours] = [&mut servers.source, &mut servers.target].map(|link| {
            link.call(&format!("XINFO STREAM {key}")).split_once("last-generated-id").unwrap().1.to_owned()
        });
        assert_eq!(ours, theirs, "{key}");
    }
    let idle = servers.target.call("XPENDING jobs workers IDLE 500000 - + 10");
    assert!(idle.starts_with("[[7-1 bob 5") && idle.ends_with(" 9]]"), "{idle}");

    assert_eq!(counts(&servers.import("--json", 0)), [0, 3, 3]);
    servers.source.number("XACK jobs workers 9-1");
    assert!(reason(&servers.import("--json", 1), "jobs").contains("--overwrite"));
}
