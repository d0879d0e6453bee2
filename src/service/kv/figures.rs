//! The node's figures as metrics.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::parts::Kv;
use crate::model::{Class, Database, Policy, Timestamp};
use crate::platform::telemetry::metrics::{
    BACKUP_INTERVAL, BACKUP_LAST_SUCCESS, BACKUP_REJECTED, BLOCKED_CLIENTS, CERTIFICATE_EXPIRY, CLASS_BYTES,
    CLASS_EVICTIONS, CLASS_KEYS, CLOCK_OFFSET, CONTAINER_MEMORY_LIMIT, CROSS_SLOT_REQUESTS, DATABASE_KEYS,
    DISK_FREE, DISK_SIZE, EVICTION_POLICY, EVICTIONS, EXPIRATIONS, FORWARDED, HISTORY_DROPPED, HITS, KEYS,
    LEVEL, LOGINS, MISSES, NODE, PUSHES, RAFT_APPLIED_INDEX, RAFT_BARRIER_ROUNDS, RAFT_COMMIT_INDEX,
    RAFT_ELECTIONS, RAFT_HAS_LEADER, RAFT_IS_LEADER, RAFT_IS_VOTER, RAFT_LEADER_CHANGES, RAFT_MISMATCHES,
    RAFT_PEER_LAG, RAFT_PEER_ROUND_TRIP, RAFT_PROPOSALS_PENDING, RAFT_REFUSED_PEERS, RAFT_TERM, RAFT_VOTERS,
    RAFT_VOTERS_REACHABLE, READY, SCRIPTS, SCRIPTS_STOPPED, SETTINGS_UNAPPLIED, SHARD_DETACHED, SHARD_ID,
    SHARD_MOVE_FAILED, SHARD_MOVE_REMAINING, SHARD_MOVES_PENDING, SHARD_REQUESTS, SHARD_SERVED_DURATION,
    SHARD_SLOTS, SHARD_UP, SHARDS, SLOW_SUBSCRIBERS, SNAPSHOT_DURATION, STORE_BYTES, STORE_HELD,
    STORE_LIMIT_BYTES, STORE_LIMIT_KEYS, SUBSCRIBERS, Sheet, TRACKING_CLIENTS, WAL_APPENDED,
    WAL_BATCH_ENTRIES, WAL_BYTES, WAL_FSYNC_DURATION, WAL_POISONED, WAL_SEGMENTS, WAL_TORN_ENDS,
    WAL_TRUNCATIONS, WATCH_BUFFER, WATCHERS,
};
use crate::raft::{Figures, LeaderFigures, Status, StoreStatus};
use crate::service::backup::Standing;
use crate::service::logins::Logins;

/// Microseconds and milliseconds in a second.
const MICROS: u64 = 1_000_000;
const MILLIS: u64 = 1_000;

impl Kv {
    /// Writes down everything that the node counts and measures. Asks the file system, so it may block.
    pub(crate) fn write_figures(&self, sheet: &mut Sheet) {
        let status = self.node.status();
        sheet.identify(&format!("{:032x}", status.cluster), status.node.0);
        if self.is_sharded() {
            sheet.identify_shard(self.shards.shard_id().0);
        }
        sheet.count(&NODE, &[self.node.name()], 1);
        self.write_reads(sheet);
        self.write_logins(sheet);
        self.write_redis_clients(sheet);
        self.write_shards(sheet);
        self.write_classes(sheet);
        self.write_databases(sheet);
        for (peer, round_trip) in self.node.peers().round_trips() {
            sheet.add(&RAFT_PEER_ROUND_TRIP, &[&peer.0.to_string()], round_trip.as_secs_f64());
        }
        if let Some(bytes) = self.node.memory().container_bytes() {
            sheet.count(&CONTAINER_MEMORY_LIMIT, &[], bytes);
        }
        sheet.count(&WATCHERS, &[], self.watches.watchers.count());
        sheet.count(&STORE_HELD, &[], self.node.memory().held_bytes().unwrap_or(0));
        sheet.count(&SETTINGS_UNAPPLIED, &[], self.node.report().has_unapplied().into());
        sheet.count(&WATCH_BUFFER, &[], self.node.feed().bytes());
        write_store(sheet, &self.node.store_status(), self.eviction_policy(), &status);
        write_log(sheet, &status);
        write_place(sheet, &status);
        let mut figures = self.node.figures();
        if let Some(status) = self.backups.scheduled() {
            // The node counts a backup once it is read, even if its upload then fails.
            figures.last_backup = status.current_at;
            sheet.count(&BACKUP_INTERVAL, &[], status.interval.as_secs());
            sheet.count(&BACKUP_REJECTED, &[], matches!(status.standing, Standing::Rejected(_)).into());
        }
        write_rest(sheet, &figures);
    }

    fn write_redis_clients(&self, sheet: &mut Sheet) {
        let pubsub = self.subscriptions.pubsub_stats();
        sheet.count(&BLOCKED_CLIENTS, &[], Arc::strong_count(&self.blocked.count) as u64 - 1);
        sheet.count(&SUBSCRIBERS, &[], pubsub.subscribers as u64);
        sheet.count(&TRACKING_CLIENTS, &[], pubsub.trackers as u64);
        sheet.count(&PUSHES, &[], pubsub.pushes);
        sheet.count(&SLOW_SUBSCRIBERS, &[], pubsub.slow_clients);
        sheet.count(&SCRIPTS, &[], self.scripts().0 as u64);
        for (reason, count) in self.node.rounds().script_stops().by_reason() {
            sheet.count(&SCRIPTS_STOPPED, &[reason], count);
        }
    }

    fn write_shards(&self, sheet: &mut Sheet) {
        let (sent, cross_slot) = self.shards.shard_counts();
        sheet.count(&CROSS_SLOT_REQUESTS, &[], cross_slot);
        if !self.is_sharded() {
            return;
        }
        let view = self.resharding.known_shards();
        let own = view.shards.iter().find(|shard| shard.is_own);
        sheet.count(&SHARD_ID, &[], view.own.0.into());
        sheet.count(&SHARDS, &[], view.shards.len() as u64);
        sheet.count(&SHARD_SLOTS, &[], own.map_or(0, |own| own.slot_count().into()));
        for other in view.shards.iter().filter(|shard| !shard.is_own) {
            sheet.count(&SHARD_UP, &[&other.id.to_string()], other.status.is_some().into());
        }
        // The catalog of a restored shard lists its former cluster, so the view does not have this state.
        sheet.count(&SHARD_DETACHED, &[], self.node.shard().is_some_and(|state| state.is_detached).into());
        let remaining = view.moves.iter().map(|planned| planned.bytes - planned.copied_bytes);
        sheet.count(&SHARD_MOVES_PENDING, &[], view.moves.len() as u64);
        sheet.count(&SHARD_MOVE_REMAINING, &[], remaining.sum());
        sheet.count(&SHARD_MOVE_FAILED, &[], view.failure.is_some().into());
        sheet.count(&SHARD_REQUESTS, &[], sent);
        sheet.add_histogram(&SHARD_SERVED_DURATION, &[], &self.shards.served.distribution(), MICROS);
    }

    fn write_classes(&self, sheet: &mut Sheet) {
        let stats = self.node.inspect(|store| store.is_initialized().then(|| store.class_stats())).flatten();
        for (class, stats) in Class::ALL.into_iter().zip(stats.into_iter().flatten()) {
            sheet.count(&CLASS_KEYS, &[class.name()], stats.keys);
            sheet.count(&CLASS_BYTES, &[class.name()], stats.bytes);
            sheet.count(&CLASS_EVICTIONS, &[class.name()], stats.evictions);
        }
    }

    fn write_databases(&self, sheet: &mut Sheet) {
        let databases = self.node.readings().databases();
        if databases.iter().all(|(database, ..)| *database != Database::DEFAULT) {
            sheet.count(&DATABASE_KEYS, &["0"], 0);
        }
        for (database, keys, _) in databases {
            sheet.count(&DATABASE_KEYS, &[&database.to_string()], keys);
        }
    }

    fn write_logins(&self, sheet: &mut Sheet) {
        let Logins { succeeded, failed, throttled, .. } = &*self.accounts.logins;
        for (outcome, count) in [("ok", succeeded), ("failed", failed), ("throttled", throttled)] {
            sheet.count(&LOGINS, &[outcome], count.load(Ordering::Relaxed));
        }
    }

    fn write_reads(&self, sheet: &mut Sheet) {
        let operations = self.operations();
        sheet.count(&HITS, &[], operations.hits);
        sheet.count(&MISSES, &[], operations.misses);
        if let Some(past) = self.past() {
            sheet.count(&HISTORY_DROPPED, &[], past.dropped());
        }
    }
}

fn write_store(sheet: &mut Sheet, store: &StoreStatus, policy: Policy, status: &Status) {
    if !store.is_initialized {
        return;
    }
    sheet.count(&KEYS, &[], store.keys);
    sheet.count(&STORE_BYTES, &[], store.bytes);
    sheet.count(&STORE_LIMIT_BYTES, &[], store.max_bytes);
    sheet.count(&STORE_LIMIT_KEYS, &[], store.max_keys);
    sheet.count(&EVICTIONS, &[], store.evictions);
    sheet.count(&EXPIRATIONS, &[], store.expirations);
    sheet.count(&EVICTION_POLICY, &[policy.name()], 1);
    sheet.count(&LEVEL, &[], u64::from(status.level.0));
}

fn write_log(sheet: &mut Sheet, status: &Status) {
    let log = &status.wal;
    sheet.count(&WAL_BYTES, &[], log.bytes);
    sheet.count(&WAL_SEGMENTS, &[], log.segments);
    sheet.count(&WAL_APPENDED, &[], log.appended_bytes);
    sheet.add_histogram(&WAL_FSYNC_DURATION, &[], &log.fsync_us.distribution(), MICROS);
    sheet.add_histogram(&WAL_BATCH_ENTRIES, &[], &log.batch_entries.distribution(), 1);
    sheet.count(&WAL_TRUNCATIONS, &[], log.truncations);
    sheet.count(&WAL_TORN_ENDS, &[], log.torn_ends);
}

/// The node's place in its cluster.
fn write_place(sheet: &mut Sheet, status: &Status) {
    sheet.count(&READY, &[], u64::from(status.ready));
    sheet.count(&RAFT_TERM, &[], status.term);
    sheet.count(&RAFT_IS_LEADER, &[], u64::from(status.leader == Some(status.node)));
    sheet.count(&RAFT_IS_VOTER, &[], u64::from(status.role != "learner"));
    sheet.count(&RAFT_HAS_LEADER, &[], u64::from(status.leader.is_some()));
    sheet.count(&RAFT_COMMIT_INDEX, &[], status.commit_index);
    sheet.count(&RAFT_APPLIED_INDEX, &[], status.applied_index);
    sheet.add(&CLOCK_OFFSET, &[], status.clock_offset_ms as f64 / MILLIS as f64);
}

fn write_rest(sheet: &mut Sheet, figures: &Figures) {
    sheet.count(&RAFT_VOTERS, &[], figures.voters);
    if let Some(LeaderFigures { reachable_voters, lags }) = &figures.of_leader {
        sheet.count(&RAFT_VOTERS_REACHABLE, &[], *reachable_voters);
        for (peer, entries) in lags {
            sheet.count(&RAFT_PEER_LAG, &[&peer.0.to_string()], *entries);
        }
    }
    sheet.count(&RAFT_ELECTIONS, &[], figures.elections);
    sheet.count(&RAFT_LEADER_CHANGES, &[], figures.leader_changes);
    sheet.count(&RAFT_PROPOSALS_PENDING, &[], figures.pending);
    sheet.count(&FORWARDED, &[], figures.forwarded);
    sheet.count(&RAFT_BARRIER_ROUNDS, &[], figures.barrier_rounds);
    sheet.count(&RAFT_MISMATCHES, &[], figures.mismatches);
    for (reason, count) in &figures.refused_messages {
        sheet.count(&RAFT_REFUSED_PEERS, &[reason], *count);
    }
    sheet.count(&WAL_POISONED, &[], u64::from(figures.is_poisoned));
    if let Some(space) = figures.space {
        sheet.count(&DISK_FREE, &[], space.free_bytes);
        sheet.count(&DISK_SIZE, &[], space.size_bytes);
    }
    sheet.add_histogram(&SNAPSHOT_DURATION, &[], &figures.snapshots_ms, MILLIS);
    let seconds = |at: Timestamp| at.0 as f64 / MILLIS as f64;
    if let Some(at) = figures.last_backup {
        sheet.add(&BACKUP_LAST_SUCCESS, &[], seconds(at));
    }
    if let Some(at) = figures.certificate_expires_at {
        sheet.add(&CERTIFICATE_EXPIRY, &["peer"], seconds(at));
    }
}
