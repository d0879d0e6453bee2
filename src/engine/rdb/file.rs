//! Decodes a file.

use std::io::Read;

use super::code::*;
use super::input::Input;
use super::item::{Error, Head, Item, Visit};
use super::packed::parse;
use super::template;
use super::value::{self, skip_module_data};
use crate::model::Timestamp;
use crate::model::limits::MAX_DEADLINE_MS;

/// The length of the mark that follows a snapshot of unknown size in a replication stream.
pub(crate) const MARK_BYTES: usize = 40;

/// The auxiliary field of a cluster node in Valkey. Redis has a record instead, which is reported under the same name.
pub(super) const SLOT_INFO_FIELD: &[u8] = b"slot-info";

/// Earlier versions end without a checksum.
const FIRST_CHECKED_VERSION: u16 = 5;

/// Whether a file that starts with these bytes is an RDB file.
pub(crate) fn is_rdb(start: &[u8]) -> bool {
    start.starts_with(b"REDIS") || start.starts_with(b"VALKEY")
}

/// Reads a file up to its checksum, and returns its length. Any version is accepted, because each record names its type.
pub(crate) fn read(source: &mut dyn Read, visit: &mut Visit<'_>) -> Result<u64, Error> {
    let input = &mut Input::new(source);
    let magic: [u8; 9] = input.array()?;
    let digits = magic.strip_prefix(b"REDIS").or_else(|| magic.strip_prefix(b"VALKEY"));
    let version: u16 = digits.and_then(parse).ok_or_else(|| input.invalid("no RDB header ends"))?;
    let mut head = Head::default();
    loop {
        match input.byte()? {
            END => break,
            SELECT => head.database = input.length()?,
            DEADLINE_MS => head.deadline = Some(Timestamp(input.millis()?.unwrap_or(0).min(MAX_DEADLINE_MS))),
            DEADLINE_S => {
                head.deadline = Some(Timestamp(u64::from(u32::from_le_bytes(input.array()?)) * 1_000))
            }
            AUX => {
                let (name, value) = (input.string()?, input.string()?);
                visit(Item::Aux(&name, &value))?;
            }
            TEMPLATE if version < VERSION_VALKEY => template::register(input)?,
            LIBRARY => visit(Item::Library(&input.string()?))?,
            SLOT_INFO => input.skip_lengths(3).and_then(|()| visit(Item::Aux(SLOT_INFO_FIELD, b"")))?,
            code @ (IDLE | FREQUENCY | RESIZE | MODULE_AUX | EXTENSION) => skip(input, code, version)?,
            code => {
                input.oversized = None;
                head.key = input.string()?;
                value::read(input, (code, version), &head, visit)?;
                head.deadline = None;
            }
        }
    }
    let computed = input.checksum();
    if version >= FIRST_CHECKED_VERSION && ![0, computed].contains(&u64::from_le_bytes(input.array()?)) {
        return Err(input.invalid("the data does not match the checksum that ends"));
    }
    Ok(input.offset)
}

/// Skips a record that holds no data of an application.
fn skip(input: &mut Input<'_>, code: u8, version: u16) -> Result<(), Error> {
    match code {
        FREQUENCY => input.byte().map(drop),
        IDLE => input.skip_lengths(1),
        RESIZE => input.skip_lengths(2),
        MODULE_AUX => input.skip_lengths(3).and_then(|()| skip_module_data(input)),
        _ if version >= VERSION_VALKEY => {
            input.string()?;
            (0..input.length()?).try_for_each(|_| input.skip_lengths(2))
        }
        _ => (0..input.length()?).try_for_each(|_| input.array::<4>().and_then(|_| skip_module_data(input))),
    }
}
