//! Nodes that follow a file with cluster settings, and the admin's password.

use std::fs;
use std::path::PathBuf;

use serde_json::{Value, json};
use sha1::{Digest, Sha1};

use crate::harness::cluster::{Cluster, await_ready, keys, settled};
use crate::harness::wait_for_value;
use crate::harness::{Node, eventually, program, shards};

const FIRST: &str = "the first password";
const SECOND: &str = "the second password";
const BY_HAND: &str = "a password by hand";

/// Places whose nodes have files of their own, as pods do.
pub(crate) struct Followers(pub(crate) Cluster);

impl Followers {
    fn file(&self, n: usize, name: &str) -> PathBuf {
        self.0.directory_of(&format!("{name}-{n}"))
    }

    pub(crate) fn write(&self, n: usize, name: &str, text: &str) {
        let temporary = self.file(n, "next");
        fs::write(&temporary, text).expect("a file");
        fs::rename(temporary, self.file(n, name)).expect("a new name");
    }

    pub(crate) fn variables(&self, n: usize) -> Vec<(&'static str, String)> {
        let path = |name| self.file(n, name).display().to_string();
        let mut variables = vec![("KVORUM_SETTINGS_FILE", path("settings"))];
        if self.file(n, "password").exists() {
            variables.push(("KVORUM_AUTH__ADMIN_PASSWORD_FILE", path("password")));
            variables.push(("KVORUM_FOLLOW_ADMIN_PASSWORD", "true".to_owned()));
        }
        variables
    }

    /// A ready node has made its first attempt.
    fn start<const N: usize>(&self, places: [usize; N]) -> [Node; N] {
        let starting = places.map(|n| self.0.try_begin_with(n, &self.variables(n)));
        let nodes = starting.map(|node| node.join().expect("no panic").expect("it starts"));
        nodes.iter().for_each(await_ready);
        nodes
    }
}

fn with_settings(count: usize, text: &str) -> Followers {
    let places = Followers(Cluster::of(count, count));
    (0..count).for_each(|n| places.write(n, "settings", text));
    places
}

/// Runs a command through the socket, which needs no login.
pub(crate) fn admin(node: &Node, arguments: &[&str]) -> std::process::Output {
    let directory = node.directory().display().to_string();
    crate::harness::program(&[arguments, &["--data-dir", &directory]].concat()).output().expect("it runs")
}

fn run(node: &Node, arguments: &[&str]) -> String {
    let done = admin(node, arguments);
    assert!(done.status.success(), "{done:?}");
    String::from_utf8(done.stdout).expect("text")
}

pub(crate) fn setting(node: &Node, name: &str) -> Value {
    node.get("/v1/cluster/settings").json()[name].clone()
}

pub(crate) fn fill(node: &Node, count: usize) {
    for key in 0..count {
        assert_eq!(node.put(&format!("/v1/kv/k{key}"), b"kept").status, 201);
    }
}

/// Waits until the status, the metric and the check all show this reason.
pub(crate) fn await_unapplied(node: &Node, reason: &str) {
    eventually(reason, || run(node, &["cluster", "status"]).contains(reason).then_some(()));
    assert_eq!(node.metric("kvorum_settings_unapplied"), 1.0);
    let check = admin(node, &["cluster", "settings", "--check"]);
    assert_eq!(check.status.code(), Some(3));
    assert!(String::from_utf8_lossy(&check.stderr).contains(reason), "{check:?}");
}

fn await_applied(node: &Node) {
    node.wait_for_gauge("kvorum_settings_unapplied", 0.0);
    eventually("the check", || {
        admin(node, &["cluster", "settings", "--check"]).status.success().then_some(())
    });
}

fn logs_in(node: &Node, password: &str) -> bool {
    let login = json!({ "name": "admin", "password": password });
    shards::post(node, "/v1/auth/login", &login).status == 200
}

#[test]
fn a_member_applies_only_what_has_changed_in_its_file() {
    let places = with_settings(3, "max_keys = 100\nmax_bytes = '64MiB'\neviction = 'lru'");
    let [first, second, third] = places.start([0, 1, 2]);
    assert_eq!((setting(&first, "max_keys"), setting(&first, "max_bytes")), (json!(100), json!(64 << 20)));
    settled(&first, 3, 3);
    await_applied(&first);
    run(&first, &["cluster", "settings", "--max-bytes=96MiB"]);
    places.write(1, "settings", "max_keys = 200\nmax_bytes = '64MiB'");
    wait_for_value("the new limit", json!(200), || setting(&first, "max_keys"));
    // The third member still has the old file.
    second.terminate();
    third.terminate();
    let [second, _third] = places.start([1, 2]);
    assert_eq!((setting(&second, "max_keys"), setting(&second, "max_bytes")), (json!(200), json!(96 << 20)));
    run(&second, &["cluster", "settings", "--check", "--max-keys=200", "--eviction=allkeys-lru"]);
    let check = admin(&second, &["cluster", "settings", "--check", "--max-keys=1"]);
    assert!(String::from_utf8_lossy(&check.stderr).contains("has max_keys 200, not 1"), "{check:?}");
    assert_eq!(setting(&second, "max_keys"), 200);
}

/// Goal: a start costs no key, also when it is repeated. A change beside a running node is an upgrade, and evicts.
#[test]
fn a_reinstall_keeps_the_keys() {
    let places = with_settings(1, "keep_keys = true\neviction = 'noeviction'\nmax_keys = 0");
    let [mut node] = places.start([0]);
    fill(&node, 5);
    for (eviction, max_keys) in [("lru", 0), ("lru", 2), ("lru", 2)] {
        node.terminate();
        places.write(
            0,
            "settings",
            &format!("keep_keys = true\neviction = '{eviction}'\nmax_keys = {max_keys}"),
        );
        [node] = places.start([0]);
        await_unapplied(&node, "the cluster has the policy noeviction");
        assert_eq!((setting(&node, "eviction"), keys(&node).len()), (json!("noeviction"), 5));
    }
    places.write(0, "settings", "eviction = 'lru'\nmax_keys = 4");
    wait_for_value("the allowed eviction", 4, || keys(&node).len());
    await_applied(&node);
    places.write(0, "settings", "keep_keys = true\neviction = 'lru'\nmax_keys = 3");
    wait_for_value("the eviction of an upgrade", 3, || keys(&node).len());
    node.terminate();
    places.write(0, "settings", "keep_keys = true\neviction = 'lru'\nmax_keys = 1");
    let [node] = places.start([0]);
    await_unapplied(&node, "a max_keys of 1 would evict keys");
    assert_eq!(keys(&node).len(), 3);
}

#[test]
fn a_restored_cluster_keeps_its_limits_until_the_file_changes() {
    let old = with_settings(1, "max_keys = 10\neviction = 'lru'");
    let [node] = old.start([0]);
    fill(&node, 5);
    let backup = old.0.directory_of("backup").display().to_string();
    run(&node, &["backup", &backup]);
    let places = Followers(Cluster::of(1, 1).with("cluster.restore_from", &backup));
    places.write(0, "settings", "keep_keys = true\nmax_keys = 2");
    for _ in 0..2 {
        let [node] = places.start([0]);
        await_unapplied(&node, "keeps its settings until the settings file changes");
        assert_eq!((setting(&node, "max_keys"), keys(&node).len()), (json!(10), 5));
    }
    let [node] = places.start([0]);
    places.write(0, "settings", "# The next upgrade.\nmax_keys = 2");
    wait_for_value("the limit of the file", 2, || keys(&node).len());
}

#[test]
fn a_lower_limit_waits_for_further_shards() {
    let places = Followers(shards::places(1));
    places.write(0, "settings", "max_keys = 0\neviction = 'lru'");
    let [node] = places.start([0]);
    fill(&node, 200);
    places.write(0, "settings", "max_keys = 150\nshards = 2");
    await_unapplied(&node, "it waits for the rebalance to 2 shards");
    let further = shards::places(1);
    let _second = further.start_all();
    shards::add(&node, &further);
    shards::rebalance(&node);
    wait_for_value("the limit", json!(150), || setting(&node, "max_keys"));
    assert!((0..200).all(|key| node.get(&format!("/v1/kv/k{key}")).status == 200));
}

/// Goal: a first start with an invalid file creates no cluster, also when it is repeated, and goes on once the file is valid.
#[test]
fn a_first_start_waits_for_a_valid_file() {
    const WAITING: &str = "this node does not start until cluster.settings_file is valid";
    let places = with_settings(1, "max_keys = 'many'");
    let begin = || {
        let mut command = crate::harness::program(&[]);
        command.envs(places.variables(0));
        Node::begin(command, &places.0.path(0))
    };
    begin().wait_for(WAITING);
    let mut node = begin();
    assert!(node.wait_for(WAITING)["error"].as_str().unwrap().contains("max_keys"));
    assert_eq!([node.get("/readyz").status, node.put("/v1/kv/k", b"v").status], [503, 503]);
    places.write(0, "settings", "max_keys = 7");
    await_ready(&node);
    assert_eq!(setting(&node, "max_keys"), 7);
}

/// Goal: a setting that leaves the file gets its earlier value, also after a restart and a second change. It stays if it has
/// no earlier value, or if an admin has changed it. A paused file takes nothing back.
#[test]
fn a_revert_reverts() {
    let places = with_settings(1, "eviction = 'lru'\nmax_bytes = '64MiB'");
    let [node] = places.start([0]);
    run(&node, &["cluster", "settings", "--redeliver-prefixes=queue:"]);
    let values = |node: &Node| {
        json!(
            ["max_value_bytes", "redeliver_pops", "redeliver_prefixes", "eviction"]
                .map(|name| setting(node, name))
        )
    };
    let before = values(&node);
    for bytes in [1 << 20, 2 << 20] {
        places.write(
            0,
            "settings",
            &format!("max_value_bytes = {bytes}\nmax_keys = 7\nredeliver_pops = true"),
        );
        wait_for_value("the change", json!([bytes, true, "", "lru"]), || values(&node));
    }
    run(&node, &["cluster", "settings", "--max-keys=9"]);
    node.terminate();
    places.write(0, "settings", "paused = true");
    let [node] = places.start([0]);
    assert_eq!(values(&node)[0], 2 << 20);
    places.write(0, "settings", "");
    wait_for_value("the earlier values", before, || values(&node));
    assert_eq!([setting(&node, "max_keys"), setting(&node, "max_bytes")], [9, 64 << 20]);
}

/// Goal: the test of a deployment passes on the setting of an admin, and names a file that is late or that fails.
#[test]
fn the_test_of_a_deployment_gives_its_reasons() {
    const FILE: &str = "max_keys = 5";
    let places = with_settings(1, FILE);
    places.write(0, "password", FIRST);
    let [node] = places.start([0]);
    let test = |file: &str| {
        let (url, password) = (node.url(), places.file(0, "password").display().to_string());
        let shard = format!("{}={url}", hex::encode(Sha1::digest(file)));
        let urls = ["--url", &url, "--write-at", &url, "--read-at", &url, "--shard", &shard];
        let mut test =
            program(&["lifecycle", "test", "test:1", "--wait-s=0", "--max-keys=5", "--name=admin"]);
        test.args(urls).args(["--role=editor", "--write=test:", "--password-file", &password]);
        let done = test.env("XDG_CONFIG_HOME", places.file(0, "home")).output().expect("it runs");
        (done.status.success(), String::from_utf8([done.stdout, done.stderr].concat()).expect("text"))
    };
    let says = |file, expected: (bool, &str)| {
        let (passes, text) = test(file);
        assert!(passes == expected.0 && text.contains(expected.1), "{text}");
    };
    run(&node, &["cluster", "settings", "--max-keys=9"]);
    says(FILE, (true, "note: the cluster has max_keys 9, not 5"));
    says("max_keys = 6", (false, "have not received"));
    places.write(0, "settings", "max_kyes = 5");
    eventually("the reason", || run(&node, &["cluster", "status"]).contains("max_kyes").then_some(()));
    says("max_kyes = 5", (false, "unknown key `max_kyes`"));
}

/// Goal: with a settings file, `store.*` only seeds.
#[test]
fn a_changed_store_value_does_not_pass_the_file() {
    let places = with_settings(1, "keep_keys = true");
    for max_keys in ["5", "2"] {
        let mut variables = places.variables(0);
        variables.push(("KVORUM_STORE__MAX_KEYS", max_keys.to_owned()));
        let node = places.0.try_begin_with(0, &variables).join().unwrap().unwrap();
        await_ready(&node);
        assert_eq!(setting(&node, "max_keys"), 5);
    }
}

/// Goal: a bad file is reported once, and leaves the node ready.
#[test]
fn a_setting_that_cannot_apply_is_reported() {
    let places = with_settings(1, "max_keys = 7");
    let [mut node] = places.start([0]);
    for (text, reason) in
        [("max_key = 1", "unknown key `max_key`"), ("max_bytes = 'much'", "expected a size")]
    {
        places.write(0, "settings", text);
        await_unapplied(&node, reason);
    }
    assert_eq!(node.get("/readyz").status, 200);
    places.write(0, "settings", "[store]\nmax_keys = 8");
    await_applied(&node);
    assert_eq!(setting(&node, "max_keys"), 8);
    node.wait_for("this node has applied the files that it follows");
    assert_eq!(node.said().matches("has not applied a file").count(), 2);
}

#[test]
fn the_admin_gets_a_changed_password() {
    let places = with_settings(3, "");
    (0..3).for_each(|n| places.write(n, "password", FIRST));
    let [first, second, third] = places.start([0, 1, 2]);
    places.write(1, "password", SECOND);
    let mut second = second;
    second.wait_for("the admin has the new password of auth.admin_password_file");
    assert!(logs_in(&first, SECOND) && !logs_in(&first, FIRST));
    // The file of one member is old, and that of the other has not changed since it was applied.
    places.write(0, "by-hand", BY_HAND);
    run(
        &first,
        &["user", "passwd", "admin", "--password-file", &places.file(0, "by-hand").display().to_string()],
    );
    second.terminate();
    third.terminate();
    let [second, third] = places.start([1, 2]);
    assert!(logs_in(&second, BY_HAND));
    third.terminate();
    places.write(2, "password", "changed during a stop");
    let [third] = places.start([2]);
    assert!(logs_in(&third, "changed during a stop"));
    places.write(2, "password", "short");
    eventually("the report", || {
        run(&first, &["cluster", "status"]).contains("not applied: the admin's").then_some(())
    });
    assert!(logs_in(&third, "changed during a stop"));
}

/// Goal: the first file that a node follows is no change, and a later one creates no user.
#[test]
fn a_password_by_hand_survives_the_first_file() {
    let places = with_settings(1, "");
    let node = places.0.start(0);
    places.write(0, "by-hand", BY_HAND);
    let file = places.file(0, "by-hand").display().to_string();
    for name in ["admin", "other"] {
        run(&node, &["user", "add", name, "--role", "admin", "--password-file", &file]);
    }
    node.terminate();
    places.write(0, "password", FIRST);
    let [mut node] = places.start([0]);
    assert!(logs_in(&node, BY_HAND));
    run(&node, &["user", "rm", "admin"]);
    places.write(0, "password", SECOND);
    node.wait_for("auth.admin_password_file has changed, but the cluster has no admin of this name");
    assert!(!run(&node, &["user", "list"]).lines().any(|line| line.starts_with("admin")));
    assert_eq!(cluster_warning(&node), Value::Null);
}

fn cluster_warning(node: &Node) -> Value {
    let status: Value = serde_json::from_str(&run(node, &["cluster", "status", "--json"])).expect("JSON");
    status["members"][0]["warning"].clone()
}
