//! Finds the prefixes with the most bytes, in bounded memory.
//!
//! This is the weighted form of the Misra-Gries summary (Misra and Gries, "Finding repeated elements", 1982). Each
//! prefix has a credit that grows with its bytes. A full table drops the prefixes with the least credit, and takes the
//! largest dropped credit from all others. So a prefix loses at most 1/[`MAX_PREFIXES`] of all bytes that were added,
//! in whatever order they come.

use std::cmp::Reverse;
use std::collections::HashMap;

/// Most prefixes in a report. The table holds twice as many, so that it is rarely trimmed.
pub(crate) const MAX_PREFIXES: usize = 1_000;

/// A number of keys, and their accounted bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Usage {
    pub(crate) keys: u64,
    pub(crate) bytes: u64,
}

impl Usage {
    pub(super) fn add(&mut self, more: Usage) {
        self.keys = self.keys.saturating_add(more.keys);
        self.bytes = self.bytes.saturating_add(more.bytes);
    }
}

#[derive(Clone, Default)]
pub(crate) struct Prefixes {
    counters: HashMap<Vec<u8>, Counter>,
    /// Whether a prefix was dropped.
    pub(crate) is_trimmed: bool,
}

#[derive(Clone, Copy, Default)]
struct Counter {
    /// The usage since the prefix last entered the table.
    usage: Usage,
    credit: u64,
}

impl Prefixes {
    pub(crate) fn add(&mut self, prefix: &[u8], usage: Usage) {
        if let Some(counter) = self.counters.get_mut(prefix) {
            counter.usage.add(usage);
            counter.credit = counter.credit.saturating_add(usage.bytes);
            return;
        }
        self.counters.insert(prefix.to_vec(), Counter { usage, credit: usage.bytes });
        if self.counters.len() >= 2 * MAX_PREFIXES {
            self.trim();
        }
    }

    /// Up to [`MAX_PREFIXES`] prefixes, those with the most bytes first.
    pub(crate) fn largest(&self) -> Vec<(&[u8], Usage)> {
        let mut all: Vec<_> =
            self.counters.iter().map(|(prefix, counter)| (prefix.as_slice(), counter.usage)).collect();
        all.sort_unstable_by_key(|(prefix, usage)| (Reverse(usage.bytes), *prefix));
        all.truncate(MAX_PREFIXES);
        all
    }

    /// Whether [`Prefixes::largest`] has every prefix with all of its keys. Otherwise it has lower bounds.
    pub(crate) fn is_exact(&self) -> bool {
        !self.is_trimmed && self.counters.len() <= MAX_PREFIXES
    }

    fn trim(&mut self) {
        let mut all: Vec<_> = self.counters.drain().collect();
        let (_, (_, dropped), _) =
            all.select_nth_unstable_by_key(MAX_PREFIXES, |(_, counter)| Reverse(counter.credit));
        let cut = dropped.credit;
        all.truncate(MAX_PREFIXES);
        all.iter_mut().for_each(|(_, counter)| counter.credit -= cut);
        self.counters.extend(all);
        self.is_trimmed = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(bytes: u64) -> Usage {
        Usage { keys: 1, bytes }
    }

    /// Goal: a prefix of many small keys is found among far more prefixes of one larger key, in a bounded table.
    #[test]
    fn a_heavy_prefix_of_small_keys_is_found() {
        let (mut prefixes, mut total) = (Prefixes::default(), 0);
        for n in 0..200_000_u64 {
            // At first only keys that are larger than the small ones add up to between two trims.
            let bytes = if n < 2_000 { 20_000 } else { 100 };
            prefixes.add(&n.to_be_bytes(), key(bytes));
            total += bytes;
            if n >= 2_000 {
                prefixes.add(b"small:", key(10));
                total += 10;
            }
            assert!(prefixes.counters.len() < 2 * MAX_PREFIXES);
        }
        let (prefix, usage) = prefixes.largest()[0];
        assert_eq!(prefix, b"small:");
        assert!((1_980_000 - total / 1_000..=1_980_000).contains(&usage.bytes), "{usage:?}");
        assert!(!prefixes.is_exact());
    }

    #[test]
    fn a_thousand_prefixes_are_exact() {
        let mut prefixes = Prefixes::default();
        (0..3_000_u64).for_each(|n| prefixes.add(&(n % 1_000).to_be_bytes(), key(7)));
        assert!(prefixes.is_exact());
        assert!(prefixes.largest().iter().all(|(_, usage)| *usage == Usage { keys: 3, bytes: 21 }));
        prefixes.add(b"one more", key(1));
        assert_eq!((prefixes.is_exact(), prefixes.largest().len()), (false, 1_000));
    }
}
