//! [`Footprint`]: the part of the store that a log entry can change.

use std::collections::BTreeSet;

use bytes::Bytes;

use crate::engine::store::collection::{DEADLINES_COST, element_cost};
use crate::engine::store::keyspace::Totals;
use crate::engine::store::level::cost;
use crate::engine::store::pops::cost_of_pop;
use crate::model::{
    Command, Edit, Elements, Key, Kind, Mutation, Patch, RegistryChange, Slot, Timestamp, codec,
};

/// The length of the longest integer.
const INTEGER_BYTES: usize = 20;

#[derive(Default)]
pub(crate) struct Footprint {
    /// The keys that the entry names.
    pub(super) keys: BTreeSet<Key>,
    /// Other keys expire at this time.
    pub(crate) at: Timestamp,
    /// Other keys may be evicted for this much.
    pub(super) growth: Totals,
    /// The entries that it moves in the order of eviction.
    pub(super) touched: BTreeSet<Slot>,
    /// Those of its round.
    pub(super) mutations: Vec<Mutation>,
    /// Whether it adds a held pop.
    pub(crate) holds_pop: bool,
}

impl Footprint {
    /// A larger entry is not worth decoding.
    pub(crate) const MAX_ENTRY_BYTES: usize = 64 << 10;

    /// An upper bound for the accounted bytes that the entry adds.
    pub(crate) fn added_bytes(&self) -> u64 {
        self.growth.bytes
    }

    /// `None` if the entry may change anything.
    pub(crate) fn of(bytes: &Bytes) -> Option<Footprint> {
        if bytes.len() > Footprint::MAX_ENTRY_BYTES {
            return None;
        }
        let (entry, round) = codec::decode_any(bytes).ok()?;
        let touched = entry.touches.iter().map(|touch| touch.slot).collect();
        let mut footprint = Footprint { at: entry.at, touched, ..Footprint::default() };
        for transaction in &entry.transactions {
            // A transaction protects the keys of its checks from eviction.
            footprint.keys.extend(transaction.checks.iter().map(|check| check.key.clone()));
            transaction.commands.iter().try_for_each(|command| footprint.add_command(command))?;
        }
        let mutations = round.map(|round| round.mutations).unwrap_or_default();
        mutations.iter().try_for_each(|mutation| footprint.add_mutation(mutation))?;
        Some(Footprint { mutations, ..footprint })
    }

    fn add_command(&mut self, command: &Command) -> Option<()> {
        match command {
            Command::Set { key, value, .. } => self.add(key, value.len()),
            _ => self.add(command.key()?, INTEGER_BYTES),
        }
        Some(())
    }

    fn add_mutation(&mut self, mutation: &Mutation) -> Option<()> {
        match mutation {
            Mutation::Command(command) => self.add_command(command)?,
            Mutation::Splice { key, patches } => self.add(key, patches.iter().map(Patch::end).max()?),
            Mutation::Edit { key, edit: Edit::Expire(fields), .. } => {
                self.add(key, DEADLINES_COST as usize + size(Kind::SortedSet, fields))
            }
            Mutation::Edit { key, kind, edit } => {
                self.add(key, edit.elements().map_or(0, |all| size(*kind, all)))
            }
            Mutation::Store { key, kind, elements } => self.add(key, size(*kind, elements)),
            Mutation::Move { .. } => mutation.keys().for_each(|key| self.add(key, 0)),
            Mutation::Registry(RegistryChange::HoldPop(pop)) => {
                self.growth.bytes += cost_of_pop(pop);
                self.holds_pop = true;
            }
            Mutation::Registry(RegistryChange::SettlePops(receipts)) if receipts.returned.is_empty() => {}
            Mutation::Registry(RegistryChange::ForgetPops(_)) | Mutation::Signal(_) => {}
            Mutation::Evict(_) => return None,
            // The entry does not tell the size of a copy.
            Mutation::Copy { .. } | Mutation::Clear(_) | Mutation::Swap(_) | Mutation::Registry(_) => {
                return None;
            }
        }
        Some(())
    }

    /// Adds a key whose value grows by at most `bytes`.
    fn add(&mut self, key: &Key, bytes: usize) {
        self.growth.add(cost(key.as_bytes().len(), bytes));
        self.keys.insert(key.clone());
    }
}

/// The accounted bytes of elements.
fn size(kind: Kind, elements: &Elements) -> usize {
    elements.iter().map(|pair| element_cost(kind, pair) as usize).sum()
}
