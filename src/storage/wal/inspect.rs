//! Read-only tools for `kvorum wal inspect|verify`.
//!
//! While another process writes to the log, the end of its last segment may be reported as torn.

use std::fmt;
use std::path::Path;

use crate::platform::disk::Disk;

use super::closed;
use super::error::Error;
use super::head::{path_of, sequence_of};
use super::record::{Frame, Record};
use super::scan::{End, Scan, Step};
use super::survey::{Appends, list, read_head, survey};
use super::values::{GroupState, Identity, LogId, Vote};

/// One part of a log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Line {
    /// The segment's file.
    pub file: String,
    /// Its offset in the file, in bytes.
    pub offset: u64,
    /// Its content.
    pub kind: Kind,
}

/// The content of one part of a segment.
#[derive(Debug, Clone, PartialEq, Eq)]
#[allow(missing_docs, reason = "each variant's line speaks for its fields")]
pub enum Kind {
    /// The head: its node, the segment's number, random id and length in bytes, and the id of the segment
    /// before.
    Head { identity: Identity, sequence: u32, id: u64, length: u64, previous_id: u64 },
    /// An entry and the length of its payload in bytes.
    Entry { group: u16, id: LogId, payload_bytes: u64 },
    /// A vote.
    Vote { group: u16, vote: Vote },
    /// The entries after this position were removed; all of them if there is none.
    Truncate { group: u16, to: Option<LogId> },
    /// The entries up to this position were purged.
    Purge { group: u16, upto: LogId },
    /// The commit position.
    Committed { group: u16, id: LogId },
    /// Everything before this offset was synced.
    Synced { upto: u64 },
    /// The state of a group at the start of the segment.
    GroupState { group: u16, state: GroupState },
    /// The segment is complete; the next one has this id.
    SegmentEnd { next_id: u64 },
    /// Only zeros follow.
    Zeros,
    /// The torn end of a write that was never acknowledged. The next start zeroes it.
    TornEnd,
    /// Damage.
    Damage(String),
}

/// A valid segment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SegmentReport {
    /// Its file.
    pub file: String,
    /// Bytes of head and records.
    pub bytes: u64,
    /// Its length, preallocated room included.
    pub length: u64,
}

/// A fault in a log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    /// The file.
    pub file: String,
    /// Its offset in the file, in bytes.
    pub offset: u64,
    /// Description of the fault.
    pub what: String,
    /// Whether [`crate::storage::wal::Wal::open`] refuses the log because of it. It accepts a torn end.
    pub refused: bool,
}

impl fmt::Display for Finding {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}: offset {}: {}", self.file, self.offset, self.what)
    }
}

/// Calls `show` for every record of every segment in `dir`, in order. Damage is shown too, and ends its
/// segment.
///
/// # Errors
/// [`Error::Io`] if the directory cannot be read. Faults inside a file are shown instead.
pub fn inspect(disk: &dyn Disk, dir: &Path, show: &mut dyn FnMut(Line)) -> Result<(), Error> {
    let (found, _) = list(disk, dir)?;
    for sequence in found {
        let path = path_of(dir, sequence);
        let file = path.display().to_string();
        if let Err(error) = inspect_segment(disk, &path, &mut |offset, kind| {
            show(Line { file: file.clone(), offset, kind });
        }) {
            let finding = Finding::from(error);
            show(Line { file: finding.file, offset: finding.offset, kind: Kind::Damage(finding.what) });
        }
    }
    Ok(())
}

/// Checks the log in `dir` with the rules of [`crate::storage::wal::Wal::open`]. Returns the valid segments and all
/// faults. The log can be opened if no finding is `refused`.
///
/// # Errors
/// [`Error::Io`] if the directory cannot be read.
pub fn verify(disk: &dyn Disk, dir: &Path) -> Result<(Vec<SegmentReport>, Vec<Finding>), Error> {
    let (mut reports, mut findings) = (Vec::new(), Vec::new());
    let (found, _) = list(disk, dir)?;
    for sequence in found {
        let path = path_of(dir, sequence);
        let mut report = SegmentReport { file: path.display().to_string(), bytes: 0, length: 0 };
        let mut wrong = None;
        let walked = inspect_segment(disk, &path, &mut |offset, kind| match kind {
            Kind::Head { length, .. } => report.length = length,
            Kind::Damage(what) => wrong = Some((offset, what, true)),
            Kind::TornEnd => wrong = Some((offset, "a torn write that was never acknowledged".into(), false)),
            _ => report.bytes = offset,
        });
        match (walked, wrong) {
            (Err(error), _) => findings.push(Finding::from(error)),
            (Ok(()), Some((offset, what, refused))) => {
                findings.push(Finding { file: report.file, offset, what, refused });
            }
            (Ok(()), None) => reports.push(report),
        }
    }
    // Faults between segments, and faults that turn a torn end into damage.
    if let Err(error) = survey(disk, dir, None, Appends::None) {
        let whole = Finding::from(error);
        findings.retain(|finding| (&finding.file, finding.offset) != (&whole.file, whole.offset));
        findings.push(whole);
    }
    Ok((reports, findings))
}

/// Whether a file with this name belongs to a log.
pub(crate) fn is_of_log(name: &str) -> bool {
    sequence_of(name).is_some() || name == closed::NAME
}

/// Whether the log in `dir` was never used: there is no segment, or only heads, empty openings and Synced
/// records. Such a log may be replaced.
///
/// # Errors
/// As [`crate::storage::wal::Wal::open`], but without the check of the identity.
pub fn is_blank(disk: &dyn Disk, dir: &Path) -> Result<bool, Error> {
    let exists = disk.exists(dir).map_err(|error| Error::io("look for", dir, error))?;
    Ok(!exists || survey(disk, dir, None, Appends::None)?.blank)
}

fn inspect_segment(disk: &dyn Disk, path: &Path, show: &mut dyn FnMut(u64, Kind)) -> Result<(), Error> {
    let head = read_head(disk, path)?;
    let identity = head.identity;
    let sequence = head.sequence;
    let id = head.id;
    let previous_id = head.previous_id;
    show(0, Kind::Head { identity, sequence, id, length: head.length.into(), previous_id });
    let mut scan = Scan::open(disk, path, &head)?;
    loop {
        let offset = u64::from(scan.position());
        match scan.next()? {
            Step::Record(frame) => show(offset, Kind::from(&frame)),
            Step::End(end) => {
                match end {
                    End::Sealed { next_id } => {
                        show(offset, Kind::SegmentEnd { next_id });
                        show(scan.position().into(), Kind::Zeros);
                    }
                    End::Clean => show(offset, Kind::Zeros),
                    End::Torn => show(offset, Kind::TornEnd),
                    End::Damaged(what) => show(scan.position().into(), Kind::Damage(what.to_string())),
                }
                return Ok(());
            }
        }
    }
}

impl From<&Frame> for Kind {
    fn from(frame: &Frame) -> Kind {
        match frame.record {
            Record::Entry { group, id } => Kind::Entry { group, id, payload_bytes: frame.len.into() },
            Record::Vote { group, vote } => Kind::Vote { group, vote },
            Record::Truncate { group, to } => Kind::Truncate { group, to },
            Record::Purge { group, upto } => Kind::Purge { group, upto },
            Record::Committed { group, id } => Kind::Committed { group, id },
            Record::Synced => Kind::Synced { upto: frame.synced.into() },
            Record::GroupState { group, state, .. } => Kind::GroupState { group, state },
            Record::SegmentEnd { next_id, .. } => Kind::SegmentEnd { next_id },
        }
    }
}

impl From<Error> for Finding {
    fn from(error: Error) -> Finding {
        let refused = true;
        match error {
            Error::Corrupt { file, offset, what } => Finding { file, offset, what, refused },
            Error::Io { file, operation, source } => {
                Finding { file, offset: 0, what: format!("{operation}: {source}"), refused }
            }
            Error::Identity { ref file, .. } | Error::Format { ref file, .. } => {
                Finding { file: file.clone(), offset: 0, what: error.to_string(), refused }
            }
            other => Finding { file: String::new(), offset: 0, what: other.to_string(), refused },
        }
    }
}
