//! The log file and the PID file of a process. Either may be a device such as `/dev/null`.

#![expect(clippy::disallowed_methods, reason = "these files are no data, and need no faulty double")]

use std::path::{Path, PathBuf};
use std::{fs, io};

/// Dropping this removes the file.
pub(crate) struct PidFile(PathBuf);

impl PidFile {
    pub(crate) fn write(path: &Path) -> io::Result<PidFile> {
        fs::write(path, format!("{}\n", std::process::id())).map(|()| PidFile(path.to_owned()))
    }
}

impl Drop for PidFile {
    fn drop(&mut self) {
        if fs::symlink_metadata(&self.0).is_ok_and(|found| found.is_file()) {
            _ = fs::remove_file(&self.0);
        }
    }
}

/// Opens or creates a file, to write at its end.
pub(crate) fn append_to(path: &Path) -> io::Result<Box<dyn io::Write>> {
    Ok(Box::new(fs::File::options().append(true).create(true).open(path)?))
}
