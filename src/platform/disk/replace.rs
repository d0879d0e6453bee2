//! Replaces a small file, so that a reader finds either the old content or the new, never a mixture.

use std::io;
use std::path::Path;
use std::sync::Arc;

use super::contract::{Disk, File};
use super::real::Real;

/// Extension of a file that is being written. Such a file may be left over from a crash, and may be removed.
pub(crate) const TEMPORARY: &str = ".tmp";

/// Replaces the content of `dir/name` with `bytes`: writes a temporary file, syncs it, renames it, and syncs
/// the directory.
///
/// The new content survives a power cut once this returns. After an error or a crash the old content, or no
/// file, may still be there. Meant for small files such as `node.json`, and for one writer at a time.
///
/// # Errors
/// The first operation that failed. The file itself is complete in every case.
pub fn replace(disk: &dyn Disk, dir: &Path, name: &str, bytes: &[u8]) -> io::Result<()> {
    replace_with(disk, dir, name, &|_| bytes.to_vec())
}

/// As [`replace`], with a content that depends on the new file.
pub(crate) fn replace_with(disk: &dyn Disk, dir: &Path, name: &str, content: &Content<'_>) -> io::Result<()> {
    put(disk, dir, name, content, &|path| disk.create(path))
}

/// As [`replace`], but other users may read the file, and a missing directory is created. For documents.
///
/// # Errors
/// As those of [`replace`].
pub(crate) fn publish(dir: &Path, name: &str, bytes: &[u8]) -> io::Result<()> {
    put(&Real, dir, name, &|_| bytes.to_vec(), &|path| Real.create_public(path))
}

type Create<'a> = dyn Fn(&Path) -> io::Result<Arc<dyn File>> + 'a;

type Content<'a> = dyn Fn(&dyn File) -> Vec<u8> + 'a;

fn put(
    disk: &dyn Disk,
    dir: &Path,
    name: &str,
    content: &Content<'_>,
    create: &Create<'_>,
) -> io::Result<()> {
    let temporary = dir.join(format!("{name}{TEMPORARY}"));
    if disk.exists(&temporary)? {
        disk.remove(&temporary)?;
    }
    let file = create(&temporary)?;
    file.write_at(0, &content(&*file))?;
    file.sync_all()?;
    disk.rename(&temporary, &dir.join(name))?;
    disk.sync_dir(dir)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::platform::disk::Faulty;

    /// Goal: wherever the power fails, the file has one of the two contents, and the new one once `replace`
    /// has returned.
    #[test]
    fn a_replaced_file_is_old_or_new_at_every_crash_point() {
        let dir = Path::new("/data");
        for point in 0.. {
            let disk = Faulty::new();
            disk.create_dir_all(dir).unwrap();
            replace(&disk, dir, "node.json", &[b'a'; 700]).unwrap();
            disk.cut_off_at(disk.operations() + point);
            let done = replace(&disk, dir, "node.json", &[b'b'; 900]).is_ok();
            for seed in 0..20 {
                let image = disk.after_power_cut(seed);
                let found = image.content(&dir.join("node.json")).unwrap();
                assert!(found == [b'b'; 900] || (!done && found == [b'a'; 700]), "point {point} seed {seed}");
            }
            if done {
                return;
            }
        }
    }
}
