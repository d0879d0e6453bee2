//! A cluster of real nodes, and the faults that it suffers while clients work.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use rustix::process::Signal;
use tempfile::TempDir;

use super::client::Addresses;
use super::register::Random;
use crate::harness::cluster::settled;
use crate::harness::network::Network;
use crate::harness::ports::free_port;
use crate::harness::{Node, PROGRAM, eventually, shim};

/// Settings for many events in little time. An election takes about as long as a request may. A node that was
/// away for a few seconds needs a snapshot, because the log is purged.
const SETTINGS: [(&str, &str); 4] = [
    ("http.request_timeout_ms", "800"),
    ("wal.segment_bytes", "8KiB"),
    ("wal.keep_bytes", "0"),
    ("snapshot.every_entries", "20"),
];

/// Nodes with this setting listen for Redis clients.
pub(crate) const REDIS: (&str, &str) = ("resp.listen", "127.0.0.1:0");

/// A fault of the cluster.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Fault {
    /// The leader is killed, and started again after a while.
    KillLeader(Duration),
    /// The same with another node.
    KillFollower(Duration),
    /// A follower is killed, and stays away until the log that it needs is purged.
    LeaveBehind,
    /// The leader is stopped as by a debugger, and resumes after a while.
    StopLeader(Duration),
    /// The same with another node.
    StopFollower(Duration),
    /// The leader gets the signal to end, and is started again.
    EndLeader(Duration),
    /// All nodes are killed at once, and started again.
    KillAll,
    /// Each new leader is stopped for about as long as an election takes, several times.
    Flap,
    /// The leader is stopped; a follower is killed and started again meanwhile.
    StopLeaderKillFollower(Duration),
    /// Nothing that the leader sends arrives for a while. This and the following faults need a network.
    MuteLeader(Duration),
    /// Nothing reaches the leader for a while.
    DeafenLeader(Duration),
    /// All connections between the nodes break, several times.
    BreakLinks,
}

impl Fault {
    pub(crate) fn random(random: &mut Random) -> Fault {
        let short = Duration::from_millis(50 + random.below(2_000));
        match random.below(18) {
            0..=2 => Fault::KillLeader(short),
            3 => Fault::KillFollower(short),
            4..=7 => Fault::StopLeader(short),
            8 => Fault::StopFollower(short),
            9 | 10 => Fault::EndLeader(short),
            11 => Fault::KillAll,
            12 | 13 => Fault::Flap,
            14 | 15 => Fault::LeaveBehind,
            _ => Fault::StopLeaderKillFollower(short),
        }
    }
}

/// Three nodes.
pub(crate) struct Cluster {
    directory: TempDir,
    settings: Vec<(&'static str, &'static str)>,
    ports: Vec<u16>,
    nodes: Vec<Option<Node>>,
    network: Option<Network>,
    /// The `Authorization` header of requests, once the cluster has users.
    authorization: Option<String>,
    /// The addresses for clients.
    pub(crate) addresses: Arc<Addresses>,
}

impl Cluster {
    /// Starts three nodes with settings for many events in little time, and waits until one leads.
    pub(crate) fn start() -> Cluster {
        Cluster::start_with(&SETTINGS)
    }

    /// As [`Cluster::start`], with more settings.
    pub(crate) fn start_also_with(settings: &[(&'static str, &'static str)]) -> Cluster {
        Cluster::start_with(&[&SETTINGS, settings].concat())
    }

    /// As [`Cluster::start`]. Its addresses are those for Redis clients.
    pub(crate) fn start_for_redis_clients() -> Cluster {
        Cluster::start_also_with(&[REDIS])
    }

    /// Starts three nodes with these settings and waits until one leads.
    pub(crate) fn start_with(settings: &[(&'static str, &'static str)]) -> Cluster {
        Cluster::start_among(settings, |_| None)
    }

    /// As [`Cluster::start_with`], in a network that can fail.
    pub(crate) fn start_in_network(settings: &[(&'static str, &'static str)]) -> Cluster {
        Cluster::start_among(settings, |peers| Some(Network::among(peers)))
    }

    fn start_among(
        settings: &[(&'static str, &'static str)],
        network: fn(&[SocketAddr]) -> Option<Network>,
    ) -> Cluster {
        let settings = settings.to_vec();
        let peers = [(); 3].map(|()| free_port());
        let ports = peers.iter().map(SocketAddr::port).collect();
        let directory = tempfile::tempdir().expect("a directory");
        let nodes = (0..3).map(|_| None).collect();
        let mut cluster = Cluster {
            directory,
            settings,
            ports,
            nodes,
            network: network(&peers),
            authorization: None,
            addresses: Arc::new(Mutex::new(vec![None; 3])),
        };
        cluster.begin(&[0, 1, 2]);
        cluster.leader();
        cluster
    }

    /// Starts these nodes, all at once.
    fn begin(&mut self, which: &[usize]) {
        let starting: Vec<_> = which.iter().map(|n| (*n, self.starting(*n))).collect();
        for (n, starting) in starting {
            let mut node = starting.join().expect("it starts");
            let is_for_redis = self.settings.contains(&REDIS);
            let address = if is_for_redis { node.redis_address() } else { node.address() };
            self.addresses.lock().expect("nobody panics with it")[n] = Some(address);
            self.nodes[n] = Some(node);
        }
    }

    fn starting(&self, n: usize) -> std::thread::JoinHandle<Node> {
        let seeds: Vec<_> = self.ports.iter().map(|port| format!("127.0.0.1:{port}")).collect();
        let (path, listen, seeds) = (self.path(n), seeds[n].clone(), seeds.join(","));
        let of_cluster = self.settings.clone();
        let mut command = Command::new(PROGRAM);
        if let Some(network) = &self.network {
            command.envs(shim::variables(None, network.routes(n)));
        }
        std::thread::spawn(move || {
            std::fs::create_dir_all(&path).expect("a directory");
            let mut settings: Vec<(&str, &str)> = of_cluster;
            settings.extend([("peer.listen", listen.as_str()), ("cluster.seeds", seeds.as_str())]);
            Node::try_start(command, &path, &settings).expect("it starts")
        })
    }

    fn path(&self, n: usize) -> PathBuf {
        self.directory.path().join(n.to_string())
    }

    /// Takes a node out of the cluster, for clients too.
    fn take(&mut self, n: usize) -> Node {
        self.addresses.lock().expect("nobody panics with it")[n] = None;
        self.nodes[n].take().expect("it runs")
    }

    /// A node that runs.
    pub(crate) fn node(&self, n: usize) -> &Node {
        self.nodes[n].as_ref().expect("it runs")
    }

    /// The nodes have users from now on, and this is a token of one.
    pub(crate) fn log_in(&mut self, token: &str) {
        self.authorization = Some(format!("Bearer {token}"));
    }

    /// The node that reports itself as the leader.
    fn leader(&self) -> usize {
        let headers: Vec<_> =
            self.authorization.iter().map(|shown| ("Authorization", shown.as_str())).collect();
        eventually("a leader", || {
            let leads = |node: &Node| node.send("GET", "/v1/stats", &headers, b"").json()["role"] == "leader";
            self.nodes.iter().position(|node| node.as_ref().is_some_and(leads))
        })
    }

    /// The leader, once every node reports that all are well.
    pub(crate) fn settled_leader(&self) -> usize {
        (0..3).for_each(|n| settled(self.node(n), 3, 3));
        self.leader()
    }

    /// Inflicts a fault on the cluster. All nodes run when this returns.
    pub(crate) fn suffer(&mut self, fault: Fault) {
        self.suffer_at(self.leader(), fault);
    }

    /// As [`Cluster::suffer`], where this node is the leader.
    pub(crate) fn suffer_at(&mut self, leader: usize, fault: Fault) {
        let (follower, other) = ((leader + 1) % 3, (leader + 2) % 3);
        match fault {
            Fault::KillLeader(away) => self.kill(&[leader], away),
            Fault::KillFollower(away) => self.kill(&[follower], away),
            Fault::LeaveBehind => self.kill(&[follower], Duration::from_secs(4)),
            Fault::StopLeader(away) => self.stop(leader, away),
            Fault::StopFollower(away) => self.stop(follower, away),
            Fault::EndLeader(away) => {
                // Clients still send requests to the node while it ends.
                let node = self.nodes[leader].take().expect("it runs");
                let ended = node.terminate();
                self.addresses.lock().expect("nobody panics with it")[leader] = None;
                assert_eq!(ended.status, Some(0), "{}", ended.said);
                pause(away);
                self.begin(&[leader]);
            }
            Fault::KillAll => self.kill(&[0, 1, 2], Duration::ZERO),
            Fault::Flap => {
                for n in 0..6 {
                    self.stop(self.leader(), Duration::from_millis(200 + 60 * n));
                }
            }
            Fault::StopLeaderKillFollower(away) => {
                let stopped = self.nodes[leader].take().expect("it runs");
                stopped.signal(Signal::STOP);
                pause(away);
                self.kill(&[follower], Duration::ZERO);
                stopped.signal(Signal::CONT);
                self.nodes[leader] = Some(stopped);
            }
            Fault::MuteLeader(away) => self.cut(&[(leader, follower), (leader, other)], away),
            Fault::DeafenLeader(away) => self.cut(&[(follower, leader), (other, leader)], away),
            Fault::BreakLinks => {
                for _ in 0..5 {
                    self.network.as_ref().expect("a network").break_connections();
                    pause(Duration::from_millis(300));
                }
            }
        }
    }

    fn cut(&self, ways: &[(usize, usize)], away: Duration) {
        let network = self.network.as_ref().expect("a network");
        network.cut(ways);
        pause(away);
        network.heal();
    }

    fn kill(&mut self, which: &[usize], away: Duration) {
        for n in which {
            // The address stays, so that clients meet the dead node first.
            self.nodes[*n].as_ref().expect("it runs").signal(Signal::KILL);
        }
        for n in which {
            self.take(*n).kill();
        }
        pause(away);
        self.begin(which);
    }

    fn stop(&self, n: usize, away: Duration) {
        let node = self.nodes[n].as_ref().expect("it runs");
        node.signal(Signal::STOP);
        pause(away);
        node.signal(Signal::CONT);
    }
}

/// Waits for the length of a fault.
pub(crate) fn pause(length: Duration) {
    let end = Instant::now() + length;
    while let Some(left) = end.checked_duration_since(Instant::now()).filter(|left| !left.is_zero()) {
        std::thread::park_timeout(left);
    }
}
