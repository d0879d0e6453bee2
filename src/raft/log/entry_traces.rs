//! Trace spans of the newest entries, by index.
//!
//! An entry in the log holds no trace context, so traces change neither the disk nor the store. The spans are
//! noted here for the tasks that handle the same entry a little later.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

use crate::platform::telemetry::trace::Context;

/// Number of entries that are remembered. A trace of an older entry lacks its later parts.
const MAX_TRACED_ENTRIES: usize = 256;

/// The spans of entries, by index.
#[derive(Default)]
pub(crate) struct EntryTraces {
    /// Indexes ascend.
    known: Mutex<VecDeque<(u64, Context)>>,
    /// Whether any entry was ever noted. Most nodes trace nothing.
    any: AtomicBool,
}

impl EntryTraces {
    /// Notes the span of the entry that will be at `index`.
    pub(crate) fn note(&self, index: u64, context: Context) {
        self.any.store(true, Ordering::Relaxed);
        let mut known = self.known.lock();
        // A former entry at this index was truncated.
        while known.back().is_some_and(|(at, _)| *at >= index) {
            known.pop_back();
        }
        if known.len() == MAX_TRACED_ENTRIES {
            known.pop_front();
        }
        known.push_back((index, context));
    }

    /// The span of the entry at `index`, if it is noted.
    pub(crate) fn find(&self, index: u64) -> Option<Context> {
        if !self.any.load(Ordering::Relaxed) {
            return None;
        }
        let known = self.known.lock();
        let at = known.binary_search_by_key(&index, |(at, _)| *at).ok()?;
        known.get(at).map(|(_, context)| *context)
    }

    /// Forgets the entries after `index`, which are truncated.
    pub(super) fn truncated_after(&self, index: Option<u64>) {
        self.known.lock().retain(|(at, _)| index.is_some_and(|index| *at <= index));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn context(span: u8) -> Context {
        Context::from_bytes(&[span; 24]).expect("a context")
    }

    /// Goal: an entry is found by its index until many others came, and a truncated entry is never found in
    /// place of its successor.
    #[test]
    fn entries_are_found_until_they_are_old_or_cut_off() {
        let traces = EntryTraces::default();
        assert_eq!(traces.find(1), None);
        (1..=4).for_each(|n| traces.note(n * 10, context(n as u8)));
        assert_eq!((traces.find(20), traces.find(21)), (Some(context(2)), None));
        traces.truncated_after(Some(30));
        assert_eq!((traces.find(30), traces.find(40)), (Some(context(3)), None));
        traces.note(25, context(9));
        assert_eq!((traces.find(25), traces.find(30)), (Some(context(9)), None), "another leader's entry");
        (100..100 + MAX_TRACED_ENTRIES as u64).for_each(|index| traces.note(index, context(5)));
        assert_eq!((traces.find(25), traces.find(100)), (None, Some(context(5))));
    }
}
