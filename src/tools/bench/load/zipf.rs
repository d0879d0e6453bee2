//! Chooses the key of a request: uniformly, or by Zipf's law, where rank `r` (from 1) has a probability proportional
//! to `1 / r^theta`.

use rand::RngExt;
use rand_distr::{Distribution, Zipf};

use super::random::Random;

/// The distribution of the keys.
#[derive(Clone, Debug)]
pub(super) struct Choice {
    ranks: u64,
    /// `None`: all keys are equally frequent.
    zipf: Option<Zipf<f64>>,
}

impl Choice {
    /// A distribution over `ranks`, at least 1; by Zipf's law if there is a `theta`, between 0 and 1.
    pub(super) fn new(ranks: u64, theta: Option<f64>) -> Choice {
        let zipf = theta.map(|theta| Zipf::new(ranks as f64, theta).expect("the plan checks keys and theta"));
        Choice { ranks, zipf }
    }

    /// A rank from 0 on; 0 is the most frequent one.
    pub(super) fn draw(&self, random: &mut Random) -> u64 {
        match &self.zipf {
            None => random.random_range(0..self.ranks),
            // Rounding can push a sample past the last rank.
            Some(zipf) => (zipf.sample(random) as u64).clamp(1, self.ranks) - 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::bench::load::random::seeded;

    /// Goal: ranks have the frequencies of the law: the first two individually, the rest in groups, within
    /// the sampling error of a million draws.
    #[test]
    fn shares_are_those_of_the_law() {
        const DRAWS: u64 = 1_000_000;
        for (ranks, theta) in [(1_000_u64, 0.5), (1_000, 0.99), (100_000, 0.8)] {
            let zipf = Choice::new(ranks, Some(theta));
            let mut counts = vec![0_u64; ranks as usize];
            for stream in 0..DRAWS {
                counts[zipf.draw(&mut seeded(11, stream)) as usize] += 1;
            }
            let law = |from: u64, to: u64| (zeta(to, theta) - zeta(from, theta)) / zeta(ranks, theta);
            let seen = |from: u64, to: u64| {
                counts[from as usize..to as usize].iter().sum::<u64>() as f64 / DRAWS as f64
            };
            for (from, to, allowed) in
                [(0, 1, 0.02), (1, 2, 0.03), (0, 10, 0.02), (0, 100, 0.01), (0, ranks / 2, 0.01)]
            {
                let (law, seen) = (law(from, to), seen(from, to));
                assert!(
                    (seen / law - 1.0).abs() < allowed,
                    "{ranks} ranks, theta {theta}, {from}..{to}: {seen:.5} instead of {law:.5}"
                );
            }
            assert!(counts[0] > counts[1] && seen(0, ranks / 10) > seen(ranks / 10, ranks / 5));
        }
    }

    fn zeta(ranks: u64, theta: f64) -> f64 {
        (1..=ranks).map(|rank| (rank as f64).powf(-theta)).sum()
    }

    /// Goal: the smallest key spaces work, and every draw is within its space, whatever rounding does.
    #[test]
    fn small_spaces() {
        for ranks in 1..=5 {
            for theta in [f64::MIN_POSITIVE, 0.99, 1.0 - f64::EPSILON / 2.0] {
                let zipf = Choice::new(ranks, Some(theta));
                let highest = (0..1_000).map(|stream| zipf.draw(&mut seeded(1, stream))).max();
                assert!(highest.is_some_and(|rank| rank < ranks), "{ranks} ranks, theta {theta}");
            }
        }
        assert_eq!(Choice::new(1, None).draw(&mut seeded(1, 1)), 0);
    }
}
