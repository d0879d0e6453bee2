//! The archives in `tests/fixtures`, which earlier releases wrote.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;

/// An unpacked archive.
pub(crate) struct Fixture {
    pub(crate) directory: TempDir,
    /// The data that its cluster served.
    pub(crate) expected: Value,
}

impl Fixture {
    pub(crate) fn unpack(name: &str) -> Fixture {
        let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/fixtures/{name}.tar.gz"));
        let directory = tempfile::tempdir().expect("a directory");
        let status = Command::new("tar").arg("-xzf").arg(archive).current_dir(&directory).status();
        assert!(status.expect("tar runs").success(), "{name} cannot be unpacked");
        Fixture { expected: read_json(&directory.path().join("expected.json")), directory }
    }

    /// One of the clusters in an archive of `record_levels.py`, and its folder.
    pub(crate) fn cluster(name: &str, folder: &str) -> (Fixture, PathBuf) {
        let Fixture { directory, mut expected } = Fixture::unpack(name);
        let path = directory.path().join(folder);
        (Fixture { directory, expected: expected[folder].take() }, path)
    }
}

pub(crate) fn read_json(path: &Path) -> Value {
    serde_json::from_slice(&std::fs::read(path).expect("a file of the archive")).expect("JSON")
}
