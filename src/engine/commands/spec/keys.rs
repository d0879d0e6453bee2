//! The positions of the keys among the words of a command.

use crate::engine::commands::protocol::{Request, integer};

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
    /// If not empty, the key follows the last of these options. `first` is then the earliest position of an option.
    pub(crate) options: &'static [&'static str],
}

impl Keys {
    /// The positions in a request. There are none if its number of keys is invalid.
    pub(crate) fn positions(&self, request: &Request<'_>) -> impl Iterator<Item = usize> + use<> {
        let length = request.len() as i64;
        let (first, last) = match self.last {
            _ if !self.options.is_empty() => self.after_option(request).map_or((0, -1), |at| (at, at)),
            Some(last) => (self.first, if last < 0 { length + last } else { last.min(length - 1) }),
            None if self.are_streams => {
                let first = after_streams(request) as i64;
                (first, first + (length - first) / 2 - 1)
            }
            None => {
                let most = (length - self.first - 1) / self.step;
                let count = integer(request.word(self.first as usize)).filter(|count| *count <= most);
                (self.first + 1, self.first + self.step * count.unwrap_or(0).max(0))
            }
        };
        (first as usize..(last + 1).max(0) as usize).step_by(self.step as usize)
    }

    /// Whether their number stands before them.
    pub(crate) fn is_counted(&self) -> bool {
        self.last.is_none() && !self.are_streams && self.options.is_empty()
    }

    /// Whether the command returns what it removes from them.
    pub(super) fn is_taken_from(&self) -> bool {
        self.access.ends_with("access delete")
    }

    /// The same keys as the key specs of Redis have them: one for each option.
    pub(crate) fn by_option(&self) -> impl Iterator<Item = Keys> {
        let lists = self.options.chunks(1).chain(self.options.is_empty().then_some(self.options));
        lists.map(|options| Keys { options, ..*self })
    }

    /// The position after the last of the options. A key may have the name of an option.
    fn after_option(&self, request: &Request<'_>) -> Option<i64> {
        let (mut args, mut found) = (request.args(self.first as usize), None);
        loop {
            let is_key = self.options.iter().any(|option| args.option(option, 1));
            let Ok(at) = args.skip() else { return found };
            if is_key {
                found = Some(at as i64);
            }
        }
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
