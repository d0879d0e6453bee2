//! [`Authors`]: the names behind the principals that have removed keys. A name outlives its user and its token.

use std::collections::{BTreeMap, HashMap};
use std::num::NonZeroU32;
use std::sync::Arc;

use crate::engine::store::Accounts;
use crate::model::Principal;

/// Beyond this, the oldest name is forgotten.
pub(super) const MAX_NAMES: usize = 4_096;

#[derive(Default)]
pub(super) struct Authors {
    /// Numbers are not used again. A name from before the start has no principal.
    names: BTreeMap<NonZeroU32, (Arc<str>, Option<Principal>)>,
    numbers: HashMap<Principal, NonZeroU32>,
}

impl Authors {
    pub(super) fn of_names(names: impl IntoIterator<Item = (NonZeroU32, Arc<str>)>) -> Authors {
        let names = names.into_iter().map(|(number, name)| (number, (name, None))).collect();
        Authors { names, numbers: HashMap::new() }
    }

    pub(super) fn names(&self) -> impl Iterator<Item = (NonZeroU32, Arc<str>)> {
        self.names.iter().map(|(number, (name, _))| (*number, Arc::clone(name)))
    }

    pub(super) fn name(&self, number: NonZeroU32) -> Option<Arc<str>> {
        self.names.get(&number).map(|(name, _)| Arc::clone(name))
    }

    pub(super) fn number(&self, principal: &Principal) -> Option<NonZeroU32> {
        self.numbers.get(principal).copied()
    }

    /// The number of a principal, which is added if it is new. `None` if it has no name.
    pub(super) fn enter(&mut self, principal: Principal, accounts: &Accounts) -> Option<NonZeroU32> {
        if principal == Principal::Anonymous {
            return None;
        }
        self.number(&principal).or_else(|| self.add(principal, accounts.describe(&principal)?.into()))
    }

    pub(super) fn add(&mut self, principal: Principal, name: Arc<str>) -> Option<NonZeroU32> {
        let number =
            self.names.last_key_value().map_or(Some(NonZeroU32::MIN), |(last, _)| last.checked_add(1))?;
        if self.names.len() >= MAX_NAMES
            && let Some((_, (_, Some(oldest)))) = self.names.pop_first()
        {
            self.numbers.remove(&oldest);
        }
        self.names.insert(number, (name, Some(principal)));
        self.numbers.insert(principal, number);
        Some(number)
    }
}
