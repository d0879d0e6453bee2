//! Decodes the value of a key.

use super::code::*;
use super::input::Input;
use super::item::{Error, Head, Item, Pieces, Visit};
use super::packed::{self, Unpack, parse, unpack};
use super::{stream, template};
use crate::model::limits::MAX_LONG_VALUE_BYTES;
use crate::model::{Kind, Score};

/// The container of a list node that holds one large element.
const PLAIN_NODE: u64 = 1;

const MODULE_LETTERS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/// Reads a value of the type `code`, in data of this RDB version.
pub(super) fn read(
    input: &mut Input<'_>,
    (code, version): (u8, u16),
    head: &Head,
    visit: &mut Visit<'_>,
) -> Result<(), Error> {
    let has_template = matches!(
        code,
        HASH_TEMPLATE | HASH_TEMPLATE_REFERENCE | HASH_TEMPLATE_LISTPACK | HASH_TEMPLATE_LISTPACK_REFERENCE
    );
    let kind = match code {
        STRING => {
            let string = input.string()?;
            return visit(oversized(input, head).unwrap_or(Item::String(head, &string)));
        }
        MODULE => {
            let name = module_name(input.length()?);
            skip_module_data(input)?;
            input.oversized = None;
            return visit(Item::Skipped(head, format!("Kvorum does not support the module type {name:?}")));
        }
        ARRAY if version < VERSION_VALKEY => {
            skip_array(input)?;
            input.oversized = None;
            return visit(Item::Skipped(head, "Kvorum does not support the type \"array\"".to_owned()));
        }
        LIST | LIST_ZIPLIST | LIST_ZIPLISTS | LIST_LISTPACKS => Kind::List,
        SET | SET_INTSET | SET_LISTPACK => Kind::Set,
        ZSET | ZSET_TEXT | ZSET_ZIPLIST | ZSET_LISTPACK => Kind::SortedSet,
        HASH | HASH_ZIPMAP | HASH_ZIPLIST | HASH_LISTPACK | HASH_DEADLINES | HASH_LISTPACK_DEADLINES => {
            Kind::Hash
        }
        HASH_VALKEY if version >= VERSION_VALKEY => Kind::Hash,
        _ if has_template && version < VERSION_VALKEY => Kind::Hash,
        STREAM_1 | STREAM_2 | STREAM_3 | STREAM_4 | STREAM_5 => Kind::Stream,
        _ => {
            let key = head.key.get(..100).unwrap_or(&head.key).escape_ascii();
            return Err(input.invalid(format!("the key \"{key}\" has the unsupported type {code}")));
        }
    };
    let mut pieces = Pieces::new(head, kind, visit);
    match code {
        _ if has_template => template::read(input, code, &mut pieces)?,
        _ if kind == Kind::Stream => stream::read(input, code, &mut pieces)?,
        LIST_ZIPLIST | ZSET_ZIPLIST | HASH_ZIPLIST => container(input, packed::ziplist, kind, &mut pieces)?,
        SET_LISTPACK | ZSET_LISTPACK | HASH_LISTPACK => {
            container(input, packed::listpack, kind, &mut pieces)?
        }
        SET_INTSET => container(input, packed::intset, kind, &mut pieces)?,
        HASH_ZIPMAP => container(input, packed::zipmap, kind, &mut pieces)?,
        HASH_LISTPACK_DEADLINES => packed_fields(input, &mut pieces)?,
        _ => {
            let earliest = if code == HASH_DEADLINES { input.millis()?.unwrap_or(0) } else { 0 };
            (0..input.length()?).try_for_each(|_| element(input, code, earliest, &mut pieces))?;
        }
    }
    match oversized(input, head) {
        Some(skipped) => visit(skipped),
        None => pieces.finish(),
    }
}

/// An array has a count, an optional cursor, and for each element its index, a tag and a number or a string.
fn skip_array(input: &mut Input<'_>) -> Result<(), Error> {
    let count = input.length()?;
    let has_cursor = input.length()? != 0;
    input.skip_lengths(has_cursor.into())?;
    (0..count).try_for_each(|_| {
        input.skip_lengths(1)?;
        match input.length()? {
            0 | 3 => input.string().map(drop),
            1 | 2 => input.array::<8>().map(drop),
            _ => Err(input.invalid("invalid element of an array")),
        }
    })
}

fn oversized<'a>(input: &mut Input<'_>, head: &'a Head) -> Option<Item<'a>> {
    let reason =
        |bytes| format!("a value of {bytes} bytes exceeds Kvorum's maximum of {MAX_LONG_VALUE_BYTES}");
    input.oversized.take().map(|bytes| Item::Skipped(head, reason(bytes)))
}

/// Reads one element, or one node of a list. The deadlines of fields in Redis count from `earliest`.
fn element(input: &mut Input<'_>, code: u8, earliest: u64, pieces: &mut Pieces<'_, '_>) -> Result<(), Error> {
    match code {
        LIST_ZIPLISTS => container(input, packed::ziplist, Kind::List, pieces),
        LIST_LISTPACKS if input.length()? != PLAIN_NODE => {
            container(input, packed::listpack, Kind::List, pieces)
        }
        HASH => pieces.push(&input.string()?, &input.string()?),
        HASH_VALKEY => pieces.push_field(&input.string()?, &input.string()?, input.millis()?),
        HASH_DEADLINES => {
            let deadline = input.length()?.checked_sub(1).map(|distance| earliest.saturating_add(distance));
            pieces.push_field(&input.string()?, &input.string()?, deadline)
        }
        ZSET | ZSET_TEXT => {
            let member = input.string()?;
            let number =
                if code == ZSET { Some(f64::from_le_bytes(input.array()?)) } else { text_score(input)? };
            pieces.push(&member, &score(input, number)?.0)
        }
        _ => pieces.push(&input.string()?, &[]),
    }
}

fn text_score(input: &mut Input<'_>) -> Result<Option<f64>, Error> {
    Ok(match input.byte()? {
        253 => None,
        254 => Some(f64::INFINITY),
        255 => Some(f64::NEG_INFINITY),
        length => parse(&input.bytes(u64::from(length))?),
    })
}

fn score(input: &Input<'_>, number: Option<f64>) -> Result<Score, Error> {
    number.filter(|number| !number.is_nan()).map(Score::new).ok_or_else(|| input.invalid("invalid score"))
}

fn container(
    input: &mut Input<'_>,
    format: Unpack,
    kind: Kind,
    pieces: &mut Pieces<'_, '_>,
) -> Result<(), Error> {
    match kind {
        Kind::Hash => unpack(input, format, |_, [field, value]| pieces.push(field, value)),
        Kind::SortedSet => unpack(input, format, |input, [member, number]| {
            pieces.push(member, &score(input, parse(number))?.0)
        }),
        _ => unpack(input, format, |_, [element]| pieces.push(element, &[])),
    }
}

/// The earliest deadline, and a listpack of field, value and deadline or 0.
fn packed_fields(input: &mut Input<'_>, pieces: &mut Pieces<'_, '_>) -> Result<(), Error> {
    input.millis()?;
    unpack(input, packed::listpack, |input, [field, value, deadline]| {
        let deadline: u64 = parse(deadline).ok_or_else(|| input.invalid("invalid deadline of a field"))?;
        pieces.push_field(field, value, (deadline > 0).then_some(deadline))
    })
}

/// An ID has nine letters of six bits, and then ten bits of version.
fn module_name(id: u64) -> String {
    (0..9).map(|at| char::from(MODULE_LETTERS[(id >> (58 - 6 * at)) as usize & 63])).collect()
}

/// Each datum of a module follows the number of its type.
pub(super) fn skip_module_data(input: &mut Input<'_>) -> Result<(), Error> {
    loop {
        match input.length()? {
            0 => return Ok(()),
            1 | 2 => _ = input.length()?,
            3 => _ = input.array::<4>()?,
            4 => _ = input.array::<8>()?,
            5 => _ = input.string()?,
            _ => return Err(input.invalid("invalid data of a module")),
        }
    }
}
