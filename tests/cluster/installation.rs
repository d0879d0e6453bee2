//! Goal: a node that is killed at any moment while it receives a snapshot comes back and catches up.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::load::{Load, nothing_is_lost};
use crate::harness::cluster::{Cluster, leader_of, one_history, settled};
use crate::harness::network::Network;
use crate::harness::shim::{self, SlowDisk};
use crate::harness::{Node, PATIENCE, eventually, wait};

/// Number of kills.
const KILLS: u64 = 20;

/// After this many kills the node may come back and is checked.
const KILLS_PER_CHECK: u64 = 5;

/// Fewest kills that must hit while a snapshot arrives, is verified, or has just arrived.
const MIN_HITS: u64 = 8;

/// Number of keys and length of their values, which do not compress. Together they give the length of the
/// snapshot.
const KEYS: u64 = 96;
const VALUE_BYTES: usize = 64 << 10;

/// Duration of its syncs. It gives every step on the disk a length in which a kill can hit.
const SYNC_TIME: Duration = Duration::from_millis(15);

/// When it is killed.
#[derive(Clone, Copy, Debug)]
enum Moment {
    /// This long after its start.
    After(Duration),
    /// Once this many bytes of the snapshot have arrived.
    Arrived(u64),
    /// This long after the snapshot has got its name: while the node loads it and replaces the store.
    Named(Duration),
}

/// The contents of a folder of snapshots.
#[derive(Default)]
struct Folder {
    /// Bytes under a temporary name.
    arriving: Option<u64>,
    named: Vec<String>,
}

impl Folder {
    fn look(path: &Path) -> Folder {
        let mut folder = Folder::default();
        for entry in fs::read_dir(path).into_iter().flatten().flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            if name.ends_with(".snap") {
                folder.named.push(name);
            } else if let Ok(found) = entry.metadata() {
                folder.arriving = Some(found.len());
            }
        }
        folder.named.sort_unstable();
        folder
    }
}

/// A node that will be killed before it is ready.
struct Doomed {
    child: Child,
    /// The file that receives its log.
    log: PathBuf,
    snapshots: PathBuf,
}

impl Doomed {
    /// Kills the node at this moment. Returns whether that hit a snapshot under way, and whether the node has
    /// a new snapshot.
    fn kill_at(mut self, moment: Moment) -> (bool, bool) {
        let before = Folder::look(&self.snapshots);
        let (begun, mut named) = (Instant::now(), None);
        let (_sender, ticks) = mpsc::channel::<()>();
        let now = loop {
            let now = Folder::look(&self.snapshots);
            if named.is_none() && now.named.iter().any(|name| !before.named.contains(name)) {
                named = Some(Instant::now());
            }
            let is_reached = match moment {
                Moment::After(delay) => begun.elapsed() >= delay,
                Moment::Arrived(bytes) => named.is_some() || now.arriving.is_some_and(|at| at >= bytes),
                Moment::Named(delay) => named.is_some_and(|at| at.elapsed() >= delay),
            };
            if is_reached {
                break now;
            }
            assert!(begun.elapsed() < PATIENCE, "{moment:?} did not come: {}", self.said());
            let ended = self.child.try_wait().expect("a child can be waited for");
            assert!(ended.is_none(), "it ended by itself with {ended:?}: {}", self.said());
            let _ = ticks.recv_timeout(Duration::from_micros(500));
        };
        self.child.kill().expect("it can be killed");
        wait(&mut self.child);
        let has_new = Folder::look(&self.snapshots).named.iter().any(|name| !before.named.contains(name));
        (now.arriving.is_some() || named.is_some(), has_new)
    }

    fn said(&self) -> String {
        fs::read_to_string(&self.log).unwrap_or_default()
    }
}

impl Drop for Doomed {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// A cluster of which one member is away.
struct Away {
    places: Cluster,
    away: usize,
    disk: SlowDisk,
    /// Those that are not.
    nodes: Vec<Node>,
}

impl Away {
    /// Three nodes with a few megabytes, then two.
    fn begin() -> Away {
        let places = Cluster::of(3, 3).with("wal.keep_bytes", "0").with("cluster.state_hash_every", "10");
        let mut nodes = places.start_all();
        settled(&nodes[0], 3, 3);
        let mut random = SmallRng::seed_from_u64(7);
        let mut connection = nodes[0].connect();
        for n in 0..KEYS {
            let value: Vec<u8> =
                (0..VALUE_BYTES / 4).flat_map(|_| random.random::<u32>().to_le_bytes()).collect();
            let path = format!("/v1/kv/large-{n}");
            // A busy machine may elect another leader meanwhile.
            let is_written = || (connection.send("PUT", &path, &[], &value).status < 300).then_some(());
            eventually("it is written", is_written);
        }
        let away = (leader_of(&nodes) + 1) % 3;
        nodes.remove(away).kill();
        leader_of(&nodes);
        let disk = SlowDisk::at(places.directory_of("disk"));
        disk.take(SYNC_TIME);
        Away { places, away, disk, nodes }
    }

    /// Makes all possible leaders purge the entries that the absent member needs. Returns the length of the
    /// snapshot.
    fn forget(&self) -> u64 {
        let mut bytes = 0;
        for node in self.nodes.iter().flat_map(|node| [node; 2]) {
            let done = node.send("POST", "/v1/admin/compact", &[], b"");
            assert_eq!(done.status, 200, "{done:?}");
            bytes = done.json()["snapshot_bytes"].as_u64().expect("a length");
        }
        bytes
    }

    fn variables(&self) -> Vec<(&'static str, String)> {
        shim::variables(Some(&self.disk), &[])
    }

    /// Starts the one that is away, to be killed.
    fn doom(&self) -> Doomed {
        let log = self.places.directory_of("doomed.log");
        let file = fs::File::create(&log).expect("a file");
        let mut command = self.places.command(self.away);
        command.envs(self.variables()).stderr(Stdio::from(file));
        let child = command.spawn().expect("the program runs");
        Doomed { child, log, snapshots: self.places.path(self.away).join("snapshots") }
    }

    /// Starts the one that is away and waits until it serves.
    fn back(&self) -> Node {
        let back = self.places.try_begin_with(self.away, &self.variables());
        back.join().expect("no panic").expect("it comes back after every kill")
    }
}

#[test]
#[ignore = "waits for twenty restarts: `.ci/run faults` runs it"]
fn a_node_that_is_killed_while_it_takes_in_a_snapshot_catches_up() {
    let mut cluster = Away::begin();
    let load = Load::paced(&cluster.nodes.iter().collect::<Vec<_>>());
    load.goes_on(50);
    let mut bytes = cluster.forget();
    let begun = Instant::now();
    let mut back = cluster.back();
    back.wait_for("this node has installed a snapshot");
    let whole = u64::try_from(begun.elapsed().as_micros()).expect("a short time");
    back.kill();
    let (mut random, mut struck, mut is_near) = (SmallRng::seed_from_u64(1), 0, true);
    for kill in 1..=KILLS {
        load.goes_on(20);
        // If nothing has arrived since, the node still needs a snapshot.
        if is_near {
            bytes = cluster.forget();
        }
        let moment = match kill % 4 {
            0 | 1 => Moment::After(Duration::from_micros(random.random_range(0..=whole + whole / 8))),
            2 => Moment::Arrived(random.random_range(0..bytes.max(1))),
            _ => Moment::Named(Duration::from_micros(random.random_range(0..=whole / 4))),
        };
        let (is_hit, has_new) = cluster.doom().kill_at(moment);
        struck += u64::from(is_hit);
        is_near = has_new || kill % KILLS_PER_CHECK == 0;
        if kill % KILLS_PER_CHECK == 0 {
            let back = cluster.back();
            settled(&back, 3, 3);
            assert_eq!(back.get("/v1/kv/large-0?consistency=stale").body.len(), VALUE_BYTES);
            back.kill();
        }
    }
    assert!(struck >= MIN_HITS, "{struck} of {KILLS} kills struck while a snapshot arrived");
    let back = cluster.back();
    settled(&back, 3, 3);
    let told = load.stop();
    assert_eq!(told.failed, Vec::<String>::new(), "of {} writes", told.acknowledged.len());
    nothing_is_lost(&back, &told);
    cluster.nodes.push(back);
    one_history(&cluster.nodes);
}

/// Goal: a damaged snapshot keeps no member away. The leader notices the damage and takes a new snapshot by
/// itself, though nothing has changed since.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_member_that_needs_a_damaged_snapshot_gets_a_new_one() {
    let cluster = Away::begin();
    let write = || cluster.nodes[0].send("PUT", "/v1/kv/missed", &[], b"v").status;
    eventually("it is written", || (write() < 300).then_some(()));
    cluster.forget();
    // After this failed attempt the leader finds its snapshot whole. The damage comes later.
    cluster.doom().kill_at(Moment::Arrived(1));
    let (_sender, ticks) = mpsc::channel::<()>();
    let _ = ticks.recv_timeout(Duration::from_secs(1));
    cluster.disk.take(Duration::ZERO);
    for node in &cluster.nodes {
        for file in fs::read_dir(node.directory().join("snapshots")).expect("a folder").flatten() {
            let mut bytes = fs::read(file.path()).expect("a snapshot");
            let middle = bytes.len() / 2;
            bytes[middle] ^= 1;
            fs::write(file.path(), bytes).expect("it can be written");
        }
    }
    let back = cluster.back();
    settled(&back, 3, 3);
    assert_eq!(back.get("/v1/kv/large-0?consistency=stale").body.len(), VALUE_BYTES);
}

/// Goal: connections to a member that waits for a snapshot are limited by time, whatever the rate of writes.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_pending_snapshot_causes_no_connection_per_write() {
    const WRITES: usize = 400;
    let places = Cluster::of(3, 3).with("wal.keep_bytes", "0");
    let network = Network::between(&places);
    let nodes = network.start_all(&places);
    settled(&nodes[0], 3, 3);
    let leader = leader_of(&nodes);
    let (other, away) = ((leader + 1) % 3, (leader + 2) % 3);
    let write = |value: usize| {
        let put = || nodes[leader].send("PUT", "/v1/kv/key", &[], value.to_string().as_bytes());
        eventually("it is written", || (put().status < 300).then_some(()));
    };
    network.cut(&[(leader, away), (away, leader), (other, away), (away, other)]);
    network.break_connections();
    // Without this directory the member rejects every snapshot.
    let (snapshots, moved) = (places.path(away).join("snapshots"), places.directory_of("moved"));
    fs::rename(&snapshots, &moved).expect("a directory");
    eventually("the member is silent", || {
        nodes[leader].get("/v1/cluster").json().to_string().contains("\"silent\"").then_some(())
    });
    for n in [leader, other, leader, other] {
        write(0);
        assert_eq!(nodes[n].send("POST", "/v1/admin/compact", &[], b"").status, 200);
    }
    network.heal();

    let (started, before) = (Instant::now(), network.opened_connections());
    (1..=WRITES).for_each(write);
    let (opened, elapsed) = (network.opened_connections() - before, started.elapsed());
    let stored = || nodes[away].get("/v1/kv/key?consistency=stale");
    assert_ne!(stored().status, 200, "the member has caught up without a snapshot");
    assert!(opened as u64 <= 40 + 4 * elapsed.as_secs(), "{opened} connections in {elapsed:?}");

    fs::rename(&moved, &snapshots).expect("a directory");
    eventually("the member catches up", || (stored().body == WRITES.to_string().as_bytes()).then_some(()));
}
