//! [`Indexes`]: the sorted keys of the protected prefixes that clients list.
//!
//! The first listing builds an index from a scan. Later ones bring it up to date from the prefix's lane in the feed, so
//! writes pay nothing for it. It is not replicated, stored or accounted.

use std::collections::{BTreeSet, HashMap};
use std::ops::Bound;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::{Mutex, OwnedMutexGuard, Semaphore, SemaphorePermit};
use tokio::time::Instant;

use super::Stop;
use super::changes::{Changes, Ownership, look};
use crate::model::{Database, OrderedScan, Position, Principal, Window};
use crate::raft::node::handle::Node;

/// Further scans wait, so that ordered listings cannot take all threads.
const SCANS_AT_ONCE: usize = 2;

const MAX_INDEXES: usize = 256;

/// An index is freed after this time without a listing. One that did not fit is not tried again for as long.
const IDLE_TIME: Duration = Duration::from_mins(10);

/// Memory of a key beside its bytes: its place in a half-full node of the tree, and the rounding of its allocation.
const KEY_OVERHEAD_BYTES: u64 = 40;

type Slots = HashMap<(Database, Bytes), Arc<Mutex<Index>>>;

pub(in crate::raft::node) struct Indexes {
    slots: parking_lot::Mutex<Slots>,
    /// The memory of all of them.
    bytes: Arc<AtomicU64>,
    scans: Semaphore,
}

struct Index {
    database: Database,
    prefix: Bytes,
    keys: Keys,
    /// The state that the keys show. `None` while they are incomplete.
    reached: Option<(Position, Ownership)>,
    is_too_large: bool,
    used_at: Instant,
}

/// Keys that count towards the memory of all indexes.
struct Keys {
    sorted: BTreeSet<Box<[u8]>>,
    bytes: u64,
    all_bytes: Arc<AtomicU64>,
}

/// An index for one listing.
pub(super) struct HeldIndex(OwnedMutexGuard<Index>);

impl Default for Indexes {
    fn default() -> Indexes {
        let (slots, bytes) = Default::default();
        Indexes { slots, bytes, scans: Semaphore::new(SCANS_AT_ONCE) }
    }
}

impl Indexes {
    pub(in crate::raft::node) fn drop_idle(&self) {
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

    fn slot(&self, database: Database, prefix: Bytes) -> Option<Arc<Mutex<Index>>> {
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
                keys,
                reached: None,
                is_too_large: false,
                used_at,
            }))
        });
        Some(Arc::clone(slot))
    }
}

impl Node {
    /// The index for a listing, nearly up to date. `None` if the prefix is not protected, has keys that `principal` may
    /// not read, or has too many.
    pub(super) async fn index(
        &self,
        principal: &Principal,
        scan: &OrderedScan,
    ) -> Result<Option<HeldIndex>, Stop> {
        let prefix = look(self, principal, scan.database, |sight| sight.protected_prefix(&scan.prefix))?;
        let Some(slot) = prefix.and_then(|prefix| self.group.indexes.slot(scan.database, prefix)) else {
            return Ok(None);
        };
        let mut index = slot.lock_owned().await;
        let max_bytes = self.group.sizer.sizing().index_bytes();
        if !index.is_too_large {
            index.used_at = Instant::now();
            match index.catch_up(self, max_bytes).await {
                Err(Stop::Again) => index.build(self, max_bytes).await?,
                caught_up => caught_up?,
            }
        }
        Ok((!index.is_too_large).then_some(HeldIndex(index)))
    }
}

impl Index {
    async fn build(&mut self, node: &Node, max_bytes: u64) -> Result<(), Stop> {
        let _turn = node.group.indexes.turn().await;
        self.clear();
        let mut changes = Changes::from_now(node, self.database, self.prefix.clone());
        let mut cursor = Some(0);
        while let Some(from) = cursor {
            cursor = changes.scan(&Principal::Node, from, &mut self.keys.visitor())?;
            if !self.fits(max_bytes) {
                return Ok(());
            }
            tokio::task::yield_now().await;
        }
        self.reached = Some((changes.position(), changes.ownership));
        Ok(())
    }

    /// Takes the events of the feed. Cancel safe.
    async fn catch_up(&mut self, node: &Node, max_bytes: u64) -> Result<(), Stop> {
        let mut changes = self.changes(node)?;
        let end = node.feed().end().index;
        let mut has_grown = false;
        while changes.position().index < end && (!has_grown || self.fits(max_bytes)) {
            let bytes = self.keys.bytes;
            changes.step(&Principal::Node, &mut self.keys.visitor())?;
            has_grown = self.keys.bytes > bytes;
            self.reached = Some((changes.position(), changes.ownership));
            tokio::task::coop::consume_budget().await;
        }
        if has_grown {
            self.fits(max_bytes);
        }
        Ok(())
    }

    fn changes<'a>(&self, node: &'a Node) -> Result<Changes<'a>, Stop> {
        Ok(Changes::resume(node, self.database, self.prefix.clone(), self.reached.ok_or(Stop::Again)?))
    }

    /// Gives this index up unless all of them fit.
    fn fits(&mut self, max_bytes: u64) -> bool {
        if self.keys.all_bytes.load(Relaxed) > max_bytes {
            self.is_too_large = true;
            self.clear();
        }
        !self.is_too_large
    }

    fn clear(&mut self) {
        self.reached = None;
        self.keys = Keys { sorted: BTreeSet::new(), bytes: 0, all_bytes: Arc::clone(&self.keys.all_bytes) };
    }
}

impl HeldIndex {
    /// Takes the last events, adds the names of a page to `window`, and returns their position.
    pub(super) fn fill(
        &mut self,
        node: &Node,
        scan: &OrderedScan,
        window: &mut Window<'_>,
    ) -> Result<Position, Stop> {
        let index = &mut *self.0;
        let mut changes = index.changes(node)?;
        index.reached = None;
        changes.drain(&Principal::Node, &mut index.keys.visitor())?;
        index.reached = Some((changes.position(), changes.ownership));

        let from =
            |name: &[u8]| index.keys.sorted.range::<[u8], _>((Bound::Included(name), Bound::Unbounded));
        let mut keys = from((&scan.from).max(&scan.prefix));
        while !window.is_full()
            && let Some(key) = keys.next().filter(|key| key.starts_with(&scan.prefix))
        {
            window.add(key);
            if let Some([start @ .., last]) = scan.folder(key) {
                // A delimiter is text, so its last byte is below 255.
                keys = from(&[start, &[last + 1]].concat());
            }
        }
        Ok(changes.position())
    }
}

impl Keys {
    fn visitor(&mut self) -> impl FnMut(&[u8], bool) {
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
