//! Goal: a watcher gets every event exactly once and in order, on whichever node it resumes, or an error.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::time::Duration;

use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

use crate::harness::cluster::{Cluster, leader_of, settled};
use crate::harness::events::{Event, Events};
use crate::harness::http::{Connection, Response};
use crate::harness::network::Network;
use crate::harness::stop::SetOnDrop;
use crate::harness::{Node, eventually};

/// Values and versions by key.
type Contents = BTreeMap<String, (String, u64)>;

fn places() -> Cluster {
    Cluster::of(3, 3).with("wal.keep_bytes", "0").with("http.request_timeout_ms", "1000")
}

/// Cuts a node off from the others.
fn isolate(network: &Network, node: usize) {
    let others = (0..3).filter(|other| *other != node);
    network.cut(&others.flat_map(|other| [(node, other), (other, node)]).collect::<Vec<_>>());
}

/// Drops the logs of all nodes but one, which then needs a snapshot.
fn compact_without(nodes: &[Node], behind: usize) {
    for node in (0..3).filter(|node| *node != behind).flat_map(|node| [node; 2]) {
        eventually("a write", || (nodes[node].put("/v1/kv/mark", b"v").status < 300).then_some(()));
        eventually("a compaction", || nodes[node].client(&["compact"]).status.success().then_some(()));
    }
}

/// Starts a watch, and takes its acknowledgement.
fn watch(node: &Node, query: &str) -> Events {
    let mut events =
        eventually("a watch", || Events::open(node.address(), &format!("/v1/watch?{query}"), &[]).ok());
    assert_eq!(events.next().expect("an acknowledgement").name, "progress");
    events
}

fn next_but_progress(events: &mut Events) -> Event {
    eventually("an event", || {
        Some(events.next().expect("it goes on")).filter(|event| event.name != "progress")
    })
}

/// Goal: silence means that nothing has changed. So a node that is cut off ends its watches.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_node_that_falls_behind_ends_its_watches() {
    let places = places().with("auth.max_stale_ms", "2000");
    let network = Network::between(&places);
    let nodes = network.start_all(&places);
    let follower = (leader_of(&nodes) + 1) % 3;
    let mut events = watch(&nodes[follower], "key=k");
    isolate(&network, follower);
    let end = next_but_progress(&mut events);
    assert_eq!((end.name.as_str(), &end.data["code"]), ("error", &json!("unavailable")));
    assert!(events.next().is_none());
    let rejected = Events::open(nodes[follower].address(), "/v1/watch?key=k", &[]);
    assert_eq!(rejected.err().map(|response| response.status), Some(503));
    network.heal();
    let mut events = watch(&nodes[follower], "key=k");
    eventually("a write", || (nodes[follower].put("/v1/kv/k", b"v").status < 300).then_some(()));
    assert_eq!(next_but_progress(&mut events).data["cause"], "put");
}

/// Goal: a snapshot brings changes without events, so it ends the watches of its node.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_snapshot_install_ends_a_watch() {
    let places = places().with("auth.max_stale_ms", "60000");
    let network = Network::between(&places);
    let nodes = network.start_all(&places);
    let leader = leader_of(&nodes);
    let follower = (leader + 1) % 3;
    let mut events = watch(&nodes[follower], "key=k");
    isolate(&network, follower);
    // Entries that were sent before the leader gave up the connection arrive after the cut.
    eventually("the leader notices", || {
        let members = nodes[leader].get("/v1/cluster").json()["members"].to_string();
        members.contains("silent").then_some(())
    });
    eventually("a write", || (nodes[leader].put("/v1/kv/k", b"v").status < 300).then_some(()));
    compact_without(&nodes, follower);
    network.heal();
    let mut end = next_but_progress(&mut events);
    // An append that was waiting for its connection may still bring the write, before the snapshot comes.
    if end.data["cause"] == "put" {
        end = next_but_progress(&mut events);
    }
    assert_eq!((end.name.as_str(), &end.data["code"]), ("error", &json!("compacted")));
}

/// A client's copy of the store.
#[derive(Default)]
struct Replica {
    contents: Contents,
    /// `None` until a scan has succeeded, and after `compacted`.
    position: Option<String>,
    /// The store's revision after the last event, once a put has shown it.
    revision: Option<u64>,
    causes: BTreeMap<String, u64>,
    resumes: u64,
}

impl Replica {
    /// Follows one node for up to `count` events.
    fn follow(shared: &Mutex<Replica>, address: SocketAddr, count: usize) -> Option<()> {
        let lock = || shared.lock().expect("no panic");
        if lock().position.is_none() {
            let (contents, position) = scan(address)?;
            let mut replica = lock();
            (replica.contents, replica.position, replica.revision) = (contents, Some(position), None);
        }
        let path = format!("/v1/watch?values=true&after={}", lock().position.as_ref()?);
        let mut events = match Events::try_open(address, &path, &[]).ok()? {
            Ok(events) => events,
            Err(response) => {
                assert!(matches!(response.status, 410 | 503), "{response:?}");
                lock().position.take_if(|_| response.status == 410);
                return None;
            }
        };
        lock().resumes += 1;
        events.next()?;
        for _ in 0..count {
            let event = events.next().filter(|event| event.name != "error")?;
            lock().position = event.id;
            if event.name == "progress" {
                return None;
            }
            lock().apply(&event.data);
        }
        Some(())
    }

    /// Every put, delete and clear takes the next revision, so a lost or repeated one shows at the next put.
    fn apply(&mut self, event: &Value) {
        let (cause, version) = (event["cause"].as_str().expect("a cause"), event["version"].as_u64());
        let key = event["key"].as_str().unwrap_or_default().to_owned();
        *self.causes.entry(cause.to_owned()).or_default() += 1;
        match cause {
            "put" | "clear" => {
                assert!(self.revision.is_none_or(|revision| version == Some(revision + 1)), "{event}");
                self.revision = version;
            }
            "delete" => self.revision = self.revision.map(|revision| revision + 1),
            _ => {}
        }
        match (cause, event["value"].as_str(), version) {
            ("put", Some(value), Some(version)) => {
                drop(self.contents.insert(key, (value.to_owned(), version)))
            }
            ("delete" | "expire" | "evict", None, _) => drop(self.contents.remove(&key)),
            ("clear", None, _) => self.contents.clear(),
            _ => panic!("{event}"),
        }
    }
}

fn send(address: SocketAddr, method: &str, path: &str, body: &str) -> Option<Response> {
    let json = [("Content-Type", "application/json")];
    Connection::try_open(address)?.try_send(method, path, &json, body.as_bytes())
}

fn scan(address: SocketAddr) -> Option<(Contents, String)> {
    let page =
        send(address, "GET", "/v1/kv?values=true&limit=1000", "").filter(|page| page.status == 200)?.json();
    assert!(page["cursor"].is_null());
    let text = |value: &Value| value.as_str().expect("a text").to_owned();
    let item = |item: &Value| {
        (text(&item["key"]), (text(&item["value"]), item["version"].as_u64().expect("a version")))
    };
    Some((page["items"].as_array()?.iter().map(item).collect(), text(&page["position"])))
}

/// Sends a random write, and returns whether it was applied.
fn write(address: SocketAddr, random: &mut SmallRng) -> bool {
    let [key, other] = [(); 2].map(|()| format!("k{}", random.random_range(0..40)));
    let (path, value) = (format!("/v1/kv/{key}"), random.random::<u32>().to_string());
    let steps =
        json!({ "steps": [{ "op": "set", "key": key, "value": value }, { "op": "delete", "key": other }] });
    let response = match random.random_range(0..100) {
        0 => send(address, "DELETE", "/v1/kv?confirm=all", ""),
        1..10 => send(address, "POST", "/v1/batch", &steps.to_string()),
        10..25 => send(address, "PUT", &format!("{path}?ttl_ms=20"), &value),
        _ => send(address, "PUT", &path, &value),
    };
    response.is_some_and(|response| response.status < 300)
}

/// Goal: under leader kills, partitions and snapshot installs, a watcher that hops between nodes rebuilds the store.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_hopping_watcher_rebuilds_the_store() {
    let places =
        places().with("store.max_keys", "20").with("store.eviction", "lru").with("auth.max_stale_ms", "2000");
    let network = Network::between(&places);
    let mut nodes = network.start_all(&places);
    let addresses = Mutex::new(nodes.iter().map(Node::address).collect::<Vec<_>>());
    let address = |node: usize| addresses.lock().expect("no panic")[node];
    let (replica, writes) = (Mutex::new(Replica::default()), AtomicU64::new(0));
    let (stop_writing, stop_watching) = (AtomicBool::new(false), AtomicBool::new(false));
    let goes_on = || {
        let wanted = writes.load(SeqCst) + 300;
        eventually("more writes", || (writes.load(SeqCst) >= wanted).then_some(()));
    };
    std::thread::scope(|scope| {
        let (writing, _watching) = (SetOnDrop(&stop_writing), SetOnDrop(&stop_watching));
        for node in 0..3 {
            let (stop, writes, mut random) = (&stop_writing, &writes, SmallRng::seed_from_u64(node as u64));
            scope.spawn(move || {
                while !stop.load(SeqCst) {
                    writes.fetch_add(u64::from(write(address(node), &mut random)), SeqCst);
                    // A dead node rejects at once.
                    std::thread::park_timeout(Duration::from_millis(5));
                }
            });
        }
        scope.spawn(|| {
            let mut random = SmallRng::seed_from_u64(3);
            while !stop_watching.load(SeqCst) {
                Replica::follow(&replica, address(random.random_range(0..3)), random.random_range(1..60));
            }
        });
        for round in 0..4 {
            goes_on();
            let leader = leader_of(&nodes);
            if round % 2 == 0 {
                nodes.remove(leader).kill();
                goes_on();
                nodes.insert(
                    leader,
                    network.begin(&places, leader).join().expect("no panic").expect("it starts"),
                );
                addresses.lock().expect("no panic")[leader] = nodes[leader].address();
            } else {
                isolate(&network, leader);
                goes_on();
                compact_without(&nodes, leader);
                network.heal();
            }
            settled(&nodes[(leader + 1) % 3], 3, 3);
        }
        goes_on();
        drop(writing);
        eventually("the watcher has the store's contents", || {
            (scan(address(0))?.0 == replica.lock().expect("no panic").contents).then_some(())
        });
    });
    let replica = replica.into_inner().expect("no panic");
    assert_eq!(replica.causes.keys().collect::<Vec<_>>(), ["clear", "delete", "evict", "expire", "put"]);
    assert!(replica.resumes >= 20, "{} resumes", replica.resumes);
}
