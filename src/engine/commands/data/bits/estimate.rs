//! The hash and the estimator of a HyperLogLog. Both must give exactly the results of Redis.
//!
//! The hash is Austin Appleby's `MurmurHash64A`. The estimator is the improved raw estimator from Otmar Ertl's "New
//! cardinality estimation algorithms for HyperLogLog sketches".

use std::f64::consts::LN_2;

use super::registers::{INDEX_BITS, REGISTERS, Register, Registers};

const SEED: u64 = 0xadc8_3b19;

/// The bits of a hash that do not select the register.
const VALUE_BITS: usize = (u64::BITS - INDEX_BITS) as usize;

/// The register that an element selects, and the value that it raises the register to.
pub(super) fn register(element: &[u8]) -> Register {
    let hash = murmur(element);
    let zeros = (hash >> INDEX_BITS).trailing_zeros().min(VALUE_BITS as u32);
    ((hash % REGISTERS as u64) as u16, zeros as u8 + 1)
}

/// The estimated number of distinct elements.
pub(super) fn count(registers: &Registers) -> i64 {
    let mut histogram = [0_u32; 256];
    registers.iter().for_each(|value| histogram[usize::from(*value)] += 1);
    let (total, with) = (REGISTERS as f64, |value: usize| f64::from(histogram[value]));
    let saturated = total * tau(1.0 - with(VALUE_BITS + 1) / total);
    let sum = (1..=VALUE_BITS).rev().fold(saturated, |sum, value| (sum + with(value)) / 2.0);
    (total * total / (2.0 * LN_2) / (sum + total * sigma(with(0) / total))).round() as i64
}

/// The correction for empty registers: x + x^2 + 2 x^4 + 4 x^8 + ...
fn sigma(share: f64) -> f64 {
    if share == 1.0 {
        return f64::INFINITY;
    }
    let (mut power, mut weight) = (share, 0.5);
    converge(share, || {
        power *= power;
        weight *= 2.0;
        power * weight
    })
}

/// The correction for saturated registers: (1 - x - (1 - x^(1/2))^2 / 2 - (1 - x^(1/4))^2 / 4 - ...) / 3
fn tau(share: f64) -> f64 {
    if share == 0.0 {
        return 0.0;
    }
    let (mut root, mut weight) = (share, 1.0);
    let sum = converge(1.0 - share, || {
        root = root.sqrt();
        weight /= 2.0;
        -(1.0 - root) * (1.0 - root) * weight
    });
    sum / 3.0
}

/// Adds terms until one is too small to change the sum.
fn converge(mut sum: f64, mut term: impl FnMut() -> f64) -> f64 {
    loop {
        let next = sum + term();
        if next == sum {
            return sum;
        }
        sum = next;
    }
}

fn murmur(bytes: &[u8]) -> u64 {
    let multiply = |number: u64| number.wrapping_mul(0xc6a4_a793_5bd1_e995);
    let fold = |number: u64| number ^ number >> 47;
    let (words, tail) = bytes.as_chunks();
    let mut hash = SEED ^ multiply(bytes.len() as u64);
    for word in words {
        hash = multiply(hash ^ multiply(fold(multiply(u64::from_le_bytes(*word)))));
    }
    if !tail.is_empty() {
        hash = multiply(hash ^ tail.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte)));
    }
    fold(multiply(fold(hash)))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the counts are those that Redis 7.2 returns for the elements `element:0`, `element:1` and so on.
    #[test]
    fn counts_match_redis() {
        for (elements, expected) in [(0, 0), (1, 1), (1_000, 997), (30_000, 29_738), (200_000, 198_321)] {
            let mut registers = [0; REGISTERS];
            for (index, value) in (0..elements).map(|n| register(format!("element:{n}").as_bytes())) {
                registers[usize::from(index)] = value.max(registers[usize::from(index)]);
            }
            assert_eq!(count(&registers), expected);
        }
    }

    /// Goal: values that only a forged string can have end the series too.
    #[test]
    fn saturated_registers_give_the_largest_count() {
        assert_eq!(count(&[51; REGISTERS]), i64::MAX);
        assert_eq!(count(&[63; REGISTERS]), i64::MAX);
    }
}
