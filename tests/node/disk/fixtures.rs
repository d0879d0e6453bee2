//! Data directories and backups of earlier releases open whole. `tests/fixtures/record.py` made them.

use std::path::Path;
use std::process::Command;

use base64::prelude::{BASE64_STANDARD, Engine};
use kvorum::model::Level;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::harness::http::Connection;
use crate::harness::link::Link;
use crate::harness::{Node, program};

/// The highest feature level of a release.
const RELEASED_LEVEL: u16 = 4;

/// The amount that a restore adds to every version.
const RESTORE_OFFSET: u64 = 1 << 32;

const JSON: [(&str, &str); 1] = [("Content-Type", "application/json")];

const RESP: [(&str, &str); 1] = [("resp.listen", "127.0.0.1:0")];

struct Fixture {
    directory: TempDir,
    expected: Value,
}

impl Fixture {
    fn unpack(level: u16) -> Fixture {
        let archive =
            Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/fixtures/level-{level}.tar.gz"));
        let directory = tempfile::tempdir().expect("a directory");
        let status = Command::new("tar").arg("-xzf").arg(archive).current_dir(&directory).status();
        assert!(status.expect("tar runs").success(), "feature level {level} needs a fixture");
        let expected = std::fs::read(directory.path().join("expected.json")).expect("the expected keys");
        Fixture { directory, expected: serde_json::from_slice(&expected).expect("JSON") }
    }

    /// Checks users, settings and keys. Returns a connection that is logged in.
    fn check(&self, node: &mut Node, version_offset: u64) -> Connection {
        if let Some(commands) = self.expected["commands"].as_array() {
            let (mut link, user) = (Link::to_node(node), &self.expected["users"][0]);
            let text = |value: &Value| value.as_str().expect("a text").to_owned();
            assert_eq!(link.ask(&["AUTH", &text(&user["name"]), &text(&user["token"])]), b"+OK\r\n");
            let ask = |command| link.ask(&text(command).split(' ').collect::<Vec<_>>());
            let replies: Vec<u8> = commands.iter().flat_map(ask).collect();
            assert!(replies == text(&self.expected["replies"]).as_bytes(), "the collections differ");
        }
        let mut connection = node.connect();
        for user in self.expected["users"].as_array().expect("a list") {
            let login = json!({ "name": user["name"], "password": user["password"] }).to_string();
            assert_eq!(node.send("POST", "/v1/auth/login", &JSON, login.as_bytes()).status, 200);
            connection.log_in(user["token"].as_str().expect("a token"));
            assert_eq!(connection.send("GET", "/v1/auth/me", &[], b"").status, 200);
        }
        let mut get = |path: &str| connection.send("GET", path, &[], b"");
        let keys = self.expected["keys"].as_array().expect("a list");
        for key in keys {
            let path = key["path"].as_str().expect("a path");
            let response = get(path);
            let version: u64 = response.header("kvorum-version").expect(path).parse().expect("a number");
            assert_eq!(BASE64_STANDARD.encode(&response.body), key["value"], "{path}");
            assert_eq!(version - version_offset, key["version"], "{path}");
            assert_eq!(get(&format!("{path}/ttl")).json()["expires_at"], key["expires_at"], "{path}");
        }
        assert_eq!(get("/v1/kv?limit=1000").json()["items"].as_array().map(Vec::len), Some(keys.len()));
        assert_eq!(get("/v1/stats").json()["store"]["max_keys"], 5000);
        connection
    }
}

/// Goal: a directory opens at its own feature level, and loses nothing when the level is raised.
#[test]
fn data_directories_of_every_level_open_and_upgrade() {
    for level in 1..=RELEASED_LEVEL {
        let fixture = Fixture::unpack(level);
        for name in ["killed", "stopped"] {
            let data = fixture.directory.path().join(name);
            let mut node = Node::start_with(&data, &RESP);
            let mut connection = fixture.check(&mut node, 0);
            assert_eq!(connection.send("GET", "/v1/cluster", &[], b"").json()["level"], level, "{name}");
            let raised = program(&["cluster", "level", "raise", "--data-dir"]).arg(&data).output();
            assert!(raised.as_ref().is_ok_and(|output| output.status.success()), "{raised:?}");
            assert_eq!(connection.send("POST", "/v1/admin/compact", &JSON, b"").status, 200);
            node.kill();

            let mut node = Node::start_with(&data, &RESP);
            let mut connection = fixture.check(&mut node, 0);
            assert_eq!(connection.send("GET", "/v1/cluster", &[], b"").json()["level"], Level::LATEST.0);
            assert_eq!(connection.send("PUT", "/v1/kv/new", &[], b"v").status, 201);
        }
    }
}

#[test]
fn backups_of_every_level_restore() {
    for level in 1..=RELEASED_LEVEL {
        let fixture = Fixture::unpack(level);
        let restored =
            program(&["restore", "backup", "--data-dir", "new"]).current_dir(&fixture.directory).output();
        assert!(restored.as_ref().is_ok_and(|output| output.status.success()), "{restored:?}");
        fixture.check(&mut Node::start_with(&fixture.directory.path().join("new"), &RESP), RESTORE_OFFSET);
    }
}
