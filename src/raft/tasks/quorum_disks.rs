//! [`QuorumDiskWatch`]: follows the disks of the other members while this node leads.
//!
//! Reports come with heartbeats, so a fast writer can fill the logs of the followers before the leader knows. Its log then ends
//! in entries that no quorum can store, and no flush commits behind them. A leader cannot take entries back. So it steps
//! aside: the others elect the longest of their own logs, and that replaces those entries.

use std::sync::Arc;

use tokio::time::{Duration, Instant};

use super::elections::Elections;
use crate::platform::clock::ticks;
use crate::raft::admission::{DiskSpace, QuorumDisks};
use crate::raft::consensus::Raft;
use crate::raft::consensus::outbound::Roster;
use crate::raft::log::{GroupLog, HardState};
use crate::raft::membership::{VoterDisks, elected_term};
use crate::raft::parts::Parts;
use crate::raft::replica::Replica;
use crate::raft::write::Batcher;

const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// A leader beside full members steps aside once its next entry has not committed for this long.
const STUCK_TIME: Duration = Duration::from_secs(2);

/// Reads stop during an election, so a leader that nobody has replaced serves for this long before the next one.
const STEP_ASIDE_INTERVAL: Duration = Duration::from_secs(30);

pub(crate) struct QuorumDiskWatch {
    node: u64,
    raft: Raft,
    roster: Roster,
    hard_state: Arc<HardState>,
    log: GroupLog,
    replica: Arc<Replica>,
    batcher: Arc<Batcher>,
    disks: Arc<DiskSpace>,
    elections: Arc<Elections>,
}

impl QuorumDiskWatch {
    pub(crate) fn new(parts: &Parts, elections: Arc<Elections>) -> QuorumDiskWatch {
        QuorumDiskWatch {
            node: parts.core.node,
            raft: parts.core.raft.clone(),
            roster: parts.core.roster.clone(),
            hard_state: parts.core.hard_state.clone(),
            log: parts.core.log.clone(),
            replica: parts.core.replica.clone(),
            batcher: parts.batcher.clone(),
            disks: parts.disks.clone(),
            elections,
        }
    }

    /// Tells the batcher which entries a quorum can store. Never returns.
    pub(crate) async fn run(self) {
        let mut ticks = ticks(CHECK_INTERVAL);
        let mut was_full = false;
        let mut last_commit = 0;
        let mut stuck_at = Instant::now() + STUCK_TIME;
        loop {
            ticks.tick().await;
            let disks = VoterDisks::of(&self.hard_state, &self.roster);
            let Some((disks, term)) = disks.zip(elected_term(&self.raft, self.node)) else {
                was_full = false;
                stuck_at = Instant::now() + STUCK_TIME;
                continue;
            };
            let last_index = self.log.state().last.map_or(0, |id| id.index);
            let state = disks.state();
            // No report covers an entry that is not in the log yet.
            let covered_index = if self.batcher.is_idle() { last_index } else { u64::MAX };
            self.disks.set_quorum(state, disks.room_bytes(covered_index));
            let is_full = state == QuorumDisks::Full;
            if is_full && !was_full {
                let members = disks.full_members();
                tracing::warn!(
                    ?members,
                    "no quorum has free disk space: the leader rejects writes until there is"
                );
            } else if was_full && !is_full {
                tracing::info!("a quorum has free disk space again");
            }
            was_full = is_full;

            let commit = self.hard_state.committed().max(self.replica.applied_index());
            if std::mem::replace(&mut last_commit, commit) != commit || commit >= last_index {
                stuck_at = Instant::now() + STUCK_TIME;
            } else if is_full && disks.can_elect() && Instant::now() >= stuck_at {
                tracing::warn!(
                    entries = last_index - commit,
                    "no quorum has disk space for the last entries: this leader lets the others elect one"
                );
                self.elections.step_aside(term).await;
                stuck_at = Instant::now() + STEP_ASIDE_INTERVAL;
            }
        }
    }
}
