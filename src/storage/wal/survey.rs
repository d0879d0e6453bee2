//! [`Survey`]: reads a log's directory and applies the rules of recovery, without changing anything.
//!
//! ```text
//!   1  2  .  4  5  6  7      numbers found; the last run without a gap counts (4 to 7), the rest must not be
//!            |  |  |  |       needed
//!            |  |  |  '----- spare: behind the first segment without SegmentEnd, empty
//!            |  |  '-------- last: may have a torn end
//!            '--'----------- sealed: every byte verifies
//! ```
//!
//! The survey refuses a missing segment (unless later records cover everything below the gap), a file with
//! another length than its head says, damage in any segment but the last, damage in the last segment that is
//! no torn end, a SegmentEnd without a next segment, a wrong chain of ids, and content in the spare segment.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::platform::disk::{Disk, TEMPORARY};

use super::closed::Closed;
use super::error::Error;
use super::head::{Head, path_of, sequence_of};
use super::index::Group;
use super::layout::HEAD;
use super::replay::Replay;
use super::scan::{End, Scan, Step};
use super::values::{GroupState, Identity, LogId};
use super::window::Window;

/// A surveyed log. The survey has changed nothing.
#[derive(Debug, Default)]
pub(crate) struct Survey {
    /// The heads of the segments in use, and the offset at which the records of each end.
    pub(super) segments: Vec<(Head, u32)>,
    /// For each of them, the offset up to which its records prove a sync.
    pub(super) synced: Vec<u32>,
    /// The empty segment after the last one.
    pub(super) spare: Option<Head>,
    /// Segments below a gap, which no group needs.
    pub(super) obsolete: Vec<u32>,
    /// Leftover files with temporary names.
    pub(super) temporaries: Vec<PathBuf>,
    pub(super) groups: BTreeMap<u16, Group>,
    /// Whether the last segment has a torn end that must be zeroed.
    pub(super) torn: bool,
    /// Whether the opening records of the last segment are complete. If not, its records do not count.
    pub(super) open: bool,
    /// Whether the log was never used.
    pub(super) blank: bool,
    /// Whether the mark of a closed log exists.
    pub(super) closed: bool,
}

/// Whether another process may append to the log during a survey.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Appends {
    None,
    /// The survey ends where the log ended when it was read. Records that appear there later are no damage.
    Concurrent,
}

impl Survey {
    /// Surveys the log in `dir`, which may be missing, with the checks of
    /// [`Wal::open`](crate::storage::wal::Wal::open).
    ///
    /// # Errors
    /// Those with which `open` would refuse the log.
    pub(crate) fn of(disk: &dyn Disk, dir: &Path, identity: &Identity) -> Result<Survey, Error> {
        match disk.exists(dir).map_err(|error| Error::io("look for", dir, error))? {
            true => survey(disk, dir, Some(identity), Appends::None),
            false => Ok(Survey { blank: true, ..Survey::default() }),
        }
    }

    /// Surveys the log as if the segments of these names were gone.
    pub(crate) fn without(
        disk: &dyn Disk,
        dir: &Path,
        identity: &Identity,
        names: &[String],
    ) -> Result<Survey, Error> {
        let (mut found, _) = list(disk, dir)?;
        found.retain(|sequence| !names.iter().any(|name| sequence_of(name) == Some((*sequence).into())));
        survey_segments(disk, dir, &found, Some(identity), Appends::None)
    }

    /// The last segment below the gap, if a log of this node ends there. A purge leaves only sealed segments.
    pub(crate) fn stray_end(&self, disk: &dyn Disk, dir: &Path, identity: &Identity) -> Option<PathBuf> {
        let path = path_of(dir, *self.obsolete.last()?);
        let head = read_head(disk, &path).ok().filter(|head| head.identity == *identity)?;
        let mut scan = Scan::open(disk, &path, &head).ok()?;
        loop {
            if let Step::End(end) = scan.next().ok()? {
                return matches!(end, End::Clean | End::Torn).then(|| path.clone());
            }
        }
    }

    pub(crate) fn last_segment(&self, dir: &Path) -> Option<PathBuf> {
        self.segments.last().map(|(head, _)| path_of(dir, head.sequence))
    }

    /// The state of a group.
    pub(crate) fn state(&self, group: u16) -> GroupState {
        self.groups.get(&group).map(|group| group.state).unwrap_or_default()
    }

    /// As [`Wal::log_id`](super::Wal::log_id).
    pub(crate) fn log_id(&self, group: u16, index: u64) -> Option<LogId> {
        self.groups.get(&group)?.log_id(index)
    }
}

/// Surveys the log in `dir`. Segments with another identity are refused if one is given.
pub(super) fn survey(
    disk: &dyn Disk,
    dir: &Path,
    identity: Option<&Identity>,
    appends: Appends,
) -> Result<Survey, Error> {
    let (found, temporaries) = list(disk, dir)?;
    Ok(Survey { temporaries, ..survey_segments(disk, dir, &found, identity, appends)? })
}

fn survey_segments(
    disk: &dyn Disk,
    dir: &Path,
    found: &[u32],
    identity: Option<&Identity>,
    appends: Appends,
) -> Result<Survey, Error> {
    let run = last_run(found);
    let mut survey = Survey { blank: true, ..Survey::default() };
    let closed = Closed::read(disk, dir)?;
    survey.closed = closed.is_some();
    let (Some(first), below) = (run.first(), found.len() - run.len()) else {
        closed.map_or(Ok(()), |closed| closed.check(dir, &[]))?;
        return Ok(survey);
    };
    survey.obsolete = found.iter().take(below).copied().collect();
    let heads = heads(disk, dir, run, identity)?;
    let mut replay = Replay::new(heads.first().is_some_and(|head| head.previous_id != 0));
    replay_all(disk, dir, &heads, appends, &mut replay, &mut survey)?;
    if let Some(closed) = closed {
        closed.check(dir, &survey.segments)?;
    }
    survey.open = replay.is_open();
    survey.blank = replay.blank;
    // The other explanation: the segment was purged, and the record of the purge was at the damaged end of
    // the log.
    let end = survey.segments.last().map(|(head, end)| (path_of(dir, head.sequence), *end));
    let or = end.map_or(String::new(), |(path, end)| {
        format!(", unless {} is corrupt at offset {end}, where it ends now", path.display())
    });
    let missing = |what| Err(Error::corrupt(&path_of(dir, first - 1), 0, format!("{what}{or}")));
    if !survey.open && replay.is_based() {
        return missing("the segment is missing and no later segment records its content".to_string());
    }
    match replay.finish() {
        Ok(groups) => survey.groups = groups,
        Err((group, last)) => {
            return missing(format!(
                "the segment is missing: it held entries of group {group} up to index {last}"
            ));
        }
    }
    Ok(survey)
}

/// The numbers of all segments in order, and the leftover files.
pub(super) fn list(disk: &dyn Disk, dir: &Path) -> Result<(Vec<u32>, Vec<PathBuf>), Error> {
    let names = disk.read_dir(dir).map_err(|error| Error::io("read directory", dir, error))?;
    let mut found = Vec::new();
    let mut temporaries = Vec::new();
    for name in names {
        match sequence_of(&name) {
            Some(sequence) => {
                let sequence = u32::try_from(sequence).ok().filter(|sequence| *sequence > 0);
                let wrong = || Error::corrupt(&dir.join(&name), 0, "no segment has this number");
                found.push(sequence.ok_or_else(wrong)?);
            }
            None if name.ends_with(TEMPORARY) => temporaries.push(dir.join(name)),
            None => {}
        }
    }
    Ok((found, temporaries))
}

/// The last part of the list in which the numbers have no gap.
fn last_run(found: &[u32]) -> &[u32] {
    let mut start = found.len().saturating_sub(1);
    let follows =
        |at: usize| at > 0 && found.get(at - 1).and_then(|low| low.checked_add(1)) == found.get(at).copied();
    while follows(start) {
        start -= 1;
    }
    found.get(start..).unwrap_or_default()
}

fn heads(disk: &dyn Disk, dir: &Path, run: &[u32], identity: Option<&Identity>) -> Result<Vec<Head>, Error> {
    let mut heads: Vec<Head> = Vec::with_capacity(run.len());
    for sequence in run {
        let path = path_of(dir, *sequence);
        let head = read_head(disk, &path)?;
        if let Some(identity) = identity {
            head.belongs_to(&path, identity)?;
        }
        if head.sequence != *sequence {
            return Err(Error::corrupt(
                &path,
                0,
                format!("the header belongs to segment {:016x}", head.sequence),
            ));
        }
        if heads.last().is_some_and(|before| before.id != head.previous_id) {
            return Err(Error::corrupt(&path, 0, "the segment does not follow the one before it"));
        }
        if (head.sequence == 1) != (head.previous_id == 0) {
            return Err(Error::corrupt(&path, 0, "only the first segment has no predecessor"));
        }
        heads.push(head);
    }
    Ok(heads)
}

/// Reads and checks the head of a file, and the file's length against it.
pub(super) fn read_head(disk: &dyn Disk, path: &Path) -> Result<Head, Error> {
    let failed = |error| Error::io("read", path, error);
    let file = disk.open_read(path).map_err(failed)?;
    let mut bytes = vec![0; HEAD as usize];
    let read = file.read_at(0, &mut bytes).map_err(failed)?;
    let head = Head::decode(path, bytes.get(..read).unwrap_or_default())?;
    let length = file.len().map_err(failed)?;
    if length != u64::from(head.length) {
        let what = format!("the file has {length} bytes, but its header records {}", head.length);
        return Err(Error::corrupt(path, length.min(u64::from(head.length)), what));
    }
    Ok(head)
}

fn replay_all(
    disk: &dyn Disk,
    dir: &Path,
    heads: &[Head],
    appends: Appends,
    replay: &mut Replay,
    survey: &mut Survey,
) -> Result<(), Error> {
    let may_grow = appends == Appends::Concurrent;
    for (at, head) in heads.iter().enumerate() {
        let path = path_of(dir, head.sequence);
        if at > 0 {
            replay.next_segment();
        }
        let (end, position) = replay_segment(disk, &path, head, replay, survey)?;
        survey.segments.push((*head, position));
        let after = heads.get(at + 1..).unwrap_or_default();
        let unless_grown = |error| match may_grow && Scan::open(disk, &path, head)?.has_record_at(position)? {
            true => Ok(()),
            false => Err(error),
        };
        match (end, after.first()) {
            (End::Sealed { next_id }, Some(next)) if next.id == next_id => {}
            (End::Sealed { .. }, Some(_)) => {
                return Err(Error::corrupt(&path, position.into(), "the segment names another successor"));
            }
            (End::Sealed { .. }, None) => {
                let next = path_of(dir, head.sequence.saturating_add(1));
                if may_grow && read_head(disk, &next).is_ok() {
                    return Ok(());
                }
                return Err(Error::corrupt(&next, 0, "the segment is missing: the one before it is sealed"));
            }
            (End::Damaged(what), _) => return unless_grown(Error::corrupt(&path, position.into(), what)),
            (End::Clean | End::Torn, _) => {
                survey.torn = end == End::Torn;
                return spare(disk, dir, (&path, position), after, survey).or_else(unless_grown);
            }
        }
    }
    Ok(())
}

fn replay_segment(
    disk: &dyn Disk,
    path: &Path,
    head: &Head,
    replay: &mut Replay,
    survey: &mut Survey,
) -> Result<(End, u32), Error> {
    let mut scan = Scan::open(disk, path, head)?;
    let mut synced = HEAD;
    loop {
        match scan.next()? {
            Step::Record(frame) => {
                synced = synced.max(frame.synced);
                replay
                    .apply(head.sequence, &frame)
                    .map_err(|what| Error::corrupt(path, frame.offset.into(), what))?;
            }
            Step::End(end) => {
                survey.synced.push(synced);
                return Ok((end, scan.position()));
            }
        }
    }
}

/// Checks that at most one segment follows the last one in use, and that it is empty.
fn spare(
    disk: &dyn Disk,
    dir: &Path,
    (last, position): (&Path, u32),
    after: &[Head],
    survey: &mut Survey,
) -> Result<(), Error> {
    let Some(head) = after.first() else { return Ok(()) };
    let path = path_of(dir, head.sequence);
    if after.len() > 1 || matches!(Scan::open(disk, &path, head)?.next()?, Step::Record(_)) {
        return Err(Error::corrupt(last, position.into(), "the segment has no end although others follow"));
    }
    if let Some(at) = Window::open(disk, &path, head)?.first_content(HEAD)? {
        return Err(Error::corrupt(
            &path,
            at.into(),
            "the segment has content although the previous one is not sealed",
        ));
    }
    survey.spare = Some(*head);
    Ok(())
}
