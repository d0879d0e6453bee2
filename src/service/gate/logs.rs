//! The audit trail and the slow log of all nodes, merged by their wall clocks.

use std::cmp::Reverse;

use super::phase::Gate;
use super::stats::{ClusterStats, StatsScope};
use crate::model::{Principal, Timestamp};
use crate::service::error::Error;
use crate::service::message::StatsRequest;
use crate::service::stats::LOG_PAGE_ENTRIES;

impl Gate {
    /// The newest entries before a time that contain `filter`, and the time for the next page. For admins.
    pub(crate) async fn cluster_audit(
        &self,
        principal: &Principal,
        before: Option<Timestamp>,
        filter: &str,
    ) -> Result<(ClusterStats, Option<Timestamp>), Error> {
        self.kv()?.access.administers(principal).await?;
        let audit_before = Some(before.map_or(u64::MAX, |before| before.0));
        let filter = filter.to_lowercase();
        let request = StatsRequest { audit_before, filter: filter.clone(), ..StatsRequest::default() };
        let mut stats = self.newest_entries(request).await?;
        // Further entries may share the last millisecond, so it goes to the next page unless it fills this one.
        let last_ms = stats.log.get(LOG_PAGE_ENTRIES - 1).map(|(_, last)| last.at_ms);
        let next_ms = last_ms.map(|last_ms| last_ms + u64::from(stats.log[0].1.at_ms > last_ms));
        stats.log.retain(|(_, entry)| entry.at_ms >= next_ms.unwrap_or(0) && entry.contains(&filter));
        Ok((stats, next_ms.map(Timestamp)))
    }

    /// The newest slow requests that contain `filter`, and whether they have their keys and clients. Only admins get those.
    pub(crate) async fn cluster_slow(
        &self,
        principal: &Principal,
        filter: &str,
    ) -> Result<(ClusterStats, bool), Error> {
        self.kv()?.access.knows(principal)?;
        let has_details = self.kv()?.access.trusts(principal).is_ok();
        let filter = filter.to_lowercase();
        // The members would also search the hidden fields, and a match would reveal them.
        let member_filter = if has_details { filter.clone() } else { String::new() };
        let request = StatsRequest { wants_slow: true, filter: member_filter, ..StatsRequest::default() };
        let mut stats = self.newest_entries(request).await?;
        for (_, entry) in stats.log.iter_mut().filter(|_| !has_details) {
            entry.target.clear();
            entry.user.clear();
            entry.token_label.clear();
            entry.address.clear();
        }
        stats.log.retain(|(_, entry)| entry.contains(&filter));
        Ok((stats, has_details))
    }

    async fn newest_entries(&self, request: StatsRequest) -> Result<ClusterStats, Error> {
        let mut stats = self.gather_stats(StatsScope::default(), request).await?;
        stats.log.sort_by_key(|(_, entry)| Reverse(entry.at_ms));
        stats.log.truncate(LOG_PAGE_ENTRIES);
        Ok(stats)
    }
}
