//! [`Group`]: everything that a node has once for each raft group.
//!
//! ```text
//!            barrier --> leader ---------+                    host (once a process): log, directory, tasks
//!  read  ------^           |             v
//!                          +--> roster, hard state            core: raft, log, state machine, snapshots
//!                          v             ^
//!  write --> batcher (this node leads)   |                    members: membership and its changes
//!            forwarder (another leads) --+
//! ```
//!
//! A node opens one group, which holds all keys. A group knows its [`Host`] and no other group. So a second
//! group would be started beside the first one.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64};

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Duration, Instant};

use super::core::{Core, Peers};
use super::host::Host;
use super::indexes::Indexes;
use super::lag::Lag;
use super::leadership::Leadership;
use crate::engine::commands::Batch;
use crate::model::{Level, Timestamp};
use crate::platform::clock::Stopwatch;
use crate::raft::Options;
use crate::raft::admission::{MemoryLimit, Sizer};
use crate::raft::consensus::{Committer, Raft};
use crate::raft::inbound::MemberHandles;
use crate::raft::log::{GroupLog, HardState};
use crate::raft::membership::{Members, MembersConfig};
use crate::raft::read::{Contact, LeaderTracker, MAX_LEADER_LEASE, ReadBarrier, ReadLease};
use crate::raft::recovery::TimeNote;
use crate::raft::replica::{LruSample, Replica};
use crate::raft::snapshots::Snapshots;
use crate::raft::time::ClusterTime;
use crate::raft::write::{Batcher, Forwarder, Write};

/// A node whose log has lacked a committed entry for this long is not ready. By default, a read times out after five seconds.
const MAX_LOG_LAG: Duration = Duration::from_secs(3);

/// The same for its store. This is longer, because a long entry delays all nodes at once, and no other node would serve better.
const MAX_STORE_LAG: Duration = Duration::from_secs(10);

/// One raft group on this node.
pub(super) struct Group {
    pub(super) host: Arc<Host>,
    pub(super) raft: Raft,
    pub(super) committer: Committer,
    /// The group's records in the log of the process.
    pub(super) log: GroupLog,
    /// Index up to which the log is purged durably; `None` once the log has failed.
    pub(super) purged: watch::Receiver<Option<u64>>,
    pub(super) hard_state: Arc<HardState>,
    pub(super) replica: Arc<Replica>,
    pub(super) snapshots: Snapshots,
    /// Seconds between two snapshots, if anything has changed.
    pub(super) snapshot_every_s: u64,
    pub(super) sizer: Sizer,
    pub(super) indexes: Indexes,
    /// Held for writing during a snapshot of the policy. An operator waits for that, because a busy small store nearly always has one.
    pub(super) policy_turn: tokio::sync::RwLock<()>,
    pub(super) last_snapshot: LastSnapshot,
    pub(super) time: Arc<ClusterTime>,
    pub(super) time_note: Arc<TimeNote>,
    /// A sample of the keys that were read lately.
    pub(super) touches: Arc<LruSample>,
    /// Proposes while this node leads.
    pub(super) batcher: Arc<Batcher>,
    /// Sends writes to the leader while another node leads.
    pub(super) forwarder: Forwarder<Write>,
    /// The same for batches of commands.
    pub(super) batch_forwarder: Forwarder<Arc<Batch>>,
    /// The start and the serial number of the last wait of a blocked client.
    pub(super) last_arrival: Mutex<(Timestamp, u64)>,
    pub(super) leadership: Leadership,
    /// Why the leader has not raised the level to the floor.
    pub(super) floor_obstacle: Mutex<Option<String>>,
    pub(super) leader: Arc<LeaderTracker>,
    pub(super) barrier: Arc<ReadBarrier>,
    pub(super) read_lease: ReadLease,
    pub(super) members: Arc<Members>,
    pub(super) contact: Contact,
    pub(super) log_lag: Lag,
    pub(super) store_lag: Lag,
    /// Set while this leader wants the others to elect one of them.
    pub(super) steps_aside: AtomicBool,
    /// Until then this node gives no vote. A lease may still rest on a promise that it made before its
    /// restart.
    pub(super) quiet_until: Option<Instant>,
}

impl Group {
    /// Assembles the group. Only the core runs yet.
    pub(super) fn new(
        options: &Options,
        host: &Arc<Host>,
        core: Core,
        (advertise, first_level, peers): (&str, Level, Peers),
    ) -> Group {
        let election = Duration::from_millis(options.raft.election_max_ms);
        let touches = Arc::new(LruSample::default());
        let sizing = options.sizing().on_disk(host.wal.disk_bytes());
        let memory = MemoryLimit::new(Arc::clone(&core.replica), sizing);
        let lines = Arc::clone(&core.replica.lines);
        let batcher = Arc::new(Batcher::new(Arc::clone(&touches), host.wal.clone(), memory, lines));
        let leadership = Leadership::new(&core, host, Arc::clone(&batcher), options, first_level);
        let committer = core.committer(options, peers);
        let time_note = core.time_note(host);
        let Core { raft, roles, log, purged, hard_state, replica, snapshots, time, roster, .. } = core;
        let node = host.identity.node;
        let leader = LeaderTracker::new(
            raft.clone(),
            roles,
            node,
            Arc::clone(&batcher),
            roster,
            Arc::clone(&hard_state),
        );
        let leader = Arc::new(leader.silent_after(election));
        let barrier = Arc::new(ReadBarrier::new(
            Arc::clone(&leader),
            Arc::clone(&hard_state),
            Arc::clone(&replica),
            Arc::clone(&time),
            election,
        ));
        let config = members_config(options, advertise);
        let members = Members::new(
            Arc::clone(&leader),
            Arc::clone(&hard_state),
            log.clone(),
            Arc::clone(&replica),
            config,
        );
        // A sole voter has made no promise to another member.
        let must_be_quiet = peers == Peers::Voters && hard_state.promised().is_some();
        Group {
            host: Arc::clone(host),
            raft,
            committer,
            read_lease: ReadLease::new(Arc::clone(&barrier), log.clone(), Arc::clone(&options.clock)),
            log,
            purged,
            hard_state,
            forwarder: Forwarder::new(replica.level_cell()),
            batch_forwarder: Forwarder::new(replica.level_cell()),
            replica,
            last_snapshot: LastSnapshot::new(snapshots.index().unwrap_or(0), host.wal.stats().bytes),
            snapshots,
            snapshot_every_s: options.snapshot.every_s,
            sizer: Sizer::new(sizing),
            indexes: Indexes::default(),
            policy_turn: Default::default(),
            time,
            time_note: Arc::new(time_note),
            touches,
            batcher,
            leadership,
            last_arrival: Mutex::default(),
            floor_obstacle: Mutex::default(),
            contact: Contact::new(Arc::clone(&leader)),
            log_lag: Lag::new(MAX_LOG_LAG),
            store_lag: Lag::new(MAX_STORE_LAG),
            leader,
            barrier,
            members: Arc::new(members),
            steps_aside: AtomicBool::new(false),
            quiet_until: must_be_quiet.then(|| Instant::now() + election.max(MAX_LEADER_LEASE)),
        }
    }

    /// The parts of the group that answer messages of other members.
    pub(super) fn member_handles(&self) -> MemberHandles {
        MemberHandles {
            roster: self.leader.roster.clone(),
            raft: self.raft.clone(),
            barrier: Arc::clone(&self.barrier),
            members: Arc::clone(&self.members),
            touches: Arc::clone(&self.touches),
            snapshots: self.snapshots.clone(),
            wal: self.host.wal.clone(),
            upcalls: Arc::clone(&self.host.dispatcher.upcalls),
            max_unflushed_bytes: 2 * self.sizer.sizing().replication_bytes(),
            quiet_until: self.quiet_until,
            refuses_entries: Arc::default(),
            closing: Arc::clone(&self.host.closing),
        }
    }
}

fn members_config(options: &Options, advertise: &str) -> MembersConfig {
    MembersConfig {
        replace_after: options.peer.replace_after,
        advertise: advertise.to_owned(),
        seeds: options.peer.seeds.clone(),
        level_auto_raise_after: options.peer.level_auto_raise_after,
        hand_over_after: options.peer.hand_over_after,
    }
}

/// The state of the log when the last snapshot was taken.
#[derive(Debug)]
pub(super) struct LastSnapshot {
    /// The last entry in the snapshot.
    pub(super) index: AtomicU64,
    /// Bytes that this process had appended to the log by then.
    pub(super) appended_bytes: AtomicU64,
    /// Bytes of log that the start found, until the first snapshot.
    pub(super) carried_bytes: AtomicU64,
    /// The largest size of the store since then. The maximum if that is not known.
    pub(super) peak_bytes: AtomicU64,
    /// The time since then.
    pub(super) taken: Mutex<Stopwatch>,
    /// The time of the last log line about a snapshot.
    pub(super) logged: Mutex<Option<Instant>>,
    /// The same for an undo window that a full disk has cut short.
    pub(super) undo_logged: Mutex<Option<Instant>>,
}

impl LastSnapshot {
    /// The state at a start. `index` is the last entry of the newest snapshot. `carried_bytes` is the length
    /// of the log that the start found.
    pub(super) fn new(index: u64, carried_bytes: u64) -> LastSnapshot {
        LastSnapshot {
            index: AtomicU64::new(index),
            appended_bytes: AtomicU64::new(0),
            carried_bytes: AtomicU64::new(carried_bytes),
            peak_bytes: AtomicU64::new(u64::MAX),
            taken: Mutex::new(Stopwatch::start()),
            logged: Mutex::default(),
            undo_logged: Mutex::default(),
        }
    }
}
