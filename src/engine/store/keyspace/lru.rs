//! The LRU order: doubly linked lists threaded through the records.
//!
//! ```text
//! head (most recent) <-> ... <-> cursor <-> ... <-> tail (least recent)
//! ```
//!
//! Each class and number of uses has one list for the entries with a deadline, and one for those without; recency merges
//! them. The cursor is the position of a transaction's search for victims. The transaction protects all entries behind it, so the
//! search never visits an entry twice.

use std::iter::successors;

use super::cells::Address;
use super::record::{Record, Records};
use crate::model::{Class, Recency};

/// All lists of a keyspace.
#[derive(Default)]
pub(crate) struct Lists([[[List; Recency::MAX_USES as usize + 1]; 2]; Class::ALL.len()]);

impl Lists {
    /// The list of an entry.
    pub(crate) fn of(&mut self, record: &Record<'_>) -> &mut List {
        &mut self.0[record.class() as usize][usize::from(record.has_deadline())][record.uses() as usize]
    }

    /// Begins a search for victims.
    pub(crate) fn rewind(&mut self, class: Class) {
        self.0[class as usize].as_flattened_mut().iter_mut().for_each(|list| list.cursor = list.tail);
    }

    /// The entries at which the search stands: in the lists of those with a deadline, or in all.
    pub(crate) fn cursors(&self, class: Class, is_volatile_only: bool) -> impl Iterator<Item = Address> {
        self.0[class as usize][usize::from(is_volatile_only)..]
            .as_flattened()
            .iter()
            .filter_map(|list| list.cursor.some())
    }

    /// The entries that are older than `record`, and have no higher class and no more uses.
    pub(crate) fn staler<'a>(
        &'a self,
        records: &'a Records,
        record: Record<'a>,
        is_volatile_only: bool,
    ) -> impl Iterator<Item = Address> {
        let groups = self.0[..=record.class() as usize]
            .iter()
            .flat_map(move |class| &class[usize::from(is_volatile_only)..]);
        groups.flat_map(move |lists| &lists[..=record.uses() as usize]).flat_map(move |list| {
            successors(list.tail.some(), |last| records.at(*last).previous().some())
                .take_while(move |address| records.at(*address).position() < record.position())
        })
    }

    /// The `most` recent entries with a deadline, or without one. The least recent of them comes first.
    pub(crate) fn recent<'a>(
        &self,
        records: &'a Records,
        has_deadline: bool,
        most: usize,
    ) -> Vec<Record<'a>> {
        let record = |address: Address| address.some().map(|address| records.at(address));
        let lists = self.0.iter().flat_map(|class| &class[usize::from(has_deadline)]);
        let mut recent: Vec<_> = lists
            .flat_map(|list| successors(record(list.head), |last| record(last.next())).take(most))
            .collect();
        recent.sort_by_key(Record::position);
        recent.split_off(recent.len().saturating_sub(most))
    }
}

/// One list.
#[derive(Clone, Copy, Default)]
pub(crate) struct List {
    head: Address,
    tail: Address,
    cursor: Address,
}

impl List {
    /// Moves the search past the entry at the cursor.
    pub(crate) fn skip(&mut self, records: &Records) {
        self.cursor = records.at(self.cursor).previous();
    }

    /// Makes an entry the most recent one.
    pub(crate) fn push(&mut self, records: &mut Records, address: Address) {
        let second = std::mem::replace(&mut self.head, address);
        records.set_previous(address, Address::NONE);
        records.set_next(address, second);
        match second.some() {
            Some(second) => records.set_previous(second, address),
            None => self.tail = address,
        }
    }

    /// Keeps the place of an entry whose record has moved.
    pub(super) fn moved(&mut self, records: &mut Records, old: Address, new: Address) {
        for end in [&mut self.head, &mut self.tail, &mut self.cursor] {
            if *end == old {
                *end = new;
            }
        }
        if let Some(previous) = records.at(new).previous().some() {
            records.set_next(previous, new);
        }
        if let Some(next) = records.at(new).next().some() {
            records.set_previous(next, new);
        }
    }

    /// Takes an entry out.
    pub(super) fn unlink(&mut self, records: &mut Records, address: Address) {
        let record = records.at(address);
        let (previous, next) = (record.previous(), record.next());
        if self.cursor == address {
            self.cursor = previous;
        }
        match previous.some() {
            Some(previous) => records.set_next(previous, next),
            None => self.head = next,
        }
        match next.some() {
            Some(next) => records.set_previous(next, previous),
            None => self.tail = previous,
        }
    }
}
