//! Conditions on the value of a string, and the commands that are built on them.

use xxhash_rust::xxh3::xxh3_64;

use crate::engine::commands::protocol::{Args, Failure, Output, Request};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::View;

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("string", &[
    row("delex", -2, "key [IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest]", "8.4.0", "write fast string")
        .summary("Deletes a key if its value or its digest meets a condition").key(1, "RW delete").run(delex),
    row("digest", 2, "key", "8.4.0", "readonly fast string")
        .summary("Returns the XXH3 hash of a value").key(1, "RO access").run(digest),
]);

const DIGEST_DIGITS: usize = 16;

/// Hashing this many bytes counts as one byte of work.
const HASHED_BYTES: usize = 16;

/// IFEQ, IFNE, IFDEQ or IFDNE.
#[derive(Clone, Copy, Debug)]
pub(super) struct Comparison {
    wants_equal: bool,
    is_digest: bool,
    /// The position of the word to compare with.
    at: usize,
}

impl Comparison {
    /// Reads the next option, if it is one of these.
    pub(super) fn read(args: &mut Args<'_>) -> Option<Comparison> {
        let options =
            [("IFEQ", true, false), ("IFNE", false, false), ("IFDEQ", true, true), ("IFDNE", false, true)];
        let (_, wants_equal, is_digest) = options.into_iter().find(|(name, ..)| args.option(name, 1))?;
        Some(Comparison { wants_equal, is_digest, at: args.skip().ok()? })
    }

    /// An absent key differs from every value and every digest.
    pub(super) fn holds(
        self,
        value: Option<&[u8]>,
        request: &Request<'_>,
        view: &mut View<'_>,
    ) -> Result<bool, Failure> {
        let word = request.word(self.at);
        let is_equal = match value {
            None => false,
            Some(value) if !self.is_digest => value == word,
            Some(value) if word.len() == DIGEST_DIGITS => {
                digest_of(value, view)?.as_bytes().eq_ignore_ascii_case(word)
            }
            Some(_) => return Err(Failure::of("ERR must be exactly 16 hexadecimal characters")),
        };
        Ok(is_equal == self.wants_equal)
    }
}

fn digest_of(value: &[u8], view: &mut View<'_>) -> Result<String, Failure> {
    view.spend((value.len() / HASHED_BYTES) as u64)?;
    Ok(format!("{:0DIGEST_DIGITS$x}", xxh3_64(value)))
}

fn digest(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let value = view.string(&request.key(1)?)?.cloned();
    output.bulk_or_null(value.map(|value| digest_of(&value, view)).transpose()?);
    Ok(())
}

fn delex(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let key = request.key(1)?;
    let holds = match request.len() {
        2 => true,
        4 => match view.get(&key)?.map(|entry| entry.string().cloned()) {
            None => false,
            Some(None) => {
                return Err(Failure::of("ERR Key should be of string type if conditions are specified"));
            }
            Some(Some(value)) => Comparison::read(&mut request.args(2))
                .ok_or(Failure::of("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"))?
                .holds(Some(&value), request, view)?,
        },
        _ => return Err(Failure::arity("delex")),
    };
    output.integer(i64::from(holds && view.delete(&key)?));
    Ok(())
}
