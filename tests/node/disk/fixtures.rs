//! Data directories and backups of earlier releases open whole. The scripts in `tests/fixtures` made them.

use std::collections::BTreeSet;
use std::net::UdpSocket;
use std::path::{Path, PathBuf};
use std::process::Command;

use base64::prelude::{BASE64_STANDARD, Engine};
use kvorum::model::Level;
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::harness::cluster::{await_ready, cluster};
use crate::harness::fixture::{Fixture, read_json};
use crate::harness::http::Connection;
use crate::harness::link::Link;
use crate::harness::ports::reserve;
use crate::harness::series::series;
use crate::harness::shards::{HIGH, LOW, at_rest, post};
use crate::harness::tmpfs::Tmpfs;
use crate::harness::{Node, eventually, program, wait_for_value};
use crate::redis_server::server::Server;

/// Each archive, and its feature level.
const ARCHIVES: [(&str, u16); 14] = [
    ("level-1", 1),
    ("level-2", 2),
    ("level-3", 3),
    ("level-4", 4),
    ("level-4-097e722", 4),
    ("level-5-fbadf58", 5),
    ("level-6-0.3.0", 6),
    ("level-6-b1642af", 6),
    ("level-7-0.4.0", 7),
    ("level-7-75ef1ffc", 7),
    ("level-8-0.5.0", 8),
    ("level-8-71785147", 8),
    ("level-9-0.6.0", 9),
    ("level-10-0.7.0", 10),
];

/// The archives that also have two shards.
const SHARDED_ARCHIVES: [&str; 10] = [
    "level-4-097e722",
    "level-5-fbadf58",
    "level-6-0.3.0",
    "level-6-b1642af",
    "level-7-0.4.0",
    "level-7-75ef1ffc",
    "level-8-0.5.0",
    "level-8-71785147",
    "level-9-0.6.0",
    "level-10-0.7.0",
];

/// The archives that also have volumes of `redis-server` and a line of backups.
const DEPLOYED_ARCHIVES: [&str; 7] = [
    "level-6-b1642af",
    "level-7-0.4.0",
    "level-7-75ef1ffc",
    "level-8-0.5.0",
    "level-8-71785147",
    "level-9-0.6.0",
    "level-10-0.7.0",
];

const JSON: [(&str, &str); 1] = [("Content-Type", "application/json")];

/// A part of the log line of the raise.
const NO_WAY_BACK: &str = "version 0.6 and earlier can no longer open it";

const RESP: [(&str, &str); 1] = [("resp.listen", "127.0.0.1:0")];

impl Fixture {
    /// Checks users, settings and keys. The first write needs the floor. Returns a connection that is logged in.
    fn check(&self, node: &mut Node, version_offset: u64) -> Connection {
        let mut link = Link::to_node(node);
        if let Some(user) = self.expected["users"].get(0) {
            assert_eq!(link.ask(&["AUTH", text(&user["name"]), text(&user["token"])]), b"+OK\r\n");
        }
        write_long_key(&mut link, "");
        if self.expected["commands"].is_array() {
            check_replies(&mut link, &self.expected);
        }
        let mut connection = node.connect();
        for user in self.expected["users"].as_array().expect("a list") {
            let login = json!({ "name": user["name"], "password": user["password"] }).to_string();
            assert_eq!(node.send("POST", "/v1/auth/login", &JSON, login.as_bytes()).status, 200);
            connection.log_in(user["token"].as_str().expect("a token"));
            assert_eq!(connection.send("GET", "/v1/auth/me", &[], b"").status, 200);
        }
        self.check_keys(&mut connection, version_offset);
        let mut get = |path: &str| connection.send("GET", path, &[], b"");
        assert_eq!(get("/v1/stats").json()["store"]["max_keys"], 5000);
        let eviction = self.expected["eviction"].as_str().unwrap_or("lru");
        assert_eq!(get("/v1/cluster/settings").json()["eviction"], eviction);
        if let Some(classes) = self.expected["classes"].as_object() {
            let view = get("/v1/eviction").json();
            assert_eq!(view["rules"], self.expected["rules"]);
            for (name, class) in classes {
                assert_eq!(view["classes"][name]["keys"], class["keys"], "{name}");
            }
        }
        connection
    }

    fn check_keys(&self, connection: &mut Connection, version_offset: u64) {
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
        assert_eq!(get("/v1/cluster").json()["level"], served_level(&self.expected));
    }

    /// Checks why and by whom the recorded keys were removed. In `stopped`, the log no longer has these removals.
    fn check_removals(&self, connection: &mut Connection) {
        for removal in self.expected["removals"].as_array().into_iter().flatten() {
            let problem = connection.send("GET", text(&removal["path"]), &[], b"").json();
            assert_eq!(problem["gone"]["reason"], removal["reason"], "{problem}");
            assert_eq!(problem["gone"]["by"], removal["by"], "{problem}");
        }
    }
}

/// Older data is raised to the floor. Only the archives above the floor name their level.
fn served_level(expected: &Value) -> u64 {
    expected["level"].as_u64().unwrap_or(0).max(Level::FLOOR.0.into())
}

/// Writes and removes a hash whose key no level below 9 can store.
fn write_long_key(link: &mut Link, tag: &str) {
    let key = format!("{tag:k<5000}");
    link.check(&[(&format!("HSET {key} f v"), "1"), (&format!("DEL {key}"), "1")]);
}

fn newest_first<T, const N: usize>(archives: [T; N]) -> impl Iterator<Item = T> {
    series(archives.into_iter().rev())
}

fn text(value: &Value) -> &str {
    value.as_str().expect("a text")
}

/// Sends the recorded commands, and expects the recorded replies.
fn check_replies(link: &mut Link, expected: &Value) {
    let ask = |command| link.ask(&text(command).split(' ').collect::<Vec<_>>());
    let replies: Vec<u8> = expected["commands"].as_array().expect("a list").iter().flat_map(ask).collect();
    // A user with key prefixes had no command of `@admin`, though those releases did not show that.
    let rules =
        |commands: &str| format!("${}\r\n{commands}\r\n$4\r\nkeys\r\n$11\r\n~one ~app:*", commands.len());
    let recorded = text(&expected["replies"]).replace(&rules("+@all"), &rules("+@all -@admin"));
    assert!(replies == recorded.as_bytes(), "the collections differ");
}

/// Reserves the recorded addresses, by which the nodes know each other.
fn reserve_peers<const N: usize>(expected: &Value) -> ([&str; N], [UdpSocket; N]) {
    let peers = std::array::from_fn(|n| text(&expected["peers"][n]));
    (peers, peers.map(|peer| eventually(peer, || reserve(peer.parse().expect("an address")))))
}

fn start_shard(data: &Path, peer: &str) -> Node {
    Node::start_with(data, &[RESP[0], ("peer.listen", peer), ("cluster.seeds", peer)])
}

/// Goal: a directory opens whole and serves at the floor or above without a command. Only the start that raises it warns that
/// older versions can no longer open it.
#[test]
fn data_directories_of_every_level_open_and_upgrade() {
    assert!((1..=Level::FLOOR.0).all(|level| ARCHIVES.iter().any(|archive| archive.1 == level)));
    for (archive, level) in series(ARCHIVES) {
        let fixture = Fixture::unpack(archive);
        for name in ["killed", "stopped"] {
            let data = fixture.directory.path().join(name);
            let cluster = read_json(&data.join("node.json"))["cluster"].take();
            for is_first in [true, false] {
                let raises = is_first && level < Level::FLOOR.0;
                let mut node = Node::start_with(&data, &RESP);
                let mut connection = fixture.check(&mut node, 0);
                if is_first {
                    fixture.check_removals(&mut connection);
                }
                assert_eq!(connection.send("GET", "/v1/cluster", &[], b"").json()["cluster"], cluster);
                assert_eq!(connection.send("POST", "/v1/admin/compact", &JSON, b"").status, 200);
                node.signal(Signal::KILL);
                let log = node.ended().said;
                assert_eq!(log.contains(NO_WAY_BACK), raises, "{archive}/{name}: {log}");
            }
        }
    }
}

/// Goal: the raise needs no free space, so the keys of a full disk can still be read.
#[test]
fn an_old_directory_serves_reads_on_a_full_disk() {
    for archive in series(["level-4", "level-7-0.4.0"]) {
        let fixture = Fixture::unpack(archive);
        let Some(disk) = Tmpfs::mount(&fixture.directory.path().join("disk"), 32 << 20) else { return };
        let copied = Command::new("cp")
            .arg("-a")
            .arg(fixture.directory.path().join("killed"))
            .arg(disk.path())
            .status();
        assert!(copied.expect("cp runs").success());
        disk.fill();
        let node = Node::start(&disk.path().join("killed"));
        let mut connection = node.connect();
        connection.log_in(text(&fixture.expected["users"][0]["token"]));
        fixture.check_keys(&mut connection, 0);
    }
}

/// Goal: a store from before accounts gets its admin at its first start.
#[test]
fn the_admin_password_takes_effect_with_the_raise() {
    let fixture = Fixture::unpack("level-2");
    let file = fixture.directory.path().join("password");
    std::fs::write(&file, "correct horse").expect("a file");
    let settings = [("auth.enabled", "true"), ("auth.admin_password_file", file.to_str().expect("text"))];
    let node = Node::start_with(&fixture.directory.path().join("killed"), &settings);
    await_ready(&node);
    node.get("/v1/kv").problem(401, "unauthenticated");
    let login = json!({ "name": "admin", "password": "correct horse" });
    assert_eq!(post(&node, "/v1/auth/login", &login).status, 200);
}

#[test]
fn backups_of_every_level_restore() {
    for (archive, _) in newest_first(ARCHIVES) {
        let fixture = Fixture::unpack(archive);
        let revision = |arguments: &[&str]| {
            let output =
                program(arguments).arg("--json").current_dir(&fixture.directory).output().expect("it runs");
            assert!(output.status.success(), "{output:?}");
            serde_json::from_slice::<Value>(&output.stdout).expect("JSON")["revision"]
                .as_u64()
                .expect("a revision")
        };
        let offset = revision(&["restore", "backup", "--data-dir", "new"])
            - revision(&["snapshot", "verify", "backup"]);
        assert!(offset > 1 << 32, "{archive}: {offset}");
        fixture.check(&mut Node::start_with(&fixture.directory.path().join("new"), &RESP), offset);
    }
}

/// Goal: two shards open with their hash slots and keys. Each raises its level, and they can still move keys.
#[test]
fn shards_of_a_release_open_and_upgrade() {
    for archive in newest_first(SHARDED_ARCHIVES) {
        let fixture = Fixture::unpack(archive);
        let directory = fixture.directory.path().join("shards");
        let expected = read_json(&directory.join("expected.json"));
        let (peers, _locks) = reserve_peers::<2>(&expected);
        for state in ["killed", "stopped"] {
            let start = |n: usize| start_shard(&directory.join(state).join(n.to_string()), peers[n]);
            let mut nodes = [0, 1].map(start);
            check_shards(&mut nodes, &expected);
            for node in nodes {
                assert_eq!(node.send("POST", "/v1/admin/compact", &JSON, b"").status, 200);
                node.kill();
            }

            let mut nodes = [0, 1].map(start);
            check_shards(&mut nodes, &expected);
            // A key that moves keeps its remaining TTL, so its deadline shifts by the time in transit.
            let commands = expected["commands"].as_array().expect("a list").iter().map(text);
            let commands: Vec<_> = commands.filter(|command| !command.contains("PEXPIRETIME")).collect();
            let before = Link::to_node(&mut nodes[0]).calls(&commands);
            let removed = nodes[0].client(&["shard", "remove", "1", "--yes"]);
            assert!(removed.status.success(), "{removed:?}");
            let [mut first, second] = nodes;
            second.kill();
            assert!(Link::to_node(&mut first).calls(&commands) == before, "the moved keys differ");
        }
    }
}

fn check_shards(nodes: &mut [Node; 2], expected: &Value) {
    for node in nodes {
        for field in ["slots", "keys"] {
            wait_for_value(field, expected[field].clone(), || {
                let all = node.get("/v1/shards").json();
                json!([all["shards"][0][field], all["shards"][1][field]])
            });
        }
        check_shard_keys(node, expected);
    }
}

/// Checks the recorded keys at a node of two even shards, and the level at which they serve.
fn check_shard_keys(node: &mut Node, expected: &Value) {
    let mut link = Link::to_node(node);
    [LOW, HIGH].into_iter().for_each(|tag| write_long_key(&mut link, tag));
    check_replies(&mut link, expected);
    assert_eq!(cluster(node)["level"], served_level(expected));
}

/// Goal: any quorum of three directories serves all data at the floor, and the third member follows by the log or by a
/// snapshot. Member 2 lacks the later writes, and only member 0 has a snapshot.
#[test]
fn three_members_of_every_level_open_and_so_do_two() {
    for level in series(1..=9) {
        for (late, compacts) in [(None, false), (Some(0), false), (Some(1), true), (Some(2), true)] {
            let (fixture, folder) = Fixture::cluster("members-fad60e6c", &format!("level-{level}"));
            let (peers, _locks) = reserve_peers::<3>(&fixture.expected);
            let seeds = peers.join(",");
            let start = |n: usize| {
                let settings = [RESP[0], ("peer.listen", peers[n]), ("cluster.seeds", &seeds)];
                let more = [("cluster.state_hash_every", "1"), ("wal.keep_bytes", "0")];
                Node::start_with(&folder.join(n.to_string()), &[&settings[..], &more].concat())
            };
            let check = |node: &mut Node| {
                await_ready(node);
                fixture.check(node, 0)
            };
            let mut nodes: Vec<Node> = std::thread::scope(|scope| {
                let first = (0..3).filter(|n| Some(*n) != late);
                let starting = Vec::from_iter(first.map(|n| scope.spawn(move || start(n))));
                starting.into_iter().map(|node| node.join().expect("it starts")).collect()
            });
            let mut connections = Vec::from_iter(nodes.iter_mut().map(check));
            for connection in connections.iter_mut().filter(|_| compacts) {
                assert_eq!(connection.send("POST", "/v1/admin/compact", &JSON, b"").status, 200);
            }
            let mut late = late.map(start);
            connections.extend(late.as_mut().map(check));
            check_one_state(&mut connections, &fixture.expected["cluster"]);
        }
    }
}

/// Waits until the members of this cluster have hashed the same entry, and compares the hashes.
fn check_one_state(members: &mut [Connection], cluster: &Value) {
    let views = eventually("all have hashed the same entry", || {
        let views = Vec::from_iter(
            members.iter_mut().map(|member| member.send("GET", "/v1/cluster", &[], b"").json()),
        );
        let last = &views[0]["applied_index"];
        views.iter().all(|view| view["state_hash"]["index"] == *last).then_some(views)
    });
    for view in &views {
        assert_eq!((&view["cluster"], &view["state_hash"]), (cluster, &views[0]["state_hash"]));
        assert_eq!(view["state_hash_mismatches"], 0);
    }
}

/// Goal: two shards that were killed in the middle of a move finish it, and both serve all keys.
#[test]
fn half_done_moves_finish() {
    for name in series(["frozen-4", "committed-5", "copying-8", "frozen-9", "committed-9"]) {
        let (fixture, folder) = Fixture::cluster("moves-fad60e6c", name);
        let (peers, _locks) = reserve_peers::<2>(&fixture.expected);
        let mut nodes = [0, 1].map(|n| start_shard(&folder.join(n.to_string()), peers[n]));
        nodes.iter().for_each(await_ready);
        // Each shard has the same keys under another tag.
        wait_for_value("both shards have half of the keys", true, || {
            let shards = &at_rest(&nodes[0])["shards"];
            shards[1]["keys"].as_u64() > Some(0) && shards[0]["keys"] == shards[1]["keys"]
        });
        nodes.iter_mut().for_each(|node| check_shard_keys(node, &fixture.expected));
    }
}

/// Goal: a cluster that never named a policy has evicted under `lru`. It opens with the keys that were left, and keeps
/// that policy.
#[test]
fn caches_without_a_named_policy_open() {
    let fixture = Fixture::unpack("rules-fad60e6c");
    for (name, expected) in fixture.expected.as_object().expect("the clusters") {
        let mut node = Node::start_with(&fixture.directory.path().join(name).join("0"), &RESP);
        check_replies(&mut Link::to_node(&mut node), expected);
        assert_eq!(node.get("/v1/stats").json()["evictions"], expected["evictions"], "{name}");
        assert_eq!(node.get("/v1/cluster/settings").json()["eviction"], "lru", "{name}");
    }
}

/// Goal: a volume in which Kvorum has replaced Redis opens with its later writes, although the files of Redis are older.
#[test]
fn volumes_of_redis_server_open() {
    for archive in newest_first(DEPLOYED_ARCHIVES) {
        let fixture = Fixture::unpack(archive);
        let directory = fixture.directory.path().join("redis");
        let volumes = read_json(&directory.join("expected.json"));
        for name in ["rdb", "aof"] {
            let (volume, expected) = (directory.join(name), &volumes[name]);
            let mut flags = vec!["--dir", volume.to_str().expect("text")];
            flags.extend(expected["flags"].as_array().expect("a list").iter().map(text));
            let mut server = Server::new();
            for _ in ["the first start", "after a kill"] {
                let mut link = server.start(&flags);
                link.check(&[("LRANGE jobs 0 -1", "[waiting]")]);
                check_replies(&mut link, expected);
            }
        }
    }
}

/// Goal: the owner of a line of backups continues it, and so does a cluster that starts from the line.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn lines_of_backups_continue() {
    for (archive, data) in
        newest_first(DEPLOYED_ARCHIVES).flat_map(|archive| [(archive, "owner"), (archive, "new")])
    {
        let fixture = Fixture::unpack(archive);
        let directory = fixture.directory.path().join("line");
        let backups = directory.join("backups");
        let (before, recorded) = (read_json(&backups.join("owner.json")), files_in(&backups));
        let url = format!("file://{}", backups.display());
        let settings =
            [RESP[0], ("backup.url", &url), ("backup.interval_s", "1"), ("cluster.restore_from", &url)];
        let mut node = Node::start_with(&directory.join(data), &settings);
        let mut link = Link::to_node(&mut node);
        check_replies(&mut link, &read_json(&directory.join("expected.json")));

        link.check(&[("SET new 1", "OK")]);
        let after = eventually("another backup", || {
            let owner = read_json(&backups.join("owner.json"));
            Some(owner).filter(|owner| owner["saved"]["name"].as_str() > before["saved"]["name"].as_str())
        });
        assert_eq!(after["line"], before["line"], "{data}");
        assert_eq!(after["cluster"] == before["cluster"], data == "owner");
        assert!(files_in(&backups).is_superset(&recorded), "{data}");
    }
}

fn files_in(directory: &Path) -> BTreeSet<PathBuf> {
    std::fs::read_dir(directory).expect("a directory").map(|entry| entry.expect("an entry").path()).collect()
}
