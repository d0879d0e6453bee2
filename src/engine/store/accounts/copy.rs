//! Copies the accounts of shard 0 to another shard. The two compare the hashes of parts of their records, so a change
//! costs one part and not all accounts.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::ledger::Accounts;
use super::table::{PARTS, Records};
use crate::model::{AccountRecord, AccountsCopy, CredentialId, UserId};

impl Accounts {
    /// The hash of each part of the records.
    pub(crate) fn part_hashes(&self) -> Vec<u64> {
        if self.part_hashes.is_empty() { vec![0; PARTS as usize] } else { self.part_hashes.clone() }
    }

    pub(crate) fn copy(&mut self, copy: &AccountsCopy) {
        self.last_id = self.last_id.max(copy.last_id);
        for id in &copy.removed {
            self.remove_credential(CredentialId(*id));
            self.revoke(UserId(*id), |_| true);
            self.remove_user(UserId(*id));
        }
        // A record that does not fit still differs afterwards, so the next copy has it again.
        copy.users.iter().for_each(|user| _ = self.put(AccountRecord::User(Arc::clone(user))));
        copy.credentials.iter().for_each(|held| _ = self.put(AccountRecord::Credential(Arc::clone(held))));
    }
}

impl Records {
    /// The ids to remove and the records to put, users first, so that these `parts` hold exactly `wanted`.
    pub(crate) fn differences(
        &self,
        parts: &[usize],
        wanted: Vec<AccountRecord>,
    ) -> (Vec<u64>, Vec<AccountRecord>) {
        let present = parts.iter().flat_map(|part| self.part(*part));
        let mut present: BTreeMap<_, _> = present.map(|record| (record.id(), record)).collect();
        let (mut removed, mut records) = (Vec::new(), Vec::new());
        for record in wanted {
            match present.remove(&record.id()) {
                Some(old) if old == record => continue,
                Some(old) if !is_same_account(&old, &record) => removed.push(old.id()),
                _ => {}
            }
            records.push(record);
        }
        removed.extend(present.into_keys());
        records.sort_by_key(|record| matches!(record, AccountRecord::Credential(_)));
        (removed, records)
    }
}

/// A cluster may have used an id for an account of its own before it became a shard.
fn is_same_account(old: &AccountRecord, new: &AccountRecord) -> bool {
    match (old, new) {
        (AccountRecord::User(old), AccountRecord::User(new)) => old.name == new.name,
        (AccountRecord::Credential(old), AccountRecord::Credential(new)) => old.user == new.user,
        _ => false,
    }
}
