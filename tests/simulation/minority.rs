//! Full, slow and hung disks on a minority, which may include the leader. The other hosts and the network have no fault.
//!
//! * **a healthy majority commits**: the pause between two acknowledged writes is bounded.
//! * **the log stays short**: a member that stores nothing does not keep the others from purging their logs.
//! * **catches up**: once its disk works again, a member gets all entries and is ready, without a restart.
//!
//! A seed has each fault once, and determines their order, their lengths and their victims.

use std::sync::Arc;

use kvorum::raft::Status;
use parking_lot::Mutex;
use tokio::time::{Duration, Instant, sleep};

use crate::history::History;
use crate::host::{Host, SYNC_US, World};
use crate::random::Random;
use crate::redis::{Connection, Reply};

/// One writer overwrites a value of this size, so the log grows and the store does not.
const VALUE_BYTES: usize = 4 << 10;

/// With this pause after each write, the log grows by less than 80 KiB a second.
const WRITE_PAUSE: Duration = Duration::from_millis(50);

/// A snapshot is due after this much log. A node checks that once a second.
const SNAPSHOT_BYTES: u64 = 32 << 10;

/// The log between two snapshots, the log since the newer one, and a partly purged segment, with a margin. Without a
/// purge, the log exceeds this within six seconds.
const MAX_LOG_BYTES: u64 = 384 << 10;

/// The leader has this long to notice that a member stores nothing, and to purge.
const NOTICE_TIME: Duration = Duration::from_secs(12);

/// The longest pause of writes beside bad followers. No write has to wait for them.
const MAX_PAUSE: Duration = Duration::from_secs(1);

/// The same if the leader is a victim. `guarantees.md` allows this time for a change of leader.
const MAX_LEADER_PAUSE: Duration = Duration::from_secs(10);

/// This covers the longest back-off between two attempts to send a snapshot.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(40);

const CHECK_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Clone, Copy, Debug)]
enum Fault {
    /// Another file takes the free space. The node may use the space that it frees.
    Filled,
    /// Another program also takes all space that the node frees.
    Full,
    Slow,
    /// A sync of the log does not return.
    Hung,
}

impl Fault {
    fn stops_the_log(self) -> bool {
        matches!(self, Fault::Full | Fault::Hung)
    }
}

/// The name of a violated invariant, and the evidence.
type Violation = (&'static str, String);

/// Three or five voters that purge their logs often.
pub(crate) fn voters(world: &World, random: &mut Random) -> Vec<Arc<Host>> {
    let all: Vec<usize> = (0..if random.percent(30) { 5 } else { 3 }).collect();
    let voter = |number: &usize| {
        let host = Host::new(*number, &all, false, world, random.fork(*number as u64));
        host.set_snapshot_bytes(SNAPSHOT_BYTES);
        host
    };
    all.iter().map(voter).collect()
}

/// Causes the faults, and checks the invariants.
pub(crate) struct Minority {
    pub(crate) random: Random,
    pub(crate) hosts: Arc<Vec<Arc<Host>>>,
    pub(crate) history: History,
}

/// One fault, from its start until its victims have caught up.
struct Episode {
    fault: Fault,
    victims: Vec<Arc<Host>>,
    healthy: Vec<Arc<Host>>,
    max_pause: Duration,
    /// When the last write was acknowledged.
    written: Mutex<Instant>,
}

impl Minority {
    /// Ends at the first violation, with all disks in order.
    pub(crate) async fn run(mut self) {
        let mut faults = vec![Fault::Filled, Fault::Full, Fault::Slow, Fault::Hung];
        while !faults.is_empty() {
            let fault = faults.swap_remove(self.random.index(faults.len()));
            let episode = self.draw(fault);
            let checked = tokio::select! {
                biased;
                checked = self.endure(&episode) => checked,
                () = episode.write() => Err(("alive", "a healthy host has stopped".to_owned())),
            };
            if let Err((what, seen)) = checked {
                return self.history.wrong(what, format!("{seen}; {}", episode.describe()));
            }
        }
    }

    /// Picks as many victims as a quorum can spare.
    fn draw(&mut self, fault: Fault) -> Episode {
        let mut healthy = self.hosts.to_vec();
        let mut victims = Vec::new();
        while victims.len() < self.hosts.len() / 2 {
            victims.push(healthy.remove(self.random.index(healthy.len())));
        }
        let has_leader = healthy.iter().any(|host| status(host).role == "leader");
        let max_pause = if has_leader { MAX_PAUSE } else { MAX_LEADER_PAUSE };
        // The first healthy host gets the writes.
        let first = self.random.index(healthy.len());
        healthy.swap(0, first);
        Episode { fault, victims, healthy, max_pause, written: Mutex::new(Instant::now()) }
    }

    async fn endure(&mut self, episode: &Episode) -> Result<(), Violation> {
        let extra = self.random.millis(2_000, 5_000);
        let length = extra + if episode.fault.stops_the_log() { NOTICE_TIME } else { NOTICE_TIME / 2 };
        self.history.note(format!("for {length:?}: {}", episode.describe()));
        for host in &episode.victims {
            match episode.fault {
                Fault::Filled => host.fill_disk(),
                Fault::Full => host.keep_disk_full(),
                Fault::Slow => host.set_latency(200_000 + self.random.below(1_300_000)),
                // The sync outlasts the fault, so that no second one is as long.
                Fault::Hung => host.set_sync_ms((length + 2 * CHECK_INTERVAL).as_millis() as u64),
            }
        }
        let checked = episode.check_for(length).await;
        self.history.note(format!("the fault ends: {}", episode.describe()));
        for host in &episode.victims {
            host.free_disk();
            host.set_latency(SYNC_US);
        }
        checked?;
        episode.catch_up().await
    }
}

impl Episode {
    /// Writes at a healthy host, until its process ends.
    async fn write(&self) {
        let Some(mut connection) = Connection::open(&self.healthy[0]) else { return };
        let command = format!("SET load {}", "x".repeat(VALUE_BYTES));
        while !connection.is_over() {
            if connection.call(&command).await == Reply::Null {
                *self.written.lock() = Instant::now();
            }
            sleep(WRITE_PAUSE).await;
        }
    }

    async fn check_for(&self, length: Duration) -> Result<(), Violation> {
        let began = Instant::now();
        while began.elapsed() < length {
            sleep(CHECK_INTERVAL).await;
            self.check_writes()?;
            if self.fault.stops_the_log() && began.elapsed() > NOTICE_TIME {
                self.check_logs()?;
            }
        }
        Ok(())
    }

    fn check_writes(&self) -> Result<(), Violation> {
        let pause = self.written.lock().elapsed();
        if pause > self.max_pause {
            return Err(("a healthy majority commits", format!("no write for {pause:?}")));
        }
        Ok(())
    }

    fn check_logs(&self) -> Result<(), Violation> {
        let stored = self.victims.iter().map(|host| status(host).last_log_index).max();
        for host in &self.healthy {
            let Status { wal, commit_index, .. } = status(host);
            if wal.bytes > MAX_LOG_BYTES {
                return Err(("the log stays short", format!("host {} has {} bytes", host.number, wal.bytes)));
            }
            // A short log proves nothing beside a member that keeps up.
            if stored >= Some(commit_index) {
                return Err(("the fault takes effect", "a victim has all entries".to_owned()));
            }
        }
        Ok(())
    }

    /// Waits until the victims have applied an entry that was written after the fault.
    async fn catch_up(&self) -> Result<(), Violation> {
        let began = Instant::now();
        let last = self.healthy.iter().map(|host| status(host).last_log_index).max();
        let has_caught_up = |host: &Arc<Host>| {
            let status = status(host);
            status.ready && !status.is_out_of_disk && Some(status.applied_index) > last
        };
        while !self.victims.iter().all(has_caught_up) {
            if began.elapsed() > CATCH_UP_TIMEOUT {
                return Err(("catches up", format!("not in {CATCH_UP_TIMEOUT:?}")));
            }
            sleep(CHECK_INTERVAL).await;
            self.check_writes()?;
        }
        Ok(())
    }

    fn describe(&self) -> String {
        let describe = |hosts: &[Arc<Host>]| {
            let states = hosts.iter().map(|host| {
                let Status { role, purged_index, applied_index, last_log_index, wal, .. } = status(host);
                let log = format!("{purged_index}..{last_log_index} in {} KiB", wal.bytes >> 10);
                format!("host {} ({role}, applied {applied_index}, log {log})", host.number)
            });
            states.collect::<Vec<_>>().join(", ")
        };
        format!("{:?} at {}, beside {}", self.fault, describe(&self.victims), describe(&self.healthy))
    }
}

fn status(host: &Host) -> Status {
    host.node().expect("no process ends here").0.status()
}
