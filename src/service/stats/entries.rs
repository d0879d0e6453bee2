//! One node's part of the audit trail and the slow log of the cluster.

use super::history::StatsHistory;
use crate::model::Timestamp;
use crate::platform::boxed::spawn_blocking;
use crate::service::message::{HistoryEntry, StatsRequest};
use crate::storage::history::{Audit, Slow, SlowDetails};

/// The entries of a page. Each node sends so many.
pub(crate) const LOG_PAGE_ENTRIES: usize = 100;

/// A longer key is cut, so that the response of a shard stays small.
const MAX_KEY_BYTES: usize = 2_048;

impl StatsHistory {
    /// `None` if the request asks for no entries, or if they cannot be read.
    pub(crate) async fn entries(&self, request: &StatsRequest) -> Option<Vec<HistoryEntry>> {
        let limit = if request.filter.is_empty() { LOG_PAGE_ENTRIES } else { usize::MAX };
        let entries: Vec<_> = if request.wants_slow {
            let log = self.slow(limit).await.ok()?;
            log.into_iter().map(|(slow, details)| of_slow(slow, details)).collect()
        } else {
            let trail = self.audit(Timestamp(request.audit_before?), limit).await.ok()?;
            trail.into_iter().map(of_audit).collect()
        };
        let filter = request.filter.clone();
        let matches = entries.into_iter().filter(move |entry| entry.contains(&filter)).take(LOG_PAGE_ENTRIES);
        // A search of the whole trail would delay the clients of this thread.
        spawn_blocking(move || matches.collect()).await.ok()
    }
}

impl HistoryEntry {
    /// Whether a field contains `filter`, which is in lower case.
    pub(in crate::service) fn contains(&self, filter: &str) -> bool {
        let action = self.action.replace('|', " ");
        let target = String::from_utf8_lossy(&self.target);
        [&*action, &*target, &*self.user, &*self.token_label, &*self.address]
            .iter()
            .any(|field| field.to_lowercase().contains(filter))
    }
}

fn of_audit(Audit { at, action, user, about, address }: Audit) -> HistoryEntry {
    HistoryEntry { at_ms: at.0, action, user, address, target: about.into(), ..HistoryEntry::default() }
}

fn of_slow(slow: Slow, SlowDetails { key, user, token_label, address }: SlowDetails) -> HistoryEntry {
    HistoryEntry {
        at_ms: slow.at.0,
        action: slow.operation,
        user: user.unwrap_or_default(),
        token_label: token_label.unwrap_or_default(),
        address: address.map(|address| address.to_string()).unwrap_or_default(),
        target: key.iter().flat_map(|key| key.as_bytes()).take(MAX_KEY_BYTES).copied().collect(),
        database: key.map_or(0, |key| key.database().number().into()),
        duration_us: slow.duration.as_micros() as u64,
        value_bytes: slow.bytes,
    }
}
