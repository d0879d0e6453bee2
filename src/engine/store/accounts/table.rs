//! Accounts by id, with copies that cost next to nothing.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::model::codec::AccountRecord;
use crate::model::{Credential, User};

/// Parts of a table. After a copy, the first change of a part copies that part only.
pub(super) const PARTS: u64 = 64;

/// Things by their ids. Ids are given one after the other, so the parts are of about one size.
pub(super) struct Table<T> {
    parts: Vec<Arc<BTreeMap<u64, Arc<T>>>>,
    len: u64,
}

impl<T> Clone for Table<T> {
    fn clone(&self) -> Table<T> {
        Table { parts: self.parts.clone(), len: self.len }
    }
}

impl<T> Default for Table<T> {
    fn default() -> Table<T> {
        Table { parts: (0..PARTS).map(|_| Arc::default()).collect(), len: 0 }
    }
}

impl<T> Table<T> {
    pub(super) fn len(&self) -> u64 {
        self.len
    }

    pub(super) fn get(&self, id: u64) -> Option<&Arc<T>> {
        self.parts[(id % PARTS) as usize].get(&id)
    }

    /// Inserts an item, and returns the old one.
    pub(super) fn insert(&mut self, id: u64, thing: Arc<T>) -> Option<Arc<T>> {
        let before = Arc::make_mut(&mut self.parts[(id % PARTS) as usize]).insert(id, thing);
        self.len += u64::from(before.is_none());
        before
    }

    pub(super) fn remove(&mut self, id: u64) -> Option<Arc<T>> {
        let removed = Arc::make_mut(&mut self.parts[(id % PARTS) as usize]).remove(&id);
        self.len -= u64::from(removed.is_some());
        removed
    }

    fn iter(&self) -> impl Iterator<Item = &Arc<T>> {
        self.parts.iter().flat_map(|part| part.values())
    }
}

/// All account records as of one moment.
#[derive(Clone, Default)]
pub(crate) struct Records {
    pub(super) users: Table<User>,
    pub(super) credentials: Table<Credential>,
}

impl Records {
    /// The records whose ids leave this remainder when divided by [`PARTS`].
    pub(crate) fn part(&self, part: usize) -> impl Iterator<Item = AccountRecord> {
        let users = self.users.parts.get(part).into_iter().flat_map(|part| part.values()).cloned();
        let credentials =
            self.credentials.parts.get(part).into_iter().flat_map(|part| part.values()).cloned();
        users.map(AccountRecord::User).chain(credentials.map(AccountRecord::Credential))
    }

    /// Each record, users first, in an order that is the same on all replicas.
    pub(crate) fn iter(&self) -> impl Iterator<Item = AccountRecord> {
        let users = self.users.iter().map(|user| AccountRecord::User(Arc::clone(user)));
        users.chain(self.credentials.iter().map(|held| AccountRecord::Credential(Arc::clone(held))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a copy stays as it was when its table changes.
    #[test]
    fn a_copy_does_not_change_with_its_table() {
        let mut table = Table::default();
        for id in 1..200 {
            table.insert(id, Arc::new(id));
        }
        let copy = table.clone();
        table.remove(7);
        table.insert(8, Arc::new(0));
        table.insert(500, Arc::new(500));
        assert_eq!((table.len(), copy.len()), (199, 199));
        assert_eq!((copy.get(7), copy.get(8), copy.get(500)), (Some(&Arc::new(7)), Some(&Arc::new(8)), None));
        assert_eq!((table.get(7), table.get(8)), (None, Some(&Arc::new(0))));
        assert_eq!(copy.iter().count(), 199);
    }
}
