//! The format of a HyperLogLog in a string. It is the format of Redis, so values can be copied in both directions.
//!
//! ```text
//! header   "HYLL"
//!          1 byte    encoding: 0 dense, 1 sparse
//!          3 bytes   unused
//!          8 bytes   cached count, little-endian; its highest bit marks it as stale
//!
//! dense    16,384 registers of 6 bits, each starting at the lowest free bit of a byte
//!
//! sparse   runs that cover exactly 16,384 registers; values and lengths are stored minus one
//!          00llllll            up to 64 zeros
//!          01llllll llllllll   up to 16,384 zeros
//!          1vvvvvll            up to 4 registers with a value from 1 to 32
//! ```

use std::ops::Range;

use crate::engine::commands::protocol::Failure;
use crate::model::code::Code;

pub(super) const INDEX_BITS: u32 = 14;
pub(super) const REGISTERS: usize = 1 << INDEX_BITS;

const REGISTER_BITS: usize = 6;
const REGISTER_MASK: u16 = (1 << REGISTER_BITS) - 1;

const HEADER_BYTES: usize = 16;
const ENCODING_AT: usize = 4;
const DENSE: u8 = 0;
const SPARSE: u8 = 1;
/// The flag in the last byte of the header.
const STALE: u8 = 0x80;

pub(super) const DENSE_BYTES: usize = HEADER_BYTES + REGISTERS * REGISTER_BITS / 8;

/// A longer sparse string becomes dense, as with the default settings of Redis.
const MAX_SPARSE_BYTES: usize = 3_000;
const MAX_SPARSE_VALUE: u8 = 32;

const LONG_ZEROS: u8 = 0x40;
const VALUES: u8 = 0x80;
const MAX_SHORT_ZEROS: usize = 64;
const MAX_VALUES: usize = 4;

/// The index and the value of a register that is not zero.
pub(super) type Register = (u16, u8);

/// The values of all registers.
pub(super) type Registers = [u8; REGISTERS];

/// A string with a valid header. The runs of a sparse one are checked when they are read.
#[derive(Clone, Copy)]
pub(super) struct Sketch<'a> {
    header: &'a [u8; HEADER_BYTES],
    body: &'a [u8],
}

impl<'a> Sketch<'a> {
    /// Stands for an absent key.
    pub(super) const EMPTY: Sketch<'static> =
        Sketch { header: b"HYLL\x01\0\0\0\0\0\0\0\0\0\0\0", body: &[0x7f, 0xff] };

    pub(super) fn parse(string: &'a [u8]) -> Result<Sketch<'a>, Failure> {
        match string.split_first_chunk::<HEADER_BYTES>() {
            Some((header @ [b'H', b'Y', b'L', b'L', encoding, ..], body))
                if *encoding == SPARSE || *encoding == DENSE && string.len() == DENSE_BYTES =>
            {
                Ok(Sketch { header, body })
            }
            _ => {
                Err(Failure::coded(Code::WrongType, "WRONGTYPE Key is not a valid HyperLogLog string value."))
            }
        }
    }

    pub(super) fn is_dense(self) -> bool {
        self.header[ENCODING_AT] == DENSE
    }

    /// The count that Redis has left in the header, unless it is stale.
    pub(super) fn cached_count(self) -> Option<i64> {
        self.header.last_chunk().map(|count| i64::from_le_bytes(*count)).filter(|count| *count >= 0)
    }

    /// Raises each of `registers` to at least its value in this sketch.
    pub(super) fn merge_into(self, registers: &mut Registers) -> Result<(), Failure> {
        if self.is_dense() {
            // Three bytes hold four registers.
            let fours = registers.as_chunks_mut::<4>().0;
            for (registers, [low, middle, high]) in fours.iter_mut().zip(self.body.as_chunks().0) {
                let bits = u32::from_le_bytes([*low, *middle, *high, 0]);
                for (n, register) in registers.iter_mut().enumerate() {
                    *register = (*register).max((bits >> (n * REGISTER_BITS)) as u8 & REGISTER_MASK as u8);
                }
            }
        } else {
            for (index, value) in decode_sparse(self.body)? {
                let register = &mut registers[usize::from(index)];
                *register = value.max(*register);
            }
        }
        Ok(())
    }

    /// The string with each register raised to at least its value in `raised`. `None` if that changes nothing.
    pub(super) fn raise(
        self,
        mut raised: Vec<Register>,
        wants_dense: bool,
    ) -> Result<Option<Vec<u8>>, Failure> {
        if self.is_dense() {
            raised.retain(|(index, value)| dense_value(self.body, *index) < *value);
            return Ok((!raised.is_empty()).then(|| self.dense(self.body, &raised)));
        }
        let order = |(index, value): &Register| (*index, u8::MAX - value);
        raised.sort_unstable_by_key(order);
        if !self.is_sparse_below(&raised)? && !wants_dense {
            return Ok(None);
        }
        raised.extend(decode_sparse(self.body)?);
        raised.sort_by_key(order);
        raised.dedup_by_key(|(index, _)| *index);
        let sparse = if wants_dense { None } else { self.sparse(&raised) };
        Ok(Some(sparse.unwrap_or_else(|| self.dense(&[], &raised))))
    }

    /// Whether one of these ascending registers has a lower value in the runs.
    fn is_sparse_below(self, mut registers: &[Register]) -> Result<bool, Failure> {
        let mut is_below = false;
        visit_runs(self.body, |indexes, old| {
            while let [(index, value), rest @ ..] = registers
                && usize::from(*index) < indexes.end
            {
                is_below |= old < *value;
                registers = rest;
            }
        })?;
        Ok(is_below)
    }

    /// The same string with a stale count.
    pub(super) fn to_stale(self) -> Vec<u8> {
        [&self.stale_header(self.header[ENCODING_AT]), self.body].concat()
    }

    fn stale_header(self, encoding: u8) -> [u8; HEADER_BYTES] {
        let mut header = *self.header;
        header[ENCODING_AT] = encoding;
        header[HEADER_BYTES - 1] |= STALE;
        header
    }

    /// A dense string with the registers of `body`, which may be empty, and `raised`.
    fn dense(self, body: &[u8], raised: &[Register]) -> Vec<u8> {
        let mut string = [&self.stale_header(DENSE), body].concat();
        string.resize(DENSE_BYTES, 0);
        let body = &mut string[HEADER_BYTES..];
        for (index, value) in raised {
            let (at, shift) = dense_position(*index);
            let difference = u16::from(dense_value(body, *index));
            let difference = (difference ^ difference.max(u16::from(*value))) << shift;
            body[at..].iter_mut().zip(difference.to_le_bytes()).for_each(|(byte, bits)| *byte ^= bits);
        }
        string
    }

    /// A sparse string with these ascending registers, if they fit into one.
    fn sparse(self, registers: &[Register]) -> Option<Vec<u8>> {
        let (mut string, mut next) = (self.stale_header(SPARSE).to_vec(), 0);
        let runs = registers.chunk_by(|(index, value), next| (index + 1, *value) == *next);
        for run in runs.flat_map(|run| run.chunks(MAX_VALUES)) {
            let (index, value) = (usize::from(run[0].0), run[0].1);
            if value > MAX_SPARSE_VALUE {
                return None;
            }
            encode_zeros(&mut string, index - next);
            string.push(VALUES | (value - 1) << 2 | (run.len() - 1) as u8);
            next = index + run.len();
        }
        encode_zeros(&mut string, REGISTERS - next);
        (string.len() <= MAX_SPARSE_BYTES).then_some(string)
    }
}

/// The byte and the bit at which a register starts.
fn dense_position(index: u16) -> (usize, usize) {
    let bit = usize::from(index) * REGISTER_BITS;
    (bit / 8, bit % 8)
}

fn dense_value(body: &[u8], index: u16) -> u8 {
    let (at, shift) = dense_position(index);
    let bits = u16::from_le_bytes([body[at], body.get(at + 1).copied().unwrap_or(0)]);
    (bits >> shift & REGISTER_MASK) as u8
}

fn encode_zeros(string: &mut Vec<u8>, length: usize) {
    match length {
        0 => {}
        1..=MAX_SHORT_ZEROS => string.push((length - 1) as u8),
        _ => string.extend([LONG_ZEROS | ((length - 1) >> 8) as u8, (length - 1) as u8]),
    }
}

/// The ascending registers of a sparse body.
fn decode_sparse(body: &[u8]) -> Result<Vec<Register>, Failure> {
    let mut registers = Vec::with_capacity(body.len().min(REGISTERS));
    visit_runs(body, |indexes, value| {
        if value > 0 {
            registers.extend(indexes.map(|index| (index as u16, value)));
        }
    })?;
    Ok(registers)
}

/// Passes the indexes and the value of each run of a sparse body to `visit`.
fn visit_runs(body: &[u8], mut visit: impl FnMut(Range<usize>, u8)) -> Result<(), Failure> {
    const CORRUPT: Failure = Failure::of("INVALIDOBJ Corrupted HLL object detected");
    let (mut bytes, mut next) = (body.iter().copied(), 0);
    while let Some(byte) = bytes.next() {
        let (value, length) = match byte {
            ..LONG_ZEROS => (0, usize::from(byte)),
            LONG_ZEROS..VALUES => {
                (0, u16::from_be_bytes([byte ^ LONG_ZEROS, bytes.next().ok_or(CORRUPT)?]).into())
            }
            VALUES.. => (((byte ^ VALUES) >> 2) + 1, usize::from(byte) % MAX_VALUES),
        };
        let end = next + length + 1;
        if end > REGISTERS {
            return Err(CORRUPT);
        }
        visit(next..end, value);
        next = end;
    }
    if next == REGISTERS { Ok(()) } else { Err(CORRUPT) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn raise(string: &[u8], raised: &[Register]) -> Option<Vec<u8>> {
        Sketch::parse(string).unwrap().raise(raised.to_vec(), false).unwrap()
    }

    fn registers(string: &[u8]) -> Result<Vec<Register>, Failure> {
        let mut registers = [0; REGISTERS];
        Sketch::parse(string)?.merge_into(&mut registers)?;
        Ok((0..).zip(registers).filter(|(_, value)| *value > 0).collect())
    }

    #[test]
    fn sparse_runs_have_the_documented_layout() {
        let raised = [(64, 2), (65, 2), (66, 2), (67, 2), (68, 2), (134, 32)];
        let string = raise(&Sketch::EMPTY.to_stale(), &raised).unwrap();
        assert_eq!(string[HEADER_BYTES..], [0x3f, 0x87, 0x84, 0x40, 0x40, 0xfc, 0x7f, 0x78]);
        assert_eq!(registers(&string).unwrap(), raised);
        assert_eq!(raise(&string, &[(64, 1), (134, 32)]), None);
    }

    #[test]
    fn a_large_value_or_many_registers_make_a_string_dense() {
        let many: Vec<_> =
            (0..REGISTERS as u16).step_by(3).map(|index| (index, (index % 32) as u8 + 1)).collect();
        for raised in [&[(1, 33), (16_383, 51)][..], &many] {
            let string = raise(&Sketch::EMPTY.to_stale(), raised).unwrap();
            assert_eq!(string.len(), DENSE_BYTES);
            assert_eq!(registers(&string).unwrap(), raised);
            assert_eq!(raise(&string, raised), None);
            let higher = raise(&string, &[(16_383, 60), (16_383, 55)]).unwrap();
            assert_eq!(registers(&higher).unwrap().last(), Some(&(16_383, 60)));
        }
    }

    #[test]
    fn runs_must_cover_exactly_all_registers() {
        for body in [&[][..], &[0x7f], &[0x7f, 0xfe], &[0x7f, 0xff, 0x00], &[0x7f, 0xfe, 0x83]] {
            let failure = registers(&[Sketch::EMPTY.header, body].concat()).unwrap_err();
            assert_eq!(failure.word(), b"INVALIDOBJ", "{body:?}");
        }
    }

    #[test]
    fn other_strings_are_the_wrong_type() {
        let valid = Sketch::EMPTY.to_stale();
        let with = |at: usize, byte| [&valid[..at], &[byte], &valid[at + 1..]].concat();
        for string in [valid[..15].to_vec(), with(0, b'h'), with(ENCODING_AT, 2), with(ENCODING_AT, DENSE)] {
            assert_eq!(registers(&string).unwrap_err().word(), b"WRONGTYPE");
        }
    }
}
