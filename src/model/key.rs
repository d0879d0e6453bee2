//! Keys: 1 to 65,535 bytes of anything. One above 4,096 bytes is long, and needs feature level 9.

use std::fmt;

use bytes::Bytes;

use super::Database;
use super::limits::MAX_LONG_KEY_BYTES;

/// A key, checked for its length when it is made.
///
/// Cloning shares the bytes. `Debug` prints the length only: keys never reach logs.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Key {
    database: Database,
    bytes: Bytes,
}

/// Why bytes are not a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyError {
    /// No bytes at all.
    #[error("a key must not be empty")]
    Empty,
    /// More than 65,535 bytes.
    #[error("the key has {0} bytes; the maximum is {MAX_LONG_KEY_BYTES}")]
    TooLarge(usize),
}

impl Key {
    /// Takes over `bytes` if they are 1 to 65,535 bytes long.
    pub fn new(bytes: impl Into<Bytes>) -> Result<Key, KeyError> {
        Key::of_at_most(bytes.into(), MAX_LONG_KEY_BYTES)
    }

    /// Whether a store can have a key of these bytes.
    #[inline]
    pub(crate) fn is_valid(bytes: &[u8]) -> bool {
        (1..=MAX_LONG_KEY_BYTES).contains(&bytes.len())
    }

    #[inline]
    pub(super) fn of_at_most(bytes: Bytes, max_bytes: usize) -> Result<Key, KeyError> {
        match bytes.len() {
            0 => Err(KeyError::Empty),
            length if length > max_bytes => Err(KeyError::TooLarge(length)),
            _ => Ok(Key::unchecked(bytes)),
        }
    }

    /// A key of any length. One that is not [valid](Key::is_valid) is always absent, and must not
    /// leave a view.
    pub(crate) fn unchecked(bytes: Bytes) -> Key {
        Key { database: Database::DEFAULT, bytes }
    }

    /// Its database and its bytes, which together decide its shard.
    pub(crate) fn placed(&self) -> (Database, &[u8]) {
        (self.database(), self.as_bytes())
    }

    /// The bytes of the key.
    pub fn as_bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// The shared bytes of the key.
    pub fn into_bytes(self) -> Bytes {
        self.bytes
    }

    /// The key of the same name in a database. A new key is in the default one.
    pub(crate) fn in_database(self, database: Database) -> Key {
        Key { database, ..self }
    }

    pub(crate) fn database(&self) -> Database {
        self.database
    }
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Key({} bytes)", self.bytes.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn length_is_one_to_4096() {
        assert_eq!(Key::new(""), Err(KeyError::Empty));
        assert!(Key::new("k").is_ok());
        assert!(Key::new(vec![0; MAX_LONG_KEY_BYTES]).is_ok());
        assert_eq!(
            Key::new(vec![0; MAX_LONG_KEY_BYTES + 1]),
            Err(KeyError::TooLarge(MAX_LONG_KEY_BYTES + 1))
        );
    }
}
