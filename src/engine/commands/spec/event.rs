//! The names of the keyspace notifications in a row.

use super::flags::Flags;
use crate::engine::commands::protocol::{Request, integer};
use crate::model::Notifications;

/// The name of an event.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Event {
    Fixed(&'static str),
    /// The options of a request decide.
    Chosen(fn(&Request<'_>) -> &'static str),
}

impl Event {
    pub(crate) fn name(self, request: &Request<'_>) -> &'static str {
        match self {
            Event::Fixed(name) => name,
            Event::Chosen(choose) => choose(request),
        }
    }

    /// The class of the events of a command with these categories. SORT has several, and stores a list.
    pub(crate) fn class(flags: Flags) -> Notifications {
        const CLASSES: &[(Flags, Notifications)] = &[
            (Flags::parse("list"), Notifications::LIST),
            (Flags::parse("set"), Notifications::SET),
            (Flags::parse("hash"), Notifications::HASH),
            (Flags::parse("sortedset"), Notifications::SORTED_SET),
            (Flags::parse("geo"), Notifications::SORTED_SET),
            (Flags::parse("stream"), Notifications::STREAM),
            (Flags::parse("keyspace"), Notifications::GENERIC),
        ];
        let found = CLASSES.iter().find(|(category, _)| flags.has(*category));
        found.map_or(Notifications::STRING, |(_, class)| *class)
    }
}

impl Request<'_> {
    /// Whether `word` follows the keys whose number stands at a position.
    pub(crate) fn is_after_keys(&self, at: usize, word: &str) -> bool {
        self.is(at + 1 + integer(self.word(at)).unwrap_or(0) as usize, word)
    }
}
