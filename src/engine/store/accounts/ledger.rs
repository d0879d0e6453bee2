//! The accounts, and the ways to find them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use super::table::{PARTS, Records};
use crate::engine::store::hash::account_hash;
use crate::model::codec::{AccountRecord, encode_account};
use crate::model::{Credential, CredentialId, Permissions, Timestamp, User, UserId, UserName};

/// Totals of the accounts: part of the replicated totals.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AccountTotals {
    /// The last id that was given to a user, a session or a token.
    pub(crate) last_id: u64,
    /// Users.
    pub users: u64,
    /// Sessions and tokens, those that have ended but are not yet removed included.
    pub credentials: u64,
    /// Sum of the hashes of all records.
    pub hash: u64,
}

/// All users, with their sessions and tokens.
#[derive(Default)]
pub struct Accounts {
    pub(super) last_id: u64,
    hash: u64,
    records: Records,
    /// The rest is derived from the records.
    pub(super) admins: u64,
    names: BTreeMap<UserName, UserId>,
    owned: BTreeSet<(UserId, CredentialId)>,
    ends: BTreeSet<(Timestamp, CredentialId)>,
    /// The sum of the hashes of each part of the records. Empty while there are none.
    pub(super) part_hashes: Vec<u64>,
}

impl Accounts {
    /// The totals.
    pub fn totals(&self) -> AccountTotals {
        AccountTotals {
            last_id: self.last_id,
            users: self.records.users.len(),
            credentials: self.records.credentials.len(),
            hash: self.hash,
        }
    }

    /// Whether there is no user. Then nobody needs to log in.
    pub fn is_empty(&self) -> bool {
        self.names.is_empty()
    }

    /// The number of admins without restrictions.
    pub(crate) fn admins(&self) -> u64 {
        self.admins
    }

    /// A user by id.
    pub fn user(&self, id: UserId) -> Option<&Arc<User>> {
        self.records.users.get(id.0)
    }

    /// A user by name.
    pub(crate) fn find_user(&self, name: &UserName) -> Option<&Arc<User>> {
        self.names.get(name).and_then(|id| self.user(*id))
    }

    /// Users in the order of their names, behind `name`.
    pub fn users_after(&self, name: Option<&UserName>) -> impl Iterator<Item = &Arc<User>> {
        let start = name.map_or(Bound::Unbounded, Bound::Excluded);
        self.names.range((start, Bound::Unbounded)).filter_map(|(_, id)| self.user(*id))
    }

    /// A session or a token, ended or not.
    pub(crate) fn credential(&self, id: CredentialId) -> Option<&Arc<Credential>> {
        self.records.credentials.get(id.0)
    }

    /// The sessions and tokens of a user, ended or not, in the order in which they were made.
    pub fn credentials_of(&self, user: UserId) -> impl Iterator<Item = &Arc<Credential>> {
        let all = (user, CredentialId(0))..=(user, CredentialId(u64::MAX));
        self.owned.range(all).filter_map(|(_, id)| self.credential(*id))
    }

    /// All records as they are now, in O(1). Later changes copy parts of them.
    pub(crate) fn records(&self) -> Records {
        self.records.clone()
    }

    /// Empty accounts that have given ids up to `last_id`. [`Accounts::put`] fills them.
    pub(crate) fn restored(last_id: u64) -> Accounts {
        Accounts { last_id, ..Accounts::default() }
    }

    /// Adds a record, or replaces the one with its id. Returns `false` and does nothing if the record does not fit: its
    /// id was never given, its user is missing, or another user has its name.
    pub(crate) fn put(&mut self, record: AccountRecord) -> bool {
        match &record {
            AccountRecord::User(user) => {
                let is_mine = self.names.get(&user.name).is_none_or(|id| *id == user.id);
                let is_renamed = self.user(user.id).is_some_and(|old| old.name != user.name);
                if !is_mine || is_renamed || !self.was_given(user.id.0) {
                    return false;
                }
            }
            AccountRecord::Credential(held) => {
                let is_moved = self.credential(held.id).is_some_and(|old| old.user != held.user);
                if is_moved || self.user(held.user).is_none() || !self.was_given(held.id.0) {
                    return false;
                }
            }
        }
        self.enter(record);
        true
    }

    fn was_given(&self, id: u64) -> bool {
        (1..=self.last_id).contains(&id)
    }

    fn enter(&mut self, record: AccountRecord) {
        self.count(&record, u64::wrapping_add);
        let before = match record {
            AccountRecord::User(user) => {
                self.names.insert(user.name.clone(), user.id);
                self.admins += u64::from(is_admin(&user));
                self.records.users.insert(user.id.0, user).map(AccountRecord::User)
            }
            AccountRecord::Credential(held) => {
                self.owned.insert((held.user, held.id));
                let before = self.records.credentials.insert(held.id.0, Arc::clone(&held));
                before.iter().filter_map(|old| old.ends_at()).for_each(|end| {
                    self.ends.remove(&(end, held.id));
                });
                self.ends.extend(held.ends_at().map(|end| (end, held.id)));
                before.map(AccountRecord::Credential)
            }
        };
        if let Some(before) = before {
            self.count(&before, u64::wrapping_sub);
            if let AccountRecord::User(user) = before {
                self.admins -= u64::from(is_admin(&user));
            }
        }
    }

    /// Removes a session or a token.
    pub(super) fn remove_credential(&mut self, id: CredentialId) -> Option<Arc<Credential>> {
        let removed = self.records.credentials.remove(id.0)?;
        self.owned.remove(&(removed.user, id));
        removed.ends_at().into_iter().for_each(|end| {
            self.ends.remove(&(end, id));
        });
        self.count(&AccountRecord::Credential(Arc::clone(&removed)), u64::wrapping_sub);
        Some(removed)
    }

    /// Removes a user, whose sessions and tokens are gone already.
    pub(super) fn remove_user(&mut self, id: UserId) {
        let Some(removed) = self.records.users.remove(id.0) else { return };
        self.names.remove(&removed.name);
        self.admins -= u64::from(is_admin(&removed));
        self.count(&AccountRecord::User(removed), u64::wrapping_sub);
    }

    /// Adds a record to the hashes, or subtracts it.
    fn count(&mut self, record: &AccountRecord, operation: fn(u64, u64) -> u64) {
        let hash = account_hash(&encode_account(record));
        self.hash = operation(self.hash, hash);
        self.part_hashes.resize(PARTS as usize, 0);
        let part = &mut self.part_hashes[(record.id() % PARTS) as usize];
        *part = operation(*part, hash);
    }

    /// When the next session or token ends.
    pub(crate) fn next_end(&self) -> Option<Timestamp> {
        self.ends.first().map(|(end, _)| *end)
    }

    /// Removes some of the sessions and tokens that have ended.
    pub(crate) fn sweep(&mut self, now: Timestamp, most: usize) {
        for _ in 0..most {
            match self.ends.first() {
                Some((end, id)) if *end <= now => self.remove_credential(*id),
                _ => return,
            };
        }
    }
}

fn is_admin(user: &User) -> bool {
    user.permissions == Permissions::ALL
}
