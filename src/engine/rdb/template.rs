//! Decodes the hashes of Redis 8.10 that share their field names in a template.
//!
//! ```text
//! record     id, names
//! names      count, strings
//! fields     0, listpack of names  |  1, names
//! payload    fields, listpack of an id and the values  |  fields, values
//! file       listpack of the id and the values  |  id, values
//! ```

use bytes::Bytes;

use super::code::{HASH_TEMPLATE_LISTPACK, HASH_TEMPLATE_LISTPACK_REFERENCE, HASH_TEMPLATE_REFERENCE};
use super::input::Input;
use super::item::{Error, Pieces};
use super::packed::{self, Listpack, parse};

/// The names of all templates stay in memory.
const MAX_NAMES_BYTES: u64 = 16 << 20;

const INVALID: &str = "an invalid hash with a template ends";

/// Reads the record of a template, to which later keys refer.
pub(super) fn register(input: &mut Input<'_>) -> Result<(), Error> {
    input.oversized = None;
    let id = input.length()?;
    let names = names(input)?;
    match input.templates.insert(id, names) {
        Some(_) => Err(input.invalid(format!("the hash template {id} is defined twice"))),
        None => Ok(()),
    }
}

pub(super) fn read(input: &mut Input<'_>, code: u8, pieces: &mut Pieces<'_, '_>) -> Result<(), Error> {
    let own = match code {
        HASH_TEMPLATE_LISTPACK_REFERENCE => return packed_values(input, None, pieces),
        HASH_TEMPLATE_REFERENCE => input.length().and_then(|id| registered(input, id))?,
        _ => match input.length()? {
            0 => input.string()?.into(),
            1 => names(input)?,
            _ => return Err(input.invalid(INVALID)),
        },
    };
    if code == HASH_TEMPLATE_LISTPACK {
        return packed_values(input, Some(own), pieces);
    }
    let mut names = packed::listpack(&own).ok_or_else(|| input.invalid(INVALID))?;
    names.try_for_each(|name| pieces.push(&name, &input.string()?))?;
    if names.is_empty() { Ok(()) } else { Err(input.invalid(INVALID)) }
}

fn packed_values(
    input: &mut Input<'_>,
    own: Option<Bytes>,
    pieces: &mut Pieces<'_, '_>,
) -> Result<(), Error> {
    let bytes = input.string()?;
    if input.oversized.is_some() {
        return Ok(());
    }
    let invalid = || input.invalid(INVALID);
    let mut values = packed::listpack(&bytes).ok_or_else(invalid)?;
    let id = values.next().and_then(|id| parse(&id)).ok_or_else(invalid)?;
    let template = own.map_or_else(|| registered(input, id), Ok)?;
    let mut names = packed::listpack(&template).ok_or_else(invalid)?;
    names.try_for_each(|name| pieces.push(&name, &values.next().ok_or_else(invalid)?))?;
    if names.is_empty() && values.is_empty() { Ok(()) } else { Err(invalid()) }
}

/// Reads counted names into a listpack, which takes far less memory than a list of them.
fn names(input: &mut Input<'_>) -> Result<Bytes, Error> {
    let (mut pack, mut bytes) = (Listpack::default(), 0);
    for _ in 0..input.length()? {
        let name = input.string()?;
        bytes += name.len() as u64 + 2;
        if bytes > MAX_NAMES_BYTES || input.oversized.is_some() {
            return Err(input.invalid(format!("the names of a hash template exceed {MAX_NAMES_BYTES} bytes")));
        }
        pack.string(&name);
    }
    Ok(pack.finish().into())
}

fn registered(input: &Input<'_>, id: u64) -> Result<Bytes, Error> {
    input
        .templates
        .get(&id)
        .cloned()
        .ok_or_else(|| input.invalid(format!("the hash template {id} is missing")))
}
