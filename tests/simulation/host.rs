//! A simulated machine: its disk, its clocks, and its present process.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use kvorum::platform::disk::{Disk, Faulty};
use kvorum::raft;
use kvorum::raft::{Failure, Node, OpenError, Options, PeerConfig, Retired, SnapshotConfig, YieldPolicy};
use kvorum::storage::wal;
use parking_lot::Mutex;
use tokio::time::{Duration, Instant};
use tokio_util::sync::CancellationToken;

use crate::clock::SimClock;
use crate::disk::SlowDisk;
use crate::history::History;
use crate::net::Net;
use crate::processor::Processor;
use crate::quiet::Threads;
use crate::random::Random;

/// Where every data directory is, each on the disk of its own host.
pub(crate) const DATA: &str = "/data";

/// The file of the cluster secret, on the same disk.
const SECRET_FILE: &str = "/secret";

/// The content of that file at each start.
pub(crate) const SECRET: &str = "the secret of the simulation";

/// The port of host 0.
const PORT: u16 = 7_000;

/// The port of host 0 in the fixtures of three members.
const RECORDED_PORT: u16 = 20_092;

/// Longest time of a sync on a healthy disk, in microseconds.
pub(crate) const SYNC_US: u64 = 2_000;

/// The sudden end of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Crash {
    /// The process is killed. Its writes stay, synced or not. The system closes its connections.
    Kill,
    /// The machine loses its power. Unsynced writes are lost at random, and peers get no notice.
    Power,
}

/// A process that is alive.
pub(crate) struct Life {
    pub(crate) disk: SlowDisk,
    /// The node, once it has opened.
    pub(crate) node: Arc<Mutex<Option<Arc<Node>>>>,
    /// Cancelled at its end. Later output is ignored.
    pub(crate) over: CancellationToken,
    pub(crate) since: Instant,
}

/// A machine.
pub(crate) struct Host {
    pub(crate) number: usize,
    pub(crate) clock: SimClock,
    pub(crate) processor: Arc<Processor>,
    latency_us: Arc<Mutex<(u64, u64)>>,
    listen: SocketAddr,
    pub(crate) seeds: Vec<String>,
    pub(crate) learner: bool,
    /// The timeouts of its next process.
    raft: Mutex<raft::Config>,
    /// The snapshot policy of its next process.
    snapshot: Mutex<SnapshotConfig>,
    /// Whether its next process has a cluster secret.
    has_secret: Mutex<bool>,
    /// The contents of the disk while no process runs.
    image: Mutex<Faulty>,
    life: Mutex<Option<Life>>,
    random: Mutex<Random>,
    net: Net,
    threads: Threads,
    history: History,
}

/// The state that all hosts of a simulation share.
#[derive(Clone)]
pub(crate) struct World {
    pub(crate) net: Net,
    pub(crate) threads: Threads,
    pub(crate) history: History,
    pub(crate) begin: Instant,
}

/// Where host `number` listens.
pub(crate) fn address(number: usize) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], PORT + number as u16))
}

fn number_of(address: SocketAddr) -> usize {
    usize::from(address.port() - if address.port() < RECORDED_PORT { PORT } else { RECORDED_PORT })
}

impl Host {
    /// A host without seeds has no peer port.
    pub(crate) fn new(
        number: usize,
        seeds: &[usize],
        learner: bool,
        world: &World,
        mut random: Random,
    ) -> Arc<Host> {
        let clock = SimClock::new(world.begin, random.millis(0, 10_000_000));
        Arc::new(Host {
            number,
            clock,
            processor: Arc::new(Processor::new(random.fork(2))),
            latency_us: Arc::new(Mutex::new((SYNC_US / 4, SYNC_US))),
            listen: address(number),
            seeds: seeds.iter().map(|seed| address(*seed).to_string()).collect(),
            learner,
            raft: Mutex::default(),
            snapshot: Mutex::new(SnapshotConfig { every_s: 1_000_000, ..SnapshotConfig::default() }),
            has_secret: Mutex::new(false),
            image: Mutex::new(Faulty::new()),
            life: Mutex::new(None),
            random: Mutex::new(random),
            net: world.net.clone(),
            threads: world.threads.clone(),
            history: world.history.clone(),
        })
    }

    /// One of the three members of a fixture, at its recorded address.
    pub(crate) fn recorded(number: usize, image: Faulty, world: &World, random: Random) -> Arc<Host> {
        let peers = [0, 1, 2].map(|n| SocketAddr::from(([127, 0, 0, 1], RECORDED_PORT + n)));
        let new = Arc::into_inner(Host::new(number, &[], false, world, random)).expect("it has one owner");
        let seeds = peers.map(|peer| peer.to_string()).into();
        Arc::new(Host { listen: peers[number], seeds, image: Mutex::new(image), ..new })
    }

    /// Makes its next process run the challenge on each connection.
    pub(crate) fn give_secret(&self) {
        *self.has_secret.lock() = true;
    }

    /// Replaces the file of secrets of its running process.
    pub(crate) fn write_secrets(&self, lines: &str) {
        self.life.lock().as_ref().expect("it runs").disk.faulty.put(SECRET_FILE.as_ref(), lines.as_bytes());
    }

    fn options(&self, disk: &SlowDisk) -> Options {
        Options {
            wal: wal::Config { segment_bytes: 64 << 10, cache_bytes: 32 << 10, ..wal::Config::default() },
            raft: *self.raft.lock(),
            wal_keep_bytes: 0,
            snapshot: *self.snapshot.lock(),
            peer: PeerConfig {
                listen: (!self.seeds.is_empty()).then_some(self.listen),
                seeds: self.seeds.clone(),
                learner: self.learner,
                replace_after: Duration::from_secs(3),
                secret_file: self.has_secret.lock().then(|| SECRET_FILE.into()),
                ..PeerConfig::default()
            },
            state_hash_every: 8,
            yield_policy: Arc::clone(&self.processor) as Arc<dyn YieldPolicy>,
            ..Options::new(DATA, Arc::new(disk.clone()), Arc::new(self.clock.clone()))
        }
    }

    /// The node, if it serves.
    pub(crate) fn node(&self) -> Option<(Arc<Node>, CancellationToken)> {
        let life = self.life.lock();
        let life = life.as_ref()?;
        let node = life.node.lock().clone()?;
        Some((node, life.over.clone()))
    }

    /// Whether it serves, and says that it is ready.
    pub(crate) fn is_ready(&self) -> bool {
        self.node().is_some_and(|(node, _)| node.status().ready)
    }

    pub(crate) fn is_up(&self) -> bool {
        self.life.lock().is_some()
    }

    /// For how long the present process has lived.
    pub(crate) fn age(&self) -> Duration {
        self.life.lock().as_ref().map_or(Duration::ZERO, |life| life.since.elapsed())
    }

    /// Starts a process on the present contents of the disk.
    pub(crate) fn start(self: &Arc<Self>) {
        let faulty = self.image.lock().clone();
        if *self.has_secret.lock() {
            faulty.put(SECRET_FILE.as_ref(), SECRET.as_bytes());
        }
        let random = self.random.lock().fork(1);
        let disk = SlowDisk::new(faulty, self.threads.clone(), random, Arc::clone(&self.latency_us));
        let (node, over) = (Arc::new(Mutex::new(None)), CancellationToken::new());
        let socket = Arc::new(self.net.boot(self.number, number_of));
        let opening = Node::open_over(self.options(&disk), Some(socket));
        self.history.note(format!("host {} starts", self.number));
        let (host, place, end) = (Arc::clone(self), Arc::clone(&node), over.clone());
        tokio::spawn(async move {
            let opened = tokio::select! {
                opened = opening => opened,
                () = end.cancelled() => return,
            };
            match opened {
                Ok(opened) => host.live(opened, &place, &end).await,
                Err(error) => host.refused(&error, &end),
            }
        });
        *self.life.lock() = Some(Life { disk, node, over, since: Instant::now() });
    }

    async fn live(&self, node: Arc<Node>, place: &Mutex<Option<Arc<Node>>>, end: &CancellationToken) {
        self.history.note(format!("host {} serves as node {}", self.number, node.status().node.0));
        *place.lock() = Some(node.clone());
        let failure = tokio::select! {
            biased;
            () = end.cancelled() => None,
            failure = node.failed() => Some(failure),
        };
        match failure {
            Some(Failure::Retired(why)) => self.retire(why),
            Some(failure) => {
                self.history.wrong("alive", format!("host {} cannot go on: {failure}", self.number));
                end.cancelled().await;
            }
            None => {}
        }
        *place.lock() = None;
        // The result does not matter on a disk without power. Only tasks and threads must end.
        let _ = node.close().await;
    }

    fn refused(&self, error: &OpenError, end: &CancellationToken) {
        match error {
            _ if end.is_cancelled() => {}
            OpenError::Retired(_, why) => self.retire(*why),
            _ => self.history.wrong("starts", format!("host {} refuses to start: {error}", self.number)),
        }
    }

    /// Empties the directory of a node that is no longer a member. A node that has left would set its files
    /// aside by itself, but the faulty disk cannot move directories.
    fn retire(&self, why: Retired) {
        self.crash(Crash::Kill);
        self.history.note(format!("host {} is no member any more: {why}", self.number));
        self.wipe();
    }

    /// Ends the process at once.
    pub(crate) fn crash(&self, crash: Crash) {
        let Some(life) = self.life.lock().take() else { return };
        self.history.note(format!("host {} crashes: {crash:?}", self.number));
        self.net.kill(self.number, crash == Crash::Power);
        life.over.cancel();
        *life.node.lock() = None;
        let image = match crash {
            Crash::Kill => life.disk.faulty.after_kill(),
            Crash::Power => life.disk.faulty.after_power_cut(self.random.lock().next()),
        };
        *self.image.lock() = image;
        life.disk.cut();
    }

    /// Stops the process in an orderly way. The disk keeps its contents.
    pub(crate) async fn stop(&self) {
        let Some((node, _)) = self.node() else { return };
        self.history.note(format!("host {} stops", self.number));
        let Some(life) = self.life.lock().take() else { return };
        life.disk.free();
        if let Err(failure) = node.close().await {
            self.history.wrong("stops", format!("host {}: {failure}", self.number));
        }
        *self.image.lock() = life.disk.faulty.after_kill();
        *life.node.lock() = None;
        life.over.cancel();
    }

    /// The disk is lost, while no process runs.
    pub(crate) fn wipe(&self) {
        self.history.note(format!("the disk of host {} is lost", self.number));
        *self.image.lock() = Faulty::new();
    }

    /// The contents of the disk while no process runs.
    pub(crate) fn image(&self) -> Faulty {
        self.image.lock().clone()
    }

    /// Replaces the disk with a copy of `image`, while no process runs.
    pub(crate) fn set_image(&self, image: &Faulty) {
        *self.image.lock() = image.after_kill();
    }

    /// Sets the election timeout from its next start on.
    pub(crate) fn set_election(&self, max_ms: u64) {
        let election_min_ms = max_ms / 2;
        let heartbeat_ms = (election_min_ms / 2).min(50);
        *self.raft.lock() = raft::Config { heartbeat_ms, election_min_ms, election_max_ms: max_ms };
    }

    /// Sets the bytes of log between two snapshots from its next start on.
    pub(crate) fn set_snapshot_bytes(&self, bytes: u64) {
        self.snapshot.lock().every_bytes = bytes;
    }

    pub(crate) fn set_latency(&self, most_us: u64) {
        *self.latency_us.lock() = (most_us / 4, most_us);
    }

    /// Lets every sync take exactly this long.
    pub(crate) fn set_sync_ms(&self, time_ms: u64) {
        *self.latency_us.lock() = (time_ms * 1_000, time_ms * 1_000);
    }

    /// Fills the disk with another file.
    pub(crate) fn fill_disk(&self) {
        if let Some(life) = self.life.lock().as_ref() {
            let space = life.disk.space(Path::new(DATA)).expect("the faulty disk knows");
            life.disk.faulty.set_capacity(Some(space.size_bytes - space.free_bytes));
        }
    }

    /// As [`Host::fill_disk`], but the file also takes the space that the node frees.
    pub(crate) fn keep_disk_full(&self) {
        if let Some(life) = self.life.lock().as_ref() {
            life.disk.faulty.keep_full();
        }
    }

    /// There is space again, whatever process runs by now.
    pub(crate) fn free_disk(&self) {
        self.history.note(format!("the disk of host {} has space again", self.number));
        if let Some(life) = self.life.lock().as_ref() {
            life.disk.faulty.set_capacity(None);
        }
        self.image.lock().set_capacity(None);
    }

    /// The directory of the log.
    pub(crate) fn wal_dir() -> &'static Path {
        Path::new("/data/wal")
    }
}
