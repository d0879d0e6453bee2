//! [`Sight`]: the keys of one database that a principal may read.

use std::ops::Range;

use bytes::Bytes;

use super::accounts::Rights;
use super::state::Store;
use crate::engine::store::keyspace::Record;
use crate::model::limits::{MAX_SCAN_BYTES, MAX_SCAN_ITEMS, MAX_SCAN_SLOTS};
use crate::model::{
    Access, Database, Denial, EvictionRules, Item, Key, Kind, Listing, Principal, Query, Role, Timestamp,
    Version, glob,
};

/// A longer key is not searched for an infix, because the search holds the lock of the store.
const MAX_SEARCHED_BYTES: usize = 128;

/// Asks for a page of the keys of a database.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeyScan {
    pub(crate) database: Database,
    /// 0, or the cursor of the page before.
    pub(crate) cursor: u64,
    pub(crate) limit: usize,
    pub(crate) prefix: Bytes,
    /// The page may leave out the keys without this text. That of another shard does not.
    pub(crate) infix: Bytes,
    /// Whether strings come with their values.
    pub(crate) values: bool,
}

impl KeyScan {
    /// A scan that finds at least the keys that match a pattern.
    pub(crate) fn of_pattern(database: Database, cursor: u64, limit: usize, pattern: &[u8]) -> KeyScan {
        let [prefix, infix] = [glob::prefix(pattern), glob::infix(pattern)].map(Bytes::copy_from_slice);
        KeyScan { database, cursor, limit, prefix, infix, values: false }
    }

    /// The scan that a query is, if it is one.
    pub(crate) fn from_query(query: &Query) -> Option<KeyScan> {
        let Query::Scan { cursor, limit, prefix, values } = query else { return None };
        let (cursor, limit, values) = (*cursor, *limit, *values);
        Some(KeyScan {
            database: Database::DEFAULT,
            cursor,
            limit,
            prefix: prefix.clone(),
            values,
            infix: Bytes::new(),
        })
    }
}

/// A key whose deadline is at or before `now` is absent.
pub(crate) struct Sight<'a> {
    pub(super) store: &'a Store,
    pub(super) rights: Rights<'a>,
    pub(super) now: Timestamp,
    pub(super) database: Database,
}

impl Store {
    pub(crate) fn sight(
        &self,
        principal: &Principal,
        now: Timestamp,
        database: Database,
    ) -> Result<Sight<'_>, Denial> {
        let rights = self.accounts.rights(principal, now);
        rights.as_role(Role::Reader)?;
        Ok(Sight { store: self, rights, now, database })
    }
}

impl Sight<'_> {
    /// Whether the key, if there is one, is readable and belongs to this shard.
    pub(crate) fn sees(&self, key: &[u8]) -> bool {
        self.rights.on_key(Access::Read, key).is_ok() && self.store.owns(self.database, key)
    }

    pub(crate) fn find(&self, key: Bytes, with_value: bool) -> Option<(Item, Kind)> {
        let key = Key::new(key).ok().filter(|key| self.sees(key.as_bytes()))?.in_database(self.database);
        let record = self.store.lookup(self.now, &key)?;
        Some((item(key, &record, with_value), record.kind()))
    }

    /// The prefix of the eviction rule that applies to `prefix`, and all rules. `None` if some keys with `prefix` are
    /// unprotected or hidden.
    pub(crate) fn protected_prefix(&self, prefix: &[u8]) -> Option<(Bytes, EvictionRules)> {
        self.rights.on_prefix(Access::Read, prefix).ok()?;
        let rules = self.store.registry().eviction_rules();
        Some((rules.protected_prefix(self.database, prefix)?, rules.clone()))
    }

    /// A cursor is the next slot. An entry keeps its slot for life, so one that is present during the whole
    /// scan comes out exactly once, whatever is written meanwhile and whichever node answers the pages.
    pub(super) fn scan(&self, scan: &KeyScan) -> Listing {
        let (slots, end) = self.next_slots(scan.cursor);
        let limit = scan.limit.clamp(1, MAX_SCAN_ITEMS);
        let (mut items, mut bytes, mut next) = (Vec::new(), 0, slots.end);
        for (at, record) in self.records(slots, &scan.prefix, &scan.infix) {
            let key = Key::new(Bytes::copy_from_slice(record.key())).expect("stored keys were checked");
            let item = item(key.in_database(self.database), &record, scan.values);
            bytes += item.bytes();
            items.push((item, record.kind()));
            if items.len() >= limit || bytes >= MAX_SCAN_BYTES {
                next = at + 1;
                break;
            }
        }
        let passed_percent = (100 * u64::from(next) / u64::from(end.max(1))) as u8;
        Listing { items, cursor: (next < end).then_some(u64::from(next)), passed_percent }
    }

    /// As [`Sight::scan`] without a limit, and without copies.
    pub(crate) fn visit_keys(&self, cursor: u64, prefix: &[u8], mut visit: impl FnMut(&[u8])) -> Option<u64> {
        let (slots, end) = self.next_slots(cursor);
        let next = slots.end;
        self.records(slots, prefix, b"").for_each(|(_, record)| visit(record.key()));
        (next < end).then_some(u64::from(next))
    }

    /// The slots that one hold visits, and the end of all slots.
    fn next_slots(&self, cursor: u64) -> (Range<u32>, u32) {
        let end = self.store.databases.get(self.database).map_or(0, |keyspace| keyspace.slots.end());
        let start = u32::try_from(cursor).unwrap_or(u32::MAX).min(end);
        (start..start.saturating_add(MAX_SCAN_SLOTS as u32).min(end), end)
    }

    fn records(
        &self,
        slots: Range<u32>,
        prefix: &[u8],
        infix: &[u8],
    ) -> impl Iterator<Item = (u32, Record<'_>)> {
        let keyspace = self.store.databases.get(self.database);
        keyspace.into_iter().flat_map(move |keyspace| keyspace.in_slots(slots.clone())).filter(
            move |(_, record)| {
                let key = record.key();
                begins_with(key, prefix)
                    && may_contain(key, infix)
                    && !record.is_expired(self.now)
                    && self.sees(key)
            },
        )
    }
}

/// Most keys differ in an early byte, and a call of `memcmp` would take longer than all other work on them.
fn begins_with(text: &[u8], prefix: &[u8]) -> bool {
    text.len() >= prefix.len() && text.iter().zip(prefix).all(|(one, other)| one == other)
}

fn may_contain(key: &[u8], infix: &[u8]) -> bool {
    infix.is_empty()
        || key.len() > MAX_SEARCHED_BYTES
        || key.windows(infix.len()).any(|part| begins_with(part, infix))
}

pub(super) fn item(key: Key, record: &Record<'_>, with_value: bool) -> Item {
    Item {
        key,
        size: record.size() as u64,
        version: Version(record.version()),
        deadline: record.deadline(),
        value: (with_value && record.kind() == Kind::String).then(|| record.string()),
    }
}
