//! Decodes a stream into the elements of `model::stream`.
//!
//! ```text
//! stream   nodes: (first id, listpack); length, last id, [first id, greatest deleted id, entries added]; groups
//! node     live entries, deleted entries, number of common fields, common fields, 0; entries
//! entry    flags, distance of the id from the first; values, or number of fields, fields and values; number of words
//! group    name, last id, [entries read]; pending: (id, delivered at, deliveries); consumers
//! consumer name, seen at, [active at], ids of its pending entries
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::iter::Take;

use super::code::{STREAM_2, STREAM_3, STREAM_4, STREAM_5};
use super::input::Input;
use super::item::{Error, Pieces};
use super::packed::{self, Words, parse};
use crate::model::limits::MAX_LONG_VALUE_BYTES;
use crate::model::{Consumer, Delivery, Group, Section, StreamHeader, StreamId, Timestamp, encode_element};

const DELETED: i64 = 1;
pub(super) const COMMON_FIELDS: i64 = 2;

pub(super) fn read(input: &mut Input<'_>, code: u8, pieces: &mut Pieces<'_, '_>) -> Result<(), Error> {
    let mut greatest = StreamId::MIN;
    for _ in 0..input.length()? {
        let first = input.string()?.try_into().map_err(|_| input.invalid("invalid ID of a stream node"))?;
        let bytes = input.string()?;
        if input.oversized.is_none() {
            greatest = greatest.max(node(input, binary_id(first), &bytes, pieces)?);
        }
    }
    let length = input.length()? as i64;
    let mut header =
        StreamHeader { last_id: id(input)?, max_deleted_id: StreamId::MIN, entries_added: length };
    if code >= STREAM_2 {
        id(input)?;
        (header.max_deleted_id, header.entries_added) = (id(input)?, input.length()? as i64);
    }
    if header.last_id < greatest || header.entries_added < 0 {
        return Err(input.invalid("the header of a stream contradicts its entries"));
    }
    pieces.push(Section::header().start(), &header.encode())?;
    let mut names = BTreeSet::new();
    for _ in 0..input.length()? {
        let name = input.string()?;
        group(input, code, &name, pieces)?;
        if !names.insert(name) {
            return Err(input.invalid("a stream has the same group twice"));
        }
    }
    if code >= STREAM_4 { skip_producers(input) } else { Ok(()) }
}

/// Returns the greatest ID of a live entry.
fn node(
    input: &mut Input<'_>,
    first: StreamId,
    bytes: &[u8],
    pieces: &mut Pieces<'_, '_>,
) -> Result<StreamId, Error> {
    const INVALID: &str = "an invalid stream node ends";
    let mut words = packed::listpack(bytes).ok_or_else(|| input.invalid(INVALID))?;
    let common = common_fields(&mut words).ok_or_else(|| input.invalid(INVALID))?;
    let mut greatest = StreamId::MIN;
    while !words.is_empty() {
        let (flags, id, fields) =
            entry(&mut words, first, common.clone()).ok_or_else(|| input.invalid(INVALID))?;
        if flags & DELETED != 0 {
            continue;
        }
        if fields.len() as u64 > MAX_LONG_VALUE_BYTES {
            input.oversized = Some(fields.len() as u64);
            break;
        }
        pieces.push(&Section::entries().with_id(id), &fields)?;
        greatest = greatest.max(id);
    }
    Ok(greatest)
}

fn common_fields<'a>(words: &mut Words<'a>) -> Option<Take<Words<'a>>> {
    let count = parse(&words.nth(2)?)?;
    let fields = words.clone().take(count);
    words.nth(count).map(|_| fields)
}

/// The flags, the ID and the encoded fields of the next entry.
fn entry(
    words: &mut Words<'_>,
    first: StreamId,
    common: Take<Words<'_>>,
) -> Option<(i64, StreamId, Vec<u8>)> {
    let mut number = || parse::<i64>(&words.next()?);
    let (flags, millis, sequence) = (number()?, number()?, number()?);
    let id = StreamId::new(
        first.millis().wrapping_add_signed(millis),
        first.sequence().wrapping_add_signed(sequence),
    );
    let mut fields = Vec::new();
    if flags & COMMON_FIELDS == 0 {
        for _ in 0..usize::try_from(number()?).ok()? {
            encode_element(&mut fields, &[&words.next()?], &words.next()?);
        }
    } else {
        for field in common {
            let value = words.next()?;
            // A deleted entry needs no copy of the common fields.
            if flags & DELETED == 0 {
                encode_element(&mut fields, &[&field], &value);
            }
        }
    }
    words.next().map(|_| (flags, id, fields))
}

fn group(input: &mut Input<'_>, code: u8, name: &[u8], pieces: &mut Pieces<'_, '_>) -> Result<(), Error> {
    let last_id = id(input)?;
    let entries_read = if code >= STREAM_2 { i64::try_from(input.length()?).ok() } else { None };
    pieces.push(&Section::groups().with_name(name), &Group { last_id, entries_read }.encode())?;
    let mut pending = BTreeMap::new();
    for _ in 0..input.length()? {
        let (id, at) = (binary_id(input.array()?), Timestamp(input.millis()?.unwrap_or(0)));
        pending.insert(id, Delivery { at, count: i64::try_from(input.length()?).unwrap_or(i64::MAX) });
    }
    let mut assign = |input: &mut Input<'_>, pieces: &mut Pieces<'_, '_>, consumer: &[u8]| {
        let id = binary_id(input.array()?);
        let delivery =
            pending.remove(&id).ok_or_else(|| input.invalid("a consumer's entry is not pending"))?;
        pieces.push(&Section::pending(name).with_id(id), &delivery.encode(consumer))?;
        pieces.push(&Section::owned(name, consumer).with_id(id), &[])
    };
    for _ in 0..input.length()? {
        let (consumer, seen_at) = (input.string()?, Timestamp(input.millis()?.unwrap_or(0)));
        let active_at = if code >= STREAM_3 { input.millis()?.map(Timestamp) } else { Some(seen_at) };
        pieces.push(
            &Section::consumers(name).with_name(&consumer),
            &Consumer { seen_at, active_at }.encode(),
        )?;
        (0..input.length()?).try_for_each(|_| assign(input, pieces, &consumer))?;
    }
    // A released entry has no consumer. Here the one with the empty name holds it, until another one claims it.
    let released = if code >= STREAM_5 { input.length()? } else { 0 };
    if released > 0 {
        pieces.push(Section::consumers(name).start(), &Consumer::NOBODY.encode())?;
    }
    (0..released).try_for_each(|_| assign(input, pieces, &[]))?;
    if pending.is_empty() { Ok(()) } else { Err(input.invalid("a pending entry has no consumer")) }
}

/// Two settings, the recent IDs of each idempotent producer, and two counters.
fn skip_producers(input: &mut Input<'_>) -> Result<(), Error> {
    input.skip_lengths(2)?;
    for _ in 0..input.length()? {
        input.string()?;
        for _ in 0..input.length()? {
            input.string()?;
            id(input)?;
        }
    }
    input.skip_lengths(2)
}

fn id(input: &mut Input<'_>) -> Result<StreamId, Error> {
    Ok(StreamId::new(input.length()?, input.length()?))
}

fn binary_id(bytes: [u8; 16]) -> StreamId {
    let number = u128::from_be_bytes(bytes);
    StreamId::new((number >> 64) as u64, number as u64)
}
