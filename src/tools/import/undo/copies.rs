//! The names of temporary copies, and the removal of those that a killed undo has left.
//!
//! A copy has the type, the deadline, the hash slot and the eviction rule of its key, so the store treats both alike.

use std::hash::{BuildHasher, RandomState};

use super::socket::{Mode, Scan, Socket, retry};
use crate::engine::store::UNDO_RECORD_COST;
use crate::model::limits::{MAX_KEY_BYTES, MAX_RULE_PREFIX_BYTES};
use crate::model::{EvictionRules, Key, glob};
use crate::tools::client::cmd;
use crate::tools::import::error::Error;
use crate::tools::import::server::layout::{Layout, MARK, is_internal};
use crate::tools::import::server::store::now_ms;

/// It leaves room for a prefix, the mark and a hash tag.
const MAX_LABEL_BYTES: usize = MAX_KEY_BYTES - 2 * MAX_RULE_PREFIX_BYTES;

/// Each attempt has its own, because a piece with an unknown outcome may still arrive.
#[derive(Clone, Copy)]
pub(super) struct CopyId(u64);

impl CopyId {
    pub(super) fn random() -> CopyId {
        CopyId(RandomState::new().hash_one(now_ms()))
    }

    /// The name is padded, so that the copy also holds the room for the key's name and for its record.
    pub(super) fn name(self, key: &Key, layout: &Layout, rules: &EvictionRules) -> Vec<u8> {
        let (database, name) = key.placed();
        let prefix = rules.prefix(database, name);
        let width = (name.len() - prefix.len() + UNDO_RECORD_COST as usize - MARK.len()).min(MAX_LABEL_BYTES);
        let label = format!("undo:{:016x}", self.0);
        layout.beside_with_prefix(database, name, prefix, &format!("{label:.<width$}"))
    }
}

pub(super) fn is_copy(key: &[u8]) -> bool {
    is_internal(key) && glob::matches(pattern().as_bytes(), key)
}

/// Removes all copies in the shard. An undo that still runs builds its own again.
pub(super) fn remove_all(socket: &mut Socket) -> Result<(), Error> {
    let mut scan = Scan::new(pattern());
    while let Some(keys) = scan.next_page(socket)? {
        let Some(first) = keys.first() else { continue };
        let commands = Vec::from_iter(keys.iter().map(|key| cmd("UNLINK").arg(key.as_bytes()).take()));
        retry(|| socket.require(Mode::of(first.database()), &commands))?;
    }
    Ok(())
}

fn pattern() -> String {
    format!("*{MARK}undo:{}*", "[0-9a-f]".repeat(16))
}
