//! Reads lengths and strings, and keeps the offset and the checksum.

use std::collections::BTreeMap;
use std::io::{self, Read};

use bytes::Bytes;
use crc::{Digest, Table};

use super::code::CHECKSUM;
use super::item::Error;
use crate::model::limits::{MAX_LONG_VALUE_BYTES, MAX_VALUE_BYTES};

/// A longer string is skipped. The largest value fits with the framing of a listpack, or with the rest of its piece.
const MAX_STRING_BYTES: u64 = MAX_LONG_VALUE_BYTES + (1 << 20);

/// A string is read in steps of this size, so a false length allocates no more.
const STEP_BYTES: usize = 64 << 10;

/// Reads no byte beyond those that it decodes, so other data may follow.
pub(super) struct Input<'a> {
    source: &'a mut dyn Read,
    pub(super) offset: u64,
    checksum: Digest<'static, u64, Table<16>>,
    /// The length of a string that was too long, and was returned as empty.
    pub(super) oversized: Option<u64>,
    /// The bytes that may still be decompressed before the input [stops](Error::Stopped).
    pub(super) max_decompressed_bytes: u64,
    /// Gets the length of a long string before it is decompressed. The input stops if this returns false.
    pub(super) reserve: &'a dyn Fn(usize) -> bool,
    /// The field names of each hash template, as a listpack.
    pub(super) templates: BTreeMap<u64, Bytes>,
}

impl<'a> Input<'a> {
    pub(super) fn new(source: &'a mut dyn Read) -> Input<'a> {
        Input {
            source,
            offset: 0,
            checksum: CHECKSUM.digest(),
            oversized: None,
            max_decompressed_bytes: u64::MAX,
            reserve: &|_| true,
            templates: BTreeMap::new(),
        }
    }

    pub(super) fn checksum(&self) -> u64 {
        self.checksum.clone().finalize()
    }

    pub(super) fn invalid(&self, reason: impl Into<String>) -> Error {
        Error::Invalid { offset: self.offset, reason: reason.into() }
    }

    pub(super) fn array<const N: usize>(&mut self) -> Result<[u8; N], Error> {
        let mut bytes = [0; N];
        self.fill(&mut bytes).map(|()| bytes)
    }

    pub(super) fn byte(&mut self) -> Result<u8, Error> {
        self.array().map(|[byte]| byte)
    }

    /// A time in milliseconds. `None` if it is negative.
    pub(super) fn millis(&mut self) -> Result<Option<u64>, Error> {
        Ok(u64::try_from(i64::from_le_bytes(self.array()?)).ok())
    }

    pub(super) fn length(&mut self) -> Result<u64, Error> {
        let first = self.byte()?;
        self.length_from(first)
    }

    pub(super) fn skip_lengths(&mut self, count: usize) -> Result<(), Error> {
        (0..count).try_for_each(|_| self.length().map(drop))
    }

    pub(super) fn string(&mut self) -> Result<Vec<u8>, Error> {
        let number = match self.byte()? {
            0xC0 => i32::from(i8::from_le_bytes(self.array()?)),
            0xC1 => i32::from(i16::from_le_bytes(self.array()?)),
            0xC2 => i32::from_le_bytes(self.array()?),
            0xC3 => return self.compressed(),
            first => {
                let length = self.length_from(first)?;
                return self.bytes(length);
            }
        };
        Ok(number.to_string().into_bytes())
    }

    pub(super) fn bytes(&mut self, length: u64) -> Result<Vec<u8>, Error> {
        let (mut bytes, mut left) = (Vec::new(), length);
        while left > 0 {
            let (start, step) = (bytes.len(), left.min(STEP_BYTES as u64));
            bytes.resize(start + step as usize, 0);
            self.fill(&mut bytes[start..])?;
            left -= step;
            if length > MAX_STRING_BYTES {
                self.oversized = Some(length);
                bytes.clear();
            }
        }
        Ok(bytes)
    }

    fn compressed(&mut self) -> Result<Vec<u8>, Error> {
        let (stored, length) = (self.length()?, self.length()?);
        let data = self.bytes(stored)?;
        if stored.max(length) > MAX_STRING_BYTES {
            self.oversized = Some(stored.max(length));
            return Ok(Vec::new());
        }
        self.max_decompressed_bytes =
            self.max_decompressed_bytes.checked_sub(length).ok_or(Error::Stopped)?;
        if length > MAX_VALUE_BYTES && !(self.reserve)(length as usize) {
            return Err(Error::Stopped);
        }
        decompress(&data, length as usize).ok_or_else(|| self.invalid("invalid LZF data ends"))
    }

    fn length_from(&mut self, first: u8) -> Result<u64, Error> {
        Ok(match first {
            ..0x40 => u64::from(first),
            0x40..0x80 => u64::from(u16::from_be_bytes([first & 0x3F, self.byte()?])),
            0x80 => u64::from(u32::from_be_bytes(self.array()?)),
            0x81 => u64::from_be_bytes(self.array()?),
            _ => return Err(self.invalid("invalid length")),
        })
    }

    fn fill(&mut self, bytes: &mut [u8]) -> Result<(), Error> {
        self.source.read_exact(bytes).map_err(|source| match source.kind() {
            io::ErrorKind::UnexpectedEof => self.invalid("the data is truncated"),
            _ => Error::Io { offset: self.offset, source },
        })?;
        self.checksum.update(bytes);
        self.offset += bytes.len() as u64;
        Ok(())
    }
}

/// Reads LZF. The top three bits of a control byte are 0 for a literal run, or else the length of a match.
fn decompress(mut input: &[u8], length: usize) -> Option<Vec<u8>> {
    let mut out = Vec::with_capacity(length.min(STEP_BYTES));
    while let Some(control) = input.split_off_first() {
        let (high, low) = (usize::from(control >> 5), usize::from(control & 0x1F));
        if high == 0 {
            out.extend_from_slice(input.split_off(..=low)?);
        } else {
            let more = if high == 7 { usize::from(*input.split_off_first()?) } else { 0 };
            let distance = (low << 8) + usize::from(*input.split_off_first()?) + 1;
            let start = out.len().checked_sub(distance)?;
            // A match may overlap its own output.
            let end = out.len() + high + more + 2;
            while out.len() < end {
                out.extend_from_within(start..out.len().min(start + end - out.len()));
            }
        }
        if out.len() > length {
            return None;
        }
    }
    (out.len() == length).then_some(out)
}
