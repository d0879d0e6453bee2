//! The memory that a view takes, and the limit on its mutations.

use super::entry::Fault;
use super::state::View;
use crate::model::Level;
use crate::model::limits::{MAX_RESULT_BYTES, MAX_ROUND_BYTES, MAX_STAGED_BYTES, MAX_TRANSACTION_BYTES};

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

    /// Judges the space of a new round as if the limit of the store were lower by `bytes`.
    pub(crate) fn lower_limit(&mut self, bytes: u64) {
        self.space.lower(bytes);
        self.stored_space.lower(bytes);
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
