//! [`TouchSender`]: brings the sample of the keys that this node has read into the log, for the order of eviction.

use std::sync::Arc;

use tokio::time::{Duration, sleep};

use super::SECOND;
use crate::model::Touch;
use crate::platform::clock::ticks;
use crate::raft::parts::Parts;
use crate::raft::peer::message::{Notes, PeerRequest};
use crate::raft::read::{LeaderTracker, Route};
use crate::raft::replica::{LruSample, Replica, SAMPLE_SIZE};
use crate::raft::write::Batcher;
use crate::storage::wal::{Room, Wal};

/// How often a follower sends its reads under the policy `lfu`.
const PROMPT_INTERVAL: Duration = Duration::from_millis(5);

pub(crate) struct TouchSender {
    replica: Arc<Replica>,
    wal: Wal,
    leader: Arc<LeaderTracker>,
    batcher: Arc<Batcher>,
    touches: Arc<LruSample>,
}

impl TouchSender {
    pub(crate) fn new(parts: &Parts) -> TouchSender {
        TouchSender {
            replica: parts.core.replica.clone(),
            wal: parts.wal.clone(),
            leader: parts.leader.clone(),
            batcher: parts.batcher.clone(),
            touches: parts.touches.clone(),
        }
    }

    /// Call this once a second.
    pub(super) async fn send_sample(&self) {
        self.gather_touches();
        self.send_touches(|| self.touches.take(SAMPLE_SIZE)).await;
    }

    /// As a follower under the policy `lfu`: sends its reads to the leader, while that writes entries.
    pub(crate) async fn run(self) {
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
        let Some(Route::There(_, handle)) = self.leader.route() else { return };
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
        if any && half_full && self.wal.room() == Room::Ample {
            self.batcher.tick();
        }
    }
}
