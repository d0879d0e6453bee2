//! The options of XADD and XTRIM that remove the oldest entries.

use std::collections::BTreeSet;
use std::ops::Range;

use super::draft::Draft;
use super::references::References;
use super::{reply, syntax};
use crate::engine::commands::protocol::{Args, Failure};
use crate::engine::store::Stream;
use crate::model::{Section, StreamId};

/// `~` removes whole steps of this many entries, or of about this many bytes if that is less.
pub(super) const STEP_ENTRIES: usize = 100;
const STEP_BYTES: usize = 4 << 10;

/// The most entries that `~` removes without LIMIT.
const DEFAULT_LIMIT: usize = 10_000;

#[derive(Clone, Copy)]
enum Threshold {
    Length(usize),
    Id(StreamId),
}

impl Threshold {
    /// Whether it allows the removal of an entry with this id.
    fn exposes(self, id: StreamId) -> bool {
        match self {
            Threshold::Length(_) => true,
            Threshold::Id(kept) => id < kept,
        }
    }
}

/// The options read so far.
#[derive(Default)]
pub(super) struct Trim {
    threshold: Option<Threshold>,
    is_approximate: bool,
    /// 0 is no limit.
    limit: Option<usize>,
    references: Option<References>,
}

/// The entries that a trim has removed.
#[derive(Default)]
pub(super) struct Trimmed {
    /// The number of entries that the stream had before.
    pub(super) count: usize,
    /// Whether the new entry is trimmed too.
    pub(super) has_new: bool,
}

impl Trim {
    /// Reads the next option, and returns whether it is one of these.
    pub(super) fn read(&mut self, args: &mut Args<'_>) -> Result<bool, Failure> {
        if self.references.is_none() {
            self.references = References::read(args);
            if self.references.is_some() {
                return Ok(true);
            }
        }
        if args.option("LIMIT", 1) {
            self.limit = Some(unsigned(args, "ERR The LIMIT argument must be >= 0.")?);
            return Ok(true);
        }
        let is_length = args.option("MAXLEN", 1);
        if !is_length && !args.option("MINID", 1) {
            return Ok(false);
        }
        if self.threshold.is_some() {
            return Err(Failure::of(
                "ERR syntax error, MAXLEN and MINID options at the same time are not compatible",
            ));
        }
        self.is_approximate = !args.option("=", 1) && args.option("~", 1);
        self.threshold = Some(match is_length {
            true => Threshold::Length(unsigned(args, "ERR The MAXLEN argument must be >= 0.")?),
            false => Threshold::Id(syntax::id(args.word()?)?),
        });
        Ok(true)
    }

    /// Checks the options together. XTRIM requires a threshold.
    pub(super) fn check(&self, needs_threshold: bool) -> Result<(), Failure> {
        Err(Failure::of(match (self.threshold, self.limit) {
            (None, Some(1..)) => {
                "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy"
            }
            (None, _) if needs_threshold => "ERR syntax error, XTRIM must be called with a trimming strategy",
            (_, Some(_)) if !self.is_approximate => {
                "ERR syntax error, LIMIT cannot be used without the special ~ option"
            }
            _ => return Ok(()),
        }))
    }

    /// Trims a stream that gets one more entry if there is a `new` id.
    pub(super) fn apply(&self, draft: &mut Draft<'_, '_>, new: Option<StreamId>) -> Result<Trimmed, Failure> {
        let Some(threshold) = self.threshold else { return Ok(Trimmed::default()) };
        let (stream, references) = (draft.stream.clone(), self.references.unwrap_or_default());
        let wanted = self.count(threshold, &stream, new);
        if wanted == 0 {
            return Ok(Trimmed::default());
        }
        let count = match references {
            References::Respect => remove_acknowledged(wanted, threshold, &stream, draft)?,
            References::Keep | References::Delete => {
                let all = stream.all();
                let ranks = all.start..all.end.min(all.start + wanted);
                if references == References::Delete {
                    release(ranks.clone(), &stream, draft)?;
                }
                draft.remove_ranks(ranks.clone());
                ranks.len()
            }
        };
        let has_new = match new.filter(|new| count < wanted && threshold.exposes(*new)) {
            Some(new) => references.settle(new, &stream, draft)?,
            None => false,
        };
        Ok(Trimmed { count, has_new })
    }

    /// The number of entries to remove, the new one included.
    fn count(&self, threshold: Threshold, stream: &Stream, new: Option<StreamId>) -> usize {
        let all = stream.all();
        let length = all.len() + usize::from(new.is_some());
        let excess = match threshold {
            Threshold::Length(kept) => length.saturating_sub(kept),
            Threshold::Id(kept) if new.is_some_and(|new| new < kept) => length,
            Threshold::Id(kept) => stream.rank(&Section::entries().with_id(kept)) - all.start,
        };
        if !self.is_approximate {
            return excess;
        }
        let allowed = match self.limit.unwrap_or(DEFAULT_LIMIT) {
            0 => excess,
            limit => excess.min(limit),
        };
        if self.references.unwrap_or_default() != References::Keep {
            return allowed;
        }
        let entry_bytes = stream.entries(all).next().map_or(0, |(_, fields)| fields.0.len());
        let step = (STEP_BYTES / entry_bytes.max(1)).clamp(1, STEP_ENTRIES);
        if allowed == length { length } else { allowed - allowed % step }
    }
}

/// Ends the pending state of the entries at these ranks, in all groups. It removes by rank, so their number has no limit.
fn release(ranks: Range<usize>, stream: &Stream, draft: &mut Draft<'_, '_>) -> Result<(), Failure> {
    let Some((last, _)) = stream.entries_rev(ranks).next() else { return Ok(()) };
    let (ids, mut removed) = (stream.first_id()..=last, Vec::<Range<usize>>::new());
    for (group, _) in stream.groups() {
        reply::visit(draft.view, group.len())?;
        let owners: BTreeSet<_> = stream.pending(group, None, ids.clone()).map(|(.., owner)| owner).collect();
        for owner in owners.into_iter().map(Some).chain([None]) {
            let section = owner.map_or_else(|| Section::pending(group), |owner| Section::owned(group, owner));
            let ranks = stream.ranks(&section, ids.clone());
            draft.view.spend(ranks.len() as u64)?;
            // As in Redis, an entry that was removed earlier stays pending.
            let pending = ranks.zip(stream.pending(group, owner, ids.clone()));
            for (rank, _) in pending.filter(|(_, (id, ..))| stream.entry(*id).is_some()) {
                match removed.last_mut() {
                    Some(run) if run.end == rank => run.end += 1,
                    _ => removed.push(rank..rank + 1),
                }
            }
        }
    }
    removed.sort_unstable_by_key(|run| run.start);
    removed.into_iter().for_each(|run| draft.remove_ranks(run));
    Ok(())
}

/// Removes up to `wanted` of the oldest entries that all groups have read and acknowledged. Returns their number.
fn remove_acknowledged(
    wanted: usize,
    threshold: Threshold,
    stream: &Stream,
    draft: &mut Draft<'_, '_>,
) -> Result<usize, Failure> {
    let (first, mut last_read, mut pending) = (stream.first_id(), StreamId::MAX, Vec::new());
    for (name, group) in stream.groups() {
        reply::visit(draft.view, name.len())?;
        last_read = last_read.min(group.last_id);
        pending.push(stream.pending(name, None, first..=StreamId::MAX).map(|(id, ..)| id).peekable());
    }
    let (all, mut count) = (stream.all(), 0);
    for (rank, (id, _)) in all.clone().zip(stream.entries(all)) {
        if count == wanted || id > last_read || !threshold.exposes(id) {
            break;
        }
        // Entries and pending entries both ascend, so each list is read once.
        let (mut is_pending, mut steps) = (false, 1 + pending.len());
        for ids in &mut pending {
            while let Some(passed) = ids.next_if(|other| *other <= id) {
                is_pending |= passed == id;
                steps += 1;
            }
        }
        draft.view.spend(steps as u64)?;
        if !is_pending {
            draft.remove_ranks(rank..rank + 1);
            count += 1;
        }
    }
    Ok(count)
}

fn unsigned(args: &mut Args<'_>, error: &'static str) -> Result<usize, Failure> {
    usize::try_from(args.integer()?).map_err(|_| Failure::of(error))
}
