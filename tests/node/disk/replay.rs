//! The logs of all fixtures replay to the states in `tests/golden/replay`.
//!
//! A round holds the hash of the state that it was evaluated on, and replay skips it on any other state. So a changed
//! rule of apply can lose acknowledged writes without an error. `UPDATE_GOLDEN=1` writes only the file of a new fixture.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use kvorum::platform::disk::Real;
use kvorum::raft::replay_log;

use crate::harness::fixture::{Fixture, read_json};

/// The lines of one cluster: one for each of its directories, and one for each index in any of their logs.
#[derive(Default)]
struct History {
    directories: Vec<String>,
    entries: BTreeMap<u64, String>,
}

impl History {
    fn replay(&mut self, data: &Path, name: &str) {
        let mut indexes = Vec::new();
        let replayed = replay_log(Arc::new(Real), data, &mut |index, store, is_skipped| {
            let line = format!("{index} {}{}", store.state_hash(), if is_skipped { " skipped" } else { "" });
            let known = self.entries.entry(index).or_insert_with(|| line.clone());
            assert_eq!(*known, line, "{name} differs from another directory of its cluster");
            indexes.push(index);
        });
        replayed.unwrap_or_else(|error| panic!("{name}: {error}"));
        self.directories.push(match indexes.first().zip(indexes.last()) {
            Some((first, last)) => format!("# {name}: entries {first} to {last}"),
            None => format!("# {name}: no entries"),
        });
    }
}

fn sorted_children(directory: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(directory).expect("a directory");
    let mut children: Vec<_> = entries.map(|entry| entry.expect("an entry").path()).collect();
    children.sort();
    children
}

fn data_directories(folder: &Path) -> Vec<PathBuf> {
    if folder.join("node.json").exists() {
        return vec![folder.to_owned()];
    }
    let folders = sorted_children(folder).into_iter().filter(|child| child.is_dir());
    folders.flat_map(|child| data_directories(&child)).collect()
}

fn replayed_lines(archive: &str) -> Vec<String> {
    let fixture = Fixture::unpack(archive);
    let mut clusters = BTreeMap::<String, History>::new();
    for data in data_directories(fixture.directory.path()) {
        let name = data.strip_prefix(fixture.directory.path()).expect("a part of the archive");
        let cluster = read_json(&data.join("node.json"))["cluster"].as_str().expect("an id").to_owned();
        clusters.entry(cluster).or_default().replay(&data, &format!("{archive}/{}", name.display()));
    }
    let mut histories = Vec::from_iter(clusters.into_values());
    histories.sort_by(|a, b| a.directories.cmp(&b.directories));
    histories
        .into_iter()
        .flat_map(|one| one.directories.into_iter().chain(one.entries.into_values()))
        .collect()
}

/// Goal: each entry gives the state hash that it gave when it was recorded, and the same rounds are skipped.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn stored_logs_replay_to_their_recorded_hashes() {
    let tests = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests");
    let files = sorted_children(&tests.join("fixtures"));
    let archives = files.iter().filter_map(|file| file.file_name()?.to_str()?.strip_suffix(".tar.gz"));
    let mut replayed = 0;
    for archive in archives {
        let (lines, path) = (replayed_lines(archive), tests.join(format!("golden/replay/{archive}.txt")));
        if std::env::var_os("UPDATE_GOLDEN").is_some() && !path.exists() {
            std::fs::write(&path, lines.join("\n") + "\n").expect("the golden file is writable");
        }
        let golden =
            std::fs::read_to_string(&path).unwrap_or_else(|_| panic!("{archive} has no golden file"));
        for (number, (line, expected)) in (1..).zip(lines.iter().zip(golden.lines())) {
            assert_eq!(line, expected, "{}:{number}", path.display());
        }
        assert_eq!(lines.len(), golden.lines().count(), "the lines of {}", path.display());
        replayed += 1;
    }
    assert_eq!(replayed, sorted_children(&tests.join("golden/replay")).len(), "a fixture is missing");
}
