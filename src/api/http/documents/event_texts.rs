//! [`EventTexts`]: the JSON of recent events, so that the watchers of a listener encode each event once.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use crate::model::{History, Position, Timestamp};
use crate::service::Event;

/// Maximum memory of the texts. All are dropped when the next one does not fit.
const MAX_BYTES: usize = 4 << 20;

/// The memory of a text beside its bytes.
const TEXT_BYTES: usize = 256;

/// The place of a listener's texts. They exist only while it has watchers.
#[derive(Default)]
pub(crate) struct SharedTexts(Mutex<Weak<Mutex<Texts>>>);

/// The handle of one watcher.
pub(crate) struct EventTexts(Arc<Mutex<Texts>>);

#[derive(Default)]
struct Texts {
    by_name: HashMap<Name, Arc<str>>,
    bytes: usize,
}

/// The position of an event in its shard, and all that differs between its watchers.
#[derive(PartialEq, Eq, Hash)]
struct Name {
    position: (History, u64, usize),
    has_value: bool,
    more: bool,
    /// It follows the offset of the wall clock.
    deadline: Option<u64>,
}

impl SharedTexts {
    pub(crate) fn join(&self) -> EventTexts {
        let mut shared = self.0.lock();
        let texts = shared.upgrade().unwrap_or_default();
        *shared = Arc::downgrade(&texts);
        EventTexts(texts)
    }
}

impl EventTexts {
    /// The text of an event. Calls `encode` unless another watcher has just done so.
    pub(super) fn get(&self, event: Event, encode: impl FnOnce(Event) -> String) -> Arc<str> {
        if Arc::strong_count(&self.0) == 1 {
            return encode(event).into();
        }
        let name = Name::of(&event);
        if let Some(text) = self.0.lock().by_name.get(&name) {
            return Arc::clone(text);
        }
        let text = Arc::<str>::from(encode(event));
        self.0.lock().keep(name, &text);
        text
    }
}

impl Texts {
    fn keep(&mut self, name: Name, text: &Arc<str>) {
        let bytes = TEXT_BYTES + text.len();
        if bytes > MAX_BYTES {
            return;
        }
        if self.bytes + bytes > MAX_BYTES {
            *self = Texts::default();
        }
        self.bytes += bytes;
        self.by_name.insert(name, Arc::clone(text));
    }
}

impl Name {
    fn of(event: &Event) -> Name {
        let Position { history, index, ordinal } = event.position.first;
        Name {
            position: (history, index, ordinal),
            has_value: event.value.is_some(),
            more: event.more,
            deadline: event.deadline.map(|Timestamp(millis)| millis),
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::model::{Cause, Database, Kind, Stamp, Version};

    fn put(index: u64) -> Event {
        Event {
            position: Position { history: History::new(1, Stamp(0)), index, ordinal: 0 }.into(),
            cause: Cause::Put,
            database: Database::DEFAULT,
            kind: Some(Kind::String),
            key: Bytes::from("key"),
            version: Version(index),
            value: None,
            deadline: None,
            is_ttl_only: false,
            more: false,
        }
    }

    /// Whether the watcher has to encode the event itself.
    fn encodes(texts: &EventTexts, event: Event, length: usize) -> bool {
        let mut has_encoded = false;
        let text = texts.get(event, |_| {
            has_encoded = true;
            "x".repeat(length)
        });
        assert_eq!(text.len(), length);
        has_encoded
    }

    /// Goal: watchers share the text of an event, unless one of them gets other fields.
    #[test]
    fn an_event_is_encoded_once_in_each_form() {
        let shared = SharedTexts::default();
        let (first, second) = (shared.join(), shared.join());
        let forms = [
            put(1),
            put(2),
            Event {
                position: Position { history: History::new(2, Stamp(0)), index: 1, ordinal: 0 }.into(),
                ..put(1)
            },
            Event { value: Some(Bytes::new()), ..put(1) },
            Event { more: true, ..put(1) },
            Event { deadline: Some(Timestamp(1)), ..put(1) },
        ];
        for (length, event) in forms.into_iter().enumerate() {
            assert!(encodes(&first, event.clone(), length));
            assert!(!encodes(&second, event, length));
        }
    }

    /// Goal: the texts take bounded memory, and none after the last watcher.
    #[test]
    fn texts_are_dropped() {
        let shared = SharedTexts::default();
        let watchers = [shared.join(), shared.join()];
        for index in [1, 2, 1] {
            assert!(encodes(&watchers[0], put(index), MAX_BYTES / 2));
        }
        assert!(encodes(&watchers[0], put(3), MAX_BYTES) && encodes(&watchers[1], put(3), MAX_BYTES));
        drop(watchers);
        assert!(shared.0.lock().upgrade().is_none());
    }
}
