//! The request and the reply of UNDO.
//!
//! ```text
//! offer   conflict u8, kind u8, is recorded u8, moment u64, digest u64, deadline u64 or 0, minimum length u64,
//!         last id 2 u64, end u64 ..                                                               little endian
//! ```

use bytes::{Buf, BufMut};

use crate::model::limits::MAX_DEADLINE_MS;
use crate::model::{Kind, StreamId, Timestamp};

/// The treatment of a key that has another value now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Conflict {
    Keep = 0,
    /// Merge collections. The old elements of a list go to this end.
    MergeLeft = 1,
    MergeRight = 2,
    Overwrite = 3,
}

/// Describes an old entry, so that the leader can judge it without its value.
pub(crate) struct Offer {
    pub(crate) conflict: Conflict,
    pub(crate) kind: Kind,
    /// Whether the store records its return.
    pub(crate) is_recorded: bool,
    /// The time of the old state.
    pub(crate) moment: Timestamp,
    pub(crate) digest: u64,
    pub(crate) deadline: Option<Timestamp>,
    /// A temporary copy with fewer elements was evicted while it was built.
    pub(crate) min_length: u64,
    /// The last ID of a stream.
    pub(crate) last_id: StreamId,
    /// The hashes of the first and the last element of a list, unless a flush has removed it since.
    pub(crate) ends: Vec<u64>,
}

/// The result for a key. The reply is its number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Verdict {
    Restored = 0,
    Merged = 1,
    Overwritten = 2,
    Equal = 3,
    /// An undo has brought it back since the moment.
    Undone = 4,
    Expired = 5,
    /// It has another value, which stays.
    Differs = 6,
    /// As `Differs`, but a merge is possible.
    Mergeable = 7,
    /// The list or stream still has old elements, which a merge would double.
    Overlaps = 8,
    /// An undo has brought back its value of another moment.
    UndoneOtherwise = 9,
}

/// A request about a live key, in place of an offer. The reply has its recency and its accounted bytes, or is null if an
/// undo may not evict it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum VictimRequest {
    Rank,
    Evict,
}

impl VictimRequest {
    pub(super) const ALL: [VictimRequest; 2] = [VictimRequest::Rank, VictimRequest::Evict];

    pub(crate) fn name(self) -> &'static str {
        match self {
            VictimRequest::Rank => "RANK",
            VictimRequest::Evict => "EVICT",
        }
    }
}

impl Verdict {
    pub(crate) fn from_code(code: i64) -> Option<Verdict> {
        use Verdict::*;
        [Restored, Merged, Overwritten, Equal, Undone, Expired, Differs, Mergeable, Overlaps, UndoneOtherwise]
            .into_iter()
            .find(|verdict| *verdict as i64 == code)
    }

    pub(crate) fn writes(self) -> bool {
        self <= Verdict::Overwritten
    }

    /// Whether the old value stays away.
    pub(crate) fn is_conflict(self) -> bool {
        self >= Verdict::Differs
    }
}

impl Offer {
    /// A larger collection is sent in pieces.
    pub(crate) const MAX_SMALL_BYTES: u64 = 256 << 10;

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = vec![self.conflict as u8, self.kind as u8, self.is_recorded.into()];
        for number in [self.moment.0, self.digest, self.deadline.map_or(0, |at| at.0), self.min_length] {
            out.put_u64_le(number);
        }
        out.put_u64_le(self.last_id.millis());
        out.put_u64_le(self.last_id.sequence());
        self.ends.iter().for_each(|end| out.put_u64_le(*end));
        out
    }

    pub(super) fn decode(mut bytes: &[u8]) -> Option<Offer> {
        let conflicts = [Conflict::Keep, Conflict::MergeLeft, Conflict::MergeRight, Conflict::Overwrite];
        Some(Offer {
            conflict: *conflicts.get(usize::from(bytes.try_get_u8().ok()?))?,
            kind: Kind::from_code(bytes.try_get_u8().ok()?)?,
            is_recorded: bytes.try_get_u8().ok()? != 0,
            moment: Timestamp(bytes.try_get_u64_le().ok()?),
            digest: bytes.try_get_u64_le().ok()?,
            deadline: Some(Timestamp(bytes.try_get_u64_le().ok()?.min(MAX_DEADLINE_MS)))
                .filter(|at| at.0 > 0),
            min_length: bytes.try_get_u64_le().ok()?,
            last_id: StreamId::new(bytes.try_get_u64_le().ok()?, bytes.try_get_u64_le().ok()?),
            ends: std::iter::from_fn(|| bytes.try_get_u64_le().ok()).take(2).collect(),
        })
    }
}
