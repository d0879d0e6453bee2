//! The memory that a view takes, and the limit on its mutations.

use super::entry::Fault;
use super::state::View;
use crate::model::limits::{MAX_RESULT_BYTES, MAX_ROUND_BYTES, MAX_STAGED_BYTES, MAX_TRANSACTION_BYTES};
use crate::model::{Ceiling, Class, Key, Level, Mutation};

/// The memory of an open key, with its place in the map.
const OPENED_BYTES: usize = 400;

/// Mutations exist this many times at once: as such, encoded, and as the result of apply.
const LOG_COPIES: usize = 3;

impl View<'_> {
    /// Counts memory that a command is about to take until it ends. It counts as work too.
    pub(crate) fn allocate(&mut self, bytes: usize) -> Result<(), Fault> {
        self.spend(bytes as u64)?;
        self.reserve(bytes)
    }

    /// As [`View::allocate`], for a command whose work has another bound.
    pub(crate) fn reserve(&mut self, bytes: usize) -> Result<(), Fault> {
        self.allocated_bytes += bytes;
        self.check_growth(0).map_err(|fault| self.fail(fault))
    }

    /// Counts bytes of strings that the view or apply is about to build, and that no mutation holds.
    pub(super) fn reserve_string(&mut self, bytes: usize) -> Result<(), Fault> {
        self.string_bytes += bytes;
        self.check_growth(0).map_err(|fault| self.fail(fault))
    }

    /// Judges the space of a new round by a ceiling below `max_bytes`, the limit of the store.
    pub(crate) fn lower_limit(&mut self, max_bytes: u64, ceiling: Ceiling) {
        self.space.lower(max_bytes, ceiling);
        self.stored_space.lower(max_bytes, ceiling);
    }

    /// Whether the ceiling lets the finished unit grow the store.
    pub(super) fn fits_below_ceiling(&self) -> bool {
        let Some(ceiling) = self.space.ceiling.filter(|_| self.level >= Level::LAST_RESORT) else {
            return true;
        };
        let mut keys = self.mutations[self.mark.mutations..].iter().flat_map(Mutation::keys);
        !self.space.displaces_last_keys()
            || ceiling.lets_last_keys_go() && !keys.any(|key| self.is_normal(key))
    }

    /// Whether an open key is present, and gets the class `normal`.
    fn is_normal(&self, key: &Key) -> bool {
        let entry = self.keys.get(key).and_then(|opened| opened.entry(self.now));
        entry.zip(self.registry.as_ref()).is_some_and(|(entry, registry)| {
            let rules = registry.eviction_rules();
            rules.class(key.database(), key.as_bytes(), entry.kind(), entry.deadline.is_some())
                == Class::Normal
        })
    }

    /// Aborts a unit that has used up the spare memory outside the view.
    pub(crate) fn fail_for_memory(&mut self) -> Fault {
        self.fail(self.unless_deferred(Fault::NoSpareMemory))
    }

    /// Notes that a command has ended, so that its memory is free.
    pub(crate) fn end_command(&mut self) {
        self.allocated_bytes = 0;
    }

    /// Checks the view with this many more bytes of mutations.
    pub(super) fn check_growth(&self, bytes: usize) -> Result<(), Fault> {
        let log_bytes = self.log_bytes + bytes;
        let (max_log_bytes, stated_bytes) = match self.level >= Level::TAGS {
            true => (MAX_STAGED_BYTES, MAX_RESULT_BYTES),
            false => (MAX_ROUND_BYTES, MAX_TRANSACTION_BYTES),
        };
        let memory = self.keys.len() * OPENED_BYTES
            + LOG_COPIES * log_bytes
            + self.string_bytes
            + self.allocated_bytes;
        if log_bytes > max_log_bytes {
            Err(self.unless_deferred(Fault::TooLarge(stated_bytes)))
        } else if memory as u64 > self.spare_bytes {
            Err(self.unless_deferred(Fault::NoSpareMemory))
        } else {
            Ok(())
        }
    }

    /// A unit fails for its size only if it does so alone.
    pub(super) fn unless_deferred(&self, fault: Fault) -> Fault {
        if self.mark.mutations > 0 || self.overlap.is_some() { Fault::Deferred } else { fault }
    }
}
