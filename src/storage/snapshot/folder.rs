//! [`Folder`]: the folder of snapshots, `data/snapshots`.
//!
//! The name of a snapshot is `<index>-<term>-<leader>.snap`, with 16 hexadecimal digits each, so names sort
//! like the log. A file gets such a name only after it was written, synced and verified. Until then it has a
//! temporary name. The next start removes temporary files that a crash left behind. Files with any other name
//! are ignored.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;

use super::error::Error;
use super::load::{self, Loaded};
use super::pace::Pace;
use super::temporary::{Temporary, is_temporary};
use super::transfer::{Receiving, Sending};
use super::verify::{header, verify_at};
use crate::model::Timestamp;
use crate::model::sizing::snapshot_space_bytes;
use crate::platform::disk::{Ballast, Disk};
use crate::storage::wal::LogId;

/// File extension of a snapshot.
const SUFFIX: &str = ".snap";

/// A folder of snapshots. Clones are cheap and share it.
#[derive(Clone, Debug)]
pub struct Folder {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    shared: Arc<Shared>,
}

#[derive(Debug, Default)]
struct Shared {
    /// Snapshots that this process has written, or has read completely and found valid.
    valid: Mutex<BTreeSet<PathBuf>>,
    /// Number of snapshots that were begun, for temporary names.
    begun: AtomicU64,
    hurry: Arc<AtomicBool>,
}

/// An existing snapshot, which may be damaged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Found {
    /// The file.
    pub path: PathBuf,
    /// The last entry that it includes, according to its name.
    pub last_log: LogId,
    /// Its length.
    pub bytes: u64,
}

impl Folder {
    /// Opens the folder, creates it if necessary, and removes unfinished snapshots.
    ///
    /// # Errors
    /// [`Error::Io`].
    pub fn open(disk: Arc<dyn Disk>, dir: &Path) -> Result<Folder, Error> {
        disk.create_dir_all(dir).map_err(Error::io("creating", dir))?;
        for name in disk.read_dir(dir).map_err(Error::io("listing", dir))? {
            if is_temporary(&name) {
                let path = dir.join(name);
                disk.remove(&path).map_err(Error::io("removing", &path))?;
            }
        }
        // The last process may have ended between the rename of a snapshot and its sync. The log is purged on its account.
        disk.sync_dir(dir).map_err(Error::io("syncing", dir))?;
        Ok(Folder::for_reading(disk, dir))
    }

    /// Opens the folder of a node that may be running, and changes nothing.
    pub(crate) fn for_reading(disk: Arc<dyn Disk>, dir: &Path) -> Folder {
        Folder { disk, dir: dir.to_owned(), shared: Arc::default() }
    }

    /// All snapshots by name, the newest first.
    ///
    /// # Errors
    /// [`Error::Io`].
    pub fn list(&self) -> Result<Vec<Found>, Error> {
        let mut names = self.disk.read_dir(&self.dir).map_err(Error::io("listing", &self.dir))?;
        names.sort_unstable();
        let snapshots = names.iter().rev().filter_map(|name| Some((name, parse_name(name)?)));
        let found = snapshots.map(|(name, last_log)| {
            let path = self.dir.join(name);
            let file = self.disk.open_read(&path).map_err(Error::io("opening", &path))?;
            let bytes = file.len().map_err(Error::io("reading", &path))?;
            Ok(Found { path, last_log, bytes })
        });
        found.collect()
    }

    /// The snapshots whose header is valid, each with the cluster time of its last entry, the newest first.
    pub(crate) fn list_with_times(&self) -> Result<Vec<(Found, Timestamp)>, Error> {
        let dated =
            |found: Found| header(&*self.disk, &found.path).ok().map(|header| (found, header.globals.now));
        Ok(self.list()?.into_iter().filter_map(dated).collect())
    }

    /// Loads the newest valid snapshot. `None` if the folder has no snapshots.
    ///
    /// An older snapshot replaces one that is damaged or cannot be read. [`Loaded::damaged`] lists the
    /// errors.
    ///
    /// # Errors
    /// [`Error::NoneValid`] if snapshots exist but none can be used. [`Error::WrongCluster`] and
    /// [`Error::LevelTooHigh`] at the first such snapshot, because an older one does not help.
    pub fn load_newest(&self, cluster: u128) -> Result<Option<Loaded>, Error> {
        let mut damaged = Vec::new();
        for found in self.list()? {
            match self.load(&found, cluster) {
                Ok(loaded) => return Ok(Some(Loaded { damaged, ..loaded })),
                Err(error @ (Error::WrongCluster { .. } | Error::LevelTooHigh { .. })) => return Err(error),
                Err(error) => damaged.push(error),
            }
        }
        if damaged.is_empty() { Ok(None) } else { Err(Error::NoneValid(damaged)) }
    }

    /// Loads one of the snapshots.
    ///
    /// # Errors
    /// [`Error::Corrupt`] with file and offset, [`Error::Io`], [`Error::WrongCluster`],
    /// [`Error::LevelTooHigh`].
    pub fn load(&self, found: &Found, cluster: u128) -> Result<Loaded, Error> {
        let loaded = load::load(&*self.disk, &found.path, cluster)?;
        named(found, loaded.meta.last_log)?;
        self.note_valid(found.path.clone());
        Ok(loaded)
    }

    /// Verifies, slowly, the snapshots older than `last_log` that this process has not read yet. Returns the
    /// errors of the damaged ones. Ignores those that are removed meanwhile.
    ///
    /// # Errors
    /// [`Error::Io`] if the folder cannot be listed.
    pub(crate) fn damaged_before(&self, last_log: LogId) -> Result<Vec<Error>, Error> {
        let mut damaged = Vec::new();
        for found in self.list()?.into_iter().filter(|found| found.last_log < last_log) {
            if let Err(error) = self.verify(&found)
                && self.disk.exists(&found.path).unwrap_or(true)
            {
                damaged.push(error);
            }
        }
        Ok(damaged)
    }

    /// Verifies a snapshot even if this process has done so before. The disk may have damaged it since.
    ///
    /// # Errors
    /// As [`Folder::load`].
    pub(crate) fn verify_again(&self, found: &Found) -> Result<(), Error> {
        self.shared.valid.lock().remove(&found.path);
        self.verify(found)
    }

    /// Removes all snapshots older than the newest `keep` valid ones, and returns those. Keeps at least one.
    ///
    /// Verifies every snapshot that this process has not read yet. Removes nothing while fewer than `keep`
    /// are valid. Removes damaged ones once they are older than the kept ones.
    /// It also leaves the snapshots whose indexes are in `spared`.
    ///
    /// # Errors
    /// [`Error::Io`]. The kept snapshots are unchanged in any case.
    pub fn retain(&self, keep: usize, spared: &[u64]) -> Result<Vec<Found>, Error> {
        let mut kept = Vec::new();
        let mut removed = false;
        for found in self.list()? {
            if kept.len() < keep.max(1) {
                if self.is_valid(&found)? {
                    kept.push(found);
                }
                continue;
            }
            if spared.contains(&found.last_log.index) {
                continue;
            }
            self.disk.remove(&found.path).map_err(Error::io("removing", &found.path))?;
            self.shared.valid.lock().remove(&found.path);
            removed = true;
        }
        if removed {
            self.disk.sync_dir(&self.dir).map_err(Error::io("syncing", &self.dir))?;
        }
        Ok(kept)
    }

    /// Opens a snapshot to send it. The file may be removed meanwhile.
    ///
    /// # Errors
    /// [`Error::Corrupt`] and [`Error::LevelTooHigh`] for its header, [`Error::Io`].
    pub fn send(&self, path: &Path) -> Result<Sending, Error> {
        Sending::open(&*self.disk, path)
    }

    /// Begins to receive a snapshot of `bytes`.
    ///
    /// # Errors
    /// [`Error::NoSpace`] if it does not fit, [`Error::Io`].
    pub fn receive(&self, bytes: u64) -> Result<Receiving, Error> {
        self.reserve(bytes)?;
        Ok(Receiving::new(self.temporary()?, bytes))
    }

    /// Frees the space that is reserved for a snapshot on a full disk, if it covers `missing_bytes`. Returns whether it did.
    ///
    /// # Errors
    /// [`Error::Io`].
    pub(crate) fn use_ballast(&self, missing_bytes: u64) -> Result<bool, Error> {
        let ballast = Ballast::new(Arc::clone(&self.disk), self.dir.parent().unwrap_or(&self.dir));
        ballast.give_for_snapshot(missing_bytes).map_err(Error::io("using the reserved space in", &self.dir))
    }

    /// Verifies a received snapshot and adds it to the folder.
    ///
    /// # Errors
    /// [`Error::Corrupt`], [`Error::WrongCluster`], [`Error::LevelTooHigh`], [`Error::Io`]. The received file
    /// is then removed.
    pub fn accept(&self, received: Receiving, cluster: u128) -> Result<Found, Error> {
        self.publish(received.whole()?, cluster)
    }

    /// Checks that the disk has space for a snapshot of about `bytes`.
    pub(super) fn reserve(&self, bytes: u64) -> Result<(), Error> {
        let space = self.disk.space(&self.dir).map_err(Error::io("reading the free space of", &self.dir))?;
        let needed_bytes = snapshot_space_bytes(bytes);
        let free_bytes = space.free_bytes;
        if free_bytes < needed_bytes { Err(Error::NoSpace { needed_bytes, free_bytes }) } else { Ok(()) }
    }

    /// Sets whether snapshots are written and verified without rests.
    pub(crate) fn set_hurry(&self, is_hurried: bool) {
        self.shared.hurry.store(is_hurried, Ordering::Relaxed);
    }

    pub(super) fn pace(&self) -> Pace {
        Pace::gentle(Arc::clone(&self.shared.hurry))
    }

    /// Creates an unfinished snapshot.
    pub(super) fn temporary(&self) -> Result<Temporary, Error> {
        let number = self.shared.begun.fetch_add(1, Ordering::Relaxed);
        Temporary::create(&self.disk, &self.dir, number)
    }

    /// Verifies an unfinished snapshot, whose content is synced, and gives it its name.
    pub(super) fn publish(&self, temporary: Temporary, cluster: u128) -> Result<Found, Error> {
        let summary = verify_at(&*self.disk, temporary.path(), &mut self.pace())?;
        summary.meta.belongs_to(cluster, temporary.path())?;
        let last_log = summary.meta.last_log;
        let path = temporary.publish(&snapshot_name(last_log))?;
        self.note_valid(path.clone());
        Ok(Found { path, last_log, bytes: summary.bytes })
    }

    /// Loads an unfinished snapshot, whose content is synced, with all checks of a start. Then gives it its
    /// name.
    pub(super) fn publish_loaded(&self, temporary: Temporary, cluster: u128) -> Result<Found, Error> {
        let Loaded { meta, bytes, .. } = load::load(&*self.disk, temporary.path(), cluster)?;
        let path = temporary.publish(&snapshot_name(meta.last_log))?;
        self.note_valid(path.clone());
        Ok(Found { path, last_log: meta.last_log, bytes })
    }

    fn is_valid(&self, found: &Found) -> Result<bool, Error> {
        match self.verify(found) {
            Ok(()) => Ok(true),
            // A damaged file stays but does not count. It must not prevent new snapshots.
            Err(Error::Corrupt { .. } | Error::Io { .. }) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Verifies a snapshot, unless this process has done so before.
    fn verify(&self, found: &Found) -> Result<(), Error> {
        if self.shared.valid.lock().contains(&found.path) {
            return Ok(());
        }
        let summary = verify_at(&*self.disk, &found.path, &mut self.pace())?;
        named(found, summary.meta.last_log)?;
        self.note_valid(found.path.clone());
        Ok(())
    }

    fn note_valid(&self, path: PathBuf) {
        self.shared.valid.lock().insert(path);
    }
}

/// Checks that the name of a snapshot fits its content.
fn named(found: &Found, last_log: LogId) -> Result<(), Error> {
    if found.last_log == last_log {
        return Ok(());
    }
    Err(Error::corrupt(
        &found.path,
        0,
        format!("the file name does not match its content: expected {}", snapshot_name(last_log)),
    ))
}

/// The name of the snapshot whose last entry is `last_log`.
fn snapshot_name(last_log: LogId) -> String {
    let LogId { term, leader, index } = last_log;
    format!("{index:016x}-{term:016x}-{leader:016x}{SUFFIX}")
}

pub(crate) fn is_snapshot(name: &str) -> bool {
    parse_name(name).is_some()
}

/// The last entry of the snapshot with this name; `None` if this is no name of a snapshot.
fn parse_name(name: &str) -> Option<LogId> {
    let mut parts = name.strip_suffix(SUFFIX)?.split('-').map(|part| u64::from_str_radix(part, 16).ok());
    let (index, term, leader) = (parts.next()??, parts.next()??, parts.next()??);
    let last_log = LogId { term, leader, index };
    (snapshot_name(last_log) == name).then_some(last_log)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_round_trip_and_sort_like_the_log() {
        let ids = [(1, 0xFF, 2), (1, 0x100, 1), (2, 0x101, 1), (u64::MAX, u64::MAX, u64::MAX)];
        let ids = ids.map(|(term, index, leader)| LogId { term, leader, index });
        let names = ids.map(snapshot_name);
        assert_eq!(names[0], "00000000000000ff-0000000000000001-0000000000000002.snap");
        assert!(names.is_sorted());
        assert_eq!(names.map(|name| parse_name(&name)), ids.map(Some));
    }

    #[test]
    fn other_names_are_not_snapshots() {
        let good = snapshot_name(LogId { term: 10, leader: 1, index: 11 });
        for bad in [good.to_uppercase(), format!("{good}.tmp"), format!("0{good}"), good.replace(".snap", "")]
        {
            assert_eq!(parse_name(&bad), None, "{bad}");
        }
        assert_eq!(parse_name("1-2-3.snap"), None, "only the full form is written, so only that is read");
        assert_eq!(parse_name(&good.replacen('0', "+", 1)), None);
        assert_eq!(parse_name("").or(parse_name(".snap")), None);
    }
}
