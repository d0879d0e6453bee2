//! [`Elections`]: the timers of elections, for a leader's heartbeats and a voter's campaigns.
//!
//! ```text
//! last message of the leader, or own vote
//!   |---------- lease ----------|-- election timeout, doubled for each campaign --| pre-vote, and again after each timeout
//!                               '-- this voter's turn, if the leader is gone --| pre-vote
//! ```
//!
//! Neither the sync of a vote nor a pause of this process counts as silence of the others.
//!
//! A silent leader may only be slow, so the timeout is random. A port that accepts no connection leaves no such doubt. The
//! voters then stand in the order of their ids, so that they do not split the vote.
//!
//! Leases do not depend on these timers: openraft neither begins nor grants a pre-vote during a lease.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use openraft::ServerState;
use openraft::async_runtime::WatchReceiver;
use tokio::time::{Duration, Instant, sleep, sleep_until};

use crate::platform::clock::ticks;
use crate::platform::system::random_id;
use crate::raft::consensus::Raft;
use crate::raft::consensus::outbound::Roster;
use crate::raft::log::{HardState, Silence};
use crate::raft::membership::elected_term;
use crate::raft::parts::Parts;
use crate::raft::peer::CallError;
use crate::raft::peer::message::{Notes, PeerRequest};
use crate::raft::read::LeaderTracker;
use crate::raft::replica::Replica;
use crate::raft::types::RoleChanges;
use crate::raft::write::Batcher;

/// One voter's turn is this part of the lease.
const TURNS_PER_LEASE: u32 = 16;

/// The election timeout doubles at most this often.
const MAX_DOUBLINGS: u32 = 3;

/// While a leader steps aside, the others have this many leases for their election.
const ELECTION_LEASES: u32 = 4;

const TERM_CHECK_INTERVAL: Duration = Duration::from_millis(100);

pub(crate) struct Elections {
    node: u64,
    raft: Raft,
    roles: RoleChanges,
    roster: Roster,
    hard_state: Arc<HardState>,
    replica: Arc<Replica>,
    leader: Arc<LeaderTracker>,
    batcher: Arc<Batcher>,
    lease: Duration,
    quiet_until: Option<Instant>,
    /// Set while this leader wants the others to elect one of them.
    steps_aside: AtomicBool,
}

impl Elections {
    pub(crate) fn new(parts: &Parts) -> Elections {
        Elections {
            node: parts.core.node,
            raft: parts.core.raft.clone(),
            roles: parts.core.roles.subscribe(),
            roster: parts.core.roster.clone(),
            hard_state: parts.core.hard_state.clone(),
            replica: parts.core.replica.clone(),
            leader: parts.leader.clone(),
            batcher: parts.batcher.clone(),
            lease: parts.lease,
            quiet_until: parts.quiet_until,
            steps_aside: AtomicBool::new(false),
        }
    }

    /// Sends heartbeats whenever this node leads. Returns when the raft core has ended.
    pub(crate) async fn send_heartbeats(self: Arc<Self>) {
        let mut roles = self.roles.subscribe();
        loop {
            self.send_heartbeats_as_leader().await;
            if !roles.changed().await {
                return;
            }
        }
    }

    async fn send_heartbeats_as_leader(&self) {
        let interval = Duration::from_millis(self.raft.config().heartbeat_interval);
        let mut heartbeats = ticks(interval);
        let mut last_heard = None;
        // It grows by ticks, so a pause of this process does not count.
        let mut silence = Duration::ZERO;
        heartbeats.tick().await;
        while self.is_elected() {
            let heard = self.leader.majority_heard(self.leader.membership().membership());
            silence = if std::mem::replace(&mut last_heard, heard) == heard {
                silence + interval
            } else {
                Duration::ZERO
            };
            self.roster
                .pause_heartbeats(self.must_pause(silence) || self.steps_aside.load(Ordering::Relaxed));
            if self.raft.trigger().heartbeat().await.is_err() {
                return;
            }
            heartbeats.tick().await;
        }
    }

    /// Heartbeats of a leader without a majority would keep the members that get them from voting for another one. So they
    /// pause for a lease and an election timeout, and then go on for as long.
    fn must_pause(&self, silence: Duration) -> bool {
        // A new leader must first open its connections.
        let is_new = self.batcher.term().is_none();
        let timeout = if is_new { self.leader.silent_after() } else { self.leader.majority_timeout() };
        let period_ms = 2 * self.lease.as_millis();
        silence.checked_sub(timeout).is_some_and(|time| (time.as_millis() / period_ms).is_multiple_of(2))
    }

    /// Pauses the heartbeats until `term` has ended, or the others have had the time for an election. A full successor
    /// can hand leadership back between two checks, and the heartbeats of that new term must go out.
    pub(super) async fn step_aside(&self, term: u64) {
        self.steps_aside.store(true, Ordering::Relaxed);
        let end = Instant::now() + ELECTION_LEASES * self.lease;
        while elected_term(&self.raft, self.node) == Some(term) && Instant::now() < end {
            sleep(TERM_CHECK_INTERVAL).await;
        }
        self.steps_aside.store(false, Ordering::Relaxed);
    }

    /// Stands for election whenever no leader is heard. Never returns.
    pub(crate) async fn watch_leader(self: Arc<Self>) {
        loop {
            self.campaign_during(self.hard_state.election_timer.silence()).await;
        }
    }

    /// Returns once that silence has ended.
    async fn campaign_during(&self, silence: Silence) -> Option<()> {
        let lease = self.lease;
        let wait_until = async |at| {
            sleep_until(at).await;
            (self.hard_state.election_timer.silence() == silence).then_some(())
        };
        if silence.is_saving {
            sleep(lease / 4).await;
            return None;
        }
        if let Some(since) = silence.since {
            wait_until(since + lease * 3 / 4).await?;
            // The rest counts from now, so that the leader has time for a heartbeat after a pause of this machine.
            let lease_end = Instant::now() + lease / 4;
            let gone = self.gone_leader(lease / 4).await;
            wait_until(lease_end + gone.map_or(Duration::ZERO, |leader| self.turn_after(leader))).await?;
            if let Some(leader) = gone.filter(|_| self.may_campaign()) {
                tracing::info!(leader, "the leader accepts no connections: this node stands for election");
                self.campaign().await;
            }
        }
        // A pre-vote that fails disturbs no other campaign, so only the first one backs off.
        let mut timeouts = 1 << silence.campaigns.min(MAX_DOUBLINGS);
        loop {
            let timeout = self.election_timeout();
            for _ in 0..std::mem::replace(&mut timeouts, 1) {
                wait_until(Instant::now() + timeout).await?;
            }
            self.campaign().await;
        }
    }

    fn may_campaign(&self) -> bool {
        // A lease may rest on a promise from before the restart.
        let is_quiet = self.quiet_until.is_some_and(|until| Instant::now() < until);
        !is_quiet && !self.is_elected() && !self.replica.diverged.load(Ordering::SeqCst)
    }

    async fn campaign(&self) {
        if self.may_campaign() {
            tracing::debug!("this node asks for pre-votes");
            // The health task reports the end of the core.
            _ = self.raft.trigger().elect(true).await;
        }
    }

    fn is_elected(&self) -> bool {
        self.raft.server_metrics().borrow_watched().state == ServerState::Leader
    }

    fn election_timeout(&self) -> Duration {
        let config = self.raft.config();
        let spread_ms = config.election_timeout_max - config.election_timeout_min;
        Duration::from_millis(config.election_timeout_min + random_id() as u64 % spread_ms)
    }

    /// The leader that this node follows, if its port accepts no connection.
    async fn gone_leader(&self, timeout: Duration) -> Option<u64> {
        let leader = self.raft.server_metrics().borrow_watched().current_leader;
        let leader = leader.filter(|leader| *leader != self.node)?;
        let probe = self.roster.handle(leader)?.call(PeerRequest::Notes(Notes::default()), timeout).await;
        matches!(probe, Err(CallError::Unsent(_))).then_some(leader)
    }

    /// The time from the end of that leader's lease to this voter's turn.
    fn turn_after(&self, leader: u64) -> Duration {
        let before =
            self.leader.membership().voter_ids().filter(|id| *id != leader && *id < self.node).count();
        // The first turn stays free: the last message may have reached the others later.
        self.lease / TURNS_PER_LEASE * (1 + before as u32)
    }
}
