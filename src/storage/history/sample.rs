//! Samples: the figures of a node at one time.
//!
//! ```text
//!    0  version    u8   2
//!    1  figures    u8   how many there are: a later version may have more of them
//!    2  words           the figures in the order of FIGURES and then the errors, the durations of requests and of syncs,
//!                       a word for each bucket; each word in as many bytes of 7 bits as it takes (LEB128): most are small
//! ```
//!
//! Version 1 had 16 figures of 8 bytes each, little endian, and nothing else.

use crate::model::Timestamp;
use crate::platform::telemetry::metrics::DURATION_BOUNDS_US;

const VERSION: u8 = 2;

/// The previous version.
const FIXED: u8 = 1;

/// Counts of durations since the process began, by [`DURATION_BOUNDS_US`]. The last one is for longer durations.
pub(crate) type Durations = [u64; DURATION_BOUNDS_US.len() + 1];

/// The way in which a figure changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// It only grows while the process runs, and starts at 0.
    Counter,
    /// It goes up and down.
    Gauge,
}

/// A figure of a sample.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Figure {
    /// Its name.
    pub(crate) name: &'static str,
    /// The way in which it changes.
    pub(crate) kind: Kind,
}

const fn counter(name: &'static str) -> Figure {
    Figure { name, kind: Kind::Counter }
}

const fn gauge(name: &'static str) -> Figure {
    Figure { name, kind: Kind::Gauge }
}

/// Every figure of a sample, in order. A stored sample that lacks one reads as 0.
pub(crate) const FIGURES: [Figure; 18] = [
    gauge("keys"),
    gauge("bytes"),
    counter("gets"),
    counter("sets"),
    counter("deletes"),
    counter("others"),
    counter("hits"),
    counter("misses"),
    counter("evictions"),
    counter("expirations"),
    gauge("wal_bytes"),
    gauge("wal_segments"),
    counter("applied"),
    gauge("term"),
    gauge("leads"),
    counter("uptime_seconds"),
    gauge("leader"),
    gauge("max_bytes"),
];

/// The figures of a node at one time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sample {
    /// Its time by the node's wall clock.
    pub at: Timestamp,
    /// One for each of [`FIGURES`].
    pub figures: [u64; FIGURES.len()],
    /// Durations of requests.
    pub requests: Durations,
    /// Durations of syncs of the log.
    pub syncs: Durations,
    /// Commands that the node could not serve since its start.
    pub(crate) errors: u64,
}

impl Sample {
    /// The value of this name, one of [`FIGURES`].
    pub(crate) fn figure(&self, name: &str) -> u64 {
        FIGURES.iter().zip(self.figures).find(|(figure, _)| figure.name == name).map_or(0, |(_, value)| value)
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut bytes = vec![VERSION, FIGURES.len() as u8 + 1];
        let words = self.figures.iter().chain([&self.errors]).chain(&self.requests).chain(&self.syncs);
        words.for_each(|word| put(&mut bytes, *word));
        bytes
    }

    /// `None` if no version up to this one has written the bytes.
    pub(crate) fn decode(at: Timestamp, bytes: &[u8]) -> Option<Sample> {
        let (version, mut rest) = bytes.split_first()?;
        let mut sample = Sample {
            at,
            figures: Default::default(),
            requests: Default::default(),
            syncs: Default::default(),
            errors: 0,
        };
        match *version {
            VERSION => {
                let (count, words) = rest.split_first()?;
                rest = words;
                let figures = (0..*count).map(|_| take(&mut rest)).collect::<Option<Vec<u64>>>()?;
                sample.errors = figures.get(FIGURES.len()).copied().unwrap_or(0);
                sample.figures.iter_mut().zip(figures).for_each(|(figure, word)| *figure = word);
                for place in sample.requests.iter_mut().chain(&mut sample.syncs) {
                    *place = take(&mut rest)?;
                }
                rest.is_empty().then_some(sample)
            }
            FIXED => {
                let (words, []) = rest.as_chunks::<8>() else { return None };
                let words = words.iter().map(|word| u64::from_le_bytes(*word));
                sample.figures.iter_mut().zip(words).for_each(|(figure, word)| *figure = word);
                Some(sample)
            }
            _ => None,
        }
    }
}

fn put(bytes: &mut Vec<u8>, mut word: u64) {
    while word > 0x7f {
        bytes.push(word as u8 | 0x80);
        word >>= 7;
    }
    bytes.push(word as u8);
}

fn take(bytes: &mut &[u8]) -> Option<u64> {
    let mut word = 0_u64;
    for shift in (0..64).step_by(7) {
        let (byte, rest) = bytes.split_first()?;
        *bytes = rest;
        word |= u64::from(byte & 0x7f) << shift;
        if byte & 0x80 == 0 {
            return Some(word);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the format never changes, and samples of the previous version can be read.
    #[test]
    fn samples_are_read_back() {
        let mut figures = [0; FIGURES.len()];
        figures.iter_mut().enumerate().for_each(|(n, figure)| *figure = n as u64 * 300);
        let (requests, syncs) = (std::array::from_fn(|n| n as u64), [u64::MAX; DURATION_BOUNDS_US.len() + 1]);
        let sample = Sample { at: Timestamp(7), figures, requests, syncs, errors: 9 };
        let bytes = sample.encode();
        assert_eq!(bytes[..7], [2, 19, 0, 0xac, 2, 0xd8, 4], "golden");
        assert_eq!(Sample::decode(sample.at, &bytes), Some(sample));
        for length in 0..bytes.len() {
            assert_eq!(Sample::decode(Timestamp(7), &bytes[..length]), None, "cut to {length}");
        }
        let without_errors = [&[2, 18][..], &[5; 18], &[6; 34]].concat();
        let read = Sample::decode(Timestamp(7), &without_errors).expect("18 figures");
        assert_eq!((read.figures, read.errors, read.requests), ([5; 18], 0, [6; 17]));
        let older = [&[1][..], &5_u64.to_le_bytes(), &6_u64.to_le_bytes()].concat();
        let older = Sample::decode(Timestamp(7), &older).expect("two figures");
        assert_eq!((older.figures[1], older.figures[2], older.requests[0]), (6, 0, 0));
        for broken in
            [&[1, 0][..], &[3, 0], &[2, 1, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 1]]
        {
            assert_eq!(Sample::decode(Timestamp(7), broken), None, "{broken:?}");
        }
    }

    #[test]
    fn names_are_distinct() {
        let names: std::collections::BTreeSet<_> = FIGURES.iter().map(|figure| figure.name).collect();
        assert_eq!(names.len(), FIGURES.len());
    }
}
