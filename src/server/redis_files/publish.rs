//! Replaces a set of files.
//!
//! ```text
//! drafts -> record: old and new set -> name base and increment -> link foreign files aside
//!   -> rename the head -> remove the old base and increments -> record: new set
//! ```

use std::io;
use std::path::{Path, PathBuf};

use super::draft::Draft;
use super::folder::Folder;
use super::mark::{marker, quoted, unmark_single, unmarked_manifest};
use super::record::{FileSet, Fingerprint, Record, State, file_name};
use crate::platform::disk::parent;
use crate::service::RedisFile;
use crate::tools::import::outdated_mark;

/// The new files of a set.
pub(super) struct Drafts<'a> {
    folder: &'a Folder,
    kind: RedisFile,
    head: Draft,
    /// The base and the increment of a manifest.
    listed: Vec<Draft>,
}

impl<'a> Drafts<'a> {
    pub(super) fn create(folder: &'a Folder, kind: RedisFile, head: &Path) -> io::Result<Drafts<'a>> {
        if head != folder.paths.manifest {
            return Ok(Drafts { folder, kind, head: Draft::create(folder, head)?, listed: Vec::new() });
        }
        folder.disk.create_shared_dir(parent(head))?;
        let stem = file_name(&folder.paths.single_aof);
        let number = |name: &String| name.strip_prefix(&stem)?.split('.').nth(1)?.parse::<u32>().ok();
        let sequence = folder
            .disk
            .read_dir(parent(head))?
            .iter()
            .filter_map(number)
            .max()
            .map_or(1, |last| u64::from(last) + 1);
        let base = format!("{stem}.{sequence}.base.rdb");
        // Without an increment, Redis would append to any old file that has the first number.
        let increment = format!("{stem}.{sequence}.incr.aof");
        let text = format!(
            "file {} seq {sequence} type b\nfile {} seq {sequence} type i\n",
            quoted(&base),
            quoted(&increment)
        );
        let listed = vec![
            Draft::create(folder, &head.with_file_name(base))?,
            Draft::with_text(folder, &head.with_file_name(increment), "")?,
        ];
        Ok(Drafts { folder, kind, head: Draft::with_text(folder, head, &text)?, listed })
    }

    /// The file that takes the keys.
    pub(super) fn rdb(&self) -> &Draft {
        self.listed.first().unwrap_or(&self.head)
    }

    /// Gives complete append-only files the [mark](super::mark).
    pub(super) fn mark(&mut self) -> io::Result<()> {
        let Some(last) = self.listed.last() else { return self.head.append(&outdated_mark()) };
        let (marker, line) = marker(self.folder, last.target())?;
        self.listed.push(marker);
        self.head.append(&line)
    }

    pub(super) fn publish(self, record: &mut Record, state: State) -> io::Result<FileSet> {
        let folder = self.folder;
        let head = self.head.target();
        let files = [&self.head]
            .into_iter()
            .chain(&self.listed)
            .map(Draft::fingerprint)
            .collect::<io::Result<_>>()?;
        let new = FileSet {
            place: folder.place(self.kind),
            files,
            is_own: true,
            state: Some(state),
            is_rejected: None,
        };
        let mut old = folder.fingerprints(head)?;
        let is_own = record.find(&new.place, &old).is_some_and(|set| set.is_own);
        let is_foreign = !(old.is_empty() || is_own || folder.is_blank(head) && folder.is_marked(head));
        let old_marker = old.pop_if(|last| head == folder.paths.manifest && last.is_marker());
        let aside = is_foreign.then(|| Aside::new(folder, head, &old));
        record.sets.push(new.clone());
        if let Err(error) = folder.write_record(record).and_then(|()| self.rename(aside.as_ref())) {
            // A failure that lasts must not fill the disk. But the rename may have succeeded before its sync failed.
            if folder.fingerprints(head).is_ok_and(|present| present != new.files) {
                remove_listed(folder, head, &new);
                record.sets.pop();
            }
            return Err(error);
        }
        if let Some(aside) = aside {
            aside.finish()?;
        }
        if let Some(marker) = old_marker {
            _ = folder.disk.remove(&head.with_file_name(marker.name));
        }
        for set in record
            .replace(new.clone())
            .iter()
            .filter(|set| set.is_own && set.files.first() != new.files.first())
        {
            remove_listed(folder, head, set);
        }
        folder.write_record(record).map(|()| new)
    }

    fn rename(&self, aside: Option<&Aside<'_>>) -> io::Result<()> {
        self.listed.iter().try_for_each(Draft::publish)?;
        aside.map_or(Ok(()), Aside::begin)?;
        self.head.publish()
    }
}

/// The move of a set that Kvorum has not written. Links keep it whole in both places until the head is replaced.
/// It loses its mark, so that Redis can load it again.
struct Aside<'a> {
    folder: &'a Folder,
    head: &'a Path,
    /// The new path of the head.
    kept: PathBuf,
    listed: &'a [Fingerprint],
}

impl<'a> Aside<'a> {
    fn new(folder: &'a Folder, head: &'a Path, files: &'a [Fingerprint]) -> Aside<'a> {
        let aside = folder.aside(head);
        let kept = if head == folder.paths.manifest { aside.join(file_name(head)) } else { aside };
        Aside { folder, head, kept, listed: &files[1..] }
    }

    fn begin(&self) -> io::Result<()> {
        let disk = &self.folder.disk;
        disk.create_shared_dir(parent(&self.kept))?;
        for file in self.listed {
            // `finish` moves a file that cannot be linked.
            _ = disk.hard_link(&self.head.with_file_name(&file.name), &self.kept.with_file_name(&file.name));
        }
        if self.head == self.folder.paths.manifest && self.folder.is_marked(self.head) {
            Draft::with_text(self.folder, &self.kept, &unmarked_manifest(self.folder, self.head)?)?
                .publish()?;
        } else {
            disk.hard_link(self.head, &self.kept).or_else(|_| disk.rename(self.head, &self.kept))?;
        }
        tracing::warn!(
            file = %self.head.display(),
            to = %self.kept.display(),
            "moved aside a file that Kvorum has not written. Delete it when you no longer need it, or load it with `{}`",
            self.folder.import_command(&self.kept)
        );
        disk.sync_dir(parent(&self.kept))
    }

    fn finish(self) -> io::Result<()> {
        let disk = &self.folder.disk;
        for file in self.listed {
            let from = self.head.with_file_name(&file.name);
            let to = self.kept.with_file_name(&file.name);
            if !disk.exists(&to)? {
                disk.rename(&from, &to)?;
            } else if self.folder.exists(&from) {
                disk.remove(&from)?;
            }
        }
        unmark_single(self.folder, &self.kept)?;
        disk.sync_dir(parent(&self.kept))
    }
}

/// Removes the base and the increment of an own set, as far as they are unchanged.
fn remove_listed(folder: &Folder, head: &Path, set: &FileSet) {
    for file in set.files.iter().skip(1) {
        let path = head.with_file_name(&file.name);
        if Fingerprint::of(&*folder.disk, &path).is_ok_and(|present| present.as_ref() == Some(file)) {
            _ = folder.disk.remove(&path);
        }
    }
}
