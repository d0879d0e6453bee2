//! The sizes of buffers, the number of threads, and the marks below the memory limit of a container.
//!
//! ```text
//!  75 %   caches shrink, and clients that pin much memory are disconnected
//!  85 %   a cache stops growing; earlier in a small container
//!  90 %   clients lose all that they pin, a cache slows its writers, and any other store rejects values
//!  95 %   a cache rejects values too
//! ```

use super::inputs::{Load, MIB, Sizing};

pub(crate) const MAX_CACHE_BYTES: u64 = 16 * MIB;
pub(crate) const MAX_FEED_BYTES: u64 = 16 * MIB;
pub(crate) const MAX_SIDE_BUFFER_BYTES: u64 = 256 * MIB;

/// The smallest container in which a node works under load.
pub(crate) const MIN_CONTAINER_BYTES: u64 = 48 * MIB;

/// The resident memory of a node without keys.
const BASE_BYTES: u64 = 8 * MIB;

/// The least memory that a cache leaves free. Half is for requests in flight. The other half is for the pages of the
/// program, which the kernel would otherwise read from disk again and again.
const MIN_MARGIN_BYTES: u64 = 24 * MIB;

/// The memory of Argon2.
const PASSWORD_HASH_BYTES: u64 = 19 * MIB;

/// Memory for everything but a store without a limit: clients, the log, snapshots.
const HEADROOM_BYTES: u64 = 384 * MIB;

/// A node that is short of memory keeps this much of a cache.
const MIN_CACHE_BYTES: u64 = 256 << 10;

/// Each thread keeps some megabytes in the allocator, so a node uses one core for this much memory.
const BYTES_PER_CORE: u64 = 64 * MIB;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MemorySizes {
    /// The recent entries of the log.
    pub(crate) cache_bytes: u64,
    /// The recent events. The events of protected keys may take as much again.
    pub(crate) feed_bytes: u64,
    /// The same until the first client reads them.
    pub(crate) unread_feed_bytes: u64,
    /// The old values that wait for a running snapshot.
    pub(crate) side_buffer_bytes: u64,
}

impl Sizing {
    pub(crate) fn memory_sizes(&self, load: &Load) -> MemorySizes {
        let configured = &self.configured;
        let scale_bytes = self.scale_bytes(load.max_bytes);
        // A member serves followers from its cache, and the watchers of other members from its feed.
        let recent_bytes =
            if self.has_peers { self.container() / 64 } else { scale_bytes / 256 }.max(MIN_CACHE_BYTES);
        let cache_bytes = if load.is_short_of_memory { MIN_CACHE_BYTES } else { recent_bytes };
        let unread_bytes = if self.has_peers { recent_bytes } else { cache_bytes };
        MemorySizes {
            cache_bytes: configured.cache_bytes.unwrap_or(cache_bytes.min(MAX_CACHE_BYTES)),
            feed_bytes: configured.feed_bytes.unwrap_or((self.container() / 16).min(MAX_FEED_BYTES)),
            unread_feed_bytes: configured.feed_bytes.unwrap_or(unread_bytes.min(MAX_FEED_BYTES)),
            side_buffer_bytes: configured
                .side_buffer_bytes
                .unwrap_or((self.store_bytes(load.max_bytes) / 32).clamp(2 * MIB, MAX_SIDE_BUFFER_BYTES)),
        }
    }

    /// The memory that the user expects the node to stay within.
    pub(super) fn scale_bytes(&self, max_bytes: u64) -> u64 {
        self.container().min(self.store_bytes(max_bytes).saturating_mul(2))
    }

    /// An upper bound for the store.
    fn store_bytes(&self, max_bytes: u64) -> u64 {
        if max_bytes == 0 { self.container() } else { self.container().min(max_bytes) }
    }

    /// The cores for which a node with this store limit starts threads.
    pub(crate) fn cores(&self, available: usize, max_bytes: u64) -> usize {
        (self.scale_bytes(max_bytes) / BYTES_PER_CORE).clamp(1, available as u64) as usize
    }

    /// The number of passwords that may be hashed at once.
    pub(crate) fn password_hashes(&self) -> usize {
        (self.container() / 12 / PASSWORD_HASH_BYTES).max(1) as usize
    }

    /// The budget of all requests and replies.
    pub(crate) fn client_bytes(&self) -> u64 {
        (self.container() / 8).min(128 * MIB)
    }

    /// The messages that wait for subscribers beyond that budget, if `client-output-buffer-limit` asks for it.
    pub(crate) fn backlog_bytes(&self) -> u64 {
        self.container() / 8
    }

    /// The entries in flight between a leader and one follower.
    pub(crate) fn replication_bytes(&self) -> u32 {
        (self.container() / 32).clamp(MIB, 32 * MIB) as u32
    }

    /// The sorted keys of all protected prefixes that clients list.
    pub(crate) fn index_bytes(&self) -> u64 {
        (self.container() / 32).min(64 * MIB)
    }

    /// The table that tells why keys are gone.
    pub(crate) fn removals_bytes(&self, max_bytes: u64) -> u64 {
        (self.store_bytes(max_bytes) / 64).clamp(MIB, 4 * MIB)
    }

    /// The memory that a command may take while it runs. Resident memory includes free pages of the allocator, so some
    /// is always there.
    pub(crate) fn spare_bytes(&self, resident_bytes: u64) -> u64 {
        self.percent(95).saturating_sub(resident_bytes).max((self.container() / 16).clamp(4 * MIB, 64 * MIB))
    }

    /// The accounted bytes at which a store without a limit stops growing.
    pub(crate) fn unlimited_store_bytes(&self) -> u64 {
        self.container_bytes.map_or(u64::MAX, |limit| limit - HEADROOM_BYTES.clamp(limit / 4, limit / 2))
    }

    /// The highest limit that suits a store which cannot evict.
    pub(crate) fn advised_store_bytes(&self) -> u64 {
        self.percent(75).min(self.max_store_with_files_bytes())
    }

    /// The resident memory from which the node gives up buffers.
    pub(crate) fn pressure_bytes(&self) -> u64 {
        self.percent(75).min(self.target_bytes() / 10 * 9)
    }

    /// The resident memory that a cache keeps to.
    pub(crate) fn target_bytes(&self) -> u64 {
        let hash_bytes = if self.has_password_hashes { PASSWORD_HASH_BYTES } else { 0 };
        self.percent(85).min(self.container().saturating_sub(MIN_MARGIN_BYTES + hash_bytes))
    }

    /// The part of that which is left for keys.
    pub(super) fn store_room_bytes(&self) -> u64 {
        self.target_bytes().saturating_sub(BASE_BYTES)
    }

    /// The resident memory from which writers slow down.
    pub(crate) fn throttle_bytes(&self) -> u64 {
        self.target_bytes() + (self.container() - self.target_bytes()) / 3
    }

    /// The resident memory from which the node stores no value at all.
    pub(crate) fn critical_bytes(&self, is_cache: bool) -> u64 {
        self.percent(if is_cache { 95 } else { 90 })
    }

    fn percent(&self, percent: u64) -> u64 {
        self.container() / 100 * percent
    }
}

/// The usual resident memory of a store with these accounted bytes.
pub(crate) fn resident_store_bytes(bytes: u64) -> u64 {
    bytes + bytes / 4
}
