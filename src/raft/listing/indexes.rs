//! [`Indexes`]: the sorted keys of the protected prefixes that clients list. They are not replicated, stored or accounted.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::{Mutex, Semaphore, SemaphorePermit};
use tokio::time::Instant;

use crate::model::{Database, EvictionRules, Position};

/// Further scans wait, so that ordered listings cannot take all threads.
const SCANS_AT_ONCE: usize = 2;

const MAX_INDEXES: usize = 256;

/// An index is freed after this time without a listing. One that did not fit is not tried again for as long.
const IDLE_TIME: Duration = Duration::from_mins(10);

/// Memory of a key beside its bytes: its place in a half-full node of the tree, and the rounding of its allocation.
const KEY_OVERHEAD_BYTES: u64 = 40;

/// The layout, and the digest of the hash slots of this shard. Keys move between shards without events.
pub(super) type Ownership = Option<(u64, u64)>;

type Slots = HashMap<(Database, Bytes), Arc<Mutex<Index>>>;

pub(super) struct Indexes {
    slots: parking_lot::Mutex<Slots>,
    /// The memory of all of them.
    bytes: Arc<AtomicU64>,
    scans: Semaphore,
}

pub(super) struct Index {
    pub(super) database: Database,
    pub(super) prefix: Bytes,
    /// The index has the keys with the prefix that these rules protect.
    pub(super) rules: EvictionRules,
    pub(super) keys: Keys,
    /// The state that the keys show. `None` while they are incomplete.
    pub(super) reached: Option<(Position, Ownership)>,
    pub(super) is_too_large: bool,
    pub(super) used_at: Instant,
}

/// Keys that count towards the memory of all indexes.
pub(super) struct Keys {
    pub(super) sorted: BTreeSet<Box<[u8]>>,
    pub(super) bytes: u64,
    all_bytes: Arc<AtomicU64>,
}

impl Default for Indexes {
    fn default() -> Indexes {
        let (slots, bytes) = Default::default();
        Indexes { slots, bytes, scans: Semaphore::new(SCANS_AT_ONCE) }
    }
}

impl Indexes {
    pub(super) fn drop_idle(&self) {
        let is_idle =
            |slot: &Mutex<Index>| slot.try_lock().is_ok_and(|one| one.used_at.elapsed() > IDLE_TIME);
        let idle = Vec::from_iter(self.slots.lock().extract_if(|_, slot| is_idle(slot)));
        if !idle.is_empty() {
            // A million keys take too long to free beside the heartbeats.
            tokio::task::spawn_blocking(|| drop(idle));
        }
    }

    /// Waits until another scan may run.
    pub(super) async fn turn(&self) -> SemaphorePermit<'_> {
        self.scans.acquire().await.expect("the semaphore is never closed")
    }

    pub(super) fn slot(&self, database: Database, prefix: Bytes) -> Option<Arc<Mutex<Index>>> {
        let mut slots = self.slots.lock();
        let name = (database, prefix.clone());
        if slots.len() >= MAX_INDEXES && !slots.contains_key(&name) {
            return None;
        }
        let slot = slots.entry(name).or_insert_with(|| {
            let keys = Keys { sorted: BTreeSet::new(), bytes: 0, all_bytes: Arc::clone(&self.bytes) };
            let used_at = Instant::now();
            Arc::new(Mutex::new(Index {
                database,
                prefix,
                rules: EvictionRules::default(),
                keys,
                reached: None,
                is_too_large: false,
                used_at,
            }))
        });
        Some(Arc::clone(slot))
    }
}

impl Index {
    /// Begins anew if the rules have changed. They may protect further keys, or so few that the index fits now.
    pub(super) fn follow(&mut self, rules: EvictionRules) {
        if self.rules != rules {
            self.rules = rules;
            self.reached = None;
            self.is_too_large = false;
        }
    }

    /// Gives this index up unless all of them fit.
    pub(super) fn fits(&mut self, max_bytes: u64) -> bool {
        if self.keys.all_bytes.load(Relaxed) > max_bytes {
            self.is_too_large = true;
            self.clear();
        }
        !self.is_too_large
    }

    pub(super) fn clear(&mut self) {
        self.reached = None;
        self.keys = Keys { sorted: BTreeSet::new(), bytes: 0, all_bytes: Arc::clone(&self.keys.all_bytes) };
    }
}

impl Keys {
    pub(super) fn visitor(&mut self) -> impl FnMut(&[u8], bool) {
        |key, is_present| {
            let bytes = key.len() as u64 + KEY_OVERHEAD_BYTES;
            if is_present && self.sorted.insert(key.into()) {
                self.bytes += bytes;
                self.all_bytes.fetch_add(bytes, Relaxed);
            } else if !is_present && self.sorted.remove(key) {
                self.bytes -= bytes;
                self.all_bytes.fetch_sub(bytes, Relaxed);
            }
        }
    }
}

impl Drop for Keys {
    fn drop(&mut self) {
        self.all_bytes.fetch_sub(self.bytes, Relaxed);
    }
}
