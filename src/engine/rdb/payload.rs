//! The payloads of DUMP and FUNCTION DUMP. They move between Kvorum, Redis and Valkey in both directions.

use std::cell::RefCell;
use std::convert::Infallible;

use bytes::Bytes;

use super::code::*;
use super::dialect::Dialect;
use super::encode::{put_string, put_value, type_of};
use super::input::Input;
use super::item::{Error, Head, Item, Piece, Visit};
use super::value;
use crate::engine::store::{Collection, Value};
use crate::model::limits::{MAX_DEADLINE_MS, MAX_LIBRARY_BYTES, MAX_RESULT_BYTES};
use crate::model::{Elements, Kind, Score, decode_deadline};

/// The version of Redis 5.0, which has all encodings that a payload uses but those of streams and of field deadlines.
const VERSION_PLAIN: u16 = 9;

/// The reason why a payload is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Invalid {
    Checksum,
    Type,
    Format,
    TooLarge,
}

/// Has the lowest version that holds the value, because a server rejects versions above its own.
pub(crate) fn encode(value: &Value) -> Vec<u8> {
    let code = type_of(value, Dialect::Redis);
    let mut out = vec![code];
    let Ok(()) = put_value::<Infallible>(&mut out, value, Dialect::Redis, &mut |_| Ok(()));
    let version = match code {
        HASH_DEADLINES => VERSION_REDIS,
        STREAM_3 => VERSION_COMMON,
        _ => VERSION_PLAIN,
    };
    seal(out, version)
}

/// A payload that only Kvorum reads. Unlike the types of Redis, it can hold any part of a stream.
pub(crate) fn encode_piece(piece: &Piece) -> Vec<u8> {
    let mut out = vec![PIECE, piece.kind as u8];
    put_string(&mut out, piece.elements.as_bytes());
    put_string(&mut out, piece.deadlines.as_bytes());
    seal(out, VERSION_REDIS)
}

pub(crate) fn encode_libraries<'a>(sources: impl Iterator<Item = &'a [u8]>) -> Vec<u8> {
    let mut out = Vec::new();
    for source in sources {
        out.push(LIBRARY);
        put_string(&mut out, source);
    }
    seal(out, VERSION_FUNCTIONS)
}

/// The value. A collection may be empty.
pub(crate) fn decode(payload: &[u8]) -> Result<Value, Invalid> {
    decode_within(payload, &mut |_| true)
}

/// As [`decode`]. It reports long strings and the growth of a collection to `reserve`, and stops once that returns false.
pub(crate) fn decode_within(
    payload: &[u8],
    reserve: &mut dyn FnMut(usize) -> bool,
) -> Result<Value, Invalid> {
    let (mut body, version) = open(payload)?;
    let (mut value, mut free_bytes) = (Err(Invalid::Format), MAX_RESULT_BYTES);
    let reserve = RefCell::new(reserve);
    let reserve = |bytes| reserve.borrow_mut()(bytes);
    let mut visit = |item: Item<'_>| {
        match item {
            Item::String(_, string) if !reserve(string.len()) => return Err(Error::Stopped),
            Item::String(_, string) => value = Ok(Value::String(Bytes::copy_from_slice(string))),
            Item::Piece(_, piece) | Item::Last(_, piece) => {
                free_bytes = free_bytes.checked_sub(piece.elements.as_bytes().len()).ok_or(Error::Stopped)?;
                if value.is_err() {
                    value = Ok(Value::Collection(Collection::new(piece.kind)));
                }
                if let Ok(Value::Collection(collection)) = &mut value {
                    let before = collection.cost();
                    piece.add_to(collection);
                    if !reserve(collection.cost().saturating_sub(before) as usize) {
                        return Err(Error::Stopped);
                    }
                }
            }
            _ => value = Err(Invalid::Type),
        }
        Ok(())
    };
    let mut input = Input::new(&mut body);
    // Deleted entries and the data of modules take time, but yield no piece.
    input.max_decompressed_bytes = 2 * MAX_RESULT_BYTES as u64;
    input.reserve = &reserve;
    let read = read_value(&mut input, version, &mut visit);
    match read {
        Ok(()) if body.is_empty() => value,
        Err(Error::Stopped) => Err(Invalid::TooLarge),
        _ => Err(Invalid::Format),
    }
}

/// The sources of the libraries.
pub(crate) fn decode_libraries(payload: &[u8]) -> Result<Vec<Vec<u8>>, Invalid> {
    let (mut body, _) = open(payload)?;
    let (mut sources, mut free_bytes) = (Vec::new(), MAX_LIBRARY_BYTES);
    while let Some(code) = body.split_off_first() {
        if *code != LIBRARY {
            return Err(Invalid::Type);
        }
        let mut input = Input::new(&mut body);
        input.max_decompressed_bytes = free_bytes as u64;
        let source = input.string().map_err(|error| {
            if matches!(error, Error::Stopped) { Invalid::TooLarge } else { Invalid::Format }
        })?;
        let left = free_bytes.checked_sub(source.len() + size_of::<Vec<u8>>());
        free_bytes = left.filter(|_| input.oversized.is_none()).ok_or(Invalid::TooLarge)?;
        sources.push(source);
    }
    Ok(sources)
}

/// Redis 8.10 logs `HIMPORT SET` as a RESTORE whose checksum is 0.
pub(crate) fn add_omitted_checksum(payload: &mut [u8]) {
    if let Some((checked, checksum)) = payload.split_last_chunk_mut::<8>()
        && *checksum == [0; 8]
    {
        *checksum = CHECKSUM.checksum(checked).to_le_bytes();
    }
}

fn read_value(input: &mut Input<'_>, version: u16, visit: &mut Visit<'_>) -> Result<(), Error> {
    let (code, head) = (input.byte()?, Head::default());
    if code != PIECE {
        return value::read(input, (code, version), &head, visit);
    }
    let kind = Kind::from_code(input.byte()?).filter(|kind| *kind != Kind::String);
    let [elements, deadlines] =
        [input.string()?, input.string()?].map(|bytes| Elements::decode(bytes.into()));
    let piece = || Some(Piece { kind: kind?, elements: elements?, deadlines: deadlines? });
    let piece = piece().filter(|piece| input.oversized.is_none() && is_valid(piece));
    visit(Item::Last(&head, piece.ok_or_else(|| input.invalid("invalid piece"))?))
}

fn is_valid(Piece { kind, elements, deadlines }: &Piece) -> bool {
    let is_value = |value: &[u8]| match kind {
        Kind::Hash | Kind::Stream => true,
        Kind::SortedSet => Score::decode(value)
            .is_some_and(|score| !score.number().is_nan() && Score::new(score.number()) == score),
        _ => value.is_empty(),
    };
    let is_deadline =
        |value| *kind == Kind::Hash && decode_deadline(value).is_some_and(|at| at.0 <= MAX_DEADLINE_MS);
    elements.iter().all(|(_, value)| is_value(value)) && deadlines.iter().all(|(_, value)| is_deadline(value))
}

pub(super) fn seal(mut body: Vec<u8>, version: u16) -> Vec<u8> {
    body.extend(version.to_le_bytes());
    body.extend(CHECKSUM.checksum(&body).to_le_bytes());
    body
}

/// The body and the version. Any version is accepted, because the body names its type.
fn open(payload: &[u8]) -> Result<(&[u8], u16), Invalid> {
    let (checked, checksum) = payload.split_last_chunk::<8>().ok_or(Invalid::Checksum)?;
    let (body, version) = checked.split_last_chunk::<2>().ok_or(Invalid::Checksum)?;
    let is_whole = CHECKSUM.checksum(checked) == u64::from_le_bytes(*checksum);
    is_whole.then_some((body, u16::from_le_bytes(*version))).ok_or(Invalid::Checksum)
}
