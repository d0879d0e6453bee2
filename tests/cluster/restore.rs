//! Goal: a backup in the configuration of new nodes becomes one cluster of all of them, but only if they
//! would otherwise create an empty one.

use std::fs;
use std::path::PathBuf;

use crate::harness::cluster::{Cluster, cluster, leader_of, serves, settled};
use crate::harness::{Node, eventually, program};

/// A restore adds at least this number to every version.
const REVISIONS: u64 = 1 << 32;

/// A backup of 100 keys.
fn backup(places: &Cluster) -> PathBuf {
    let source = Node::start(&places.directory_of("source"));
    for n in 0..100 {
        assert_eq!(source.put(&format!("/v1/kv/k{n}"), format!("v{n}").as_bytes()).status, 201);
    }
    let file = places.directory_of("the.backup");
    let done = source.client(&["backup", &file.display().to_string()]);
    assert!(done.status.success(), "{done:?}");
    file
}

fn has_it_all(node: &Node) {
    eventually("the content is there", || (node.get("/v1/kv/k99").status == 200).then_some(()));
    for n in 0..100 {
        let read = node.get(&format!("/v1/kv/k{n}"));
        assert_eq!(read.body, format!("v{n}").as_bytes(), "k{n}");
        let version = read.header("kvorum-version").and_then(|version| version.parse::<u64>().ok());
        assert!(version > Some(REVISIONS), "no version of the old cluster matches: {version:?}");
    }
}

/// Checks that these nodes are the voters of one working cluster with the contents of the backup.
fn are_the_restored(nodes: &[Node]) {
    settled(&nodes[0], nodes.len(), nodes.len());
    let id = cluster(&nodes[0])["cluster"].clone();
    for node in nodes {
        assert_eq!(cluster(node)["cluster"], id, "one cluster");
        has_it_all(node);
    }
    serves(nodes, "new");
}

/// The place whose node creates the cluster: the first of the seeds by name.
fn creator(places: &Cluster) -> usize {
    (0..places.peers.len()).min_by_key(|n| places.peers[*n].to_string()).expect("there are places")
}

#[test]
fn three_seeds_begin_with_a_backup_and_only_the_creator_needs_it() {
    let places = Cluster::of(4, 3);
    let file = backup(&places);
    let first = (0..3).min_by_key(|n| places.peers[*n].to_string()).expect("there are seeds");
    let named = |n: usize| match n == first {
        true => file.display().to_string(),
        false => "/nowhere/to/be.found".to_owned(),
    };
    let start = |n: usize| places.try_begin(n, &[("cluster.restore_from", &named(n))]);
    let starting = [0, 1, 2].map(start);
    let mut nodes: Vec<_> =
        starting.into_iter().map(|node| node.join().expect("no panic").expect("it starts")).collect();
    are_the_restored(&nodes);
    let id = cluster(&nodes[0])["cluster"].clone();
    // An existing cluster keeps its content: no node restores the backup again.
    assert_eq!(nodes[0].send("DELETE", "/v1/kv/k0", &[], b"").status, 204);
    nodes.drain(..).for_each(Node::kill);
    let starting = [0, 1, 2].map(start);
    nodes = starting.into_iter().map(|node| node.join().expect("no panic").expect("it starts")).collect();
    settled(&nodes[0], 3, 3);
    nodes.push(start(3).join().expect("no panic").expect("a node that is no seed joins"));
    settled(&nodes[0], 3, 4);
    nodes.remove(first).kill();
    std::fs::remove_dir_all(places.path(first)).expect("it can be emptied");
    nodes.push(start(first).join().expect("no panic").expect("the emptied creator joins"));
    for node in &nodes {
        assert_eq!(cluster(node)["cluster"], id);
        // A new member may have much to catch up with.
        eventually("it reads", || (node.get("/v1/kv/k0").status != 503).then_some(()));
        assert_eq!(node.get("/v1/kv/k0").status, 404, "a removed key does not come back");
        assert_eq!(node.get("/v1/kv/k1").body, b"v1");
    }
}

/// Goal: starts that are killed on the way change nothing, whichever node it is.
#[test]
fn killed_starts_come_to_the_same_end() {
    let places = Cluster::of(3, 3);
    let file = backup(&places).display().to_string();
    let first = creator(&places);
    let setting = [("cluster.restore_from", file.as_str())];
    let others: Vec<_> = (0..3).filter(|n| *n != first).map(|n| places.try_begin(n, &setting)).collect();
    for millis in [100, 250, 300, 350, 400, 450] {
        let seeds: Vec<_> = places.peers.iter().map(ToString::to_string).collect();
        let mut child = crate::harness::program(&[
            "serve",
            "--listen",
            "127.0.0.1:0",
            "--set",
            "ops.listen=",
            "--set",
            "resp.listen=",
        ])
        .arg("--data-dir")
        .arg(places.path(first))
        .args(["--set", &format!("peer.listen={}", places.peers[first])])
        .args(["--set", &format!("cluster.seeds={}", seeds.join(","))])
        .args(["--set", &format!("cluster.restore_from={file}")])
        .args(["--set", "wal.segment_bytes=1MiB"])
        .stderr(std::process::Stdio::null())
        .spawn()
        .expect("the program runs");
        std::thread::park_timeout(std::time::Duration::from_millis(millis));
        child.kill().expect("it can be killed");
        child.wait().expect("it ends");
    }
    let mut nodes = vec![places.try_begin(first, &setting).join().expect("no panic").expect("it starts")];
    nodes.extend(others.into_iter().map(|node| node.join().expect("no panic").expect("it starts")));
    are_the_restored(&nodes);
}

/// Goal: an operator can turn the last remaining node into a new cluster, after a warning, and the others
/// join it as new members.
#[test]
fn one_node_that_is_left_becomes_a_cluster_that_others_join() {
    let places = Cluster::of(3, 3);
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let old = cluster(&nodes[0])["cluster"].clone();
    for n in 0..50 {
        assert_eq!(nodes[n % 3].put(&format!("/v1/kv/k{n}"), b"v").status, 201);
    }
    let before = nodes[0].get("/v1/kv/k7").header("etag").map(str::to_owned);
    let left = (leader_of(&nodes) + 1) % 3;
    let survivor = nodes.remove(left);
    // The quorum of the last write may not have included this node.
    eventually("it has all of it", || {
        (survivor.get("/v1/kv/k49?consistency=stale").status == 200).then_some(())
    });
    nodes.drain(..).for_each(crate::harness::Node::kill);
    survivor.get("/v1/kv/k7").problem(503, "no-leader");
    survivor.terminate();
    let path = places.path(left).display().to_string();
    let asked = program(&["recover", "--data-dir", &path]).output().expect("it runs");
    assert_eq!(asked.status.code(), Some(2), "it asks first: {asked:?}");
    let done = program(&["recover", "--data-dir", &path, "--yes"]).output().expect("it runs");
    assert!(done.status.success(), "{done:?}");
    let survivor = places.start(left);
    assert_ne!(cluster(&survivor)["cluster"], old, "nobody of the old cluster passes for one of the new");
    for n in 0..50 {
        assert_eq!(survivor.get(&format!("/v1/kv/k{n}")).status, 200, "k{n} was on this node too");
    }
    assert_ne!(survivor.get("/v1/kv/k7").header("etag").map(str::to_owned), before, "no old version matches");
    let aside = fs::read_dir(places.path(left)).expect("a directory");
    let names: Vec<_> =
        aside.map(|entry| entry.expect("an entry").file_name().into_string().unwrap()).collect();
    assert!(names.iter().any(|name| name.starts_with("lost-")), "nothing is deleted: {names:?}");
    let mut nodes = vec![survivor];
    for n in (0..3).filter(|n| *n != left) {
        fs::remove_dir_all(places.path(n)).expect("it can be emptied");
        nodes.push(places.start(n));
    }
    settled(&nodes[0], 3, 3);
    serves(&nodes, "after");
}

/// Goal: a node that may lack acknowledged writes saves its state only with `--local`, and `--at` warns that its log ends.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_node_without_a_leader_saves_nothing_unasked() {
    let places = Cluster::of(2, 1);
    let leader = places.start(0);
    let learner = places.try_begin(1, &[("cluster.role", "learner")]).join().unwrap().unwrap();
    settled(&leader, 1, 2);
    assert_eq!(leader.put("/v1/kv/k", b"v").status, 201);
    eventually("it has the key", || (learner.get("/v1/kv/k").status == 200).then_some(()));
    leader.kill();
    let file = places.directory_of("saved");
    let run = |line: &str| {
        let mut command = program(&line.split(' ').collect::<Vec<_>>());
        let output = command.arg(&file).arg("--data-dir").arg(places.path(1)).output().unwrap();
        assert_eq!(std::fs::remove_file(&file).is_ok(), output.status.success(), "{line}");
        (String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
    };
    for tool in ["backup", "export"] {
        let (saved, error) = run(tool);
        assert!(saved.is_empty() && error.contains("--local"), "{saved}{error}");
        assert!(run(&format!("{tool} --local --json")).0.contains(r#""keys":1"#));
    }
    assert!(run("backup --at 0s").1.contains("warning: this node's log ends at 2"));
}

/// Flips a bit in the newest snapshot of a data directory.
fn corrupt_snapshot(data: &std::path::Path) {
    let files = fs::read_dir(data.join("snapshots")).unwrap().map(|file| file.unwrap().path());
    let newest = files.max().unwrap();
    let mut bytes = fs::read(&newest).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    fs::write(newest, bytes).unwrap();
}

/// Goal: `compact` drops no log behind a corrupt snapshot, and `recover` skips no entries that only such a snapshot has.
#[test]
fn no_tool_relies_on_a_corrupt_snapshot() {
    let directory = tempfile::tempdir().unwrap();
    let data = directory.path();
    let node = Node::start(data);
    assert_eq!(node.put("/v1/kv/a", b"v").status, 201);
    assert_eq!(node.send("POST", "/v1/admin/snapshot", &[], b"").status, 200);
    corrupt_snapshot(data);
    eventually("it compacts", || node.client(&["compact"]).status.success().then_some(()));
    node.kill();
    let node = Node::start(data);
    assert_eq!(node.get("/v1/kv/a").body, b"v");

    assert_eq!(node.put("/v1/kv/b", b"v").status, 201);
    assert!(node.client(&["compact"]).status.success());
    assert_eq!(node.put("/v1/kv/c", b"v").status, 201);
    node.kill();
    corrupt_snapshot(data);
    let recovered = program(&["recover", "--yes", "--data-dir"]).arg(data).output().unwrap();
    assert_eq!(recovered.status.code(), Some(65), "{recovered:?}");
}

/// Goal: the rotation spares the new backup, although another one has a later time.
#[test]
fn the_new_backup_is_kept() {
    let [data, backups] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    fs::write(backups.path().join("kvorum-29990101T000000Z.backup"), "").unwrap();
    let saved = Node::start(data.path()).client(&["backup", backups.path().to_str().unwrap(), "--keep", "1"]);
    assert!(saved.status.success(), "{saved:?}");
    assert_eq!(fs::read_dir(&backups).unwrap().count(), 2);
}

/// Goal: a typo in the prefix ends the start. Only the cluster's own prefix, and a further shard, may have no backup yet.
#[test]
fn a_prefix_without_a_backup_ends_the_start() {
    let prefixes = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let [url, other] = prefixes.each_ref().map(|prefix| format!("file://{}", prefix.path().display()));
    let places = Cluster::of(1, 1).with("cluster.restore_from", &url);
    for further in [("backup.url", ""), ("backup.url", &other), ("cluster.restore_shard", "0")] {
        let ended = places.try_begin(0, &[further]).join().unwrap().map(drop).expect_err("it starts empty");
        assert!(
            ended.status == Some(74) && ended.said.contains("Correct `cluster.restore_from`"),
            "{ended:?}"
        );
        assert!(!places.path(0).join("node.json").exists());
    }
    for further in [("cluster.restore_shard", "1"), ("backup.url", &format!("{url}/"))] {
        let places = Cluster::of(1, 1).with("cluster.restore_from", &url);
        let mut node = places.try_begin(0, &[further]).join().unwrap().expect("it starts");
        assert!(node.said().contains("the cluster starts empty"), "{further:?}");
    }
}
