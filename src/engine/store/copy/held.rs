//! [`Held`]: a value that a walk hands out without a copy, because a copy would hold the store's lock for long.

use std::sync::Arc;

use crate::engine::store::collection::Collection;
use crate::engine::store::keyspace::{Record, Revision};
use crate::engine::store::view::Value;
use crate::model::limits::MAX_VALUE_BYTES;

/// A value as it was when it was taken. It shares its memory with the store.
#[derive(Clone)]
pub(crate) enum Held {
    Collection(Collection),
    /// A string above [`MAX_VALUE_BYTES`].
    String {
        revision: Arc<Revision>,
        length: usize,
    },
}

impl Held {
    /// `None` for a string that its record lends.
    pub(super) fn of(record: &Record<'_>) -> Option<Held> {
        match record.shared_value().filter(|string| string.len() as u64 > MAX_VALUE_BYTES) {
            // No event has the value of such a string, so the feed counts none of its revisions.
            Some(string) => Some(Held::String {
                revision: record.long()?.hold(string, &Arc::default()),
                length: string.len(),
            }),
            None => record.collection().map(Held::Collection),
        }
    }

    pub(crate) fn into_value(self) -> Value {
        match self {
            Held::Collection(collection) => Value::Collection(collection),
            Held::String { revision, .. } => Value::String(revision.string()),
        }
    }
}
