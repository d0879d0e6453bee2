//! The LRU order: doubly linked lists threaded through the records.
//!
//! ```text
//! head (most recent) <-> ... <-> cursor <-> ... <-> tail (least recent)
//! ```
//!
//! One list holds the entries with a deadline, the other those without; recency merges them. The cursor is the position
//! of a transaction's search for victims. The transaction protects all entries behind it, so the search never visits an
//! entry twice.

use super::cells::Address;
use super::record::{Record, Records};

/// One list.
#[derive(Clone, Copy, Default)]
pub(crate) struct List {
    head: Address,
    tail: Address,
    cursor: Address,
}

impl List {
    /// Begins a search for victims at the tail.
    pub(crate) fn rewind(&mut self) {
        self.cursor = self.tail;
    }

    /// Where the search stands; [`Address::NONE`] past the head.
    pub(crate) fn cursor(&self) -> Address {
        self.cursor
    }

    /// Moves the search past the entry at the cursor.
    pub(crate) fn skip(&mut self, records: &Records) {
        self.cursor = records.at(self.cursor).previous();
    }

    /// Shows the `most` recent entries, the least recent of them first.
    pub(crate) fn visit_recent(&self, records: &Records, most: usize, visit: &mut dyn FnMut(&Record<'_>)) {
        let mut addresses = Vec::new();
        let mut at = self.head;
        while let Some(address) = at.some()
            && addresses.len() < most
        {
            addresses.push(address);
            at = records.at(address).next();
        }
        addresses.into_iter().rev().for_each(|address| visit(&records.at(address)));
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
