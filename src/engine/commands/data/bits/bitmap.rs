//! Commands on the bits of a string. Bit 0 is the most significant bit of the first byte.

use std::ops::Range;

use bytes::Bytes;

use crate::engine::commands::protocol::{Failure, Output, Request, integer};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::View;
use crate::model::{Expiry, Key};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("bitmap", &[
    row("bitcount", -2, "key [start [end [BYTE | BIT]]]", "2.6.0", "readonly bitmap")
        .summary("Counts the bits of a string that are 1").key(1, "RO access").run(bitcount),
    row("bitop", -4, "<AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey key [key ...]", "2.6.0", "write denyoom bitmap")
        .summary("Combines strings bit by bit and stores the result").key(2, "OW update").keys(3, -1, 1, "RO access").run(bitop),
    row("bitpos", -3, "key bit [start [end [BYTE | BIT]]]", "2.8.7", "readonly bitmap")
        .summary("Returns the offset of the first 0 or 1 in a string").key(1, "RO access").run(bitpos),
    row("getbit", 3, "key offset", "2.2.0", "readonly fast bitmap")
        .summary("Returns one bit of a string").key(1, "RO access").run(getbit),
    row("setbit", 4, "key offset value", "2.2.0", "write denyoom bitmap")
        .summary("Sets one bit of a string and returns its previous value").adds("setbit").key(1, "RW access update").run(setbit),
]);

/// Reads an offset in steps of `step` bits. Redis accepts offsets below 2^32; a write is also subject to
/// `max_value_bytes`.
pub(super) fn parse_offset(word: &[u8], step: u32) -> Result<usize, Failure> {
    let offset = integer(word).and_then(|steps| u32::try_from(steps).ok()?.checked_mul(step));
    offset
        .map(|offset| offset as usize)
        .ok_or(Failure::of("ERR bit offset is not an integer or out of range"))
}

fn mask(offset: usize) -> u8 {
    0x80 >> (offset % 8)
}

fn is_set(string: &[u8], offset: usize) -> bool {
    string.get(offset / 8).is_some_and(|byte| byte & mask(offset) != 0)
}

fn byte_at(view: &mut View<'_>, key: &Key, at: usize) -> Result<Option<u8>, Failure> {
    Ok((at < view.string_length(key)?).then(|| view.string_window::<1>(key, at)[0]))
}

fn getbit(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let offset = parse_offset(request.word(2), 1)?;
    let byte = byte_at(view, &request.key(1)?, offset / 8)?;
    output.integer(i64::from(byte.unwrap_or(0) & mask(offset) != 0));
    Ok(())
}

fn setbit(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let offset = parse_offset(request.word(2), 1)?;
    let bit = match request.word(3) {
        b"0" => 0,
        b"1" => mask(offset),
        _ => return Err(Failure::of("ERR bit is not an integer or out of range")),
    };
    let key = request.key(1)?;
    let old = byte_at(view, &key, offset / 8)?;
    let new = old.unwrap_or(0) & !mask(offset) | bit;
    if old != Some(new) {
        view.splice(&key, offset / 8, Bytes::copy_from_slice(&[new]))?;
    }
    output.integer(i64::from(old.unwrap_or(0) & mask(offset) != 0));
    Ok(())
}

/// The bits in one unit of a range, whose name is the optional word at this position.
fn unit(request: &Request<'_>, at: usize) -> Result<usize, Failure> {
    if at >= request.len() || request.is(at, "BYTE") {
        Ok(8)
    } else if request.is(at, "BIT") {
        Ok(1)
    } else {
        Err(Failure::SYNTAX)
    }
}

/// The offsets of the bits from `start` up to and including `end`. Negative positions count from the end of the
/// string, and stop at its first unit.
fn offsets(string: &[u8], start: i64, end: i64, unit: usize) -> Range<usize> {
    let length = (string.len() * 8 / unit) as i64;
    let absolute = |at: i64| if at < 0 { (at + length).max(0) } else { at };
    let (start, end) = (absolute(start), absolute(end).min(length - 1));
    if start > end { 0..0 } else { start as usize * unit..(end as usize + 1) * unit }
}

/// Splits offsets into those before the first whole word of 64 bits, the words, and the offsets after them.
fn split(string: &[u8], offsets: Range<usize>) -> (Range<usize>, &[[u8; 8]], Range<usize>) {
    let start = offsets.start.next_multiple_of(8).min(offsets.end);
    let (words, _) = string[start / 8..offsets.end / 8].as_chunks();
    (offsets.start..start, words, start + words.len() * 64..offsets.end)
}

fn count_ones(string: &[u8], offsets: Range<usize>) -> usize {
    let (head, words, tail) = split(string, offsets);
    count_in_words(words) + head.chain(tail).filter(|offset| is_set(string, *offset)).count()
}

/// The method of Harley and Seal: adds eight rows of words bit by bit, and counts only the last carry. A binary for all
/// processors has no instruction that counts bits, but vectors for these sums.
fn count_in_words(words: &[[u8; 8]]) -> usize {
    const LANES: usize = 4;
    type Row = [u64; LANES];
    let add = |sum: &mut Row, one: Row, other: Row| -> Row {
        std::array::from_fn(|lane| {
            let half = sum[lane] ^ one[lane];
            let carry = sum[lane] & one[lane] | half & other[lane];
            sum[lane] = half ^ other[lane];
            carry
        })
    };
    let count = |row: Row| row.iter().map(|word| word.count_ones() as usize).sum::<usize>();
    let (blocks, rest) = words.as_chunks::<{ 8 * LANES }>();
    let ([mut ones, mut twos, mut fours], mut eights) = ([[0; LANES]; 3], 0);
    for block in blocks {
        let row = |at: usize| std::array::from_fn(|lane| u64::from_ne_bytes(block[at * LANES + lane]));
        let mut add_four = |at| {
            let carries = (add(&mut ones, row(at), row(at + 1)), add(&mut ones, row(at + 2), row(at + 3)));
            add(&mut twos, carries.0, carries.1)
        };
        eights += count(add(&mut fours, add_four(0), add_four(4)));
    }
    let in_rest: usize = rest.iter().map(|word| u64::from_ne_bytes(*word).count_ones() as usize).sum();
    8 * eights + 4 * count(fours) + 2 * count(twos) + count(ones) + in_rest
}

fn find(string: &[u8], offsets: Range<usize>, bit: bool) -> Option<usize> {
    let (head, words, tail) = split(string, offsets);
    let other = [if bit { 0 } else { u8::MAX }; 8];
    let has_bit = |offset: &usize| is_set(string, *offset) == bit;
    head.clone().find(has_bit).or_else(|| {
        let skipped = words.iter().take_while(|word| **word == other).count();
        (head.end + skipped * 64..tail.end).find(has_bit)
    })
}

/// The work of scanning bits: a 16th of their bytes.
fn scan_work(bits: usize) -> u64 {
    bits as u64 / 8 / 16
}

fn bitcount(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    // Valkey added the form without an end, and checks it before the key.
    let start = if request.len() == 3 { request.integer(2)? } else { 0 };
    let Some(string) = view.string(&request.key(1)?)?.cloned() else {
        output.count(0);
        return Ok(());
    };
    let offsets = match request.len() {
        2 | 3 => offsets(&string, start, -1, 8),
        4 | 5 => match (request.integer(2)?, request.integer(3)?) {
            (start, end) if start < 0 && start > end => 0..0,
            (start, end) => offsets(&string, start, end, unit(request, 4)?),
        },
        _ => return Err(Failure::SYNTAX),
    };
    view.spend(scan_work(offsets.len()))?;
    output.count(count_ones(&string, offsets));
    Ok(())
}

fn bitpos(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let bit = match request.integer(2)? {
        0 => false,
        1 => true,
        _ => return Err(Failure::of("ERR The bit argument must be 1 or 0.")),
    };
    let Some(string) = view.string(&request.key(1)?)?.cloned() else {
        output.integer(if bit { -1 } else { 0 });
        return Ok(());
    };
    if request.len() > 6 {
        return Err(Failure::SYNTAX);
    }
    let optional = |at| (at < request.len()).then(|| request.integer(at)).transpose();
    let (start, unit, end) = (optional(3)?, unit(request, 5)?, optional(4)?);
    let offsets = offsets(&string, start.unwrap_or(0), end.unwrap_or(-1), unit);
    let found = find(&string, offsets.clone(), bit);
    // Afterwards, because the search may end early. One string bounds it.
    view.spend(scan_work(found.unwrap_or(offsets.end) - offsets.start))?;
    // Without an end, zeros follow the string.
    let padding = (!bit && end.is_none() && !offsets.is_empty()).then_some(offsets.end);
    output.integer(found.or(padding).map_or(-1, |offset| offset as i64));
    Ok(())
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Operator {
    And,
    Or,
    Xor,
    Not,
    /// The bits of the first source that no other has.
    Diff,
    /// The bits of the other sources that the first lacks.
    Diff1,
    /// The bits of the first source that another has too.
    AndOr,
    /// The bits that exactly one source has.
    One,
}

impl Operator {
    const NAMES: [(&str, Operator); 8] = [
        ("AND", Operator::And),
        ("OR", Operator::Or),
        ("XOR", Operator::Xor),
        ("NOT", Operator::Not),
        ("DIFF", Operator::Diff),
        ("DIFF1", Operator::Diff1),
        ("ANDOR", Operator::AndOr),
        ("ONE", Operator::One),
    ];

    /// Shorter sources are padded with zeros to `length`. There must be a source.
    fn apply(self, sources: &[Bytes], length: usize) -> Vec<u8> {
        let mut result =
            vec![if matches!(self, Operator::And | Operator::Not) { u8::MAX } else { 0 }; length];
        let (first, others) = (&sources[0], &sources[1..]);
        match self {
            Operator::And => {
                result.truncate(sources.iter().map(Bytes::len).min().unwrap_or(0));
                fold(&mut result, sources, |result, byte| result & byte);
            }
            Operator::Or => fold(&mut result, sources, |result, byte| result | byte),
            Operator::Xor | Operator::Not => fold(&mut result, sources, |result, byte| result ^ byte),
            Operator::Diff => {
                result[..first.len()].copy_from_slice(first);
                fold(&mut result, others, |result, byte| result & !byte);
            }
            Operator::Diff1 => {
                fold(&mut result, others, |result, byte| result | byte);
                fold(&mut result, &sources[..1], |result, byte| result & !byte);
            }
            Operator::AndOr => {
                result.truncate(first.len());
                fold(&mut result, others, |result, byte| result | byte);
                fold(&mut result, &sources[..1], |result, byte| result & byte);
            }
            Operator::One => {
                let mut seen = vec![0_u8; length];
                for source in sources {
                    for ((once, seen), byte) in result.iter_mut().zip(&mut seen).zip(source.iter()) {
                        *once = *once & !byte | byte & !*seen;
                        *seen |= byte;
                    }
                }
            }
        }
        result.resize(length, 0);
        result
    }
}

/// Combines each source into the bytes of the result that it overlaps.
fn fold(result: &mut [u8], sources: &[Bytes], combine: impl Fn(u8, u8) -> u8) {
    for source in sources {
        result.iter_mut().zip(source.iter()).for_each(|(result, byte)| *result = combine(*result, *byte));
    }
}

fn bitop(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (name, operator) =
        Operator::NAMES.into_iter().find(|(name, _)| request.is(1, name)).ok_or(Failure::SYNTAX)?;
    if operator == Operator::Not && request.len() != 4 {
        return Err(Failure::of("ERR BITOP NOT must be called with a single source key."));
    }
    if matches!(operator, Operator::Diff | Operator::Diff1 | Operator::AndOr) && request.len() == 4 {
        return Err(Failure::new(format!("ERR BITOP {name} must be called with at least two source keys.")));
    }
    let (destination, mut sources) = (request.key(2)?, Vec::new());
    for at in 3..request.len() {
        let source = view.string(&request.key(at)?)?.cloned().unwrap_or_default();
        view.spend(scan_work(source.len() * 8))?;
        sources.push(source);
    }
    let length = sources.iter().map(Bytes::len).max().unwrap_or(0);
    view.spend(length as u64)?;
    if length == 0 {
        view.delete(&destination)?;
    } else {
        view.put(&destination, operator.apply(&sources, length).into(), Expiry::Never)?;
    }
    output.count(length);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the scans by words agree with a scan by bits, for every alignment of both ends.
    #[test]
    fn scans_by_words_match_scans_by_bits() {
        let string = [&[0x5a][..], &[0; 9], &[0x01], &[0xff; 9], &[0xfd]].concat();
        for start in 0..=string.len() * 8 {
            for end in start..=string.len() * 8 {
                let with =
                    |bit| (start..end).filter(|offset| is_set(&string, *offset) == bit).collect::<Vec<_>>();
                let (zeros, ones) = (with(false), with(true));
                assert_eq!(count_ones(&string, start..end), ones.len(), "{start}..{end}");
                assert_eq!(find(&string, start..end, true), ones.first().copied(), "{start}..{end}");
                assert_eq!(find(&string, start..end, false), zeros.first().copied(), "{start}..{end}");
            }
        }
    }

    #[test]
    fn blocks_of_words_have_the_count_of_their_words() {
        let words =
            Vec::from_iter((0..200_u64).map(|n| (n * n).wrapping_mul(0x9e37_79b9_7f4a_7c15).to_le_bytes()));
        for words in (0..words.len()).map(|length| &words[..length]).chain([&[[u8::MAX; 8]; 100][..]]) {
            let ones: u32 = words.as_flattened().iter().map(|byte| byte.count_ones()).sum();
            assert_eq!(count_in_words(words), ones as usize);
        }
    }

    #[test]
    fn offsets_end_at_32_bits() {
        assert_eq!(parse_offset(b"4294967295", 1), Ok(u32::MAX as usize));
        assert_eq!(parse_offset(b"3", 7), Ok(21));
        for (word, step) in [("4294967296", 1), ("67108864", 64), ("9223372036854775807", 2), ("-1", 1)] {
            assert!(parse_offset(word.as_bytes(), step).is_err(), "{word}");
        }
    }
}
