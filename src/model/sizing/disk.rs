//! The sizes of files.
//!
//! A single server stays within five times its data, plus 16 MiB:
//!
//! ```text
//! two snapshots and the reserve                                    2.5
//! log: two intervals, and the writes during the next snapshot      3 x 0.75
//! segments that are partly purged, partly filled or spare          4 x 1/16
//! ```
//!
//! Heavy writes on a disk with ample space add up to 64 MiB. A node keeps a longer log for lagging members, for an undo
//! window, and after a flush.
//!
//! The interval between snapshots grows with the data, so that the share of a write in them stays the same. Above
//! [`BASE_EVERY_BYTES`], it takes only disk space that nothing else needs.

use super::inputs::{Load, MIB, Sizing};
use super::memory::resident_store_bytes;

pub(crate) const MAX_SEGMENT_BYTES: u64 = 64 * MIB;
pub(crate) const MAX_KEEP_BYTES: u64 = 256 * MIB;
pub(crate) const BASE_EVERY_BYTES: u64 = 512 * MIB;
pub(crate) const MAX_EVERY_ENTRIES: u64 = 1_000_000;

/// A segment holds at least a full round, beside the reserve of the log.
const MIN_SEGMENT_BYTES: u64 = 2 * MIB;
const MIN_EVERY_ENTRIES: u64 = 1 << 15;

/// A new segment takes several syncs, first at the leader and then at its followers. On slow disks, shorter segments
/// would end before the next one is ready.
const MIN_MEMBER_SEGMENT_BYTES: u64 = 16 * MIB;

/// Heavy writes lengthen the interval by up to this much. The log has that twice, and its segments grow by a little.
const MAX_BURST_BYTES: u64 = 28 * MIB;

/// They do so only if the log could take this much.
const AMPLE_BYTES: u64 = 1 << 30;

/// The share of the log in the file descriptors that connections cannot take.
const MAX_SEGMENTS: u64 = 128;

/// Segments grow up to this size if a long interval would need more of them.
const MAX_LONG_SEGMENT_BYTES: u64 = 1 << 30;

/// The memory of an entry in the index of the log.
const INDEX_ENTRY_BYTES: u64 = 32;
const MAX_UNDO_INDEX_BYTES: u64 = 1 << 30;

/// Twice the bytes in flight to a follower, so that the log's own purges do not end a lack of space again and again.
const MAX_HEADROOM_BYTES: u64 = 128 * MIB;

/// The parts of the reserve. A larger snapshot has to find its own space.
const MAX_SNAPSHOT_RESERVE_BYTES: u64 = 256 * MIB;
const MAX_SEGMENT_RESERVE_BYTES: u64 = 64 * MIB;

/// Bytes of a snapshot besides those that the store accounts for.
const SNAPSHOT_OVERHEAD_BYTES: u64 = 64 << 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DiskSizes {
    pub(crate) segment_bytes: u64,
    /// A snapshot is due after this much log.
    pub(crate) every_bytes: u64,
    pub(crate) every_entries: u64,
    /// The log that stays for lagging members, whichever is less.
    pub(crate) keep_bytes: u64,
    pub(crate) keep_entries: u64,
    /// The maximum log that stays for a member which catches up from a snapshot.
    pub(crate) catch_up_bytes: u64,
    /// Above this, writers slow down for the snapshot that shortens the log.
    pub(crate) max_log_bytes: Option<u64>,
    /// Above this, the segments are left from a larger load or configuration, and the node frees them.
    pub(crate) max_segment_files_bytes: Option<u64>,
}

/// The space that a node sets aside for a full disk.
pub(crate) struct Reserve {
    /// Enough for one snapshot.
    pub(crate) min_bytes: u64,
    pub(crate) wanted_bytes: u64,
}

impl Sizing {
    pub(crate) fn disk_sizes(&self, load: &Load) -> DiskSizes {
        let configured = &self.configured;
        let has_long_log = self.has_long_log() || load.has_flush;
        // A small store under heavy writes takes about ten snapshots a second at most.
        let data_bytes = load.data_bytes.max(load.log_bytes_per_s / 8);
        let calm_interval =
            (data_bytes / 4 * 3).max(if has_long_log { BASE_EVERY_BYTES } else { MIN_SEGMENT_BYTES });
        // A log holds up to three intervals.
        let spare_bytes = self.spare_log_bytes(load.data_bytes.saturating_mul(3));
        // With ample space, an interval covers a second of writes.
        let max_burst_bytes = if has_long_log || spare_bytes < AMPLE_BYTES { 0 } else { MAX_BURST_BYTES };
        let burst_bytes = load.log_bytes_per_s.saturating_sub(calm_interval).min(max_burst_bytes);
        let wanted_interval = calm_interval + burst_bytes;
        let interval = wanted_interval.min((spare_bytes / 3).max(BASE_EVERY_BYTES));
        // On a disk, a snapshot is not worth its writes before the log is as long as the store.
        let max_interval =
            if self.is_on_tmpfs { self.log_share() } else { self.log_share().max(load.data_bytes) };
        let every_bytes = configured.every_bytes.unwrap_or(interval).min(max_interval);
        // Each segment takes a file descriptor, so a long log has long segments.
        let long_segment_bytes = (3 * interval.min(every_bytes) / MAX_SEGMENTS).next_power_of_two();
        let segment_bytes = if long_segment_bytes > MAX_SEGMENT_BYTES {
            configured.segment_bytes.unwrap_or(long_segment_bytes)
        } else {
            let of_log = load.log_bytes / if has_long_log { 8 } else { 48 };
            self.segment_bytes((data_bytes / 16).max(burst_bytes / 7).max(of_log))
        };
        let memory = if has_long_log { self.container() } else { self.scale_bytes(load.max_bytes) };
        // The index holds two intervals.
        let index_bytes = memory / if load.has_flush { 8 } else { 32 };
        let every_entries = (index_bytes / INDEX_ENTRY_BYTES).clamp(MIN_EVERY_ENTRIES, MAX_EVERY_ENTRIES);
        let is_bounded = !has_long_log && interval == wanted_interval;
        // The writes during a snapshot get no more room, because that snapshot takes no longer.
        let log_bytes = 3 * every_bytes - burst_bytes.min(every_bytes);
        DiskSizes {
            segment_bytes,
            every_bytes,
            every_entries: configured.every_entries.unwrap_or(every_entries),
            keep_bytes: configured
                .keep_bytes
                .unwrap_or(if has_long_log { MAX_KEEP_BYTES } else { 0 })
                .min(self.log_share()),
            keep_entries: configured
                .keep_bytes
                .map_or(self.container() / 16 / INDEX_ENTRY_BYTES, |_| u64::MAX),
            catch_up_bytes: self
                .spare_log_bytes(snapshot_space_bytes(load.data_bytes))
                .min(MAX_SEGMENTS * segment_bytes),
            max_log_bytes: (is_bounded || self.is_on_tmpfs).then(|| log_bytes + segment_bytes),
            max_segment_files_bytes: is_bounded.then(|| log_bytes + 4 * segment_bytes),
        }
    }

    /// The size to which the log may grow, if further snapshots take `snapshot_bytes`. The other half of the space is for
    /// the rest of the machine, such as the other nodes of a Compose cluster.
    fn spare_log_bytes(&self, snapshot_bytes: u64) -> u64 {
        if self.is_on_tmpfs {
            return 0;
        }
        let file_bytes = MAX_SEGMENTS * self.configured.segment_bytes.unwrap_or(MAX_LONG_SEGMENT_BYTES);
        (self.log_space_bytes.saturating_sub(snapshot_bytes) / 2).min(file_bytes)
    }

    /// The reserve of a store of `store_bytes`. A single server counts on the space of its older snapshots. A member also
    /// reserves a second snapshot and some segments, so that it can follow its leader while it frees space.
    pub(crate) fn reserve(
        &self,
        store_bytes: u64,
        older_snapshots_bytes: u64,
        segment_bytes: u64,
    ) -> Reserve {
        let snapshot = snapshot_space_bytes(store_bytes + SNAPSHOT_OVERHEAD_BYTES);
        if !self.has_long_log() || self.has_files_in_container() {
            let bytes = snapshot.saturating_sub(older_snapshots_bytes).min(MAX_SNAPSHOT_RESERVE_BYTES);
            return Reserve { min_bytes: bytes, wanted_bytes: bytes };
        }
        let min_bytes = snapshot.min(MAX_SNAPSHOT_RESERVE_BYTES);
        let wanted_bytes = 2 * min_bytes + (4 * segment_bytes).min(MAX_SEGMENT_RESERVE_BYTES);
        Reserve { min_bytes, wanted_bytes: wanted_bytes.min(self.usable_disk_bytes() / 8).max(min_bytes) }
    }

    /// The maximum size of the snapshots and the log of an undo window.
    pub(crate) fn undo_bytes(&self) -> u64 {
        self.usable_disk_bytes() / 4
    }

    /// The same for the states before flushes, if they could take `space_bytes`. Nobody has planned the disk for them, so they
    /// leave half of that. On a tmpfs without a window, they stay within the log that [`Sizing::store_within`] counts.
    pub(crate) fn flush_bytes(&self, space_bytes: u64) -> u64 {
        let is_unplanned = self.is_on_tmpfs && !self.has_undo_window;
        let bytes = if is_unplanned { 2 * self.log_share().min(BASE_EVERY_BYTES) } else { self.undo_bytes() };
        bytes.min(space_bytes / 2).max(1)
    }

    /// The maximum number of entries in either.
    pub(crate) fn undo_entries(free_memory_bytes: u64) -> u64 {
        (free_memory_bytes / 4).min(MAX_UNDO_INDEX_BYTES) / INDEX_ENTRY_BYTES
    }

    /// The largest store that fits into its container together with its files.
    pub(crate) fn max_store_with_files_bytes(&self) -> u64 {
        match self.has_files_in_container() {
            true => self.store_within(self.store_room_bytes(), resident_store_bytes(MIB)),
            false => u64::MAX,
        }
    }

    /// The largest store whose files fit on its tmpfs.
    pub(super) fn max_store_on_tmpfs_bytes(&self) -> u64 {
        self.disk_bytes.filter(|_| self.is_on_tmpfs).map_or(u64::MAX, |bytes| self.store_within(bytes, 0))
    }

    /// The store whose files on a tmpfs, and `other_bytes_per_mib`, fit into `bytes`.
    fn store_within(&self, bytes: u64, other_bytes_per_mib: u64) -> u64 {
        let window = if self.has_undo_window { self.undo_bytes() } else { 0 };
        let log =
            3 * self.log_share().min(BASE_EVERY_BYTES) + 3 * self.segment_bytes(MAX_SEGMENT_BYTES) + window;
        // Two snapshots, an unfinished snapshot or dump, and the reserve.
        let bytes_per_mib = (3 + self.redis_copies) * MIB + MIB / 2 + other_bytes_per_mib;
        (bytes.saturating_sub(log) / bytes_per_mib).max(1) * MIB
    }

    fn segment_bytes(&self, wanted_bytes: u64) -> u64 {
        let least_bytes = if self.has_peers && !self.is_on_tmpfs { MIN_MEMBER_SEGMENT_BYTES } else { 0 };
        let bytes = wanted_bytes
            .max(least_bytes)
            .min(self.log_share() / 4)
            .clamp(MIN_SEGMENT_BYTES, MAX_SEGMENT_BYTES);
        self.configured.segment_bytes.unwrap_or(1 << bytes.ilog2())
    }

    /// Whether the node keeps more log than its own snapshots need, even without a flush.
    pub(crate) fn has_long_log(&self) -> bool {
        self.has_peers
            || self.has_undo_window
            || self.configured.every_bytes.is_some()
            || self.configured.keep_bytes > Some(0)
    }

    /// Whether the files count toward the memory limit.
    pub(crate) fn has_files_in_container(&self) -> bool {
        self.is_on_tmpfs && self.container_bytes.is_some()
    }

    fn usable_disk_bytes(&self) -> u64 {
        self.disk_bytes.unwrap_or(u64::MAX).min(if self.is_on_tmpfs {
            self.container() / 2
        } else {
            u64::MAX
        })
    }

    /// On a small disk, this is enough log for a snapshot, and enough to keep behind it.
    fn log_share(&self) -> u64 {
        self.usable_disk_bytes() / 16
    }
}

/// The free space that a snapshot of about `bytes` needs.
pub(crate) fn snapshot_space_bytes(bytes: u64) -> u64 {
    bytes.saturating_add(bytes / 5)
}

/// The free space at which a full disk takes writes again. It leaves out the two segments that a log always has.
pub(crate) fn log_headroom_bytes(disk_bytes: u64, segment_bytes: u64) -> u64 {
    MAX_HEADROOM_BYTES.min((disk_bytes.saturating_sub(2 * segment_bytes) / 5 * 2).max(disk_bytes / 8))
}

#[cfg(test)]
mod tests {
    use super::*;

    const GIB: u64 = 1 << 30;

    fn member(disk_bytes: u64, log_space_bytes: u64) -> Sizing {
        Sizing { has_peers: true, log_space_bytes, ..Sizing::default() }.on_disk(disk_bytes)
    }

    fn interval(sizing: Sizing, data_bytes: u64) -> u64 {
        sizing.disk_sizes(&Load { data_bytes, ..Load::default() }).every_bytes
    }

    #[test]
    fn the_interval_grows_with_the_data() {
        let member = member(1_000 * GIB, 900 * GIB);
        assert_eq!(
            [400 * MIB, 4 * GIB, 32 * GIB].map(|data| interval(member, data)),
            [512 * MIB, 3 * GIB, 24 * GIB]
        );
        let single = Sizing { has_peers: false, ..member };
        assert_eq!([400 * MIB, 4 * GIB].map(|data| interval(single, data)), [300 * MIB, 3 * GIB]);
    }

    #[test]
    fn heavy_writes_add_at_most_64_mib_and_only_on_an_ample_disk() {
        let ample = Sizing { has_peers: false, ..member(1_000 * GIB, 900 * GIB) };
        let (tight, tmpfs) =
            (Sizing { log_space_bytes: GIB, ..ample }, Sizing { is_on_tmpfs: true, ..ample });
        for data_bytes in [0, 10 * MIB, 100 * MIB] {
            let bound = |sizing: Sizing, log_bytes_per_s| {
                let sizes = sizing.disk_sizes(&Load { data_bytes, log_bytes_per_s, ..Load::default() });
                sizes.max_segment_files_bytes.unwrap()
            };
            let added = bound(ample, 200 * MIB) - bound(tight, 200 * MIB);
            assert!((56 * MIB..=64 * MIB).contains(&added), "{added}");
            assert_eq!(bound(tmpfs, 200 * MIB), bound(tight, 200 * MIB));
            assert_eq!(bound(ample, MIB), bound(tight, 0));
        }
    }

    /// Goal: `config show` asks for the sizes of a full store, which may have no limit.
    #[test]
    fn a_store_beyond_the_disk_has_the_base_interval() {
        for has_peers in [false, true] {
            let sizing = Sizing { has_peers, ..member(1_000 * GIB, 900 * GIB) };
            assert_eq!([u64::MAX / 3 + 1, u64::MAX].map(|data| interval(sizing, data)), [512 * MIB; 2]);
        }
    }

    #[test]
    fn a_long_interval_takes_only_spare_resources() {
        let roomy = member(1_000 * GIB, 900 * GIB);
        assert_eq!(interval(Sizing { log_space_bytes: 10 * GIB, ..roomy }, 4 * GIB), 512 * MIB);
        assert_eq!(interval(Sizing { is_on_tmpfs: true, ..roomy }, 4 * GIB), 512 * MIB);
        for data_bytes in [GIB, 4 * GIB, 200 * GIB] {
            let sizes = roomy.disk_sizes(&Load { data_bytes, ..Load::default() });
            assert!(
                3 * sizes.every_bytes / sizes.segment_bytes <= 128 && sizes.segment_bytes <= GIB,
                "{sizes:?}"
            );
        }
    }

    /// Goal: the 16 GiB that the guide gives a node with 4 GiB of data suffice, also if nodes share a file system.
    #[test]
    fn the_sizes_of_the_guide_hold() {
        let data = 4 * GIB;
        for nodes in [1, 3] {
            let disk = nodes * 16 * GIB;
            // Each node has two snapshots, the log between them, and the log since the newer one.
            let mut older = 0;
            let mut newer = 0;
            for _ in 0..1_000 {
                newer += 64 * MIB;
                let free = disk - nodes * (2 * data + older + newer);
                if newer >= interval(member(disk, free + older + newer), data) {
                    assert!(
                        free >= nodes * data + GIB,
                        "{nodes} nodes have {free} bytes for their snapshots"
                    );
                    older = std::mem::take(&mut newer);
                }
            }
        }
    }
}
