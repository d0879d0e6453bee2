//! A small file system that a test can fill.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::require::{require_linux, skip};

/// A mounted tmpfs. Dropping it unmounts it.
pub struct Tmpfs(PathBuf);

impl Tmpfs {
    /// Mounts one at `path`. Reports a skip without the privilege to do so.
    pub fn mount(path: &Path, bytes: u64) -> Option<Tmpfs> {
        if !require_linux("a tmpfs") {
            return None;
        }
        fs::create_dir_all(path).expect("a directory");
        let options = format!("size={bytes}");
        let mounted = Command::new("mount").args(["-t", "tmpfs", "-o", &options, "tmpfs"]).arg(path).output();
        if !mounted.is_ok_and(|output| output.status.success()) {
            skip("mounting a tmpfs needs root");
            return None;
        }
        Some(Tmpfs(path.to_owned()))
    }

    /// The mount point.
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Takes all free space.
    pub fn fill(&self) {
        let mut file =
            fs::File::options().create(true).append(true).open(self.0.join("fill")).expect("a file");
        for size in [1 << 20, 4_096, 1] {
            while file.write_all(&vec![1; size]).is_ok() {}
        }
    }

    /// Takes all free space but `bytes`.
    pub fn fill_leaving(&self, bytes: u64) {
        self.fill();
        let file = fs::File::options().write(true).open(self.0.join("fill")).expect("it was filled");
        file.set_len(file.metadata().expect("its length").len() - bytes).expect("it shrinks");
    }

    /// Frees the space that [`Tmpfs::fill`] took.
    pub fn clear(&self) {
        fs::remove_file(self.0.join("fill")).expect("it was filled");
    }
}

impl Drop for Tmpfs {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg("-l").arg(&self.0).output();
    }
}
