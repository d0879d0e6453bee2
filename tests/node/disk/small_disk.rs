//! Backups, exports, restores and recoveries of the real program on a small or full disk.

use std::path::Path;
use std::process::Output;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use serde_json::{Value, json};

use crate::harness::stop::SetOnDrop;
use crate::harness::tmpfs::Tmpfs;
use crate::harness::{Node, eventually, program};

const KEYS: u64 = 16;

fn text(path: &Path) -> &str {
    path.to_str().expect("UTF-8")
}

fn run(arguments: &[&str], data: &Path) -> Output {
    program(arguments).args(["--json", "--data-dir", text(data)]).output().expect("the program runs")
}

/// The number of keys that a successful command reports.
fn keys(arguments: &[&str], data: &Path) -> u64 {
    let output = run(arguments, data);
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice::<Value>(&output.stdout).expect("JSON")["keys"].as_u64().expect("a number")
}

/// Bytes that do not compress.
fn noise(seed: u64, length: usize) -> Vec<u8> {
    let mut state = seed;
    let mut next = || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 56) as u8
    };
    (0..length).map(|_| next()).collect()
}

fn put_keys(node: &Node, value_bytes: usize) {
    for number in 0..KEYS {
        assert_eq!(node.put(&format!("/v1/kv/k{number}"), &noise(number, value_bytes)).status / 100, 2);
    }
}

fn assert_serves(data: &Path, value_bytes: usize) {
    let node = Node::start(data);
    for number in 0..KEYS {
        assert!(node.get(&format!("/v1/kv/k{number}")).body == noise(number, value_bytes), "k{number}");
    }
}

/// Goal: a node without a free byte gives backups and exports, while it runs and after it was killed.
#[test]
fn a_full_node_gives_a_backup_running_or_stopped() {
    let place = tempfile::tempdir().expect("a directory");
    let Some(disk) = Tmpfs::mount(&place.path().join("disk"), 32 << 20) else { return };
    let data = disk.path().join("data");
    let mut running = Some(Node::start(&data));
    put_keys(running.as_ref().expect("it runs"), 20_000);
    for state in ["running", "stopped"] {
        disk.fill();
        let file = |name: &str| text(&place.path().join(format!("{state}-{name}"))).to_owned();
        assert_eq!(keys(&["backup", &file("backup")], &data), KEYS);
        assert_eq!(keys(&["backup", &file("local"), "--local"], &data), KEYS);
        assert_eq!(keys(&["backup", &format!("file://{}", file("url.backup"))], &data), KEYS);
        assert_eq!(keys(&["export", &file("rdb")], &data), KEYS);
        let restored = place.path().join(state);
        assert_eq!(keys(&["restore", &file("backup")], &restored), KEYS);
        assert_serves(&restored, 20_000);
        running.take().into_iter().for_each(Node::kill);
    }
}

/// Goal: backups from memory are whole while clients change the collections in them. A restore checks the hash of the state.
#[test]
fn collections_may_change_during_a_backup_from_memory() {
    let place = tempfile::tempdir().expect("a directory");
    let data = place.path().join("data");
    let Some(snapshots) = Tmpfs::mount(&data.join("snapshots"), 4_096) else { return };
    let node = Node::start(&data);
    let mut connection = node.connect();
    let mut change = |hash: usize, fields: std::ops::Range<usize>| {
        let pairs = fields.flat_map(|field| [format!("f{}", field % 1_000), format!("{field:040}")]);
        let command: Vec<_> = ["HSET".to_owned(), format!("h{hash}")].into_iter().chain(pairs).collect();
        let body = json!({ "command": command }).to_string();
        let headers = [("Content-Type", "application/json")];
        assert_eq!(connection.send("POST", "/v1/command", &headers, body.as_bytes()).status, 200);
    };
    (0..20).for_each(|hash| change(hash, 0..if hash % 2 == 0 { 1_000 } else { 3 }));
    let (is_over, has_begun) = (AtomicBool::new(false), AtomicBool::new(false));
    thread::scope(|scope| {
        let _stop = SetOnDrop(&is_over);
        scope.spawn(|| {
            for step in (0..).take_while(|_| !is_over.load(Ordering::Relaxed)) {
                change(step % 20, step..step + 1);
                has_begun.store(true, Ordering::Relaxed);
            }
        });
        eventually("the first write", || has_begun.load(Ordering::Relaxed).then_some(()));
        for round in 0..3 {
            let file = place.path().join(format!("{round}.backup"));
            assert_eq!(keys(&["backup", text(&file)], &data), 20);
            assert_eq!(keys(&["restore", text(&file)], &place.path().join(round.to_string())), 20);
        }
    });
    assert_eq!(std::fs::read_dir(snapshots.path()).expect("a directory").count(), 0);
}

/// Goal: 16 MiB of data are restored and recovered on the 120 MiB of the guide. Without space, the old node still starts.
#[test]
fn offline_commands_fit_the_disk_of_the_guide() {
    let place = tempfile::tempdir().expect("a directory");
    let Some(disk) = Tmpfs::mount(&place.path().join("disk"), 120 << 20) else { return };
    let (source, file, data) =
        (place.path().join("source"), place.path().join("backup"), disk.path().join("data"));
    let node = Node::start(&source);
    put_keys(&node, 1 << 20);
    assert_eq!(keys(&["backup", text(&file)], &source), KEYS);
    node.kill();
    assert_eq!(keys(&["restore", text(&file)], &data), KEYS);
    assert_has_short_segments(&data);

    disk.fill();
    let failed = run(&["recover", "--yes"], &data);
    assert!(String::from_utf8_lossy(&failed.stderr).contains("no space left"), "{failed:?}");
    disk.clear();
    assert_serves(&data, 1 << 20);

    assert_eq!(keys(&["recover", "--yes"], &data), KEYS);
    assert_has_short_segments(&data);
    assert_serves(&data, 1 << 20);
}

/// A longer segment may still fit, but would leave the node no space for its next snapshot.
fn assert_has_short_segments(data: &Path) {
    let files = std::fs::read_dir(data.join("wal")).expect("a log");
    let longest = files.map(|file| file.and_then(|file| file.metadata()).expect("a segment").len()).max();
    assert!(longest.is_some_and(|bytes| bytes <= 4 << 20), "{longest:?}");
}
