//! Judges an old entry, writes it and records that, all in one unit.
//!
//! The value is the payload, or a second key that RESTORE has built. Without either, the command only
//! judges.

use super::merge::{self, overlaps};
use super::offer::{Conflict, Offer, Verdict, VictimRequest};
use crate::engine::commands::data::dump;
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::{Entry, Rights, Stream, View};
use crate::model::{ClockOffset, Expiry, Key, Kind};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("generic", &[
    row("undo", -4, "offer payload key [key ...]", "7.2.0", "write denyoom noscript keyspace dangerous")
        .summary("Internal: brings one key back for kvorum undo").adds("restore").keys(3, -1, 1, "RW update").run(undo),
]);

const MISMATCH: Failure =
    Failure::of("ERR the value is incomplete: a flush or an eviction has removed a part of it");

fn undo(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    if !matches!(view.rights(), Rights::All) {
        return Err(Failure::NO_ACCESS);
    }
    if let Some(wanted) =
        VictimRequest::ALL.into_iter().find(|wanted| request.len() == 4 && request.is(1, wanted.name()))
    {
        return victim(wanted, &request.key(3)?, view, output);
    }
    let offer = Offer::decode(request.word(1)).filter(|_| request.len() <= 5).ok_or(Failure::SYNTAX)?;
    let key = request.key(3)?;
    let copy = (request.len() == 5).then(|| request.key(4)).transpose()?;
    if copy.as_ref() == Some(&key) {
        return Err(Failure::SYNTAX);
    }
    let verdict = judge(view, &key, &offer)?;
    if verdict.writes() && (copy.is_some() || !request.word(2).is_empty()) {
        let old = old_entry(view, &offer, request.word(2), copy.as_ref())?;
        match (old.collection().filter(|_| verdict == Verdict::Merged), &copy) {
            (Some(old), _) => merge::merge(view, &key, old, copy.as_ref(), offer.conflict)?,
            (None, Some(copy)) => {
                view.rename(copy, &key)?;
                view.expire(&key, offer.deadline.map_or(Expiry::Never, Expiry::At))?;
            }
            (None, None) => dump::put(view, &key, old, false)?,
        }
        if offer.is_recorded {
            view.record_undo(&key, offer.digest);
        }
    }
    output.integer(verdict as i64);
    Ok(())
}

fn victim(wanted: VictimRequest, key: &Key, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let is_returned = view.undo_record(key).is_some();
    let Some(stored) = view.evictable(key)?.filter(|_| !is_returned) else {
        output.null();
        return Ok(());
    };
    output.array(2);
    output.integer(stored.recency as i64);
    output.integer(stored.entry.cost(key) as i64);
    if wanted == VictimRequest::Evict {
        view.evict(key);
    }
    Ok(())
}

fn judge(view: &mut View<'_>, key: &Key, offer: &Offer) -> Result<Verdict, Failure> {
    if offer.deadline.is_some_and(|deadline| deadline <= view.now()) {
        return Ok(Verdict::Expired);
    }
    let record = offer.is_recorded.then(|| view.undo_record(key)).flatten();
    let record = record.filter(|record| record.at > offer.moment);
    Ok(match (view.peek(key)?, record) {
        (_, Some(record)) if record.digest == offer.digest => Verdict::Undone,
        (Some(live), _) if live.digest() == offer.digest => Verdict::Equal,
        (_, Some(_)) if offer.conflict != Conflict::Overwrite => Verdict::UndoneOtherwise,
        (None, _) => Verdict::Restored,
        _ if offer.conflict == Conflict::Overwrite => Verdict::Overwritten,
        (Some(live), _) => match live.collection().filter(|live| live.kind() == offer.kind) {
            None => Verdict::Differs,
            Some(live) if overlaps(live, offer) => Verdict::Overlaps,
            Some(_) if offer.conflict == Conflict::Keep => Verdict::Mergeable,
            Some(_) => Verdict::Merged,
        },
    })
}

/// The entry of the payload or of the copy, if it is the one that was judged.
fn old_entry(
    view: &mut View<'_>,
    offer: &Offer,
    payload: &[u8],
    copy: Option<&Key>,
) -> Result<Entry, Failure> {
    let value = match copy {
        Some(copy) => view.peek(copy)?.ok_or(MISMATCH)?.value.clone(),
        None => {
            let mut value = dump::decode(payload, ClockOffset::default(), view)?;
            dump::complete_stream(&mut value, None, view)?;
            value
        }
    };
    let entry = Entry { value, deadline: offer.deadline };
    let is_whole = entry.collection().is_none_or(|old| {
        old.len() as u64 >= offer.min_length
            && (old.kind() != Kind::Stream || Stream::new(old.clone()).header().last_id == offer.last_id)
    });
    if is_whole && entry.kind() == offer.kind { Ok(entry) } else { Err(MISMATCH) }
}
