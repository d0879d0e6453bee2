//! [`Capacity`]: estimates the accounted bytes that fit into a container, from samples of the resident memory.
//!
//! ```text
//! capacity = backed bytes + (target - recent peak)      if the peak is below the target
//!          = backed bytes - (recent low - target)       if even the low is above it
//! ```
//!
//! So a store does not grow into memory that the node needs now and then, and a short peak evicts nothing. The backed
//! bytes fall only as far as the resident memory does. So evictions that free no memory cause no further ones.

use std::time::Duration;

use super::inputs::{MIB, Sizing};

/// The estimate looks at this window and the last one. The allocator returns free pages within one.
const WINDOW: Duration = Duration::from_secs(2);

/// Keys never take this many times their accounted bytes. Memory beyond that has another cause, and evicts nothing.
const MAX_OVERHEAD_FACTOR: u64 = 3;

/// A sample of the memory that the kernel cannot reclaim.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MemoryUse {
    pub(crate) resident_bytes: u64,
    /// The part of that in the buffers of clients.
    pub(crate) client_bytes: u64,
}

#[derive(Default)]
pub(crate) struct Capacity {
    /// The accounted bytes that the resident memory has room for.
    backed_bytes: u64,
    estimate: Option<u64>,
    /// By how much the recent low is above the target.
    excess: u64,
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
}

impl Capacity {
    /// Takes a sample, `elapsed` after the last one. Returns the estimate.
    pub(crate) fn observe(
        &mut self,
        sizing: &Sizing,
        used: MemoryUse,
        store_bytes: u64,
        elapsed: Duration,
    ) -> u64 {
        // The pages of a client stay resident for a while after it has freed them.
        self.present.client_peak = self.present.client_peak.max(used.client_bytes);
        let own = used.resident_bytes.saturating_sub(self.present.client_peak.max(self.last.client_peak));
        self.present.low = self.present.low.min(own);
        self.present.peak = self.present.peak.max(own);
        self.present.age += elapsed;
        if self.present.age >= WINDOW {
            // A fall above the target counts once the low follows it.
            let fall = self.last.peak.min(sizing.target_bytes()).saturating_sub(self.present.peak);
            self.backed_bytes = self.backed_bytes.saturating_sub(fall);
            self.last = self.present;
            self.present = Window { low: own, peak: own, ..Window::default() };
        }
        let excess = self.present.low.min(self.last.low).saturating_sub(sizing.target_bytes());
        self.backed_bytes = self.backed_bytes.saturating_sub(self.excess.saturating_sub(excess));
        self.excess = excess;
        // Writes in flight take the store past the estimate, which must not follow them.
        self.backed_bytes = self.backed_bytes.max(store_bytes.min(self.estimate.unwrap_or(u64::MAX)));
        let room = sizing.target_bytes().saturating_sub(self.present.peak.max(self.last.peak));
        let floor = (sizing.store_room_bytes() / MAX_OVERHEAD_FACTOR).max(MIB);
        *self.estimate.insert((self.backed_bytes + room).saturating_sub(excess).max(floor))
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
    }

    impl Cache {
        fn full() -> Cache {
            let mut cache = Cache { capacity: Capacity::default(), store: 0 };
            assert_eq!(cache.run(60, 0, |store| store + 50), 800);
            cache
        }

        /// Returns the size of the store after `seconds` of writes. All sizes are in MiB.
        fn run(&mut self, seconds: u64, clients: u64, resident: impl Fn(u64) -> u64) -> u64 {
            let sizing = Sizing { container_bytes: Some(1_000 * MIB), ..Sizing::default() };
            for _ in 0..seconds * 10 {
                let used =
                    MemoryUse { resident_bytes: resident(self.store) * MIB, client_bytes: clients * MIB };
                let estimate =
                    self.capacity.observe(&sizing, used, self.store * MIB, Duration::from_millis(100));
                self.store = (self.store + 10).min(estimate / MIB);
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
    fn a_flushed_store_refills_its_resident_pages() {
        let mut cache = Cache { store: 0, ..Cache::full() };
        assert_eq!(cache.run(10, 0, |_| 850), 800);
    }
}
