//! [`Maintenance`]: the work that is due once a second. It steers cluster time, keeps the membership, and logs what has changed.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use tokio::time::{Duration, Instant};

use super::SECOND;
use super::leadership::voters;
use super::touches::TouchSender;
use crate::model::{Class, ClockOffset, Level, Operation, Principal, RegistryChange, Transaction};
use crate::platform::clock::ticks;
use crate::platform::shutdown::Tasks;
use crate::raft::log::HardState;
use crate::raft::membership::{LocalReport, Members, Notices};
use crate::raft::parts::Parts;
use crate::raft::pending::WriteOptions;
use crate::raft::replica::Replica;
use crate::raft::time::{CLOCK_ADVICE, ClusterTime};
use crate::raft::write::Batcher;
use crate::storage::wal::Wal;

/// The leader warns of evicted `last` keys at most this often.
const EVICTION_LOG_INTERVAL: Duration = Duration::from_secs(60);

pub(crate) struct Maintenance {
    node: u64,
    hard_state: Arc<HardState>,
    wal: Wal,
    replica: Arc<Replica>,
    time: Arc<ClusterTime>,
    batcher: Arc<Batcher>,
    members: Arc<Members>,
    report: Arc<LocalReport>,
    tasks: Tasks,
    touches: TouchSender,
}

impl Maintenance {
    pub(crate) fn new(parts: &Parts) -> Maintenance {
        Maintenance {
            node: parts.core.node,
            hard_state: parts.core.hard_state.clone(),
            wal: parts.wal.clone(),
            replica: parts.core.replica.clone(),
            time: parts.core.time.clone(),
            batcher: parts.batcher.clone(),
            members: parts.members.clone(),
            report: parts.report.clone(),
            tasks: parts.tasks.clone(),
            touches: TouchSender::new(parts),
        }
    }

    pub(crate) async fn run(self) {
        let mut ticks = ticks(SECOND);
        let mut offset_is_large = false;
        let mut notices = Notices::default();
        let count = || {
            let store = self.replica.read();
            let is_loaded = !self.replica.is_unloaded.load(Ordering::Relaxed);
            is_loaded.then(|| store.class_stats()[Class::Last as usize].evictions)
        };
        let mut last_evictions = LastEvictions { count: count(), logged_at: None };
        while self.tasks.next_tick(&mut ticks).await {
            self.time.steer(self.node, &voters(&self.hard_state));
            self.members.maintain().await;
            self.report.sync_latency().note(&self.wal.stats().fsync_us, self.batcher.term());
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
            self.report.set_clock_offset_ms(offset_ms);
            let was_large =
                std::mem::replace(&mut offset_is_large, !ClockOffset::from_millis(offset_ms).is_zero());
            if offset_is_large && !was_large {
                tracing::warn!(
                    offset_ms,
                    "the wall clock is far from cluster time (ahead if the offset is positive). {CLOCK_ADVICE}"
                );
            }
            self.touches.send_sample().await;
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
}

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
