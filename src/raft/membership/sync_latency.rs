//! Measures how long this node's disk takes to sync, and for how long it has been slow while the node leads.
//!
//! A transfer of leadership goes by the 99th percentile of the last seconds: the upper bound of its histogram bucket.
//! Operators see the usual time of a sync, or the wait for one that does not end.

use std::collections::VecDeque;

use parking_lot::Mutex;
use tokio::time::{Duration, Instant};

use crate::raft::log::Unwritten;
use crate::storage::wal::Histogram;

/// A disk with a higher percentile is slow, in microseconds. This is a bound of the buckets.
const SLOW_US: u64 = 100_000;

/// A disk with at most this percentile is fast, in microseconds. This is a bound of the buckets.
pub(super) const FAST_US: u64 = 50_000;

/// Number of seconds that count.
const WINDOW_SECONDS: usize = 30;

/// The usual time of a sync is the median of this many seconds that had syncs.
const MEDIAN_SECONDS: usize = 5;

/// A disk hangs if it has stored nothing for this long while an entry or a vote waits.
pub(super) const HANG_TIME: Duration = Duration::from_secs(2);

/// Stands for a sync above all bounds.
const BEYOND_US: u64 = u64::MAX;

type Counts = [u64; 17];

/// The latency of the syncs in the last seconds.
#[derive(Default)]
pub(crate) struct SyncLatency(Mutex<Last>);

#[derive(Default)]
struct Last {
    /// The counts since the start, as of a second ago.
    known: Option<Counts>,
    /// The counts of each second.
    seconds: VecDeque<Counts>,
    p99_us: Option<u64>,
    /// The time of all syncs in `known`.
    known_us: u64,
    /// The mean of each of the last seconds that had syncs.
    means_us: VecDeque<u64>,
    /// The oldest record that waits for the disk.
    waiting: Option<Unwritten>,
    /// How long that record has been the oldest.
    waited: Duration,
    /// That record, if it was a committed entry and the disk hung at the last check.
    outrun: Option<Unwritten>,
    /// The term in which this node leads with a slow disk, and since when it is slow.
    slow: Option<(u64, Instant)>,
}

impl SyncLatency {
    /// Takes the log's histogram. Call this once a second. `leads` is the term in which this node leads, if
    /// it does.
    pub(crate) fn note(&self, histogram: &Histogram, leads: Option<u64>) {
        let mut last = self.0.lock();
        let known = last.known.replace(histogram.counts).unwrap_or_default();
        let mut second = histogram.counts;
        second.iter_mut().zip(known).for_each(|(now, before)| *now = now.saturating_sub(before));
        let second_us = histogram.sum - std::mem::replace(&mut last.known_us, histogram.sum);
        if let Some(mean_us) = second_us.checked_div(second.iter().sum()) {
            last.means_us.push_front(mean_us);
            last.means_us.truncate(MEDIAN_SECONDS);
        }
        last.seconds.push_back(second);
        if last.seconds.len() > WINDOW_SECONDS {
            last.seconds.pop_front();
        }
        last.p99_us = p99(&last.seconds, histogram.bounds);
        last.slow = match leads.filter(|_| last.p99_us.is_some_and(|p99| p99 > SLOW_US)) {
            Some(term) => last.slow.filter(|(since, _)| *since == term).or(Some((term, Instant::now()))),
            None => None,
        };
    }

    /// Takes the oldest record that waits for the disk. Call this after each `interval`.
    pub(crate) fn note_waiting(&self, record: Option<Unwritten>, interval: Duration) {
        let mut last = self.0.lock();
        let is_same = std::mem::replace(&mut last.waiting, record) == record && record.is_some();
        last.waited = if is_same { last.waited + interval } else { Duration::ZERO };
    }

    pub(crate) fn is_hung(&self) -> bool {
        self.0.lock().waited >= HANG_TIME
    }

    /// Whether the disk hangs on an entry that the others have committed without it. Call this once a second. It takes two
    /// calls, because disks that stall together do not recover in the same instant.
    pub(super) fn is_outrun(&self, committed: u64) -> bool {
        let mut last = self.0.lock();
        let is_committed =
            |record: &Unwritten| matches!(record, Unwritten::Entry(index) if *index <= committed);
        let outrun = last.waiting.filter(|record| last.waited >= HANG_TIME && is_committed(record));
        std::mem::replace(&mut last.outrun, outrun) == outrun && outrun.is_some()
    }

    /// The usual time of a sync in microseconds, or the wait so far if the disk hangs.
    pub(super) fn sync_us(&self) -> Option<u64> {
        let last = self.0.lock();
        let mut means_us = Vec::from(last.means_us.clone());
        means_us.sort_unstable();
        let hang_us = (last.waited >= HANG_TIME).then_some(last.waited.as_micros() as u64);
        means_us.get(means_us.len() / 2).copied().max(hang_us)
    }

    /// The 99th percentile in microseconds; `None` without syncs.
    pub(super) fn p99_us(&self) -> Option<u64> {
        self.0.lock().p99_us
    }

    /// Whether this node has led with a slow disk for at least `time`.
    pub(super) fn is_slow_for(&self, time: Duration) -> bool {
        self.0.lock().slow.is_some_and(|(_, since)| since.elapsed() >= time)
    }

    /// Counts the time with a slow disk from zero again.
    pub(super) fn restart_slow_time(&self) {
        self.0.lock().slow = None;
    }
}

/// The upper bound of the bucket with the 99th percentile.
fn p99(seconds: &VecDeque<Counts>, bounds: &[u64; 16]) -> Option<u64> {
    let mut sums = Counts::default();
    for second in seconds {
        sums.iter_mut().zip(second).for_each(|(sum, count)| *sum += count);
    }
    let all: u64 = sums.iter().sum();
    let wanted = all - all / 100;
    let mut below = 0;
    let bounds = bounds.iter().copied().chain([BEYOND_US]);
    let mut reached = sums.iter().zip(bounds).filter_map(|(count, bound)| {
        below += count;
        (below >= wanted).then_some(bound)
    });
    if all == 0 { None } else { reached.next() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::wal::FSYNC_BOUNDS_US;

    /// Adds `count` syncs that took `us` microseconds.
    fn add(histogram: &mut Histogram, count: u64, us: u64) {
        let bucket = FSYNC_BOUNDS_US.partition_point(|bound| *bound < us);
        histogram.counts[bucket] += count;
        histogram.sum += count * us;
    }

    fn none() -> Histogram {
        Histogram { bounds: &FSYNC_BOUNDS_US, counts: [0; 17], sum: 0 }
    }

    /// Goal: the percentile covers the last seconds only, and one slow sync in a hundred does not count.
    #[test]
    fn the_figure_is_of_the_last_seconds() {
        let (sync_latency, mut histogram) = (SyncLatency::default(), none());
        sync_latency.note(&histogram, None);
        assert_eq!(sync_latency.p99_us(), None);
        add(&mut histogram, 99, 900);
        add(&mut histogram, 1, 1_500_000);
        sync_latency.note(&histogram, None);
        assert_eq!(sync_latency.p99_us(), Some(1_000));
        add(&mut histogram, 1, 1_500_000);
        sync_latency.note(&histogram, None);
        assert_eq!(sync_latency.p99_us(), Some(2_000_000));
        add(&mut histogram, 1, 6_000_000);
        sync_latency.note(&histogram, None);
        assert_eq!(sync_latency.p99_us(), Some(2_000_000));
        for _ in 0..WINDOW_SECONDS {
            sync_latency.note(&histogram, None);
        }
        assert_eq!(sync_latency.p99_us(), None, "what is long past does not count");
        add(&mut histogram, 1, 6_000_000);
        sync_latency.note(&histogram, None);
        assert_eq!(sync_latency.p99_us(), Some(BEYOND_US));
    }

    /// Goal: one stall does not make an idle disk slow for good, and a disk that makes progress does not hang.
    #[test]
    fn a_stall_shows_only_while_it_lasts() {
        let (latency, mut histogram) = (SyncLatency::default(), none());
        for (count, us) in [(10, 900), (1, 1_100), (1, 3_000_000), (0, 0)] {
            add(&mut histogram, count, us);
            latency.note(&histogram, None);
        }
        let after = |waiting: [Option<u64>; 3]| {
            waiting
                .into_iter()
                .for_each(|index| latency.note_waiting(index.map(Unwritten::Entry), HANG_TIME / 2));
            (latency.is_hung(), latency.sync_us())
        };
        assert_eq!(after([Some(1), Some(1), Some(2)]), (false, Some(1_100)));
        assert_eq!(after([Some(2); 3]), (true, Some(3_000_000)));
        assert_eq!(after([None; 3]), (false, Some(1_100)));
    }

    /// Goal: slow time counts only for a leader. It starts anew with each term, after a pause, and after an
    /// attempt to transfer.
    #[tokio::test(start_paused = true)]
    async fn slowness_counts_within_one_term() {
        const AFTER: Duration = Duration::from_secs(60);
        let (sync_latency, mut histogram) = (SyncLatency::default(), none());
        let seconds = async |count: u64, leads: Option<u64>, us: u64, histogram: &mut Histogram| {
            for _ in 0..count {
                tokio::time::sleep(Duration::from_secs(1)).await;
                add(histogram, 3, us);
                sync_latency.note(histogram, leads);
            }
        };
        seconds(100, None, 150_000, &mut histogram).await;
        assert!(!sync_latency.is_slow_for(Duration::ZERO), "it does not lead");
        seconds(60, Some(1), 150_000, &mut histogram).await;
        assert!(!sync_latency.is_slow_for(AFTER));
        seconds(60, Some(2), 150_000, &mut histogram).await;
        assert!(!sync_latency.is_slow_for(AFTER), "another term");
        seconds(1, Some(2), 150_000, &mut histogram).await;
        assert!(sync_latency.is_slow_for(AFTER));
        sync_latency.restart_slow_time();
        seconds(60, Some(2), 150_000, &mut histogram).await;
        assert!(!sync_latency.is_slow_for(AFTER), "a try was made");
        seconds(WINDOW_SECONDS as u64, Some(2), 60_000, &mut histogram).await;
        assert!(!sync_latency.is_slow_for(Duration::ZERO), "it is slow no more");
    }
}
