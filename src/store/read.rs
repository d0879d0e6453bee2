//! Reads: they take `&self` and change nothing.

use bytes::Bytes;

use super::accounts::Rights;
use super::state::Store;
use crate::model::limits::{MAX_SCAN_BYTES, MAX_SCAN_ITEMS, MAX_SCAN_SLOTS};
use crate::model::{
    Access, Answer, Database, Demand, Denial, Found, Item, Key, Kind, Listing, Principal, Query, Role, Slot,
    StreamId, Timestamp, Version,
};
use crate::store::collection::{Stream, supply};
use crate::store::keyspace::{Record, WINDOW};

/// Asks for a page of the keys of a database.
#[derive(Clone, Debug)]
pub(crate) struct KeyScan {
    pub(crate) database: Database,
    /// 0, or the cursor of the page before.
    pub(crate) cursor: u64,
    pub(crate) limit: usize,
    pub(crate) prefix: Bytes,
    /// Whether strings come with their values.
    pub(crate) values: bool,
}

impl KeyScan {
    /// The scan that a query is, if it is one.
    pub(crate) fn from_query(query: &Query) -> Option<KeyScan> {
        let Query::Scan { cursor, limit, prefix, values } = query else { return None };
        let (cursor, limit, values) = (*cursor, *limit, *values);
        Some(KeyScan { database: Database::DEFAULT, cursor, limit, prefix: prefix.clone(), values })
    }
}

impl Store {
    /// Answers a query. A key whose deadline is at or before `now` is absent; callers pass [`Store::now`], or
    /// their estimate of cluster time where a read may be stale. Get and describe are O(1), a scan visits at
    /// most `MAX_SCAN_SLOTS` slots.
    pub fn read(&self, now: Timestamp, query: &Query) -> Answer {
        match query {
            Query::Get(key) => {
                self.lookup(now, key).map_or(Answer::Value(None), |record| found(key, &record))
            }
            Query::Describe(key) => {
                Answer::Item(self.lookup(now, key).map(|record| item(key.clone(), &record, false)))
            }
            Query::Scan { .. } => self.page(&Rights::All, now, query),
            Query::Many(queries) => {
                let mut answers = Vec::new();
                self.read_all(now, queries, &mut answers);
                Answer::Many(answers)
            }
        }
    }

    /// Answers a query as far as `principal` may read. A denied part is [`Answer::Denied`]; scans omit hidden keys.
    pub fn read_for(&self, principal: &Principal, now: Timestamp, query: &Query) -> Answer {
        if !self.serves_query(query) {
            return Answer::Denied(Denial::Misrouted);
        }
        let rights = self.accounts.rights(principal, now);
        match (rights.on_all_keys(Access::Read), &rights) {
            (Ok(()), _) => self.read(now, query),
            (Err(_), Rights::None(denial)) => Answer::Denied(*denial),
            (Err(_), _) => self.read_some(&rights, now, query),
        }
    }

    fn read_some(&self, rights: &Rights<'_>, now: Timestamp, query: &Query) -> Answer {
        match query {
            Query::Get(_) | Query::Describe(_) => match rights.on_query(query) {
                Ok(()) => self.read(now, query),
                Err(denial) => Answer::Denied(denial),
            },
            Query::Scan { .. } => self.page(rights, now, query),
            Query::Many(queries) => {
                Answer::Many(queries.iter().map(|query| self.read_some(rights, now, query)).collect())
            }
        }
    }

    /// Answers several queries, as [`Store::read`] does for one, and faster than one by one.
    pub fn read_all(&self, now: Timestamp, queries: &[Query], answers: &mut Vec<Answer>) {
        answers.reserve(queries.len());
        for window in queries.chunks(WINDOW) {
            if let [Query::Get(first) | Query::Describe(first), _, ..] = window
                && let Some(keyspace) = self.databases.get(first.database())
            {
                keyspace.warm_for_read(window.iter().filter_map(|query| match query {
                    Query::Get(key) | Query::Describe(key) => Some(key.as_bytes()),
                    Query::Scan { .. } | Query::Many(_) => None,
                }));
            }
            answers.extend(window.iter().map(|query| self.read(now, query)));
        }
    }

    fn lookup(&self, now: Timestamp, key: &Key) -> Option<Record<'_>> {
        self.databases.record(key).filter(|record| !record.is_expired(now))
    }

    /// The number of elements that a key has for a blocked client.
    pub(crate) fn supply(&self, key: &Key, demand: &Demand) -> usize {
        let record = self.lookup(self.now, key).filter(|record| record.kind() == demand.kind());
        supply(record.and_then(|record| record.collection()), demand)
    }

    /// The last id of a stream; `0-0` for any other key.
    pub(crate) fn last_id(&self, key: &Key) -> StreamId {
        let record = self.lookup(self.now, key).filter(|record| record.kind() == Kind::Stream);
        record
            .and_then(|record| record.collection())
            .map_or(StreamId::MIN, |all| Stream::new(all).header().last_id)
    }

    /// A page of the keys that `principal` may read.
    pub(crate) fn list(
        &self,
        principal: &Principal,
        now: Timestamp,
        scan: &KeyScan,
    ) -> Result<Listing, Denial> {
        let rights = self.accounts.rights(principal, now);
        rights.as_role(Role::Reader)?;
        Ok(self.scan(&rights, now, scan))
    }

    fn page(&self, rights: &Rights<'_>, now: Timestamp, query: &Query) -> Answer {
        Answer::Page(
            KeyScan::from_query(query).map(|scan| self.scan(rights, now, &scan)).unwrap_or_default().into(),
        )
    }

    /// A cursor is the next slot. An entry keeps its slot for life, so one that is present during the whole
    /// scan comes out exactly once, whatever is written meanwhile and whichever node answers the pages.
    fn scan(&self, rights: &Rights<'_>, now: Timestamp, scan: &KeyScan) -> Listing {
        let KeyScan { database, cursor, limit, ref prefix, values } = *scan;
        let Some(keyspace) = self.databases.get(database) else { return Listing::default() };
        let may_see = |key: &[u8]| rights.on_key(Access::Read, key).is_ok() && self.owns(database, key);
        let slots = &keyspace.slots;
        let end = slots.end();
        let mut at = u32::try_from(cursor).unwrap_or(u32::MAX).min(end);
        let stop = at.saturating_add(MAX_SCAN_SLOTS as u32).min(end);
        let limit = limit.clamp(1, MAX_SCAN_ITEMS);
        let (mut items, mut bytes) = (Vec::new(), 0);
        while at < stop && items.len() < limit && bytes < MAX_SCAN_BYTES {
            let record = slots.get(Slot(at)).map(|address| keyspace.records.at(address));
            let wanted = record.filter(|record| {
                record.key().starts_with(prefix) && !record.is_expired(now) && may_see(record.key())
            });
            if let Some(record) = wanted {
                let key = Key::new(Bytes::copy_from_slice(record.key())).expect("stored keys were checked");
                let item = item(key.in_database(database), &record, values);
                bytes += record.key().len() + item.value.as_ref().map_or(0, Bytes::len);
                items.push((item, record.kind()));
            }
            at += 1;
        }
        let passed_percent = (100 * u64::from(at) / u64::from(end.max(1))) as u8;
        Listing { items, cursor: (at < end).then_some(u64::from(at)), passed_percent }
    }
}

#[inline]
fn found(key: &Key, record: &Record<'_>) -> Answer {
    let (version, deadline, slot) =
        (Version(record.version()), record.deadline(), key.database().slot(record.slot()));
    match record.kind() {
        Kind::String => Answer::Value(Some(Found { value: record.string(), version, deadline, slot })),
        _ => Answer::Collection(Found { value: Bytes::new(), version, deadline, slot }),
    }
}

fn item(key: Key, record: &Record<'_>, with_value: bool) -> Item {
    Item {
        key,
        size: record.size() as u64,
        version: Version(record.version()),
        deadline: record.deadline(),
        value: (with_value && record.kind() == Kind::String).then(|| record.string()),
    }
}
