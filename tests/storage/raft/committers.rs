//! A node without peers commits by itself, and any other through openraft. Both keep the same files and report alike.

use std::sync::Arc;
use std::time::Duration;

use kvorum::model::{Command, Condition, Expiry, Key, Timestamp, Transaction, Ttl};
use kvorum::platform::clock::ManualClock;
use kvorum::platform::disk::{Fault, Faulty, Operation};
use kvorum::raft::{Failure, Node, Options, WriteError};
use kvorum::storage::wal::{self, Durability};
use tokio::time::{Instant, timeout};

const PATIENCE: Duration = Duration::from_secs(60);
const EIO: i32 = 5;

#[derive(Clone, Copy, Debug)]
pub(super) enum Committer {
    Sole,
    Raft,
}

impl Committer {
    pub(super) const BOTH: [Committer; 2] = [Committer::Sole, Committer::Raft];

    pub(super) fn set(self, mut options: Options) -> Options {
        options.peer.advertise = matches!(self, Committer::Raft).then(|| "node:1".to_owned());
        options
    }
}

async fn open(disk: &Faulty, committer: Committer, durability: Durability) -> Arc<Node> {
    let clock = Arc::new(ManualClock::new(Timestamp(1_700_000_000_000)));
    let options = Options {
        wal: wal::Config { segment_bytes: 64 << 10, durability, ..wal::Config::default() },
        wal_keep_bytes: 0,
        ..Options::new("/data", Arc::new(disk.clone()), clock)
    };
    Node::open(committer.set(options)).await.expect("a start")
}

async fn write(node: &Node, n: u64) -> Result<(), WriteError> {
    let key = Key::new(format!("key{}", n % 17)).expect("a short key");
    let expiry = Expiry::After(Ttl::from_millis(60_000 + n).expect("in range"));
    let command = match n % 5 {
        0 => Command::Delete { key, condition: Condition::Always },
        1 => Command::Add { key, by: 1 },
        _ => Command::Set { key, value: format!("{n:.<900}").into(), expiry, condition: Condition::Always },
    };
    node.write(Transaction::single(command), Instant::now() + PATIENCE).await.map(drop)
}

/// Goal: the same writes give the same state, also after the other committer has replayed them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn both_reach_the_same_state() {
    let first = Faulty::new();
    open(&first, Committer::Sole, Durability::Always).await.close().await.expect("a clean stop");
    let mut hashes = Vec::new();
    for (writer, reader) in [(Committer::Sole, Committer::Raft), (Committer::Raft, Committer::Sole)] {
        let disk = first.after_kill();
        let node = open(&disk, writer, Durability::Always).await;
        for n in 0..300 {
            write(&node, n).await.expect("a write");
        }
        let replayed = open(&disk.after_power_cut(1), reader, Durability::Always).await;
        for node in [node, replayed] {
            hashes.push(node.snapshot().await.expect("a snapshot").state_hash.to_string());
            node.close().await.expect("a clean stop");
        }
    }
    assert!(hashes.iter().all(|hash| *hash == hashes[0]), "{hashes:#?}");
}

/// Goal: the status and the overview follow the log, whose end openraft does not see on a node without peers.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn both_report_their_positions() {
    for committer in Committer::BOTH {
        let disk = Faulty::new();
        let node = open(&disk, committer, Durability::Always).await;
        let last = node.status().last_log_index + 300;
        for n in 0..300 {
            write(&node, n).await.expect("a write");
        }
        assert_eq!(node.compact().await.expect("a compaction").index, last, "{committer:?}");
        let (status, cluster) = (node.status(), node.cluster().await);
        let positions = [
            status.commit_index,
            status.applied_index,
            status.snapshot_index,
            status.purged_index,
            status.last_log_index,
        ];
        assert_eq!(positions, [last; 5], "{committer:?}");
        assert_eq!((status.role, status.ready, status.wal.segments), ("leader", true, 1), "{committer:?}");
        assert_eq!(
            (cluster.commit_index, cluster.members[0].matched_index),
            (last, Some(last)),
            "{committer:?}"
        );
        node.close().await.expect("a clean stop");
    }
}

/// Goal: after a failed write of the log the node stops, and has applied nothing of that entry.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failed_log_stops_a_node_without_peers() {
    for durability in [Durability::Always, Durability::Interval] {
        let disk = Faulty::new();
        let node = open(&disk, Committer::Sole, durability).await;
        let applied = node.status().applied_index;
        disk.inject(Fault {
            operation: Operation::Write,
            name: String::new(),
            skip: 0,
            times: u64::MAX,
            errno: EIO,
        });
        assert!(write(&node, 2).await.is_err(), "{durability:?}");
        let failure = timeout(PATIENCE, node.failed()).await.expect("the failure is noticed");
        assert!(matches!(failure, Failure::Log(_)), "{durability:?}: {failure}");
        assert_eq!(write(&node, 3).await, Err(WriteError::Unavailable), "{durability:?}");
        assert_eq!((node.status().applied_index, node.store_status().keys), (applied, 0), "{durability:?}");
        assert!(node.close().await.is_err(), "{durability:?}");
    }
}
