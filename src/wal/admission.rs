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
//! ask: the last part of the reserve is theirs.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use super::layout::HEAD;
use super::record;
use super::segment::END_SIZE;
use super::shared::Shared;
use super::spares::Spares;

/// Most bytes that are reserved for appends which cannot be refused.
const MAX_RESERVE_BYTES: u64 = 1 << 20;

/// One part in this many of the reserve is for votes, truncations and purges. No entry gets it.
const VOTES_SHARE: u64 = 4;

/// Most bytes that the writer adds to an append: commit positions and Synced records.
const APPEND_OVERHEAD_BYTES: u64 = 2 * record::size(record::OWN_PAYLOAD_MAX);

/// How important an append is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Urgency {
    /// The append can be refused.
    Ordinary,
    /// The cluster needs it to go on: a blank entry, a membership, or an entry that moves time on.
    Needed,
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
    let reserve = MAX_RESERVE_BYTES.min(usual / 4);
    let kept = if urgency == Urgency::Needed { reserve / VOTES_SHARE } else { reserve };
    // The lock makes requests wait for each other, so that no room is promised twice.
    let inner = shared.inner.lock();
    if inner.poisoned.is_some() || inner.closing {
        return Admission::Refused;
    }
    let Some((_, last)) = inner.segments.last_key_value() else { return Admission::Later };
    let tail = u64::from(last.segment.head.length) - u64::from(last.end);
    let admitted = shared.admitted_bytes.load(Ordering::Acquire);
    let needed = admitted + bytes;
    let tail_kept = if spare.is_some() { 0 } else { kept };
    let opening = inner.groups.len() as u64 * record::size(record::OWN_PAYLOAD_MAX);
    let next = spare.map(|length| u64::from(length).saturating_sub(u64::from(HEAD) + opening));
    let fits = |room: u64, kept: u64| needed + kept + END_SIZE <= room;
    let is_large = || bytes + kept + END_SIZE + opening + u64::from(HEAD) > usual;
    let is_granted = fits(tail, tail_kept)
        || next.is_some_and(|next| fits(next, kept))
        // The append needs a segment of its own, which is created when its turn comes.
        || (!is_lacking && admitted == 0 && is_large() && is_free(bytes + 2 * usual));
    if is_granted {
        shared.admitted_bytes.fetch_add(bytes, Ordering::AcqRel);
        // The next segment needs up to three more syncs, for which no append should wait.
        if spare.is_none() && !fits(tail, u64::from(last.segment.head.length) / 2) {
            drop(inner);
            spares.hurry();
        }
        return Admission::Granted(Grant { admitted: Arc::clone(&shared.admitted_bytes), bytes });
    }
    if is_lacking || admitted == 0 && is_large() {
        return Admission::Refused;
    }
    drop(inner);
    spares.hurry();
    Admission::Later
}
