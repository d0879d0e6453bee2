//! Adds and removes elements by name. An edit holds only the elements that change, so that a command without an
//! effect writes nothing.

use std::collections::BTreeMap;

use super::listing::Pair;
use crate::commands::protocol::{Failure, Output, Request};
use crate::model::{Edit, Elements, Key, Kind};
use crate::store::{Collection, View};

/// Returns the elements that change, and how many of them are new.
///
/// `decide` gets the present value of a name and returns its new value, or `None` to leave it. A name that is
/// repeated sees its earlier change.
pub(crate) fn changes<'a, T, V: AsRef<[u8]> + Copy>(
    collection: &Collection,
    inputs: impl ExactSizeIterator<Item = (&'a [u8], T)>,
    decide: impl Fn(Option<&[u8]>, T) -> Option<V>,
) -> (Elements, usize) {
    let (count, mut added) = (inputs.len(), 0);
    let mut earlier = BTreeMap::<&[u8], V>::new();
    let elements = Elements::from_pairs(inputs.enumerate().filter_map(|(at, (name, input))| {
        let old = earlier.get(name).map(V::as_ref).or_else(|| collection.get(name));
        let new = decide(old, input).filter(|new| old != Some(new.as_ref()))?;
        added += usize::from(old.is_none());
        // Nothing follows the last input, so a command with one element needs no map.
        if at + 1 < count {
            earlier.insert(name, new);
        }
        Some((name, new))
    }));
    (elements, added)
}

/// Sets elements, and returns how many are new.
pub(crate) fn put<'a>(
    view: &mut View<'_>,
    key: &Key,
    kind: Kind,
    pairs: impl ExactSizeIterator<Item = Pair<'a>>,
) -> Result<usize, Failure> {
    let (elements, added) = changes(view.collection(key, kind)?, pairs, |_, value| Some(value));
    view.edit(key, kind, Edit::Put(elements))?;
    Ok(added)
}

/// HDEL, SREM and ZREM.
pub(crate) fn remove(
    kind: Kind,
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let key = request.key(1)?;
    let collection = view.collection(&key, kind)?;
    let mut names: Vec<_> = request.words(2).filter(|name| collection.get(name).is_some()).collect();
    names.sort_unstable();
    names.dedup();
    output.count(names.len());
    Ok(view.edit(&key, kind, Edit::Remove(Elements::from_names(names)))?)
}
