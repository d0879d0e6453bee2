//! Reads: they take `&self` and change nothing.

use bytes::Bytes;

use super::accounts::Rights;
use super::sight::{KeyScan, Sight, item};
use super::state::Store;
use crate::engine::store::collection::{Stream, supply};
use crate::engine::store::keyspace::{Record, WINDOW};
use crate::model::{
    Access, Answer, Database, Demand, Denial, Found, Key, Kind, Listing, Principal, Query, StreamId,
    Timestamp, Version,
};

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

    pub(super) fn lookup(&self, now: Timestamp, key: &Key) -> Option<Record<'_>> {
        self.databases.record(key).filter(|record| !record.is_expired(now))
    }

    /// The accounted bytes of the value of a key, even if it has expired.
    pub(crate) fn size_of(&self, database: Database, key: &[u8]) -> usize {
        let Some(keyspace) = self.databases.get(database) else { return 0 };
        keyspace.find(keyspace.index.hash(key), key).map_or(0, |address| keyspace.records.at(address).size())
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
        Ok(self.sight(principal, now, scan.database)?.scan(scan))
    }

    fn page(&self, rights: &Rights<'_>, now: Timestamp, query: &Query) -> Answer {
        let sight = Sight { store: self, rights: *rights, now, database: Database::DEFAULT };
        Answer::Page(KeyScan::from_query(query).map(|scan| sight.scan(&scan)).unwrap_or_default().into())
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
