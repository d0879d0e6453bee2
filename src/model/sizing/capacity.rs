//! [`Capacity`]: estimates the accounted bytes that fit into a container, from samples of the resident memory.
//!
//! ```text
//! capacity = backed bytes + (target - recent peak)      if the peak is below the target
//!          = backed bytes - (recent low - target)       if even the low is above it
//! ```
//!
//! So a store does not grow into memory that the node needs now and then, and a short peak evicts nothing. The backed
//! bytes fall only as far as the resident memory does. So evictions that free no memory cause no further ones.
//!
//! The recent low of the other processes in the control group then lowers the capacity, but never below its floor.

use std::time::Duration;

use super::inputs::{MIB, Sizing};

/// The estimate looks at this window and the last one. The allocator returns free pages within one.
const WINDOW: Duration = Duration::from_secs(2);

/// Keys never take this many times their accounted bytes. Memory beyond that has another cause, and evicts nothing.
const MAX_OVERHEAD_FACTOR: u64 = 3;

/// A sample of the memory that the kernel cannot reclaim.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MemoryUse {
    /// That of this process, with its swap and its files on a tmpfs.
    pub(crate) resident_bytes: u64,
    /// The part of that which clients hold.
    pub(crate) client_bytes: u64,
    /// The rest of the control group: other processes, and the buffers of sockets. Under a limit that only throttles, it is
    /// the part of them that does not fit between that limit and the one that kills.
    pub(crate) other_bytes: u64,
}

impl MemoryUse {
    pub(crate) fn total_bytes(&self) -> u64 {
        self.resident_bytes + self.other_bytes
    }
}

/// The accounted bytes that fit into a container.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Estimate {
    pub(crate) bytes: u64,
    /// The same if the node were alone in it, and only a limit that kills counted.
    pub(crate) sole_bytes: u64,
}

impl Estimate {
    pub(crate) const UNBOUNDED: Estimate = Estimate { bytes: u64::MAX, sole_bytes: u64::MAX };
}

#[derive(Default)]
pub(crate) struct Capacity {
    /// The accounted bytes that the resident memory has room for.
    backed_bytes: u64,
    estimate: Option<u64>,
    /// By how much the recent low is above the target.
    excess: u64,
    /// The memory of clients in the last sample.
    client_bytes: u64,
    last: Window,
    present: Window,
}

#[derive(Clone, Copy, Default)]
struct Window {
    age: Duration,
    /// The extremes of the resident memory without that of clients.
    low: u64,
    peak: u64,
    client_peak: u64,
    other_low: u64,
}

impl Capacity {
    /// Takes a sample, `elapsed` after the last one. Returns the estimate.
    pub(crate) fn observe(
        &mut self,
        sizing: &Sizing,
        used: MemoryUse,
        store_bytes: u64,
        elapsed: Duration,
    ) -> Estimate {
        self.present.other_low = self.present.other_low.min(used.other_bytes);
        // The pages of a client stay resident for a while after it has freed them. They evict nothing, but the store must
        // not count on them either: they may be gone already.
        self.present.client_peak = self.present.client_peak.max(used.client_bytes);
        let low = used.resident_bytes.saturating_sub(self.present.client_peak.max(self.last.client_peak));
        // Freeing takes a moment.
        let client_bytes =
            std::mem::replace(&mut self.client_bytes, used.client_bytes).max(used.client_bytes);
        let own = used.resident_bytes.saturating_sub(client_bytes);
        self.present.low = self.present.low.min(low);
        self.present.peak = self.present.peak.max(own);
        self.present.age += elapsed;
        if self.present.age >= WINDOW {
            // A fall above the target counts once the low follows it.
            let fall = self.last.peak.min(sizing.target_bytes()).saturating_sub(self.present.peak);
            self.backed_bytes = self.backed_bytes.saturating_sub(fall);
            self.last = self.present;
            self.present = Window { low, peak: own, other_low: used.other_bytes, ..Window::default() };
        }
        let excess = self.present.low.min(self.last.low).saturating_sub(sizing.target_bytes());
        self.backed_bytes = self.backed_bytes.saturating_sub(self.excess.saturating_sub(excess));
        self.excess = excess;
        // Writes in flight take the store past the estimate, which must not follow them.
        self.backed_bytes = self.backed_bytes.max(store_bytes.min(self.estimate.unwrap_or(u64::MAX)));
        let peak = self.present.peak.max(self.last.peak);
        let floor = (sizing.store_room_bytes() / MAX_OVERHEAD_FACTOR).max(MIB);
        let room = sizing.target_bytes().saturating_sub(peak);
        let sole_bytes = *self.estimate.insert((self.backed_bytes + room).saturating_sub(excess).max(floor));
        let other_bytes = self.present.other_low.min(self.last.other_low);
        Estimate { bytes: sole_bytes.saturating_sub(other_bytes).max(floor), sole_bytes }
    }

    /// The upper bound that files on a tmpfs set.
    pub(crate) fn max_bytes(sizing: &Sizing) -> u64 {
        sizing.max_store_on_tmpfs_bytes().min(sizing.max_store_with_files_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A full cache in 1,000 MiB, whose target is 850 MiB.
    struct Cache {
        capacity: Capacity,
        store: u64,
        /// The memory of other processes.
        others: u64,
    }

    impl Cache {
        fn full() -> Cache {
            let mut cache = Cache { capacity: Capacity::default(), store: 0, others: 0 };
            assert_eq!(cache.run(60, 0, |store| store + 50), 800);
            cache
        }

        /// Returns the size of the store after `seconds` of writes. All sizes are in MiB.
        fn run(&mut self, seconds: u64, clients: u64, resident: impl Fn(u64) -> u64) -> u64 {
            let sizing = Sizing { container_bytes: Some(1_000 * MIB), ..Sizing::default() };
            for _ in 0..seconds * 10 {
                let used = MemoryUse {
                    resident_bytes: resident(self.store) * MIB,
                    client_bytes: clients * MIB,
                    other_bytes: self.others * MIB,
                };
                let estimate =
                    self.capacity.observe(&sizing, used, self.store * MIB, Duration::from_millis(100));
                self.store = (self.store + 10).min(estimate.bytes / MIB);
            }
            self.store
        }
    }

    #[test]
    fn the_store_follows_the_overhead() {
        let mut cache = Cache::full();
        assert_eq!(cache.run(60, 0, |store| store + 100), 750);
        assert_eq!(cache.run(60, 0, |store| store + 20), 830);
    }

    #[test]
    fn evictions_that_free_nothing_end() {
        let mut cache = Cache::full();
        for _ in 0..20 {
            cache.run(1, 0, |_| 890);
            assert_eq!(cache.run(7, 0, |_| 870), 780);
        }
    }

    #[test]
    fn clients_and_short_peaks_evict_nothing() {
        assert_eq!(Cache::full().run(60, 90, |store| store + 140), 800);
        assert_eq!(Cache::full().run(1, 0, |store| store + 140), 800);
    }

    #[test]
    fn a_dropped_client_leaves_no_space_twice() {
        let mut cache = Cache::full();
        cache.run(10, 90, |store| store + 140);
        assert_eq!(cache.run(1, 0, |store| store + 50), 800);
    }

    #[test]
    fn other_processes_shrink_the_cache_but_never_empty_it() {
        let beside = |others, seconds| Cache { others, ..Cache::full() }.run(seconds, 0, |store| store + 50);
        assert_eq!([beside(100, 1), beside(100, 60), beside(900, 60)], [800, 700, 280]);
    }

    #[test]
    fn a_flushed_store_refills_its_resident_pages() {
        let mut cache = Cache { store: 0, ..Cache::full() };
        assert_eq!(cache.run(10, 0, |_| 850), 800);
    }
}
