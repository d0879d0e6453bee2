//! [`Draft`]: a file under a temporary name.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::folder::Folder;
use super::record::{Fingerprint, file_name};
use crate::engine::rdb::{Dialect, Writer};
use crate::model::ClockOffset;
use crate::platform::disk::{File, SharedDisk, parent};
use crate::storage::snapshot::{Content, LiveContents};

/// The file is synced after this many bytes, so that no sync of the log waits behind a large one.
const SYNC_BYTES: u64 = 8 << 20;

/// Dropping this removes the file, unless it has got its name.
pub(super) struct Draft {
    disk: Arc<dyn SharedDisk>,
    path: PathBuf,
    target: PathBuf,
    file: Arc<dyn File>,
}

impl Draft {
    pub(super) fn create(folder: &Folder, target: &Path) -> io::Result<Draft> {
        let path = target.with_file_name(format!("{}{}.tmp", folder.temporary_prefix(), file_name(target)));
        Ok(Draft {
            disk: Arc::clone(&folder.disk),
            file: folder.disk.create_shared(&path)?,
            path,
            target: target.to_owned(),
        })
    }

    pub(super) fn with_text(folder: &Folder, target: &Path, text: &str) -> io::Result<Draft> {
        let draft = Draft::create(folder, target)?;
        draft.append(text).map(|()| draft)
    }

    pub(super) fn append(&self, text: &str) -> io::Result<()> {
        self.file.write_at(self.file.len()?, text.as_bytes())?;
        self.file.sync_all()
    }

    /// The same file, for another name in its directory.
    pub(super) fn renamed(mut self, target: &Path) -> Draft {
        self.target = target.to_owned();
        self
    }

    /// Writes and syncs an RDB file. `admit` gets the length of each piece first, and may end the work. Returns a warning if
    /// some servers of the dialect cannot read the file.
    pub(super) fn write_rdb(
        &self,
        contents: LiveContents<'_>,
        wanted: Dialect,
        offset: ClockOffset,
        admit: &dyn Fn(u64) -> io::Result<()>,
    ) -> io::Result<Option<String>> {
        // A backup must be whole, even if the replaced server cannot hold all of it.
        let dialect = if contents.has_libraries() { wanted.with_functions() } else { wanted };
        let dialect = if contents.has_field_deadlines { dialect.with_field_deadlines() } else { dialect };
        let mut warning = (dialect != wanted).then(|| {
            format!(
                "the file has functions or TTLs of hash fields, so it needs {} or later",
                dialect.oldest_reader()
            )
        });
        let mut length = 0;
        let mut write = |piece: &[u8]| {
            admit(piece.len() as u64)?;
            let start = length;
            self.file.write_at(start, piece)?;
            length += piece.len() as u64;
            if length / SYNC_BYTES > start / SYNC_BYTES { self.file.sync_data() } else { Ok(()) }
        };
        let mut writer = Writer::new(dialect, offset, &mut write);
        contents.read(&mut |content| match content {
            Content::AnnounceCluster(is_on) => writer.announce_cluster(is_on),
            Content::ClockOffset(_) => Ok(()),
            Content::Library(source) => writer.library(source),
            Content::Entry(database, key, entry) => {
                if warning.is_none() && writer.excludes_newer_servers(&entry) {
                    warning = Some("Redis 8.8 and Valkey 9.1 cannot read a stream in this file: for them, use `kvorum export --for`".to_owned());
                }
                writer.entry(database, key, &entry)
            }
        })?;
        writer.finish()?;
        self.file.sync_all().map(|()| warning)
    }

    pub(super) fn target(&self) -> &Path {
        &self.target
    }

    /// The fingerprint that the file will have under its name.
    pub(super) fn fingerprint(&self) -> io::Result<Fingerprint> {
        Ok(Fingerprint::of(&*self.disk, &self.path)?.ok_or(ErrorKind::NotFound)?.renamed(&self.target))
    }

    /// Gives the file its name, durably.
    pub(super) fn publish(&self) -> io::Result<()> {
        self.disk.rename(&self.path, &self.target)?;
        self.disk.sync_dir(parent(&self.target))
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        _ = self.disk.remove(&self.path);
    }
}
