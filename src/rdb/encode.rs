//! Encodes values and files.

use std::collections::BTreeMap;

use crc::{Digest, Table};

use super::code::*;
use super::packed::{Listpack, has_two_forms};
use super::stream::COMMON_FIELDS;
use crate::model::{Database, Kind, Pairs, Score, StreamId, Timestamp};
use crate::store::{Collection, Entry, Stream, Value};

/// The defaults of Redis for the size of a stream node.
const NODE_ENTRIES: usize = 100;
const NODE_BYTES: usize = 4_096;

/// Builds a file. The caller takes its bytes now and then.
pub(crate) struct Writer {
    dialect: Dialect,
    out: Vec<u8>,
    checksum: Digest<'static, u64, Table<16>>,
    database: Option<Database>,
}

impl Writer {
    pub(crate) fn new(dialect: Dialect) -> Writer {
        let magic = match dialect {
            Dialect::Common => format!("REDIS{VERSION_COMMON:04}"),
            Dialect::Redis | Dialect::Redis88 => format!("REDIS{VERSION_REDIS:04}"),
            Dialect::Valkey | Dialect::Valkey91 => format!("VALKEY{VERSION_VALKEY:03}"),
        };
        Writer { dialect, out: magic.into_bytes(), checksum: CHECKSUM.digest(), database: None }
    }

    pub(crate) fn library(&mut self, source: &[u8]) {
        self.out.push(LIBRARY);
        put_string(&mut self.out, source);
    }

    /// Adds a key.
    pub(crate) fn entry(&mut self, database: Database, key: &[u8], entry: &Entry) {
        let out = &mut self.out;
        if self.database.replace(database) != Some(database) {
            out.extend([SELECT, database.number()]);
        }
        if let Some(deadline) = entry.deadline {
            out.push(DEADLINE_MS);
            out.extend(deadline.0.to_le_bytes());
        }
        let code = type_of(&entry.value, self.dialect);
        out.push(code);
        put_string(out, key);
        put_value(out, code, &entry.value, self.dialect);
    }

    /// Whether this dialect writes the entry in a form that Redis 8.8 and Valkey 9.1 cannot read.
    pub(crate) fn excludes_newer_servers(&self, entry: &Entry) -> bool {
        let stream =
            entry.collection().filter(|one| one.kind() == Kind::Stream && self.dialect.pads_lengths());
        stream.cloned().map(Stream::new).is_some_and(|stream| {
            let mut pairs = stream.entries(stream.all()).flat_map(|(_, fields)| fields);
            pairs.any(|(name, value)| has_two_forms(name) || has_two_forms(value))
        })
    }

    pub(crate) fn buffered_bytes(&self) -> usize {
        self.out.len()
    }

    /// The bytes since the last call.
    pub(crate) fn take(&mut self) -> Vec<u8> {
        self.checksum.update(&self.out);
        std::mem::take(&mut self.out)
    }

    /// The last bytes.
    pub(crate) fn finish(mut self) -> Vec<u8> {
        self.out.push(END);
        let mut rest = self.take();
        rest.extend(self.checksum.finalize().to_le_bytes());
        rest
    }
}

pub(super) fn type_of(value: &Value, dialect: Dialect) -> u8 {
    let Value::Collection(collection) = value else { return STRING };
    match (collection.kind(), dialect) {
        (Kind::List, _) => LIST,
        (Kind::Set, _) => SET,
        (Kind::SortedSet, _) => ZSET,
        (Kind::Stream, _) => STREAM_3,
        (_, Dialect::Valkey | Dialect::Valkey91) if collection.has_deadlines() => HASH_VALKEY,
        _ if collection.has_deadlines() => HASH_DEADLINES,
        _ => HASH,
    }
}

pub(super) fn put_value(out: &mut Vec<u8>, code: u8, value: &Value, dialect: Dialect) {
    match value {
        Value::String(string) => put_string(out, string),
        Value::Collection(stream) if code == STREAM_3 => {
            put_stream(out, &Stream::new(stream.clone()), dialect)
        }
        Value::Collection(collection) => put_elements(out, code, collection),
    }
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

fn put_elements(out: &mut Vec<u8>, code: u8, collection: &Collection) {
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
    }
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

fn put_stream(out: &mut Vec<u8>, stream: &Stream, dialect: Dialect) {
    let mut entries = stream.entries(stream.all()).peekable();
    let (mut nodes, mut count) = (Vec::new(), 0);
    while let Some(first) = entries.next() {
        let (mut node, mut bytes) = (vec![first], first.1.0.len());
        while let Some(next) =
            entries.next_if(|(_, fields)| node.len() < NODE_ENTRIES && bytes + fields.0.len() <= NODE_BYTES)
        {
            bytes += next.1.0.len();
            node.push(next);
        }
        put_string(&mut nodes, &binary_id(first.0));
        put_string(&mut nodes, &pack_node(&node, dialect));
        count += 1;
    }
    put_length(out, count);
    out.append(&mut nodes);
    let header = stream.header();
    put_length(out, stream.all().len() as u64);
    [header.last_id, stream.first_id(), header.max_deleted_id].into_iter().for_each(|id| put_id(out, id));
    put_length(out, header.entries_added as u64);
    put_length(out, stream.groups().len() as u64);
    for (name, group) in stream.groups() {
        put_string(out, name);
        put_id(out, group.last_id);
        put_length(out, group.entries_read.unwrap_or(-1) as u64);
        put_deliveries(out, stream, name);
    }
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
fn put_deliveries(out: &mut Vec<u8>, stream: &Stream, group: &[u8]) {
    let pending = stream.pending(group, None, StreamId::ALL);
    let mut owned = BTreeMap::<_, Vec<_>>::new();
    put_length(out, pending.len() as u64);
    for (id, delivery, consumer) in pending {
        out.extend(binary_id(id));
        put_time(out, Some(delivery.at));
        put_length(out, delivery.count as u64);
        owned.entry(consumer).or_default().push(binary_id(id));
    }
    put_length(out, stream.consumers(group).len() as u64);
    for (name, consumer) in stream.consumers(group) {
        put_string(out, name);
        put_time(out, Some(consumer.seen_at));
        put_time(out, consumer.active_at);
        let ids = owned.remove(name).unwrap_or_default();
        put_length(out, ids.len() as u64);
        out.extend_from_slice(ids.as_flattened());
    }
}
