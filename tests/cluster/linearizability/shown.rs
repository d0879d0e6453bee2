//! Compares the other data that nodes show to clients that go from node to node: the reason why a key is gone,
//! the figures of the store, and the hash of the state.
//!
//! After a linearizable read the node has applied everything that any node had shown. The figures themselves
//! need no leader. So they are compared only after such a read, or else at equal positions.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use rustix::process::Signal;
use serde_json::Value;

use super::nemesis::Cluster;
use crate::harness::http::{Connection, Response};
use crate::harness::stop::SetOnDrop;

const NODES: usize = 3;

/// Clients that go from node to node.
const WALKERS: usize = 3;

/// Steps of each walker.
const WALKER_STEPS: usize = 300;

/// Keys that are written and deleted in turn.
const KEYS: usize = 4;

/// Other keys in each batch, so that an entry takes a while to apply.
const WIDTH: usize = 100;

fn key(n: usize) -> String {
    format!("coming-and-going-{}", n % KEYS)
}

/// Writes and deletes keys until the run is over.
fn change(connections: &mut [Connection], over: &AtomicBool) {
    for n in 0.. {
        if over.load(Ordering::Relaxed) {
            return;
        }
        let further = (0..WIDTH).map(|m| format!(r#"{{"op":"set","key":"wide-{m}","value":"{n}"}}"#));
        // The delete comes first, and the rest of the entry follows.
        let steps = [format!(r#"{{"op":"delete","key":"{}"}}"#, key(n))].into_iter().chain(further);
        let batch = format!(r#"{{"steps":[{}]}}"#, steps.collect::<Vec<_>>().join(","));
        let (json, node) = ([("Content-Type", "application/json")], &mut connections[n % NODES]);
        let written = node.send("PUT", &format!("/v1/kv/{}", key(n)), &[], b"v");
        assert!(matches!(written.status, 200 | 201), "{written:?}");
        let gone = node.send("POST", "/v1/batch", &json, batch.as_bytes());
        assert_eq!(gone.status, 200, "{gone:?}");
    }
}

/// The data that all nodes have shown, by position.
#[derive(Default)]
struct Shown {
    /// Keys and bytes by the store's revision.
    figures: BTreeMap<u64, (u64, u64)>,
    /// Hashes of the state by the index of the entry.
    hashes: BTreeMap<u64, String>,
    /// Positions that were shown again: of figures, of hashes.
    repeated: [usize; 2],
}

impl Shown {
    fn figures(&mut self, store: &Value) -> u64 {
        let number = |field: &str| store[field].as_u64().expect("a number");
        let (revision, now) = (number("revision"), (number("keys"), number("bytes")));
        if let Some(before) = self.figures.insert(revision, now) {
            assert_eq!(before, now, "at revision {revision}");
            self.repeated[0] += 1;
        }
        revision
    }

    fn hash(&mut self, told: &Value) {
        let (Some(index), Some(hash)) = (told["index"].as_u64(), told["hash"].as_str()) else { return };
        if let Some(before) = self.hashes.insert(index, hash.to_owned()) {
            assert_eq!(before, hash, "after entry {index}");
            self.repeated[1] += 1;
        }
    }
}

/// Reads on one node after the other. Returns how often a key was gone.
fn walk(connections: &mut [Connection], walker: usize, shown: &Mutex<Shown>) -> usize {
    let (mut removal, mut version, mut found_gone) = ([0; KEYS], 0, 0);
    for step in 0..WALKER_STEPS {
        let (node, n) = (&mut connections[(walker + step) % NODES], step / NODES);
        let read = node.send("GET", &format!("/v1/kv/{}", key(n)), &[], b"");
        let stats = node.send("GET", "/v1/stats", &[], b"").json();
        if read.status == 404 {
            let gone = read.header("kvorum-gone").expect("so few removals are remembered");
            let index = gone.rsplit("index=").next().and_then(|index| index.parse().ok());
            let index: u64 = index.expect("an index");
            assert!(index >= removal[n % KEYS], "step {step}: {gone}, after index={}", removal[n % KEYS]);
            removal[n % KEYS] = index;
            found_gone += 1;
        } else {
            let tag = read.header("etag").expect("a version").trim_matches(|c: char| !c.is_ascii_digit());
            let found: u64 = tag.parse().expect("a number");
            version = version.max(found);
        }
        let cluster = node.send("GET", "/v1/cluster", &[], b"").json();
        let mut shown = shown.lock().expect("nobody panics with it");
        let revision = shown.figures(&stats["store"]);
        shown.hash(&cluster["state_hash"]);
        assert!(revision >= version, "step {step}: revision {revision} after version {version} was read");
    }
    found_gone
}

/// Goal: a client that reads on one node and then on another never gets an earlier removal than before, and
/// finds figures that include everything it has read. Two nodes report the same for the same position.
#[test]
fn what_is_shown_beside_values_does_not_go_back_from_one_node_to_another() {
    let cluster = Cluster::start_with(&[("cluster.state_hash_every", "16")]);
    let addresses = cluster.addresses.lock().expect("nobody panics with it").clone();
    let connect = || -> Vec<Connection> {
        addresses.iter().flatten().map(|address| Connection::open(*address)).collect()
    };
    let (over, shown) = (AtomicBool::new(false), Mutex::new(Shown::default()));
    let found_gone: usize = std::thread::scope(|scope| {
        let is_over = &over;
        let _over = SetOnDrop(is_over);
        let mut first = connect();
        for n in 0..KEYS {
            let path = format!("/v1/kv/{}", key(n));
            assert_eq!(first[0].send("PUT", &path, &[], b"v").status, 201);
            assert_eq!(first[0].send("DELETE", &path, &[], b"").status, 204);
        }
        scope.spawn(move || change(&mut connect(), is_over));
        let walk = |walker| {
            let shown = &shown;
            move || walk(&mut connect(), walker, shown)
        };
        let walkers: Vec<_> = (0..WALKERS).map(|walker| scope.spawn(walk(walker))).collect();
        walkers.into_iter().map(|walker| walker.join().expect("nothing goes back")).sum()
    });
    let Shown { repeated, .. } = shown.into_inner().expect("nobody panics with it");
    println!("{found_gone} times gone, {repeated:?} positions shown again");
    assert!(
        found_gone > WALKER_STEPS / 10 && repeated.iter().all(|count| *count > 10),
        "too few to mean anything"
    );
}

/// Goal: a follower with a backlog reports the last removal of a key, not the last one that it has applied.
#[test]
fn a_follower_that_lags_shows_the_last_removal() {
    let cluster = Cluster::start_with(&[("http.request_timeout_ms", "30000")]);
    let at = cluster.settled_leader();
    let (leader, follower) = (cluster.node(at), cluster.node((at + 1) % NODES));
    let remove = || {
        assert_eq!(leader.put("/v1/kv/k", b"v").status, 201);
        assert_eq!(leader.send("DELETE", "/v1/kv/k", &[], b"").status, 204);
    };
    let removal = |read: Response| read.header("kvorum-gone")?.rsplit_once("index=")?.1.parse::<u64>().ok();
    let mut reader = follower.connect();
    remove();
    for _ in 0..3 {
        let earlier = removal(reader.send("GET", "/v1/kv/k", &[], b"")).expect("a removal");
        follower.signal(Signal::STOP);
        for _ in 0..8 {
            assert!(leader.put("/v1/kv/backlog", &vec![0; 1 << 20]).status < 300);
        }
        remove();
        reader.request("GET", "/v1/kv/k", &[], b"").expect("the kernel takes the request");
        follower.signal(Signal::CONT);
        let shown = removal(reader.read(false).expect("a response"));
        assert!(shown > Some(earlier), "{shown:?} after {earlier}");
        assert_eq!(shown, removal(leader.get("/v1/kv/k")));
    }
}
