//! Hash slots, as in Redis Cluster. They are not the slots in which a store keeps its entries.

use std::fmt;
use std::ops::Range;

const WORDS: usize = HashSlot::COUNT as usize / 64;

/// CRC16 (XMODEM) of each byte.
const CRC_TABLE: [u16; 256] = {
    let (mut table, mut byte) = ([0; 256], 0);
    while byte < 256 {
        let (mut crc, mut bit) = ((byte as u16) << 8, 0);
        while bit < 8 {
            crc = if crc & 0x8000 == 0 { crc << 1 } else { (crc << 1) ^ 0x1021 };
            bit += 1;
        }
        table[byte] = crc;
        byte += 1;
    }
    table
};

/// The unit in which shards own keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct HashSlot(u16);

/// Consecutive hash slots, by their numbers.
pub(crate) type SlotRange = Range<u16>;

/// A set of hash slots.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct SlotSet(Box<[u64; WORDS]>);

impl HashSlot {
    pub(crate) const COUNT: u16 = 16_384;

    /// The slot of the keys that a rule keeps together. It belongs to shard 0, and is in no [`SlotSet`].
    pub(crate) const TOGETHER: HashSlot = HashSlot(HashSlot::COUNT);

    pub(crate) fn new(number: impl TryInto<u16>) -> Option<HashSlot> {
        number.try_into().ok().filter(|number| *number < HashSlot::COUNT).map(HashSlot)
    }

    /// The CRC16 of a key, or of the text in its first braces if there is any.
    pub(crate) fn of(key: &[u8]) -> HashSlot {
        let hashed = HashSlot::tag(key).unwrap_or(key);
        let step = |crc: u16, byte: &u8| crc << 8 ^ CRC_TABLE[usize::from((crc >> 8) as u8 ^ byte)];
        HashSlot(hashed.iter().fold(0, step) % HashSlot::COUNT)
    }

    /// The text that decides the hash slot of every key that begins with `prefix`.
    pub(crate) fn tag(prefix: &[u8]) -> Option<&[u8]> {
        let inner = &prefix[prefix.iter().position(|byte| *byte == b'{')? + 1..];
        Some(&inner[..inner.iter().position(|byte| *byte == b'}')?]).filter(|tag| !tag.is_empty())
    }

    /// All but [`HashSlot::TOGETHER`].
    pub(crate) fn all() -> impl DoubleEndedIterator<Item = HashSlot> {
        (0..HashSlot::COUNT).map(HashSlot)
    }

    pub(crate) fn number(self) -> u16 {
        self.0
    }

    pub(crate) fn index(self) -> usize {
        usize::from(self.0)
    }

    pub(crate) fn is_in(self, range: &SlotRange) -> bool {
        range.contains(&self.0)
    }
}

impl fmt::Display for HashSlot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl SlotSet {
    pub(crate) fn all() -> SlotSet {
        SlotSet(Box::new([u64::MAX; WORDS]))
    }

    pub(crate) fn contains(&self, slot: HashSlot) -> bool {
        self.0.get(slot.index() / 64).is_some_and(|word| word >> (slot.0 % 64) & 1 == 1)
    }

    /// The number of hash slots of `range` that are in the set.
    pub(crate) fn count_in(&self, range: &SlotRange) -> usize {
        range.clone().filter_map(HashSlot::new).filter(|slot| self.contains(*slot)).count()
    }

    pub(crate) fn set(&mut self, range: &SlotRange, is_member: bool) {
        for slot in range.clone().filter_map(HashSlot::new) {
            let (word, bit) = (&mut self.0[slot.index() / 64], 1 << (slot.0 % 64));
            *word = if is_member { *word | bit } else { *word & !bit };
        }
    }

    pub(crate) fn add(&mut self, other: &SlotSet) {
        self.0.iter_mut().zip(other.0.iter()).for_each(|(own, other)| *own |= other);
    }

    pub(crate) fn includes(&self, other: &SlotSet) -> bool {
        self.0.iter().zip(other.0.iter()).all(|(own, other)| own & other == *other)
    }

    pub(crate) fn overlaps(&self, other: &SlotSet) -> bool {
        self.0.iter().zip(other.0.iter()).any(|(own, other)| own & other != 0)
    }

    #[cfg(test)]
    pub(crate) fn len(&self) -> usize {
        self.0.iter().map(|word| word.count_ones() as usize).sum()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.iter().all(|word| *word == 0)
    }

    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = HashSlot> {
        HashSlot::all().filter(|slot| self.contains(*slot))
    }

    /// The set as ascending ranges that do not touch.
    pub(crate) fn ranges(&self) -> Vec<SlotRange> {
        let mut ranges: Vec<SlotRange> = Vec::new();
        for (base, mut word) in (0..).step_by(64).zip(self.0.iter().copied()) {
            while word != 0 {
                let first = word.trailing_zeros();
                let end = first + (word >> first).trailing_ones();
                word &= u64::MAX.checked_shl(end).unwrap_or(0);
                let run = base + first as u16..base + end as u16;
                match ranges.last_mut().filter(|last| last.end == run.start) {
                    Some(last) => last.end = run.end,
                    None => ranges.push(run),
                }
            }
        }
        ranges
    }

    /// Stands for the set in messages. It is never 0.
    pub(crate) fn digest(&self) -> u64 {
        let mix = |digest: u64, word: &u64| {
            let product = (digest ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15);
            (product ^ product >> 29).wrapping_add(1)
        };
        self.0.iter().fold(1, mix).max(1)
    }
}

impl Default for SlotSet {
    fn default() -> SlotSet {
        SlotSet(Box::new([0; WORDS]))
    }
}

impl fmt::Debug for SlotSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.ranges()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: hash slots are those of Redis: the examples of its cluster specification.
    #[test]
    fn hash_slots_follow_the_specification() {
        let slot = |key: &[u8]| HashSlot::of(key).number();
        assert_eq!(slot(b"123456789"), 0x31C3);
        assert_eq!(slot(b"{user1000}.following"), slot(b"user1000"));
        assert_eq!(slot(b"foo{{bar}}zap"), slot(b"{bar"));
        assert_eq!(slot(b"foo{bar}{zap}"), slot(b"bar"));
        assert_ne!(slot(b"foo{}{bar}"), slot(b"bar"));
    }

    /// Goal: ranges come back as they were set, and sets that differ in one hash slot have different digests.
    #[test]
    fn a_set_keeps_its_ranges() {
        let mut set = SlotSet::all();
        set.set(&(63..129), false);
        assert_eq!((set.ranges(), set.len()), (vec![0..63, 129..16_384], 16_384 - 66));
        let without = |slot: u16| {
            let mut set = SlotSet::all();
            set.set(&(slot..slot + 1), false);
            set.digest()
        };
        let digests: std::collections::BTreeSet<_> = (0..HashSlot::COUNT).map(without).collect();
        assert_eq!(digests.len(), 16_384);
    }
}
