//! The identity of a node: `node.json` and the other marks in its data directory.
//!
//! ```text
//! data/lock            locked while a process uses the directory
//! data/restore.json    {format}                              exists while a backup is being restored
//! data/join.json       {format, nonce, incarnation, promise, given, founders, level}
//!                      written first, so that a first start can be repeated
//! data/wal/            the log; written second
//! data/node.json       {format, cluster, node, incarnation}   written last: from then on the node exists
//! data/retired.json    {format, reason, is_done, cluster, node}
//!                      exists once the node has asked to leave, or is no longer a member
//! data/running.json    {format, boot_id, durability}          exists from the start to a clean shutdown
//! data/stopped.json                                          the files of the last clean stop (`leftovers`)
//! data/created.json                                          tells a copy of the directory from the original (`copies`)
//! data/standalone.json {format}                              the node starts by itself after a power cut
//! data/time.json       {format, cluster, at_ms, sum}          lower bound of cluster time (`time_note`)
//! data/clock.json      {format, cluster, offset_ms, sum}      offset of the wall clocks (`time_note`)
//! data/memento                                               removals and lanes, from a clean stop to the next start
//! data/flags.json, data/limit.json and others                see `notes`
//! data/snapshots/
//! data/again.json      as join.json, for a node that waits to rejoin its cluster as a new member
//! data/reserve         space that is reserved for a full disk; its content does not matter
//! data/admin.sock      the socket for the administrator; a killed node leaves it behind
//! ```
//!
//! A directory is *new*, *known* or refused. It is new if it has no `node.json` and at most the beginnings of
//! a first start. It is known if `node.json` and the log agree.
//!
//! In `join.json`, `promise` is the id of the cluster that this node creates, if it creates one.
//! `given` is the promise that it gave another seed. `founders` are the first members of the cluster
//! that it does create, and `level` is the first level of that cluster. Ids are 128 random bits, written as
//! 32 hexadecimal digits.
//!
//! The next start after a node has left its cluster moves the old files into `retired-<cluster>-<node>/`: see
//! [`retirement`](super::retirement). It deletes nothing.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::error::OpenError;
use crate::model::Level;
use crate::model::member::{Member, hex};
use crate::platform::disk::{self, Ballast, Disk, Space};
use crate::platform::system::random_id;
use crate::platform::text::shell_word;
use crate::storage::wal::{self, Durability};

/// The socket in the data directory, over which the administrator of the machine controls the node.
pub(crate) const ADMIN_SOCKET: &str = "admin.sock";

/// The record of the files of Redis that the node has written or loaded. Those files outlast a store, and so does their record.
pub(crate) const REDIS_RECORD: &str = "redis.json";

/// Format version of all marks.
pub(crate) const FORMAT: u32 = 1;
pub(super) const JOIN: &str = "join.json";
pub(super) const NODE: &str = "node.json";
pub(super) const RUNNING: &str = "running.json";
pub(crate) const TIME: &str = "time.json";
const RESTORE: &str = "restore.json";

/// The folder with the snapshot from which a recovery creates a new cluster.
pub(crate) const RECOVERY: &str = "recovery";

/// The id of the node that creates a cluster. Later nodes get their ids from the log.
pub(crate) const FIRST_NODE: u64 = 1;

/// The only raft group that a node opens. It holds all keys. Log and messages have room for more groups.
pub(crate) const GROUP: u16 = 0;

/// Largest mark that is read, in bytes.
const MAX_MARK_BYTES: u64 = 64 << 10;

/// The file in which the kernel names the present boot of the machine.
const KERNEL_BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct JoinFile {
    format: u32,
    nonce: String,
    pub(super) incarnation: String,
    promise: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    given: Option<GivenFile>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    founders: Vec<FounderFile>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    level: Option<u16>,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct GivenFile {
    cluster: String,
    creator: String,
    seeds: Vec<String>,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct FounderFile {
    node: u64,
    incarnation: String,
    advertise: String,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct NodeFile {
    format: u32,
    cluster: String,
    node: u64,
    incarnation: String,
}

#[derive(PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct RunningFile {
    format: u32,
    boot_id: String,
    durability: String,
}

/// The field that every mark has, in every version.
#[derive(Serialize, Deserialize)]
struct Format {
    format: u32,
}

impl JoinFile {
    /// The marks of a first start.
    pub(super) fn new() -> JoinFile {
        JoinFile {
            format: FORMAT,
            nonce: hex(random_id()),
            incarnation: hex(random_id()),
            promise: hex(random_id()),
            given: None,
            founders: Vec::new(),
            level: None,
        }
    }
}

/// The promise that only one seed may create a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct GivenPromise {
    /// The id of the future cluster.
    pub(crate) cluster: u128,
    /// The seed that creates it.
    pub(crate) creator: String,
    /// The list of seeds that the promise is for.
    pub(crate) seeds: Vec<String>,
    /// The first level of the cluster.
    pub(crate) level: Level,
}

/// A data directory and its marks.
#[derive(Clone)]
pub(crate) struct Directory {
    disk: Arc<dyn Disk>,
    root: PathBuf,
}

impl Directory {
    pub(crate) fn new(disk: Arc<dyn Disk>, root: &Path) -> Directory {
        Directory { disk, root: root.to_owned() }
    }

    /// Creates the directory if needed and locks it for this process.
    pub(crate) fn lock(&self) -> Result<disk::Lock, OpenError> {
        self.disk.create_dir_all(&self.root).map_err(|error| OpenError::io(&self.root, error))?;
        if self.disk.is_open_to_others(&self.root).unwrap_or(false) {
            let directory = self.root.display();
            tracing::warn!(%directory, "the data directory is accessible to every user of this machine; restrict it with chmod 700");
        }
        let path = self.root.join("lock");
        self.disk.lock(&path).map_err(|error| match error {
            disk::LockError::Held => OpenError::Locked(self.root.clone()),
            disk::LockError::Io(error) => OpenError::io(path, error),
        })
    }

    /// The directory itself.
    pub(crate) fn root(&self) -> &Path {
        &self.root
    }

    /// The disk that holds it.
    pub(crate) fn disk(&self) -> &Arc<dyn Disk> {
        &self.disk
    }

    /// Free space and size of its file system.
    pub(crate) fn space(&self) -> io::Result<Space> {
        self.disk.space(&self.root)
    }

    pub(crate) fn wal(&self) -> PathBuf {
        self.root.join("wal")
    }

    pub(crate) fn snapshots(&self) -> PathBuf {
        self.root.join("snapshots")
    }

    /// The identity of the node in this directory; `None` if the directory is new.
    pub(crate) fn known(&self) -> Result<Option<wal::Identity>, OpenError> {
        if let Some(node) = self.read::<NodeFile>(NODE)? {
            let identity = wal::Identity {
                cluster: self.id(NODE, &node.cluster)?,
                node: node.node,
                incarnation: self.id(NODE, &node.incarnation)?,
            };
            if !self.names(&self.wal())?.iter().any(|name| name.ends_with(".seg")) {
                return Err(
                    self.foreign("node.json exists but its log (wal/) is missing: restore both together")
                );
            }
            return Ok(Some(identity));
        }
        if self.is_being_restored()? {
            let again = format!("--data-dir {}` again", shell_word(&self.root));
            return Err(self.foreign(&match self.is_being_recovered()? {
                true => format!("its recovery was not finished: run `kvorum recover {again}"),
                false => format!("a restore into it was not finished: run `kvorum restore FILE {again}, or use an empty directory"),
            }));
        }
        if !self.names(&self.snapshots())?.is_empty() {
            return Err(
                self.foreign("there are snapshots but no node.json: restore it, or use an empty directory")
            );
        }
        Ok(None)
    }

    /// Whether the directory has a node.
    pub(crate) fn has_node(&self) -> Result<bool, OpenError> {
        let path = self.root.join(NODE);
        self.disk.exists(&path).map_err(|error| OpenError::io(path, error))
    }

    /// Whether a restore has begun here. If there is no node, it has not finished.
    pub(crate) fn is_being_restored(&self) -> Result<bool, OpenError> {
        self.read::<Format>(RESTORE).map(|mark| mark.is_some())
    }

    /// Whether the restore is a recovery of the node that was here. Some of its old files may not be moved
    /// yet.
    pub(crate) fn is_being_recovered(&self) -> Result<bool, OpenError> {
        Ok(!self.names(&self.root.join(RECOVERY))?.is_empty())
    }

    /// Marks that a restore is under way. No node starts here until it has finished.
    pub(crate) fn mark_restore(&self) -> Result<(), OpenError> {
        self.write(RESTORE, &Format { format: FORMAT })
    }

    /// Removes the mark of a restore, once the node exists.
    pub(crate) fn finish_restore(&self) -> Result<(), OpenError> {
        if !self.is_being_restored()? {
            return Ok(());
        }
        let path = self.root.join(RESTORE);
        let removed = self.disk.remove(&path).and_then(|()| self.disk.sync_dir(&self.root));
        removed.map_err(|error| OpenError::io(path, error))
    }

    /// The first step of a first start: an identity that stays the same however often the start is repeated.
    /// It is the identity that the node has if it creates the cluster.
    pub(crate) fn first_identity(&self) -> Result<wal::Identity, OpenError> {
        let join = self.join_file()?;
        let cluster = self.id(JOIN, &join.promise)?;
        let incarnation = self.id(JOIN, &join.incarnation)?;
        Ok(wal::Identity { cluster, node: FIRST_NODE, incarnation })
    }

    fn join_file(&self) -> Result<JoinFile, OpenError> {
        if let Some(join) = self.read::<JoinFile>(JOIN)? {
            return Ok(join);
        }
        self.clear_blank_log()?;
        let join = JoinFile::new();
        self.write(JOIN, &join)?;
        Ok(join)
    }

    /// The promise that this node gave another seed, if any.
    pub(crate) fn given_promise(&self) -> Result<Option<GivenPromise>, OpenError> {
        let join = self.join_file()?;
        let Some(GivenFile { cluster, creator, seeds }) = join.given else { return Ok(None) };
        let level = join.level.map_or(Level::FLOOR, Level);
        Ok(Some(GivenPromise { cluster: self.id(JOIN, &cluster)?, creator, seeds, level }))
    }

    /// Writes a promise. It is on disk when this returns.
    pub(crate) fn save_promise(&self, given: &GivenPromise) -> Result<(), OpenError> {
        let mut join = self.join_file()?;
        join.given = Some(GivenFile {
            cluster: hex(given.cluster),
            creator: given.creator.clone(),
            seeds: given.seeds.clone(),
        });
        join.level = Some(given.level.0);
        self.write(JOIN, &join)
    }

    /// The first level of the cluster that this node helped to create.
    pub(crate) fn first_level(&self) -> Result<Level, OpenError> {
        let level = self.read::<JoinFile>(JOIN)?.and_then(|join| join.level);
        Ok(level.map_or(Level::FLOOR, Level).max(Level::FLOOR))
    }

    /// The first members of the cluster, if this node has created one.
    pub(crate) fn founders(&self) -> Result<BTreeMap<u64, Member>, OpenError> {
        let founders = self.read::<JoinFile>(JOIN)?.map(|join| join.founders).unwrap_or_default();
        let member = |founder: FounderFile| {
            let incarnation = self.id(JOIN, &founder.incarnation)?;
            Ok((founder.node, Member { incarnation, advertise: founder.advertise.into(), learner: false }))
        };
        founders.into_iter().map(member).collect()
    }

    /// Writes the first members of a cluster that this node creates. This happens before the cluster exists,
    /// so that a repeated start creates the same one.
    pub(crate) fn save_founders(
        &self,
        founders: &BTreeMap<u64, Member>,
        level: Level,
    ) -> Result<(), OpenError> {
        let mut join = self.join_file()?;
        let founder = |(node, member): (&u64, &Member)| FounderFile {
            node: *node,
            incarnation: hex(member.incarnation),
            advertise: member.advertise.to_string(),
        };
        join.founders = founders.iter().map(founder).collect();
        join.level = Some(level.0);
        self.write(JOIN, &join)
    }

    /// Whether the log holds nothing, or only the beginnings of a first start.
    pub(crate) fn log_is_blank(&self) -> Result<bool, OpenError> {
        wal::is_blank(self.disk.as_ref(), &self.wal()).map_err(OpenError::from)
    }

    /// Removes the beginnings of a log from a first start without a mark. They have another identity.
    fn clear_blank_log(&self) -> Result<(), OpenError> {
        let directory = self.wal();
        let mut names = self.names(&directory)?;
        names.retain(|name| wal::is_of_log(name));
        // Remove the mark of a closed log first, and durably. A start refuses the mark without its segments.
        names.sort_by_key(|name| name.ends_with(".seg"));
        for name in &names {
            let path = directory.join(name);
            let removed = self.disk.remove(&path).and_then(|()| self.disk.sync_dir(&directory));
            removed.map_err(|error| OpenError::io(path, error))?;
        }
        Ok(())
    }

    /// The last step of a first start. The node exists once this returns.
    pub(crate) fn finish(&self, identity: &wal::Identity) -> Result<(), OpenError> {
        let node = NodeFile {
            format: FORMAT,
            cluster: hex(identity.cluster),
            node: identity.node,
            incarnation: hex(identity.incarnation),
        };
        self.write(NODE, &node)
    }

    /// Refuses a directory that was in use at the last boot of the machine, in a durability mode that does
    /// not survive a power cut. Its log may lack acknowledged writes.
    pub(crate) fn check_last_stop(&self, config: &wal::Config) -> Result<(), OpenError> {
        if !self.may_have_lost_writes()? {
            return Ok(());
        }
        let window_ms = u64::try_from(config.loss_window().as_millis()).unwrap_or(u64::MAX);
        Err(OpenError::UncleanBoot(window_ms, self.root.clone()))
    }

    pub(crate) fn may_have_lost_writes(&self) -> Result<bool, OpenError> {
        let mark = self.read::<RunningFile>(RUNNING)?;
        Ok(mark.is_some_and(|mark| {
            mark.durability == Durability::Interval.name() && !self.is_this_boot(&mark.boot_id)
        }))
    }

    /// Marks the directory as in use, until [`Directory::mark_stopped`].
    pub(crate) fn mark_running(&self, config: &wal::Config) -> Result<(), OpenError> {
        let durability = config.durability.name().to_owned();
        let mark = RunningFile { format: FORMAT, boot_id: self.boot_id(), durability };
        // Keep an equal mark: a new one would need space on a disk that may be full.
        if self.read::<RunningFile>(RUNNING)?.is_some_and(|found| found == mark) {
            return Ok(());
        }
        self.write(RUNNING, &mark)
    }

    /// Removes the mark after a clean shutdown.
    pub(crate) fn mark_stopped(&self) -> std::io::Result<()> {
        self.disk.remove(&self.root.join(RUNNING))?;
        self.disk.sync_dir(&self.root)
    }

    /// Whether a mark is from the present boot of the machine. If the kernel does not name its boot, it is
    /// not.
    fn is_this_boot(&self, boot_id: &str) -> bool {
        !boot_id.is_empty() && boot_id == self.boot_id()
    }

    /// The id of the present boot; empty if the kernel does not name it.
    fn boot_id(&self) -> String {
        let mut buffer = [0; 64];
        let read =
            self.disk.open_read(Path::new(KERNEL_BOOT_ID)).and_then(|file| file.read_at(0, &mut buffer));
        let length = read.unwrap_or(0);
        String::from_utf8_lossy(buffer.get(..length).unwrap_or_default()).trim().to_owned()
    }

    /// The names in a directory; none if it does not exist.
    pub(crate) fn names(&self, directory: &Path) -> Result<Vec<String>, OpenError> {
        let there = self.disk.exists(directory).map_err(|error| OpenError::io(directory, error))?;
        if !there {
            return Ok(Vec::new());
        }
        self.disk.read_dir(directory).map_err(|error| OpenError::io(directory, error))
    }

    pub(crate) fn read<T: for<'a> Deserialize<'a>>(&self, name: &str) -> Result<Option<T>, OpenError> {
        let path = self.root.join(name);
        if !self.disk.exists(&path).map_err(|error| OpenError::io(&path, error))? {
            return Ok(None);
        }
        let bytes =
            self.disk.read_to_end(&path, MAX_MARK_BYTES).map_err(|error| OpenError::io(&path, error))?;
        let damaged = |error: serde_json::Error| OpenError::Damaged {
            file: path.clone(),
            offset: 0,
            what: error.to_string(),
        };
        let Format { format } = serde_json::from_slice(&bytes).map_err(damaged)?;
        if format > FORMAT {
            let what = format!(
                "{} has format {format}, but this version supports formats up to {FORMAT}",
                path.display()
            );
            return Err(OpenError::LevelTooHigh(what));
        }
        serde_json::from_slice(&bytes).map_err(damaged).map(Some)
    }

    pub(crate) fn write(&self, name: &str, value: &impl Serialize) -> Result<(), OpenError> {
        let write = || self.try_write(name, value);
        let written = self.ballast().helping(MAX_MARK_BYTES, write);
        written.map_err(|error| OpenError::io(self.root.join(name), error))
    }

    /// As [`Directory::write`], but without the reserved space: for marks that the node can do without.
    pub(crate) fn try_write(&self, name: &str, value: &impl Serialize) -> io::Result<()> {
        let mut bytes = serde_json::to_vec_pretty(value).expect("plain fields always serialise");
        bytes.push(b'\n');
        disk::replace(self.disk.as_ref(), &self.root, name, &bytes)
    }

    pub(super) fn id(&self, name: &str, digits: &str) -> Result<u128, OpenError> {
        let valid = digits.len() == 32;
        valid.then(|| u128::from_str_radix(digits, 16).ok()).flatten().ok_or_else(|| OpenError::Damaged {
            file: self.root.join(name),
            offset: 0,
            what: "an id is not 32 hexadecimal digits".into(),
        })
    }

    /// The space that is reserved for a full disk.
    pub(crate) fn ballast(&self) -> Ballast {
        Ballast::new(Arc::clone(&self.disk), &self.root)
    }

    pub(crate) fn foreign(&self, what: &str) -> OpenError {
        OpenError::Foreign { directory: self.root.clone(), what: what.into() }
    }
}
