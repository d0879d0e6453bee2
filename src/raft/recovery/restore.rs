//! Creates a new cluster from a backup.
//!
//! ```text
//! verify source -> restore.json -> remove leftovers -> join.json -> snapshot -> log -> node.json
//!   -> remove restore.json
//! ```
//!
//! Each step is durable before the next. The first step changes nothing. Between it and `node.json` the
//! directory has no node: [`restore`] then starts again from the beginning, and so does a node that begins
//! with a backup. Any other start refuses the directory. From `node.json` on it is an ordinary directory.
//! A restore that fails before that removes its files and its mark.
//!
//! The new cluster has its own id. Its revision and all versions rise by [`Version::restore_step`]. So no
//! ETag, no fencing token and no member of an earlier cluster is valid in the new one. The new cluster has one
//! voter, or all founders if several nodes create it. Only the creator has the content then, and sends the
//! others a snapshot once a quorum has elected it. The log continues at the index of the backup. It is empty,
//! and its first vote is not below the terms of the backup.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, mpsc};

use bytes::Bytes;
use openraft::Membership;

use crate::model::member::Member;
use crate::model::{Level, ShardId, Version};
use crate::platform::clock::Clock;
use crate::platform::disk::Disk;
use crate::platform::system::random_id;
use crate::raft::log::GroupLog;
use crate::raft::types::{GROUP, encode_membership};
use crate::raft::{Lifetimes, Motive, OpenError, Restore};
use crate::storage::bucket::{self, Location};
use crate::storage::directory::{ADMIN_SOCKET, Directory};
use crate::storage::snapshot::{self, AdminPassword, Change, Deadlines, Folder, Rewrite};
use crate::storage::wal::{self, Durability, Identity, LogId, Vote, Wal};

/// Names that may exist in an empty directory. The restore checks the content of log and snapshots.
const IGNORED_IN_EMPTY: [&str; 6] = ["lock", "lost+found", "join.json", "wal", "snapshots", ADMIN_SOCKET];

const NO_BACKUP: &str =
    "there is no backup to restore. Correct `cluster.restore_from`, or clear it to start empty";

/// A restore undoes each revocation since the backup, so its output says so.
pub(crate) const OLD_LOGINS: &str = "Users and tokens are as they were at the backup: a token or password that was revoked since \
     works again, and one that was created since does not.";

/// A cluster that was created from a backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Restored {
    /// The new cluster.
    pub cluster: u128,
    /// The last entry that the backup includes.
    pub index: u64,
    /// Its revision.
    pub revision: u64,
    /// Number of keys. Expired keys that were not removed yet count too.
    pub keys: u64,
}

/// A new cluster, and its id as a shard if it must be readmitted.
pub(crate) type Created = (Restored, Option<ShardId>);

/// Turns `data_dir`, which must be empty or missing, into the sole voter of a new cluster with the content of
/// a backup. With a shard, it restores only that one; otherwise the shards are merged. Calls `progress` now and
/// then with the amount that is done and the total.
///
/// # Errors
/// [`OpenError::NotEmpty`] and [`OpenError::Locked`] for the directory, [`OpenError::Damaged`] and
/// [`OpenError::LevelTooHigh`] for the backup. After these the directory holds at most a lock. After any
/// other error it starts as it did before, and the restore can be repeated.
pub fn restore(
    disk: Arc<dyn Disk>,
    data_dir: &Path,
    wal: wal::Config,
    clock: &dyn Clock,
    what: (&Restore, Option<ShardId>),
    progress: &mut dyn FnMut(u64, u64),
) -> Result<Created, OpenError> {
    let directory = Directory::new(disk, data_dir);
    let _lock = directory.lock()?;
    expect_empty(&directory)?;
    let (what, shard) = what;
    create(&directory, (wal, clock), Source { what, shard, admin: None }, &BTreeMap::new(), progress)
}

/// The backup from which a new cluster begins, and the means to write it.
#[derive(Clone)]
pub(crate) struct Beginning {
    pub(crate) what: Restore,
    /// The only shard to restore, if any.
    pub(crate) shard: Option<ShardId>,
    pub(crate) admin: Option<AdminPassword>,
    pub(crate) wal: wal::Config,
    pub(crate) clock: Arc<dyn Clock>,
}

impl Beginning {
    /// Resolves a prefix to its newest backup, and reads the level of the backup. `None` if the cluster starts empty.
    /// Blocks.
    pub(crate) fn resolve(mut self, directory: &Directory) -> Result<Option<(Beginning, Level)>, OpenError> {
        let disk = directory.disk().as_ref();
        let Some(file) = find_backup(disk, &self.what, self.shard)? else {
            let shard = self.shard.map(|shard| shard.0);
            tracing::info!(url = %self.what.file.display(), shard, "there is no backup to restore: the cluster starts empty");
            return Ok(None);
        };
        let level = snapshot::level(disk, &file)?;
        self.what.file = file;
        Ok(Some((self, level)))
    }

    /// Turns the directory into that of the first founder, with the content of the backup. Removes the
    /// leftovers of an earlier attempt.
    pub(crate) fn create(
        &self,
        directory: &Directory,
        founders: &BTreeMap<u64, Member>,
    ) -> Result<(), OpenError> {
        let (wal, clock, what) = (self.wal, self.clock.as_ref(), &self.what);
        let (Restored { cluster, index, keys, .. }, detached) = create(
            directory,
            (wal, clock),
            Source { what, shard: self.shard, admin: self.admin.clone() },
            founders,
            &mut |_, _| {},
        )?;
        let file = what.file.display();
        let cluster = format!("{cluster:032x}");
        tracing::info!(%file, cluster, index, keys, "this node has restored a backup");
        if !matches!(what.motive, Motive::RedisFiles { .. }) {
            tracing::warn!("{OLD_LOGINS}");
        }
        if let Some(ShardId(shard)) = detached {
            tracing::warn!(shard, "the restored shard serves nothing until `kvorum shard add` readmits it");
        }
        Ok(())
    }
}

/// The file that `cluster.restore_from` stands for. `None` if the cluster may start empty: its own prefix has no backup yet,
/// or it is a further shard. All shards of a deployment share a URL, and such a shard may be younger than the backups there.
pub(crate) fn find_backup(
    disk: &dyn Disk,
    what: &Restore,
    shard: Option<ShardId>,
) -> Result<Option<PathBuf>, OpenError> {
    let from = &what.file;
    let file = bucket::locate(from).map_err(|error| OpenError::io(from, error))?;
    match (&file, shard.filter(|shard| *shard != ShardId::FIRST && Location::is_url(from))) {
        (Some(file), Some(shard)) if !snapshot::has_shard(disk, file, shard)? => Ok(None),
        (None, None) if what.motive != Motive::OwnBackups => {
            Err(OpenError::io(from, io::Error::other(NO_BACKUP)))
        }
        _ => Ok(file),
    }
}

/// The id of the cluster in a data directory. `None` if there is none, or if its newest snapshot shows a restore, a recovery
/// or a further shard. The node may be running.
pub(crate) fn original_cluster(disk: &Arc<dyn Disk>, data_dir: &Path) -> Option<u128> {
    let directory = Directory::new(Arc::clone(disk), data_dir);
    let cluster = directory.known().ok()??.cluster;
    let snapshots = Folder::for_reading(Arc::clone(disk), &directory.snapshots()).list().ok()?;
    let Some(newest) = snapshots.first() else { return Some(cluster) };
    let revision = snapshot::verify(&**disk, &newest.path).ok()?.globals.revision;
    let is_first = snapshot::has_shard(&**disk, &newest.path, ShardId::FIRST).ok()?;
    (revision < Version::FALLBACK_STEP && is_first).then_some(cluster)
}

fn expect_empty(directory: &Directory) -> Result<(), OpenError> {
    let is_empty = if directory.is_being_restored()? {
        !directory.has_node()? && !directory.is_being_recovered()?
    } else {
        let names = directory.names(directory.root())?;
        names.iter().all(|name| {
            IGNORED_IN_EMPTY.contains(&name.as_str()) || name.ends_with(crate::platform::disk::TEMPORARY)
        }) && is_blank(directory)?
    };
    if is_empty { Ok(()) } else { Err(OpenError::NotEmpty(directory.root().to_owned())) }
}

/// Whether log and snapshots hold at most the leftovers of an unfinished first start.
fn is_blank(directory: &Directory) -> Result<bool, OpenError> {
    Ok(directory.names(&directory.snapshots())?.is_empty() && directory.log_is_blank()?)
}

/// The content of a new cluster.
pub(super) struct Source<'a> {
    pub(super) what: &'a Restore,
    /// The only shard to restore, if any.
    pub(super) shard: Option<ShardId>,
    pub(super) admin: Option<AdminPassword>,
}

/// As [`restore`], but in a locked directory that is not checked. Without founders the node is the only
/// voter.
pub(super) fn create(
    directory: &Directory,
    (wal, clock): (wal::Config, &dyn Clock),
    Source { what, shard, admin }: Source<'_>,
    founders: &BTreeMap<u64, Member>,
    progress: &mut dyn FnMut(u64, u64),
) -> Result<Created, OpenError> {
    let deadlines = match what.lifetimes {
        Lifetimes::Deadline => Deadlines::Kept,
        Lifetimes::Remaining => Deadlines::From(clock.wall()),
    };
    let at = if let Motive::RedisFiles { at, .. } = what.motive { at } else { clock.wall() };
    let change = Change { hash_seed: random_id(), at, deadlines };
    let disk = directory.disk();
    let mut rewrite =
        Rewrite::survey(&**disk, &what.file, shard, change, admin, &mut |done, of| progress(done, 2 * of))?;
    let was_marked = directory.is_being_restored()?;
    let written = write_node(directory, &mut rewrite, wal, founders, progress);
    if written.is_err() && !directory.has_node().unwrap_or(true) {
        // The first error is the one to report. After a second one the mark stays, as after a crash.
        _ = if was_marked { directory.clear_restore() } else { directory.abandon_restore() };
    }
    let identity = written?;
    directory.finish_restore()?;
    let index = rewrite.last_log().index;
    let globals = rewrite.globals();
    let restored =
        Restored { cluster: identity.cluster, index, revision: globals.revision, keys: globals.keys };
    Ok((restored, rewrite.detached_shard()))
}

/// Takes the steps from `restore.json` to `node.json`.
fn write_node(
    directory: &Directory,
    rewrite: &mut Rewrite,
    wal: wal::Config,
    founders: &BTreeMap<u64, Member>,
    progress: &mut dyn FnMut(u64, u64),
) -> Result<Identity, OpenError> {
    let disk = directory.disk();
    directory.begin_restore()?;
    let identity = directory.first_identity()?;
    rewrite.keep_rules(identity.cluster);
    let folder = Folder::open(Arc::clone(disk), &directory.snapshots())?;
    let of = (identity.cluster, membership(&identity, founders));
    rewrite.write(&**disk, &folder, of, &mut |done, of| progress(of + done, 2 * of))?;
    begin_log(directory, identity, wal, rewrite.last_log())?;
    directory.finish(&identity)?;
    Ok(identity)
}

/// The membership with all founders as voters. Without founders this node is the only voter.
fn membership(identity: &Identity, founders: &BTreeMap<u64, Member>) -> Bytes {
    let mut members = founders.clone();
    if members.is_empty() {
        members.insert(identity.node, Member { incarnation: identity.incarnation, ..Member::default() });
    }
    let voters: BTreeSet<u64> = members.keys().copied().collect();
    encode_membership(&Membership::new(vec![voters], members).expect("the voters are the members"))
}

/// Creates an empty log that continues after `last_log`.
fn begin_log(
    directory: &Directory,
    identity: Identity,
    config: wal::Config,
    last_log: LogId,
) -> Result<(), OpenError> {
    let config = wal::Config { durability: Durability::Always, ..config };
    let wal = Wal::open(Arc::clone(directory.disk()), &directory.wal(), identity, config)?;
    let (sender, done) = mpsc::channel();
    let callback = || {
        let sender = sender.clone();
        // The receiver is gone only if the first of the two operations has failed.
        Box::new(move |result| drop(sender.send(result)))
    };
    // The term of the next leader must be higher than all terms in the backup.
    let vote = Vote { term: last_log.term, node: identity.node, committed: false };
    let log = GroupLog::new(&wal, GROUP);
    log.save_vote(vote, callback());
    log.purge_upto(last_log, callback());
    let results = done.iter().take(2).collect::<Result<(), wal::Error>>();
    // After an error too, the threads of the log must end before its files are removed.
    results.and(wal.close()).map_err(OpenError::from)
}
