//! [`Jobs`]: makes the owner of each job, and starts the tasks of a node.

use std::sync::Arc;

use super::dumps::Dumps;
use super::handle::Node;
use super::peer_setup::PeerSetup;
use super::peers::Peers;
use super::reporter::Reporter;
use super::shutdown::Shutdown;
use super::waiters::Waiters;
use super::writes::Writes;
use crate::model::Level;
use crate::platform::boxed::boxed;
use crate::raft::Options;
use crate::raft::listing::Listings;
use crate::raft::parts::Parts;
use crate::raft::recovery::Rewind;
use crate::raft::replica::EventFeed;
use crate::raft::tasks::{
    Backups, Compactor, DiskRelief, Elections, Epochs, Expiry, FloorRaise, HealthWatch, Leadership,
    Maintenance, MemoryWatch, QuorumDiskWatch, Readiness, RemovalWatch, TouchSender,
};
use crate::raft::write::Proposer;

/// The owners that a task shares with other tasks, with the start or with the [`Node`].
pub(super) struct Jobs {
    pub(super) leadership: Arc<Leadership>,
    epochs: Arc<Epochs>,
    floor: Arc<FloorRaise>,
    writes: Arc<Writes>,
    elections: Arc<Elections>,
    readiness: Arc<Readiness>,
    compactor: Arc<Compactor>,
    listings: Arc<Listings>,
    memory: Arc<MemoryWatch>,
}

impl Jobs {
    /// `first_level` is the level of a new cluster.
    pub(super) fn new(options: &Options, parts: &Parts, rewind: Rewind, first_level: Level) -> Jobs {
        let epochs = Arc::new(Epochs::new(rewind, parts.directory.clone()));
        let compactor = Arc::new(Compactor::new(parts, options.snapshot.every_s));
        let listings = Arc::new(Listings::new(parts));
        Jobs {
            leadership: Arc::new(Leadership::new(parts, epochs.clone(), options, first_level)),
            epochs,
            floor: Arc::new(FloorRaise::new(parts)),
            writes: Arc::new(Writes::new(parts)),
            elections: Arc::new(Elections::new(parts)),
            readiness: Arc::new(Readiness::new(parts)),
            memory: Arc::new(MemoryWatch::new(parts, compactor.clone(), listings.clone())),
            compactor,
            listings,
        }
    }

    /// Starts all tasks. The stop cuts a cancellable one off anywhere. Each of the others notices the stop by itself.
    pub(super) fn spawn(&self, options: &Options, parts: &Parts) {
        let Parts { tasks, core, .. } = parts;
        let proposer = Proposer::new(
            core,
            parts.batcher.clone(),
            parts.rounds.clone(),
            parts.committer.clone(),
            parts.memory.clone(),
            parts.disks.clone(),
            parts.touches.clone(),
        );
        // This task ends with the core. The health task reports the reason.
        tasks.spawn_finite("raft-batcher", boxed(proposer.run()));
        tasks.spawn_finite("raft-committer", boxed(parts.committer.clone().run(tasks.stopped())));
        if self.epochs.is_raise_due() {
            tasks.spawn_cancellable(
                "raft-rewind",
                boxed(self.epochs.clone().end_rewind(parts.barrier.clone())),
            );
        }
        tasks.spawn_cancellable("raft-offers", boxed(core.replica.lines.clone().lapse_offers()));
        tasks.spawn_cancellable("raft-lead", boxed(self.leadership.clone().run()));
        tasks.spawn_cancellable("raft-floor", boxed(self.floor.clone().run()));
        tasks.spawn_cancellable("raft-forwarder", boxed(self.writes.clone().forward_transactions()));
        tasks.spawn_cancellable("raft-batch-forwarder", boxed(self.writes.clone().forward_batches()));
        tasks.spawn_cancellable("raft-fences", boxed(self.writes.clone().request_fences()));
        tasks.spawn_cancellable(
            "raft-removal-watch",
            boxed(RemovalWatch::new(parts, options.peer.seeds.clone()).run()),
        );
        tasks.spawn_cancellable("raft-heartbeats", boxed(self.elections.clone().send_heartbeats()));
        tasks.spawn_cancellable("raft-elections", boxed(self.elections.clone().watch_leader()));
        tasks.spawn("raft-time-note", parts.time_note.clone().keep(tasks.stopped()));
        tasks.spawn_finite("raft-expiry", boxed(Expiry::new(parts).run()));
        tasks.spawn_finite("raft-contact", boxed(self.readiness.clone().run()));
        tasks.spawn_cancellable("raft-uplink", boxed(parts.leader.clone().watch_uplink()));
        tasks.spawn_cancellable("raft-defragment", boxed(self.memory.clone().defragment()));
        tasks.spawn_cancellable("raft-sizes", boxed(self.memory.clone().follow_load()));
        tasks.spawn_finite("raft-relief", boxed(DiskRelief::new(parts, self.compactor.clone()).run()));
        tasks.spawn_cancellable(
            "raft-disks",
            boxed(QuorumDiskWatch::new(parts, self.elections.clone()).run()),
        );
        tasks.spawn_finite("raft-seconds", boxed(Maintenance::new(parts).run()));
        tasks.spawn_cancellable("raft-touches", boxed(TouchSender::new(parts).run()));
        tasks.spawn_finite("raft-snapshots", boxed(self.compactor.clone().run()));
        tasks.spawn_finite("raft-health", boxed(HealthWatch::new(parts).run()));
        tasks.spawn_cancellable("raft-read-lease", boxed(parts.read_lease.clone().renew()));
    }

    pub(super) fn into_node(self, options: &Options, parts: &Parts, peers: &PeerSetup) -> Node {
        let Jobs { epochs, floor, writes, readiness, compactor, listings, memory, .. } = self;
        let backups = Arc::new(Backups::new(parts, compactor.clone(), options.clock.clone()));
        Node {
            boot: peers.boot as u64,
            identity: parts.identity,
            directory: parts.directory.clone(),
            runtime: parts.runtime.clone(),
            health: parts.health.clone(),
            replica: parts.core.replica.clone(),
            time: parts.core.time.clone(),
            leader: parts.leader.clone(),
            members: parts.members.clone(),
            reads: parts.reads.clone(),
            rounds: parts.rounds.clone(),
            contact: parts.contact.clone(),
            report: parts.report.clone(),
            waiters: Waiters::new(parts),
            feed: EventFeed::new(parts.core.replica.clone(), parts.identity.cluster),
            peers: Peers::new(parts),
            dumps: Dumps::new(parts, epochs),
            reporter: Reporter::new(parts, peers, readiness, writes.clone(), backups.clone()),
            shutdown: Shutdown::new(parts, writes.clone()),
            writes,
            listings,
            memory,
            compactor,
            backups,
            floor,
        }
    }
}
