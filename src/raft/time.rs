//! Cluster time: the time with which the leader stamps entries. Deadlines of keys are counted in it.
//!
//! Cluster time is based on the boot clock of the leader's machine. So it never goes back, and a step of a
//! wall clock does not move it. While a node leads, it moves its course slowly toward the median wall
//! clock of the voters, by at most [`MAX_SLEW_PPM`].
//!
//! The leader's time travels with its messages. A follower estimates it from the last one, unless that is later than
//! a slow clock can explain. A new leader continues from its estimate. If it has none, it takes the highest estimate
//! of another member. Only if no member has one, after a cold start of the whole cluster, does it take the
//! lower median of the wall clocks. Even then time does not begin before the last entry of the log, nor
//! before the time that this node noted on disk (`time_note`).
//!
//! Clients name times by the wall clock. So the leader also keeps the offset from cluster time to the wall clocks of a
//! majority of the voters, and sends it with its stamps. It is 0 unless a clock was set. An offset above [`MAX_SLEWED_MS`]
//! stays, also through a cold start.
//!
//! ```text
//! leading     now = at + (boot - since) * (1 + slew)      at, since: both clocks at the last steering
//! following   now = boot + offset                         offset: stamp - boot
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use std::sync::atomic::{AtomicBool, AtomicI64};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::model::{ClockOffset, Timestamp};
use crate::platform::clock::Clock;

/// Largest difference in rate between cluster time and the boot clock, in parts per million.
pub(crate) const MAX_SLEW_PPM: i64 = 500;

/// The slowest clock that is allowed for, in percent of the rate of another node's.
pub(crate) const MIN_CLOCK_RATE_PERCENT: u32 = 70;

/// The way out of a cluster time that is far from the wall clock.
pub(crate) const CLOCK_ADVICE: &str = "If that clock is right, the cluster has once started with a wrong one. To end the offset, \
     `kvorum export` the keys, and `kvorum import` them into a new cluster (docs/operate/runbooks.md#kvorumclockoffset)";

/// Steering closes an offset up to this size, within six hours. It would take months for a larger one, and shift every
/// deadline meanwhile.
const MAX_SLEWED_MS: u64 = 10_000;

/// An offset ends once steering has brought the clocks this close.
const CLOSED_MS: u64 = 500;

/// Steering aims to close the offset to the wall clocks in this time, within [`MAX_SLEW_PPM`].
const SLEW_HORIZON: Duration = Duration::from_secs(10);

/// How long a stamp of the leader, or a member's report of its clocks, counts.
const REPORT_LIFETIME: Duration = Duration::from_secs(10);

/// A member's report of its clocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Clocks {
    /// Its estimate of cluster time, if it has one.
    pub(crate) estimate: Option<Timestamp>,
    /// Its wall clock.
    pub(crate) wall: Timestamp,
}

/// Cluster time as this node knows it.
///
/// Invariants:
///
/// * On a leader, time never goes back, and its rate differs from the boot clock by at most [`MAX_SLEW_PPM`].
/// * A new leader starts at or after the time of the last entry in its log.
/// * A step of a wall clock never moves time by a step.
/// * The offset changes only as far as the wall clocks of a majority of the voters demand.
///
/// An example: the leader stamps a key with a deadline in 10 s, and dies 4 s later. The new leader continues
/// from its own estimate of cluster time, whatever its wall clock shows. So the key has 6 s left, plus or
/// minus the network delay of the last stamp.
///
/// ```text
///   boot clock of A   100.0 -------- 104.0 X                            (A dies)
///   cluster time      12:00:00 ----- 12:00:04 ---------- 12:00:10       the key expires
///   boot clock of B    73.2 --------  77.2 (B leads) ---- 83.2          offset of B: 12:00:00 - 73.2
/// ```
pub(crate) struct ClusterTime {
    clock: Arc<dyn Clock>,
    /// Cluster time that an earlier process noted in this data directory.
    noted: Timestamp,
    state: Mutex<State>,
    /// The wall clocks of the voters minus cluster time. It is the noted one until `is_current`.
    voters_offset_ms: AtomicI64,
    /// Whether this process has led, or has had a stamp of a leader.
    is_current: AtomicBool,
    /// Notified when the offset has changed.
    pub(crate) offset_changed: Notify,
}

#[derive(Default)]
struct State {
    /// The course of time; set while this node leads.
    course: Option<Course>,
    /// The estimate of a follower.
    offset: Option<Offset>,
    /// The last report of each other member's clocks.
    peers: BTreeMap<u64, PeerClock>,
}

/// The difference between a clock and this machine's boot clock.
#[derive(Clone, Copy)]
struct Offset {
    ns: i128,
    /// The last stamp.
    stamp_ns: i128,
    /// Boot clock when the last stamp without a delay arrived.
    received_at: Duration,
}

struct PeerClock {
    estimate: Option<i128>,
    wall: i128,
    received_at: Duration,
}

#[derive(Clone, Copy)]
struct Course {
    /// Cluster time when the course was set, in nanoseconds since the Unix epoch.
    at_ns: i128,
    /// Boot clock when the course was set.
    since: Duration,
    slew_ppm: i64,
}

impl Course {
    fn at(&self, boot: Duration) -> i128 {
        let elapsed = signed(boot.saturating_sub(self.since));
        self.at_ns + elapsed + elapsed * i128::from(self.slew_ppm) / 1_000_000
    }
}

impl State {
    fn estimate_ns(&self, boot: Duration) -> Option<i128> {
        match &self.course {
            Some(course) => Some(course.at(boot)),
            None => self.offset.map(|offset| signed(boot) + offset.ns),
        }
    }

    /// A stamp that lowers the offset was delayed, or comes from a slow clock. An estimate that is ahead would let keys
    /// expire early once this node leads. So the offset falls by as much as the slowest clock loses between two stamps.
    fn add_stamp(&mut self, stamp_ns: i128, received_at: Duration) {
        let mut offset = Offset { ns: stamp_ns - signed(received_at), stamp_ns, received_at };
        if let Some(last) = self.offset.filter(|last| last.received_at + REPORT_LIFETIME >= received_at) {
            let passed_ns = (stamp_ns - last.stamp_ns).max(0);
            let lowest_ns = last.ns + passed_ns - passed_ns * 100 / i128::from(MIN_CLOCK_RATE_PERCENT);
            if offset.ns < lowest_ns {
                offset = Offset { ns: lowest_ns, stamp_ns, ..last };
            }
        }
        self.offset = Some(offset);
    }
}

impl ClusterTime {
    /// A node that has no estimate yet. `noted` is a lower bound for a cold start.
    pub(crate) fn new(clock: Arc<dyn Clock>, noted: Timestamp) -> ClusterTime {
        ClusterTime {
            clock,
            noted,
            state: Mutex::default(),
            voters_offset_ms: AtomicI64::new(0),
            is_current: AtomicBool::new(false),
            offset_changed: Notify::new(),
        }
    }

    /// Starts from the offset that an earlier process noted.
    pub(crate) fn with_offset(self, noted: ClockOffset) -> ClusterTime {
        ClusterTime { voters_offset_ms: AtomicI64::new(noted.millis()), ..self }
    }

    /// Converts the times of clients. Takes no lock.
    pub(crate) fn voters_offset(&self) -> ClockOffset {
        ClockOffset::from_millis(self.voters_offset_ms.load(Relaxed))
    }

    /// Whether [`ClusterTime::voters_offset`] comes from a leader, and not from an earlier run.
    pub(crate) fn is_current(&self) -> bool {
        self.is_current.load(Acquire)
    }

    /// The offset of the voters, if a leader has told it.
    pub(crate) fn agreed_offset(&self) -> Option<ClockOffset> {
        self.is_current().then(|| self.voters_offset())
    }

    /// This node's wall clock, unless it differs from those of the voters.
    pub(crate) fn wall(&self) -> Timestamp {
        let own = self.clock.wall();
        let agreed = self.agreed_offset().map(|offset| offset.to_wall(self.now()));
        agreed.filter(|agreed| !ClockOffset::between(own, *agreed).is_zero()).unwrap_or(own)
    }

    /// Takes the offset of a leader, after its stamp.
    pub(crate) fn note_offset(&self, offset: ClockOffset) {
        let millis = offset.millis();
        if self.voters_offset_ms.swap(millis, Relaxed) != millis {
            self.offset_changed.notify_one();
        }
        self.is_current.store(true, Release);
    }

    /// The boot clock of this machine.
    pub(crate) fn boot(&self) -> Duration {
        self.clock.boot()
    }

    /// Cluster time now, if this node has an estimate. While it leads, the result never goes back.
    pub(crate) fn estimate(&self) -> Option<Timestamp> {
        let state = self.state.lock();
        state.estimate_ns(self.clock.boot()).map(millis)
    }

    /// As [`ClusterTime::estimate`]; 0 if there is no estimate.
    pub(crate) fn now(&self) -> Timestamp {
        self.estimate().unwrap_or(Timestamp(0))
    }

    /// The stamp for messages of the leader; `None` if this node does not lead.
    pub(crate) fn stamp(&self) -> Option<Timestamp> {
        let state = self.state.lock();
        state.course.map(|course| millis(course.at(self.clock.boot())))
    }

    /// This node's report of its clocks.
    pub(crate) fn clocks(&self) -> Clocks {
        Clocks { estimate: self.estimate(), wall: self.clock.wall() }
    }

    /// Takes the stamp of a leader that this node accepts.
    pub(crate) fn note_leader_stamp(&self, stamp: Timestamp) {
        let mut state = self.state.lock();
        let boot = self.clock.boot();
        state.add_stamp(nanos(stamp), boot);
    }

    /// Takes another member's report of its clocks.
    pub(crate) fn note_clocks(&self, node: u64, clocks: Clocks) {
        let mut state = self.state.lock();
        let boot = self.clock.boot();
        let offset = |at: Timestamp| nanos(at) - signed(boot);
        let peer =
            PeerClock { estimate: clocks.estimate.map(offset), wall: offset(clocks.wall), received_at: boot };
        state.peers.insert(node, peer);
    }

    /// Starts the course of a new leader. `floor` is the time of the last entry in its store.
    pub(crate) fn lead(&self, floor: Timestamp) {
        let mut state = self.state.lock();
        let boot = self.clock.boot();
        let fresh = |peer: &&PeerClock| peer.received_at + REPORT_LIFETIME >= boot;
        let estimate = state.estimate_ns(boot).or_else(|| {
            let told = state.peers.values().filter(fresh).filter_map(|peer| peer.estimate).max();
            told.map(|offset| signed(boot) + offset)
        });
        let at_ns = estimate.unwrap_or_else(|| {
            let peers = state.peers.values().filter(fresh).map(|peer| peer.wall);
            let own = nanos(self.clock.wall()) - signed(boot);
            let wall = millis(signed(boot) + lower_median(peers.chain([own]).collect()));
            nanos(self.voters_offset().start(wall, self.noted.max(floor)))
        });
        state.course = Some(Course { at_ns: at_ns.max(nanos(floor)), since: boot, slew_ppm: 0 });
    }

    /// Ends the course of a leader. Its last time stays as the estimate.
    pub(crate) fn follow(&self) {
        let mut state = self.state.lock();
        let boot = self.clock.boot();
        if let Some(course) = state.course.take() {
            state.add_stamp(course.at(boot), boot);
        }
    }

    /// Steers the leader's course toward the wall clocks of `voters`, and renews the offset to them. Call this about once
    /// a second.
    pub(crate) fn steer(&self, own: u64, voters: &BTreeSet<u64>) {
        let mut state = self.state.lock();
        // Read the clocks under the lock, so that a later caller never gets an earlier time.
        let (boot, wall) = (self.clock.boot(), self.clock.wall());
        let Some(course) = state.course else { return };
        let peers = state.peers.iter().filter(|(node, peer)| {
            **node != own && voters.contains(node) && peer.received_at + REPORT_LIFETIME >= boot
        });
        let now = course.at(boot);
        // A late report makes a wall clock seem behind this course, and a late stamp ahead of the member's estimate.
        let range = |wall: i128, estimate: Option<i128>| {
            let low = signed(boot) + wall - now;
            (low, estimate.map_or(low, |estimate| low.max(wall - estimate)))
        };
        let mut offsets: Vec<_> = peers.map(|(_, peer)| range(peer.wall, peer.estimate)).collect();
        if voters.contains(&own) || offsets.is_empty() {
            offsets.push(range(nanos(wall) - signed(boot), None));
        }
        let gap_to = |millis: i64| gap(i128::from(millis) * 1_000_000, &offsets, voters.len() / 2 + 1);
        let last = self.voters_offset();
        let offset = renewed(last, gap_to(last.millis()));
        self.note_offset(offset);
        let goal =
            now + gap_to(if offset.millis().unsigned_abs() > MAX_SLEWED_MS { offset.millis() } else { 0 });
        let ppm = (goal - now) * 1_000_000 / SLEW_HORIZON.as_nanos() as i128;
        let limit = i128::from(MAX_SLEW_PPM);
        let slew_ppm = ppm.clamp(-limit, limit) as i64;
        state.course = Some(Course { at_ns: now, since: boot, slew_ppm });
    }

    /// Wall clock minus cluster time, in milliseconds. Positive while the wall clock is ahead. 0 without an
    /// estimate.
    pub(crate) fn offset_ms(&self) -> i64 {
        let Some(now) = self.estimate() else { return 0 };
        let ahead = i128::from(self.clock.wall().0) - i128::from(now.0);
        i64::try_from(ahead).unwrap_or(if ahead > 0 { i64::MAX } else { i64::MIN })
    }
}

/// How far the wall clocks of a quorum are all beyond `offset`, on either side; 0 if no quorum is. With a report of each
/// voter, that is the distance to their median. Each clock is ahead of cluster time by a range. All are in nanoseconds.
fn gap(offset: i128, ranges: &[(i128, i128)], quorum: usize) -> i128 {
    let Some(spare) = ranges.len().checked_sub(quorum) else { return 0 };
    let (mut lows, mut highs): (Vec<_>, Vec<_>) = ranges.iter().copied().unzip();
    lows.sort_unstable();
    highs.sort_unstable();
    offset.max(lows[spare]).min(highs[quorum - 1]) - offset
}

/// An offset stays as it is within the tolerance of clocks, so that deadlines keep their exact values.
fn renewed(offset: ClockOffset, gap_ns: i128) -> ClockOffset {
    let gap_ms = i64::try_from(gap_ns / 1_000_000).unwrap_or(0);
    let millis = offset.millis().saturating_add(gap_ms);
    let has_moved = !ClockOffset::from_millis(gap_ms).is_zero();
    if has_moved || millis.unsigned_abs() <= CLOSED_MS { ClockOffset::from_millis(millis) } else { offset }
}

fn lower_median(mut offsets: Vec<i128>) -> i128 {
    offsets.sort_unstable();
    offsets.get(offsets.len().saturating_sub(1) / 2).copied().unwrap_or(0)
}

fn signed(duration: Duration) -> i128 {
    i128::try_from(duration.as_nanos()).unwrap_or(i128::MAX)
}

fn nanos(at: Timestamp) -> i128 {
    i128::from(at.0) * 1_000_000
}

fn millis(nanos: i128) -> Timestamp {
    Timestamp(u64::try_from(nanos / 1_000_000).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::platform::clock::ManualClock;

    const START: Timestamp = Timestamp(1_700_000_000_000);
    const HOUR_MS: u64 = 3_600_000;

    const OWN: u64 = 1;

    fn started() -> (Arc<ManualClock>, ClusterTime) {
        let (clock, time) = new();
        time.lead(Timestamp(0));
        (clock, time)
    }

    fn new() -> (Arc<ManualClock>, ClusterTime) {
        let clock = Arc::new(ManualClock::new(START));
        let time = ClusterTime::new(clock.clone(), Timestamp(0));
        (clock, time)
    }

    fn steer(time: &ClusterTime) {
        time.steer(OWN, &BTreeSet::from([OWN]));
    }

    fn said(estimate: Option<u64>, wall: u64) -> Clocks {
        Clocks { estimate: estimate.map(Timestamp), wall: Timestamp(wall) }
    }

    #[test]
    fn a_stepped_wall_clock_moves_cluster_time_by_the_slew_only() {
        for wall in [START.0 - 5_000, START.0 + 5_000] {
            let (clock, time) = started();
            clock.set_wall(Timestamp(wall));
            for _ in 0..1_000 {
                steer(&time);
                clock.advance(Duration::from_secs(1));
            }
            let error_ms = time.now().0.abs_diff(START.0 + 1_000_000);
            assert!((1..=500).contains(&error_ms), "1,000 s at 500 ppm are half a second: {error_ms} ms");
        }
    }

    /// Goal: a large offset stays exact, and a small one ends.
    #[test]
    fn only_a_small_offset_is_slewed_away() {
        for (step_ms, left_ms) in [(3_600_000, 3_600_000), (-3_600_000, -3_600_000), (3_000, 0), (-1_100, 0)]
        {
            let (clock, time) = started();
            clock.set_wall(Timestamp(START.0.saturating_add_signed(step_ms)));
            steer(&time);
            assert_eq!(time.voters_offset().millis(), step_ms);
            for _ in 0..10_000 {
                steer(&time);
                clock.advance(Duration::from_secs(1));
            }
            assert_eq!(time.voters_offset().millis(), left_ms);
            assert!(time.offset_ms().abs_diff(left_ms) <= 1, "{} ms", time.offset_ms());
        }
    }

    /// Goal: neither one wrong clock nor late reports move the offset, also while a voter is silent.
    #[test]
    fn only_a_majority_moves_the_offset() {
        let (now, early, late) = (START.0, START.0 - HOUR_MS, START.0 + HOUR_MS);
        for (reports, expected_ms) in [
            (vec![said(Some(now), early)], 0),
            (vec![said(Some(now), late)], 0),
            (vec![said(Some(now), early), said(Some(now), now)], 0),
            (vec![said(Some(now - 3_000), now - 3_000); 2], 0),
            (vec![said(Some(now - 3_000), now); 2], 0),
            (vec![said(Some(now), late), said(Some(now), late + 5_000)], 3_600_000),
            (vec![said(Some(now), early); 2], -3_600_000),
        ] {
            let (_, time) = started();
            (2..).zip(&reports).for_each(|(node, clocks)| time.note_clocks(node, *clocks));
            time.steer(OWN, &BTreeSet::from([OWN, 2, 3]));
            assert_eq!(time.voters_offset().millis(), expected_ms, "{reports:?}");
        }
    }

    #[test]
    fn a_small_offset_is_closed_without_overshooting() {
        let (clock, time) = started();
        clock.set_wall(Timestamp(START.0 + 100));
        for _ in 0..600 {
            steer(&time);
            clock.advance(Duration::from_secs(1));
        }
        assert!(time.offset_ms().abs() <= 1, "{} ms", time.offset_ms());
    }

    #[test]
    fn a_cold_start_never_begins_before_what_the_log_has_seen() {
        let clock = Arc::new(ManualClock::new(START));
        let seen = Timestamp(START.0 + HOUR_MS);
        let time = ClusterTime::new(clock, Timestamp(0));
        time.lead(seen);
        assert_eq!(time.now(), seen);
    }

    /// Goal: the note is a lower bound for the wall clocks of a cold start. It changes neither an estimate
    /// nor a wall clock that is ahead of it.
    #[test]
    fn a_cold_start_never_begins_before_what_was_noted() {
        let noted = Timestamp(START.0 - HOUR_MS);
        let at = |wall: u64, told: Option<u64>| {
            let time = ClusterTime::new(Arc::new(ManualClock::new(Timestamp(wall))), noted);
            time.note_clocks(2, said(told, wall));
            time.lead(Timestamp(0));
            time.now()
        };
        assert_eq!(at(noted.0 - HOUR_MS, None), noted, "the wall clock is behind");
        assert_eq!(at(START.0, None), START, "the wall clock is right");
        let told = noted.0 - 5;
        assert_eq!(at(START.0, Some(told)), Timestamp(told), "another member knows better");
    }

    /// Goal: the sign is that of the wall clock's lead.
    #[test]
    fn the_offset_is_positive_while_the_wall_clock_is_ahead() {
        let (clock, time) = started();
        clock.set_wall(Timestamp(START.0 + HOUR_MS));
        assert_eq!(time.offset_ms(), HOUR_MS as i64);
        clock.set_wall(Timestamp(START.0 - HOUR_MS));
        assert_eq!(time.offset_ms(), -(HOUR_MS as i64));
    }

    #[test]
    fn cluster_time_never_goes_back() {
        let (clock, time) = started();
        let mut last = time.now();
        for step in 0..2_000_u64 {
            clock.set_wall(Timestamp(START.0 + (step * 7_919) % HOUR_MS));
            steer(&time);
            clock.advance(Duration::from_micros(step * 37 % 900));
            let now = time.now();
            assert!(now >= last);
            last = now;
        }
    }

    /// Goal: a message that was held up for seconds costs the estimate only what a slow clock could have lost.
    #[test]
    fn a_delayed_stamp_hardly_moves_the_estimate() {
        let (clock, time) = new();
        assert_eq!(time.estimate(), None);
        time.note_leader_stamp(START);
        clock.advance(Duration::from_secs(3));
        time.note_leader_stamp(Timestamp(START.0 + 70));
        assert_eq!(time.now(), Timestamp(START.0 + 2_970));
        time.note_leader_stamp(Timestamp(START.0 + 2_999));
        assert_eq!(time.now(), Timestamp(START.0 + 2_999));
        clock.advance(Duration::from_secs(60));
        assert_eq!(time.now(), Timestamp(START.0 + 62_999), "without a leader time goes on");
        time.note_leader_stamp(START);
        assert_eq!(time.now(), START, "an old estimate does not outweigh a stamp");
    }

    /// Goal: time does not jump when the successor of a leader with a slow clock takes over.
    #[test]
    fn a_slow_leader_leaves_no_jump() {
        let (clock, time) = new();
        for heartbeat in 0..=300 {
            clock.advance(Duration::from_millis(50));
            time.note_leader_stamp(Timestamp(START.0 + heartbeat * 35));
        }
        time.lead(Timestamp(0));
        assert_eq!(time.now(), Timestamp(START.0 + 300 * 35));
    }

    #[test]
    fn a_new_leader_continues_from_its_estimate_and_not_from_its_wall_clock() {
        let (clock, time) = new();
        time.note_leader_stamp(Timestamp(START.0 - HOUR_MS));
        clock.advance(Duration::from_secs(2));
        time.lead(Timestamp(0));
        assert_eq!(time.stamp(), Some(Timestamp(START.0 - HOUR_MS + 2_000)));
        time.follow();
        assert_eq!(time.stamp(), None);
        clock.advance(Duration::from_secs(1));
        assert_eq!(time.now(), Timestamp(START.0 - HOUR_MS + 3_000), "a former leader goes by its course");
    }

    #[test]
    fn a_leader_without_an_estimate_takes_the_largest_that_others_have() {
        let (_, time) = new();
        time.note_clocks(2, said(Some(1_000_000), START.0 + HOUR_MS));
        time.note_clocks(3, said(Some(1_000_007), START.0 - HOUR_MS));
        time.lead(Timestamp(0));
        assert_eq!(time.now(), Timestamp(1_000_007));
    }

    #[test]
    fn a_cold_start_of_all_believes_the_lower_median_of_the_wall_clocks() {
        for (peers, median) in [
            (vec![START.0 + HOUR_MS, START.0 - HOUR_MS], START.0),
            (vec![START.0 + HOUR_MS, START.0 + 2 * HOUR_MS], START.0 + HOUR_MS),
            (vec![START.0 + HOUR_MS], START.0),
        ] {
            let (_, time) = new();
            for (n, wall) in peers.into_iter().enumerate() {
                time.note_clocks(2 + n as u64, said(None, wall));
            }
            time.lead(Timestamp(0));
            assert_eq!(time.now(), Timestamp(median));
        }
    }

    #[test]
    fn the_leader_is_steered_to_the_median_wall_clock_of_the_voters() {
        let (clock, time) = started();
        let voters = BTreeSet::from([OWN, 2, 3]);
        for second in 0..600_u64 {
            for (node, ahead_ms) in [(2, 100), (3, 130), (9, HOUR_MS)] {
                time.note_clocks(node, said(None, START.0 + second * 1_000 + ahead_ms));
            }
            time.steer(OWN, &voters);
            clock.advance(Duration::from_secs(1));
        }
        let ahead = time.now().0 as i64 - (START.0 + 600_000) as i64;
        assert!((95..=105).contains(&ahead), "the median is 100 ms ahead, a learner does not count: {ahead}");
    }
}
