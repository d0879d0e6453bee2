//! The encoding of the elements of collections, in the log, in snapshots and in memory.
//!
//! ```text
//! varint  length of the name * 2, plus 1 if the value is not empty
//! bytes   name
//! varint  length of the value      only if it is not empty
//! bytes   value
//!
//!         list      set      hash    sorted set
//! name    element   member   field   member
//! value   empty     empty    value   score, as `Score` encodes it
//! ```
//!
//! The names and values of a stream are described in `stream::layout`.

use std::fmt;

use bytes::Bytes;

/// Encoded elements that are known to decode. `Debug` prints their number only: values never reach logs.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Elements {
    bytes: Bytes,
    count: usize,
}

impl Elements {
    /// Checks encoded elements.
    pub(crate) fn decode(bytes: Bytes) -> Option<Elements> {
        let mut pairs = Pairs(&bytes);
        let count = pairs.by_ref().count();
        pairs.0.is_empty().then_some(count).map(|count| Elements { bytes, count })
    }

    /// Elements without values.
    pub(crate) fn from_names<N: AsRef<[u8]>>(names: impl IntoIterator<Item = N>) -> Elements {
        Elements::from_pairs(names.into_iter().map(|name| (name, [])))
    }

    pub(crate) fn from_pairs<N: AsRef<[u8]>, V: AsRef<[u8]>>(
        pairs: impl IntoIterator<Item = (N, V)>,
    ) -> Elements {
        Elements::with_size(0, pairs)
    }

    /// As [`Elements::from_pairs`], if their encoded size is known.
    pub(crate) fn with_size<N: AsRef<[u8]>, V: AsRef<[u8]>>(
        size: usize,
        pairs: impl IntoIterator<Item = (N, V)>,
    ) -> Elements {
        let (mut bytes, mut count) = (Vec::with_capacity(size), 0);
        for (name, value) in pairs {
            encode_element(&mut bytes, &[name.as_ref()], value.as_ref());
            count += 1;
        }
        Elements { bytes: bytes.into(), count }
    }

    pub(crate) fn len(&self) -> usize {
        self.count
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.count == 0
    }

    pub(crate) fn as_bytes(&self) -> &[u8] {
        &self.bytes
    }

    pub(crate) fn iter(&self) -> Pairs<'_> {
        Pairs(&self.bytes)
    }
}

impl fmt::Debug for Elements {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Elements({})", self.count)
    }
}

/// Decodes names and values. Stops at bytes that are no element; the field holds the rest.
#[derive(Clone, Copy, Default)]
pub(crate) struct Pairs<'a>(pub(crate) &'a [u8]);

impl<'a> Iterator for Pairs<'a> {
    type Item = (&'a [u8], &'a [u8]);

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        let (head, rest) = decode_varint(self.0)?;
        let (name, rest) = rest.split_at_checked(head >> 1)?;
        let (length, rest) = if head & 1 == 1 { decode_varint(rest)? } else { (0, rest) };
        let (value, rest) = rest.split_at_checked(length)?;
        self.0 = rest;
        Some((name, value))
    }
}

/// Appends an element whose name is the concatenation of `name`.
pub(crate) fn encode_element(out: &mut Vec<u8>, name: &[&[u8]], value: &[u8]) {
    let length: usize = name.iter().map(|part| part.len()).sum();
    out.reserve(element_bytes(length, value.len()));
    encode_varint(out, length << 1 | usize::from(!value.is_empty()));
    name.iter().for_each(|part| out.extend_from_slice(part));
    if !value.is_empty() {
        encode_varint(out, value.len());
        out.extend_from_slice(value);
    }
}

/// The bytes before the name and before the value of an element, for one that is too long to be copied.
pub(crate) fn element_frame(name: &[u8], value: &[u8]) -> [Vec<u8>; 2] {
    let [mut before_name, mut before_value] = [Vec::new(), Vec::new()];
    encode_varint(&mut before_name, name.len() << 1 | usize::from(!value.is_empty()));
    if !value.is_empty() {
        encode_varint(&mut before_value, value.len());
    }
    [before_name, before_value]
}

/// The encoded size of an element with a name and a value of these lengths.
pub(crate) fn element_bytes(name: usize, value: usize) -> usize {
    let varint = |number: usize| (number | 1).ilog2() as usize / 7 + 1;
    varint(name << 1) + name + if value == 0 { 0 } else { varint(value) + value }
}

fn encode_varint(out: &mut Vec<u8>, mut number: usize) {
    while number >= 0x80 {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

/// Four bytes hold every length that a request can have.
#[inline]
fn decode_varint(bytes: &[u8]) -> Option<(usize, &[u8])> {
    let mut number = 0;
    for (at, byte) in bytes.iter().enumerate().take(4) {
        number |= usize::from(byte & 0x7f) << (7 * at);
        if *byte < 0x80 {
            return Some((number, &bytes[at + 1..]));
        }
    }
    None
}

/// The score of a member of a sorted set: eight bytes that sort as the numbers do. Zero has no sign.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Score(pub(crate) [u8; 8]);

impl Score {
    pub(crate) fn new(number: f64) -> Score {
        let bits = (number + 0.0).to_bits();
        Score((if bits >> 63 == 1 { !bits } else { bits | 1 << 63 }).to_be_bytes())
    }

    /// The score in the value of an element. `None` unless that is eight bytes long.
    pub(crate) fn decode(value: &[u8]) -> Option<Score> {
        value.try_into().ok().map(Score)
    }

    pub(crate) fn number(self) -> f64 {
        let bits = u64::from_be_bytes(self.0);
        f64::from_bits(if bits >> 63 == 1 { bits ^ 1 << 63 } else { !bits })
    }
}

impl AsRef<[u8]> for Score {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}
