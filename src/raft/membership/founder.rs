//! Keeps a node that has lost its disk from creating a second cluster.
//!
//! A node without other seeds cannot ask whether its cluster exists. But the leader of that cluster keeps calling the lost
//! member at this address. So the node listens first, and after such a call it only joins.
//!
//! It does not notice a cluster that is down or cut off, or that has another secret.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::time::{Duration, Instant, sleep};

use super::bootstrap::{Formation, NewMember};
use crate::raft::Config;

/// The node listens at least this long. A leader tries an unreachable member twice a second.
const MIN_LISTEN_TIME: Duration = Duration::from_secs(2);

/// It also listens for this many election timeouts, because it may have been the leader itself.
const ELECTION_TIMEOUTS: u32 = 4;

/// It listens this many times as long once a candidate has called, whose election may be slow.
const ELECTION_FACTOR: u32 = 5;

const CHECK_INTERVAL: Duration = Duration::from_millis(100);

const REPORT_INTERVAL: Duration = Duration::from_secs(10);

const ADVICE: &str = "a running cluster has a member at this node's peer address, so the node creates no second one: run \
     `kvorum cluster add PEER_ADDRESS --data-dir DIR` on another member, or restart with cluster.force_new=true for an \
     empty cluster";

/// The rejected calls that were meant for a member at this node's address. Other shards and new nodes make none.
#[derive(Default)]
pub(in crate::raft) struct MissedCalls {
    of_member: AtomicBool,
    of_leader: AtomicBool,
}

impl MissedCalls {
    pub(in crate::raft) fn note_member(&self) {
        self.of_member.store(true, Ordering::Relaxed);
    }

    pub(in crate::raft) fn note_leader(&self) {
        self.of_leader.store(true, Ordering::Relaxed);
    }

    /// Whether a leader calls in time.
    pub(in crate::raft) async fn listen(&self, config: &Config) -> bool {
        let time = MIN_LISTEN_TIME.max(Duration::from_millis(config.election_max_ms) * ELECTION_TIMEOUTS);
        tracing::info!(?time, "listening for a cluster that knows this address, before creating one");
        let started = Instant::now();
        while !self.of_leader.load(Ordering::Relaxed) {
            let factor = if self.of_member.load(Ordering::Relaxed) { ELECTION_FACTOR } else { 1 };
            if started.elapsed() >= time * factor {
                return false;
            }
            sleep(CHECK_INTERVAL).await;
        }
        true
    }
}

/// Waits until an operator adds this node to the cluster that has called it. `obstacle` gets the reason for the wait.
pub(in crate::raft) async fn await_invitation(
    formation: &Formation,
    address: &str,
    obstacle: &OnceLock<&'static str>,
) -> NewMember {
    obstacle.get_or_init(|| ADVICE);
    let mut report = Instant::now();
    loop {
        if let Some(member) = formation.accept_invitation().await {
            return member;
        }
        if report <= Instant::now() {
            tracing::warn!(peer_address = address, "{ADVICE}");
            report = Instant::now() + REPORT_INTERVAL;
        }
        sleep(CHECK_INTERVAL).await;
    }
}
