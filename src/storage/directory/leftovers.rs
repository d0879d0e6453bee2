//! Keeps the files of another history out of a start. An archive that is unpacked over a directory leaves such files.
//!
//! ```text
//! data/stopped.json   {format, files, sum}   the log and the snapshots of the last clean stop; sum: crc32c of `files`
//! ```
//!
//! The note counts only while it fits the mark of the closed log, so a start need not remove it. A node can do without it.
//!
//! Invariants:
//!
//! * Only a node without peers sets files aside. Those of a member may hold its votes and acknowledgements.
//! * Files move only after the rest of the log has verified, and nothing is deleted.

use std::io;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::error::OpenError;
use super::identity::{Directory, FORMAT, GROUP, RUNNING, TIME};
use crate::model::member::hex;
use crate::platform::disk::TEMPORARY;
use crate::platform::system::random_id;
use crate::storage::snapshot::{self, Folder, Meta};
use crate::storage::wal::{self, Closed, GroupState, Identity, Survey};

const STOPPED: &str = "stopped.json";

const MIXED: &str = "belongs to another history than the log, as after an archive was unpacked over the directory. Empty the \
     directory, and unpack the archive again. A member of a cluster stays empty instead, and joins as a new member";

#[derive(Serialize, Deserialize)]
struct StoppedFile {
    format: u32,
    files: Files,
    sum: u32,
}

#[derive(Serialize, Deserialize)]
struct Files {
    /// The label of the closed log.
    end: String,
    segments: RangeInclusive<String>,
    snapshots: Vec<String>,
    has_time: bool,
    /// Whether the node was the only member.
    is_alone: bool,
}

/// The names of the files that are no part of the history.
#[derive(Default)]
struct Leftovers {
    segments: Vec<String>,
    snapshots: Vec<String>,
    has_time: bool,
}

impl Files {
    fn sum(&self) -> u32 {
        crc32c::crc32c(&serde_json::to_vec(self).expect("plain fields always serialise"))
    }
}

impl Directory {
    /// Lists the files of a node whose log is closed.
    pub(crate) fn note_stop(&self, is_alone: bool) -> Result<(), OpenError> {
        // No outdated list may stay if this stop writes none.
        self.forget_stop()?;
        let segments = self.segment_names()?;
        let (Some(end), Some(first), Some(last)) = (self.log_end(), segments.first(), segments.last()) else {
            return Ok(());
        };
        let snapshots = self.names(&self.snapshots())?;
        // That snapshot may still get its name.
        if snapshots.iter().any(|name| name.ends_with(TEMPORARY)) {
            return Ok(());
        }
        let segments = first.clone()..=last.clone();
        let files = Files { end: end.label(), segments, snapshots, has_time: self.has(TIME), is_alone };
        let written = self.try_write(STOPPED, &StoppedFile { format: FORMAT, sum: files.sum(), files });
        written.map_err(|error| OpenError::io(self.root().join(STOPPED), error))
    }

    /// Call this before a stopped node gets a further snapshot.
    pub(crate) fn forget_stop(&self) -> Result<(), OpenError> {
        if !self.has(STOPPED) {
            return Ok(());
        }
        let path = self.root().join(STOPPED);
        let removed = self.disk().remove(&path).and_then(|()| self.disk().sync_dir(self.root()));
        removed.map_err(|error| OpenError::io(path, error))
    }

    /// Sets aside the files that the last clean stop has not listed, or rejects them. Returns whether there is a list.
    pub(crate) fn keep_to_last_stop(&self, identity: &Identity, has_peers: bool) -> Result<bool, OpenError> {
        let note = self.read::<StoppedFile>(STOPPED).ok().flatten();
        let Some(StoppedFile { files, .. }) = note.filter(|note| {
            note.sum == note.files.sum() && self.log_end().is_some_and(|end| end.label() == note.files.end)
        }) else {
            return Ok(false);
        };
        let mut leftovers = Leftovers {
            segments: self.segment_names()?,
            snapshots: self.names(&self.snapshots())?,
            has_time: !files.has_time && self.has(TIME),
        };
        leftovers.segments.retain(|name| !files.segments.contains(name));
        leftovers.snapshots.retain(|name| snapshot::is_snapshot(name) && !files.snapshots.contains(name));
        let Some(first) = leftovers.paths(self).into_iter().next() else { return Ok(true) };
        // These may be the archive, of a running node, and the listed files may be the leftovers.
        let is_ambiguous =
            self.has(RUNNING) && leftovers.segments.iter().any(|name| name < files.segments.start());
        if has_peers || !files.is_alone || is_ambiguous {
            return Err(self.mixed(first));
        }
        self.survey_without(identity, &leftovers)?;
        self.set_leftovers_aside(&leftovers).map(|()| true)
    }

    /// The same for a node without peers and without a list, as version 0.5 leaves it. A snapshot beyond the log stays if
    /// its revision `is_loaded`.
    pub(crate) fn keep_to_closed_log(
        &self,
        identity: &Identity,
        is_loaded: &dyn Fn(u64) -> bool,
    ) -> Result<(), OpenError> {
        let Some(end) = self.log_end() else { return Ok(()) };
        let mut leftovers = Leftovers { segments: self.segment_names()?, ..Leftovers::default() };
        leftovers.segments.retain(|name| end.precedes(name));
        // One empty segment follows the end of every log.
        if leftovers.segments.len() == 1 {
            leftovers.segments.clear();
        }
        let snapshots =
            Folder::for_reading(Arc::clone(self.disk()), &self.snapshots()).list().unwrap_or_default();
        if leftovers.segments.is_empty() && snapshots.is_empty() {
            return Ok(());
        }
        // The start itself reports a damaged log.
        let Ok(survey) = self.survey_without(identity, &leftovers) else { return Ok(()) };
        let log = survey.state(GROUP);
        for found in snapshots.iter().filter(|found| Some(found.last_log.index) > log.last.map(|id| id.index))
        {
            let revision =
                snapshot::header(&**self.disk(), &found.path).map(|header| header.globals.revision);
            if !has_known_term(&log, found.last_log) || !revision.is_ok_and(is_loaded) {
                leftovers
                    .snapshots
                    .extend(found.path.file_name().map(|name| name.to_string_lossy().into_owned()));
            }
        }
        self.set_leftovers_aside(&leftovers)
    }

    /// Rejects a log with the end of another one below it. The archive of a running node leaves that.
    pub(crate) fn check_one_log(&self, survey: &Survey, identity: &Identity) -> Result<(), OpenError> {
        let stray = self.has(RUNNING).then(|| survey.stray_end(&**self.disk(), &self.wal(), identity));
        stray.flatten().map_or(Ok(()), |path| Err(self.mixed(path)))
    }

    /// Rejects a snapshot that the log does not reach, although this node alone has written both.
    ///
    /// A load, or a power cut in the mode `interval`, explains such a snapshot. A member may have it from its leader.
    pub(crate) fn check_snapshot(
        &self,
        snapshot: &Meta,
        voters: impl Iterator<Item = u64>,
        identity: &Identity,
        log: &GroupState,
    ) -> Result<(), OpenError> {
        if !voters.eq([identity.node]) || log.last >= Some(snapshot.last_log) {
            return Ok(());
        }
        let is_load = snapshot.membership_log == Some(snapshot.last_log);
        if has_known_term(log, snapshot.last_log) && (is_load || self.may_have_lost_writes()?) {
            return Ok(());
        }
        Err(self.foreign(&format!(
            "the log ends before the newest snapshot: a part of it is missing, or the snapshot {MIXED}. To continue from the \
             snapshot, run `kvorum recover`"
        )))
    }

    fn survey_without(&self, identity: &Identity, leftovers: &Leftovers) -> Result<Survey, OpenError> {
        Ok(Survey::without(&**self.disk(), &self.wal(), identity, &leftovers.segments)?)
    }

    /// The highest segment moves last, so a start that is cut off finds leftovers again.
    fn set_leftovers_aside(&self, leftovers: &Leftovers) -> Result<(), OpenError> {
        let mut paths = leftovers.paths(self);
        if paths.is_empty() {
            return Ok(());
        }
        // The node that has written the leftovers may have been killed.
        paths.splice(..0, self.has(RUNNING).then(|| self.root().join(RUNNING)));
        let aside = self.root().join(format!("lost-{}", hex(random_id())));
        let disk = self.disk();
        let move_all = || -> io::Result<()> {
            disk.create_dir_all(&aside)?;
            disk.sync_dir(self.root())?;
            for path in &paths {
                disk.rename(path, &aside.join(path.file_name().unwrap_or_default()))?;
                disk.sync_dir(&aside)?;
                disk.sync_dir(crate::platform::disk::parent(path))?;
            }
            Ok(())
        };
        move_all().map_err(|error| OpenError::io(&aside, error))?;
        tracing::warn!(
            files = paths.len(),
            to = %aside.display(),
            "moved aside the files of another history, as they remain when an archive is unpacked over the directory"
        );
        Ok(())
    }

    fn mixed(&self, file: PathBuf) -> OpenError {
        self.foreign(&format!("{} {MIXED}", file.display()))
    }

    fn log_end(&self) -> Option<Closed> {
        Closed::read(&**self.disk(), &self.wal()).ok()?
    }

    /// In the order of the log.
    fn segment_names(&self) -> Result<Vec<String>, OpenError> {
        let mut names = self.names(&self.wal())?;
        names.retain(|name| wal::is_segment(name));
        names.sort_unstable();
        Ok(names)
    }

    fn has(&self, name: &str) -> bool {
        self.disk().exists(&self.root().join(name)).unwrap_or(false)
    }
}

impl Leftovers {
    fn paths(&self, directory: &Directory) -> Vec<PathBuf> {
        let time = self.has_time.then(|| directory.root().join(TIME));
        let snapshots = self.snapshots.iter().map(|name| directory.snapshots().join(name));
        snapshots.chain(time).chain(self.segments.iter().map(|name| directory.wal().join(name))).collect()
    }
}

/// A vote is synced before the first entry of its term. The log of a restore has none yet.
fn has_known_term(log: &GroupState, entry: wal::LogId) -> bool {
    Some(entry.term) <= log.vote.map(|vote| vote.term).max(log.last.map(|id| id.term))
}
