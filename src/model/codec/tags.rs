//! Encoding of the tags of a log entry, from feature level 5 on. An entry without tags or fences has no such prefix.
//!
//! ```text
//! entry     0x03, [ranges, replies, fences], an entry of format 1 or 2
//! ranges    [[sender, sequence, position, count], ...]
//! replies   [binary, ...]                                 as `raft::peer::message` encodes them
//! fences    [sender, sequence, sender, sequence, ...]
//! ```

use bytes::Bytes;

use super::codes::FORMAT_TAGS;
use super::decode::{DecodeError, Reader, decode_untagged};
use super::encode::Writer;
use crate::model::{Fence, Level, LogEntry, TagRange, Tags};

/// An upper bound for the encoding of a range, a fence, or a reply without its bytes.
const PART_BYTES: usize = 32;

/// Decodes one entry of transactions, and skips its tags. Keys and values share `bytes`.
pub fn decode(bytes: &Bytes) -> Result<LogEntry, DecodeError> {
    decode_untagged(&split_tags(bytes)?.1)
}

/// Splits an entry into its tags and the rest.
pub(crate) fn split_tags(bytes: &Bytes) -> Result<(Tags, Bytes), DecodeError> {
    if bytes.first() != Some(&FORMAT_TAGS) {
        return Ok((Tags::default(), bytes.clone()));
    }
    let mut input = Reader { bytes, offset: 1, level: Level::TAGS };
    input.array_of(3, "tags of 3 parts")?;
    let ranges = (0..input.array("ranges")?).map(|_| input.tag_range()).collect::<Result<_, _>>()?;
    let replies = (0..input.array("replies")?).map(|_| input.binary("replies")).collect::<Result<_, _>>()?;
    let fences = input
        .pairs(|input| Ok(Fence { sender: input.uint("a sender")?, sequence: input.uint("a sequence")? }))?;
    Ok((Tags { ranges, replies, fences }, bytes.slice(input.offset..)))
}

impl Writer {
    /// Begins an entry with its tags. `size` is about the length of the rest.
    pub(super) fn with_tags(tags: &Tags, size: usize, level: Level) -> Writer {
        let parts = tags.ranges.len() + tags.replies.len() + tags.fences.len();
        let size = size + parts * PART_BYTES + tags.replies.iter().map(Bytes::len).sum::<usize>();
        let mut out = Writer(Vec::with_capacity(size), level);
        if tags.is_empty() {
            return out;
        }
        out.0.push(FORMAT_TAGS);
        out.array(3);
        out.array(tags.ranges.len());
        for range in &tags.ranges {
            out.array(4);
            [range.sender, range.sequence, range.position, range.count].into_iter().for_each(|n| out.uint(n));
        }
        out.array(tags.replies.len());
        tags.replies.iter().for_each(|replies| out.binary(replies));
        out.array(2 * tags.fences.len());
        tags.fences.iter().flat_map(|fence| [fence.sender, fence.sequence]).for_each(|n| out.uint(n));
        out
    }
}

impl Reader<'_> {
    fn tag_range(&mut self) -> Result<TagRange, DecodeError> {
        self.array_of(4, "a range of 4 parts")?;
        Ok(TagRange {
            sender: self.uint("a sender")?,
            sequence: self.uint("a sequence")?,
            position: self.uint("a position")?,
            count: self.uint("a count")?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::codec::{encode, encode_tagged};
    use crate::model::{Command, Tag, Timestamp, Transaction};

    /// Goal: the encoding never changes, only neighbours share a range, and the rest of the entry stays as it was.
    #[test]
    fn tags_precede_the_entry() {
        let mut tags = Tags {
            replies: vec![Bytes::from_static(b"r")],
            fences: vec![Fence { sender: 9, sequence: 300 }],
            ..Tags::default()
        };
        for (sender, sequence, position) in [(7, 1, 0), (7, 2, 1), (7, 3, 3), (8, 4, 4), (8, 6, 5)] {
            tags.push(Tag { sender, sequence, term: 1 }, position);
        }
        assert_eq!(Vec::from_iter(tags.of(7)), [(0, 1), (1, 2), (3, 3)]);
        let transactions = vec![Transaction::single(Command::Clear)];
        let entry = LogEntry { level: Level::TAGS, at: Timestamp(1), touches: Vec::new(), transactions };
        let bytes = encode_tagged(&tags, &entry);
        let prefix =
            b"\x03\x93\x94\x94\x07\x01\x00\x02\x94\x07\x03\x03\x01\x94\x08\x04\x04\x01\x94\x08\x06\x05\x01\
                       \x91\xc4\x01r\x92\x09\xcd\x01\x2c";
        assert_eq!(bytes, [&prefix[..], &encode(&entry)].concat());
        assert_eq!(split_tags(&bytes), Ok((tags, encode(&entry))));
        assert_eq!(decode(&bytes), Ok(entry));
        assert!((1..bytes.len()).all(|length| decode(&bytes.slice(..length)).is_err()));
    }
}
