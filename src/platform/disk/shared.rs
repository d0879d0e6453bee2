//! Files that Redis and backup jobs read, perhaps as another user.
//!
//! They get the mode that Redis would give them. Root gives them to the owner of their directory.

#![expect(clippy::disallowed_methods, reason = "the faulty double has no owners, modes or links")]

use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::{fs, io};

use rustix::fs::{Access, Mode, OFlags};
use rustix::process::{geteuid, umask};

use super::contract::{Disk, File};
use super::real::{Handle, Real, parent};
use super::replace::TEMPORARY;

/// The umask with which the process has started, once it has another.
static INHERITED_UMASK: OnceLock<Mode> = OnceLock::new();

/// A disk with the operations for such files. They are not part of [`Disk`], which other crates may implement.
pub(crate) trait SharedDisk: Disk {
    /// Creates a file that must not exist yet.
    fn create_shared(&self, path: &Path) -> io::Result<Arc<dyn File>>;

    /// Creates a directory, durably, unless it exists.
    fn create_shared_dir(&self, path: &Path) -> io::Result<()>;

    /// Gives a file a second name, which must not exist yet.
    fn hard_link(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// The time of the last change of a file, in Unix milliseconds.
    fn modified_ms(&self, path: &Path) -> Option<u64>;

    fn is_same_device(&self, one: &Path, other: &Path) -> io::Result<bool>;
}

impl SharedDisk for Real {
    fn create_shared(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        create_shared(path)
    }

    fn create_shared_dir(&self, path: &Path) -> io::Result<()> {
        if fs::exists(path)? {
            return Ok(());
        }
        fs::create_dir(path)?;
        let directory =
            rustix::fs::open(path, OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC, Mode::empty())?;
        share(&directory.into(), path, 0o755);
        fs::File::open(parent(path))?.sync_all()
    }

    fn hard_link(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::hard_link(from, to)
    }

    fn modified_ms(&self, path: &Path) -> Option<u64> {
        let modified = fs::metadata(path).ok()?.modified().ok()?;
        modified.duration_since(std::time::UNIX_EPOCH).ok()?.as_millis().try_into().ok()
    }

    fn is_same_device(&self, one: &Path, other: &Path) -> io::Result<bool> {
        Ok(fs::metadata(one)?.dev() == fs::metadata(other)?.dev())
    }
}

/// Keeps files private that libraries create.
pub(crate) fn restrict_umask() {
    INHERITED_UMASK.get_or_init(|| umask(Mode::RWXG | Mode::RWXO));
}

/// Creates a file that must not exist yet.
pub(crate) fn create_shared(path: &Path) -> io::Result<Arc<dyn File>> {
    let file = fs::File::create_new(path)?;
    share(&file, path, 0o666);
    Ok(Arc::new(Handle(file)))
}

/// Replaces a user's file atomically and durably, if `check` accepts the complete new file. A link keeps leading to the
/// file, and the file keeps its mode and, where possible, its owner. For one writer at a time.
pub(crate) fn replace_checked<T>(
    path: &Path,
    bytes: &[u8],
    check: impl FnOnce(&Path) -> io::Result<T>,
) -> io::Result<T> {
    let path = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    let old = fs::metadata(&path).ok();
    if old.as_ref().is_some_and(|old| old.permissions().readonly() || !old.is_file()) {
        return Err(io::Error::new(
            io::ErrorKind::PermissionDenied,
            "the file is read-only, or no regular file",
        ));
    }
    let mut temporary = path.clone().into_os_string();
    temporary.push(TEMPORARY);
    let temporary = Path::new(&temporary);
    let replace = || {
        _ = fs::remove_file(temporary);
        let file = fs::File::options().write(true).create_new(true).mode(0o600).open(temporary)?;
        if let Some(old) = &old {
            _ = fchown(&file, Some(old.uid()), Some(old.gid()))
                .or_else(|_| fchown(&file, None, Some(old.gid())));
            _ = file.set_permissions(old.permissions());
        }
        file.write_all_at(bytes, 0)?;
        file.sync_all()?;
        let checked = check(temporary)?;
        fs::rename(temporary, &path)?;
        Real.sync_dir(parent(&path)).map(|()| checked)
    };
    replace().inspect_err(|_| _ = fs::remove_file(temporary))
}

/// Errors do not count, because some file systems have neither modes nor owners.
fn share(file: &fs::File, path: &Path, mode: u32) {
    if let Some(mask) = INHERITED_UMASK.get() {
        #[allow(clippy::useless_conversion, reason = "a mode has 16 bits on macOS")]
        let mode = mode & !u32::from(mask.bits());
        _ = file.set_permissions(fs::Permissions::from_mode(mode));
    }
    if geteuid().is_root()
        && let Ok(directory) = fs::metadata(parent(path))
    {
        _ = fchown(file, Some(directory.uid()), Some(directory.gid()));
    }
}

pub(crate) fn is_writable(directory: &Path) -> bool {
    rustix::fs::access(directory, Access::WRITE_OK).is_ok()
}

/// Whether this is a directory of the user of this process, and no link to one.
pub(crate) fn is_own_dir(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|found| found.is_dir() && found.uid() == geteuid().as_raw())
}
