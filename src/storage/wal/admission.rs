//! Admission of appends: the admitted bytes never exceed the bytes that are left.
//!
//! ```text
//!  the present segment                  the next one, if it is ready
//! | records | room .............. E |  | head | room .......... R  E |
//!                                                E: for the SegmentEnd
//!                                                R: the reserve, in the last existing segment
//! ```
//!
//! A record without room delays everything behind it, votes too. So a caller that can refuse an append asks
//! for room first, and holds a [`Grant`] until the append is on disk. Votes, truncations and purges do not
//! ask: the last quarter of the reserve is theirs. The eighth before it is for the entries of raft itself.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use super::layout::HEAD;
use super::record;
use super::segment::END_SIZE;
use super::shared::{Inner, Shared};
use super::spares::Spares;

/// Most bytes that are reserved for appends which cannot be refused.
const MAX_RESERVE_BYTES: u64 = 1 << 20;

/// Most bytes that the writer adds to an append: commit positions and Synced records.
const APPEND_OVERHEAD_BYTES: u64 = 2 * record::size(record::OWN_PAYLOAD_MAX);

/// How important an append is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Urgency {
    /// The append can be refused.
    Ordinary,
    /// The append adds no data: it removes some, or moves time on.
    Removal,
    /// The cluster needs it to go on: a blank entry, a membership or a raise of the level.
    Needed,
}

impl Urgency {
    /// The part of the reserve that such an append must leave.
    fn kept_bytes(self, segment_bytes: u64) -> u64 {
        let eighths = match self {
            Urgency::Ordinary => 8,
            Urgency::Removal => 3,
            Urgency::Needed => 2,
        };
        reserve_bytes(segment_bytes) / 8 * eighths
    }
}

/// The answer to a request for room.
#[derive(Debug)]
pub enum Admission {
    /// The append has room.
    Granted(Grant),
    /// Ask again soon: the next segment is being created, or other appends are on their way to disk.
    Later,
    /// There is no room for the append.
    Refused,
}

/// Promised room. Hold it until the append is on disk, or certainly never comes.
#[derive(Debug)]
pub struct Grant {
    admitted: Arc<AtomicU64>,
    bytes: u64,
}

impl Drop for Grant {
    fn drop(&mut self) {
        self.admitted.fetch_sub(self.bytes, Ordering::AcqRel);
    }
}

/// Upper bound for the bytes of an append in the log.
pub fn append_bytes(entries: usize, payload_bytes: usize) -> u64 {
    // Each record has a head, and is padded.
    payload_bytes as u64 + entries as u64 * record::size(8) + APPEND_OVERHEAD_BYTES
}

/// The size of the reserve in a log with such segments.
pub(super) fn reserve_bytes(segment_bytes: u64) -> u64 {
    MAX_RESERVE_BYTES.min(segment_bytes / 4)
}

/// The most bytes that the existing segments take for appends of this urgency, beside the admitted ones.
pub(super) fn room_bytes(shared: &Shared, spares: &Spares, urgency: Urgency) -> u64 {
    let spare = spares.outlook().0;
    let room = largest_room(&shared.inner.lock(), spare, urgency.kept_bytes(spares.segment_bytes()));
    room.saturating_sub(shared.admitted_bytes.load(Ordering::Acquire))
}

/// Decides about one append. `is_free` tells whether the disk has that many free bytes.
pub(super) fn admit(
    shared: &Shared,
    spares: &Spares,
    bytes: u64,
    urgency: Urgency,
    is_free: impl Fn(u64) -> bool,
) -> Admission {
    let (spare, is_lacking) = spares.outlook();
    let usual = spares.segment_bytes();
    let kept = urgency.kept_bytes(usual);
    // The lock makes requests wait for each other, so that no room is promised twice.
    let inner = shared.inner.lock();
    if inner.poisoned.is_some() || inner.closing {
        return Admission::Refused;
    }
    let Some((_, last)) = inner.segments.last_key_value() else { return Admission::Later };
    let admitted = shared.admitted_bytes.load(Ordering::Acquire);
    let needed = admitted + bytes;
    let is_large = bytes + kept + END_SIZE + start_bytes(&inner) > usual;
    let is_granted = needed <= largest_room(&inner, spare, kept)
        // The append needs a segment of its own, which is created when its turn comes.
        || (!is_lacking && admitted == 0 && is_large && is_free(bytes + 2 * usual));
    if is_granted {
        shared.admitted_bytes.fetch_add(bytes, Ordering::AcqRel);
        // The next segment needs up to three more syncs, for which no append should wait.
        if spare.is_none()
            && u64::from(last.end) + needed + END_SIZE > u64::from(last.segment.head.length) / 2
        {
            drop(inner);
            spares.hurry();
        }
        return Admission::Granted(Grant { admitted: Arc::clone(&shared.admitted_bytes), bytes });
    }
    if is_lacking || admitted == 0 && is_large {
        return Admission::Refused;
    }
    drop(inner);
    spares.hurry();
    Admission::Later
}

/// The room in the present segment or in the `spare` one, whichever is larger. The last of them keeps `kept` bytes.
fn largest_room(inner: &Inner, spare: Option<u32>, kept: u64) -> u64 {
    let tail = inner.segments.last_key_value().map_or(0, |(_, last)| last.segment.head.length - last.end);
    let room = match spare {
        Some(length) => u64::from(length).saturating_sub(start_bytes(inner) + kept).max(tail.into()),
        None => u64::from(tail).saturating_sub(kept),
    };
    room.saturating_sub(END_SIZE)
}

/// The head and the opening records of a segment.
fn start_bytes(inner: &Inner) -> u64 {
    u64::from(HEAD) + inner.groups.len() as u64 * record::size(record::OWN_PAYLOAD_MAX)
}
