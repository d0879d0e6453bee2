//! Reads of a view.

use std::collections::BTreeSet;

use bytes::Bytes;

use super::entry::{Entry, Fault, Stored, Value};
use super::state::{Opened, View, opened};
use crate::engine::store::collection::{Collection, supply};
use crate::model::{
    Access, Answer, Database, Demand, Found, Item, Key, Kind, Page, Query, Role, Timestamp, Version,
};

impl View<'_> {
    /// A key of any type. This is no use of it.
    pub(crate) fn peek(&mut self, key: &Key) -> Result<Option<&Entry>, Fault> {
        self.open(Access::Read, key)?;
        Ok(opened(&mut self.keys, key).entry(self.now))
    }

    /// A key of any type. It counts as used, and as a hit or a miss.
    pub(crate) fn get(&mut self, key: &Key) -> Result<Option<&Entry>, Fault> {
        Ok(self.read(key)?.0)
    }

    /// As [`View::get`], for one of very many keys: the view does not keep it.
    pub(crate) fn get_once(&mut self, key: &Key) -> Result<Option<Entry>, Fault> {
        let is_stored = self.keys.get(key).is_none() && !self.cleared[key.database().index()];
        let Some(source) = self.source.filter(|_| is_stored && self.overlap.is_none()) else {
            let entry = self.get(key)?.cloned();
            // The results of a view that lacks a key are void, so the command need not go on.
            return if self.is_missing_keys() { Err(self.fail(Fault::Deferred)) } else { Ok(entry) };
        };
        self.admit(Access::Read, key)?;
        let stored = source(self.stored_key(key).as_ref().unwrap_or(key));
        self.note_fetch(stored.as_ref());
        self.touches.extend(stored.as_ref().filter(|_| self.is_touching).map(Stored::touch));
        let entry = stored.map(|stored| stored.entry).filter(|entry| !entry.is_expired(self.now));
        self.lookups.count(entry.is_some());
        self.spend(0).map(|()| entry)
    }

    pub(crate) fn string(&mut self, key: &Key) -> Result<Option<&Bytes>, Fault> {
        self.get(key)?.map(|entry| entry.string().ok_or(Fault::WrongType)).transpose()
    }

    /// A collection of this type; an empty one if the key is absent. Clone it to hold it across other calls.
    pub(crate) fn collection(&mut self, key: &Key, kind: Kind) -> Result<&Collection, Fault> {
        self.read_collection(key, kind, (kind == Kind::Hash).then_some(self.now))
    }

    /// As [`View::collection`], but a hash still has its expired fields, so this takes constant time.
    pub(crate) fn stored_collection(&mut self, key: &Key, kind: Kind) -> Result<&Collection, Fault> {
        self.read_collection(key, kind, None)
    }

    /// A stored hash, and the time at which to read its fields.
    pub(crate) fn hash(&mut self, key: &Key) -> Result<(&Collection, Timestamp), Fault> {
        let now = self.now;
        Ok((self.stored_collection(key, Kind::Hash)?, now))
    }

    fn read_collection(
        &mut self,
        key: &Key,
        kind: Kind,
        now: Option<Timestamp>,
    ) -> Result<&Collection, Fault> {
        match self.read(key)? {
            (Some(Entry { value: Value::Collection(collection), .. }), spare)
                if collection.kind() == kind =>
            {
                let Some(live) = now.and_then(|now| collection.without_expired(now)) else {
                    return Ok(collection);
                };
                *spare = live;
                Ok(spare)
            }
            (Some(_), _) => Err(Fault::WrongType),
            (None, empty) => {
                *empty = Collection::new(kind);
                Ok(empty)
            }
        }
    }

    /// The number of elements that a key has for a blocked client. This is no use of it.
    pub(crate) fn supply(&mut self, key: &Key, demand: &Demand) -> Result<usize, Fault> {
        match self.peek(key)?.map(|entry| &entry.value) {
            Some(Value::Collection(all)) if all.kind() == demand.kind() => {
                Ok(supply(Some(all.clone()), demand))
            }
            Some(_) => Err(Fault::WrongType),
            None => Ok(supply(None, demand)),
        }
    }

    /// The version of a key in the store. A write in the view does not change it.
    pub(crate) fn version(&mut self, key: &Key) -> Result<Version, Fault> {
        self.require_exclusive()?;
        self.open(Access::Read, key)?;
        let stored = opened(&mut self.keys, key).stored.as_ref();
        let stored = stored.filter(|stored| !stored.entry.is_expired(self.now));
        Ok(stored.map_or(Version::ABSENT, |stored| stored.version))
    }

    /// Whether a key still has this version, and nothing in the view has written it.
    pub(crate) fn is_at(&mut self, key: &Key, version: Version) -> Result<bool, Fault> {
        self.require_exclusive()?;
        self.open(Access::Read, key)?;
        let opened = opened(&mut self.keys, key);
        let stored = opened.stored.as_ref().filter(|stored| !stored.entry.is_expired(self.now));
        // A clear leaves an absent key as it is.
        let is_untouched = opened.written.is_none() || stored.is_none() && !opened.is_protected;
        // The sweep is about to give a hash with an expired field a new version.
        let has_expired_field = stored.is_some_and(|stored| stored.entry.last_passed(self.now).is_some());
        Ok(is_untouched
            && !has_expired_field
            && stored.map_or(Version::ABSENT, |stored| stored.version) == version)
    }

    /// Whether an absent key may have been present after `since`, although the store has not removed it yet: its deadline
    /// is later, or the view has swapped its database.
    pub(crate) fn is_leaving(&mut self, key: &Key, since: Timestamp) -> Result<bool, Fault> {
        self.open(Access::Read, key)?;
        let is_swapped = self.stored_database(key.database()) != key.database();
        let stored = opened(&mut self.keys, key).stored.as_ref();
        Ok(is_swapped || stored.is_some_and(|stored| !stored.entry.is_expired(since)))
    }

    /// The number of keys, with those that have expired and are not removed yet.
    pub(crate) fn len(&mut self, database: Database) -> Result<u64, Fault> {
        self.permit.rights().as_role(Role::Reader).map_err(|denial| self.fail(Fault::Denied(denial)))?;
        self.locate_all(database, b"")?;
        Ok(self.space.totals[database.index()].keys - u64::from(self.space.hidden_keys[database.index()]))
    }

    /// The keys of a database that the view has written and a scan of the store does not find. They may be absent.
    pub(crate) fn created(&self, database: Database) -> impl Iterator<Item = &Key> {
        let is_new = |opened: &Opened| {
            opened.written.is_some()
                && opened.stored.as_ref().is_none_or(|stored| stored.entry.is_expired(self.store_now))
        };
        self.keys
            .iter()
            .filter(move |(key, opened)| key.database() == database && is_new(opened))
            .map(|(key, _)| key)
            .collect::<BTreeSet<_>>()
            .into_iter()
    }

    /// Answers a query about single keys as the store would, but without versions and slots.
    pub(crate) fn answer(&mut self, query: &Query) -> Result<Answer, Fault> {
        let version = Version::ABSENT;
        Ok(match query {
            Query::Get(key) => match self.get(key)? {
                None => Answer::Value(None),
                Some(entry) => {
                    let value = entry.string().cloned().unwrap_or_default();
                    let found = Found { value, version, deadline: entry.deadline, slot: Found::ELSEWHERE };
                    if entry.kind() == Kind::String {
                        Answer::Value(Some(found))
                    } else {
                        Answer::Collection(found)
                    }
                }
            },
            Query::Describe(key) => Answer::Item(self.peek(key)?.map(|entry| Item {
                key: key.clone(),
                size: entry.size() as u64,
                version,
                deadline: entry.deadline,
                value: None,
            })),
            Query::Scan { .. } => Answer::Page(Page { items: Vec::new(), cursor: None }),
            Query::Many(queries) => {
                Answer::Many(queries.iter().map(|query| self.answer(query)).collect::<Result<_, _>>()?)
            }
        })
    }

    fn read(&mut self, key: &Key) -> Result<(Option<&Entry>, &mut Collection), Fault> {
        self.open(Access::Read, key)?;
        self.note_use(key);
        Ok((opened(&mut self.keys, key).entry(self.now), &mut self.empty))
    }

    /// Counts an open key as used, and as a hit or a miss.
    pub(super) fn note_use(&mut self, key: &Key) {
        let now = self.now;
        let is_hit = self.touch(key).entry(now).is_some();
        self.lookups.count(is_hit);
    }

    /// Counts an open key as used.
    pub(super) fn touch(&mut self, key: &Key) -> &mut Opened {
        let opened = opened(&mut self.keys, key);
        if self.is_touching && !std::mem::replace(&mut opened.is_used, true) {
            self.touches.extend(opened.stored.as_ref().map(Stored::touch));
        }
        opened
    }
}
