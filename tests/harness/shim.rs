//! The shim between a node and the system: `shim.c`, built for the tests by the C compiler that links Rust.
//!
//! A test can slow down the disk of a node behind the shim while it runs, and redirect its connections to
//! other nodes. The shim needs Linux, so other systems must ignore such a test.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;
use std::time::Duration;

/// The library, built once for the whole test binary.
fn library() -> &'static Path {
    static LIBRARY: OnceLock<PathBuf> = OnceLock::new();
    LIBRARY.get_or_init(|| {
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/harness/shim.c");
        let directory = Path::new(env!("CARGO_TARGET_TMPDIR"));
        let (path, new) = (directory.join("shim.so"), directory.join(format!("shim-{}", std::process::id())));
        let built = Command::new("cc")
            .args(["-shared", "-fPIC", "-O1", "-Wall", "-Wextra", "-Werror", "-o"])
            .arg(&new)
            .arg(source)
            .output()
            .expect("cc, which Rust links by, runs");
        assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
        // Another run of these tests may use the one before.
        std::fs::rename(&new, &path).expect("it can be renamed");
        path
    })
}

/// Variables of the environment for a node that runs behind it.
pub(crate) fn variables(disk: Option<&SlowDisk>, routes: &[(u16, u16)]) -> Vec<(&'static str, String)> {
    let mut variables = vec![("LD_PRELOAD", library().display().to_string())];
    variables.extend(disk.map(|disk| ("FAULTS_SYNC", disk.0.display().to_string())));
    let routes: Vec<_> = routes.iter().map(|(from, to)| format!("{from}={to}")).collect();
    variables.push(("FAULTS_ROUTES", routes.join(",")));
    variables
}

/// A disk that a test can slow down.
pub(crate) struct SlowDisk(PathBuf);

impl SlowDisk {
    /// A disk whose delay the file at `path` controls. It is not slow yet.
    pub(crate) fn at(path: PathBuf) -> SlowDisk {
        let disk = SlowDisk(path);
        disk.take(Duration::ZERO);
        disk
    }

    /// From now on each sync takes so much longer.
    pub(crate) fn take(&self, time: Duration) {
        self.set_delay_ms(time.as_millis() as i64);
    }

    /// No sync ends before the next call of [`SlowDisk::take`].
    pub(crate) fn hang(&self) {
        self.set_delay_ms(-1);
    }

    fn set_delay_ms(&self, delay_ms: i64) {
        let written = self.0.with_extension("new");
        std::fs::write(&written, delay_ms.to_string()).expect("it can be told");
        std::fs::rename(&written, &self.0).expect("it can be told");
    }

    /// How many syncs have been slow so far.
    pub(crate) fn slow_syncs(&self) -> u64 {
        std::fs::metadata(self.0.with_extension("seen")).map_or(0, |seen| seen.len())
    }
}
