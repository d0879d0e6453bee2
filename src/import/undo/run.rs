//! [`Undo`]: selects the old keys, and offers them to the cluster.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::path::PathBuf;

use super::socket::{Mode, Socket};
use super::tally::{Fate, Tally};
use crate::client::{Cmd, Value, cmd};
use crate::commands::{Conflict, Offer, glob};
use crate::import::error::Error;
use crate::import::server::layout::Layout;
use crate::import::server::link::text;
use crate::import::server::store::{Info, now_ms};
use crate::model::{Class, Database, Elements, Key, Kind, Slot, StreamId, Timestamp, Victims};
use crate::rdb::{self, Head, Item, Piece, payload};
use crate::store::{Store, Stored, Stream, value_hash};

/// The size of a pipeline.
const BATCH_KEYS: usize = 1_000;
const BATCH_BYTES: usize = 1 << 20;

/// Within so many keys of the order, those of one database go together.
const WINDOW_KEYS: usize = 16 * BATCH_KEYS;

/// A larger collection is built under a temporary name.
const MAX_SMALL_BYTES: u64 = 256 << 10;

/// The TTL of that copy, so that a killed undo leaves nothing behind.
const COPY_TTL_MS: u64 = 120_000;

pub(crate) struct Options {
    pub(crate) data_dir: PathBuf,
    pub(crate) only: Option<Vec<u8>>,
    pub(crate) pattern: Option<String>,
    pub(crate) database: Option<Database>,
    pub(crate) into: Option<Database>,
    pub(crate) conflict: Conflict,
    pub(crate) evicts: bool,
    /// The databases that were flushed after the moment.
    pub(crate) flushed: BTreeSet<Database>,
}

pub(crate) struct Undo<'a> {
    old: Old<'a>,
    socket: Socket,
    /// The slots of the keys that are still to be offered, in order.
    slots: Vec<Slot>,
}

struct Old<'a> {
    store: &'a Store,
    options: Options,
}

/// An old key under the name that it gets.
struct Candidate {
    key: Key,
    stored: Stored,
}

impl<'a> Undo<'a> {
    pub(crate) fn new(store: &'a Store, options: Options) -> Result<Undo<'a>, Error> {
        let mut databases = BTreeSet::new();
        let mut ranked = Vec::new();
        for (database, record) in store.owned() {
            if options.database.is_none_or(|only| only == database)
                && options.only.as_ref().is_none_or(|only| only == record.key)
                && options
                    .pattern
                    .as_ref()
                    .is_none_or(|pattern| glob::matches(pattern.as_bytes(), record.key))
            {
                databases.insert(database);
                ranked.push(Reverse((
                    Class::of(record.recency),
                    record.deadline.is_none(),
                    record.recency.position(),
                    record.slot.0,
                )));
            }
        }
        if options.into.is_some() && databases.len() > 1 {
            return Err(Error::Invalid(
                "--into-database: the keys are in several databases; choose one with --database".to_owned(),
            ));
        }
        ranked.sort_unstable();
        for class in ranked.chunk_by_mut(|one, other| one.0.0 == other.0.0) {
            for window in class.chunks_mut(WINDOW_KEYS) {
                window.sort_by_key(|Reverse((.., slot))| {
                    Database::locate(Slot(*slot)).map(|(database, _)| database)
                });
            }
        }
        let slots = ranked.iter().map(|Reverse((.., slot))| Slot(*slot)).collect();
        Ok(Undo { socket: Socket::new(options.data_dir.clone()), old: Old { store, options }, slots })
    }

    /// Judges all keys without a write, and keeps those that would be written.
    pub(crate) fn preview(&mut self, progress: &mut dyn FnMut(u64, u64)) -> Result<Tally, Error> {
        let mut tally = Tally::default();
        self.slots = self.offer_all(false, &mut tally, progress)?;
        Ok(tally)
    }

    /// Writes the keys, and replaces their part of the preview by the results.
    pub(crate) fn restore(
        mut self,
        tally: &mut Tally,
        progress: &mut dyn FnMut(u64, u64),
    ) -> Result<(), Error> {
        tally.0.retain(|fate, _| !fate.writes());
        self.offer_all(true, tally, progress).map(drop)
    }

    /// Returns the slots of the keys whose verdict is a write.
    fn offer_all(
        &mut self,
        writes: bool,
        tally: &mut Tally,
        progress: &mut dyn FnMut(u64, u64),
    ) -> Result<Vec<Slot>, Error> {
        let Undo { old, socket, slots } = self;
        let mut candidates = slots.iter().map(|slot| old.candidate(*slot)).peekable();
        let mut written = Vec::new();
        let mut layout = None;
        while let Some(first) = candidates.next() {
            let mode = old.mode(&first);
            let mut bytes = first.stored.entry.size();
            let mut batch = vec![first];
            let replies = if writes && batch[0].is_large() {
                socket.retry(|socket| old.send_large(socket, &mut layout, &batch[0]))?
            } else {
                while batch.len() < BATCH_KEYS
                    && (!writes || bytes < BATCH_BYTES)
                    && let Some(next) =
                        candidates.next_if(|next| old.mode(next) == mode && !(writes && next.is_large()))
                {
                    bytes += next.stored.entry.size();
                    batch.push(next);
                }
                let commands: Vec<_> = batch.iter().map(|candidate| old.command(candidate, writes)).collect();
                socket.retry(|socket| socket.call(mode, &commands))?
            };
            for (Candidate { key, stored }, fate) in batch.iter().zip(replies.into_iter().map(Fate::of)) {
                written.extend(fate.writes().then_some(stored.slot));
                tally.add(fate, key, &stored.entry);
            }
            progress((slots.len() - candidates.len()) as u64, slots.len() as u64);
        }
        Ok(written)
    }
}

impl Candidate {
    fn is_large(&self) -> bool {
        self.stored.entry.collection().is_some_and(|collection| collection.cost() > MAX_SMALL_BYTES)
    }
}

impl Old<'_> {
    fn candidate(&self, slot: Slot) -> Candidate {
        let find = || {
            let (database, _) = Database::locate(slot)?;
            let key = Key::new(self.store.entry(slot)?.key.to_vec()).ok()?.in_database(database);
            let stored = self.store.fetch(&key)?;
            Some(Candidate { key: key.in_database(self.options.into.unwrap_or(database)), stored })
        };
        find().expect("the old store does not change")
    }

    fn mode(&self, Candidate { key, stored }: &Candidate) -> Mode {
        let victims = match stored.class {
            _ if self.options.evicts => Victims::Normal,
            Class::Normal => Victims::Spare,
            Class::Last | Class::Never => Victims::None,
        };
        Mode { database: key.database(), victims }
    }

    fn command(
        &self,
        Candidate { key, stored: Stored { entry, class, .. } }: &Candidate,
        has_value: bool,
    ) -> Cmd {
        let of_kind = |kind| entry.collection().filter(|collection| collection.kind() == kind);
        let list = of_kind(Kind::List).filter(|_| !self.options.flushed.contains(&key.database()));
        let ends = list.into_iter().flat_map(|list| [list.at(0), list.at(list.len() - 1)]).flatten();
        let lasting =
            entry.collection().map(|all| all.len() - all.count_expired(Timestamp(now_ms() + COPY_TTL_MS)));
        let offer = Offer {
            conflict: self.options.conflict,
            kind: entry.kind(),
            // A record for each key of a cache would take too much room.
            is_recorded: *class != Class::Normal || !matches!(entry.kind(), Kind::String | Kind::Hash),
            moment: self.store.now(),
            digest: entry.digest(),
            deadline: entry.deadline,
            min_length: lasting.unwrap_or(0) as u64,
            last_id: of_kind(Kind::Stream)
                .map_or(StreamId::MIN, |all| Stream::new(all.clone()).header().last_id),
            ends: ends.map(|(element, _)| value_hash(element)).collect(),
        };
        let payload = match entry.collection() {
            _ if !has_value => Vec::new(),
            Some(all) => payload::encode_piece(&Piece {
                kind: all.kind(),
                elements: Elements::from_pairs(all.iter()),
                deadlines: Elements::from_pairs(all.deadline_pairs()),
            }),
            None => payload::encode(&entry.value),
        };
        cmd("UNDO").arg(offer.encode()).arg(payload).arg(key.as_bytes()).take()
    }

    /// Builds a copy in pieces, and offers that. Returns one reply.
    fn send_large(
        &self,
        socket: &mut Socket,
        layout: &mut Option<Layout>,
        candidate: &Candidate,
    ) -> Result<Vec<Value>, Error> {
        let Candidate { key, stored } = candidate;
        let mut call =
            |command: &mut Cmd| Ok(socket.call(self.mode(candidate), &[command.take()])?.remove(0));
        let layout = match layout {
            Some(layout) => layout,
            None => layout.insert(Layout::new(&Info::parse(&text(call(cmd("INFO").arg("placement"))?)))),
        };
        // Each attempt has its own name, because a piece with an unknown outcome may still arrive.
        let copy = layout.beside(
            key.database(),
            key.as_bytes(),
            &format!("undo:{:016x}", RandomState::new().hash_one(now_ms())),
        );
        let mut reply: Result<Value, Error> = Ok(Value::Okay);
        let sent = rdb::visit_entry(&Head::default(), &stored.entry, &mut |item| {
            if let Item::Piece(_, piece) | Item::Last(_, piece) = item {
                reply = call(
                    cmd("RESTORE")
                        .arg(&copy)
                        .arg(COPY_TTL_MS)
                        .arg(payload::encode_piece(&piece))
                        .arg("APPEND"),
                );
            }
            if matches!(reply, Ok(Value::Okay)) { Ok(()) } else { Err(rdb::Error::Stopped) }
        });
        if sent.is_ok() {
            reply = call(self.command(candidate, false).arg(&copy));
        }
        socket.retry(|socket| socket.call(self.mode(candidate), &[cmd("UNLINK").arg(&copy).take()]))?;
        Ok(vec![reply?])
    }
}
