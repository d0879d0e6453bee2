//! Recovery: makes a surveyed log durable and complete before any caller sees it.
//!
//! 1. [`survey`] reads everything and refuses a damaged log. Nothing has changed up to here.
//!
//! 2. The mark of a closed log is removed. The last two segments and the directories are synced, because some
//!    of the data may only be in the page cache, left by a killed process. (Two segments, because a
//!    SegmentEnd may be as unsynced as the records after it.) Records without proof of a sync are written
//!    again first: after a failed sync, the page cache keeps them but counts them as clean.
//!
//! 3. A torn end is zeroed and synced, so that no part of it can reappear after later records.
//!
//! 4. The writer appends and syncs a Synced record.
//!
//! Each step can be interrupted and repeated.

use std::ops::Range;
use std::path::Path;

use crate::platform::disk::Disk;

use super::closed::Closed;
use super::config::Config;
use super::error::Error;
use super::layout::{HEAD, is_zero};
use super::segment::{Plan, Segment};
use super::survey::Survey;
use super::values::Identity;

/// The end of a segment is read and written in pieces of this size.
const PIECE_BYTES: usize = 64 << 10;

/// A recovered log.
pub(super) struct Found {
    pub(super) survey: Survey,
    /// All segments in use, with the offset at which their records end. The log continues in the last one.
    pub(super) segments: Vec<(Segment, u32)>,
    pub(super) spare: Option<Segment>,
}

/// Recovers the surveyed log in `dir`, or creates one there.
pub(super) fn recover(
    disk: &dyn Disk,
    dir: &Path,
    identity: Identity,
    config: &Config,
    mut survey: Survey,
) -> Result<Found, Error> {
    disk.create_dir_all(dir).map_err(|error| Error::io("create directory", dir, error))?;
    let mut segments = Vec::with_capacity(survey.segments.len());
    for (head, end) in &survey.segments {
        segments.push((Segment::open(disk, dir, *head)?, *end));
    }
    let spare = survey.spare.map(|head| Segment::open(disk, dir, head)).transpose()?;
    for ((segment, end), synced) in
        segments.iter().zip(&survey.synced).rev().take(2).filter(|_| !survey.closed)
    {
        rewrite(segment, *synced..*end)?;
    }
    for (segment, _) in segments.iter().rev().take(2) {
        sync(segment)?;
    }
    if survey.closed {
        Closed::remove(disk, dir)?;
    }
    sync_directories(disk, dir)?;
    for temporary in &survey.temporaries {
        disk.remove(temporary).map_err(|error| Error::io("remove", temporary, error))?;
    }
    if segments.is_empty() {
        let length = Plan::length_for(config.segment_bytes, 0, 0);
        let plan = Plan { sequence: 1, previous_id: 0, length };
        // A new node does not wait until the whole segment is filled.
        segments.push((Segment::create(disk, dir, identity, plan, &|| false)?, HEAD));
        survey.open = false;
    }
    if let Some((last, end)) = segments.last_mut() {
        if !survey.open {
            // Nothing in a segment without complete opening records was ever acknowledged.
            survey.torn |= *end > HEAD;
            *end = HEAD;
        }
        if survey.torn {
            zero(last, *end)?;
        }
    }
    survey.groups.entry(0).or_default();
    Ok(Found { survey, segments, spare })
}

fn rewrite(segment: &Segment, range: Range<u32>) -> Result<(), Error> {
    for at in range.clone().step_by(PIECE_BYTES) {
        let mut piece = vec![0; PIECE_BYTES.min((range.end - at) as usize)];
        let read = segment.file.read_exact_at(at.into(), &mut piece);
        read.and_then(|()| segment.file.write_at(at.into(), &piece))
            .map_err(|error| Error::io("rewrite the end of", &segment.path, error))?;
    }
    Ok(())
}

fn sync(segment: &Segment) -> Result<(), Error> {
    segment.file.sync_data().map_err(|error| Error::io("sync", &segment.path, error))
}

/// Syncs the directory of the segments, and its parent.
fn sync_directories(disk: &dyn Disk, dir: &Path) -> Result<(), Error> {
    let parent = dir.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    for dir in [dir, parent] {
        disk.sync_dir(dir).map_err(|error| Error::io("sync directory", dir, error))?;
    }
    Ok(())
}

/// Zeroes the rest of a segment from `end` on, and syncs it.
fn zero(segment: &Segment, end: u32) -> Result<(), Error> {
    let failed = |error| Error::io("zero the torn end of", &segment.path, error);
    let mut piece = vec![0; PIECE_BYTES];
    let mut at = u64::from(end);
    loop {
        piece.resize(PIECE_BYTES, 0);
        let read = segment.file.read_at(at, &mut piece).map_err(failed)?;
        piece.truncate(read);
        if read == 0 {
            return sync(segment);
        }
        if !is_zero(&piece) {
            piece.fill(0);
            segment.file.write_at(at, &piece).map_err(failed)?;
        }
        at += read as u64;
    }
}
