//! The number of subscribers of every channel and pattern, on all nodes.
//!
//! Each node reports its counts to the leader: all of them at first, then those that changed. A gap in its sequence
//! numbers, or a new leader, makes it start again. The counts of a node that stops reporting expire.

use std::collections::BTreeMap;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::time::{Duration, Instant};

use crate::model::Scope;

/// A node with subscribers reports at least this often.
pub(crate) const REPORT_INTERVAL: Duration = Duration::from_secs(1);

/// The counts of a node hold for this long after its last report.
const EXPIRY: Duration = Duration::from_secs(4);

/// Counts of one node.
#[derive(Clone, Default)]
pub(crate) struct Report {
    /// 0 replaces all earlier counts. Any other number must follow that of the last report.
    pub(crate) sequence: u64,
    pub(crate) counts: Vec<(Scope, Bytes, u64)>,
}

/// The counts of all nodes.
#[derive(Default)]
pub(crate) struct Census(Mutex<BTreeMap<u64, Counts>>);

struct Counts {
    sequence: u64,
    expires: Instant,
    scopes: [BTreeMap<Bytes, u64>; Scope::ALL.len()],
}

impl Census {
    /// Takes a report. Returns `false` if an earlier one is missing.
    pub(crate) fn record(&self, node: u64, report: &Report) -> bool {
        let (mut nodes, now) = (self.0.lock(), Instant::now());
        nodes.retain(|_, counts| counts.expires > now);
        if report.sequence == 0 {
            nodes.insert(node, Counts { sequence: 0, expires: now, scopes: Default::default() });
        }
        let Some(counts) = nodes.get_mut(&node).filter(|counts| counts.sequence == report.sequence) else {
            return false;
        };
        (counts.sequence, counts.expires) = (report.sequence + 1, now + EXPIRY);
        for (scope, name, count) in &report.counts {
            let names = &mut counts.scopes[*scope as usize];
            if *count == 0 {
                names.remove(name);
            } else {
                // A copy, because the name shares the memory of a whole report.
                names.insert(Bytes::copy_from_slice(name), *count);
            }
        }
        true
    }

    /// Forgets all counts.
    pub(crate) fn clear(&self) {
        self.0.lock().clear();
    }

    /// The subscribers of one name.
    pub(crate) fn count(&self, scope: Scope, name: &[u8]) -> u64 {
        let mut sum = 0;
        self.each_node(scope, |names| sum += names.get(name).copied().unwrap_or(0));
        sum
    }

    /// Every name with its subscribers. A name appears once for each node that has it.
    pub(crate) fn list(&self, scope: Scope) -> Vec<(Bytes, u64)> {
        let mut all = Vec::new();
        self.each_node(scope, |names| all.extend(names.iter().map(|(name, count)| (name.clone(), *count))));
        all
    }

    fn each_node(&self, scope: Scope, mut visit: impl FnMut(&BTreeMap<Bytes, u64>)) {
        let (nodes, now) = (self.0.lock(), Instant::now());
        let current = nodes.values().filter(|counts| counts.expires > now);
        current.for_each(|counts| visit(&counts.scopes[scope as usize]));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn counts_add_up_until_a_node_falls_silent() {
        let census = Census::default();
        let report = |sequence, count| Report { sequence, counts: vec![(Scope::Channel, "c".into(), count)] };
        assert!(!census.record(1, &report(3, 9)), "a new leader needs all counts");
        assert!(census.record(1, &report(0, 2)) && census.record(2, &report(0, 1)));
        assert!(!census.record(1, &report(2, 9)), "a report is missing");
        assert_eq!((census.count(Scope::Channel, b"c"), census.count(Scope::Shard, b"c")), (3, 0));
        tokio::time::advance(EXPIRY / 2).await;
        assert!(census.record(2, &report(1, 5)));
        tokio::time::advance(EXPIRY / 2).await;
        assert_eq!(census.count(Scope::Channel, b"c"), 5);
    }
}
