//! Empty and overlong keys. No store has one, so a command that only reads or deletes it finds nothing.
//!
//! Invariant: such a key exists only inside a view. No plan, message or log entry has it, because their decoders reject it.

use super::batch::Call;
use super::protocol::Request;
use super::spec::{Keys, Spec};
use crate::model::limits::MAX_LONG_KEY_BYTES;
use crate::model::{Key, KeyError};

/// Their rows say `update`, but they create no key.
const NEVER_CREATE: [&str; 14] = [
    "expire",
    "expireat",
    "pexpire",
    "pexpireat",
    "persist",
    "getex",
    "hexpire",
    "hexpireat",
    "hpexpire",
    "hpexpireat",
    "hpersist",
    "hgetex",
    "move",
    "xack",
];

impl<'a> Call<'a> {
    /// The same call for a view, if it has invalid keys and can create none of them.
    #[cold]
    pub(crate) fn with_invalid_keys(&self) -> Option<Call<'a>> {
        let Call { spec, request } = *self;
        let has_invalid = |keys: &&Keys| keys.positions(&request).any(|at| !Key::is_valid(request.word(at)));
        let mut invalid = spec.declared_keys().filter(has_invalid).peekable();
        let is_harmless = invalid.peek().is_some() && invalid.all(|keys| never_creates(spec, keys));
        is_harmless.then_some(Call { spec, request: Request { takes_invalid_keys: true, ..request } })
    }

    /// Rejects an overlong key before the command runs, whichever of its keys it would look at.
    pub(crate) fn check_key_lengths(&self) -> Result<(), KeyError> {
        let longest = self.key_names().map(<[u8]>::len).max().unwrap_or(0);
        if longest > MAX_LONG_KEY_BYTES { Err(KeyError::TooLarge(longest)) } else { Ok(()) }
    }
}

fn never_creates(spec: &Spec, keys: &Keys) -> bool {
    keys.access.starts_with("RO") || keys.access.ends_with("delete") || NEVER_CREATE.contains(&spec.name)
}
