//! The events of one log entry: every change of a key and every message, in the order of apply. They are equal on all
//! replicas.
//!
//! The event of a put has the whole string, which a short command such as EXPIRE or RENAME does not bring. So the memory for the
//! values of one entry has a limit. Later events [lack](Header::lacks_value) theirs.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;

use super::keyspace::Revision;
use crate::engine::store::keyspace::Record;
use crate::model::limits::MAX_VALUE_BYTES;
use crate::model::{Cause, Class, Database, Kind, Message, Notifications, Signal, Timestamp, Version};

/// Bytes of each buffer that are kept for the next entry.
const KEPT_BYTES: usize = 1 << 20;

/// Collects the events of the entry that is being applied.
#[derive(Default)]
pub(crate) struct EventBuffer {
    headers: Vec<Header>,
    /// Each key, followed by its value if that is small.
    arena: Vec<u8>,
    /// Large values, which the store shares.
    shared: Vec<Shared>,
    /// The memory that revisions have come to keep alive. The next events count it, because they leave the feed last.
    pub(super) retained_bytes: Arc<AtomicUsize>,
    messages: Vec<(Message, Option<Bytes>)>,
    /// Each origin, with the number of its first header.
    origins: Vec<(usize, u64)>,
    maybe_protected: Vec<usize>,
    /// The memory of the values of normal keys, and of protected ones.
    value_bytes: [u64; 2],
    /// The limit for each of the two.
    pub(crate) max_value_bytes: Option<u64>,
}

/// The buffer of a long value after a write.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Buffer {
    /// The write has allocated it, so its event keeps that much more memory alive.
    New,
    Kept,
}

/// The events of an applied entry, or [some](Events::select) of them.
#[derive(Default)]
pub(crate) struct Events {
    /// The time of the entry. The store leaves it 0.
    pub(crate) at: Timestamp,
    headers: Box<[Header]>,
    arena: Bytes,
    shared: Box<[Shared]>,
    retained_bytes: usize,
    messages: Box<[(Message, Option<Bytes>)]>,
    origins: Box<[(usize, u64)]>,
    maybe_protected: Box<[usize]>,
    /// The number of each header among all events of the entry. Empty if these are all.
    ordinals: Box<[usize]>,
    /// The number of all events of the entry.
    total: usize,
}

/// An event without its key and value.
#[derive(Clone, Copy)]
pub(crate) struct Header {
    pub(crate) cause: Cause,
    pub(crate) database: Database,
    /// The type of the key. It means nothing for a clear.
    pub(crate) kind: Kind,
    /// The new version of a written key, the last version of a removed one, or the revision after a clear.
    pub(crate) version: Version,
    pub(crate) deadline: Option<Timestamp>,
    pub(crate) ends_transaction: bool,
    /// Whether a clear stands for a swap. The database then has other keys, for which there are no events.
    pub(crate) is_swap: bool,
    /// Whether a put has changed only the deadline.
    pub(crate) is_ttl_only: bool,
    key_start: usize,
    key_length: u16,
    value: Value,
}

/// The place of an event's value.
#[derive(Clone, Copy)]
enum Value {
    None,
    /// The values of the entry had reached their limit.
    Omitted,
    /// This many bytes after the key.
    Inline(u32),
    /// At this index of the shared values.
    Shared(u32),
}

#[derive(Clone)]
enum Shared {
    Whole(Bytes),
    /// With the length of the string.
    Spliced(Arc<Revision>, usize),
}

impl Header {
    /// A header without key, deadline and value.
    pub(crate) fn new(cause: Cause, database: Database, kind: Kind, version: Version) -> Header {
        Header {
            cause,
            database,
            kind,
            version,
            deadline: None,
            ends_transaction: false,
            is_swap: false,
            is_ttl_only: false,
            key_start: 0,
            key_length: 0,
            value: Value::None,
        }
    }

    /// Whether this put of a string has lost its value to the limit. A reader that needs values cannot go on.
    pub(crate) fn lacks_value(&self) -> bool {
        matches!(self.value, Value::Omitted)
    }
}

impl EventBuffer {
    /// Adds the event of a key whose value or deadline was written.
    pub(super) fn push_put(&mut self, database: Database, record: &Record<'_>, buffer: Buffer) {
        let header =
            self.push(Cause::Put, (database, record.key()), record.kind(), Version(record.version()));
        let value = self.push_value(record, buffer);
        self.headers.push(Header { deadline: record.deadline(), value, ..header });
        if record.class() != Class::Normal {
            self.mark_protected();
        }
    }

    fn push_value(&mut self, record: &Record<'_>, buffer: Buffer) -> Value {
        // The feed would keep a longer one in memory after the next write, and no message to a watcher holds it.
        if record.kind() != Kind::String || record.value().len() as u64 > MAX_VALUE_BYTES {
            return Value::None;
        }
        let string = record.value();
        let shared = record.shared_value();
        let value_bytes = &mut self.value_bytes[usize::from(record.class() != Class::Normal)];
        if self.max_value_bytes.is_some_and(|max_bytes| *value_bytes > max_bytes) {
            return Value::Omitted;
        }
        if shared.is_none() || buffer == Buffer::New {
            *value_bytes += string.len() as u64;
        }
        let Some(shared) = shared else {
            self.arena.extend_from_slice(string);
            return Value::Inline(string.len() as u32);
        };
        let revision = record.long().and_then(|long| long.revision(shared, &self.retained_bytes));
        self.shared.push(revision.map_or_else(
            || Shared::Whole(shared.clone()),
            |revision| Shared::Spliced(revision, shared.len()),
        ));
        Value::Shared(self.shared.len() as u32 - 1)
    }

    /// Notes that the latest put has changed only the deadline.
    pub(super) fn mark_ttl_only(&mut self) {
        self.headers.last_mut().into_iter().for_each(|header| header.is_ttl_only = true);
    }

    /// Notes that an eviction rule may protect the key of the latest event.
    pub(super) fn mark_protected(&mut self) {
        self.maybe_protected.push(self.headers.len() - 1);
    }

    pub(super) fn push_removal(
        &mut self,
        cause: Cause,
        key: (Database, &[u8]),
        kind: Kind,
        version: Version,
    ) {
        let header = self.push(cause, key, kind, version);
        self.headers.push(header);
    }

    pub(super) fn push_swap(&mut self, database: Database, revision: Version) {
        let header = self.push(Cause::Clear, (database, &[]), Kind::String, revision);
        self.headers.push(Header { is_swap: true, ..header });
        self.mark_protected();
    }

    pub(super) fn push_signal(&mut self, setting: Notifications, signal: &Signal) {
        match signal {
            Signal::Publish(Message { is_sharded, channel, payload }) => {
                // Copies, because the message shares the memory of the whole log entry.
                let (channel, payload) = (Bytes::copy_from_slice(channel), Bytes::copy_from_slice(payload));
                self.messages.push((Message { is_sharded: *is_sharded, channel, payload }, None));
            }
            Signal::Notify { key, event } => {
                self.push_notification(setting, (key.database(), key.as_bytes()), event)
            }
            Signal::Origin(origin) => self.origins.push((self.headers.len(), *origin)),
            Signal::Author(_) => {}
        }
    }

    pub(super) fn push_notification(
        &mut self,
        setting: Notifications,
        (database, key): (Database, &[u8]),
        event: &[u8],
    ) {
        let key = Bytes::copy_from_slice(key);
        let messages = setting.messages(database.number(), &key, event);
        self.messages.extend(messages.map(|message| (message, Some(key.clone()))));
    }

    /// Adds the key of an event, and returns a header without deadline and value.
    fn push(
        &mut self,
        cause: Cause,
        (database, key): (Database, &[u8]),
        kind: Kind,
        version: Version,
    ) -> Header {
        let (key_start, key_length) = (self.arena.len(), key.len() as u16);
        self.arena.extend_from_slice(key);
        Header { key_start, key_length, ..Header::new(cause, database, kind, version) }
    }

    /// Marks the events since the last call as one transaction.
    pub(crate) fn end_transaction(&mut self) {
        if let Some(last) = self.headers.last_mut() {
            last.ends_transaction = true;
        }
    }

    /// Takes the events, if there are any.
    pub(crate) fn take(&mut self) -> Option<Events> {
        let origins = std::mem::take(&mut self.origins).into();
        self.value_bytes = [0; 2];
        if self.headers.is_empty() && self.messages.is_empty() {
            return None;
        }
        let events = Events {
            at: Timestamp(0),
            headers: self.headers.as_slice().into(),
            arena: Bytes::copy_from_slice(&self.arena),
            shared: self.shared.drain(..).collect(),
            retained_bytes: self.retained_bytes.swap(0, Ordering::Relaxed),
            messages: std::mem::take(&mut self.messages).into(),
            origins,
            maybe_protected: std::mem::take(&mut self.maybe_protected).into(),
            ordinals: Box::default(),
            total: self.headers.len(),
        };
        self.headers.clear();
        self.headers.shrink_to(KEPT_BYTES / size_of::<Header>());
        self.arena.clear();
        self.arena.shrink_to(KEPT_BYTES);
        Some(events)
    }
}

/// The ordinal, the header, the key and the value of an event.
type Part<'a> = (usize, Header, &'a [u8], Option<&'a [u8]>);

impl Events {
    /// Builds a [selection](Events::select).
    pub(crate) fn of_parts(at: Timestamp, total: usize, parts: &[Part<'_>]) -> Events {
        let mut arena = Vec::new();
        let headers = parts.iter().map(|&(_, header, key, value)| {
            let (key_start, key_length) = (arena.len(), key.len() as u16);
            arena.extend_from_slice(key);
            arena.extend_from_slice(value.unwrap_or_default());
            let value = value.map_or(Value::None, |value| Value::Inline(value.len() as u32));
            Header { key_start, key_length, value, ..header }
        });
        Events {
            at,
            headers: headers.collect(),
            arena: arena.into_boxed_slice().into(),
            ordinals: parts.iter().map(|(ordinal, ..)| *ordinal).collect(),
            total,
            ..Events::default()
        }
    }

    pub(crate) fn headers(&self) -> &[Header] {
        &self.headers
    }

    /// The number of events in the whole entry.
    pub(crate) fn total(&self) -> usize {
        self.total
    }

    /// The headers from an ordinal on, each with its ordinal.
    pub(crate) fn numbered(&self, from: usize) -> impl Iterator<Item = (usize, &Header)> {
        let first = if self.ordinals.is_empty() {
            from
        } else {
            self.ordinals.partition_point(|ordinal| *ordinal < from)
        };
        let headers = self.headers.iter().enumerate().skip(first);
        headers.map(|(at, header)| (self.ordinals.get(at).copied().unwrap_or(at), header))
    }

    /// The ordinals of the flushes, the swaps, and the events of all keys that an eviction rule protects. There may be others.
    pub(crate) fn maybe_protected(&self) -> &[usize] {
        &self.maybe_protected
    }

    /// The ordinals of the events that end a transaction.
    pub(crate) fn transaction_ends(&self) -> Vec<usize> {
        self.numbered(0).filter(|(_, header)| header.ends_transaction).map(|(ordinal, _)| ordinal).collect()
    }

    /// A copy of the events with these ascending ordinals. The last one of each transaction ends it. `ends` are the
    /// [`Events::transaction_ends`], which all selections of an entry share.
    pub(crate) fn select(&self, ordinals: Vec<usize>, ends: &[usize]) -> Events {
        let inline_bytes = |header: &Header| match header.value {
            Value::Inline(length) => usize::from(header.key_length) + length as usize,
            Value::None | Value::Omitted | Value::Shared(_) => usize::from(header.key_length),
        };
        let mut arena = Vec::with_capacity(ordinals.iter().map(|at| inline_bytes(&self.headers[*at])).sum());
        let (mut shared, mut retained_bytes) = (Vec::new(), 0);
        let copy = |(number, &ordinal): (usize, &usize)| {
            let mut header = self.headers[ordinal];
            let key_start = std::mem::replace(&mut header.key_start, arena.len());
            arena.extend_from_slice(&self.arena[key_start..][..inline_bytes(&header)]);
            if let Value::Shared(index) = &mut header.value {
                let value = self.shared[*index as usize].clone();
                // The copy outlasts the events that count the memory of revisions.
                retained_bytes += if let Shared::Spliced(_, length) = value { length } else { 0 };
                *index = shared.len() as u32;
                shared.push(value);
            }
            let next = ordinals.get(number + 1).copied().unwrap_or(self.total);
            let end = ends.get(ends.partition_point(|end| *end < ordinal));
            header.ends_transaction = end.is_some_and(|end| *end < next);
            header
        };
        let headers = ordinals.iter().enumerate().map(copy).collect();
        Events {
            at: self.at,
            headers,
            arena: arena.into(),
            shared: shared.into(),
            retained_bytes,
            ordinals: ordinals.into(),
            total: self.total,
            ..Events::default()
        }
    }

    /// The messages. A keyspace notification comes with its key.
    pub(crate) fn messages(&self) -> &[(Message, Option<Bytes>)] {
        &self.messages
    }

    /// The [origin](Signal::Origin) of the header with this number.
    pub(crate) fn origin(&self, number: usize) -> u64 {
        let begun = self.origins.partition_point(|(first, _)| *first <= number);
        self.origins[..begun].last().map_or(0, |(_, origin)| *origin)
    }

    /// The key of an event; empty for a clear.
    pub(crate) fn key(&self, header: &Header) -> &[u8] {
        &self.arena[header.key_start..][..usize::from(header.key_length)]
    }

    /// As [`Events::key`]. The result keeps the keys and small values of all these events in memory.
    pub(crate) fn shared_key(&self, header: &Header) -> Bytes {
        self.arena.slice_ref(self.key(header))
    }

    /// The value of a put of a string, up to [`MAX_VALUE_BYTES`].
    pub(crate) fn value(&self, header: &Header) -> Option<Bytes> {
        let start = header.key_start + usize::from(header.key_length);
        match header.value {
            Value::None | Value::Omitted => None,
            Value::Inline(length) => Some(self.arena.slice(start..start + length as usize)),
            Value::Shared(index) => Some(match &self.shared[index as usize] {
                Shared::Whole(string) => string.clone(),
                Shared::Spliced(revision, _) => revision.string(),
            }),
        }
    }

    /// The memory of the events. A shared value counts too, because the store may drop it.
    pub(crate) fn bytes(&self) -> usize {
        let length = |value: &Shared| if let Shared::Whole(string) = value { string.len() } else { 0 };
        let shared =
            size_of_val(&*self.shared) + self.shared.iter().map(length).sum::<usize>() + self.retained_bytes;
        let texts: usize =
            self.messages.iter().map(|(message, _)| message.channel.len() + message.payload.len()).sum();
        let messages = size_of_val(&*self.messages) + size_of_val(&*self.origins) + texts;
        let numbers = size_of_val(&*self.maybe_protected) + size_of_val(&*self.ordinals);
        size_of::<Events>() + size_of_val(&*self.headers) + numbers + self.arena.len() + shared + messages
    }
}
