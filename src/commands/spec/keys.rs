//! The positions of the keys among the words of a command.

use crate::commands::protocol::{Request, integer};
use crate::model::Access;

/// Some keys of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Keys {
    /// Position of the first key, or of their number.
    pub(crate) first: i64,
    /// Position of the last key; negative from the end of the command. `None`: the word at `first` is the number of
    /// keys that follow it.
    pub(crate) last: Option<i64>,
    /// Distance from one key to the next.
    pub(crate) step: i64,
    /// The access to them, in the words of Redis: `RO access`.
    pub(crate) access: &'static str,
    /// Whether the keys are the first half of the words after STREAMS. `first` is then the earliest position of that
    /// word.
    pub(crate) are_streams: bool,
}

impl Keys {
    /// The positions in a request. There are none if its number of keys is invalid.
    pub(crate) fn positions(&self, request: &Request<'_>) -> impl Iterator<Item = usize> + use<> {
        let length = request.len() as i64;
        let (first, last) = match self.last {
            Some(last) => (self.first, if last < 0 { length + last } else { last.min(length - 1) }),
            None if self.are_streams => {
                let first = after_streams(request) as i64;
                (first, first + (length - first) / 2 - 1)
            }
            None => {
                let count =
                    integer(request.word(self.first as usize)).filter(|count| *count < length - self.first);
                (self.first + 1, self.first + count.unwrap_or(0).max(0))
            }
        };
        (first as usize..(last + 1).max(0) as usize).step_by(self.step as usize)
    }

    /// The right that the command needs.
    pub(crate) fn right(&self) -> Access {
        if self.access.starts_with("RO") { Access::Read } else { Access::Write }
    }
}

/// The position after the option STREAMS, or the end of the request. A group or a consumer may have that name too.
fn after_streams(request: &Request<'_>) -> usize {
    let mut at = 1;
    while at < request.len() && !request.is(at, "STREAMS") {
        at += if request.is(at, "GROUP") { 3 } else { 1 };
    }
    request.len().min(at + 1)
}
