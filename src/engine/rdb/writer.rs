//! [`Writer`]: encodes a file in bounded memory.

use crc::{Digest, Table};

use super::code::*;
use super::dialect::Dialect;
use super::encode::{put_string, put_value, type_of};
use super::origin::{ANNOUNCE_FIELD, announcement};
use super::packed::has_two_forms;
use crate::engine::store::{Entry, Stream};
use crate::model::{ClockOffset, Database, Kind};

/// A piece ends with the element that takes it to this size.
const PIECE_BYTES: usize = 256 << 10;

type Write<'a, E> = &'a mut dyn FnMut(&[u8]) -> Result<(), E>;

/// Passes a file to a function, piece by piece. A collection spans as many pieces as it needs.
pub(crate) struct Writer<'a, E> {
    dialect: Dialect,
    offset: ClockOffset,
    out: Vec<u8>,
    sink: Sink<'a, E>,
    database: Option<Database>,
}

struct Sink<'a, E> {
    write: Write<'a, E>,
    checksum: Digest<'static, u64, Table<16>>,
}

impl<'a, E> Writer<'a, E> {
    /// The entries have deadlines in cluster time, and the file gets those of the wall clock.
    pub(crate) fn new(dialect: Dialect, offset: ClockOffset, write: Write<'a, E>) -> Writer<'a, E> {
        let sink = Sink { write, checksum: CHECKSUM.digest() };
        Writer { dialect, offset, out: dialect.header().into_bytes(), sink, database: None }
    }

    /// Records the setting `announce-cluster`.
    pub(crate) fn announce_cluster(&mut self, is_on: bool) -> Result<(), E> {
        self.out.push(AUX);
        put_string(&mut self.out, ANNOUNCE_FIELD);
        put_string(&mut self.out, announcement(is_on));
        self.sink.flush_if_full(&mut self.out)
    }

    pub(crate) fn library(&mut self, source: &[u8]) -> Result<(), E> {
        self.out.push(LIBRARY);
        put_string(&mut self.out, source);
        self.sink.flush_if_full(&mut self.out)
    }

    /// Adds a key.
    pub(crate) fn entry(&mut self, database: Database, key: &[u8], entry: &Entry) -> Result<(), E> {
        let offset = self.offset;
        let shifted = (!offset.is_zero()).then(|| entry.clone().shifted(offset));
        let entry = shifted.as_ref().unwrap_or(entry);
        let out = &mut self.out;
        if self.database.replace(database) != Some(database) {
            out.extend([SELECT, database.number()]);
        }
        if let Some(deadline) = entry.deadline {
            out.push(DEADLINE_MS);
            out.extend(deadline.0.to_le_bytes());
        }
        out.push(type_of(&entry.value, self.dialect));
        put_string(out, key);
        put_value(out, &entry.value, self.dialect, &mut |out| self.sink.flush_if_full(out))?;
        self.sink.flush_if_full(out)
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

    pub(crate) fn finish(mut self) -> Result<(), E> {
        self.out.push(END);
        self.sink.checksum.update(&self.out);
        self.out.extend(self.sink.checksum.finalize().to_le_bytes());
        (self.sink.write)(&self.out)
    }
}

impl<E> Sink<'_, E> {
    fn flush_if_full(&mut self, out: &mut Vec<u8>) -> Result<(), E> {
        if out.len() >= PIECE_BYTES {
            self.checksum.update(out);
            (self.write)(out)?;
            out.clear();
        }
        Ok(())
    }
}
