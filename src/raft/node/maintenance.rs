//! Periodic work of a group: it expires keys, steers cluster time, keeps the membership, and forwards the
//! sample of read keys.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;
use tokio::time::{Instant, sleep, timeout_at};

use super::group::Group;
use crate::model::{Class, ClockOffset, Level, Operation, Principal, RegistryChange, Touch, Transaction};
use crate::platform::clock::ticks;
use crate::raft::membership::Notices;
use crate::raft::peer::message::{Notes, PeerRequest};
use crate::raft::pending::WriteOptions;
use crate::raft::read::{CONTACT_INTERVAL, Route};
use crate::raft::replica::SAMPLE_SIZE;
use crate::raft::time::CLOCK_ADVICE;
use crate::storage::wal::Room;

/// How often the leader checks whether a key has expired or must be evicted.
const DUE_INTERVAL: Duration = Duration::from_millis(100);

/// On full disks, expired keys that nobody reads stay for this long, so that many of them share an entry.
const FULL_DISK_SWEEP_DELAY_MS: u64 = 10_000;

/// How often a follower sends its reads under the policy `lfu`.
const PROMPT_INTERVAL: Duration = Duration::from_millis(5);

/// The period of most background work.
pub(super) const SECOND: Duration = Duration::from_secs(1);

/// How long a node stays ready without a leader. A short election does not take it out of service.
const READY_WITHOUT_LEADER: Duration = Duration::from_secs(10);

/// The leader warns of evicted `last` keys at most this often.
const EVICTION_LOG_INTERVAL: Duration = Duration::from_secs(60);

/// The evictions of `last` keys that have been logged, or were up to another leader.
struct LastEvictions {
    count: Option<u64>,
    logged_at: Option<Instant>,
}

impl LastEvictions {
    fn log(&mut self, count: u64, is_leader: bool) {
        let keys = count.saturating_sub(self.count.filter(|_| is_leader).unwrap_or(count));
        if keys > 0 {
            if self.logged_at.is_some_and(|at| at.elapsed() < EVICTION_LOG_INTERVAL) {
                return;
            }
            tracing::warn!(
                keys,
                "keys of the eviction class `last` were evicted: raise the store's limit, or give them a `never` rule"
            );
            self.logged_at = Some(Instant::now());
        }
        self.count = Some(count);
    }
}

impl Group {
    /// Proposes an empty entry when keys have expired and no write would remove them. An idle store without
    /// due keys writes nothing.
    pub(super) async fn propose_due_removals(&self) {
        let mut ticks = ticks(DUE_INTERVAL);
        while self.host.next_tick(&mut ticks).await {
            // One entry removes a bounded number of keys. Continue at once while more are due.
            while self.has_due_keys() {
                let before = self.replica.applied_index();
                self.batcher.tick();
                let applied = self.replica.wait_until(|replica| replica.applied_index() > before);
                tokio::select! {
                    applied = timeout_at(Instant::now() + SECOND, applied) => if applied.is_err() { break },
                    () = self.host.tasks.stopped() => return,
                }
            }
        }
    }

    fn has_due_keys(&self) -> bool {
        if self.batcher.term().is_none() {
            return false;
        }
        if self.batcher.eviction().is_some() {
            return true;
        }
        let delay_ms = if self.batcher.disks.are_full() { FULL_DISK_SWEEP_DELAY_MS } else { 0 };
        let store = self.replica.read();
        // The store approaches a lowered limit and new eviction rules in steps, one with each entry. Without writes
        // these entries are empty.
        store.has_more_to_evict()
            || store.is_reclassifying()
            || store.next_deadline().is_some_and(|due| due.0.saturating_add(delay_ms) <= self.time.now().0)
    }

    /// Runs the work that is due once a second.
    pub(super) async fn every_second(&self) {
        let mut ticks = ticks(SECOND);
        let mut offset_is_large = false;
        let mut notices = Notices::default();
        let count = || {
            let store = self.replica.read();
            let is_loaded = !self.replica.is_unloaded.load(Ordering::Relaxed);
            is_loaded.then(|| store.class_stats()[Class::Last as usize].evictions)
        };
        let mut last_evictions = LastEvictions { count: count(), logged_at: None };
        while self.host.next_tick(&mut ticks).await {
            self.time.steer(self.leadership.node, &self.leadership.voters());
            self.members.maintain().await;
            self.members.sync_latency.note(&self.host.wal.stats().fsync_us, self.batcher.term());
            if self.batcher.term().is_some() {
                self.members.transfer_from_hung_disk().await;
                self.members.transfer_from_slow_disk().await;
                self.members.compare_states().await;
                self.members.auto_raise().await;
                self.record_clock_offset().await;
            }
            notices.log_changes(&self.members);
            if let Some(count) = count() {
                last_evictions.log(count, self.batcher.term().is_some());
            }
            let offset_ms = self.time.offset_ms();
            self.members.clock_offset_ms.store(offset_ms, Ordering::Relaxed);
            let was_large =
                std::mem::replace(&mut offset_is_large, !ClockOffset::from_millis(offset_ms).is_zero());
            if offset_is_large && !was_large {
                tracing::warn!(
                    offset_ms,
                    "the wall clock is far from cluster time (ahead if the offset is positive). {CLOCK_ADVICE}"
                );
            }
            self.gather_touches();
            self.send_touches(|| self.touches.take(SAMPLE_SIZE)).await;
        }
    }

    /// As the leader: writes a new offset into the log, and so into the backups. A failed write is repeated a second later.
    async fn record_clock_offset(&self) {
        let offset_ms = self.time.voters_offset().millis();
        let recorded_ms = self.replica.read().registry().clock_offset.millis();
        if self.replica.level() < Level::EPOCHS || ClockOffset::from_millis(offset_ms - recorded_ms).is_zero()
        {
            return;
        }
        let record = Operation::Registry(RegistryChange::ClockOffset(offset_ms));
        let transaction = Transaction { principal: Principal::Node, ..Transaction::single(record.into()) };
        let options = WriteOptions::until(Instant::now() + SECOND);
        _ = self.batcher.write(Arc::new(transaction), Vec::new(), &options).await;
    }

    /// Whether a leader is known, or was known a moment ago: an election may be under way.
    pub(super) fn has_leader(&self) -> bool {
        self.contact.last_seen().is_some_and(|seen| seen.elapsed() < READY_WITHOUT_LEADER)
    }

    /// Whether reads would wait long for committed entries, whatever the cause. `passed` is the time since the last tick.
    /// If all disks hang or are full, nothing commits, and no node is behind.
    pub(super) fn is_behind(&self, passed: Duration) -> bool {
        let applied = self.replica.applied_index();
        let committed = self.hard_state.committed();
        let (logged, committed) = if self.batcher.term().is_some() {
            // A leader has all entries. It notes a commit only when it sends it to another member.
            (u64::MAX, committed.max(applied))
        } else {
            // The end of the log would not do: a former leader may have entries there that never commit.
            let logged = self.raft.metrics().borrow_watched().local_committed.map_or(0, |id| id.index);
            (logged.max(applied), committed)
        };
        let is_log_late = self.log_lag.is_late(logged, committed, passed);
        let is_store_late = self.store_lag.is_late(applied, committed, passed);
        is_log_late || is_store_late
    }

    /// Measures how long this node has waited for its leader, for entries and for its disk.
    pub(super) async fn sample_contact(&self) {
        let mut ticks = ticks(CONTACT_INTERVAL);
        while self.host.next_tick(&mut ticks).await {
            self.contact.tick();
            self.is_behind(CONTACT_INTERVAL);
            self.members.sync_latency.note_waiting(self.log.first_unwritten(), CONTACT_INTERVAL);
        }
    }

    /// As a follower under the policy `lfu`: sends its reads to the leader, while that writes entries.
    pub(super) async fn send_prompt_touches(&self) {
        let mut seconds = ticks(SECOND);
        loop {
            if !self.touches.is_prompt() || self.batcher.term().is_some() {
                seconds.tick().await;
                continue;
            }
            self.replica.reached(self.replica.applied_index() + 1).await;
            self.send_touches(|| self.touches.take_prompt(usize::MAX)).await;
            sleep(PROMPT_INTERVAL).await;
        }
    }

    /// As a follower: sends the sample of read keys to the leader, which adds it to its next entries.
    async fn send_touches(&self, take: impl FnOnce() -> Vec<Touch>) {
        if self.batcher.term().is_some() {
            return;
        }
        let Some(Route::There(_, handle)) = self.members.leader.route() else { return };
        let touches = take();
        if touches.is_empty() {
            return;
        }
        let touches = touches.iter().flat_map(|touch| [u64::from(touch.slot.0), touch.version.0]).collect();
        // A lost message only makes the sample smaller.
        let _ = handle.call(PeerRequest::Notes(Notes { touches, ..Notes::default() }), SECOND).await;
    }

    /// Ends a second of the sample of read keys. The next entries carry it, if the store has a limit. Once
    /// the store is more than half full, the leader writes an entry for the sample even if no client writes.
    fn gather_touches(&self) {
        let (limited, half_full) = {
            let store = self.replica.read();
            let settings = store.settings();
            let has_limit = settings.max_bytes > 0 || settings.max_keys > 0;
            self.touches.set_prompt(has_limit && store.policy().counts_uses());
            let past_half = |used: u64, limit: u64| limit > 0 && used > limit / 2;
            let half_full =
                past_half(store.bytes(), settings.max_bytes) || past_half(store.len(), settings.max_keys);
            (has_limit, half_full)
        };
        let any = self.touches.gather(limited);
        if any && half_full && self.host.wal.room() == Room::Ample {
            self.batcher.tick();
        }
    }
}
