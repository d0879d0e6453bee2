//! Notices that a data directory may lack writes that its node has acknowledged, and remembers that until the cluster has acted.
//!
//! ```text
//! data/created.json   {format, node_ns, own_ns}   the times at which the file system has created `node.json` and this file
//! ```
//!
//! No tool can set those times, so they differ in a copy. Each start creates the file anew, so an older content that is written
//! over it differs too. A snapshot of the volume keeps the times, and a file system may have none.

use std::io;

use serde::{Deserialize, Serialize};

use super::error::OpenError;
use super::identity::{Directory, FORMAT, NODE};
use crate::platform::disk;

const CREATED: &str = "created.json";

#[derive(Serialize, Deserialize)]
struct CreatedFile {
    format: u32,
    node_ns: Option<u64>,
    own_ns: Option<u64>,
}

impl Directory {
    /// Whether the directory is a copy, or [`Directory::mark_as_copy`] still holds.
    pub(crate) fn is_copy(&self) -> bool {
        let Ok(Some(CreatedFile { node_ns, own_ns, .. })) = self.read(CREATED) else { return false };
        let differs = |name, noted: Option<u64>| noted.is_some() && noted != self.created_ns(name);
        differs(NODE, node_ns) || differs(CREATED, own_ns)
    }

    /// Records a loss whose own traces the start is about to remove.
    pub(crate) fn mark_as_copy(&self) -> Result<(), OpenError> {
        self.write(CREATED, &CreatedFile { format: FORMAT, node_ns: None, own_ns: Some(1) })
    }

    /// Makes these files the original. If this fails, the earlier record holds.
    pub(crate) fn mark_as_original(&self) -> io::Result<()> {
        let node_ns = self.created_ns(NODE);
        disk::replace_with(&**self.disk(), self.root(), CREATED, &|file| {
            let record = CreatedFile { format: FORMAT, node_ns, own_ns: file.created_ns() };
            serde_json::to_vec(&record).expect("plain fields always serialise")
        })
    }

    fn created_ns(&self, name: &str) -> Option<u64> {
        self.disk().open_read(&self.root().join(name)).ok()?.created_ns()
    }
}
