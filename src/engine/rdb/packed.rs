//! The containers of small collections: listpacks, ziplists, intsets and zipmaps. Each is one string of the file.
//!
//! ```text
//! listpack  bytes u32, count u16, (encoding, data, length of both) for each word, 0xFF
//! ziplist   bytes u32, tail u32, count u16, (length of the previous entry, encoding, data) for each word, 0xFF
//! intset    width u32, count u32, integers
//! zipmap    count u8, (length, field, length, free u8, value, free bytes) for each field, 0xFF
//! ```

use std::borrow::Cow;

use super::input::Input;
use super::item::Error;

const END: u8 = 0xFF;

/// The lengths of a word and its encoding that servers before Redis 8.8 and Valkey 9.1 write with a leading zero.
const PADDED_LENGTHS: [usize; 3] = [(1 << 14) - 1, (1 << 21) - 1, (1 << 28) - 1];

/// A string, or an integer as text.
pub(super) type Word<'a> = Cow<'a, [u8]>;

/// Opens a container. `None` if its frame is invalid.
pub(super) type Unpack = for<'a> fn(&'a [u8]) -> Option<Words<'a>>;

/// The words of a container, decoded one at a time: a list of them would take twenty times its bytes. It also ends at an
/// invalid word, and is then not [empty](Words::is_empty).
#[derive(Clone)]
pub(super) struct Words<'a> {
    rest: &'a [u8],
    format: Format,
}

#[derive(Clone, Copy)]
enum Format {
    Listpack,
    Ziplist,
    Intset { width: usize },
    Zipmap { is_value: bool },
}

impl Words<'_> {
    pub(super) fn is_empty(&self) -> bool {
        self.rest.is_empty()
    }
}

impl<'a> Iterator for Words<'a> {
    type Item = Word<'a>;

    fn next(&mut self) -> Option<Word<'a>> {
        let mut rest = self.rest;
        let word = match self.format {
            Format::Listpack => listpack_word(&mut rest),
            Format::Ziplist => ziplist_word(&mut rest),
            Format::Intset { width } => integer(&mut rest, width).map(text),
            Format::Zipmap { is_value } => {
                self.format = Format::Zipmap { is_value: !is_value };
                zipmap_word(&mut rest, is_value)
            }
        }?;
        self.rest = rest;
        Some(word)
    }
}

pub(super) fn parse<T: std::str::FromStr>(word: &[u8]) -> Option<T> {
    str::from_utf8(word).ok()?.parse().ok()
}

/// Reads a container, and visits its words in groups of `N`. It has none once the value is oversized.
pub(super) fn unpack<const N: usize>(
    input: &mut Input<'_>,
    unpack: Unpack,
    mut visit: impl FnMut(&Input<'_>, &[Word<'_>; N]) -> Result<(), Error>,
) -> Result<(), Error> {
    let bytes = input.string()?;
    if input.oversized.is_some() {
        return Ok(());
    }
    let invalid = || input.invalid("an invalid packed collection ends");
    let mut words = unpack(&bytes).ok_or_else(invalid)?;
    let mut group = std::array::from_fn(|_| Word::default());
    while !words.is_empty() {
        for word in &mut group {
            *word = words.next().ok_or_else(invalid)?;
        }
        visit(input, &group)?;
    }
    Ok(())
}

pub(super) fn listpack(bytes: &[u8]) -> Option<Words<'_>> {
    words(bytes, 6, Format::Listpack)
}

fn listpack_word<'a>(rest: &mut &'a [u8]) -> Option<Word<'a>> {
    let (before, first) = (rest.len(), *rest.split_off_first()?);
    let word = match first {
        ..0x80 => text(i64::from(first)),
        0x80..0xC0 => take(rest, usize::from(first & 0x3F))?,
        0xC0..0xE0 => text(i64::from(i16::from_be_bytes([first, *rest.split_off_first()?]) << 3 >> 3)),
        0xE0..0xF0 => {
            let length = u16::from_be_bytes([first & 0x0F, *rest.split_off_first()?]);
            take(rest, usize::from(length))?
        }
        0xF0 => {
            let length = usize::try_from(integer(rest, 4)?).ok()?;
            take(rest, length)?
        }
        0xF1..=0xF4 => text(integer(rest, [2, 3, 4, 8][usize::from(first - 0xF1)])?),
        _ => return None,
    };
    let is_padded = rest.first() == Some(&0);
    rest.split_off(..trailer_bytes(before - rest.len(), is_padded))?;
    Some(word)
}

pub(super) fn ziplist(bytes: &[u8]) -> Option<Words<'_>> {
    words(bytes, 10, Format::Ziplist)
}

fn ziplist_word<'a>(rest: &mut &'a [u8]) -> Option<Word<'a>> {
    rest.split_off(..if rest.first() == Some(&0xFE) { 5 } else { 1 })?;
    let first = *rest.split_off_first()?;
    let length = match first {
        ..0x40 => usize::from(first),
        0x40..0x80 => usize::from(u16::from_be_bytes([first & 0x3F, *rest.split_off_first()?])),
        0x80 => u32::from_be_bytes(rest.split_off(..4)?.try_into().ok()?) as usize,
        0xC0 => return integer(rest, 2).map(text),
        0xD0 => return integer(rest, 4).map(text),
        0xE0 => return integer(rest, 8).map(text),
        0xF0 => return integer(rest, 3).map(text),
        0xFE => return integer(rest, 1).map(text),
        0xF1..=0xFD => return Some(text(i64::from(first - 0xF1))),
        _ => return None,
    };
    take(rest, length)
}

pub(super) fn intset(mut bytes: &[u8]) -> Option<Words<'_>> {
    let (width, count) = (integer(&mut bytes, 4)?, integer(&mut bytes, 4)?);
    if ![2, 4, 8].contains(&width) || width * count != bytes.len() as i64 {
        return None;
    }
    Some(Words { rest: bytes, format: Format::Intset { width: width as usize } })
}

pub(super) fn zipmap(bytes: &[u8]) -> Option<Words<'_>> {
    words(bytes, 1, Format::Zipmap { is_value: false })
}

fn zipmap_word<'a>(rest: &mut &'a [u8], is_value: bool) -> Option<Word<'a>> {
    let length = match *rest.split_off_first()? {
        0xFE => usize::try_from(integer(rest, 4)?).ok()?,
        short => usize::from(short),
    };
    let free = if is_value { *rest.split_off_first()? } else { 0 };
    let word = take(rest, length)?;
    rest.split_off(..usize::from(free)).map(|_| word)
}

fn words(bytes: &[u8], header_bytes: usize, format: Format) -> Option<Words<'_>> {
    Some(Words { rest: bytes.get(header_bytes..)?.strip_suffix(&[END])?, format })
}

fn take<'a>(rest: &mut &'a [u8], length: usize) -> Option<Word<'a>> {
    rest.split_off(..length).map(Cow::Borrowed)
}

fn text(number: i64) -> Word<'static> {
    Cow::Owned(number.to_string().into_bytes())
}

/// A signed integer of 1 to 8 bytes, little endian.
fn integer(rest: &mut &[u8], width: usize) -> Option<i64> {
    let mut bytes = [0; 8];
    bytes[8 - width..].copy_from_slice(rest.split_off(..width)?);
    Some(i64::from_le_bytes(bytes) >> (64 - 8 * width))
}

/// The size of the length behind a word, which has seven bits in each byte.
fn trailer_bytes(length: usize, is_padded: bool) -> usize {
    1 + length.ilog2() as usize / 7 + usize::from(is_padded && PADDED_LENGTHS.contains(&length))
}

/// Whether servers differ in how they pack this string. The encoding of a long string has five bytes.
pub(super) fn has_two_forms(string: &[u8]) -> bool {
    PADDED_LENGTHS.contains(&(string.len() + 5))
}

/// Builds a listpack.
#[derive(Default)]
pub(super) struct Listpack {
    body: Vec<u8>,
    count: usize,
    pads_lengths: bool,
}

impl Listpack {
    pub(super) fn new(pads_lengths: bool) -> Listpack {
        Listpack { pads_lengths, ..Listpack::default() }
    }

    pub(super) fn integer(&mut self, number: i64) {
        match u8::try_from(number) {
            Ok(small @ ..0x80) => self.push(&[small], &[]),
            _ => self.push(&[0xF4], &number.to_le_bytes()),
        }
    }

    pub(super) fn string(&mut self, string: &[u8]) {
        match (string.len() as u32).to_le_bytes() {
            [short @ ..0x40, 0, 0, 0] => self.push(&[0x80 | short], string),
            [a, b, c, d] => self.push(&[0xF0, a, b, c, d], string),
        }
    }

    pub(super) fn finish(self) -> Vec<u8> {
        let count = u16::try_from(self.count).unwrap_or(u16::MAX);
        [&(self.body.len() as u32 + 7).to_le_bytes()[..], &count.to_le_bytes(), &self.body, &[END]].concat()
    }

    fn push(&mut self, encoding: &[u8], data: &[u8]) {
        let length = encoding.len() + data.len();
        let digits = trailer_bytes(length, self.pads_lengths);
        self.body.extend_from_slice(encoding);
        self.body.extend_from_slice(data);
        let digit = |at: usize| (length >> (7 * at)) as u8 & 0x7F | u8::from(at + 1 < digits) << 7;
        self.body.extend((0..digits).rev().map(digit));
        self.count += 1;
    }
}
