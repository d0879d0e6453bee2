//! Starts a node and measures its memory.

use tempfile::TempDir;

use crate::harness::Node;
use crate::harness::link::Link;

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
