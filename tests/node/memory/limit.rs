//! A node rejects writes before it reaches the memory limit of its control group.

use std::process::Command;

use super::probe::{MIB, SETTINGS, status};
use crate::harness::cluster::{Cluster, settled};
use crate::harness::link::Link;
use crate::harness::require::skip;
use crate::harness::{Node, PROGRAM, eventually};

/// Runs the program in a mount namespace of its own, where the files of both cgroup versions show this limit.
fn limited(bytes: usize) -> Option<Command> {
    let script = format!(
        "g=/sys/fs/cgroup; mount -t tmpfs none $g && mkdir $g/memory && echo {bytes} >$g/memory.max \
         && echo {bytes} >$g/memory/memory.limit_in_bytes && exec \"$0\" \"$@\""
    );
    let command = |program| {
        let mut command = Command::new("unshare");
        command.args(["--map-root-user", "--mount", "sh", "-c", &script, program]);
        command
    };
    if !command("true").status().is_ok_and(|status| status.success()) {
        skip("unshare cannot create a mount namespace");
        return None;
    }
    Some(command(PROGRAM))
}

/// The first word of each reply.
fn codes(link: &mut Link, lines: &[&str]) -> Vec<String> {
    let replies = link.pipeline(lines);
    replies.iter().filter_map(|reply| reply.split_whitespace().next()).map(str::to_owned).collect()
}

/// Goal: without `max_bytes` the store stops growing at half of a small limit, also after a restart. Reads,
/// overwrites and deletes go on, and deletes make space.
#[test]
fn a_full_node_rejects_only_growth() {
    let directory = tempfile::tempdir().expect("a directory");
    let start = || Some(Node::try_start(limited(256 * MIB)?, directory.path(), SETTINGS).expect("it starts"));
    let Some(node) = start() else { return };
    let value = "v".repeat(MIB);
    let rejected = (0..200).find(|n| node.put(&format!("/v1/kv/{n}"), value.as_bytes()).status != 201);
    assert_eq!(rejected, Some(127));
    assert!(status(&node, "VmHWM") < 256 * MIB);
    node.kill();
    let mut node = start().expect("it worked before");
    assert!(status(&node, "VmHWM") < 256 * MIB);
    node.put("/v1/kv/new", value.as_bytes()).problem(507, "out-of-memory");
    let set = |key| format!("SET {key} {value}");
    let lines = [&set("new"), "COPY 1 new", "GET 1", &set("1"), "DEL 2", &set("new")];
    assert_eq!(
        codes(&mut Link::to_node(&mut node), &lines),
        ["-OOM", "-OOM", "$1048576", "+OK", ":1", "+OK"]
    );
}

/// Goal: a leader whose resident memory is at its limit rejects forwarded values, and applies the deletes among them.
#[test]
fn a_full_leader_rejects_forwarded_writes() {
    let Some(command) = limited(MIB) else { return };
    let cluster = Cluster::of(2, 1).with("resp.listen", "127.0.0.1:0");
    let leader = cluster
        .try_begin_as(command, cluster.path(0), cluster.peers[0], &[])
        .join()
        .expect("no panic")
        .expect("it starts");
    let learner = cluster.try_begin(1, &[("cluster.role", "learner")]);
    let mut learner = learner.join().expect("no panic").expect("it starts");
    settled(&leader, 1, 2);
    let response = eventually("the leader responds", || {
        Some(learner.put("/v1/kv/k", b"v")).filter(|response| response.status != 503)
    });
    response.problem(507, "out-of-memory");
    let mut link = Link::to_node(&mut learner);
    assert_eq!(codes(&mut link, &["SET k v", "DEL k", "INCR k"]), ["-OOM", ":0", "-OOM"]);
    assert_eq!(codes(&mut link, &["SET k v GET"]), ["-TRYAGAIN"]);
    assert_eq!(leader.get("/v1/kv/k").status, 404);
}
