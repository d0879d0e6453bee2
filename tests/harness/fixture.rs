//! The archives in `tests/fixtures`, which earlier releases wrote.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use kvorum::model::{Answer, Key, Principal, Query};
use kvorum::platform::disk::Faulty;
use kvorum::raft::{Consistency, Node};
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::time::Instant;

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

    /// Checks the value, the version and the deadline of each recorded string, at a node in this process.
    pub(crate) async fn check_strings(&self, node: &Node, context: &str) {
        for key in self.expected["keys"].as_array().expect("a list") {
            let name = key["path"].as_str().and_then(|path| path.strip_prefix("/v1/kv/")).expect("a path");
            let query = Query::Get(Key::new(Vec::from_iter(percent_decode_str(name))).expect("a key"));
            let deadline = Instant::now() + Duration::from_secs(60);
            let read = node.read(&Principal::Node, &query, Consistency::Linearizable, deadline).await;
            let Answer::Value(Some(found)) = read.expect(context).answer else {
                panic!("{context}: {name} is lost")
            };
            let found =
                json!([BASE64_STANDARD.encode(&found.value), found.version.0, found.deadline.map(|at| at.0)]);
            assert_eq!(found, json!([key["value"], key["version"], key["expires_at"]]), "{context}: {name}");
        }
    }
}

pub(crate) fn read_json(path: &Path) -> Value {
    serde_json::from_slice(&std::fs::read(path).expect("a file of the archive")).expect("JSON")
}

/// A disk in memory that has a copy of this directory in `/data`.
pub(crate) fn disk_with_copy(directory: &Path) -> Faulty {
    fn copy(from: &Path, disk: &Faulty, to: &Path) {
        if from.is_file() {
            return disk.put(to, &std::fs::read(from).expect("a file"));
        }
        for entry in std::fs::read_dir(from).expect("a directory").map(|entry| entry.expect("an entry")) {
            copy(&entry.path(), disk, &to.join(entry.file_name()));
        }
    }
    let disk = Faulty::new();
    copy(directory, &disk, Path::new("/data"));
    disk
}
