//! The option CLAIM of XREADGROUP: a consumer takes over idle entries before it gets new ones.
//!
//! No index orders the pending entries by time. A group delivers in the order of the ids, so the idle ones are among its
//! first, or they were released.

use std::collections::BTreeSet;
use std::time::Duration;

use super::draft::{Draft, Member};
use super::reply;
use crate::engine::commands::protocol::{Failure, Output};
use crate::engine::store::{Stream, View};
use crate::model::{Delivery, StreamId};

/// A read visits at most this many pending entries, and as many released ones.
const MAX_VISITS: usize = 10_000;

/// Bounds of the time between two attempts of a blocked read.
const MIN_POLL_MS: u64 = 50;
const MAX_POLL_MS: u64 = 1_000;

/// An entry in the reply, with its state before the read.
pub(super) struct Taken {
    id: StreamId,
    idle_ms: u64,
    deliveries: i64,
}

impl Taken {
    /// An entry that was not pending.
    pub(super) fn new(id: StreamId) -> Taken {
        Taken { id, idle_ms: 0, deliveries: 0 }
    }
}

/// How often a blocked read looks for entries that have become idle.
pub(super) fn poll_interval(min_idle_ms: u64) -> Duration {
    Duration::from_millis((min_idle_ms / 4).clamp(MIN_POLL_MS, MAX_POLL_MS))
}

/// Gives a consumer up to `count` idle entries, the longest idle first, while `free_bytes` last. Deleted entries stay pending.
pub(super) fn claim(
    draft: &mut Draft<'_, '_>,
    member: Member<'_>,
    min_idle_ms: u64,
    count: usize,
    free_bytes: &mut usize,
) -> Result<Vec<Taken>, Failure> {
    let stream = draft.stream.clone();
    let now = draft.view.now();
    let pending =
        |owner| stream.pending(member.group, owner, stream.first_id()..=StreamId::MAX).take(MAX_VISITS);
    let mut idle = BTreeSet::new();
    for (id, delivery, _) in pending(Some(&b""[..])).chain(pending(None)) {
        reply::visit(draft.view, member.group.len())?;
        if now.millis_since(delivery.at) >= min_idle_ms {
            idle.insert((delivery.at, id, delivery.count));
        }
    }
    let mut taken = Vec::new();
    for (at, id, deliveries) in idle {
        let Some(fields) = stream.entry(id) else { continue };
        if taken.len() == count || !member.take_bytes(free_bytes, fields.0.len()) && !taken.is_empty() {
            break;
        }
        draft.assign(member, id, Delivery { at: now, count: deliveries.saturating_add(1) })?;
        taken.push(Taken { id, idle_ms: now.millis_since(at), deliveries });
    }
    Ok(taken)
}

/// `[[id, fields, idle time, earlier deliveries], ...]`
pub(super) fn write(
    taken: &[Taken],
    stream: &Stream,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    output.array(taken.len());
    for Taken { id, idle_ms, deliveries } in taken {
        let fields = stream.entry(*id);
        reply::visit(view, fields.map_or(0, |fields| fields.0.len()))?;
        output.array(4);
        reply::id_and_fields(*id, fields, output);
        output.integer(*idle_ms as i64);
        output.integer(*deliveries);
    }
    Ok(())
}
