//! Reproducible random numbers. Each request has its own generator, derived from the run's seed and its number.

use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;

/// A named algorithm, because rand's `SmallRng` differs between platforms. Not for secrets.
pub(crate) type Random = Xoshiro256PlusPlus;

/// The generator of one `stream` (a request) of a run with `seed`.
pub(crate) fn seeded(seed: u64, stream: u64) -> Random {
    Random::seed_from_u64(scatter(seed) ^ stream)
}

/// The finalizer of SplitMix64, a bijection of 64 bits. It also turns ranks into key names, so it must not change: a
/// run reads the keys that an earlier run preloaded.
pub(crate) fn scatter(number: u64) -> u64 {
    let number = (number ^ (number >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    let number = (number ^ (number >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    number ^ (number >> 31)
}

#[cfg(test)]
mod tests {
    use rand::RngExt;

    use super::*;

    /// Goal: key names stay the same. These are the first outputs of the reference SplitMix64 for seed 1234567.
    #[test]
    fn splitmix64_as_published() {
        const GAMMA: u64 = 0x9E37_79B9_7F4A_7C15;
        let drawn = [1, 2, 3].map(|step| scatter(GAMMA.wrapping_mul(step).wrapping_add(1_234_567)));
        assert_eq!(drawn, [6_457_827_717_110_365_317, 3_203_168_211_198_807_973, 9_817_491_932_198_370_423]);
    }

    /// Goal: the first draws of consecutive streams are uniform.
    #[test]
    fn draws_are_even() {
        let mut counts = [0_u32; 10];
        for stream in 0..100_000 {
            counts[seeded(7, stream).random_range(0..10_usize)] += 1;
        }
        assert!(counts.iter().all(|count| (9_500..10_500).contains(count)), "{counts:?}");
    }

    /// Goal: neighbouring streams and seeds are independent, and equal ones give equal numbers.
    #[test]
    fn streams_differ() {
        let first = |seed, stream| seeded(seed, stream).random::<u64>();
        assert_eq!(first(3, 4), first(3, 4));
        let distinct: std::collections::BTreeSet<u64> =
            (0..100).flat_map(|seed| (0..100).map(move |stream| first(seed, stream))).collect();
        assert_eq!(distinct.len(), 10_000);
    }
}
