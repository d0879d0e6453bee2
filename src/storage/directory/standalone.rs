//! The mark of a node that starts by itself after a power cut, although its log may have lost its end.
//!
//! Invariant: the mark exists only while the node is the only member and has no peer listener. So no other node has the
//! lost entries, or has counted on them.

use super::error::OpenError;
use super::identity::{Directory, FORMAT};

const STANDALONE: &str = "standalone.json";

impl Directory {
    pub(crate) fn is_standalone(&self) -> Result<bool, OpenError> {
        Ok(self.read::<serde_json::Value>(STANDALONE)?.is_some())
    }

    pub(crate) fn mark_standalone(&self) -> Result<(), OpenError> {
        if self.is_standalone()? {
            return Ok(());
        }
        self.write(STANDALONE, &serde_json::json!({ "format": FORMAT }))
    }

    /// Call this before the node can admit a member.
    pub(crate) fn end_standalone(&self) -> Result<(), OpenError> {
        if !self.is_standalone()? {
            return Ok(());
        }
        let path = self.root().join(STANDALONE);
        let removed = self.disk().remove(&path).and_then(|()| self.disk().sync_dir(self.root()));
        removed.map_err(|error| OpenError::io(path, error))
    }
}
