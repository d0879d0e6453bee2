//! [`Workload`]: the content of each request. Request `n` of a seed is the same in every run, whichever
//! connection sends it.

use std::ops::Range;

use rand::RngExt;

use super::mix::{Mix, Operation};
use super::random::{Random, scatter, seeded};
use super::zipf::Choice;

/// The pool of random bytes is longer than the longest value by this much, so that values differ.
const POOL_SLACK_BYTES: usize = 64 << 10;

/// Separates the stream that fills the pool from those of requests.
const POOL_STREAM: u64 = u64::MAX;

/// One request, independent of the protocol.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Request {
    /// The operation.
    pub(crate) operation: Operation,
    /// The key. The keys of a workload are scattered over 64 bits.
    pub(crate) key: u64,
    /// The range of [`Workload::pool`] with the value; empty if the request writes none.
    pub(crate) value: Range<usize>,
}

/// Generates the requests of a phase.
#[derive(Debug)]
pub(crate) struct Workload {
    seed: u64,
    keys: u64,
    choice: Choice,
    mix: Mix,
    value_bytes: Range<u64>,
    pool: Vec<u8>,
}

impl Workload {
    /// `value_bytes` is the range of value lengths.
    pub(crate) fn new(
        seed: u64,
        keys: u64,
        theta: Option<f64>,
        mix: Mix,
        value_bytes: Range<u64>,
    ) -> Workload {
        let mut random = seeded(seed, POOL_STREAM);
        let pool_bytes = value_bytes.end as usize + POOL_SLACK_BYTES;
        let pool = (0..pool_bytes.div_ceil(8)).flat_map(|_| random.random::<u64>().to_le_bytes()).collect();
        Workload { seed, keys, choice: Choice::new(keys, theta), mix, value_bytes, pool }
    }

    /// Random bytes that do not compress.
    pub(crate) fn pool(&self) -> &[u8] {
        &self.pool
    }

    /// Number of keys.
    pub(crate) fn keys(&self) -> u64 {
        self.keys
    }

    /// Request `number` of the mix.
    pub(crate) fn mixed(&self, number: u64) -> Request {
        let mut random = seeded(self.seed, number);
        let operation = self.mix.draw(&mut random);
        let key = scatter(self.choice.draw(&mut random));
        let value = if operation == Operation::Set { self.value(&mut random) } else { 0..0 };
        Request { operation, key, value }
    }

    /// The write of key `number`. After one such write for each number, every key exists.
    pub(crate) fn filling(&self, number: u64) -> Request {
        let value = self.value(&mut seeded(!self.seed, number));
        Request { operation: Operation::Set, key: scatter(number), value }
    }

    fn value(&self, random: &mut Random) -> Range<usize> {
        let length = random.random_range::<u64, _>(self.value_bytes.clone()) as usize;
        let start: usize = random.random_range(0..self.pool.len() - length);
        start..start + length
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn workload(seed: u64) -> Workload {
        let mix = "get=50,set=50".parse().expect("a mix");
        Workload::new(seed, 1_000, Some(0.99), mix, 10..21)
    }

    /// Goal: the same seed gives the same run, and another seed another one.
    #[test]
    fn requests_follow_from_the_seed() {
        let all = |seed| {
            let workload = workload(seed);
            (0..1_000).map(|number| workload.mixed(number)).collect::<Vec<_>>()
        };
        assert_eq!(all(1), all(1));
        assert_ne!(all(1), all(2));
    }

    /// Goal: filling and the mix use the same keys, and filling writes each key once. Values have allowed
    /// lengths, and reads have none.
    #[test]
    fn keys_and_values() {
        let workload = workload(3);
        let filled: Vec<Request> = (0..workload.keys()).map(|number| workload.filling(number)).collect();
        let keys: std::collections::BTreeSet<u64> = filled.iter().map(|request| request.key).collect();
        assert_eq!(keys.len(), 1_000);
        let mut lengths = std::collections::BTreeSet::new();
        for request in (0..2_000).map(|number| workload.mixed(number)) {
            assert!(keys.contains(&request.key), "{request:?}");
            assert!(request.value.end <= workload.pool().len());
            match request.operation {
                Operation::Get => assert!(request.value.is_empty()),
                _ => assert!(lengths.insert(request.value.len()) || lengths.len() <= 11),
            }
        }
        assert_eq!(lengths.into_iter().collect::<Vec<_>>(), (10..=20).collect::<Vec<_>>());
    }
}
