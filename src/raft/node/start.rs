//! The start of a member: its core, the cluster if this node creates it, and its tasks.
//!
//! ```text
//! recovered -> core runs -> [creates the cluster] -> responds to members -> tasks run -> serves
//!      sole voter: -> is elected -> has applied its log -> [new cluster: writes its settings] -> serves
//! ```

use tokio::time::{Duration, Instant};

use super::assembly::{Files, assemble};
use super::core::{self, Others, died};
use super::handle::Node;
use super::jobs::Jobs;
use super::peer_setup::PeerSetup;
use crate::platform::boxed::{boxed, spawn_blocking};
use crate::raft::consensus::Raft;
use crate::raft::inbound::MemberHandles;
use crate::raft::parts::Parts;
use crate::raft::recovery::Recovered;
use crate::raft::tasks::Leadership;
use crate::raft::{Failure, OpenError, Options, WriteError};
use crate::storage::wal::{Identity, Wal};

/// How often a start checks whether its node leads.
const ELECTED_INTERVAL: Duration = Duration::from_millis(10);

/// How long a failed start waits for its tasks to end.
pub(super) const FAILED_START_TIMEOUT: Duration = Duration::from_secs(30);

/// Starts a member with its recovered log and store. Returns when it can serve requests. A sole voter leads by then.
pub(super) async fn start(
    options: &Options,
    identity: Identity,
    recovered: Recovered,
    peers: PeerSetup,
) -> Result<(Node, Parts), OpenError> {
    let Recovered { directory, lock, wal, log, folder, recovery, rewind } = recovered;
    let first_level = directory.first_level()?;
    let core = boxed(core::start(options, identity, &directory, log, folder, recovery, &peers)).await?;
    let others = match core::begin(&core, identity, &directory, &peers.advertise).await {
        Ok(others) => others,
        Err(error) => {
            stop_early(&core.raft, &wal).await;
            return Err(error);
        }
    };
    let parts = assemble(options, Files { identity, directory, lock, wal }, &peers, core, others);
    let jobs = Jobs::new(options, &parts, rewind, first_level);
    peers.dispatcher.open(MemberHandles::new(&parts));
    jobs.spawn(options, &parts);
    if others != Others::Voters
        && let Err(error) = elected(&parts, &jobs.leadership).await
    {
        parts.batcher.close();
        parts.tasks.stop(Instant::now() + FAILED_START_TIMEOUT).await;
        stop_early(&parts.core.raft, &parts.wal).await;
        drop(parts.lock.lock().take());
        return Err(match error {
            NotLeading::DiskFull => OpenError::NoSpace(options.data_dir.clone()),
            NotLeading::Died(failure) => died(failure),
        });
    }
    Ok((jobs.into_node(options, &parts, &peers), parts))
}

/// Waits until this sole voter leads, has applied its log, and the cluster has its settings.
async fn elected(parts: &Parts, leadership: &Leadership) -> Result<(), NotLeading> {
    let mut unseeded = leadership.seed_failures();
    loop {
        if parts.batcher.term().is_some() {
            // From here on the first read already knows that no other voter can depose this node.
            parts.members.maintain().await;
            return Ok(());
        }
        if *unseeded.borrow_and_update() == Some(WriteError::OutOfDisk) {
            return Err(NotLeading::DiskFull);
        }
        let progress = parts.core.replica.wait_until(|_| parts.batcher.term().is_some());
        tokio::select! {
            () = progress => {}
            () = tokio::time::sleep(ELECTED_INTERVAL) => {}
            failure = parts.health.failed() => return Err(NotLeading::Died(failure)),
            _ = unseeded.changed() => {}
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
async fn stop_early(raft: &Raft, wal: &Wal) {
    wal.give_up_waiting();
    if let Err(error) = raft.shutdown().await {
        tracing::warn!(%error, "the raft core did not stop cleanly");
    }
    let wal = wal.clone();
    // The log has reported its error already. No write was acknowledged, so nothing is lost.
    let _ = spawn_blocking(move || wal.close()).await;
}
