//! The rows of the live view.

use std::collections::VecDeque;

use askama::Template;

use crate::api::ui::fields::key_link;
use crate::api::ui::words::{Moment, count, excerpt, size, span};
use crate::engine::commands::{Token, Tokens};
use crate::model::{Cause, Timestamp};
use crate::platform::clock::{Clock, SystemClock};
use crate::service::Event;

/// Most events of a batch. Older ones are skipped.
const MAX_EVENTS: usize = 250;

/// Shown bytes of a key or a channel, and of a message.
const NAME_BYTES: usize = 200;
const MESSAGE_BYTES: usize = 500;

/// An event as it has arrived.
pub(super) enum Item {
    Change(Event),
    /// Only the start of a message is kept, because no budget counts a batch.
    Message {
        channel: Vec<u8>,
        start: Vec<u8>,
        length: usize,
    },
}

impl Item {
    /// The message in the encoded elements of a push.
    pub(super) fn of_push(elements: &[u8]) -> Option<Item> {
        let elements: Vec<_> = Tokens(elements).collect();
        let [.., Token::String(channel), Token::String(message)] = elements[..] else { return None };
        let start = message.get(..=MESSAGE_BYTES).unwrap_or(message).to_vec();
        Some(Item::Message { channel: channel.to_vec(), start, length: message.len() })
    }
}

/// The events of a short time. Only those that stay are written for people.
#[derive(Default)]
pub(super) struct Batch {
    /// Oldest first, each with the time of its arrival.
    items: VecDeque<(Timestamp, Item)>,
    skipped: u64,
    /// Whether an unknown number of events is missing before these.
    pub(super) has_gap: bool,
}

/// The rows of a batch, newest first.
#[derive(Template)]
#[template(path = "event_rows.html", config = "src/api/ui/templates/askama.toml")]
pub(super) struct Rows<'a> {
    base: &'a str,
    columns: usize,
    rows: Vec<Row>,
    gaps: Vec<String>,
}

#[derive(Default)]
struct Row {
    iso: String,
    /// The time of day in UTC.
    time: String,
    /// The cause of a change: its name for styles, and its word for people.
    cause: Option<(&'static str, &'static str)>,
    /// The key or the channel.
    name: String,
    /// The address of the key's page.
    link: Option<String>,
    text: String,
    /// The size of a message that is cut.
    size: Option<String>,
}

impl Batch {
    pub(super) fn add(&mut self, items: Vec<Item>) {
        let now = SystemClock.wall();
        self.items.extend(items.into_iter().map(|item| (now, item)));
        let excess = self.items.len().saturating_sub(MAX_EVENTS);
        self.items.drain(..excess);
        self.skipped += excess as u64;
    }

    pub(super) fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// `base` goes before every link. The note of a gap spans all `columns`.
    pub(super) fn rows<'a>(&self, base: &'a str, columns: usize) -> Rows<'a> {
        let skipped = (self.skipped > 0).then(|| {
            format!(
                "Skipped {}: they came faster than this page shows them. Narrow the filter.",
                count(self.skipped, "event")
            )
        });
        let gap = self.has_gap.then(|| "Events may be missing here: the stream was interrupted.".to_owned());
        let rows = self.items.iter().rev().map(|(at, item)| Row::new(*at, item)).collect();
        Rows { base, columns, rows, gaps: skipped.into_iter().chain(gap).collect() }
    }
}

impl Row {
    fn new(at: Timestamp, item: &Item) -> Row {
        let Moment { iso, exact, .. } = Moment::new(at, at);
        let time = exact.split_once(' ').map_or("", |(_, time)| time).to_owned();
        let row = match item {
            Item::Change(event) => Row::of_change(event, at),
            Item::Message { channel, start, length } => Row {
                name: excerpt(channel, NAME_BYTES),
                text: excerpt(start, MESSAGE_BYTES),
                size: (*length > MESSAGE_BYTES).then(|| size(*length as u64)),
                ..Row::default()
            },
        };
        Row { iso, time, ..row }
    }

    fn of_change(event: &Event, at: Timestamp) -> Row {
        let kind = event.kind.map_or("", |kind| kind.name());
        let put = if event.is_ttl_only { "TTL set" } else { "written" };
        let (word, text) = match (event.cause, event.deadline) {
            (Cause::Put, None) if event.is_ttl_only => (put, format!("{kind}, never expires")),
            (Cause::Put, None) => (put, kind.to_owned()),
            (Cause::Put, Some(deadline)) => {
                (put, format!("{kind}, expires in {}", span(deadline.millis_since(at).max(1))))
            }
            (Cause::Delete, _) => ("deleted", format!("{kind}, a client deleted it")),
            (Cause::Expire, _) => ("expired", format!("{kind}, its TTL ran out")),
            (Cause::Evict, _) => ("evicted", format!("{kind}, the store reached its limit")),
            (Cause::Clear, _) => {
                ("cleared", format!("a client deleted all keys of database {}", event.database))
            }
        };
        Row {
            cause: Some((event.cause.name(), word)),
            name: excerpt(&event.key, NAME_BYTES),
            link: (event.cause != Cause::Clear).then(|| key_link(event.database, &event.key)),
            text,
            ..Row::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_keeps_the_newest_events_and_counts_the_others() {
        let message = |number| {
            Item::of_push(format!("$1\r\nc\r\n$4\r\n{number:04}\r\n").as_bytes()).expect("a message")
        };
        let mut batch = Batch::default();
        batch.add((0..MAX_EVENTS).map(message).collect());
        assert!(batch.rows("", 3).gaps.is_empty());
        batch.add((MAX_EVENTS..MAX_EVENTS + 7).map(message).collect());
        let Rows { rows, gaps, .. } = batch.rows("", 3);
        assert_eq!((rows.len(), rows[MAX_EVENTS - 1].text.as_str()), (MAX_EVENTS, "0007"));
        assert!(gaps[0].starts_with("Skipped 7 events"), "{gaps:?}");
    }
}
