//! A mixed cluster of the last release and this version.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::process::Command;

use kvorum::model::Level;
use serde_json::json;

use super::engine::blocking::{blocked, shares};
use super::followed::{Followers, setting};
use super::load::{Load, nothing_is_lost};
use super::shards::rig::{self, HIGH, LOW};
use crate::harness::cluster::{
    Cluster, await_ready, cluster, id, leader_of, one_history, raise_level, serves, settled,
};
use crate::harness::link::Link;
use crate::harness::{Node, PATIENCE, PROGRAM, eventually};

/// The lower level at which the last release serves.
pub(super) const BELOW_FLOOR: Level = Level(Level::FLOOR.0 - 1);

const RELEASED_LEVELS: [u16; 2] = [Level::FLOOR.0, BELOW_FLOOR.0];

fn transfer(nodes: &[Node], next: usize) {
    eventually("it leads", || {
        nodes[next].client(&["cluster", "transfer", &id(&nodes[next]).to_string()]);
        (leader_of(nodes) == next).then_some(())
    });
}

pub(super) fn released() -> String {
    std::env::var("KVORUM_RELEASED_BIN").expect("the path of the released program")
}

/// Starts node `n` with this program and further settings. It may not be ready yet.
fn start_as(places: &Cluster, n: usize, program: &str, settings: &[(&str, &str)]) -> Node {
    let starting = places.try_begin_as(Command::new(program), places.path(n), places.peers[n], settings);
    starting.join().expect("no panic").expect("it starts")
}

/// Raises the cluster of a node of the last release to the floor.
fn raise_to_floor(node: &Node) {
    eventually("the level is raised", || {
        node.client(&["cluster", "level", "raise", &Level::FLOOR.to_string()]);
        (cluster(node)["level"] == Level::FLOOR.0).then_some(())
    });
}

/// Starts three nodes, each with its program and further settings.
fn start_three(places: &Cluster, nodes: [(&str, &[(&str, &str)]); 3]) -> Vec<Node> {
    let begin =
        |n: usize| places.try_begin_as(Command::new(nodes[n].0), places.path(n), places.peers[n], nodes[n].1);
    [0, 1, 2].map(begin).map(|node| node.join().expect("no panic").expect("it starts")).into()
}

/// Three nodes of this release that support no level above this one.
fn start_held(places: &Cluster, release: &str, level: u16) -> Vec<Node> {
    let nodes = start_three(places, [(release, &[("cluster.max_level", &level.to_string())]); 3]);
    nodes.iter().for_each(await_ready);
    settled(&nodes[0], 3, 3);
    nodes
}

/// Three nodes of this release whose cluster has not raised this level.
fn start_released(places: &Cluster, release: &str, level: u16) -> Vec<Node> {
    drop(start_held(places, release, level));
    let nodes = start_three(places, [(release, &[]); 3]);
    nodes.iter().for_each(await_ready);
    settled(&nodes[0], 3, 3);
    assert_eq!(cluster(&nodes[0])["level"], level);
    nodes
}

/// Goal: at either level, a rolling upgrade and a rollback lose no write.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn a_cluster_of_the_last_release_upgrades_and_rolls_back() {
    for level in RELEASED_LEVELS {
        let places = hashing_places();
        roll_under_load(&places, &released(), start_released(&places, &released(), level));
    }
}

/// Goal: whichever version leads, the transactions of a pipeline stay atomic, and the workers of all nodes get their jobs.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn both_versions_share_pipelines_and_queues() {
    let (release, level) = (released(), Level::FLOOR.to_string());
    let places = Cluster::of(3, 3).with("resp.listen", "127.0.0.1:0").with("cluster.max_level", &level);
    let mut nodes = start_three(&places, [(&release, &[]), (PROGRAM, &[]), (PROGRAM, &[])]);
    nodes.iter().for_each(await_ready);
    Link::to_node(&mut nodes[0]).check(&[("CONFIG SET maxmemory-policy noeviction maxmemory 4mb", "OK")]);
    for (leader, redelivers) in [(0, "no"), (1, "no"), (0, "yes"), (1, "yes")] {
        settled(&nodes[leader], 3, 3);
        Link::to_node(&mut nodes[0]).check(&[(&format!("CONFIG SET redeliver-pops {redelivers}"), "OK")]);
        let mut waiters = Vec::from_iter(nodes.iter_mut().map(|node| blocked(node, "BLPOP old 0")));
        transfer(&nodes, leader);
        for node in &mut nodes {
            let pipeline = "SET n 0;MULTI;INCR n;SETRANGE big 6000000 x;EXEC;MULTI;INCR n;EXEC;RPUSH old job";
            let replies = Link::to_node(node).calls(&Vec::from_iter(pipeline.split(';')));
            assert!(replies[4].starts_with("-EXECABORT") && replies[7] == "[1]", "{replies:?}");
        }
        waiters.iter_mut().for_each(|waiter| assert_eq!(waiter.text(), "[old job]"));
        let counts = shares(&mut nodes, &[0, 0, 1, 2, 2], ("BRPOP q 0", "LPUSH q job"), 50);
        assert_eq!(counts.iter().sum::<usize>(), 50, "{counts:?}");
    }
}

fn hashing_places() -> Cluster {
    Cluster::of(3, 3).with("cluster.state_hash_every", "1").with("wal.keep_bytes", "0")
}

/// Upgrades each node, rolls each back, and upgrades each again. At each step every node leads once, and the restarted node
/// catches up from a snapshot. The raise then ends the way back, unless the release supports the new level.
fn roll_under_load(places: &Cluster, release: &str, mut nodes: Vec<Node>) {
    let before = cluster(&nodes[2]);
    let level = before["level"].as_u64().expect("a level").max(Level::FLOOR.0.into());
    let begin = |program: &str, n: usize| {
        places.try_begin_as(Command::new(program), places.path(n), places.peers[n], &[])
    };
    let load = Load::on(&[&nodes[1], &nodes[2]]);
    for program in [PROGRAM, release, PROGRAM] {
        for n in 0..3 {
            let stopping = nodes.remove(n);
            load.turn_to(&[&nodes[0], &nodes[1]]);
            assert_eq!(stopping.terminate().status, Some(0));
            load.goes_on(50);
            for node in &nodes {
                assert!(node.client(&["compact"]).status.success());
            }
            nodes.insert(n, begin(program, n).join().expect("no panic").expect("it starts"));
            await_ready(&nodes[n]);
            assert_eq!(cluster(&nodes[n])["level"], level);
            for (next, node) in nodes.iter().enumerate() {
                settled(node, 3, 3);
                transfer(&nodes, next);
                load.goes_on(20);
                serves(&nodes, "mixed");
            }
        }
    }
    raise_level(&nodes[0]);
    load.goes_on(20);
    let results = load.stop();
    serves(&nodes, "raised");
    assert_eq!(nodes.remove(2).terminate().status, Some(0));
    let rolled_back = begin(release, 2).join().expect("no panic");
    if before["max_level"] == Level::LATEST.0 {
        nodes.push(rolled_back.expect("it starts"));
    } else {
        assert_eq!(rolled_back.map_or_else(|ended| ended, Node::ended).status, Some(77));
        nodes.push(places.start(2));
    }
    await_ready(&nodes[2]);
    nodes.iter().for_each(|node| nothing_is_lost(node, &results));
    one_history(&nodes);
}

/// Goal: both versions apply each change of the settings file, and neither undoes an admin's command at its start.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn an_upgrade_and_a_rollback_apply_only_changed_settings() {
    let release = &*released();
    let places = Followers(Cluster::of(1, 1).with("cluster.max_level", &Level::FLOOR.to_string()));
    let steps = [(PROGRAM, 7, 7), (release, 7, 9), (PROGRAM, 7, 9), (release, 8, 8), (PROGRAM, 6, 6)];
    for (program, in_file, expected) in steps {
        places.write(0, "settings", &format!("max_keys = {in_file}"));
        let node = follow(&places, program);
        assert_eq!(setting(&node, "max_keys"), expected, "{program} with {in_file} in the file");
        assert!(node.client(&["cluster", "settings", "--max-keys=9"]).status.success());
        assert_eq!(node.terminate().status, Some(0));
    }
}

/// Goal: a file without a policy keeps that of an admin in both versions. A policy that comes with the upgrade applies.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn an_upgrade_and_a_rollback_keep_the_policy() {
    let (places, release) = (Followers(Cluster::of(1, 1)), &*released());
    places.write(0, "settings", "max_keys = 7");
    assert!(follow(&places, release).client(&["cluster", "settings", "--eviction=lfu"]).status.success());
    for program in [PROGRAM, release] {
        assert_eq!(setting(&follow(&places, program), "eviction"), "lfu", "{program}");
    }
    places.write(0, "settings", "max_keys = 7\neviction = 'lru'");
    let node = follow(&places, PROGRAM);
    assert_eq!(setting(&node, "eviction"), "lru");
    assert!(node.client(&["cluster", "settings", "--eviction=lfu"]).status.success());
    assert_eq!(node.terminate().status, Some(0));
    assert_eq!(setting(&follow(&places, release), "eviction"), "lfu");
}

/// Starts a single node that follows its settings file.
fn follow(places: &Followers, program: &str) -> Node {
    let mut command = Command::new(program);
    command.envs(places.variables(0));
    let starting = places.0.try_begin_as(command, places.0.path(0), places.0.peers[0], &[]);
    let node = starting.join().expect("no panic").expect("it starts");
    await_ready(&node);
    node
}

/// Goal: a node of either version lists and kills a client of the other.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn clients_of_either_version_are_within_reach() {
    let places = Cluster::of(2, 2).with("resp.listen", "127.0.0.1:0");
    let old = places.try_begin_as(Command::new(released()), places.path(0), places.peers[0], &[]);
    let mut nodes =
        [places.try_begin(1, &[]), old].map(|node| node.join().expect("no panic").expect("it starts"));
    nodes.iter().for_each(await_ready);
    for pair in [[0, 1], [1, 0]] {
        let [mut admin, mut worker] = pair.map(|n| Link::to_node(&mut nodes[n]));
        let id = worker.number("CLIENT ID");
        worker.check(&[("CLIENT SETNAME worker", "OK")]);
        assert!(admin.call(&format!("CLIENT LIST ID {id}")).contains(" name=worker "));
        admin.check(&[(&format!("CLIENT KILL ID {id}"), "1")]);
        assert_eq!(worker.rest(), b"");
    }
}

/// Goal: commands that depend on values work on every node under every leader of a mixed cluster, and after the
/// level is raised.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn redis_commands_work_throughout_an_upgrade() {
    for level in RELEASED_LEVELS {
        upgrade_under_commands(&released(), level);
    }
}

fn upgrade_under_commands(release: &str, level: u16) {
    let places = Cluster::of(3, 3).with("cluster.state_hash_every", "1").with("resp.listen", "127.0.0.1:0");
    let mut nodes = start_released(&places, release, level);
    let mut edits = 0;
    for upgraded in 0..3 {
        assert_eq!(nodes.remove(upgraded).terminate().status, Some(0));
        nodes.insert(upgraded, places.start(upgraded));
        await_ready(&nodes[upgraded]);
        // Node 2 is the last one of the release.
        for leader in [2, 0] {
            settled(&nodes[upgraded], 3, 3);
            transfer(&nodes, leader);
            for node in &mut nodes {
                edits += 1;
                edit_strings(&mut Link::to_node(node), edits);
                edit_collections(&mut Link::to_node(node), LOW, edits);
            }
        }
    }
    raise_level(&nodes[1]);
    for node in &mut nodes {
        edits += 1;
        edit_strings(&mut Link::to_node(node), edits);
        edit_collections(&mut Link::to_node(node), LOW, edits);
    }
    one_history(&nodes);
}

/// Goal: two shards serve all keys on every node while they are upgraded, rolled back and raised one after the other.
/// Keys move from this version to the release, and back.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn two_shards_of_the_last_release_upgrade_one_after_the_other() {
    for level in RELEASED_LEVELS {
        upgrade_two_shards(&released(), level);
    }
}

fn upgrade_two_shards(release: &str, level: u16) {
    let mut shards = Shards::start(release, level);
    rig::add(&shards.nodes[0][0], &shards.places[1]);
    rig::rebalance(&shards.nodes[0][0]);
    shards.serve();

    shards.roll(0, PROGRAM);
    // Keys move only between shards of one level.
    raise_to_floor(&shards.nodes[1][0]);
    rig::remove(&shards.nodes[0][0], 1);
    rig::add(&shards.nodes[0][0], &shards.places[1]);
    let keys = rig::column(&rig::rebalance(&shards.nodes[0][0]), "keys");
    assert!(keys.iter().all(|count| *count > 0), "{keys:?}");
    shards.serve();

    shards.roll(1, PROGRAM);
    shards.roll(0, release);
    shards.roll(0, PROGRAM);
    // Each shard has its own level.
    raise_level(&shards.nodes[1][0]);
    shards.serve();
    raise_level(&shards.nodes[0][0]);
    shards.serve();
    for node in shards.nodes.iter().flatten() {
        assert_eq!(cluster(node)["state_hash_mismatches"], 0);
    }
}

/// Goal: at any level, a move outlasts the upgrade of both its shards and the rollback of one, and loses no key.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn a_move_outlasts_an_upgrade_and_a_rollback() {
    const KEYS: usize = 4_000;
    let release = &*released();
    // Each case has a level, and the shard that is upgraded first.
    for (level, first) in [(Level::FLOOR.0, 0), (BELOW_FLOOR.0, 0), (BELOW_FLOOR.0, 1)] {
        let mut shards = Shards::start(release, level);
        rig::fill(&mut Link::to_node(&mut shards.nodes[0][0]), KEYS, 1_000);
        rig::add(&shards.nodes[0][0], &shards.places[1]);
        rig::rebalance_slowly(&shards.nodes[0][0]);
        shards.roll(first, PROGRAM);
        let all = rig::shards(&shards.nodes[0][0]);
        assert!(all["moves"] != json!([]), "level {level}: {all}");
        shards.roll(1 - first, PROGRAM);
        shards.roll(first, release);
        let all = rig::at_rest(&shards.nodes[0][0]);
        assert!(all["failure"].is_null() && rig::column(&all, "keys")[1] > 1_000, "level {level}: {all}");
        shards.serve();
        for node in shards.nodes.iter_mut().flatten() {
            let values =
                Link::to_node(node).calls(&Vec::from_iter((0..KEYS).map(|n| format!("GET key:{n}"))));
            assert!(
                values.iter().enumerate().all(|(n, value)| *value == format!("{n:01000}")),
                "level {level}"
            );
            assert_eq!(cluster(node)["state_hash_mismatches"], 0);
        }
    }
}

/// Two shards of three nodes.
struct Shards {
    nodes: [Vec<Node>; 2],
    places: [Cluster; 2],
    /// How often the collections have been edited.
    edits: usize,
}

impl Shards {
    /// Starts them with this release, at this level.
    fn start(release: &str, level: u16) -> Shards {
        let places = [rig::places(3), rig::places(3)];
        let nodes = places.each_ref().map(|places| start_released(places, release, level));
        Shards { nodes, places, edits: 0 }
    }

    /// Restarts each node of a shard with this program. The node then leads while all nodes serve.
    fn roll(&mut self, shard: usize, program: &str) {
        for n in 0..3 {
            let (places, nodes) = (&self.places[shard], &mut self.nodes[shard]);
            assert_eq!(nodes.remove(n).terminate().status, Some(0));
            nodes.insert(n, start_as(places, n, program, &[]));
            await_ready(&nodes[n]);
            settled(&nodes[n], 3, 3);
            transfer(nodes, n);
            self.serve();
        }
    }

    /// Every node edits keys of both shards. A push and a message reach the clients of the other shard.
    fn serve(&mut self) {
        for node in self.nodes.iter_mut().flatten() {
            self.edits += 1;
            let mut link = Link::to_node(node);
            edit_collections(&mut link, LOW, self.edits);
            edit_collections(&mut link, HIGH, self.edits);
            link.check(&[(&format!("MGET {LOW}count {HIGH}count"), &format!("[{0} {0}]", self.edits))]);
        }
        for (shard, tag) in [(0, HIGH), (1, LOW)] {
            let [mut waiter, mut observer] = [(); 2].map(|()| Link::to_node(&mut self.nodes[shard][0]));
            let mut producer = Link::to_node(&mut self.nodes[1 - shard][1]);
            waiter.begin(&[format!("BLPOP {tag}jobs 0")]);
            observer.wait_for_blocked(1);
            producer.check(&[(&format!("RPUSH {tag}jobs job"), "1")]);
            assert_eq!(waiter.text(), format!("[{tag}jobs job]"));
            delivers_a_message(&mut producer, &mut self.nodes[shard][0]);
        }
    }
}

/// Subscribes again if the node closes the connection. It does so when a restart in another shard made it miss events.
fn delivers_a_message(publisher: &mut Link, node: &mut Node) {
    eventually("the message arrives", || {
        let mut subscriber = TcpStream::connect(node.redis_address()).expect("the node listens");
        subscriber.set_read_timeout(Some(PATIENCE)).expect("a socket");
        subscriber.write_all(b"SUBSCRIBE news\r\n").expect("the node reads");
        let mut lines = BufReader::new(subscriber).lines().map_while(Result::ok);
        lines.find(|line| line == ":1")?;
        publisher.number("PUBLISH news text");
        lines.find(|line| line == "text")
    });
}

/// Runs a plain write, rounds, a script and a transaction on the keys with this tag, for the `count`th time.
fn edit_collections(link: &mut Link, tag: &str, count: usize) {
    let count = count.to_string();
    link.check(&[
        (&format!("INCR {tag}count"), &count),
        (&format!("RPUSH {tag}list x"), &count),
        (&format!("XADD {tag}stream {count}-1 f v"), &format!("{count}-1")),
        (&format!("EVAL return(redis.call('HINCRBY',KEYS[1],'f',1)) 1 {tag}hash"), &count),
    ]);
    let (add, length) = (format!("ZINCRBY {tag}zset 1 m"), format!("XLEN {tag}stream"));
    assert_eq!(link.calls(&["MULTI", &add, &length, "EXEC"])[3], format!("[{count} {count}]"));
}

/// Extends a string and raises a number, for the `count`th time.
fn edit_strings(link: &mut Link, count: usize) {
    let (count, text) = (count.to_string(), "x".repeat(count));
    link.check(&[("APPEND text x", &count), ("INCRBYFLOAT number 1", &count), ("RENAME text renamed", "OK")]);
    let replies = link.calls(&["WATCH renamed", "MULTI", "RENAME renamed text", "GET text", "EXEC"]);
    assert_eq!(replies[4], format!("[OK {text}]"));
}

#[path = "upgrade_floor.rs"]
mod floor;
#[path = "upgrade_secrets.rs"]
mod secrets;
