//! Log lines about the leader and the members: one when a member goes, one when it is back, and a reminder
//! each minute.
//!
//! The node checks once a second. openraft logs each message that fails, and its lines are silenced
//! (`telemetry::logs`). So an hour of trouble makes a few lines.

use std::collections::BTreeMap;

use tokio::time::{Duration, Instant};

use super::members::Members;
use super::presence::PRESENCE_TIMEOUT;

/// Time between two reminders.
const REMINDER_INTERVAL: Duration = Duration::from_secs(60);

/// Trouble with a member that answers heartbeats is logged after this time. A broken stream is usually opened
/// again sooner.
const STREAM_TROUBLE_DELAY: Duration = Duration::from_secs(5);

/// A slow disk or link is logged after this time.
const SLOWNESS_DELAY: Duration = Duration::from_secs(3);

/// A member that joins has this time to create its log and respond for the first time.
const JOIN_GRACE: Duration = Duration::from_secs(5);

/// A missing leader is logged after this time. A shorter gap is an election.
const ELECTION_GRACE: Duration = Duration::from_secs(3);

/// For a node that waits for a quorum to admit it, or to make it a voter.
pub(crate) const NO_QUORUM_ADVICE: &str = "if a majority has lost its data, this wait never ends: delete all pods of a cache \
                                           without volumes to start it empty, or follow docs/operate/runbooks.md#lost-quorum";

/// The state that the log last reported.
#[derive(Default)]
pub(crate) struct Notices {
    leader: Option<u64>,
    leaderless: Option<Trouble>,
    /// Members in trouble, as seen by this node as the leader.
    members: BTreeMap<u64, Trouble>,
    /// Members whose disk or link is too slow.
    slow: BTreeMap<u64, Trouble>,
    /// When this leader first saw each member; `None` for those that were members before it led.
    joined: BTreeMap<u64, Option<Instant>>,
}

struct Trouble {
    since: Instant,
    /// When the log last reported it; `None` if not yet.
    logged_at: Option<Instant>,
}

impl Trouble {
    fn begin() -> Trouble {
        Trouble { since: Instant::now(), logged_at: None }
    }

    /// Whether a log line is due now: the first one after `delay`, then the reminders.
    fn is_due(&mut self, delay: Duration) -> bool {
        let is_due = match self.logged_at {
            None => self.since.elapsed() >= delay,
            Some(logged_at) => logged_at.elapsed() >= REMINDER_INTERVAL,
        };
        if is_due {
            self.logged_at = Some(Instant::now());
        }
        is_due
    }

    /// How long the trouble lasted, in seconds, if the log reported it.
    fn lasted_s(&self) -> Option<u64> {
        self.logged_at.map(|_| self.since.elapsed().as_secs())
    }
}

impl Notices {
    /// Logs the changes since the last call.
    pub(crate) fn log_changes(&mut self, members: &Members) {
        self.log_slowness(members);
        self.log_leader(members);
        self.log_members(members);
    }

    fn log_slowness(&mut self, members: &Members) {
        let membership = members.leader.membership();
        // A figure that wavers around its limit is logged no more often than one that stays above it.
        self.slow.retain(|id, trouble| {
            members.latency(*id).warning.is_some()
                || trouble.logged_at.is_some_and(|at| at.elapsed() < REMINDER_INTERVAL)
        });
        for (id, member) in membership.nodes() {
            let Some(reason) = members.latency(*id).warning else { continue };
            let trouble = self.slow.entry(*id).or_insert_with(Trouble::begin);
            if trouble.is_due(SLOWNESS_DELAY) {
                tracing::warn!(
                    member = id,
                    address = &*member.advertise,
                    reason,
                    "a member is too slow: requests may time out"
                );
            }
        }
    }

    fn log_leader(&mut self, members: &Members) {
        let Some(leader) = members.leader.live_leader() else {
            if self.leaderless.get_or_insert_with(Trouble::begin).is_due(ELECTION_GRACE) {
                let what = if members.batcher.term().is_some() {
                    "too few voters respond to this leader: it acknowledges no writes"
                } else if members.since().is_some() {
                    "too few voters store the first entry of this leader: writes and linearizable reads wait"
                } else {
                    "this node has no contact with a leader: writes and linearizable reads wait"
                };
                let slow_disk = members.latency(members.node).warning;
                let reasons: Vec<_> = slow_disk.into_iter().chain(members.vote_troubles()).collect();
                let reasons = (!reasons.is_empty()).then(|| reasons.join("; "));
                let advice = is_learner(members).then_some(NO_QUORUM_ADVICE);
                tracing::warn!(last_leader = self.leader, reasons, advice, "{what}");
            }
            return;
        };
        let leaderless_s = self.leaderless.take().and_then(|trouble| trouble.lasted_s());
        let is_own = leader == members.node;
        if self.leader != Some(leader) || leaderless_s.is_some() {
            match leaderless_s {
                Some(leaderless_s) => tracing::info!(leader, leaderless_s, "there is a leader again"),
                None if is_own => {}
                None => tracing::info!(leader, "this node follows a leader"),
            }
        }
        self.leader = Some(leader);
    }

    fn log_members(&mut self, members: &Members) {
        if members.since().is_none() {
            self.members.clear();
            self.joined.clear();
            return;
        }
        let membership = members.leader.membership();
        self.members.retain(|id, _| membership.get_node(id).is_some());
        let now = (!self.joined.is_empty()).then(Instant::now);
        self.joined = membership.nodes().map(|(id, _)| (*id, *self.joined.get(id).unwrap_or(&now))).collect();
        for (id, member) in membership.nodes().filter(|(id, _)| **id != members.node) {
            if self.joined[id].is_some_and(|at| at.elapsed() < JOIN_GRACE)
                && members.heartbeats(*id).response.is_none()
            {
                continue;
            }
            let Some(reason) = members.trouble(*id) else {
                let away_s = self.members.remove(id).and_then(|trouble| trouble.lasted_s());
                // A member that was rolled back responds, but it is rejected.
                if let Some(away_s) = away_s.filter(|_| members.roster.rolled_back(*id).is_none()) {
                    tracing::info!(
                        member = id,
                        address = &*member.advertise,
                        away_s,
                        "a member follows again"
                    );
                }
                continue;
            };
            let answers = members.reported_silence(*id) < PRESENCE_TIMEOUT;
            let delay = if answers { STREAM_TROUBLE_DELAY } else { Duration::ZERO };
            let trouble = self.members.entry(*id).or_insert_with(Trouble::begin);
            if answers && members.roster.rolled_back(*id).is_some() {
                // The log has reported the rollback as an error, so only the reminders follow.
                trouble.logged_at.get_or_insert_with(Instant::now);
            }
            if trouble.is_due(delay) {
                let what =
                    if answers { "a member does not accept entries" } else { "a member does not respond" };
                tracing::warn!(member = id, address = &*member.advertise, reason, "{what}");
            }
        }
    }
}

/// Whether this node is no full voter yet. A node that has just been admitted may not even know the members.
fn is_learner(members: &Members) -> bool {
    let membership = members.leader.membership();
    let configs = membership.get_joint_config();
    configs.is_empty() || configs.iter().any(|voters| !voters.contains(&members.node))
}
