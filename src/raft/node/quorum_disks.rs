//! Follows the disks of the other members while this node leads.
//!
//! Reports come with heartbeats, so a fast writer can fill the logs of the followers before the leader knows. Its log then ends
//! in entries that no quorum can store, and no flush commits behind them. A leader cannot take entries back. So it steps
//! aside: the others elect the longest of their own logs, and that replaces those entries.

use std::sync::atomic::Ordering;

use tokio::time::{Duration, Instant, sleep};

use super::group::Group;
use crate::platform::clock::ticks;
use crate::raft::admission::QuorumDisks;
use crate::raft::membership::{VoterDisks, elected_term};

const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// A leader beside full members steps aside once its next entry has not committed for this long.
const STUCK_TIME: Duration = Duration::from_secs(2);

/// The others have this many leases for their election.
const ELECTION_LEASES: u32 = 4;

/// Reads stop during an election, so a leader that nobody has replaced serves for this long before the next one.
const STEP_ASIDE_INTERVAL: Duration = Duration::from_secs(30);

impl Group {
    /// Tells the batcher which entries a quorum can store. Never returns.
    pub(super) async fn watch_quorum_disks(&self) {
        let mut ticks = ticks(CHECK_INTERVAL);
        let mut was_full = false;
        let mut last_commit = 0;
        let mut stuck_at = Instant::now() + STUCK_TIME;
        loop {
            ticks.tick().await;
            let disks = VoterDisks::of(&self.hard_state, &self.leader.roster);
            let Some((disks, term)) = disks.zip(elected_term(&self.raft, self.leader.node)) else {
                was_full = false;
                stuck_at = Instant::now() + STUCK_TIME;
                continue;
            };
            let last_index = self.log.state().last.map_or(0, |id| id.index);
            let state = disks.state();
            // No report covers an entry that is not in the log yet.
            let covered_index = if self.batcher.is_idle() { last_index } else { u64::MAX };
            self.batcher.disks.set_quorum(state, disks.room_bytes(covered_index));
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
                self.step_aside(term, last_index - commit).await;
                stuck_at = Instant::now() + STEP_ASIDE_INTERVAL;
            }
        }
    }

    /// Pauses the heartbeats until `term` has ended, or the others have had the time for an election. A full successor
    /// can hand leadership back between two checks, and the heartbeats of that new term must go out.
    async fn step_aside(&self, term: u64, entries: u64) {
        tracing::warn!(
            entries,
            "no quorum has disk space for the last entries: this leader lets the others elect one"
        );
        self.steps_aside.store(true, Ordering::Relaxed);
        let end = Instant::now() + ELECTION_LEASES * self.barrier.lease;
        while elected_term(&self.raft, self.leader.node) == Some(term) && Instant::now() < end {
            sleep(CHECK_INTERVAL).await;
        }
        self.steps_aside.store(false, Ordering::Relaxed);
    }
}
