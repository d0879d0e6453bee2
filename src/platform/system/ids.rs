//! Random ids.

use super::fill_random;

/// 128 random bits.
pub(crate) fn random_id() -> u128 {
    let mut bytes = [0; 16];
    fill_random(&mut bytes).expect("the system has randomness");
    u128::from_le_bytes(bytes)
}
