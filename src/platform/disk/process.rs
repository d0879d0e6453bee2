//! The log file, the PID file and the command line of a process. The files may be devices such as `/dev/null`.

#![expect(clippy::disallowed_methods, reason = "these files are no data, and need no faulty double")]

use std::ffi::OsString;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The position of `arg_end` in `/proc/self/stat`, among the fields that follow the name. See proc_pid_stat(5).
const ARGUMENTS_END: usize = 46;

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

/// Overwrites the last arguments of this process with zeros, in the memory from which Linux serves the process list.
pub(crate) fn erase_last_arguments(arguments: &[OsString]) -> io::Result<()> {
    let not_found = || io::Error::other("the arguments are not at the address in /proc/self/stat");
    let expected = arguments.iter().flat_map(|argument| argument.as_encoded_bytes().iter().chain(&[0]));
    let expected: Vec<u8> = expected.copied().collect();
    let stat = fs::read("/proc/self/stat")?;
    let end = String::from_utf8_lossy(&stat)
        .rsplit_once(')')
        .and_then(|(_, fields)| fields.split_whitespace().nth(ARGUMENTS_END)?.parse::<u64>().ok());
    let start = end.and_then(|end| end.checked_sub(expected.len() as u64)).ok_or_else(not_found)?;
    let memory = fs::File::options().read(true).write(true).open("/proc/self/mem")?;
    // An emulator may report another address, and a write there would corrupt the process.
    let mut found = vec![0; expected.len()];
    memory.read_exact_at(&mut found, start)?;
    if found != expected {
        return Err(not_found());
    }
    found.fill(0);
    memory.write_all_at(&found, start)
}
