//! The state machine and the snapshot builder that openraft calls. Both delegate to the replica.

use std::io;
use std::mem::take;
use std::sync::Arc;

use futures_util::{Stream, TryStreamExt};
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::{EntryPayload, OptionalSend, RaftSnapshotBuilder};
use tokio_util::sync::DropGuard;

use crate::engine::store::Effects;
use crate::platform::boxed::{boxed, spawn_blocking};
use crate::raft::YieldPolicy;
use crate::raft::admission::Throttle;
use crate::raft::log::PayloadReader;
use crate::raft::replica::Replica;
use crate::raft::snapshots::{Snapshot, SnapshotFile, Snapshots};
use crate::raft::types::{Entry, LogId, SnapshotMeta, StoredMembership, TypeConfig};

/// The raft core.
pub(crate) type Raft = openraft::Raft<TypeConfig, StateMachine>;

/// Applies committed entries.
pub(crate) struct StateMachine {
    pub(crate) replica: Arc<Replica>,
    pub(crate) snapshots: Snapshots,
    effects: Effects,
    yield_policy: Arc<dyn YieldPolicy>,
    /// Commands since the last pause.
    commands: usize,
    throttle: Throttle,
    /// Signals that openraft has dropped the state machine. Openraft does so when its task ends, also after a
    /// panic, and does not report it.
    _on_drop: DropGuard,
}

impl StateMachine {
    pub(crate) fn new(
        replica: Arc<Replica>,
        snapshots: Snapshots,
        yield_policy: Arc<dyn YieldPolicy>,
    ) -> StateMachine {
        let gone = replica.state_machine_gone.clone().drop_guard();
        StateMachine {
            replica,
            snapshots,
            effects: Effects::default(),
            yield_policy,
            commands: 0,
            throttle: Throttle::default(),
            _on_drop: gone,
        }
    }

    pub(crate) async fn apply_entry(&mut self, Entry { log_id: id, payload }: &Entry) -> io::Result<()> {
        match payload {
            EntryPayload::Blank => self.replica.apply_other(id, None),
            EntryPayload::Membership(membership) => {
                let membership = StoredMembership::new(Some(*id), membership.clone());
                self.replica.apply_other(id, Some(membership));
            }
            EntryPayload::Normal(proposal) => {
                let side_bytes = self.replica.readings.side_bytes();
                let yield_policy = (&*self.yield_policy, &mut self.commands);
                self.replica.apply(id, proposal, &mut self.effects, yield_policy).await?;
                self.drop_garbage();
                if self.replica.readings.side_bytes() > side_bytes {
                    boxed(self.yield_to_snapshot(side_bytes)).await;
                }
            }
        }
        Ok(())
    }

    /// Lets other tasks run between two entries, if the policy says so.
    pub(crate) async fn pause(&mut self) {
        if let Some(pause) = self.yield_policy.pause(self.commands) {
            self.commands = 0;
            pause.await;
        }
    }

    /// Slows apply while old values pile up for a running snapshot. They had `before_bytes` before the last entry.
    async fn yield_to_snapshot(&mut self, before_bytes: u64) {
        let bytes = self.replica.readings.side_bytes();
        // The other half is for the values that the snapshot is writing.
        let max_bytes = self.snapshots.side_buffer_bytes().div_ceil(2);
        if bytes > max_bytes / 2 {
            self.snapshots.hurry();
        }
        // The delay grows until it suits the speed of the disk.
        let weight = (bytes / max_bytes).saturating_pow(3);
        let is_behind = || self.replica.read().side_bytes() as u64 > max_bytes;
        self.throttle.pass((bytes - before_bytes).saturating_mul(weight), is_behind).await;
    }

    /// Frees the old keyspace after a FLUSHALL. It may hold millions of entries, so a separate thread frees
    /// it.
    fn drop_garbage(&mut self) {
        let garbage = take(&mut self.effects.garbage);
        self.effects.clear();
        if garbage.is_empty() {
            return;
        }
        let removals = Arc::clone(&self.replica.removals);
        let index = self.effects.position();
        let at = self.replica.now();
        drop(spawn_blocking(move || {
            garbage.iter().for_each(|garbage| removals.note_cleared(garbage, index, at));
        }));
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = SnapshotFile;
    type SnapshotBuilder = Builder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        let applied = self.replica.applied.lock();
        Ok((applied.last, applied.membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin + OptionalSend,
    {
        let mut payloads = PayloadReader::default();
        while let Some((entry, responder)) = entries.try_next().await? {
            let entry = payloads.fill(&self.replica.log, entry, entries.size_hint().0)?;
            self.apply_entry(&entry).await?;
            if let Some(responder) = responder {
                responder.send(());
            }
            self.pause().await;
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Builder {
        Builder { replica: Arc::clone(&self.replica), snapshots: self.snapshots.clone() }
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, file: SnapshotFile) -> io::Result<()> {
        self.snapshots.install(&self.replica, meta, file).await
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        Ok(self.snapshots.current())
    }
}

/// Gives openraft the newest snapshot that it has not adopted yet. Takes one if there is none.
pub(crate) struct Builder {
    replica: Arc<Replica>,
    snapshots: Snapshots,
}

impl RaftSnapshotBuilder<TypeConfig> for Builder {
    type SnapshotData = SnapshotFile;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        self.snapshots.adopt_or_take(&self.replica).await
    }
}
