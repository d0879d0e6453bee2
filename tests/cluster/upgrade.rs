//! A mixed cluster of the last release and this version.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::process::Command;

use kvorum::model::Level;

use super::followed::{Followers, setting};
use super::load::{Load, nothing_is_lost};
use super::shards::rig::{self, HIGH, LOW};
use crate::harness::cluster::{Cluster, await_ready, cluster, id, leader_of, one_history, serves, settled};
use crate::harness::link::Link;
use crate::harness::{Node, PATIENCE, PROGRAM, eventually};

fn transfer(nodes: &[Node], next: usize) {
    eventually("it leads", || {
        nodes[next].client(&["cluster", "transfer", &id(&nodes[next]).to_string()]);
        (leader_of(nodes) == next).then_some(())
    });
}

/// Goal: a rolling upgrade and a rollback lose no write. At each step every node leads once, and the restarted
/// node catches up from a snapshot.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn a_cluster_of_the_last_release_upgrades_and_rolls_back() {
    let released = std::env::var("KVORUM_RELEASED_BIN").expect("the path of the released program");
    let places = Cluster::of(3, 3).with("cluster.state_hash_every", "16").with("wal.keep_bytes", "0");
    let begin = |program: &str, n: usize| {
        places.try_begin_as(Command::new(program), places.path(n), places.peers[n], &[])
    };
    let starting = [0, 1, 2].map(|n| begin(&released, n));
    let mut nodes = Vec::from(starting.map(|node| node.join().expect("no panic").expect("it starts")));
    settled(&nodes[0], 3, 3);
    let load = Load::on(&[&nodes[1], &nodes[2]]);
    for program in [PROGRAM, &released] {
        for n in 0..3 {
            let stopping = nodes.remove(n);
            load.turn_to(&[&nodes[0], &nodes[1]]);
            assert_eq!(stopping.terminate().status, Some(0));
            load.goes_on(50);
            for node in &nodes {
                assert!(node.client(&["compact"]).status.success());
            }
            nodes.insert(n, begin(program, n).join().expect("no panic").expect("it starts"));
            for (next, node) in nodes.iter().enumerate() {
                settled(node, 3, 3);
                transfer(&nodes, next);
                load.goes_on(20);
                serves(&nodes, "mixed");
            }
        }
    }
    let results = load.stop();
    nodes.iter().for_each(|node| nothing_is_lost(node, &results));
    one_history(&nodes);
}

/// Goal: both versions apply each change of the settings file, and neither undoes an admin's command at its start.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn an_upgrade_and_a_rollback_apply_only_changed_settings() {
    let released = std::env::var("KVORUM_RELEASED_BIN").expect("the path of the released program");
    let places = Followers(Cluster::of(1, 1));
    let steps = [(PROGRAM, 7, 7), (&released, 7, 9), (PROGRAM, 7, 9), (&released, 8, 8), (PROGRAM, 6, 6)];
    for (program, in_file, expected) in steps {
        places.write(0, "settings", &format!("max_keys = {in_file}"));
        let mut command = Command::new(program);
        command.envs(places.variables(0));
        let starting = places.0.try_begin_as(command, places.0.path(0), places.0.peers[0], &[]);
        let node = starting.join().expect("no panic").expect("it starts");
        await_ready(&node);
        assert_eq!(setting(&node, "max_keys"), expected, "{program} with {in_file} in the file");
        assert!(node.client(&["cluster", "settings", "--max-keys=9"]).status.success());
        assert_eq!(node.terminate().status, Some(0));
    }
}

/// Goal: a node of either version lists and kills a client of the other.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn clients_of_either_version_are_within_reach() {
    let released = std::env::var("KVORUM_RELEASED_BIN").expect("the path of the released program");
    let places = Cluster::of(2, 2).with("resp.listen", "127.0.0.1:0");
    let old = places.try_begin_as(Command::new(released), places.path(0), places.peers[0], &[]);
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
    // A cluster of the release may not have raised its level yet.
    for level in [4, 5, 6, 7, 8, 9] {
        upgrade_under_commands(level);
    }
}

fn upgrade_under_commands(level: u16) {
    let released = std::env::var("KVORUM_RELEASED_BIN").expect("the path of the released program");
    let places = Cluster::of(3, 3).with("cluster.state_hash_every", "1").with("resp.listen", "127.0.0.1:0");
    let max_level = level.to_string();
    let settings = [("cluster.max_level", max_level.as_str())];
    let starting = [0, 1, 2]
        .map(|n| places.try_begin_as(Command::new(&released), places.path(n), places.peers[n], &settings));
    let mut nodes = Vec::from(starting.map(|node| node.join().expect("no panic").expect("it starts")));
    settled(&nodes[0], 3, 3);
    let mut edits = 0;
    for upgraded in 0..3 {
        assert_eq!(nodes.remove(upgraded).terminate().status, Some(0));
        nodes.insert(upgraded, places.start(upgraded));
        // Node 2 is the last one of the release.
        for leader in [2, 0] {
            settled(&nodes[upgraded], 3, 3);
            transfer(&nodes, leader);
            for node in &mut nodes {
                edits += 1;
                edit_strings(&mut Link::to_node(node), edits);
                edit_collections(&mut Link::to_node(node), LOW, edits);
            }
            // A command of a higher level fails by itself.
            let replies =
                Link::to_node(&mut nodes[0]).calls(&["HSET h f 1", "HEXPIRE h 9 FIELDS 1 f", "DEL h"]);
            let expected = if level < 5 { "feature level 5" } else { "[1]" };
            assert!(replies[0] == "1" && replies[1].contains(expected) && replies[2] == "1", "{replies:?}");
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
    let released = std::env::var("KVORUM_RELEASED_BIN").expect("the path of the released program");
    let mut shards = Shards::start(&released);
    rig::add(&shards.nodes[0][0], &shards.places[1]);
    rig::rebalance(&shards.nodes[0][0]);
    shards.serve();

    shards.roll(0, PROGRAM);
    rig::remove(&shards.nodes[0][0], 1);
    rig::add(&shards.nodes[0][0], &shards.places[1]);
    let keys = rig::column(&rig::rebalance(&shards.nodes[0][0]), "keys");
    assert!(keys.iter().all(|count| *count > 0), "{keys:?}");
    shards.serve();

    shards.roll(1, PROGRAM);
    shards.roll(0, &released);
    // Each shard has its own level, so a raised shard may meet one that still runs the release.
    raise_level(&shards.nodes[1][0]);
    shards.serve();
    shards.roll(0, PROGRAM);
    raise_level(&shards.nodes[0][0]);
    shards.serve();
    for node in shards.nodes.iter().flatten() {
        assert_eq!(cluster(node)["state_hash_mismatches"], 0);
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
    fn start(program: &str) -> Shards {
        let places = [rig::places(3), rig::places(3)];
        let nodes = places.each_ref().map(|places| {
            let begin = |n| places.try_begin_as(Command::new(program), places.path(n), places.peers[n], &[]);
            let nodes = [0, 1, 2].map(begin).map(|node| node.join().expect("no panic").expect("it starts"));
            settled(&nodes[0], 3, 3);
            Vec::from(nodes)
        });
        Shards { nodes, places, edits: 0 }
    }

    /// Restarts each node of a shard with this program. The node then leads while all nodes serve.
    fn roll(&mut self, shard: usize, program: &str) {
        for n in 0..3 {
            let (places, nodes) = (&self.places[shard], &mut self.nodes[shard]);
            assert_eq!(nodes.remove(n).terminate().status, Some(0));
            let starting = places.try_begin_as(Command::new(program), places.path(n), places.peers[n], &[]);
            nodes.insert(n, starting.join().expect("no panic").expect("it starts"));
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

fn raise_level(node: &Node) {
    eventually("the level is raised", || {
        node.client(&["cluster", "level", "raise"]);
        (cluster(node)["level"] == Level::LATEST.0).then_some(())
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
