//! [`Old`]: the keys of the earlier store, their order, and the commands that offer them.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::path::PathBuf;

use super::copies::is_copy;
use super::socket::{BATCH_KEYS, Mode};
use super::space::Space;
use crate::engine::commands::{Conflict, Offer};
use crate::engine::rdb::{Piece, payload};
use crate::engine::store::{Entry, Store, Stream, value_hash};
use crate::model::{
    Class, ClockOffset, Database, Elements, EvictionRules, Key, Kind, Slot, StreamId, Timestamp, Victims,
    glob,
};
use crate::tools::client::{Cmd, cmd};
use crate::tools::import::error::Error;
use crate::tools::import::server::order::Turn;
use crate::tools::import::server::store::now_ms;
use crate::tools::import::server::write;

/// The size of the values in a pipeline.
const BATCH_BYTES: usize = 1 << 20;

/// Within so many keys of the order, those of one database go together.
const WINDOW_KEYS: usize = 16 * BATCH_KEYS;

/// A hash counts as whole without the fields that expire within this time.
const FIELD_HORIZON_MS: u64 = 120_000;

pub(crate) struct Options {
    pub(crate) data_dir: PathBuf,
    pub(crate) only: Option<Vec<u8>>,
    pub(crate) pattern: Option<String>,
    pub(crate) database: Option<Database>,
    pub(crate) into: Option<Database>,
    pub(crate) conflict: Conflict,
    pub(crate) evicts: bool,
    pub(crate) space: Space,
    /// The databases that were flushed after the moment.
    pub(crate) flushed: BTreeSet<Database>,
    /// UNDO takes cluster time, as the earlier store has it. All other commands take the time of the wall clock.
    pub(crate) clock_offset: ClockOffset,
}

pub(super) struct Old<'a> {
    pub(super) store: &'a Store,
    pub(super) options: Options,
    /// The rules of the live cluster, which give each returned key its class.
    pub(super) rules: EvictionRules,
}

/// An old key under the name that it gets.
pub(super) struct Candidate {
    pub(super) key: Key,
    pub(super) entry: Entry,
    pub(super) slot: Slot,
    pub(super) mode: Mode,
    pub(super) class: Class,
    /// Whether the store records its return, so that it returns only once.
    pub(super) is_recorded: bool,
}

/// The key with the higher priority gets its room first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Priority {
    class: Class,
    is_persistent: bool,
    recency: u64,
    slot: u32,
}

impl Old<'_> {
    /// The slots of the wanted keys, by priority.
    pub(super) fn select(&self) -> Result<Vec<Slot>, Error> {
        let mut databases = BTreeSet::new();
        let mut ranked = Vec::new();
        for (database, record) in
            self.store.owned().filter(|(database, record)| self.wants(*database, record.key))
        {
            databases.insert(database);
            ranked.push(Reverse(Priority {
                class: self.candidate(record.slot).class,
                is_persistent: record.deadline.is_none(),
                recency: record.recency.position(),
                slot: record.slot.0,
            }));
        }
        if self.options.into.is_some() && databases.len() > 1 {
            return Err(Error::Invalid(
                "--into-database: the keys are in several databases; choose one with --database".to_owned(),
            ));
        }
        ranked.sort_unstable();
        let is_alike = |Reverse(one): &Reverse<Priority>, Reverse(other): &Reverse<Priority>| {
            one.class == other.class && one.is_persistent == other.is_persistent
        };
        for window in ranked.chunk_by_mut(is_alike).flat_map(|alike| alike.chunks_mut(WINDOW_KEYS)) {
            window.sort_by_key(|Reverse(priority)| {
                Database::locate(Slot(priority.slot)).map(|(database, _)| database)
            });
        }
        Ok(ranked.iter().map(|Reverse(priority)| Slot(priority.slot)).collect())
    }

    fn wants(&self, database: Database, key: &[u8]) -> bool {
        let options = &self.options;
        options.database.is_none_or(|only| only == database)
            && options.only.as_ref().is_none_or(|only| only == key)
            && options.pattern.as_ref().is_none_or(|pattern| glob::matches(pattern.as_bytes(), key))
            && !is_copy(key)
    }

    pub(super) fn candidate(&self, slot: Slot) -> Candidate {
        let find = || {
            let (database, _) = Database::locate(slot)?;
            let key = Key::new(self.store.entry(slot)?.key.to_vec()).ok()?.in_database(database);
            Some((self.store.fetch(&key)?.entry, key))
        };
        let (entry, key) = find().expect("the old store does not change");
        let database = self.options.into.unwrap_or(key.database());
        let class = self.rules.class(database, key.as_bytes(), entry.kind(), entry.deadline.is_some());
        let victims =
            if class == Class::Normal && !self.options.evicts { Victims::Spare } else { Victims::None };
        // A record for each key of a cache would take too much room.
        let is_recorded = class != Class::Normal || Turn::of(entry.kind(), key.as_bytes()) != Turn::Data;
        Candidate {
            key: key.in_database(database),
            is_recorded,
            entry,
            slot,
            mode: Mode { database, victims },
            class,
        }
    }

    /// Divides keys into pipelines of one mode. A large key is alone in its batch.
    pub(super) fn batches(&self, slots: &[Slot]) -> impl Iterator<Item = Vec<Candidate>> {
        let mut candidates = slots.iter().map(|slot| self.candidate(*slot)).peekable();
        std::iter::from_fn(move || {
            let mut batch = vec![candidates.next()?];
            let mut bytes = batch[0].entry.size();
            while batch.len() < BATCH_KEYS
                && bytes < BATCH_BYTES
                && !batch[0].is_large()
                && let Some(next) = candidates.next_if(|next| next.mode == batch[0].mode && !next.is_large())
            {
                bytes += next.entry.size();
                batch.push(next);
            }
            Some(batch)
        })
    }

    /// UNDO for a key. With an empty payload it only judges, unless the name of a copy is added.
    pub(super) fn command(
        &self,
        Candidate { key, entry, is_recorded, .. }: &Candidate,
        payload: &[u8],
    ) -> Cmd {
        let of_kind = |kind| entry.collection().filter(|collection| collection.kind() == kind);
        let list = of_kind(Kind::List).filter(|_| !self.options.flushed.contains(&key.database()));
        let ends = list.into_iter().flat_map(|list| [list.at(0), list.at(list.len() - 1)]).flatten();
        let horizon = self.options.clock_offset.to_cluster(Timestamp(now_ms() + FIELD_HORIZON_MS));
        let lasting = entry.collection().map(|all| all.len() - all.count_expired(horizon));
        let offer = Offer {
            conflict: self.options.conflict,
            kind: entry.kind(),
            is_recorded: *is_recorded,
            moment: self.store.now(),
            digest: entry.digest(),
            deadline: entry.deadline,
            min_length: lasting.unwrap_or(0) as u64,
            last_id: of_kind(Kind::Stream)
                .map_or(StreamId::MIN, |all| Stream::new(all.clone()).header().last_id),
            ends: ends.map(|(element, _)| value_hash(element)).collect(),
        };
        cmd("UNDO").arg(offer.encode()).arg(payload).arg(key.as_bytes()).take()
    }
}

impl Candidate {
    pub(super) fn is_large(&self) -> bool {
        self.entry.collection().is_some_and(|collection| collection.cost() > Offer::MAX_SMALL_BYTES)
            || self.entry.string().is_some_and(|string| write::is_long(string))
    }

    /// Its turn among the keys that workers take from. `None` for a string or a hash.
    pub(super) fn turn(&self) -> Option<Turn> {
        Some(Turn::of(self.entry.kind(), self.key.as_bytes())).filter(|turn| *turn != Turn::Data)
    }

    pub(super) fn is_marker(&self) -> bool {
        self.turn() == Some(Turn::Marker)
    }

    /// The whole value, for a clock that is ahead of cluster time by `offset`.
    pub(super) fn payload(&self, offset: ClockOffset) -> Vec<u8> {
        let entry = self.entry.clone().shifted(offset);
        match entry.collection() {
            Some(all) => payload::encode_piece(&Piece {
                kind: all.kind(),
                elements: Elements::from_pairs(all.iter()),
                deadlines: Elements::from_pairs(all.deadline_pairs()),
            }),
            None => payload::encode(&entry.value),
        }
    }
}
