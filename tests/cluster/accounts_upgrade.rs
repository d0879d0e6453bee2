//! The users and tokens of a release keep their rights through an upgrade of two shards, and gain none.

use std::process::Command;

use kvorum::model::Level;
use serde_json::Value;

use super::shards::rig::{self, HIGH, LOW};
use super::upgrade::{BELOW_FLOOR, released};
use crate::harness::cluster::{Cluster, await_ready};
use crate::harness::link::Link;
use crate::harness::{Node, PROGRAM, eventually, program};

const ADMIN_PASSWORD: &str = "correct-horse";

/// Three nodes of shard 0 and one of shard 1, each with its shard and its place there.
const PLACES: [(usize, usize); 4] = [(0, 0), (0, 1), (0, 2), (1, 0)];

struct Installation {
    nodes: Vec<Node>,
    places: [Cluster; 2],
    /// The password of the user `shop`.
    password: &'static str,
    /// A token of the admin that may only write the keys with `shop:`.
    token: String,
    /// How often the counters have been incremented.
    count: usize,
}

/// Goal: the rights hold on every node at each step of an upgrade, a rollback, a second upgrade, the raise and a restart.
/// Level 9 limits `&*` to the key prefixes, and neither the raise nor a new password lifts that limit.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn users_and_tokens_keep_their_rights() {
    let release = &*released();
    let mut all = Installation::start(release);
    // This restart removes `cluster.max_level`.
    all.roll(release, BELOW_FLOOR);
    for program in [PROGRAM, release, PROGRAM] {
        all.roll(program, Level::FLOOR);
    }
    for node in [0, 3] {
        eventually("the level is raised", || {
            try_admin(&all.nodes[node], &["cluster", "level", "raise", "--json"])
        });
        all.check();
    }
    all.roll(PROGRAM, Level::LATEST);
    all.password = "second-password";
    all.admin_link(3).check(&[(&format!("ACL SETUSER shop resetpass >{}", all.password), "OK")]);
    all.check();
    Link::to_node(&mut all.nodes[0]).check(&[("AUTH shop first-password", "-WRONGPASS")]);
}

impl Installation {
    /// Starts two even shards of this release below the floor, and creates the accounts there.
    fn start(release: &str) -> Installation {
        let places = [rig::places(3), rig::places(1)];
        let level = BELOW_FLOOR.to_string();
        let starting =
            PLACES.map(|(shard, n)| begin(&places[shard], n, release, &[("cluster.max_level", &level)]));
        let nodes = Vec::from(starting.map(|node| node()));
        rig::add(&nodes[0], &places[1]);
        rig::rebalance(&nodes[0]);
        let admin = serde_json::json!({ "name": "ada", "password": ADMIN_PASSWORD });
        assert!(rig::post(&nodes[0], "/v1/auth/register", &admin).status < 300);
        let create = ["token", "create", "shop", "--user=ada", "--role=editor", "--write=shop:"];
        let token = try_admin(&nodes[0], &create).expect("a token");
        let mut all = Installation { nodes, places, password: "first-password", token, count: 0 };
        let rules = format!("ACL SETUSER shop on >{} ~shop:* &* +@all -@dangerous", all.password);
        all.admin_link(3).check(&[(&rules, "OK")]);
        all
    }

    fn admin_link(&mut self, node: usize) -> Link {
        let mut link = Link::to_node(&mut self.nodes[node]);
        link.check(&[(&format!("AUTH ada {ADMIN_PASSWORD}"), "OK")]);
        link
    }

    /// Restarts each node with this program.
    fn roll(&mut self, program: &str, level: Level) {
        for (node, (shard, n)) in PLACES.into_iter().enumerate() {
            assert_eq!(self.nodes.remove(node).terminate().status, Some(0));
            self.nodes.insert(node, begin(&self.places[shard], n, program, &[])());
            self.check();
            let status = try_admin(&self.nodes[node], &["cluster", "status", "--json"]).expect("a status");
            let status: Value = serde_json::from_str(&status).expect("JSON");
            assert_eq!((&status["level"], &status["state_hash_mismatches"]), (&level.0.into(), &0.into()));
        }
    }

    /// On each node, the user and the token reach their keys on both shards, and nothing else.
    fn check(&mut self) {
        for node in &mut self.nodes {
            for login in [format!("AUTH shop {}", self.password), format!("AUTH {}", self.token)] {
                self.count += 1;
                let mut link = Link::to_node(node);
                link.check(&[("GET shop:k", "-NOAUTH"), (&login, "OK"), ("PUBLISH room text", "-NOPERM")]);
                for tag in [LOW, HIGH] {
                    link.check(&[
                        (&format!("INCR shop:{tag}"), &self.count.to_string()),
                        (&format!("SET other:{tag} v"), "-NOPERM"),
                    ]);
                }
                link.check(&[("PUBLISH shop:news text", "0"), ("ACL SETUSER shop ~*", "-NOPERM")]);
            }
            let mut connection = node.connect();
            connection.log_in(&self.token);
            let statuses = ["shop:%7Ba%7D", "other:%7Ba%7D"]
                .map(|key| connection.send("GET", &format!("/v1/kv/{key}"), &[], b"").status);
            assert_eq!(statuses, [200, 403]);
        }
    }
}

/// Starts a node. The result waits until it is ready.
fn begin(
    places: &Cluster,
    n: usize,
    program: &str,
    settings: &[(&str, &str)],
) -> impl FnOnce() -> Node + use<> {
    let starting = places.try_begin_as(Command::new(program), places.path(n), places.peers[n], settings);
    || {
        let node = starting.join().expect("no panic").expect("it starts");
        await_ready(&node);
        node
    }
}

/// Runs a command with the rights of the node's data directory. Returns its output if it succeeds.
fn try_admin(node: &Node, arguments: &[&str]) -> Option<String> {
    let done = program(arguments).arg("--data-dir").arg(node.directory()).output().expect("it runs");
    eprint!("{}", String::from_utf8_lossy(&done.stderr));
    done.status.success().then(|| String::from_utf8_lossy(&done.stdout).trim().to_owned())
}
