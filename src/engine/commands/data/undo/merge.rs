//! Merges an old collection with the live one. The live values, scores and deadlines win.

use super::offer::{Conflict, Offer};
use crate::engine::store::{Collection, Fault, Stream, View, value_hash};
use crate::model::{
    Consumer, Delivery, Edit, Elements, Expiry, Group, Key, Kind, Section, StreamHeader, StreamId, Timestamp,
};

/// The owner of the old entries that a live group has passed without delivering them.
const CONSUMER: &[u8] = b"undo";

/// Whether the live collection may have elements of the old one that a merge cannot recognize.
pub(super) fn overlaps(live: &Collection, offer: &Offer) -> bool {
    match live.kind() {
        // A queue that still has old jobs has the last of them.
        Kind::List => {
            !offer.ends.is_empty() && live.iter().any(|(name, _)| offer.ends.contains(&value_hash(name)))
        }
        Kind::Stream => {
            let live = Stream::new(live.clone());
            live.after(offer.last_id).len() < live.all().len()
                || live
                    .groups()
                    .any(|(group, _)| live.pending(group, None, StreamId::MIN..=offer.last_id).len() > 0)
        }
        _ => false,
    }
}

/// `copy` is the temporary key that has `old`, if any. A large copy takes the elements of a smaller live collection.
pub(super) fn merge(
    view: &mut View<'_>,
    key: &Key,
    old: &Collection,
    copy: Option<&Key>,
    conflict: Conflict,
) -> Result<(), Fault> {
    let live = view.collection(key, old.kind())?.clone();
    match copy.filter(|_| old.cost() > live.cost().max(Offer::MAX_SMALL_BYTES)) {
        Some(copy) => {
            let deadline = view.peek(key)?.and_then(|entry| entry.deadline);
            add(view, copy, &live, conflict == Conflict::MergeRight, |_| true)?;
            view.rename(copy, key)?;
            view.expire(key, deadline.map_or(Expiry::Never, Expiry::At))?;
        }
        None => {
            add(view, key, old, conflict == Conflict::MergeLeft, |name| live.get(name).is_none())?;
            copy.map(|copy| view.delete(copy)).transpose()?;
        }
    }
    if old.kind() == Kind::Stream {
        let joint = join_streams(&Stream::new(old.clone()), &Stream::new(live), view);
        view.edit(key, Kind::Stream, Edit::Put(joint))?;
    }
    Ok(())
}

/// Adds all elements of a list at one end, or the wanted members of another collection.
fn add(
    view: &mut View<'_>,
    key: &Key,
    source: &Collection,
    is_left: bool,
    is_wanted: impl Fn(&[u8]) -> bool,
) -> Result<(), Fault> {
    if source.is_empty() {
        return Ok(());
    }
    view.reserve(source.cost() as usize)?;
    if source.kind() == Kind::List {
        let length = view.length_to_push(key)?;
        return view.push(key, if is_left { 0 } else { length }, Elements::from_pairs(source.iter()));
    }
    let members = Elements::from_pairs(source.iter().filter(|(name, _)| is_wanted(name)));
    view.edit(key, source.kind(), Edit::Put(members))?;
    let deadlines = Elements::from_pairs(source.deadline_pairs().filter(|(name, _)| is_wanted(name)));
    view.edit(key, source.kind(), Edit::Expire(deadlines))
}

/// The header and the groups of both streams together. All old entries precede the live ones.
fn join_streams(old: &Stream, live: &Stream, view: &View<'_>) -> Elements {
    let now = view.now();
    let [first, second] = [old, live].map(Stream::header);
    let header = StreamHeader {
        last_id: first.last_id.max(second.last_id),
        max_deleted_id: first.max_deleted_id.max(second.max_deleted_id),
        entries_added: first.entries_added.saturating_add(second.entries_added),
    };
    let mut elements = vec![(Section::header().start().to_vec(), header.encode())];
    for (name, group) in live.groups() {
        let before = old.group(name).unwrap_or(group).last_id;
        let joint = Group { last_id: group.last_id.max(before), entries_read: None };
        elements.push((Section::groups().with_name(name), joint.encode()));
        // Moving the group back would deliver the live entries again.
        let mut passed =
            old.entries(old.after(before)).map(|(id, _)| id).take_while(|id| *id <= group.last_id).peekable();
        if passed.peek().is_some() {
            let consumer = Consumer { seen_at: now, active_at: None };
            elements.push((Section::consumers(name).with_name(CONSUMER), consumer.encode()));
        }
        for id in passed.filter(|id| old.pending(name, None, *id..=*id).len() == 0) {
            let delivery =
                Delivery { at: view.clock_offset.to_cluster(Timestamp(id.millis())).min(now), count: 0 };
            elements.push((Section::pending(name).with_id(id), delivery.encode(CONSUMER)));
            elements.push((Section::owned(name, CONSUMER).with_id(id), Vec::new()));
        }
    }
    Elements::from_pairs(elements)
}
