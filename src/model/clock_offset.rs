//! [`ClockOffset`]: converts times between cluster time and the wall clock, where they enter or leave a store.

use super::limits::MAX_DEADLINE_MS;
use super::{Answer, Command, Expiry, Item, Outcome, Timestamp};

/// Clocks within this distance count as equal, so that deadlines usually keep their exact values.
const TOLERANCE_MS: u64 = 1_000;

/// The wall clock minus cluster time. The default changes no deadline.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ClockOffset {
    millis: i64,
}

impl ClockOffset {
    pub(crate) fn from_millis(millis: i64) -> ClockOffset {
        ClockOffset { millis: if millis.unsigned_abs() > TOLERANCE_MS { millis } else { 0 } }
    }

    /// Cluster time at the cold start of a store that has stopped with this offset. It never goes back from `reached`.
    ///
    /// A cluster time that was ahead stays so only while the wall clock is clearly behind it. Otherwise the clock may be
    /// wrong again as it was at first, and keys would expire early.
    pub(crate) fn start(self, wall: Timestamp, reached: Timestamp) -> Timestamp {
        let has_ended = self.millis < 0 && reached.millis_since(wall) <= self.millis.unsigned_abs() / 2;
        reached.max(if has_ended { wall } else { self.to_cluster(wall) })
    }

    /// The offset after that [start](ClockOffset::start).
    pub(crate) fn after_start(self, wall: Timestamp, reached: Timestamp) -> ClockOffset {
        ClockOffset::between(wall, self.start(wall, reached))
    }

    pub(crate) fn between(wall: Timestamp, time: Timestamp) -> ClockOffset {
        ClockOffset::from_millis((wall.0 as i64).saturating_sub_unsigned(time.0))
    }

    pub(crate) fn millis(self) -> i64 {
        self.millis
    }

    /// The offset that converts in the other direction.
    pub(crate) fn reversed(self) -> ClockOffset {
        ClockOffset { millis: self.millis.saturating_neg() }
    }

    /// Rounds to seconds, so that two measurements mostly agree.
    pub(crate) fn rounded(self) -> ClockOffset {
        ClockOffset { millis: self.millis.saturating_add(500).div_euclid(1_000).saturating_mul(1_000) }
    }

    pub(crate) fn is_zero(self) -> bool {
        self.millis == 0
    }

    pub(crate) fn to_wall(self, time: Timestamp) -> Timestamp {
        shift(time, self.millis)
    }

    pub(crate) fn to_cluster(self, time: Timestamp) -> Timestamp {
        shift(time, self.millis.saturating_neg())
    }

    pub(crate) fn expiry_to_cluster(self, expiry: Expiry) -> Expiry {
        if let Expiry::At(deadline) = expiry { Expiry::At(self.to_cluster(deadline)) } else { expiry }
    }

    pub(crate) fn commands_to_cluster(self, commands: &mut [Command]) {
        if self.is_zero() {
            return;
        }
        for command in commands {
            if let Command::Set { expiry, .. } | Command::Expire { expiry, .. } = command {
                *expiry = self.expiry_to_cluster(*expiry);
            }
        }
    }

    /// Converts the deadlines in results together with the time from which they count, so every TTL stays as it is.
    #[inline]
    pub(crate) fn results_to_wall(
        self,
        answers: &mut [Answer],
        outcomes: &mut [Outcome],
        now: &mut Timestamp,
    ) {
        if self.is_zero() {
            return;
        }
        *now = self.to_wall(*now);
        answers.iter_mut().for_each(|answer| self.answer_to_wall(answer));
        for outcome in outcomes {
            if let Outcome::Written { deadline: Some(deadline), .. } = outcome {
                *deadline = self.to_wall(*deadline);
            }
        }
    }

    fn answer_to_wall(self, answer: &mut Answer) {
        let convert = |deadline: &mut Option<Timestamp>| *deadline = deadline.map(|at| self.to_wall(at));
        match answer {
            Answer::Value(Some(found)) | Answer::Collection(found) => convert(&mut found.deadline),
            Answer::Item(Some(Item { deadline, .. })) => convert(deadline),
            Answer::Page(page) => page.items.iter_mut().for_each(|item| convert(&mut item.deadline)),
            Answer::Many(answers) => answers.iter_mut().for_each(|answer| self.answer_to_wall(answer)),
            Answer::Value(None) | Answer::Item(None) | Answer::Denied(_) => {}
        }
    }
}

/// The time 0 stands for none, so it stays 0, and no other time becomes 0.
fn shift(time: Timestamp, millis: i64) -> Timestamp {
    if millis == 0 || time.0 == 0 {
        return time;
    }
    Timestamp(time.0.saturating_add_signed(millis).clamp(1, MAX_DEADLINE_MS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_offset_above_a_second_moves_a_deadline() {
        let both = |millis| {
            let offset = ClockOffset::from_millis(millis);
            [offset.to_wall(Timestamp(5_000)).0, offset.to_cluster(Timestamp(5_000)).0]
        };
        assert_eq!(
            [1_000, -1_000, 1_001, -9_000].map(both),
            [[5_000; 2], [5_000; 2], [6_001, 3_999], [1, 14_000]]
        );
    }

    #[test]
    fn a_stopped_store_starts_at_the_wall_clock_unless_it_is_ahead() {
        let of = |reached| {
            ClockOffset::default().after_start(Timestamp(9_000), Timestamp(reached)).rounded().millis
        };
        assert_eq!([0, 10_000, 11_400, 11_600].map(of), [0, 0, -2_000, -3_000]);
    }

    /// Goal: the time of a store goes on by its downtime, and does not leap if the clock is wrong again as at first.
    #[test]
    fn an_offset_outlasts_a_stop() {
        let start =
            |millis, wall| ClockOffset::from_millis(millis).start(Timestamp(wall), Timestamp(100_000)).0;
        assert_eq!([start(60_000, 160_700), start(-60_000, 40_700)], [100_700; 2]);
        assert_eq!([start(60_000, 100_700), start(-60_000, 100_700)], [100_000, 100_700]);
        assert_eq!(start(-60_000, 99_000), 100_000);
    }
}
