//! A key's value outside the store.

use bytes::Bytes;

use crate::engine::store::collection::Collection;
use crate::engine::store::hash::{value_hash, words};
use crate::engine::store::keyspace::Record;
use crate::engine::store::level::cost;
use crate::model::{
    Class, ClockOffset, Condition, Denial, Edit, Elements, HashSlot, Key, Kind, Slot, StoreLimits, Timestamp,
    Touch, Version, shift_deadlines, shift_stream_times,
};

/// Why an operation on a view failed. After [`Fault::aborts`] the caller must roll the unit back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    /// The key holds another type.
    WrongType,
    /// A value or an element exceeds `max_value_bytes`.
    ValueTooLarge,
    Denied(Denial),
    /// The unit has read or computed more than this many bytes.
    TooMuchWork(u64),
    /// Its mutations or its result exceed this many bytes.
    TooLarge(usize),
    /// The node has too little free memory to compute it.
    NoSpareMemory,
    /// The store cannot free enough space for it.
    OutOfMemory(StoreLimits),
    /// The container of a node has no memory for it, whatever the limit of the store is.
    ContainerFull,
    /// The disks have no space for its mutations.
    DiskFull,
    /// It has to open a round.
    Deferred,
    /// The shard does not serve this hash slot now; for `None`, not the hash slots that the unit expects.
    Misrouted(Option<HashSlot>),
    /// The unit needs more than one hash slot.
    CrossSlot,
}

impl Fault {
    /// Whether it fails a whole transaction, and not only its command.
    pub(super) fn aborts(self) -> bool {
        !matches!(self, Fault::WrongType | Fault::ValueTooLarge)
    }
}

#[derive(Clone)]
pub(crate) enum Value {
    String(Bytes),
    /// Never empty.
    Collection(Collection),
}

/// A key that is present. Cloning takes constant time.
#[derive(Clone)]
pub(crate) struct Entry {
    pub(crate) value: Value,
    pub(crate) deadline: Option<Timestamp>,
}

impl Entry {
    /// The same entry for a clock that is ahead by `offset`.
    pub(crate) fn shifted(self, offset: ClockOffset) -> Entry {
        Entry { value: self.value.shifted(offset), deadline: self.deadline.map(|at| offset.to_wall(at)) }
    }
}

impl Value {
    /// The same value for a clock that is ahead by `offset`: with other deadlines of fields, or times of consumer groups.
    pub(crate) fn shifted(mut self, offset: ClockOffset) -> Value {
        let shift = |at| offset.to_wall(at);
        match &mut self {
            _ if offset.is_zero() => {}
            Value::Collection(hash) if hash.has_deadlines() => {
                let deadlines = Elements::from_pairs(hash.deadline_pairs());
                hash.apply(&Edit::Expire(shift_deadlines(&deadlines, |deadline| shift(deadline).0)));
            }
            Value::Collection(stream) if stream.kind() == Kind::Stream => {
                let shifted = |(name, value)| Some((name, shift_stream_times(name, value, shift)?));
                let timed = Elements::from_pairs(stream.iter().filter_map(shifted));
                if !timed.is_empty() {
                    stream.apply(&Edit::Put(timed));
                }
            }
            _ => {}
        }
        self
    }
}

/// An entry as the store holds it. Its deadline may have passed.
#[derive(Clone)]
pub(crate) struct Stored {
    pub(crate) entry: Entry,
    pub(crate) version: Version,
    pub(crate) slot: Slot,
    pub(crate) class: Class,
    /// Its position in the order of use.
    pub(crate) recency: u64,
}

/// A key as it will be once the entries in flight have applied.
pub(crate) struct Forecast {
    /// After a round in flight, only its entry has a meaning.
    pub(super) stored: Option<Stored>,
    /// Apply checks the forecast by this.
    pub(super) condition: Condition,
}

impl Forecast {
    /// For a key that no entry in flight names.
    pub(in crate::engine::store) fn of(stored: Option<Stored>) -> Forecast {
        let condition =
            stored.as_ref().map_or(Condition::Absent, |stored| Condition::Version(stored.version));
        Forecast { stored, condition }
    }

    /// Whether the key or one of its fields has expired at `now`. The sweep of any entry may then change the key.
    pub(in crate::engine::store) fn expires_by(&self, now: Timestamp) -> bool {
        self.stored.as_ref().is_some_and(|stored| stored.entry.last_passed(now).is_some())
    }
}

impl Entry {
    /// The start of a collection that gets elements.
    pub(super) fn empty(kind: Kind) -> Entry {
        Entry { value: Value::Collection(Collection::new(kind)), deadline: None }
    }

    pub(crate) fn collection(&self) -> Option<&Collection> {
        if let Value::Collection(collection) = &self.value { Some(collection) } else { None }
    }

    pub(crate) fn kind(&self) -> Kind {
        match &self.value {
            Value::String(_) => Kind::String,
            Value::Collection(collection) => collection.kind(),
        }
    }

    pub(crate) fn string(&self) -> Option<&Bytes> {
        if let Value::String(string) = &self.value { Some(string) } else { None }
    }

    /// The accounted bytes of the value.
    pub(crate) fn size(&self) -> usize {
        match &self.value {
            Value::String(string) => string.len(),
            Value::Collection(collection) => collection.cost() as usize,
        }
    }

    /// Its share of `max_bytes` under this key.
    pub(crate) fn cost(&self, key: &Key) -> u64 {
        cost(key.as_bytes().len(), self.size())
    }

    /// A hash of the value and its deadlines.
    pub(crate) fn digest(&self) -> u64 {
        let value = match &self.value {
            Value::String(string) => value_hash(string),
            Value::Collection(collection) => words([collection.hash(), collection.deadlines_hash()]),
        };
        words([self.kind() as u64, value, self.deadline.map_or(0, |deadline| deadline.0)])
    }

    pub(super) fn is_expired(&self, now: Timestamp) -> bool {
        let end = self.collection().and_then(Collection::ends_at);
        [self.deadline, end].into_iter().flatten().any(|deadline| deadline <= now)
    }

    /// The latest deadline of the key or of a field that has passed at `now`.
    pub(super) fn last_passed(&self, now: Timestamp) -> Option<Timestamp> {
        let of_field = self.collection().and_then(|collection| collection.last_passed(now));
        self.deadline.filter(|deadline| *deadline <= now).max(of_field)
    }
}

impl Stored {
    pub(super) fn touch(&self) -> Touch {
        Touch { slot: self.slot, version: self.version }
    }

    /// Copies a record that lies in the store-wide `slot`.
    pub(crate) fn new(record: &Record<'_>, slot: Slot) -> Stored {
        let value = record.collection().map_or_else(|| Value::String(record.string()), Value::Collection);
        Stored {
            entry: Entry { value, deadline: record.deadline() },
            version: Version(record.version()),
            slot,
            class: record.class(),
            recency: record.position(),
        }
    }
}
