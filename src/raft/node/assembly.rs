//! Assembles the shared parts of a node around its raft core, from the bottom up. No task runs yet.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::time::{Duration, Instant};

use super::core::{Others, committer};
use super::peer_setup::PeerSetup;
use crate::platform::disk::{Ballast, Lock};
use crate::raft::Options;
use crate::raft::admission::{DiskSpace, MemoryLimit, Sizer};
use crate::raft::consensus::Core;
use crate::raft::health::Health;
use crate::raft::membership::{LocalReport, Members, MembersConfig};
use crate::raft::parts::Parts;
use crate::raft::read::{Contact, LeaderTracker, MAX_LEADER_LEASE, ReadBarrier, ReadLease, Reads};
use crate::raft::recovery::TimeNote;
use crate::raft::replica::LruSample;
use crate::raft::write::{Batcher, Rounds};
use crate::storage::directory::Directory;
use crate::storage::wal::{Identity, Wal};

/// The open data directory of a member.
pub(super) struct Files {
    pub(super) identity: Identity,
    pub(super) directory: Directory,
    pub(super) lock: Lock,
    pub(super) wal: Wal,
}

/// Call this on the runtime that raft runs on.
pub(super) fn assemble(
    options: &Options,
    files: Files,
    peers: &PeerSetup,
    core: Core,
    others: Others,
) -> Parts {
    let Files { identity, directory, lock, wal } = files;
    let Core { replica, snapshots, time, hard_state, .. } = &core;
    let lease = Duration::from_millis(options.raft.election_max_ms);
    let sizing = options.sizing().on_disk(wal.disk_bytes());
    let health = Arc::<Health>::default();

    let memory = Arc::new(MemoryLimit::new(replica.clone(), sizing));
    let disks = Arc::new(DiskSpace::new(wal.clone()));
    let batcher = Arc::new(Batcher::new(memory.clone(), disks.clone(), replica.lines.changed.clone()));

    let touches = Arc::<LruSample>::default();
    let leader = Arc::new(LeaderTracker::new(&core, batcher.clone(), lease));
    let barrier = Arc::new(ReadBarrier::new(&core, leader.clone(), lease));
    let read_lease = Arc::new(ReadLease::new(&core, leader.clone(), options.clock.clone()));
    let reads = Reads::new(
        &core,
        leader.clone(),
        barrier.clone(),
        read_lease.clone(),
        batcher.clone(),
        touches.clone(),
        health.clone(),
    );

    let report = Arc::new(LocalReport::new(&core, leader.clone(), memory.clone(), disks.clone()));
    let config = members_config(options, &peers.advertise);
    let members =
        Members::new(&core, leader.clone(), batcher.clone(), memory.clone(), report.clone(), config);

    // A sole voter has made no promise to another member.
    let must_be_quiet = others == Others::Voters && hard_state.promised().is_some();
    Parts {
        advertise: peers.advertise.clone(),
        lock: Arc::new(Mutex::new(Some(lock))),
        ballast: Ballast::new(options.disk.clone(), &options.data_dir),
        runtime: Handle::current(),
        tasks: peers.tasks.clone(),
        upcalls: peers.upcalls.clone(),
        committer: committer(&core, options, others),
        time_note: Arc::new(TimeNote::new(
            directory.clone(),
            identity.cluster,
            time.clone(),
            replica.clone(),
        )),
        quiet_until: must_be_quiet.then(|| Instant::now() + lease.max(MAX_LEADER_LEASE)),
        sizer: Arc::new(Sizer::new(sizing, wal.clone(), replica.clone(), snapshots.clone(), memory.clone())),
        rounds: Arc::new(Rounds::new(&core, batcher.clone(), memory.clone(), peers.upcalls.clone())),
        contact: Arc::new(Contact::new(leader.clone())),
        reads: Arc::new(reads),
        members: Arc::new(members),
        identity,
        directory,
        wal,
        health,
        core,
        lease,
        memory,
        disks,
        batcher,
        touches,
        leader,
        barrier,
        read_lease,
        report,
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
