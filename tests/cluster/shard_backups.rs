//! Goal: one file backs up all shards. It restores into one cluster or into the same shards, and a restored shard serves
//! nothing before it is readmitted.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Output;

use kvorum::platform::disk::Real;
use kvorum::storage::snapshot;
use serde_json::{Value, json};

use crate::harness::cluster::{Cluster, leader_of, settled};
use crate::harness::http::Response;
use crate::harness::link::Link;
use crate::harness::shards::{self as rig, accepted, column, post, rebalance, try_add};
use crate::harness::{Node, eventually, program};

/// A restore adds this number to every version, and a readmission to the highest revision.
const STEP: u64 = 1 << 32;

/// The number of strings that [`fill`] writes.
const KEYS: usize = 120;

/// A shard of one node.
struct Shard {
    node: Node,
    places: Cluster,
}

impl Shard {
    fn start(settings: &[(&str, &str)]) -> Shard {
        Shard::start_in(places().with_all(settings))
    }

    fn start_in(places: Cluster) -> Shard {
        Shard { node: places.start(0), places }
    }

    /// Restores one shard of a backup on the command line, and starts it at a new address.
    fn restore(file: &Path, id: u8) -> Shard {
        let places = places();
        let said = stdout(&restore(file, &places.path(0), &["--shard", &id.to_string()]));
        assert!(said.contains(&format!("It is shard {id},")) && said.contains("kvorum shard add"), "{said}");
        Shard::start_in(places)
    }

    #[track_caller]
    fn readmit(&self, restored: &Shard, id: u8) {
        let body = json!({ "address": restored.places.peers[0].to_string(), "force": id == 0 });
        let admission = accepted(&post(&self.node, "/v1/shards", &body));
        assert_eq!((&admission["shard"], &admission["readmitted"]), (&json!(id), &json!(true)));
    }
}

fn backup(node: &Node, file: &Path) -> Value {
    serde_json::from_str(&stdout(&node.client(&["backup", text(file), "--force", "--json"]))).expect("JSON")
}

fn places() -> Cluster {
    Cluster::of(1, 1).with("resp.listen", "127.0.0.1:0")
}

fn text(path: &Path) -> &str {
    path.to_str().expect("UTF-8")
}

/// A directory that outlives the shards, and a file in it.
fn backup_file() -> (tempfile::TempDir, PathBuf) {
    let directory = tempfile::tempdir().expect("a directory");
    let file = directory.path().join("whole.snap");
    (directory, file)
}

#[track_caller]
fn stdout(done: &Output) -> String {
    assert!(done.status.success(), "{done:?}");
    String::from_utf8_lossy(&done.stdout).into_owned()
}

fn restore(file: &Path, directory: &Path, further: &[&str]) -> Output {
    program(&["restore", text(file), "--data-dir", text(directory)]).args(further).output().expect("it runs")
}

fn body(response: &Response) -> String {
    String::from_utf8_lossy(&response.body).into_owned()
}

fn value(n: usize, bytes: usize) -> Vec<u8> {
    // Compression must not shrink it.
    let states = std::iter::successors(Some(n as u64 + 1), |state| {
        Some(state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1))
    });
    states.skip(1).take(bytes).map(|state| (state >> 56) as u8).collect()
}

/// Writes strings of this length, and returns their versions.
fn fill(node: &Node, bytes: usize) -> Vec<u64> {
    (0..KEYS).map(|n| version(&node.put(&format!("/v1/kv/k{n}"), &value(n, bytes)))).collect()
}

#[track_caller]
fn version(response: &Response) -> u64 {
    let version = response.header("kvorum-version").and_then(|version| version.parse().ok());
    version.unwrap_or_else(|| panic!("{}: {}", response.status, body(response)))
}

fn now_us() -> u64 {
    std::time::UNIX_EPOCH.elapsed().expect("the clock is set").as_micros() as u64
}

/// Checks the strings of [`fill`] after one restore.
#[track_caller]
fn has_restored(node: &Node, versions: &[u64], bytes: usize) {
    for (n, before) in versions.iter().enumerate() {
        let read = node.get(&format!("/v1/kv/k{n}"));
        assert!((before + STEP..=now_us()).contains(&version(&read)), "k{n}: {}", version(&read));
        assert!(read.body == value(n, bytes), "k{n}");
    }
}

/// Two shards that share the strings of [`fill`], and the versions of those.
fn two_shards(bytes: usize, settings: &[(&str, &str)]) -> ([Shard; 2], Vec<u64>) {
    let places = [(); 2].map(|()| places().with_all(settings));
    let ([low, high], [first, second]) = rig::joined(places);
    let versions = fill(&first, bytes);
    rebalance(&first);
    ([Shard { node: first, places: low }, Shard { node: second, places: high }], versions)
}

/// Goal: the merged cluster has every key once, with its type, deadline and version. It has the accounts and the scripts
/// of all shards, and limits that evict nothing. Each snapshot needs several pieces, and each list several parts.
#[test]
fn all_shards_restore_into_one_cluster() {
    const BYTES: usize = 20_000;
    let ([mut first, second], versions) = two_shards(
        BYTES,
        &[("store.max_keys", "130"), ("store.max_bytes", "8MiB"), ("store.eviction", "lru")],
    );
    let mut link = Link::to_node(&mut first.node);
    let long = "x".repeat(20_000);
    for n in 0..8 {
        link.check(&[
            (&format!("RPUSH list{n} {long} {long} {long} last{n}"), "4"),
            (&format!("HSET hash{n} field {n}"), "1"),
            (&format!("ZADD zset{n} {n} member"), "1"),
            (&format!("XADD stream{n} 1-{n} field value"), &format!("1-{n}")),
            (&format!("SET timed{n} v PXAT 410244480000{n}"), "OK"),
            ("SELECT 3", "OK"),
            (&format!("SADD set{n} {n}"), "1"),
            ("SELECT 0", "OK"),
        ]);
    }
    // Only the shard of its key caches a script.
    let script = |n: usize| format!("redis.call('SET', KEYS[1], 'v') return {n}");
    (0..8).for_each(|n| assert_eq!(link.eval(&script(n), &format!("1 scripted{n}")), n.to_string()));
    let mut plain = Shard::start(&[]);
    let mut naming = Link::to_node(&mut plain.node);
    let names: Vec<_> = (0..8).map(|n| naming.load(&script(n))).collect();
    let ada = json!({ "name": "ada", "password": "correct horse battery" });
    accepted(&post(&first.node, "/v1/auth/register", &ada));

    let (_directory, file) = backup_file();
    let saved =
        program(&["backup", text(&file), "--json", "--data-dir", text(second.node.directory())]).output();
    let saved: Value = serde_json::from_str(&stdout(&saved.expect("it runs"))).expect("JSON");
    assert_eq!((&saved["keys"], column(&saved, "shard")), (&json!(KEYS + 56), vec![0, 1]), "{saved}");
    assert_eq!(column(&saved, "slots").iter().sum::<u64>(), 16_384);
    assert_eq!(saved["bytes"], fs::metadata(&file).expect("a file").len());
    let started_us = now_us();
    drop((first, second, plain));

    let places = places();
    let restored: Value =
        serde_json::from_str(&stdout(&restore(&file, &places.path(0), &["--json"]))).expect("JSON");
    let revision = restored["revision"].as_u64().expect("a revision");
    assert!((started_us..=now_us()).contains(&revision), "{restored}");
    let step = revision - column(&saved, "revision").iter().max().expect("shards");
    assert!(restored["detached_shard"].is_null(), "{restored}");
    let mut merged = Shard::start_in(places);
    let mut link = Link::to_node(&mut merged.node);
    link.check(&[("GET k0", "-NOAUTH")]);
    assert_eq!(link.ask(&["AUTH", "ada", "correct horse battery"]), b"+OK\r\n");
    for (n, name) in names.iter().enumerate() {
        link.check(&[
            (&format!("LRANGE list{n} 0 -1"), &format!("[{long} {long} {long} last{n}]")),
            (&format!("HGETALL hash{n}"), &format!("[field {n}]")),
            (&format!("ZSCORE zset{n} member"), &n.to_string()),
            (&format!("XRANGE stream{n} - +"), &format!("[[1-{n} [field value]]]")),
            (&format!("PEXPIRETIME timed{n}"), &format!("410244480000{n}")),
            (&format!("EVALSHA {name} 1 scripted{n}"), &n.to_string()),
            ("SELECT 3", "OK"),
            (&format!("SMEMBERS set{n}"), &format!("[{n}]")),
            ("SELECT 0", "OK"),
        ]);
    }
    link.check(&[("MSET a 1 b 2", "OK"), ("DBSIZE", &(KEYS + 50).to_string())]);
    let login = post(&merged.node, "/v1/auth/login", &ada);
    let cookie = login.header("set-cookie").and_then(|cookie| cookie.split(';').next()).expect("a session");
    let get = |path: &str| merged.node.send("GET", path, &[("Cookie", cookie)], b"");
    let settings = accepted(&get("/v1/cluster/settings"));
    assert_eq!((&settings["max_keys"], &settings["max_bytes"]), (&json!(260), &json!(16 << 20)));
    for (n, before) in versions.iter().enumerate() {
        let read = get(&format!("/v1/kv/k{n}"));
        assert!(version(&read) == before + step && read.body == value(n, BYTES), "k{n}");
    }
}

/// Goal: a follower of one shard backs up a shard of three nodes that has just lost its leader.
#[test]
fn a_backup_needs_only_a_quorum_of_each_shard() {
    let clusters = [rig::places(3), rig::places(3)];
    let [first, mut second] = clusters.each_ref().map(Cluster::start_all);
    settled(&first[0], 3, 3);
    settled(&second[0], 3, 3);
    let versions = fill(&first[0], 100);
    rig::add(&first[0], &clusters[1]);
    rebalance(&first[0]);
    second.remove(leader_of(&second)).kill();
    let (follower, (_directory, file)) = (&first[(leader_of(&first) + 1) % 3], backup_file());
    eventually("the backup succeeds", || {
        follower.client(&["backup", text(&file)]).status.success().then_some(())
    });
    drop((first, second));

    let places = places();
    stdout(&restore(&file, &places.path(0), &[]));
    has_restored(&Shard::start_in(places).node, &versions, 100);
}

/// Goal: after the loss of all shards, each is restored from the one file, by command or by setting, and readmitted.
#[test]
fn all_shards_restore_into_the_same_number() {
    let (shards, versions) = two_shards(100, &[]);
    let (_directory, file) = backup_file();
    let saved = backup(&shards[0].node, &file);
    drop(shards);

    let first = Shard::restore(&file, 0);
    let second = Shard::start(&[("cluster.restore_from", text(&file)), ("cluster.restore_shard", "1")]);
    first.readmit(&first, 0);
    first.readmit(&second, 1);
    has_restored(&first.node, &versions, 100);
    has_restored(&second.node, &versions, 100);
    let view = rig::shards(&second.node);
    assert_eq!(
        (column(&view, "slots"), column(&view, "keys")),
        (column(&saved, "slots"), column(&saved, "keys"))
    );
    assert_eq!(backup(&second.node, &file)["keys"], KEYS);
}

/// Goal: a merged cluster has the libraries of the backup, and a readmitted shard those that shard 0 has now.
#[test]
fn libraries_restore_with_shard_0() {
    let ([mut first, second], _) = two_shards(1, &[]);
    let mut link = Link::to_node(&mut first.node);
    assert_eq!(link.load_function("f", "return 'saved'"), "f");
    let (_directory, file) = backup_file();
    backup(&first.node, &file);
    assert_eq!(link.load_function("f", "return 'newer'"), "f");
    let mut merged = Shard::start(&[("cluster.restore_from", text(&file))]);
    Link::to_node(&mut merged.node).check(&[("FCALL f 0", "saved")]);

    drop(first);
    let mut first = Shard::restore(&file, 0);
    first.readmit(&first, 0);
    let mut link = Link::to_node(&mut first.node);
    eventually("shard 1 follows shard 0 back", || (link.call("FCALL f 1 {a}") == "saved").then_some(()));

    assert_eq!(link.load_function("f", "return 'newest'"), "f");
    drop(second);
    let mut second = Shard::restore(&file, 1);
    first.readmit(&second, 1);
    Link::to_node(&mut second.node).check(&[("FCALL f 1 {a}", "newest")]);
}

/// Goal: a backup during a move holds each key once. Its shards can be readmitted, and the move goes on afterwards.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_backup_during_a_move_restores_both_ways() {
    const BYTES: usize = 8_000;
    let shards = rig::joined([places(), places()]);
    let [source, target] = &shards.1;
    let versions = fill(source, BYTES);
    rig::rebalance_slowly(source);
    let (_directory, file) = backup_file();
    assert_eq!(backup(target, &file)["keys"], KEYS);
    drop(shards);

    let merged = Shard::start(&[("cluster.restore_from", text(&file))]);
    has_restored(&merged.node, &versions, BYTES);
    let [first, second] = [0, 1].map(|id| Shard::restore(&file, id));
    first.readmit(&first, 0);
    first.readmit(&second, 1);
    assert_eq!(rig::at_rest(&first.node)["failure"], Value::Null);
    has_restored(&second.node, &versions, BYTES);
    let keys = column(&rig::shards(&first.node), "keys");
    assert!(keys[1] > 0 && keys[0] + keys[1] == KEYS as u64, "{keys:?}");
}

/// Goal: a restored shard never serves hash slots that have moved away since its backup, and no version falls.
#[test]
fn a_restored_shard_serves_only_its_present_slots() {
    let ([first, second], _) = two_shards(100, &[]);
    let (_directory, file) = backup_file();
    let saved = backup(&first.node, &file);
    let third = Shard::start(&[]);
    rig::add(&first.node, &third.places);
    rebalance(&first.node);
    let present = rig::shards(&first.node);
    let kept = column(&present, "keys")[1];
    assert!((1..column(&saved, "keys")[1]).contains(&kept), "some keys of shard 1 have moved: {present}");
    let write = |node: &Node, value: &[u8]| -> Vec<_> {
        (0..KEYS).map(|n| version(&node.put(&format!("/v1/kv/k{n}"), value))).collect()
    };
    let highest = write(&first.node, b"newer").into_iter().max().expect("versions");

    let restored = Shard::restore(&file, 1);
    let rejected = try_add(&first.node, &restored.places);
    assert!(
        rejected.status == 409 && body(&rejected).contains("shard 1 is still serving"),
        "{}",
        body(&rejected)
    );
    drop(second);
    for n in 0..KEYS {
        let read = restored.node.get(&format!("/v1/kv/k{n}"));
        assert!(read.status == 503 && body(&read).contains("readmits"), "k{n}: {}", body(&read));
    }
    assert_eq!(restored.node.put("/v1/kv/k0", b"v").status, 503);

    first.readmit(&restored, 1);
    let reads = (0..KEYS).map(|n| (n, restored.node.get(&format!("/v1/kv/k{n}")).body));
    let older: Vec<_> = reads.filter(|(_, read)| read != b"newer").collect();
    assert_eq!(older.len() as u64, kept, "only the keys that it still owns are those of the backup");
    let view = rig::shards(&restored.node);
    assert_eq!(
        (column(&view, "slots"), column(&view, "keys")),
        (column(&present, "slots"), column(&present, "keys"))
    );
    let versions = write(&third.node, b"newest");
    for (n, read) in older {
        assert_eq!(read, value(n, 100), "k{n}");
        assert!(versions[n] > highest + STEP, "k{n}: {} after {highest}", versions[n]);
        assert!(versions[n] < now_us() + 1_000_000, "k{n}: the next restore could not pass {}", versions[n]);
    }
}

/// Goal: shard 0 is not readmitted by an old map unless forced. A shard that missed the readmission learns of it later.
#[test]
fn shard_0_is_readmitted_only_with_the_present_map() {
    let ([first, Shard { node, places }], _) = two_shards(100, &[]);
    let (_directory, file) = backup_file();
    backup(&first.node, &file);
    drop(first);
    node.kill();
    let restored = Shard::restore(&file, 0);
    let rejected = try_add(&restored.node, &restored.places);
    assert!(
        rejected.status == 503 && body(&rejected).contains("shard 1 does not respond"),
        "{}",
        body(&rejected)
    );
    assert_eq!(restored.node.get("/v1/kv/%7Bb%7D").status, 503);

    restored.readmit(&restored, 0);
    let second = Shard::start_in(places);
    eventually("shard 1 reaches the new shard 0", || {
        (second.node.get("/v1/kv/%7Bb%7D").status == 404).then_some(())
    });
}

/// Goal: a shard that is down fails the backup by name, and leaves no snapshot open. Recovered, it asks to be readmitted.
#[test]
fn a_shard_that_is_down_fails_the_backup() {
    let ([first, Shard { node, places }], _) = two_shards(100, &[]);
    node.kill();
    let (_directory, file) = backup_file();
    // More than the two backups that a node holds at a time.
    for _ in 0..3 {
        let failed = first.node.client(&["backup", text(&file)]);
        let said = String::from_utf8_lossy(&failed.stderr);
        assert!(!failed.status.success() && said.contains("shard 1 is not reachable"), "{failed:?}");
        assert!(!file.exists());
    }
    let recovered = program(&["recover", "--yes", "--data-dir", text(&places.path(0))]).output();
    assert!(stdout(&recovered.expect("it runs")).contains("It is shard 1,"));
    let second = Shard::start_in(places);
    first.readmit(&second, 1);
    assert_eq!(backup(&first.node, &file)["keys"], KEYS);
}

/// Goal: a damaged, missing or surplus byte is found, and so is a missing shard. A restore then
/// writes no node.
#[test]
fn a_damaged_backup_is_found() {
    const HEADER_BYTES: usize = 16 + 2 * 33 + 4;
    let ([first, _second], _) = two_shards(10, &[]);
    let (directory, file) = backup_file();
    let whole = first.node.get("/v1/admin/backup").body;
    fs::write(&file, &whole).expect("it can be written");
    let said = stdout(&program(&["snapshot", "verify", text(&file)]).output().expect("it runs"));
    assert!(said.contains(&format!("; {KEYS} keys,")) && said.contains("\n  shard 1: "), "{said}");
    let missing = restore(&file, &directory.path().join("missing"), &["--shard", "2"]);
    assert!(
        String::from_utf8_lossy(&missing.stderr).contains("has no shard 2; its shards: 0, 1"),
        "{missing:?}"
    );

    let damage_at = |bytes: &[u8]| {
        fs::write(&file, bytes).expect("it can be written");
        match snapshot::verify(&Real, &file) {
            Err(snapshot::Error::Corrupt { offset, .. }) => offset as usize,
            other => panic!("{other:?}"),
        }
    };
    let second_at = HEADER_BYTES + u64::from_le_bytes(whole[41..49].try_into().expect("a length")) as usize;
    let flipped = |at: usize| [&whole[..at], &[whole[at] ^ 1], &whole[at + 1..]].concat();
    for at in (0..HEADER_BYTES).chain((HEADER_BYTES..whole.len()).step_by(53)) {
        let start = [second_at, HEADER_BYTES, 0].into_iter().find(|start| *start <= at).expect("0 fits");
        assert!((start..=at).contains(&damage_at(&flipped(at))), "a flip at {at}");
        assert!(damage_at(&whole[..at]) <= at, "a cut at {at}");
    }
    assert_eq!(damage_at(&[&whole[..], b"x"].concat()), whole.len());
    assert_eq!(damage_at(&whole[..second_at]), second_at);

    // Shard 0 alone, under a header with valid checksums.
    let mut alone = [&whole[..10], &[1, 0]].concat();
    alone.extend(crc32c::crc32c(&alone).to_le_bytes());
    alone.extend(
        [&whole[16..49], &crc32c::crc32c(&whole[16..49]).to_le_bytes(), &whole[HEADER_BYTES..second_at]]
            .concat(),
    );
    assert_eq!(damage_at(&alone), 0);

    fs::write(&file, flipped(whole.len() - 100)).expect("it can be written");
    let target = directory.path().join("target");
    assert_eq!(restore(&file, &target, &[]).status.code(), Some(65));
    assert!(!target.join("node.json").exists());
    assert!(
        stdout(&restore(&file, &target, &["--shard", "0"])).contains("It is shard 0,"),
        "its own part is whole"
    );

    fs::write(&file, &whole[second_at..]).expect("it can be written");
    let single = restore(&file, &directory.path().join("single"), &[]);
    assert!(stdout(&single).contains("It is shard 1,"), "the parts are plain snapshots");
}
