//! The documents of a deletion by prefix.

use poem_openapi::Object;
use poem_openapi::types::Base64;

use super::pages::Cursor;
use super::placement::scope;
use crate::api::http::codec::{Refusal, Text};
use crate::model::Database;
use crate::model::limits::MAX_KEY_BYTES;
use crate::service::{DeletePrefix, PrefixDeleted};

/// The keys to delete.
#[derive(Debug, Object)]
#[oai(rename = "PrefixDeletion", deny_unknown_fields)]
pub(crate) struct PrefixDeletionBody {
    /// Prefix of the keys, 1 to 4,096 bytes. It is not a pattern.
    prefix: Option<Text>,
    /// Base64-encoded prefix, instead of `prefix`.
    prefix_base64: Option<Base64<Vec<u8>>>,
    /// The `cursor` value of an unfinished response. Omit it to start.
    cursor: Option<Text>,
}

impl PrefixDeletionBody {
    pub(crate) fn request(self, database: Database, is_sharded: bool) -> Result<DeletePrefix, Refusal> {
        let prefix = scope(None, self.prefix, self.prefix_base64)?.prefix;
        if !(1..=MAX_KEY_BYTES).contains(&prefix.len()) {
            return Err(Refusal::invalid(format!("prefix must be 1 to {MAX_KEY_BYTES} bytes")));
        }
        let cursor = Cursor::new(self.cursor.as_ref().map(|cursor| cursor.0.as_str()))?;
        Ok(DeletePrefix { database, prefix, cursor: cursor.checked(is_sharded)? })
    }
}

/// Result of a deletion by prefix. Only a null `cursor` means that it is finished.
#[derive(Debug, Object)]
#[oai(rename = "PrefixDeleted")]
pub(crate) struct PrefixDeletedBody {
    /// Number of keys that this request deleted.
    keys: u64,
    /// The `cursor` field for the next request, or null if no key is left.
    #[oai(nullable)]
    cursor: Option<String>,
}

impl From<PrefixDeleted> for PrefixDeletedBody {
    fn from(deleted: PrefixDeleted) -> PrefixDeletedBody {
        PrefixDeletedBody { keys: deleted.keys, cursor: deleted.cursor.map(|cursor| cursor.to_string()) }
    }
}
