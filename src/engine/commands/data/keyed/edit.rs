//! Adds and removes elements by name. An edit holds only the elements that change, so that a command without an
//! effect writes nothing.

use super::listing::Pair;
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::store::View;
use crate::model::{Edit, Elements, Key, Kind};

/// Sets elements, and returns how many are new.
pub(crate) fn put<'a>(
    view: &mut View<'_>,
    key: &Key,
    kind: Kind,
    pairs: impl ExactSizeIterator<Item = Pair<'a>> + Clone,
) -> Result<usize, Failure> {
    Ok(view.put_elements(key, kind, pairs, |_, _| true)?.1)
}

/// HDEL, SREM and ZREM.
pub(crate) fn remove(
    kind: Kind,
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let key = request.key(1)?;
    let now = view.now();
    let collection = view.stored_collection(&key, kind)?;
    let mut names: Vec<_> = request.words(2).filter(|name| collection.field(name, now).is_some()).collect();
    names.sort_unstable();
    names.dedup();
    output.count(names.len());
    Ok(view.edit(&key, kind, Edit::Remove(Elements::from_names(names)))?)
}
