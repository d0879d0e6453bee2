//! The start of a raft group: its core, the cluster if this node creates it, and the group's tasks.
//!
//! ```text
//! recovered -> core runs -> [creates the cluster] -> answers members -> tasks run -> serves
//!      sole voter: -> is elected -> has applied its log -> [new cluster: writes its settings] -> serves
//! ```

use std::sync::Arc;

use futures_util::future::BoxFuture;
use tokio::time::{Duration, Instant};

use super::core::{Core, Peers, died};
use super::group::Group;
use super::host::Host;
use super::peer_setup::PeerSetup;
use super::removal_watch;
use crate::platform::boxed::{boxed, spawn_blocking};
use crate::raft::consensus::Raft;
use crate::raft::log::GroupLog;
use crate::raft::recovery::Recovery;
use crate::raft::{Failure, OpenError, Options, WriteError};
use crate::storage::snapshot::Folder;

/// How often a start checks whether its node leads.
const ELECTED_INTERVAL: Duration = Duration::from_millis(10);

/// How long a failed start waits for its tasks to end.
pub(super) const FAILED_START_TIMEOUT: Duration = Duration::from_secs(30);

impl Group {
    /// Starts a group with its recovered log and store. Returns when the group can serve requests. A sole
    /// voter leads by then.
    pub(super) async fn start(
        options: &Options,
        host: &Arc<Host>,
        recovered: (GroupLog, Folder, Recovery),
        peers: PeerSetup,
    ) -> Result<Arc<Group>, OpenError> {
        let first_level = host.directory.first_level()?;
        let core = Core::start(options, host, recovered, &peers).await?;
        let raft = core.raft.clone();
        let others = match core.begin(host, &peers.advertise).await {
            Ok(others) => others,
            Err(error) => {
                stop_early(&raft, host).await;
                return Err(error);
            }
        };
        let group = Arc::new(Group::new(options, host, core, (&peers.advertise, first_level, others)));
        peers.dispatcher.open(group.member_handles());
        group.spawn_tasks();
        group.spawn(
            "raft-read-lease",
            |group| async move { group.until_stopped(group.read_lease.renew()).await },
        );
        if others != Peers::Voters
            && let Err(error) = group.elected().await
        {
            group.batcher.close();
            host.tasks.stop(Instant::now() + FAILED_START_TIMEOUT).await;
            stop_early(&raft, host).await;
            return Err(match error {
                NotLeading::DiskFull => OpenError::NoSpace(options.data_dir.clone()),
                NotLeading::Died(failure) => died(failure),
            });
        }
        Ok(group)
    }

    fn spawn_tasks(self: &Arc<Group>) {
        self.spawn("raft-batcher", |group| async move {
            let time = Arc::clone(&group.time);
            let replica = Arc::clone(&group.replica);
            // This task ends with the core. The health task reports the reason.
            group.batcher.run(group.committer.clone(), time, replica, group.leader.roster.clone()).await;
        });
        self.spawn(
            "raft-committer",
            |group| async move { group.committer.run(group.host.tasks.stopped()).await },
        );
        if self.host.epochs.is_raise_due() {
            self.spawn("raft-rewind", |group| async move {
                group.until_stopped(group.host.epochs.end_rewind(&group.barrier)).await;
            });
        }
        self.spawn("raft-offers", |group| async move {
            group.until_stopped(group.replica.lines.lapse_offers()).await
        });
        self.spawn("raft-lead", |group| async move { group.until_stopped(group.leadership.run()).await });
        self.spawn("raft-floor", |group| async move { group.until_stopped(group.reach_floor()).await });
        self.spawn("raft-forwarder", |group| async move { group.until_stopped(group.forwarder.run()).await });
        self.spawn("raft-batch-forwarder", |group| async move {
            group.until_stopped(group.batch_forwarder.run()).await
        });
        self.spawn("raft-fences", |group| async move { group.until_stopped(group.request_fences()).await });
        self.spawn("raft-removal-watch", |group| async move {
            group.until_stopped(removal_watch::watch(&group.members, &group.host)).await;
        });
        self.spawn(
            "raft-heartbeats",
            |group| async move { group.until_stopped(group.send_heartbeats()).await },
        );
        self.spawn("raft-elections", |group| async move { group.until_stopped(group.watch_leader()).await });
        let time_note = Arc::clone(&self.time_note);
        self.host.tasks.spawn("raft-time-note", time_note.keep(self.host.tasks.stopped()));
        self.spawn("raft-expiry", |group| async move { group.propose_due_removals().await });
        self.spawn("raft-contact", |group| async move { group.sample_contact().await });
        self.spawn(
            "raft-uplink",
            |group| async move { group.until_stopped(group.leader.watch_uplink()).await },
        );
        self.spawn("raft-defragment", |group| async move { group.until_stopped(group.defragment()).await });
        self.spawn("raft-sizes", |group| async move { group.until_stopped(group.follow_load()).await });
        self.spawn("raft-relief", |group| async move { group.relieve_full_disk().await });
        self.spawn(
            "raft-disks",
            |group| async move { group.until_stopped(group.watch_quorum_disks()).await },
        );
        self.spawn("raft-seconds", |group| async move { group.every_second().await });
        self.spawn(
            "raft-touches",
            |group| async move { group.until_stopped(group.send_prompt_touches()).await },
        );
        self.spawn("raft-snapshots", |group| async move { group.keep_snapshots().await });
        self.spawn("raft-health", |group| async move {
            let Host { health, wal, tasks, .. } = &*group.host;
            health.watch(&group.leader, wal, &group.replica, tasks).await;
        });
    }

    /// Runs `work` as a task of the node. A task that ends before the node stops counts as broken. So a task
    /// whose work is done waits for the stop.
    pub(super) fn spawn<F>(self: &Arc<Group>, name: &'static str, work: impl FnOnce(Arc<Group>) -> F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        self.spawn_boxed(name, boxed(work(Arc::clone(self))));
    }

    fn spawn_boxed(&self, name: &'static str, work: BoxFuture<'static, ()>) {
        let stopped = self.host.tasks.stopped();
        self.host.tasks.spawn(name, async move {
            work.await;
            stopped.await;
        });
    }

    pub(super) async fn until_stopped(&self, work: impl Future<Output = ()>) {
        tokio::select! {
            () = work => {}
            () = self.host.tasks.stopped() => {}
        }
    }

    /// Waits until this sole voter leads, has applied its log, and the cluster has its settings.
    async fn elected(&self) -> Result<(), NotLeading> {
        let mut unseeded = self.leadership.unseeded.subscribe();
        loop {
            if self.batcher.term().is_some() {
                // From here on the first read already knows that no other voter can depose this node.
                self.members.maintain().await;
                return Ok(());
            }
            if *unseeded.borrow_and_update() == Some(WriteError::OutOfDisk) {
                return Err(NotLeading::DiskFull);
            }
            let progress = self.replica.wait_until(|_| self.batcher.term().is_some());
            tokio::select! {
                () = progress => {}
                () = tokio::time::sleep(ELECTED_INTERVAL) => {}
                failure = self.host.health.failed() => return Err(NotLeading::Died(failure)),
                _ = unseeded.changed() => {}
            }
        }
    }
}

/// Why a sole voter did not become leader.
enum NotLeading {
    /// The disk has no room for its first entry.
    DiskFull,
    Died(Failure),
}

/// Stops raft and closes the log after a failed start.
async fn stop_early(raft: &Raft, host: &Host) {
    host.wal.give_up_waiting();
    if let Err(error) = raft.shutdown().await {
        tracing::warn!(%error, "the raft core did not stop cleanly");
    }
    let wal = host.wal.clone();
    // The log has reported its error already. No write was acknowledged, so nothing is lost.
    let _ = spawn_blocking(move || wal.close()).await;
}
