//! Encodes values.

use super::code::*;
use super::dialect::Dialect;
use super::packed::Listpack;
use super::stream::COMMON_FIELDS;
use crate::engine::store::{Collection, Stream, Value};
use crate::model::{Kind, Pairs, Score, StreamId, Timestamp};

/// The defaults of Redis for the size of a stream node.
const NODE_ENTRIES: usize = 100;
const NODE_BYTES: usize = 4_096;

/// Gets the output after each element, and may empty it.
type Flush<'a, E> = &'a mut dyn FnMut(&mut Vec<u8>) -> Result<(), E>;

pub(super) fn type_of(value: &Value, dialect: Dialect) -> u8 {
    let Value::Collection(collection) = value else { return STRING };
    match (collection.kind(), dialect) {
        (Kind::List, _) => LIST,
        (Kind::Set, _) => SET,
        (Kind::SortedSet, _) => ZSET,
        (Kind::Stream, _) => dialect.stream_type(),
        (_, Dialect::Valkey | Dialect::Valkey91) if collection.has_deadlines() => HASH_VALKEY,
        _ if collection.has_deadlines() => HASH_DEADLINES,
        _ => HASH,
    }
}

pub(super) fn put_value<E>(
    out: &mut Vec<u8>,
    value: &Value,
    dialect: Dialect,
    flush: Flush<'_, E>,
) -> Result<(), E> {
    match value {
        Value::String(string) => put_string(out, string),
        Value::Collection(stream) if stream.kind() == Kind::Stream => {
            put_stream(out, &Stream::new(stream.clone()), dialect, flush)?
        }
        Value::Collection(collection) => put_elements(out, type_of(value, dialect), collection, flush)?,
    }
    Ok(())
}

pub(super) fn put_string(out: &mut Vec<u8>, string: &[u8]) {
    put_length(out, string.len() as u64);
    out.extend_from_slice(string);
}

fn put_length(out: &mut Vec<u8>, length: u64) {
    match length {
        ..0x40 => out.push(length as u8),
        0x40..0x4000 => out.extend((length as u16 | 0x4000).to_be_bytes()),
        0x4000..=0xFFFF_FFFF => out.extend([0x80].into_iter().chain((length as u32).to_be_bytes())),
        _ => out.extend([0x81].into_iter().chain(length.to_be_bytes())),
    }
}

fn put_elements<E>(
    out: &mut Vec<u8>,
    code: u8,
    collection: &Collection,
    flush: Flush<'_, E>,
) -> Result<(), E> {
    let earliest = collection.first_deadline().map_or(0, |deadline| deadline.0);
    if code == HASH_DEADLINES {
        out.extend(earliest.to_le_bytes());
    }
    put_length(out, collection.len() as u64);
    for (name, value) in collection.iter() {
        let deadline = || collection.deadline(name);
        if code == HASH_DEADLINES {
            put_length(out, deadline().map_or(0, |deadline| deadline.0 - earliest + 1));
        }
        put_string(out, name);
        match code {
            LIST | SET => {}
            ZSET => out.extend(Score::decode(value).map_or(0.0, Score::number).to_le_bytes()),
            _ => put_string(out, value),
        }
        if code == HASH_VALKEY {
            put_time(out, deadline());
        }
        flush(out)?;
    }
    Ok(())
}

fn put_time(out: &mut Vec<u8>, time: Option<Timestamp>) {
    out.extend(time.map_or(u64::MAX, |time| time.0).to_le_bytes());
}

fn put_id(out: &mut Vec<u8>, id: StreamId) {
    put_length(out, id.millis());
    put_length(out, id.sequence());
}

fn binary_id(id: StreamId) -> [u8; 16] {
    (u128::from(id.millis()) << 64 | u128::from(id.sequence())).to_be_bytes()
}

fn put_stream<E>(out: &mut Vec<u8>, stream: &Stream, dialect: Dialect, flush: Flush<'_, E>) -> Result<(), E> {
    let code = dialect.stream_type();
    put_length(out, nodes(stream).count() as u64);
    for node in nodes(stream) {
        put_string(out, &binary_id(node[0].0));
        put_string(out, &pack_node(&node, dialect));
        flush(out)?;
    }
    let header = stream.header();
    put_length(out, stream.all().len() as u64);
    put_id(out, header.last_id);
    if code >= STREAM_2 {
        put_id(out, stream.first_id());
        put_id(out, header.max_deleted_id);
        put_length(out, header.entries_added as u64);
    }
    put_length(out, stream.groups().len() as u64);
    for (name, group) in stream.groups() {
        put_string(out, name);
        put_id(out, group.last_id);
        if code >= STREAM_2 {
            put_length(out, group.entries_read.unwrap_or(-1) as u64);
        }
        put_deliveries(out, code, stream, name, flush)?;
    }
    Ok(())
}

/// The entries of each node.
fn nodes(stream: &Stream) -> impl Iterator<Item = Vec<(StreamId, Pairs<'_>)>> {
    let mut entries = stream.entries(stream.all()).peekable();
    std::iter::from_fn(move || {
        let first = entries.next()?;
        let mut node = vec![first];
        let mut bytes = first.1.0.len();
        while let Some(next) =
            entries.next_if(|(_, fields)| node.len() < NODE_ENTRIES && bytes + fields.0.len() <= NODE_BYTES)
        {
            bytes += next.1.0.len();
            node.push(next);
        }
        Some(node)
    })
}

fn pack_node(entries: &[(StreamId, Pairs<'_>)], dialect: Dialect) -> Vec<u8> {
    fn names(fields: Pairs<'_>) -> impl Iterator<Item = &[u8]> {
        fields.map(|(name, _)| name)
    }
    let (first, common) = entries[0];
    let mut pack = Listpack::new(dialect.pads_lengths());
    [entries.len(), 0, common.count()].into_iter().for_each(|number| pack.integer(number as i64));
    names(common).for_each(|name| pack.string(name));
    pack.integer(0);
    for (id, fields) in entries.iter().copied() {
        let (is_common, count) = (names(fields).eq(names(common)), fields.count() as i64);
        pack.integer(if is_common { COMMON_FIELDS } else { 0 });
        pack.integer(id.millis().wrapping_sub(first.millis()) as i64);
        pack.integer(id.sequence().wrapping_sub(first.sequence()) as i64);
        if !is_common {
            pack.integer(count);
        }
        for (name, value) in fields {
            if !is_common {
                pack.string(name);
            }
            pack.string(value);
        }
        pack.integer(if is_common { count + 3 } else { 2 * count + 4 });
    }
    pack.finish()
}

/// The pending entries and the consumers of a group.
fn put_deliveries<E>(
    out: &mut Vec<u8>,
    code: u8,
    stream: &Stream,
    group: &[u8],
    flush: Flush<'_, E>,
) -> Result<(), E> {
    let pending = stream.pending(group, None, StreamId::ALL);
    put_length(out, pending.len() as u64);
    for (id, delivery, _) in pending {
        out.extend(binary_id(id));
        put_time(out, Some(delivery.at));
        put_length(out, delivery.count as u64);
        flush(out)?;
    }
    put_length(out, stream.consumers(group).len() as u64);
    for (name, consumer) in stream.consumers(group) {
        put_string(out, name);
        put_time(out, Some(consumer.seen_at));
        if code >= STREAM_3 {
            put_time(out, consumer.active_at);
        }
        let owned = stream.pending(group, Some(name), StreamId::ALL);
        put_length(out, owned.len() as u64);
        for (id, ..) in owned {
            out.extend(binary_id(id));
            flush(out)?;
        }
        flush(out)?;
    }
    flush(out)
}
