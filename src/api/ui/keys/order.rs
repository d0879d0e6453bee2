//! The order in which people expect names: `user:11` comes before `user:100`.

use std::cmp::Ordering;

/// Sorts by bytes, except that a shorter run of digits comes before a longer one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Natural<T>(pub(super) T);

impl<T: AsRef<[u8]> + Eq> Ord for Natural<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        let left = self.0.as_ref();
        let right = other.0.as_ref();
        let common = left.iter().zip(right).take_while(|(a, b)| a == b).count();
        let digits = |name: &[u8]| name[common..].iter().take_while(|byte| byte.is_ascii_digit()).count();
        let by_bytes = left.get(common).cmp(&right.get(common));
        let is_in_number = left[..common].last().is_some_and(u8::is_ascii_digit);
        match (digits(left), digits(right)) {
            (0, _) | (_, 0) if !is_in_number => by_bytes,
            (left, right) => left.cmp(&right).then(by_bytes),
        }
    }
}

impl<T: AsRef<[u8]> + Eq> PartialOrd for Natural<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_sort_by_their_value() {
        assert!(["u", "u-", "u2", "u2:9", "u2:10", "u2a", "u11", "u100", "ua"].map(Natural).is_sorted());
    }

    /// Goal: the order is total, or else pages would skip or repeat keys.
    #[test]
    fn all_short_names_have_one_order() {
        let mut names = Vec::new();
        for length in 0..=4 {
            for code in 0..1_usize << (2 * length) {
                names.push(Natural(Vec::from_iter((0..length).map(|at| b"-01a"[(code >> (2 * at)) & 3]))));
            }
        }
        names.sort();
        for (n, name) in names.iter().enumerate() {
            assert!(names.iter().enumerate().all(|(m, other)| name.cmp(other) == n.cmp(&m)), "{name:?}");
        }
    }
}
