//! The options of XADD and XTRIM that remove the oldest entries.

use super::syntax;
use crate::commands::protocol::{Args, Failure};
use crate::model::{Section, StreamId};
use crate::store::Stream;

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

/// The options read so far.
#[derive(Default)]
pub(super) struct Trim {
    threshold: Option<Threshold>,
    is_approximate: bool,
    /// 0 is no limit.
    limit: Option<usize>,
}

impl Trim {
    /// Reads the next option, and returns whether it is one of these.
    pub(super) fn read(&mut self, args: &mut Args<'_>) -> Result<bool, Failure> {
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

    /// The number of entries to remove from the start of a stream that gets one more entry if there is a `new` id.
    pub(super) fn count(&self, stream: &Stream, new: Option<StreamId>) -> usize {
        let Some(threshold) = self.threshold else { return 0 };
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
        let entry_bytes = stream.entries(all).next().map_or(0, |(_, fields)| fields.0.len());
        let step = (STEP_BYTES / entry_bytes.max(1)).clamp(1, STEP_ENTRIES);
        if allowed == length { length } else { allowed - allowed % step }
    }
}

fn unsigned(args: &mut Args<'_>, error: &'static str) -> Result<usize, Failure> {
    usize::try_from(args.integer()?).map_err(|_| Failure::of(error))
}
