//! The first start on a directory of an old level, which raises it to the floor.

use std::path::Path;
use std::sync::Arc;

use kvorum::model::Level;
use kvorum::platform::clock::SystemClock;
use kvorum::platform::disk::Faulty;
use kvorum::raft::{Config, Node, Options};
use kvorum::storage::wal;

use super::committers::Committer;
use crate::backup::support::{eventually, runtime};
use crate::harness::fixture::{Fixture, disk_with_copy};

fn options(committer: Committer, disk: &Faulty) -> Options {
    committer.set(Options {
        raft: Config { heartbeat_ms: 10, election_min_ms: 50, election_max_ms: 100 },
        wal: wal::Config { segment_bytes: 64 << 10, ..wal::Config::default() },
        ..Options::new("/data", Arc::new(disk.clone()), Arc::new(SystemClock))
    })
}

/// Starts a node, and expects the recorded keys at the floor.
async fn check(fixture: &Fixture, options: Options, context: &str) {
    let node = Node::open(options).await.unwrap_or_else(|error| panic!("{context}: {error}"));
    eventually(context, || node.status().ready).await;
    assert_eq!(node.status().level, Level::FLOOR, "{context}");
    fixture.check_strings(&node, context).await;
    // It cannot save its time on a full disk.
    let _ = node.close().await;
}

/// Starts a node on a disk that loses its power at this operation. Returns whether the node was ready before.
async fn start_until(committer: Committer, disk: &Faulty, operation: u64) -> bool {
    disk.cut_off_at(operation);
    let Ok(node) = Node::open(options(committer, disk)).await else {
        assert!(disk.is_off(), "a node starts on a healthy disk");
        return false;
    };
    eventually("the raise or the cut", || disk.is_off() || node.status().ready).await;
    let is_ready = !disk.is_off();
    // It fails where the disk is off.
    let _ = node.close().await;
    is_ready
}

/// Goal: after a power cut at any disk operation of the first start, the next start has all keys and ends the raise.
#[test]
fn a_power_cut_during_the_raise_loses_nothing() {
    let fixture = Fixture::unpack("level-3");
    for committer in Committer::BOTH {
        for operation in 0.. {
            let disk = disk_with_copy(&fixture.directory.path().join("killed"));
            let was_ready = runtime().block_on(start_until(committer, &disk, operation));
            let left = options(committer, &disk.after_power_cut(operation));
            runtime().block_on(check(&fixture, left, &format!("{committer:?}, cut at {operation}")));
            if was_ready {
                assert!(operation > 0, "the raise writes to the disk");
                break;
            }
        }
    }
}

/// Goal: the raise needs no free space, because it may use the reserve of the log.
#[test]
fn an_old_directory_serves_reads_on_a_full_disk() {
    let fixture = Fixture::unpack("level-3");
    for committer in Committer::BOTH {
        for name in ["killed", "stopped"] {
            let disk = disk_with_copy(&fixture.directory.path().join(name));
            // The mark of a node that was killed in this boot. Any start needs space for it otherwise.
            let mark = br#"{"format": 1, "boot_id": "", "durability": "always"}"#;
            disk.put(Path::new("/data/running.json"), mark);
            disk.set_capacity(Some(1));
            let mut options = options(committer, &disk);
            // The share of votes in such a reserve exceeds the room in the last recorded segment.
            options.wal.segment_bytes = 1 << 20;
            runtime().block_on(check(&fixture, options, &format!("{committer:?}, {name}")));
        }
    }
}
