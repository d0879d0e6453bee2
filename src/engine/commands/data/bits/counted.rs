//! Remembers the last counts of HyperLogLogs, because most of them are counted more often than they change.
//!
//! A count stands beside a copy of its string, and holds only for an equal one. So no write has to know of this cache.

use parking_lot::Mutex;
use xxhash_rust::xxh3::xxh3_64;

use super::registers::DENSE_BYTES;
use crate::engine::commands::protocol::Failure;
use crate::model::Key;

/// The copies take at most 770 KiB.
const PLACES: usize = 64;

static COUNTS: [Mutex<(Vec<u8>, Option<i64>)>; PLACES] = [const { Mutex::new((Vec::new(), None)) }; PLACES];

/// Returns the known count of the string of a key, or else computes it.
pub(super) fn count(
    key: &Key,
    string: &[u8],
    compute: impl FnOnce() -> Result<i64, Failure>,
) -> Result<i64, Failure> {
    let place = &COUNTS[xxh3_64(key.as_bytes()) as usize % PLACES];
    if let (known, Some(count)) = &*place.lock()
        && known == string
    {
        return Ok(*count);
    }
    let count = compute()?;
    if string.len() <= DENSE_BYTES {
        *place.lock() = (string.to_vec(), Some(count));
    }
    Ok(count)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_count_holds_only_for_its_string() {
        let key = Key::new(b"visitors".to_vec()).unwrap();
        let counts =
            [(b"ab", 1), (b"ab", 2), (b"ac", 3)].map(|(string, new)| count(&key, string, || Ok(new)).ok());
        assert_eq!(counts, [1, 1, 3].map(Some));
    }
}
