//! A full container evicts a `last` key only as the last resort.

use std::ops::Range;

use super::probe::{MIB, PATIENT, limited, resize, start_limited, throttle, write_group};
use crate::harness::cluster::{Cluster, cluster, leader_of, one_history, settled};
use crate::harness::link::Link;
use crate::harness::{Node, eventually};

/// A cache keeps about 64 MiB of keys in this container.
const CONTAINER_BYTES: usize = 96 * MIB;
const SETTINGS: &[(&str, &str)] = &[
    ("store.max_bytes", "256MiB"),
    ("store.eviction", "lru"),
    ("store.eviction_rules", "last prefix=job:, last collections"),
];

const SHORT_MEMBER: &str = "a member is short of memory: the store evicts only normal keys for it, and then rejects writes that add data";

/// Jobs have 64 KiB each.
const JOBS_PER_MIB: usize = 16;

/// Writes these mebibytes of jobs. Returns the first error.
fn add_jobs(link: &mut Link, mebibytes: Range<usize>) -> Result<(), String> {
    let job = "j".repeat(MIB / JOBS_PER_MIB);
    for number in mebibytes.start * JOBS_PER_MIB..mebibytes.end * JOBS_PER_MIB {
        let reply = link.call(&format!("SET job:{number} {job}"));
        if reply != "OK" {
            return Err(reply);
        }
    }
    Ok(())
}

/// The number of keys of a class, and of its evictions.
fn class(node: &Node, name: &str) -> (usize, usize) {
    let view = node.get("/v1/eviction").json();
    let number = |figure| view["classes"][name][figure].as_u64().unwrap() as usize;
    (number("keys"), number("evictions"))
}

/// Goal: jobs that fill most of a container outlast a cache beside them. Only newer jobs displace them, after all pages.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn pages_never_displace_jobs() {
    let Some((_directory, node, mut link)) = start_limited(CONTAINER_BYTES, SETTINGS) else { return };
    add_jobs(&mut link, 0..40).unwrap();
    link.set_pages(0..64 * 60).unwrap();
    assert_eq!(class(&node, "last"), (40 * JOBS_PER_MIB, 0));
    assert!(class(&node, "normal").1 > 0);

    add_jobs(&mut link, 40..90).unwrap();
    assert_eq!(class(&node, "normal").0, 0);
    assert!(class(&node, "last").1 > 0);
    // The next eviction would take such a key itself. The second command goes through a round.
    let page = "p".repeat(MIB);
    // The capacity rises when other memory is freed, so each attempt fills the store with new jobs.
    let mut written = 90;
    for command in [format!("SET large {page}"), format!("APPEND large {page}")] {
        eventually("the store is full", || {
            link.check(&[(&format!("RPUSH queue {page}"), "1"), ("DEL queue", "1")]);
            add_jobs(&mut link, written..written + 2).unwrap();
            written += 2;
            link.call("DEL large");
            link.call(&command).starts_with("-OOM").then_some(())
        });
    }
}

/// Goal: the old version of a list that only an unread reply keeps alive costs no key.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn an_unread_reply_evicts_nothing() {
    let Some((_directory, mut node, mut link)) = start_limited(256 * MIB, SETTINGS) else { return };
    let elements = format!(" {}", "r".repeat(10_000)).repeat(100);
    let report = |link: &mut Link| (0..30).for_each(|_| _ = link.number(&format!("RPUSH report{elements}")));
    report(&mut link);
    add_jobs(&mut link, 0..100).unwrap();
    let mut reader = Link::to_node(&mut node);
    reader.begin(&["PING", "LRANGE report 0 -1"]);
    assert_eq!(reader.text(), "PONG");
    link.check(&[("DEL report", "1")]);
    report(&mut link);
    // Without the reader's 29 MiB, more than 30 MiB of pages would fit beside the 129 MiB of jobs.
    link.set_pages(0..64 * 120).unwrap();
    eventually("the store has the space of the old version", || {
        link.set_pages(0..64 * 8).unwrap();
        (link.info("memory", "used_memory") > 185 * MIB as u64).then_some(())
    });
    assert_eq!(class(&node, "last").1, 0);
}

/// Goal: the table of tracked keys stays within a sixteenth of the container.
#[test]
fn tracked_keys_fit_their_container() {
    let Some((_directory, mut node, mut link)) = start_limited(CONTAINER_BYTES, SETTINGS) else { return };
    let mut sink = Link::to_node(&mut node);
    let id = sink.number("CLIENT ID");
    link.check(&[(&format!("CLIENT TRACKING ON REDIRECT {id}"), "OK")]);
    for part in 0..100 {
        let keys = String::from_iter((0..100).map(|number| format!(" {part:0>2000}{number:0>2000}")));
        assert_eq!(link.number(&format!("EXISTS{keys}")), 0);
    }
    let keys = link.info("stats", "tracking_total_keys") as usize;
    assert!((1..CONTAINER_BYTES / 16 / 4_000).contains(&keys), "{keys}");
}

/// Goal: another process in the group takes the space of pages, but never that of jobs.
#[test]
fn another_process_evicts_no_job() {
    let Some((_directory, mut node, mut link)) = start_limited(CONTAINER_BYTES, SETTINGS) else { return };
    add_jobs(&mut link, 0..40).unwrap();
    link.set_pages(0..64 * 5).unwrap();
    write_group(&node, ["memory.stat"; 2], &format!("anon {0}\ntotal_rss {0}\n", 200 * MIB));
    node.wait_for(SHORT_MEMBER);
    eventually("the pages are gone", || (class(&node, "normal").0 == 0).then_some(()));
    assert!(add_jobs(&mut link, 40..41).unwrap_err().starts_with("-OOM"));
    assert_eq!(class(&node, "last"), (40 * JOBS_PER_MIB, 0));
}

/// Goal: a limit that only throttles takes the pages, and no job. The limit that kills still does.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_soft_limit_evicts_no_job() {
    let Some((_directory, mut node, mut link)) = start_limited(1 << 30, SETTINGS) else { return };
    add_jobs(&mut link, 0..80).unwrap();
    link.set_pages(0..64 * 5).unwrap();
    throttle(&mut node, 48 * MIB);
    node.wait_for(SHORT_MEMBER);
    eventually("the pages are gone", || (class(&node, "normal").0 == 0).then_some(()));
    assert!(add_jobs(&mut link, 80..81).unwrap_err().starts_with("-OOM"));
    assert_eq!(class(&node, "last"), (80 * JOBS_PER_MIB, 0));
    write_group(&node, ["memory.max", "memory.limit_in_bytes"], &CONTAINER_BYTES.to_string());
    eventually("jobs go", || (class(&node, "last").1 > 0).then_some(()));
}

/// Goal: other processes stop writes only near the limit that kills. The error and the log then name them.
#[test]
fn other_processes_reject_writes_only_before_a_kill() {
    let Some((_directory, mut node, mut link)) = start_limited(16 << 30, SETTINGS) else { return };
    let use_up = |node: &Node, bytes| {
        write_group(node, ["memory.stat"; 2], &format!("anon {bytes}\ntotal_rss {bytes}\n"))
    };
    use_up(&node, 8_100 * MIB);
    throttle(&mut node, 8 << 30);
    // The next change shows that the node has taken samples with the first one.
    throttle(&mut node, 7 << 30);
    link.check(&[("SET a 1", "OK")]);
    use_up(&node, 16_300 * MIB);
    let warning = node.wait_for(
        "other processes fill the control group, so this node rejects writes of values before the kernel kills: raise the limit of the group, or move the node out of it",
    );
    assert!(warning["group"].as_str().unwrap().starts_with("/sys/fs/cgroup"), "{warning}");
    assert!(warning["other_bytes"].as_u64() > Some(16_000 << 20), "{warning}");
    for command in ["SET b 1", "RPUSH queue 1"] {
        let reply = link.call(command);
        assert!(reply.starts_with("-OOM command not allowed") && reply.contains("container"), "{reply}");
    }
}

/// Goal: for one small voter the cluster rejects growth, names the member and lets workers go on, whoever leads. Jobs go
/// only once a second voter is short of memory.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn only_a_majority_evicts_jobs() {
    let places =
        Cluster::of(3, 3).with_all(PATIENT).with_all(SETTINGS).with("cluster.state_hash_every", "16");
    let begin = |n| Some(places.try_begin_as(limited(1 << 30)?, places.path(n), places.peers[n], &[]));
    let Some(starting) = (0..3).map(begin).collect::<Option<Vec<_>>>() else { return };
    let mut nodes = Vec::from_iter(starting.into_iter().map(|node| node.join().unwrap().unwrap()));
    settled(&nodes[0], 3, 3);
    let leader = leader_of(&nodes);
    let [small, other] = [1, 2].map(|step| (leader + step) % 3);
    let mut link = Link::to_node(&mut nodes[other]);
    add_jobs(&mut link, 0..80).unwrap();
    link.set_pages(0..64).unwrap();
    link.check(&[
        ("XADD stream 1 job a", "1-0"),
        ("XGROUP CREATE stream workers 0", "OK"),
        ("RPUSH queue a b", "2"),
    ]);

    resize(&mut nodes[small], CONTAINER_BYTES);
    let member = cluster(&nodes[small])["node"].clone();
    assert_eq!(nodes[leader].wait_for(SHORT_MEMBER)["member"], member);
    let status = String::from_utf8(nodes[other].client(&["cluster", "status"]).stdout).unwrap();
    assert!(status.contains(&format!("member {member}, short of memory")), "{status}");
    eventually("the pages are gone", || (class(&nodes[other], "normal").0 == 0).then_some(()));
    for growth in ["SET job:new a", "RPUSH queue c", "SET page a"] {
        assert!(link.call(growth).starts_with("-OOM"), "{growth}");
    }
    link.check(&[
        ("XREADGROUP GROUP workers one STREAMS stream >", "[[stream [[1-0 [job a]]]]]"),
        ("LMOVE queue working LEFT LEFT", "a"),
    ]);
    let transfer = nodes[other].client(&["cluster", "transfer", &member.to_string()]);
    assert!(transfer.status.success(), "{transfer:?}");
    nodes[small].wait_for(SHORT_MEMBER);
    link.check(&[("LPOP working", "a")]);
    assert_eq!(class(&nodes[other], "last"), (80 * JOBS_PER_MIB + 2, 0));

    resize(&mut nodes[other], CONTAINER_BYTES);
    eventually("the store fits", || (link.info("memory", "used_memory") < 72 * MIB as u64).then_some(()));
    one_history(&nodes);
}
