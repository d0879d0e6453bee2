//! Decides whether a round is brief. Only such a round runs on the thread that also sends the heartbeats. Any other one hands
//! the other tasks to a second thread first, which takes longer than most commands do.

use crate::engine::commands::{Call, Flags, Terms};
use crate::model::Database;

/// The elements that the commands of a brief round may take from collections of any size.
const MAX_ELEMENTS: usize = 2_048;

/// The size of the collections that its other commands may pass through.
const MAX_COLLECTION_BYTES: usize = 128 << 10;

/// Judges a round whose requests and replies are short. `size_of_key` returns `None` for a key that may have any size.
pub(super) fn is_brief<'a>(
    calls: impl Iterator<Item = (&'a Call<'a>, &'a Terms)>,
    size_of_key: impl Fn(Database, &[u8]) -> Option<usize>,
) -> bool {
    let (mut elements, mut bytes) = (0_usize, 0_usize);
    calls.filter(|(call, _)| !call.is_quick()).all(|(call, terms)| {
        // The memory for its reply bounds the size of the elements, unless a transaction runs on to measure its replies.
        let count = call
            .spec
            .element_count
            .filter(|_| !terms.has_transaction())
            .and_then(|count| count(&call.request));
        match count.filter(|count| *count <= MAX_ELEMENTS) {
            Some(count) => elements += count * call.key_names().count(),
            // A random choice may repeat elements, and a scan matches a pattern.
            None if !call.spec.is_on_collections() || call.spec.flags.has(Flags::RANDOM) => return false,
            None => {
                let sizes = call.placed_keys().map(|(database, key)| size_of_key(database, key));
                let Some(size) = sizes.sum::<Option<usize>>() else { return false };
                bytes += size;
            }
        }
        elements <= MAX_ELEMENTS && bytes <= MAX_COLLECTION_BYTES
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::commands::{Requests, find};

    /// The name of a key is its size.
    fn is_brief_times(line: &str, times: usize) -> bool {
        let requests = Requests::of(&Vec::from_iter(line.split(' ').map(str::as_bytes)));
        let request = requests.iter().next().unwrap();
        let calls = vec![Call { spec: find(&request).unwrap(), request }; times];
        let terms = Terms::default();
        is_brief(calls.iter().map(|call| (call, &terms)), |_, key| str::from_utf8(key).unwrap().parse().ok())
    }

    #[test]
    fn work_that_grows_with_a_large_key_is_not_brief() {
        for line in [
            "BRPOP 900000000 unknown 0",
            "LMOVE 900000000 900000001 LEFT RIGHT",
            "XREADGROUP GROUP g c COUNT 100 STREAMS 900000000 >",
            "LTRIM 100000 0 9",
            "SUNIONSTORE 0 50000 60000",
        ] {
            assert!(is_brief_times(line, 1), "{line}");
            assert!(!is_brief_times(line, 3_000), "{line}");
        }
        for line in [
            "LTRIM 900000 0 9",
            "LREM unknown 0 a",
            "LPOP 900000 100000",
            "SUNIONSTORE 900000 1 2",
            "XREADGROUP GROUP g c STREAMS 900000 >",
            "XREADGROUP GROUP g c COUNT 1 CLAIM 5 STREAMS 900000 >",
            "SRANDMEMBER 10 -1000000000",
            "SORT 10 BY weight:*",
            "SETRANGE 10 500000000 a",
        ] {
            assert!(!is_brief_times(line, 1), "{line}");
        }
    }
}
