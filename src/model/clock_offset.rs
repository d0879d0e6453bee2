//! [`ClockOffset`]: converts deadlines between cluster time and the wall clock, where they enter or leave a store.

use super::Timestamp;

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

    /// The offset with which a stopped store will start: its time never goes back from `reached`.
    pub(crate) fn of_start(wall: Timestamp, reached: Timestamp) -> ClockOffset {
        ClockOffset::from_millis(0_i64.saturating_sub_unsigned(reached.millis_since(wall)))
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
}

/// A deadline stays above 0, which commands read as none, and within what Redis can store.
fn shift(time: Timestamp, millis: i64) -> Timestamp {
    match millis {
        0 => time,
        _ => Timestamp(time.0.saturating_add_signed(millis).clamp(1, i64::MAX as u64)),
    }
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
        let of = |reached| ClockOffset::of_start(Timestamp(9_000), Timestamp(reached)).rounded().millis;
        assert_eq!([0, 10_000, 11_400, 11_600].map(of), [0, 0, -2_000, -3_000]);
    }
}
