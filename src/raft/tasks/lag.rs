//! [`Lag`]: for how long a position of this node has trailed the commit index.
//!
//! A read waits for the commit index of its start. So the age of a lag tells whether reads succeed, and its length does not:
//! a busy follower is always some entries behind, and a full one may lack a single entry for hours.

use std::time::Duration;

use parking_lot::Mutex;

/// Times how long a position takes to reach one commit index after another.
pub(super) struct Lag {
    limit: Duration,
    state: Mutex<State>,
}

struct State {
    /// The commit index that the position is to reach next, or 0 before the first one is known.
    awaited: u64,
    /// It grows by ticks, so a pause of this process does not count.
    waited: Duration,
    is_late: bool,
}

impl Lag {
    /// A position is late at first, and after it has trailed for `limit`. It recovers by reaching a commit index in half
    /// that time, so that a lag near the limit does not make the result waver.
    pub(super) fn new(limit: Duration) -> Lag {
        Lag { limit, state: Mutex::new(State { awaited: 0, waited: Duration::ZERO, is_late: true }) }
    }

    /// Takes both indexes, and the time since the last tick. Returns whether the position is late.
    pub(super) fn is_late(&self, position: u64, committed: u64, passed: Duration) -> bool {
        let mut state = self.state.lock();
        if (1..=position).contains(&committed) {
            state.is_late = false;
        }
        if position < state.awaited {
            state.waited += passed;
            state.is_late |= state.waited >= self.limit;
        } else {
            state.is_late &= state.awaited == 0 || state.waited >= self.limit / 2;
            (state.awaited, state.waited) = (committed, Duration::ZERO);
        }
        state.is_late
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TICK: Duration = Duration::from_millis(100);
    const LIMIT_TICKS: u32 = 30;

    fn caught_up() -> Lag {
        let lag = Lag::new(TICK * LIMIT_TICKS);
        assert!(!lag.is_late(1, 1, TICK));
        lag
    }

    /// The results of 200 ticks, each of which commits 10,000 entries, while the position is `ticks` behind.
    fn trailing(lag: &Lag, first_tick: u64, ticks: u64) -> Vec<bool> {
        let is_late =
            |tick: u64| lag.is_late(tick.saturating_sub(ticks) * 10_000 + 1, tick * 10_000 + 1, TICK);
        let mut results: Vec<_> = (first_tick..first_tick + 200).map(is_late).collect();
        results.dedup();
        results
    }

    #[test]
    fn one_old_entry_is_late() {
        let lag = caught_up();
        assert!((0..LIMIT_TICKS).all(|_| !lag.is_late(1, 2, TICK)));
        assert!(lag.is_late(1, 2, TICK));
        assert!(!lag.is_late(2, 2, Duration::ZERO));
    }

    #[test]
    fn many_young_entries_are_not_late() {
        assert_eq!(trailing(&caught_up(), 1, 25), [false]);
    }

    #[test]
    fn a_lag_near_the_limit_does_not_waver() {
        let lag = caught_up();
        assert_eq!(trailing(&lag, 1, 35), [false, true]);
        assert_eq!(trailing(&lag, 201, 25), [true]);
        assert_eq!(trailing(&lag, 401, 5), [true, false]);
    }

    #[test]
    fn a_start_is_late_until_it_reaches_a_commit_index() {
        let lag = Lag::new(TICK * LIMIT_TICKS);
        let results = [(5, 0), (5, 0), (5, 6), (5, 7), (6, 8)];
        let results = results.map(|(position, committed)| lag.is_late(position, committed, TICK));
        assert_eq!(results, [true, true, true, true, false]);
    }
}
