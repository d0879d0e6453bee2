//! The frame of a block: every part of a snapshot file after the header is one.
//!
//! ```text
//! byte  size
//!    0     1  kind: 1 walked records, 2 displaced records, 3 the end, 4 accounts, 5 parts of collections,
//!             6 a change of the registry, 7 the state as a shard, 8 a piece
//!    1     1  codec: 0 raw, 1 LZ4 block
//!    2     2  1 if pieces continue the content, else 0
//!    4     4  number of records; 0 in the end; in a piece, the bytes of this and all further pieces
//!    8     4  length of the content before compression
//!   12     4  length of the stored bytes
//!   16     4  CRC-32C of the stored bytes
//!   20     4  CRC-32C of bytes 0 to 20
//!   24     -  the stored bytes
//! ```
//!
//! Both CRCs start from the CRC of the file's header, continued over the block's offset as a u64. So a block
//! that was moved, repeated or taken from another file does not verify.
//!
//! The content is at most [`BLOCK_BYTES`] long. A single larger record has a block of its own. A block is
//! compressed only if that saves a sixteenth, because raw blocks load faster. The end is never compressed.
//!
//! From feature level 8 on, a record may be too long for any block. Its block then has the first [`BLOCK_BYTES`], and
//! the pieces directly after it have the rest.

use lz4_flex::block::{compress_into, decompress_into, get_maximum_output_size};

use super::wire::{Cursor, MAX_VARINT_BYTES};
use crate::model::codec::decode_shard_state;
use crate::model::limits::{MAX_ROUND_BYTES, MAX_STAGED_BYTES};
use crate::model::{RegistryChange, ShardState};

/// Most content of a block with more than one record. 64 KiB are compressed and written within a fraction of
/// a millisecond, so that no other thread is delayed for longer.
pub(super) const BLOCK_BYTES: usize = 64 << 10;

/// Most content of any block: the largest key with the largest value or element that a log entry can hold, and the six
/// numbers of their record.
pub(super) const MAX_CONTENT_BYTES: usize = MAX_ROUND_BYTES + 6 * MAX_VARINT_BYTES;

/// Length of the head of a block.
pub(super) const HEAD_BYTES: usize = 24;

/// While blocks do not shrink, the attempts to compress one move apart, up to this distance.
const MAX_SKIPPED_BYTES: usize = 16 * BLOCK_BYTES;

const RAW: u8 = 0;
const LZ4: u8 = 1;

/// The content of a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// Records in the order of their slots, as the walk over the store found them.
    Walked,
    /// Records that writes displaced during the snapshot, in any order.
    Displaced,
    /// The totals. Only the closing mark follows.
    End,
    /// Users, sessions and tokens. Since [`Level::ACCOUNTS`](crate::model::Level::ACCOUNTS).
    Accounts,
    /// Records whose values are parts of collections, in any order of slots. Since
    /// [`Level::TYPES`](crate::model::Level::TYPES).
    Parts,
    /// One change of the registry, as `model::registry` encodes it. Since [`Level::TYPES`](crate::model::Level::TYPES).
    Registry,
    /// The state as a shard, as `model::codec` encodes it. It stands before all records.
    Shard,
    /// More content of the block before it. Only the reader and the writer see this kind.
    Piece,
}

impl Kind {
    fn code(self) -> u8 {
        match self {
            Kind::Walked => 1,
            Kind::Displaced => 2,
            Kind::End => 3,
            Kind::Accounts => 4,
            Kind::Parts => 5,
            Kind::Registry => 6,
            Kind::Shard => 7,
            Kind::Piece => 8,
        }
    }

    fn of(code: u8) -> Option<Kind> {
        let all = [
            Kind::Walked,
            Kind::Displaced,
            Kind::End,
            Kind::Accounts,
            Kind::Parts,
            Kind::Registry,
            Kind::Shard,
            Kind::Piece,
        ];
        all.into_iter().find(|kind| kind.code() == code)
    }
}

/// Decodes the content of a block of the registry.
pub(super) fn registry_change(content: &[u8]) -> Result<RegistryChange, &'static str> {
    RegistryChange::decode(content).ok_or("a change of the registry does not decode")
}

/// Decodes the content of the block with the state as a shard.
pub(super) fn shard_state(content: &[u8]) -> Result<ShardState, &'static str> {
    decode_shard_state(&content.to_vec().into()).map_err(|_| "the state of the shard does not decode")
}

/// The start value of both CRCs of the block at `offset`. `header` is the CRC of the file's header.
fn seed(header: u32, offset: u64) -> u32 {
    crc32c::crc32c_append(header, &offset.to_le_bytes())
}

/// The fields of a head that describe the content.
#[derive(Clone, Copy, Debug)]
pub(super) struct Label {
    pub(super) kind: Kind,
    /// Number of records. For a piece, the bytes from its start to the end of the last piece.
    pub(super) records: u32,
    /// Whether pieces follow. A piece itself never has this mark.
    pub(super) is_continued: bool,
}

impl Label {
    pub(super) fn new(kind: Kind, records: u32) -> Label {
        Label { kind, records, is_continued: false }
    }
}

/// The verified head of a block.
#[derive(Clone, Copy, Debug)]
pub(super) struct Head {
    pub(super) label: Label,
    /// Length of the stored bytes.
    pub(super) stored: usize,
    content: usize,
    codec: u8,
    checksum: u32,
    seed: u32,
}

impl Head {
    /// Reads the head of the block at `offset`. All lengths are within bounds afterwards, so that the caller
    /// may allocate memory for them. The caller checks whether the file is long enough.
    pub(super) fn decode(bytes: &[u8; HEAD_BYTES], header: u32, offset: u64) -> Result<Head, &'static str> {
        let seed = seed(header, offset);
        let (fields, checksum) = bytes.split_at(HEAD_BYTES - 4);
        if crc32c::crc32c_append(seed, fields).to_le_bytes() != checksum {
            return Err("the block header does not match its checksum");
        }
        Head::fields(fields, seed).ok_or("the block header is invalid")
    }

    fn fields(bytes: &[u8], seed: u32) -> Option<Head> {
        let mut cursor = Cursor::new(bytes);
        let (kind, codec, mark) = (Kind::of(cursor.u8()?)?, cursor.u8()?, cursor.u16()?);
        let (records, content, stored) = (cursor.u32()?, cursor.u32()? as usize, cursor.u32()? as usize);
        let checksum = cursor.u32()?;
        let sized = match codec {
            RAW => stored == content,
            LZ4 => stored < content && kind != Kind::End,
            _ => false,
        };
        let bounded = match (kind, mark) {
            (Kind::Piece, 0) => {
                (1..=BLOCK_BYTES).contains(&content)
                    && (content..=MAX_STAGED_BYTES).contains(&(records as usize))
            }
            (_, 0) => content <= MAX_CONTENT_BYTES && (content <= BLOCK_BYTES || records == 1),
            (Kind::Walked | Kind::Displaced | Kind::Parts | Kind::Registry, 1) => {
                content == BLOCK_BYTES && records == 1
            }
            _ => false,
        };
        let label = Label { kind, records, is_continued: mark == 1 };
        (sized && bounded).then_some(Head { label, stored, content, codec, checksum, seed })
    }

    /// Verifies the `stored` bytes, and writes the content into `content`, whose old bytes do not matter. May
    /// exchange the two buffers.
    pub(super) fn unpack(&self, stored: &mut Vec<u8>, content: &mut Vec<u8>) -> Result<(), &'static str> {
        if crc32c::crc32c_append(self.seed, stored) != self.checksum {
            return Err("the block does not match its checksum");
        }
        if self.codec == RAW {
            std::mem::swap(stored, content);
            return Ok(());
        }
        content.resize(self.content, 0);
        match decompress_into(stored, content) {
            Ok(length) if length == self.content => Ok(()),
            _ => Err("the block does not decompress to its length"),
        }
    }
}

/// Encodes blocks, and reuses its buffer.
#[derive(Debug, Default)]
pub(super) struct Framer {
    block: Vec<u8>,
    /// The content that has not shrunk since the last block that did.
    incompressible_bytes: usize,
    /// The content to store raw before the next attempt.
    skipped_bytes: usize,
}

impl Framer {
    /// Encodes the block at `offset`.
    pub(super) fn frame(&mut self, header: u32, offset: u64, label: Label, content: &[u8]) -> &[u8] {
        let Label { kind, records, is_continued } = label;
        assert!(content.len() <= MAX_CONTENT_BYTES, "a block is bounded, or no reader would take it");
        let codec = if kind == Kind::End { self.copy(content) } else { self.pack(content) };
        let stored = self.block.len() - HEAD_BYTES;
        let seed = seed(header, offset);
        let checksum = crc32c::crc32c_append(seed, self.block.get(HEAD_BYTES..).unwrap_or_default());
        let mut head = Vec::with_capacity(HEAD_BYTES);
        head.extend([kind.code(), codec, is_continued.into(), 0]);
        for number in [records, content.len() as u32, stored as u32, checksum] {
            head.extend(number.to_le_bytes());
        }
        head.extend(crc32c::crc32c_append(seed, &head).to_le_bytes());
        if let Some(space) = self.block.get_mut(..HEAD_BYTES) {
            space.copy_from_slice(&head);
        }
        &self.block
    }

    /// Writes `content` after the space for the head, compressed if that pays. Returns the codec.
    fn pack(&mut self, content: &[u8]) -> u8 {
        if let Some(left) = self.skipped_bytes.checked_sub(content.len()) {
            self.skipped_bytes = left;
            return self.copy(content);
        }
        self.block.resize(HEAD_BYTES + get_maximum_output_size(content.len()), 0);
        let space = self.block.get_mut(HEAD_BYTES..).unwrap_or_default();
        match compress_into(content, space) {
            Ok(length) if length + content.len() / 16 < content.len() => {
                self.block.truncate(HEAD_BYTES + length);
                self.incompressible_bytes = 0;
                self.skipped_bytes = 0;
                LZ4
            }
            _ => {
                self.incompressible_bytes += content.len();
                self.skipped_bytes =
                    self.incompressible_bytes.saturating_sub(2 * BLOCK_BYTES).min(MAX_SKIPPED_BYTES);
                self.copy(content)
            }
        }
    }

    /// Writes `content` after the space for the head, uncompressed. Returns the codec.
    fn copy(&mut self, content: &[u8]) -> u8 {
        self.block.resize(HEAD_BYTES, 0);
        self.block.extend_from_slice(content);
        RAW
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn split(block: &[u8]) -> (&[u8; HEAD_BYTES], &[u8]) {
        block.split_first_chunk().expect("a block has a head")
    }

    /// Goal: content can be read back, compressed or not, but only at its own offset and in its own file.
    #[test]
    fn a_block_verifies_only_at_its_offset_in_its_file() {
        let noise: Vec<u8> =
            (0..5000u32).flat_map(|n| crc32c::crc32c(&n.to_le_bytes()).to_le_bytes()).collect();
        for content in [vec![], vec![7; 9000], noise] {
            let mut framer = Framer::default();
            let block = framer.frame(1, 4096, Label::new(Kind::Walked, 3), &content).to_vec();
            let (head, stored) = split(&block);
            let read = Head::decode(head, 1, 4096).unwrap();
            assert_eq!((read.label.kind, read.label.records, read.stored), (Kind::Walked, 3, stored.len()));
            let mut unpacked = vec![1; 17];
            read.unpack(&mut stored.to_vec(), &mut unpacked).unwrap();
            assert_eq!(unpacked, content);
            assert!(Head::decode(head, 1, 4097).is_err(), "moved");
            assert!(Head::decode(head, 2, 4096).is_err(), "of another file");
        }
    }

    #[test]
    fn compression_pauses_during_noise_and_resumes_after_it() {
        let noise: Vec<u8> = (0..BLOCK_BYTES as u32 / 4)
            .flat_map(|n| crc32c::crc32c(&n.to_le_bytes()).to_le_bytes())
            .collect();
        let mut pauses = Vec::new();
        for noisy_blocks in [1, 200, 201] {
            let mut framer = Framer::default();
            assert!((0..noisy_blocks).all(|_| framer.pack(&noise) == RAW));
            pauses.push((0..=16).position(|_| framer.pack(&[7; BLOCK_BYTES]) == LZ4).expect("it resumes"));
            assert_eq!(framer.pack(&[7; BLOCK_BYTES]), LZ4);
        }
        assert!(pauses[0] == 0 && pauses[1] + pauses[2] > 0, "{pauses:?}");
    }

    /// Goal: the lengths in a head are checked before memory is allocated for them.
    #[test]
    fn a_head_with_absurd_lengths_is_refused() {
        let forge = |records: u32, content: u32, stored: u32, codec: u8| {
            let mut head = vec![1, codec, 0, 0];
            for number in [records, content, stored, 0] {
                head.extend(number.to_le_bytes());
            }
            head.extend(crc32c::crc32c_append(seed(9, 0), &head).to_le_bytes());
            Head::decode(head.as_slice().try_into().unwrap(), 9, 0).is_ok()
        };
        let large = MAX_CONTENT_BYTES as u32;
        assert!(forge(1, large, large, RAW) && forge(1, large, 10, LZ4) && forge(5, 100, 100, RAW));
        assert!(!forge(1, large + 1, large + 1, RAW), "larger than the largest record");
        assert!(!forge(2, large, large, RAW), "more than one record in a large block");
        assert!(!forge(1, u32::MAX, 10, LZ4) && !forge(1, 10, u32::MAX, LZ4));
        assert!(!forge(1, 10, 9, RAW) && !forge(1, 10, 10, LZ4) && !forge(1, 10, 9, 2));
    }
}
