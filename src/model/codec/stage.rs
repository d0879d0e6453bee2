//! Encoding of a staged entry, from feature level 5 on: its bytes in several log entries, and one that commits them.
//!
//! ```text
//! part      0x04, [offset, total, bytes]       a slice of an entry of `total` bytes, with its tags
//! commit    0x05
//! ```
//!
//! The commit stands for the staged entry if all parts directly precede it, in order. Otherwise it does nothing. A part
//! never changes the store.

use bytes::Bytes;

use super::codes::{FORMAT_COMMIT, FORMAT_PART};
use super::decode::{DecodeError, Reader};
use super::encode::Writer;
use crate::model::Level;
use crate::model::limits::{MAX_ROUND_BYTES, MAX_STAGED_BYTES};

/// The entry that commits the parts before it.
pub(crate) const COMMIT: Bytes = Bytes::from_static(&[FORMAT_COMMIT]);

/// The bytes of a part. It is as long as one message to a follower.
const PART_BYTES: usize = 1 << 20;

/// The longest staged entry: its mutations, and room for its tags and touches.
const MAX_TOTAL_BYTES: usize = MAX_STAGED_BYTES + MAX_ROUND_BYTES;

/// A log entry of a staged one.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    Part(Part),
    Commit,
}

/// A slice of a staged entry.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Part {
    offset: usize,
    total: usize,
    bytes: Bytes,
}

/// Joins the parts of a staged entry.
#[derive(Default)]
pub(crate) struct Assembly {
    bytes: Vec<u8>,
    /// The entry that the parts are expected to give, and how many of its bytes they have matched.
    expected: Option<(Bytes, usize)>,
}

/// Encodes the parts of an entry, each when it is needed.
pub(crate) fn encode_parts(entry: Bytes) -> impl Iterator<Item = Bytes> {
    (0..entry.len()).step_by(PART_BYTES).map(move |offset| {
        let bytes = &entry[offset..entry.len().min(offset + PART_BYTES)];
        let mut out = Writer(Vec::with_capacity(32 + bytes.len()), Level::TAGS);
        out.0.push(FORMAT_PART);
        out.array(3);
        out.uint(offset as u64);
        out.uint(entry.len() as u64);
        out.binary(bytes);
        out.0.into()
    })
}

/// `None` for an entry that stands by itself.
pub(crate) fn decode_stage(bytes: &Bytes) -> Result<Option<Stage>, DecodeError> {
    let mut input = Reader { bytes, offset: 1, level: Level::TAGS };
    let stage = match bytes.first() {
        Some(&FORMAT_COMMIT) => Stage::Commit,
        Some(&FORMAT_PART) => {
            input.array_of(3, "a part of 3 items")?;
            let part =
                Part { offset: input.position()?, total: input.position()?, bytes: input.binary("a part")? };
            if part.total > MAX_TOTAL_BYTES || part.offset.saturating_add(part.bytes.len()) > part.total {
                return Err(input.malformed("a part within the longest entry"));
            }
            Stage::Part(part)
        }
        _ => return Ok(None),
    };
    if input.offset == bytes.len() { Ok(Some(stage)) } else { Err(input.malformed("the end")) }
}

impl Part {
    pub(crate) fn is_first(&self) -> bool {
        self.offset == 0
    }

    /// The length of the whole entry.
    pub(crate) fn total_bytes(&self) -> usize {
        self.total
    }
}

impl Assembly {
    /// For the node that has cut `entry` into parts. It copies nothing as long as the parts equal that.
    pub(crate) fn expecting(entry: Bytes) -> Assembly {
        Assembly { bytes: Vec::new(), expected: Some((entry, 0)) }
    }

    /// Adds a part, and returns the entry if it is whole now. A part that is out of order drops all that came before.
    pub(crate) fn push(&mut self, part: &Part) -> Option<Bytes> {
        if let Some((entry, matched)) = self.expected.take() {
            if part.total == entry.len()
                && part.offset == matched
                && entry[matched..].starts_with(&part.bytes)
            {
                self.expected = Some((entry, matched + part.bytes.len()));
                return self
                    .expected
                    .take_if(|(entry, matched)| *matched == entry.len())
                    .map(|(entry, _)| entry);
            }
            self.bytes = entry[..matched].to_vec();
        }
        if part.is_first() {
            self.bytes = Vec::with_capacity(part.total);
        } else if part.offset != self.bytes.len() {
            self.bytes = Vec::new();
            return None;
        }
        self.bytes.extend_from_slice(&part.bytes);
        (self.bytes.len() == part.total).then(|| std::mem::take(&mut self.bytes).into())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn parts(entry: &Bytes) -> Vec<Part> {
        let decode = |bytes| match decode_stage(&bytes) {
            Ok(Some(Stage::Part(part))) => part,
            other => panic!("{other:?}"),
        };
        encode_parts(entry.clone()).map(decode).collect()
    }

    /// Goal: the encoding never changes, and a truncated or oversized part is rejected.
    #[test]
    fn parts_and_commits_keep_their_encoding() {
        let encoded: Vec<_> = encode_parts("ab".into()).collect();
        assert_eq!(encoded, [&b"\x04\x93\x00\x02\xc4\x02ab"[..]]);
        assert_eq!(decode_stage(&Bytes::from_static(b"\x05")), Ok(Some(Stage::Commit)));
        assert!((1..encoded[0].len()).all(|length| decode_stage(&encoded[0].slice(..length)).is_err()));
        assert!(decode_stage(&Bytes::from_static(b"\x04\x93\x00\xce\xff\xff\xff\xff\xc4\x02ab")).is_err());
    }

    #[test]
    fn only_all_parts_in_order_give_the_entry() {
        let entry = Bytes::from_iter((0..2 * PART_BYTES + 5).map(|n| (n % 251) as u8));
        let parts = parts(&entry);
        let assemble = |order: &[usize]| {
            let mut assembly = Assembly::default();
            order.iter().map(|at| assembly.push(&parts[*at])).last().flatten()
        };
        assert!(assemble(&[0, 1, 2]).is_some_and(|whole| whole == entry));
        assert!(assemble(&[0, 1, 0, 1, 2]).is_some_and(|whole| whole == entry));
        assert!(
            [&[0, 1][..], &[1, 2], &[0, 2], &[0, 1, 1, 2]].into_iter().all(|order| assemble(order).is_none())
        );
    }

    /// Goal: the parts alone decide the entry. One that was expected only saves the copy.
    #[test]
    fn an_expected_entry_is_shared_only_if_it_is_equal() {
        let entry = Bytes::from_iter((0..2 * PART_BYTES + 5).map(|n| (n % 251) as u8));
        let assemble = |expected: Bytes| {
            let mut assembly = Assembly::expecting(expected);
            parts(&entry).iter().find_map(|part| assembly.push(part)).unwrap()
        };
        assert_eq!(assemble(entry.clone()).as_ptr(), entry.as_ptr());
        for at in [0, PART_BYTES, entry.len() - 1] {
            let mut other = entry.to_vec();
            other[at] ^= 1;
            assert!(assemble(other.into()) == entry);
        }
        assert!(assemble(entry.slice(..PART_BYTES)) == entry);
    }

    proptest! {
        /// Goal: the leader and its followers join the same entries from any small parts, in any order.
        #[test]
        fn any_parts_give_the_same_entries_on_all_members(
            expected in "[ab]{1,4}",
            parts in prop::collection::vec((0..3_u8, 0..5_u8, "[ab]{0,2}"), 0..40),
        ) {
            let mut leader = Assembly::expecting(expected.into());
            let mut follower = Assembly::default();
            for (offset, total, bytes) in parts {
                let encoded = [&[FORMAT_PART, 0x93, offset, total, 0xc4, bytes.len() as u8], bytes.as_bytes()].concat();
                let decoded = decode_stage(&encoded.into());
                prop_assert_eq!(decoded.is_ok(), offset + bytes.len() as u8 <= total);
                if let Ok(Some(Stage::Part(part))) = decoded {
                    prop_assert_eq!(leader.push(&part), follower.push(&part));
                }
            }
        }
    }
}
