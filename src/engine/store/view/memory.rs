//! The memory that a view takes, and the limit on its mutations.

use super::entry::Fault;
use super::state::View;
use crate::model::limits::{MAX_RESULT_BYTES, MAX_ROUND_BYTES, MAX_STAGED_BYTES};
use crate::model::{Ceiling, Class, Command, Key, Kind, Mutation};

/// The memory of an open key, with its place in the map.
const OPENED_BYTES: usize = 400;

/// Mutations exist this many times at once: as such, encoded, and as the result of apply.
const LOG_COPIES: usize = 3;
/// The same for a long string that shares its request at first, and then its entry with the store.
const SHARED_COPIES: usize = 2;
/// The same for a long element that is encoded twice, as in the order and the index of a sorted set.
const INDEXED_COPIES: usize = 4;
/// The search for such a value looks at this many mutations.
const SEARCHED_MUTATIONS: usize = 8;

/// A string keeps the buffer of its log entry if the rest of that is below this fraction of it.
const REST_DIVISOR: usize = 64;

/// Whether the store keeps a string in the buffer of its entry. Only a staged entry has a buffer of its own.
pub(in crate::engine::store) fn fills_entry(string: &[u8], entry_bytes: usize) -> bool {
    string.len() > MAX_ROUND_BYTES && entry_bytes <= string.len() + string.len() / REST_DIVISOR
}

impl View<'_> {
    /// Counts memory that a command is about to take until it ends. It counts as work too.
    pub(crate) fn allocate(&mut self, bytes: usize) -> Result<(), Fault> {
        self.spend(bytes as u64)?;
        self.reserve(bytes)
    }

    /// As [`View::allocate`], for a command whose work has another bound.
    pub(crate) fn reserve(&mut self, bytes: usize) -> Result<(), Fault> {
        self.allocated_bytes += bytes;
        if self.brief_bytes.is_some_and(|brief| self.allocated_bytes as u64 > brief) {
            return Err(self.fail(Fault::Deferred));
        }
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
        let Some(ceiling) = self.space.ceiling else {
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
        let copies = if log_bytes > MAX_ROUND_BYTES { self.long_copies(log_bytes) } else { LOG_COPIES };
        let replicated = copies * log_bytes + self.string_bytes;
        let memory = self.keys.len() * OPENED_BYTES + self.copied_bytes + replicated + self.allocated_bytes;
        if log_bytes > MAX_STAGED_BYTES {
            Err(self.unless_deferred(Fault::TooLarge(MAX_RESULT_BYTES)))
        } else if memory as u64 > self.spare_bytes || replicated as u64 > self.peer_spare_bytes {
            Err(self.unless_deferred(Fault::NoSpareMemory))
        } else {
            Ok(())
        }
    }

    /// How often mutations of `log_bytes` exist at once, if they are little more than one long value.
    #[cold]
    fn long_copies(&self, log_bytes: usize) -> usize {
        let copies = |mutation: &Mutation| match mutation {
            Mutation::Command(Command::Set { value, .. }) if !self.is_scripted => {
                fills_entry(value, log_bytes).then_some(SHARED_COPIES)
            }
            Mutation::Edit { kind: Kind::SortedSet | Kind::Stream, edit, .. } => {
                (mutation.size() / edit.count().max(1) > MAX_ROUND_BYTES).then_some(INDEXED_COPIES)
            }
            _ => None,
        };
        self.mutations[self.mark.mutations..]
            .iter()
            .take(SEARCHED_MUTATIONS)
            .find_map(copies)
            .unwrap_or(LOG_COPIES)
    }

    /// A unit fails for its size only if it does so alone.
    pub(super) fn unless_deferred(&self, fault: Fault) -> Fault {
        if self.mark.mutations > 0 || self.overlap.is_some() { Fault::Deferred } else { fault }
    }
}
