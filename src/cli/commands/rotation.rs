//! Regular backups in one directory: each is named after its time, and the oldest ones go.
//!
//! ```text
//! kvorum-20261122T031700Z.backup     the order of the names is that of time
//! kvorum-20261123T031700Z.backup
//! ```
//!
//! Files with other names are left alone.

use std::io;
use std::path::{Path, PathBuf};

use crate::model::Timestamp;
use crate::platform::disk::{Disk, TEMPORARY};
use crate::storage::bucket::Name;
use crate::storage::snapshot;

const LAST_PART: &str = ".backup";

/// The path of a backup that is taken at this time.
pub(crate) fn path(directory: &Path, at: Timestamp) -> PathBuf {
    directory.join(Name::new(at, None, None).to_string())
}

/// Removes all but the newest `keep` backups, and the remains of older ones that broke off. Returns the removed names.
pub(crate) fn remove_old(disk: &dyn Disk, directory: &Path, keep: usize) -> io::Result<Vec<String>> {
    let mut names = disk.read_dir(directory)?;
    names.retain(|name| is_named_after_a_time(name));
    let whole: Vec<String> = names.iter().filter(|name| name.ends_with(LAST_PART)).cloned().collect();
    let Some(oldest) = whole.len().checked_sub(keep).and_then(|old| whole.get(old)) else {
        return Ok(Vec::new());
    };
    names.retain(|name| name < oldest);
    for name in &names {
        disk.remove(&directory.join(name))?;
    }
    disk.sync_dir(directory)?;
    Ok(names)
}

/// The names of the backups in a directory, the newest first.
///
/// A regular backup has the time in its name, even if it is corrupt: a restore must report that, and not take an older
/// one. Any other file has the time in its header, if it is a backup.
pub(crate) fn newest_first(disk: &dyn Disk, directory: &Path) -> io::Result<Vec<String>> {
    let dated = |name: String| {
        let time = snapshot::header(disk, &directory.join(&name)).ok().map(|header| header.globals.now);
        let is_regular = Name::parse(&name).is_some();
        let regular_path = if is_regular { directory.join(&name) } else { path(directory, time?) };
        Some((regular_path, time, name))
    };
    let names = disk.read_dir(directory)?.into_iter().filter(|name| !name.ends_with(TEMPORARY));
    let mut backups: Vec<_> = names.filter_map(dated).collect();
    backups.sort_unstable();
    Ok(backups.into_iter().rev().map(|(.., name)| name).collect())
}

/// Whether a name is that of a regular backup, or of one that broke off.
fn is_named_after_a_time(name: &str) -> bool {
    name.split_inclusive(LAST_PART).next().and_then(Name::parse).is_some_and(|name| name.line.is_none())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::platform::disk::Faulty;

    /// Goal: the newest backups stay, and so do files that are no backups of this program.
    #[test]
    fn the_oldest_backups_go() {
        let disk = Faulty::new();
        let directory = Path::new("/backup");
        disk.create_dir_all(directory).expect("a directory");
        let day = |day: u64| path(directory, Timestamp(day * 86_400_000));
        let other =
            [directory.join("notes"), directory.join("kvorum-1.txt"), day(2).with_extension("backup.1.tmp")];
        for file in (1..=5).map(day).chain(other) {
            disk.create(&file).expect("a file");
        }
        assert_eq!(remove_old(&disk, directory, 9).expect("a directory"), Vec::<String>::new());
        assert_eq!(remove_old(&disk, directory, 2).expect("a directory").len(), 4);
        let left = disk.read_dir(directory).expect("a directory");
        assert_eq!(
            left,
            ["kvorum-1.txt", "kvorum-19700105T000000Z.backup", "kvorum-19700106T000000Z.backup", "notes"]
        );
    }
}
