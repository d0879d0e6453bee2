//! [`Options`] of a node, and how long work lets the other tasks of the runtime run.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::task::{block_in_place, yield_now};

use super::{Config, PeerConfig, SnapshotConfig};
use crate::model::sizing::{Configured, MAX_FEED_BYTES, MAX_KEEP_BYTES, Sizing};
use crate::model::{Level, Policy, RegistryChange, Settings, Timestamp};
use crate::platform::boxed::spawn_blocking;
use crate::platform::clock::Clock;
use crate::platform::disk::Disk;
use crate::storage::snapshot::AdminPassword;
use crate::storage::wal;

/// Apply pauses after this many commands.
const YIELD_COMMANDS: usize = 256;

/// The options with which a node is opened.
pub struct Options {
    /// The data directory.
    pub data_dir: PathBuf,
    /// How raft keeps time.
    pub raft: Config,
    /// Settings of the log on disk.
    pub wal: wal::Config,
    /// Bytes of log that stay behind the snapshots for members that lag.
    pub wal_keep_bytes: u64,
    /// The policy for periodic snapshots.
    pub snapshot: SnapshotConfig,
    /// How far back earlier states can be rebuilt.
    pub undo_window: UndoWindow,
    /// Derives the sizes from the machine and the load. `None`: the sizes in these options are fixed.
    pub sizing: Option<Sizing>,
    /// How the node finds and reaches other members.
    pub peer: PeerConfig,
    /// First settings of a new cluster. An existing cluster keeps its own.
    pub seed: Settings,
    /// The eviction policy of a new cluster. `None`: that of `seed`.
    pub policy: Option<Policy>,
    /// The further settings and the eviction rules of a new cluster.
    pub registry: Vec<RegistryChange>,
    /// The backup from which a new cluster begins, if any.
    pub restore_from: Option<Restore>,
    /// The only shard of that backup to restore. Without it the shards are merged.
    pub restore_shard: Option<u8>,
    /// The password that an admin of that backup gets.
    pub restored_admin: Option<AdminPassword>,
    /// The highest level that this node may use: at most [`Level::LATEST`].
    pub max_level: Level,
    /// Number of entries between two hashes of the state, which members compare.
    pub state_hash_every: u64,
    /// The source of time.
    pub clock: Arc<dyn Clock>,
    /// Access to files.
    pub disk: Arc<dyn Disk>,
    /// Decides when apply pauses for other tasks.
    pub yield_policy: Arc<dyn YieldPolicy>,
    /// Receives the reason why the start waits for an operator.
    pub obstacle: Arc<OnceLock<&'static str>>,
}

impl Options {
    /// The options of a node without other members. It has fixed sizes and no undo window.
    pub fn new(data_dir: impl Into<PathBuf>, disk: Arc<dyn Disk>, clock: Arc<dyn Clock>) -> Options {
        Options {
            data_dir: data_dir.into(),
            raft: Config::default(),
            wal: wal::Config::default(),
            wal_keep_bytes: MAX_KEEP_BYTES,
            snapshot: SnapshotConfig::default(),
            undo_window: UndoWindow::default(),
            sizing: None,
            peer: PeerConfig::default(),
            seed: Settings::default(),
            policy: None,
            registry: Vec::new(),
            restore_from: None,
            restore_shard: None,
            restored_admin: None,
            max_level: Level::LATEST,
            state_hash_every: 4_096,
            clock,
            disk,
            yield_policy: Arc::new(Cooperative),
            obstacle: Arc::default(),
        }
    }

    /// The sizing in force.
    pub(super) fn sizing(&self) -> Sizing {
        self.sizing.unwrap_or_else(|| self.fixed_sizing())
    }

    /// A sizing that keeps all sizes of these options.
    fn fixed_sizing(&self) -> Sizing {
        let configured = Configured {
            segment_bytes: Some(self.wal.segment_bytes),
            cache_bytes: Some(self.wal.cache_bytes as u64),
            keep_bytes: Some(self.wal_keep_bytes),
            every_bytes: Some(self.snapshot.every_bytes),
            every_entries: Some(self.snapshot.every_entries),
            side_buffer_bytes: Some(self.snapshot.side_buffer_bytes),
            feed_bytes: Some(MAX_FEED_BYTES),
        };
        Sizing { configured, ..Sizing::default() }
    }
}

/// How far back earlier states can be rebuilt.
#[derive(Clone, Copy, Debug, Default)]
pub struct UndoWindow {
    pub(crate) span: Duration,
    /// The limit for its snapshots and log; 0 is none.
    pub(crate) max_bytes: u64,
}

/// When the keys of a backup expire.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Lifetimes {
    /// At their deadlines. Keys whose deadline has passed are gone.
    #[default]
    Deadline,
    /// Each key has as much time left as it had at the time of the backup.
    Remaining,
}

impl Lifetimes {
    /// Each choice with its name in the configuration and on the command line. The default comes first.
    pub const ALL: [(&'static str, Lifetimes); 2] =
        [("deadline", Lifetimes::Deadline), ("remaining", Lifetimes::Remaining)];

    /// The choice of this name.
    pub fn named(name: &str) -> Option<Lifetimes> {
        Lifetimes::ALL.into_iter().find(|(known, _)| *known == name).map(|(_, choice)| choice)
    }
}

/// A backup to restore.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Restore {
    /// Path of the backup, or of any snapshot.
    pub file: PathBuf,
    /// When its keys expire.
    pub lifetimes: Lifetimes,
    /// Why it is restored.
    pub motive: Motive,
}

/// The reason for a restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Motive {
    /// An operator has named the backup, so it must exist.
    Request,
    /// It is the newest at the cluster's own `backup.url`, which has none before the first start.
    OwnBackups,
    /// The node has written it from the files of Redis.
    RedisFiles {
        /// The time that counts as that of the restore, so that the node knows its first revision in advance.
        at: Timestamp,
        /// Whether an operator has asked for the files. Otherwise the node has just found them.
        is_chosen: bool,
    },
}

/// A pause of apply.
pub type Pause = BoxFuture<'static, ()>;

/// Decides when apply pauses, so that other tasks of the runtime can run.
///
/// Apply is one task. A long entry would occupy a thread of the runtime, and delay heartbeats and votes. So
/// apply may pause after each transaction, within an entry too. Readers then see a part of the entry: see
/// `apply::replica` and `read::read_index`. The simulation uses this trait to model a slow machine.
pub trait YieldPolicy: Send + Sync + 'static {
    /// Called after each transaction and each entry, with the number of commands since the last pause.
    /// Returns the pause if one is due.
    fn pause(&self, commands: usize) -> Option<Pause>;
}

/// Lets the other tasks of the runtime run after every few hundred commands.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Cooperative;

impl YieldPolicy for Cooperative {
    fn pause(&self, commands: usize) -> Option<Pause> {
        (commands > YIELD_COMMANDS).then(|| yield_now().boxed())
    }
}

/// Runs work that may take long and cannot pause. Another thread takes over the other tasks of this one
/// meanwhile. So heartbeats are not delayed, though the runtime may have a single thread.
pub(crate) fn run_long<T>(work: impl FnOnce() -> T) -> T {
    let flavor = Handle::try_current().map(|runtime| runtime.runtime_flavor());
    // The runtime of a simulation has no other thread.
    if matches!(flavor, Ok(RuntimeFlavor::MultiThread)) { block_in_place(work) } else { work() }
}

/// Runs `work`, which waits for a disk, on a thread for blocking work.
pub(crate) async fn off_runtime<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    let done = spawn_blocking(work).await;
    done.unwrap_or_else(|panic| std::panic::resume_unwind(panic.into_panic()))
}
