//! The payload of FUNCTION DUMP. It has the format of Redis, so libraries move between the two in both directions.
//!
//! ```text
//! payload   (0xF5, string) for each library, RDB version u16, CRC-64 of all before it; both little-endian
//! string    length, bytes  |  0xC3, compressed length, length, LZF data
//! length    00xxxxxx  |  01xxxxxx xxxxxxxx  |  0x80, u32  |  0x81, u64; big-endian
//! ```

use bytes::{Buf, BufMut};

use crate::commands::protocol::Failure;
use crate::model::limits::MAX_LIBRARY_BYTES;

const LIBRARY: u8 = 0xF5;
const COMPRESSED: u8 = 0xC3;

/// The RDB version of Redis 7.0. Every server with functions accepts it.
const VERSION: u16 = 10;

/// The reflected polynomial of CRC-64/Jones.
const POLYNOMIAL: u64 = 0x95AC_9329_AC4B_C9B5;

const CRC_TABLE: [u64; 256] = {
    let mut table = [0; 256];
    let mut byte = 0;
    while byte < 256 {
        let (mut crc, mut bit) = (byte as u64, 0);
        while bit < 8 {
            crc = (crc >> 1) ^ ((crc & 1) * POLYNOMIAL);
            bit += 1;
        }
        table[byte] = crc;
        byte += 1;
    }
    table
};

const DAMAGED: Failure = Failure::of("ERR DUMP payload version or checksum are wrong");
const MALFORMED: Failure = Failure::of("ERR the payload has a library that does not decode");

pub(super) fn encode<'a>(sources: impl Iterator<Item = &'a [u8]>) -> Vec<u8> {
    let mut out = Vec::new();
    for source in sources {
        out.extend([LIBRARY, 0x80]);
        out.put_u32(source.len() as u32);
        out.extend_from_slice(source);
    }
    out.put_u16_le(VERSION);
    let crc = checksum(&out);
    out.put_u64_le(crc);
    out
}

/// The sources of the libraries. The version is not checked, because each entry names its own type.
pub(super) fn decode(payload: &[u8]) -> Result<Vec<Vec<u8>>, Failure> {
    let (checked, crc) = payload.split_last_chunk::<8>().ok_or(DAMAGED)?;
    let (mut input, _version) = checked.split_last_chunk::<2>().ok_or(DAMAGED)?;
    if checksum(checked) != u64::from_le_bytes(*crc) {
        return Err(DAMAGED);
    }
    let mut sources = Vec::new();
    let mut free_bytes = MAX_LIBRARY_BYTES;
    while let Ok(kind) = input.try_get_u8() {
        if kind != LIBRARY {
            return Err(Failure::of("ERR given type is not a function"));
        }
        let (data, plain_bytes) = take_string(&mut input).ok_or(MALFORMED)?;
        let bytes = plain_bytes.unwrap_or(data.len());
        free_bytes =
            free_bytes.checked_sub(bytes.saturating_add(size_of::<Vec<u8>>())).ok_or_else(too_large)?;
        sources.push(if plain_bytes.is_some() {
            decompress(data, bytes).ok_or(MALFORMED)?
        } else {
            data.to_vec()
        });
    }
    Ok(sources)
}

pub(super) fn too_large() -> Failure {
    Failure::new(format!("ERR all libraries together may have at most {MAX_LIBRARY_BYTES} bytes"))
}

fn checksum(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0, |crc, byte| CRC_TABLE[usize::from(crc as u8 ^ byte)] ^ (crc >> 8))
}

/// The data of a string, and its plain length if it is compressed.
fn take_string<'a>(input: &mut &'a [u8]) -> Option<(&'a [u8], Option<usize>)> {
    let is_compressed = input.first() == Some(&COMPRESSED);
    input.advance(usize::from(is_compressed));
    let length = take_length(input)?;
    let plain_bytes = if is_compressed { Some(take_length(input)?) } else { None };
    Some((input.split_off(..length)?, plain_bytes))
}

fn take_length(input: &mut &[u8]) -> Option<usize> {
    match input.try_get_u8().ok()? {
        short @ ..0x40 => Some(usize::from(short)),
        high @ 0x40..0x80 => Some(usize::from(u16::from_be_bytes([high & 0x3F, input.try_get_u8().ok()?]))),
        0x80 => usize::try_from(input.try_get_u32().ok()?).ok(),
        0x81 => usize::try_from(input.try_get_u64().ok()?).ok(),
        _ => None,
    }
}

/// Reads LZF. The top three bits of a control byte are 0 for a literal run, or else the length of a match.
fn decompress(mut input: &[u8], length: usize) -> Option<Vec<u8>> {
    let mut out = Vec::with_capacity(length);
    while let Ok(control) = input.try_get_u8() {
        let (high, low) = (usize::from(control >> 5), usize::from(control & 0x1F));
        if high == 0 {
            out.extend_from_slice(input.split_off(..=low)?);
        } else {
            let more = if high == 7 { usize::from(input.try_get_u8().ok()?) } else { 0 };
            let distance = (low << 8) + usize::from(input.try_get_u8().ok()?) + 1;
            let start = out.len().checked_sub(distance)?;
            // A match may overlap its own output.
            for at in start..start + high + more + 2 {
                out.push(out[at]);
            }
        }
        if out.len() > length {
            return None;
        }
    }
    (out.len() == length).then_some(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sealed(entries: &[u8]) -> Vec<u8> {
        let checked = [entries, &VERSION.to_le_bytes()].concat();
        [&checked[..], &checksum(&checked).to_le_bytes()].concat()
    }

    /// Goal: a payload with a valid checksum and wrong contents gets an error, and allocates no more than the limit.
    #[test]
    fn malformed_entries_are_rejected() {
        assert_eq!(decode(&sealed(b"\xf5\xc3\x04\x05\x00a\x40\x00")), Ok(vec![b"aaaaa".to_vec()]));
        for entries in [
            &b"\xf5"[..],
            b"\xf5\x05abc",
            b"\xf5\xc0\x01",
            b"\xf5\x81\xff\xff\xff\xff\xff\xff\xff\xff",
            b"\xf5\xc3\x04\x04\x00a\x40\x00",
            b"\xf5\xc3\x04\x06\x00a\x40\x00",
            b"\xf5\xc3\x04\x05\x00a\x40\x01",
        ] {
            assert_eq!(decode(&sealed(entries)), Err(MALFORMED), "{entries:?}");
        }
        assert_eq!(decode(&sealed(b"\xf5\xc3\x00\x81\xff\xff\xff\xff\xff\xff\xff\xff")), Err(too_large()));
    }
}
