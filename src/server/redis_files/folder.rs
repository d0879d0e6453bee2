//! [`Folder`]: finds the files of Redis, and the names for those that are moved aside.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_64;

use super::record::{Fingerprint, Flags, Record, file_name};
use crate::engine::rdb::{Dialect, Origin};
use crate::model::Timestamp;
use crate::platform::disk::{SharedDisk, parent};
use crate::platform::text::shell_word;
use crate::server::config::{RedisPaths, RedisServer};
use crate::service::RedisFile;
use crate::tools::import::{self, Unsupported};

/// A server names itself within this many bytes.
const START_BYTES: usize = 1_024;

/// The directory of Redis, as the directives of this start describe it.
#[derive(Clone)]
pub(crate) struct Folder {
    pub(super) disk: Arc<dyn SharedDisk>,
    pub(super) paths: RedisPaths,
    pub(super) data_dir: PathBuf,
    pub(super) is_append_only: bool,
    pub(super) unsupported: Unsupported,
    /// For a volume on which no file names a server.
    pub(super) default_dialect: Dialect,
    /// The address of this server for `kvorum import`.
    url: String,
}

impl Folder {
    pub(crate) fn new(disk: Arc<dyn SharedDisk>, server: &RedisServer, data_dir: &Path) -> Folder {
        Folder {
            disk,
            paths: server.paths.clone(),
            data_dir: data_dir.to_owned(),
            is_append_only: server.values.is_append_only(),
            unsupported: if server.skips_unsupported_keys { Unsupported::Skip } else { Unsupported::Fail },
            default_dialect: if server.is_valkey { Dialect::Valkey7 } else { Dialect::Redis7 },
            url: server.url(),
        }
    }

    /// The kind that Redis would load, and then the other.
    pub(super) fn kinds(&self) -> [RedisFile; 2] {
        if self.is_append_only {
            [RedisFile::AppendOnly, RedisFile::Dump]
        } else {
            [RedisFile::Dump, RedisFile::AppendOnly]
        }
    }

    /// The first file of each kind that exists, in the order of their priority.
    pub(super) fn existing(&self) -> Vec<&Path> {
        self.kinds()
            .map(|kind| self.head(kind))
            .into_iter()
            .filter(|path| self.exists(path) && !self.is_blank(path))
            .collect()
    }

    /// Whether append-only files have no data: Redis 6 leaves an empty file until the first write, and a mark may stand alone.
    pub(super) fn is_blank(&self, head: &Path) -> bool {
        if head == self.paths.single_aof {
            return self.read_start(head).is_ok_and(|start| start.is_empty())
                || self.mark_offset(head) == Some(0);
        }
        matches!(&self.listed(head)[..], [only] if self.mark_offset(only) == Some(0))
    }

    /// Whether append-only files have the [mark](super::mark).
    pub(super) fn is_marked(&self, head: &Path) -> bool {
        self.mark_offset(self.listed(head).last().map_or(head, PathBuf::as_path)).is_some()
    }

    /// The offset of the mark, if a file ends with it.
    pub(super) fn mark_offset(&self, path: &Path) -> Option<u64> {
        let mark = import::outdated_mark().into_bytes();
        let file = self.disk.open_read(path).ok()?;
        let offset = file.len().ok()?.checked_sub(mark.len() as u64)?;
        let mut end = vec![0; mark.len()];
        file.read_exact_at(offset, &mut end).ok()?;
        (end == mark).then_some(offset)
    }

    /// The file that Redis would open first.
    pub(super) fn head(&self, kind: RedisFile) -> &Path {
        let RedisPaths { dump, manifest, single_aof } = &self.paths;
        match kind {
            RedisFile::Dump => dump,
            RedisFile::AppendOnly if !self.exists(manifest) && self.exists(single_aof) => single_aof,
            RedisFile::AppendOnly => manifest,
        }
    }

    /// The file to replace. Redis before 7.0 reads no manifest.
    pub(super) fn target(&self, kind: RedisFile, dialect: Dialect) -> &Path {
        match self.head(kind) {
            head if kind == RedisFile::AppendOnly && dialect == Dialect::Redis5 && !self.exists(head) => {
                &self.paths.single_aof
            }
            head => head,
        }
    }

    /// Names a kind of files in the record. It changes with their directives, but not with the mount point of the volume.
    pub(super) fn place(&self, kind: RedisFile) -> String {
        self.relative(if kind == RedisFile::Dump { &self.paths.dump } else { &self.paths.manifest })
    }

    pub(super) fn flags(&self) -> Flags {
        let RedisPaths { dump, manifest, single_aof } = &self.paths;
        Flags {
            names: [dump, manifest, single_aof].map(|path| self.relative(path)).into(),
            is_append_only: self.is_append_only,
        }
    }

    fn relative(&self, path: &Path) -> String {
        path.strip_prefix(parent(&self.data_dir)).unwrap_or(path).to_string_lossy().into_owned()
    }

    /// The existing files of a set, with its head first.
    pub(super) fn fingerprints(&self, head: &Path) -> io::Result<Vec<Fingerprint>> {
        let mut files = Vec::from_iter(Fingerprint::of(&*self.disk, head)?);
        for path in self.listed(head) {
            files.extend(Fingerprint::of(&*self.disk, &path)?);
        }
        Ok(files)
    }

    /// The first file of a set that cannot be read, and the reason.
    pub(super) fn read_error(&self, head: &Path) -> Option<(PathBuf, io::Error)> {
        [head.to_owned()].into_iter().chain(self.listed(head)).find_map(|path| {
            let error = self.read_start(&path).err().filter(|error| error.kind() != ErrorKind::NotFound)?;
            Some((path, error))
        })
    }

    /// The files beside a manifest that it lists. A damaged one lists none.
    fn listed(&self, head: &Path) -> Vec<PathBuf> {
        let listed =
            (head == self.paths.manifest).then(|| import::manifest(&*self.disk, head).ok().flatten());
        listed
            .flatten()
            .into_iter()
            .flatten()
            .filter(|path| path.parent() == head.parent() && path != head)
            .collect()
    }

    /// The first bytes of the data of a set.
    pub(super) fn start(&self, head: &Path) -> Vec<u8> {
        self.read_start(self.listed(head).first().map_or(head, PathBuf::as_path)).unwrap_or_default()
    }

    /// The dialect of the server that has written a set.
    pub(super) fn writer(&self, head: &Path) -> Option<Dialect> {
        let start = self.start(head);
        let is_before_7 = head == self.paths.single_aof && start.starts_with(b"*");
        Dialect::of_writer(&start).or(is_before_7.then_some(Dialect::Redis5))
    }

    /// The latest time at which a set may have been written or put here. An archive may have set the times of its files back.
    pub(super) fn changed_at(&self, head: &Path) -> Option<Timestamp> {
        let listed = self.listed(head).into_iter().filter_map(|path| self.disk.modified_ms(&path));
        let created =
            Origin::of_start(&self.start(head)).created_s.map(|seconds| seconds.saturating_mul(1_000));
        listed.chain(created).chain([self.disk.modified_ms(head)?]).max().map(Timestamp)
    }

    pub(super) fn write_record(&self, record: &Record) -> io::Result<()> {
        record.write(&*self.disk, &self.data_dir)
    }

    /// Whether a server that rejects CLUSTER has written a set.
    pub(super) fn is_of_standalone(&self, head: &Path) -> bool {
        Origin::of_start(&self.start(head)).is_standalone()
            && !self.exists(&self.paths.dump.with_file_name("nodes.conf"))
    }

    /// The record. If it names no server yet, the files may.
    pub(super) fn record(&self) -> Record {
        let mut record = Record::read(&*self.disk, &self.data_dir);
        record.dialect =
            record.dialect.or_else(|| self.existing().into_iter().find_map(|head| self.writer(head)));
        record
    }

    /// The unused path to which a set is moved aside: a file, or a directory for a manifest.
    pub(super) fn aside(&self, head: &Path) -> PathBuf {
        let directory = parent(head);
        // No file can be moved out of a directory that is a volume of its own.
        let is_movable = head == self.paths.manifest
            && self.disk.is_same_device(directory, parent(directory)).unwrap_or(false);
        self.unused(if is_movable { directory } else { head }, "kept")
    }

    /// The start of the names of temporary files. Servers that share `dir` have different ones.
    pub(super) fn temporary_prefix(&self) -> String {
        format!("temp-kvorum-{:016x}-", xxh3_64(self.data_dir.as_os_str().as_encoded_bytes()))
    }

    /// Removes the temporary files of a process that was killed.
    pub(super) fn remove_leftovers(&self) {
        let RedisPaths { dump, manifest, single_aof } = &self.paths;
        for directory in [dump, manifest, single_aof].map(|path| parent(path)) {
            let names = self.disk.read_dir(directory).unwrap_or_default();
            for name in names.iter().filter(|name| name.starts_with(&self.temporary_prefix())) {
                _ = self.disk.remove(&directory.join(name));
            }
        }
    }

    /// The shell command that copies the keys of a set into this server.
    pub(super) fn import_command(&self, path: &Path) -> String {
        format!("kvorum import {} --overwrite --url {}", shell_word(path), self.url)
    }

    /// `PATH.LABEL-N`, with the lowest number that is free.
    pub(super) fn unused(&self, path: &Path, label: &str) -> PathBuf {
        let mut candidates =
            (1_u64..).map(|number| path.with_file_name(format!("{}.{label}-{number}", file_name(path))));
        candidates
            .find(|candidate| !self.disk.exists(candidate).unwrap_or(false))
            .expect("a directory has an end")
    }

    /// A file that cannot be checked counts, so that its use reports the error.
    pub(super) fn exists(&self, path: &Path) -> bool {
        self.disk.exists(path).unwrap_or(true)
    }

    fn read_start(&self, path: &Path) -> io::Result<Vec<u8>> {
        let mut start = vec![0; START_BYTES];
        let length = self.disk.open_read(path)?.read_at(0, &mut start)?;
        start.truncate(length);
        Ok(start)
    }
}
