//! Checks the elements that RESTORE adds to a stream. The stream is valid after each piece.
//!
//! The import cuts a stream anywhere. An RDB file has the header after the entries, and a backup has the owned elements
//! after all pending ones. So a piece may lack these two kinds of elements, and they are derived from the others.

use crate::engine::commands::protocol::Failure;
use crate::engine::store::{Collection, Stream};
use crate::model::{Delivery, Elements, Section, StreamHeader, StreamId};

const MALFORMED: Failure = Failure::of("ERR Bad data format: a stream element has an invalid name");
const OUT_OF_ORDER: Failure = Failure::of("ERR Bad data format: the IDs of a stream are out of order");
const WRONG_HEADER: Failure =
    Failure::of("ERR Bad data format: the header of a stream contradicts its entries");
const NO_GROUP: Failure = Failure::of("ERR Bad data format: a consumer has no group");
const NO_CONSUMER: Failure = Failure::of("ERR Bad data format: a pending entry has no consumer");
const PENDING_TWICE: Failure = Failure::of("ERR Bad data format: an entry is pending twice");
const NOT_PENDING: Failure = Failure::of("ERR Bad data format: a consumer's entry is not pending");

/// Rejects a piece that contradicts itself or the stream that it extends. Returns the elements that the piece lacks.
pub(crate) fn check_piece(base: &Stream, piece: &Collection) -> Result<Elements, Failure> {
    let get = |name: &[u8]| piece.get(name).or_else(|| base.get(name));
    let (header, groups, entries) = (Section::header(), Section::groups(), Section::entries());
    let (mut top, mut missing) = (base.entries_rev(base.all()).next().map(|(id, _)| id), Vec::new());
    for (name, value) in piece.iter() {
        if name == header.start() || name.starts_with(groups.start()) {
            continue;
        }
        if let Some(id) = id_in(&entries, name) {
            if top.replace(id) >= Some(id) {
                return Err(OUT_OF_ORDER);
            }
            continue;
        }
        let (group, rest) = name.get(1..).and_then(split_name).ok_or(MALFORMED)?;
        let (consumers, pending) = (Section::consumers(group), Section::pending(group));
        if name.starts_with(consumers.start()) {
            get(&groups.with_name(group)).ok_or(NO_GROUP)?;
        } else if let Some(id) = id_in(&pending, name) {
            let (_, owner) = Delivery::decode(value);
            get(&consumers.with_name(owner)).ok_or(NO_CONSUMER)?;
            if base.get(name).is_some() {
                return Err(PENDING_TWICE);
            }
            let owned = Section::owned(group, owner).with_id(id);
            missing.extend(piece.get(&owned).is_none().then_some((owned, Vec::new())));
        } else {
            let (consumer, _) = split_name(rest).ok_or(MALFORMED)?;
            let id = id_in(&Section::owned(group, consumer), name).ok_or(MALFORMED)?;
            let owner = get(&pending.with_id(id)).map(|delivery| Delivery::decode(delivery).1);
            if owner != Some(consumer) || !value.is_empty() {
                return Err(NOT_PENDING);
            }
        }
    }
    let top = top.unwrap_or(StreamId::MIN);
    match piece.get(header.start()).map(StreamHeader::decode) {
        Some(given) if given.last_id < top || given.entries_added < 0 => return Err(WRONG_HEADER),
        None if !base.exists() || base.header().last_id < top => {
            let (old, added) = (base.header(), Stream::new(piece.clone()).all().len());
            let entries_added = old.entries_added.saturating_add(added as i64);
            missing.push((
                header.start().to_vec(),
                StreamHeader { last_id: top, entries_added, ..old }.encode(),
            ));
        }
        _ => {}
    }
    Ok(Elements::from_pairs(missing))
}

/// The id in a name of this section. Only its shortest encoding sorts correctly.
fn id_in(section: &Section, name: &[u8]) -> Option<StreamId> {
    let id = section.id_of(name);
    (section.with_id(id) == name).then_some(id)
}

/// Splits off the name of a group or a consumer, which follows its length.
fn split_name(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = bytes.split_first_chunk()?;
    rest.split_at_checked(u32::from_be_bytes(*length) as usize)
}
