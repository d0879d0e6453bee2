//! The id of a stream entry.

use core::fmt::NumBuffer;
use std::fmt;
use std::ops::RangeInclusive;

/// The maximum length of the text of an id, as in Redis.
const MAX_TEXT_BYTES: usize = 127;

/// Milliseconds in the high half and a sequence number in the low half, written `1700000000000-3`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct StreamId(pub(super) u128);

impl StreamId {
    /// `0-0`, which no entry has.
    pub(crate) const MIN: StreamId = StreamId(0);
    pub(crate) const MAX: StreamId = StreamId(u128::MAX);
    pub(crate) const ALL: RangeInclusive<StreamId> = StreamId::MIN..=StreamId::MAX;

    pub(crate) fn new(millis: u64, sequence: u64) -> StreamId {
        StreamId(u128::from(millis) << 64 | u128::from(sequence))
    }

    /// Reads `millis-sequence`, or `millis` with the given sequence number.
    pub(crate) fn parse(text: &[u8], default_sequence: u64) -> Option<StreamId> {
        let text = str::from_utf8(text).ok().filter(|text| text.len() <= MAX_TEXT_BYTES)?;
        let number = |digits: &str| digits.trim_ascii_start().parse().ok();
        Some(match text.split_once('-') {
            Some((millis, sequence)) => StreamId::new(number(millis)?, number(sequence)?),
            None => StreamId::new(number(text)?, default_sequence),
        })
    }

    pub(crate) fn millis(self) -> u64 {
        (self.0 >> 64) as u64
    }

    pub(crate) fn sequence(self) -> u64 {
        self.0 as u64
    }

    pub(crate) fn next(self) -> Option<StreamId> {
        self.0.checked_add(1).map(StreamId)
    }

    pub(crate) fn previous(self) -> Option<StreamId> {
        self.0.checked_sub(1).map(StreamId)
    }

    /// All greater ids.
    pub(crate) fn successors(self) -> RangeInclusive<StreamId> {
        self.next().map_or(StreamId::MAX..=StreamId::MIN, |next| next..=StreamId::MAX)
    }

    /// Appends each half as its length and its significant bytes, big endian. These bytes sort as the ids do.
    pub(super) fn encode(self, out: &mut Vec<u8>) {
        for half in [self.millis(), self.0 as u64] {
            let zeros = half.leading_zeros() as usize / 8;
            out.push(8 - zeros as u8);
            out.extend_from_slice(&half.to_be_bytes()[zeros..]);
        }
    }

    pub(super) fn decode(mut bytes: &[u8]) -> StreamId {
        let mut half = || {
            let length = bytes.split_off_first().map_or(0, |length| usize::from(*length));
            let digits = bytes.split_off(..length).unwrap_or_default();
            digits.iter().fold(0, |number, byte| number << 8 | u64::from(*byte))
        };
        StreamId::new(half(), half())
    }

    /// As `to_string`, at a fraction of its cost.
    pub(crate) fn text(self) -> String {
        let (mut millis, mut sequence) = (NumBuffer::new(), NumBuffer::new());
        [self.millis().format_into(&mut millis), "-", (self.0 as u64).format_into(&mut sequence)].concat()
    }
}

impl fmt::Display for StreamId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encoded_ids_keep_their_order() {
        let halves = [0, 1, 255, 256, 65_535, 1 << 41, u64::MAX];
        let ids = halves.map(|millis| halves.map(|sequence| StreamId::new(millis, sequence))).concat();
        let encoded = ids.iter().map(|id| {
            let mut bytes = Vec::new();
            id.encode(&mut bytes);
            assert_eq!(StreamId::decode(&bytes), *id);
            assert_eq!(StreamId::parse(id.to_string().as_bytes(), 7), Some(*id));
            bytes
        });
        assert!(encoded.is_sorted_by(|a, b| a < b));
    }
}
