//! Runs one test on every layout of nodes, so that each feature meets replication and shards.
//!
//! ```text
//! single     client -> node
//! follower   client -> follower -> leader of three
//! shards     client -> node of shard 1 -> node of shard 0, which owns all keys
//! ```
//!
//! The nodes of `follower` have several threads in each runtime and those of `shards` have one, whatever the machine.
//!
//! A test of commands or of an API loops over [`layouts`]. A test whose subject is one process calls [`alone`].
//! The layouts are a [`series`]. `KVORUM_LAYOUT=shards` selects one.

use std::collections::VecDeque;
use std::ops::{Deref, DerefMut};

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::harness::Node;
use crate::harness::cluster::{Cluster, leader_of, settled};
use crate::harness::link::Link;
use crate::harness::series::series;
use crate::harness::shards::{add, apart, places, plan, rebalance};

/// No request of these tests is too slow for a busy machine.
const SETTINGS: [(&str, &str); 2] = [("resp.listen", "127.0.0.1:0"), ("http.request_timeout_ms", "30000")];

/// The threads of a member on up to two cores.
pub(crate) const ONE_THREAD: [(&str, &str); 2] =
    [("runtime.front_threads", "1"), ("runtime.raft_threads", "1")];

/// The threads of a node on four cores.
pub(crate) const MANY_THREADS: [(&str, &str); 2] =
    [("runtime.front_threads", "4"), ("runtime.raft_threads", "2")];

const LAYOUTS: [(&str, Layout); 3] =
    [("single", Layout::Single), ("follower", Layout::Follower), ("shards", Layout::Shards)];

type Settings<'a> = &'a [(&'a str, &'a str)];

/// The nodes between a client and its keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Layout {
    Single,
    Follower,
    Shards,
}

/// Starts one layout after the other.
pub(crate) struct Layouts<'a> {
    remaining: VecDeque<Layout>,
    settings: Vec<(&'a str, &'a str)>,
}

/// A running layout. It dereferences to the node that clients talk to.
pub(crate) struct Deployment {
    pub(crate) layout: Layout,
    /// Clients talk to the first. The last owns the keys.
    nodes: Vec<Node>,
    places: Vec<Cluster>,
}

/// Every layout, each with an empty store and with these settings on all its nodes.
pub(crate) fn layouts<'a>(settings: &[(&'a str, &'a str)]) -> Layouts<'a> {
    let chosen = std::env::var("KVORUM_LAYOUT").ok();
    let wanted = LAYOUTS.iter().filter(|(name, _)| chosen.as_ref().is_none_or(|chosen| chosen == name));
    let remaining: VecDeque<_> = series(wanted).map(|(_, layout)| *layout).collect();
    assert!(!remaining.is_empty(), "KVORUM_LAYOUT must be single, follower or shards");
    Layouts { remaining, settings: settings.to_vec() }
}

/// One node, for a test of a single process: its flags, its disk, its connections or its own counters.
pub(crate) fn alone(settings: Settings<'_>) -> (TempDir, Node) {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start_with(directory.path(), &[&SETTINGS, settings].concat());
    (directory, node)
}

impl Layouts<'_> {
    /// Leaves out a layout. The reason is for the reader of the test.
    pub(crate) fn except(mut self, layout: Layout, _reason: &str) -> Self {
        self.remaining.retain(|other| *other != layout);
        self
    }
}

impl Iterator for Layouts<'_> {
    type Item = Deployment;

    fn next(&mut self) -> Option<Deployment> {
        self.remaining.pop_front().map(|layout| layout.start(&self.settings))
    }
}

impl Layout {
    pub(crate) fn start(self, settings: Settings<'_>) -> Deployment {
        // The test runner shows this line if the test fails.
        println!("layout: {self:?}");
        let (places, nodes) = match self {
            Layout::Single => single(settings),
            Layout::Follower => follower(settings),
            Layout::Shards => shards(settings),
        };
        Deployment { layout: self, nodes, places }
    }
}

impl Deployment {
    /// The leader of the shard with the keys. Its stats and settings are those of the store.
    pub(crate) fn owner(&self) -> &Node {
        self.nodes.last().expect("a layout has nodes")
    }

    /// A Redis connection to the owner.
    pub(crate) fn link_to_owner(&mut self) -> Link {
        Link::to_node(self.nodes.last_mut().expect("a layout has nodes"))
    }

    /// Kills the node of [`Layout::Single`], and starts it again without settings.
    pub(crate) fn restart(mut self) -> Deployment {
        assert_eq!(self.layout, Layout::Single);
        self.nodes.remove(0).kill();
        self.nodes.push(Node::start(&self.places[0].path(0)));
        self
    }

    /// The stats of the owner, with each acknowledged write.
    pub(crate) fn owner_stats(&self) -> Value {
        // A follower may apply a write and reply before the leader has applied it. A read waits for that; stats do not.
        assert_eq!(self.owner().get("/v1/kv/never-written").status, 404);
        self.owner().get("/v1/stats").json()
    }
}

impl Deref for Deployment {
    type Target = Node;

    fn deref(&self) -> &Node {
        &self.nodes[0]
    }
}

impl DerefMut for Deployment {
    fn deref_mut(&mut self) -> &mut Node {
        &mut self.nodes[0]
    }
}

/// The node has no peer port.
fn single(settings: Settings<'_>) -> (Vec<Cluster>, Vec<Node>) {
    let places = Cluster::of(0, 0);
    let node = Node::start_with(&places.path(0), &[&SETTINGS, settings].concat());
    (vec![places], vec![node])
}

fn follower(settings: Settings<'_>) -> (Vec<Cluster>, Vec<Node>) {
    let places = Cluster::of(3, 3).with_all(&[&SETTINGS, &MANY_THREADS, settings].concat());
    let mut nodes = places.start_all();
    let leader = leader_of(&nodes);
    nodes.swap(leader, 2);
    settled(&nodes[2], 3, 3);
    (vec![places], nodes)
}

/// Shard 1 gets half of the hash slots but no key, because all keys stay together on shard 0.
fn shards(settings: Settings<'_>) -> (Vec<Cluster>, Vec<Node>) {
    let (places, [owner, other]) =
        apart([(); 2].map(|()| places(1).with_all(&[&ONE_THREAD, settings].concat())));
    plan(&owner, "/v1/shards/place", &json!({ "mode": "together" }));
    add(&owner, &places[1]);
    rebalance(&owner);
    (places.into(), vec![other, owner])
}
