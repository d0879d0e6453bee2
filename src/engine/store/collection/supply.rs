//! The elements that a collection has for a blocked client. The store and its views share this rule.

use super::stream::Stream;
use super::value::Collection;
use crate::model::Demand;

/// The number of elements for `demand`. A missing group counts as unlimited, because all its consumers must get an error.
pub(in crate::engine::store) fn supply(collection: Option<Collection>, demand: &Demand) -> usize {
    match demand {
        Demand::Elements(_) => collection.map_or(0, |collection| collection.len()),
        Demand::After(id) => collection.map_or(0, |all| Stream::new(all).after(*id).len()),
        Demand::Undelivered(group) => {
            let undelivered = |stream: Stream| Some(stream.after(stream.group(group)?.last_id).len());
            collection.map(Stream::new).and_then(undelivered).unwrap_or(usize::MAX)
        }
    }
}
