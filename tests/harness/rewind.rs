//! [`Seen`]: the numbers that a client keeps from a history that the store may lose.

use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use super::eventually;
use super::http::{Connection, Response};

/// A lock's last fencing token, and the position after each of its writes.
#[derive(Debug)]
pub struct Seen {
    pub token: u64,
    pub positions: Vec<String>,
}

impl Seen {
    /// Takes the lock at `key` so many times.
    pub fn write(address: SocketAddr, key: &str, times: usize) -> Seen {
        let mut seen = Seen { token: 0, positions: Vec::new() };
        for _ in 0..times {
            let written = Connection::open(address).send("PUT", &format!("/v1/kv/{key}"), &[], b"held");
            seen.token = written.json()["version"].as_u64().expect("a version");
            // Each of the ways in which a client gets a position.
            for path in ["/v1/kv", "/v1/kv?order=key", "/v1/changes?wait_ms=0"] {
                seen.positions
                    .push(get(address, path).json()["position"].as_str().expect("a position").to_owned());
            }
        }
        seen
    }

    /// Asserts that no position resumes, although the store has written beyond all of them.
    #[track_caller]
    pub fn assert_lost(&self, address: SocketAddr) {
        for position in &self.positions {
            changes(address, position).problem(410, "compacted");
        }
    }

    /// Asserts that each position resumes, and reaches the write with this version.
    #[track_caller]
    pub fn assert_kept(&self, address: SocketAddr, version: u64) {
        for position in &self.positions {
            let mut after = position.clone();
            loop {
                let response = changes(address, &after);
                assert_eq!(response.status, 200, "{position}: {response:?}");
                let page: Value = response.json();
                let items = page["items"].as_array().expect("changes");
                assert!(!items.is_empty(), "{position} does not reach version {version}");
                if items.iter().any(|change| change["version"] == version) {
                    break;
                }
                after = page["position"].as_str().expect("a position").to_owned();
            }
        }
    }
}

fn changes(address: SocketAddr, after: &str) -> Response {
    get(address, &format!("/v1/changes?wait_ms=0&after={after}"))
}

fn get(address: SocketAddr, path: &str) -> Response {
    Connection::open(address).send("GET", path, &[], b"")
}

/// Copies a directory, over the files of `to` if it has any.
pub fn copy(from: &Path, to: &Path) {
    let copied = Command::new("cp").args(["-aT", "--sparse=always"]).args([from, to]).status();
    assert!(copied.expect("cp runs").success());
}

/// Puts a copy of `from` in the place of `to`.
pub fn replace(from: &Path, to: &Path) {
    fs::remove_dir_all(to).expect("a directory");
    copy(from, to);
}

/// As [`replace`], but as a snapshot of the volume, which the node cannot tell from the original.
pub fn revert_volume(from: &Path, to: &Path) {
    replace(from, to);
    fs::remove_file(to.join("created.json")).expect("the record of the original");
}

/// Runs `start` on a copied directory, and waits until the node has made it the original. A node that stops before that raises
/// its versions once more.
pub fn start_on_copy<T>(directory: &Path, start: impl FnOnce() -> T) -> T {
    let record = || fs::read(directory.join("created.json")).expect("the record of the original");
    let copied = record();
    let started = start();
    eventually("the copy is the original", || (record() != copied).then_some(()));
    started
}
