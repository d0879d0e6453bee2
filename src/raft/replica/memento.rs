//! [`Memento`]: the removals and the lanes up to a snapshot. A start replays only the log after that snapshot.
//!
//! A clean stop writes the file, and the next start takes it and removes it. It is local to the node, and the node can do
//! without it: a file that is damaged, or that belongs to another snapshot, is ignored. It holds values, so it has the
//! permissions of a snapshot.
//!
//! ```text
//! data/memento    [format: 1 byte][crc32c of the rest: 4 bytes, little-endian][`Content`, as protocol buffers]
//! ```

use std::io;
use std::num::NonZeroU32;
use std::sync::Arc;

use bytes::Bytes;
use prost::Message;

use super::state::Replica;
use crate::engine::store::{Events, Header};
use crate::model::{Cause, Class, Database, KeyScope, Kind, Reason, Stamp, Timestamp, Version};
use crate::raft::feed::{Record, Removals, SavedLane, SavedRemovals};
use crate::raft::types::LogId;
use crate::storage::directory::Directory;

const NAME: &str = "memento";
const FORMAT: u8 = 1;
const HEAD_BYTES: usize = 5;

/// The past of a replica before a snapshot.
pub(crate) struct Memento {
    removals: SavedRemovals,
    lanes: Vec<SavedLane>,
    /// The positions in the lanes need them.
    stamps: Vec<(u64, Stamp)>,
}

impl Memento {
    /// Writes the past of a stopped replica up to its newest snapshot, if it has any. Blocks.
    pub(crate) fn write(directory: &Directory, cluster: u128, snapshot: &LogId, replica: &Replica) {
        let memento = Memento {
            removals: replica.removals.save(snapshot.index),
            lanes: replica.feed.save_lanes(snapshot.index),
            stamps: replica.feed.save_stamps(snapshot.index),
        };
        if replica.applied_index() < snapshot.index
            || memento.removals.records.is_empty() && memento.lanes.is_empty()
        {
            return;
        }
        if let Err(error) = store(directory, &memento.encode(cluster, snapshot)) {
            tracing::warn!(%error, "cannot save the recent removals and watch positions: the next start lacks them");
        }
    }

    /// Takes the past of the snapshot from which a replica starts. Blocks.
    pub(crate) fn take(directory: &Directory, cluster: u128, snapshot: Option<&LogId>) -> Option<Memento> {
        let (disk, path) = (directory.disk(), directory.root().join(NAME));
        if !disk.exists(&path).ok()? {
            return None;
        }
        let read = disk.read_to_end(&path, u64::MAX);
        // Its values must not outlive the log that has them. A file that stays is still right for its snapshot.
        let _ = disk.remove(&path);
        let Some(content) = read.ok().and_then(|bytes| Content::verified(bytes.into())) else {
            tracing::warn!(
                "ignoring the saved removals and watch positions: the file {NAME} is unreadable or corrupt"
            );
            return None;
        };
        (content.snapshot == label(cluster, snapshot?)).then(|| content.into_memento()).flatten()
    }

    /// Gives a new replica its table of removals, within `removals_bytes`, and the past that there is.
    pub(crate) fn recall(memento: Option<Memento>, replica: &mut Replica, removals_bytes: u64) {
        let removals = memento.map(|Memento { removals, lanes, stamps }| {
            replica.feed.recall_lanes(lanes);
            replica.feed.recall_stamps(stamps);
            removals
        });
        replica.removals = Arc::new(Removals::new(replica.applied_index(), removals_bytes, removals));
    }

    fn encode(self, cluster: u128, snapshot: &LogId) -> Vec<u8> {
        let SavedRemovals { seed, records, authors, swaps } = self.removals;
        let content = Content {
            snapshot: label(cluster, snapshot),
            seed,
            records: records.iter().map(RecordMessage::encode).collect(),
            authors: authors.iter().map(|(number, name)| (number.get(), name.to_string())).collect(),
            swaps: swaps.into(),
            lanes: self.lanes.iter().map(LaneMessage::encode).collect(),
            stamps: self.stamps.iter().map(|(index, stamp)| (*index, stamp.0)).collect(),
        };
        let mut bytes = vec![FORMAT; HEAD_BYTES];
        bytes.reserve_exact(content.encoded_len());
        content.encode(&mut bytes).expect("a vector grows");
        let sum = crc32c::crc32c(&bytes[HEAD_BYTES..]);
        bytes[1..HEAD_BYTES].copy_from_slice(&sum.to_le_bytes());
        bytes
    }
}

/// Writes the file without a sync, because its checksum reveals a torn one. It leaves a nearly full disk alone.
fn store(directory: &Directory, bytes: &[u8]) -> io::Result<()> {
    let (disk, path) = (directory.disk(), directory.root().join(NAME));
    if directory.space()?.free_bytes / 2 < bytes.len() as u64 {
        return Err(io::ErrorKind::StorageFull.into());
    }
    if disk.exists(&path)? {
        disk.remove(&path)?;
    }
    disk.create(&path)?.write_at(0, bytes).inspect_err(|_| _ = disk.remove(&path))
}

fn label(cluster: u128, snapshot: &LogId) -> String {
    format!("{cluster:x} {} {}", snapshot.leader_id.term, snapshot.index)
}

#[derive(Message)]
struct Content {
    #[prost(string, tag = "1")]
    snapshot: String,
    #[prost(fixed64, tag = "2")]
    seed: u64,
    #[prost(message, repeated, tag = "3")]
    records: Vec<RecordMessage>,
    #[prost(btree_map = "uint32, string", tag = "4")]
    authors: std::collections::BTreeMap<u32, String>,
    #[prost(uint64, repeated, tag = "5")]
    swaps: Vec<u64>,
    #[prost(message, repeated, tag = "6")]
    lanes: Vec<LaneMessage>,
    #[prost(btree_map = "uint64, fixed64", tag = "7")]
    stamps: std::collections::BTreeMap<u64, u64>,
}

impl Content {
    fn verified(bytes: Bytes) -> Option<Content> {
        let (&[format, sum @ ..], rest) = bytes.split_first_chunk::<HEAD_BYTES>()?;
        let is_whole = format == FORMAT && crc32c::crc32c(rest) == u32::from_le_bytes(sum);
        is_whole.then(|| Content::decode(bytes.slice(HEAD_BYTES..)).ok()).flatten()
    }

    fn into_memento(self) -> Option<Memento> {
        let author = |(number, name): (u32, String)| Some((NonZeroU32::new(number)?, name.into()));
        let removals = SavedRemovals {
            seed: self.seed,
            records: self.records.iter().map(RecordMessage::record).collect::<Option<_>>()?,
            authors: self.authors.into_iter().map(author).collect::<Option<_>>()?,
            swaps: self.swaps.try_into().ok()?,
        };
        Some(Memento {
            removals,
            stamps: self.stamps.into_iter().map(|(index, stamp)| (index, Stamp(stamp))).collect(),
            lanes: self.lanes.into_iter().map(LaneMessage::lane).collect::<Option<_>>()?,
        })
    }
}

#[derive(Message)]
struct RecordMessage {
    #[prost(fixed64, tag = "1")]
    hash: u64,
    #[prost(uint64, tag = "2")]
    index: u64,
    #[prost(uint64, tag = "3")]
    at_ms: u64,
    #[prost(uint32, tag = "4")]
    reason: u32,
    #[prost(uint32, tag = "5")]
    class: u32,
    #[prost(uint32, tag = "6")]
    author: u32,
}

impl RecordMessage {
    fn encode(&Record { hash, index, at, reason, class, author }: &Record) -> RecordMessage {
        let author = author.map_or(0, NonZeroU32::get);
        RecordMessage { hash, index, at_ms: at.0, reason: reason as u32, class: class as u32, author }
    }

    fn record(&self) -> Option<Record> {
        Some(Record {
            hash: self.hash,
            index: self.index,
            at: Timestamp(self.at_ms),
            reason: *Reason::ALL.get(self.reason as usize)?,
            class: *Class::ALL.get(self.class as usize)?,
            author: NonZeroU32::new(self.author),
        })
    }
}

#[derive(Message)]
struct LaneMessage {
    #[prost(uint32, optional, tag = "1")]
    database: Option<u32>,
    #[prost(bytes = "vec", tag = "2")]
    prefix: Vec<u8>,
    #[prost(uint64, tag = "3")]
    floor: u64,
    #[prost(message, repeated, tag = "4")]
    entries: Vec<EntryMessage>,
}

impl LaneMessage {
    fn encode(SavedLane { scope, floor, entries }: &SavedLane) -> LaneMessage {
        LaneMessage {
            database: scope.database.map(|database| database.number().into()),
            prefix: scope.prefix.to_vec(),
            floor: *floor,
            entries: entries.iter().map(|(index, events)| EntryMessage::encode(*index, events)).collect(),
        }
    }

    fn lane(self) -> Option<SavedLane> {
        let database = self.database.map(Database::new).transpose().ok()?;
        let entries = self.entries.into_iter().map(|entry| Some((entry.index, Arc::new(entry.events()?))));
        let scope = KeyScope { database, prefix: self.prefix.into() };
        Some(SavedLane { scope, floor: self.floor, entries: entries.collect::<Option<_>>()? })
    }
}

#[derive(Message)]
struct EntryMessage {
    #[prost(uint64, tag = "1")]
    index: u64,
    #[prost(uint64, tag = "2")]
    at_ms: u64,
    /// The number of all events of the entry.
    #[prost(uint64, tag = "3")]
    total: u64,
    #[prost(message, repeated, tag = "4")]
    events: Vec<EventMessage>,
}

impl EntryMessage {
    fn encode(index: u64, events: &Events) -> EntryMessage {
        let event = |(ordinal, header): (usize, &Header)| EventMessage {
            ordinal: ordinal as u64,
            cause: header.cause as u32,
            database: header.database.number().into(),
            kind: header.kind as u32,
            version: header.version.0,
            deadline_ms: header.deadline.map(|deadline| deadline.0),
            ends_transaction: header.ends_transaction,
            is_swap: header.is_swap,
            is_ttl_only: header.is_ttl_only,
            key: events.shared_key(header),
            value: events.value(header),
        };
        let (at_ms, total) = (events.at.0, events.total() as u64);
        EntryMessage { index, at_ms, total, events: events.numbered(0).map(event).collect() }
    }

    fn events(&self) -> Option<Events> {
        let parts = self.events.iter().map(|event| {
            Some((event.ordinal as usize, event.header()?, &event.key[..], event.value.as_deref()))
        });
        Some(Events::of_parts(
            Timestamp(self.at_ms),
            self.total as usize,
            &parts.collect::<Option<Vec<_>>>()?,
        ))
    }
}

#[derive(Message)]
struct EventMessage {
    #[prost(uint64, tag = "1")]
    ordinal: u64,
    #[prost(uint32, tag = "2")]
    cause: u32,
    #[prost(uint32, tag = "3")]
    database: u32,
    #[prost(uint32, tag = "4")]
    kind: u32,
    #[prost(uint64, tag = "5")]
    version: u64,
    #[prost(uint64, optional, tag = "6")]
    deadline_ms: Option<u64>,
    #[prost(bool, tag = "7")]
    ends_transaction: bool,
    #[prost(bool, tag = "8")]
    is_swap: bool,
    #[prost(bool, tag = "9")]
    is_ttl_only: bool,
    #[prost(bytes = "bytes", tag = "10")]
    key: Bytes,
    #[prost(bytes = "bytes", optional, tag = "11")]
    value: Option<Bytes>,
}

impl EventMessage {
    fn header(&self) -> Option<Header> {
        let cause = *Cause::ALL.get(self.cause as usize)?;
        let kind = Kind::from_code(self.kind.try_into().ok()?)?;
        let mut header = Header::new(cause, Database::new(self.database).ok()?, kind, Version(self.version));
        header.deadline = self.deadline_ms.map(Timestamp);
        header.ends_transaction = self.ends_transaction;
        header.is_swap = self.is_swap;
        header.is_ttl_only = self.is_ttl_only;
        Some(header)
    }
}
