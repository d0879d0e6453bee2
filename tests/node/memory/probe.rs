//! Starts a node and measures its memory.

use std::process::Command;

use tempfile::TempDir;

use crate::harness::link::Link;
use crate::harness::require::skip;
use crate::harness::{Node, PROGRAM, eventually};

pub(super) const MIB: usize = 1 << 20;

/// No timeout ends a request or a connection while a test runs.
pub(super) const SETTINGS: &[(&str, &str)] = &[
    ("resp.listen", "127.0.0.1:0"),
    ("resp.send_timeout_ms", "3600000"),
    ("http.idle_timeout_ms", "3600000"),
    ("http.body_timeout_ms", "3600000"),
    ("http.request_timeout_ms", "60000"),
    ("wal.cache_bytes", "1MiB"),
    ("watch.buffer_bytes", "1MiB"),
];

pub(super) const PATIENT: &[(&str, &str)] = &[
    ("resp.listen", "127.0.0.1:0"),
    ("http.request_timeout_ms", "60000"),
    ("resp.quorum_timeout_ms", "50000"),
    ("scripts.max_time_ms", "50000"),
];

pub(super) fn start() -> (TempDir, Node, Link) {
    let directory = tempfile::tempdir().expect("a directory");
    let mut node = Node::start_with(directory.path(), SETTINGS);
    let link = Link::to_node(&mut node);
    (directory, node, link)
}

/// A size in the status of the process, in bytes.
pub(super) fn status(node: &Node, name: &str) -> usize {
    let text = std::fs::read_to_string(format!("/proc/{}/status", node.id())).expect("the node runs");
    let size = text.lines().find_map(|line| line.strip_prefix(name)?.split_whitespace().nth(1)?.parse().ok());
    size.map(|kibibytes: usize| kibibytes << 10).expect("a size")
}

/// The gauge `kvorum_client_memory_<name>`.
pub(super) fn gauge(node: &Node, name: &str) -> usize {
    let text = String::from_utf8(node.get("/metrics").body).expect("text");
    let line = text.lines().find(|line| line.starts_with(&format!("kvorum_client_memory_{name}")));
    line.and_then(|line| line.rsplit(' ').next()?.parse().ok()).expect("a number")
}

/// Runs the program in a mount namespace of its own, where the files of both cgroup versions show this limit.
pub(super) fn limited(bytes: usize) -> Option<Command> {
    let script = format!(
        "g=/sys/fs/cgroup; mount -t tmpfs none $g && mkdir $g/memory && echo {bytes} >$g/memory.max \
         && echo {bytes} >$g/memory/memory.limit_in_bytes && echo anon 0 | tee $g/memory.stat >$g/memory/memory.stat \
         && exec \"$0\" \"$@\""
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

/// Writes a file of the control group of a [`limited`] node, for both versions.
pub(super) fn write_group(node: &Node, [two, one]: [&str; 2], text: &str) {
    for file in [two.to_owned(), format!("memory/{one}")] {
        let path = format!("/proc/{}/root/sys/fs/cgroup/{file}", node.id());
        // The node never reads a file that is half written.
        std::fs::write(format!("{path}.new"), text).expect("the group has a directory");
        std::fs::rename(format!("{path}.new"), path).expect("it is renamed");
    }
}

/// Gives a [`limited`] node a limit that only throttles, and waits until it has noticed.
pub(super) fn throttle(node: &mut Node, bytes: usize) {
    write_group(node, ["memory.high"; 2], &bytes.to_string());
    wait_for_limit(node, bytes);
}

/// Changes the limit of a [`limited`] node, and waits until it has noticed.
pub(super) fn resize(node: &mut Node, bytes: usize) {
    write_group(node, ["memory.max", "memory.limit_in_bytes"], &bytes.to_string());
    wait_for_limit(node, bytes);
}

fn wait_for_limit(node: &mut Node, bytes: usize) {
    eventually("the node sees the limit", || {
        node.said().contains(&format!("\"limit_bytes\":{bytes},\"old_bytes")).then_some(())
    });
}

/// The peak of the memory that the kernel cannot reclaim. It omits the pages of the program, 60 MiB in a debug build.
pub(super) fn peak_bytes(node: &Node) -> usize {
    status(node, "VmHWM") - status(node, "RssFile")
}

/// A node that sees this memory limit, with its default buffers.
pub(super) fn start_limited(bytes: usize, settings: &[(&str, &str)]) -> Option<(TempDir, Node, Link)> {
    let directory = tempfile::tempdir().expect("a directory");
    let settings = [PATIENT, settings].concat();
    let mut node = Node::try_start(limited(bytes)?, directory.path(), &settings).expect("it starts");
    let link = Link::to_node(&mut node);
    Some((directory, node, link))
}
