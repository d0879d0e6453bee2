//! [`Latency`]: how long a member's disk and its link to the leader take, and whether a cluster tolerates that.

use std::collections::BTreeMap;

use super::members::Members;
use super::presence::PRESENCE_TIMEOUT;
use crate::model::{ClockOffset, NodeId};
use crate::raft::peer::message::MemberOverview;
use crate::raft::time::CLOCK_ADVICE;

/// The longest sync that `guarantees.md` allows.
const MAX_SYNC_MS: u64 = 500;

/// The longest round trip that it allows, in percent of `raft.election_max_ms`.
const MAX_ROUND_TRIP_PERCENT: u64 = 40;

/// The longest round trip with any settings. A read at a follower may need two, and has a second for them.
const MAX_ROUND_TRIP_MS: u64 = 400;

/// The reason why a member that responds stores no entries.
pub(super) const HUNG_DISK: &str = "its disk hangs";

const WAITS_TO_STOP: &str = "it waits for the permission to stop: its log has the reason";

const FOREIGN_FILES: &str = "it has files of Redis that the cluster has not loaded: see its log";

/// The start of the warning about a setting or a password that a member has not applied.
pub(crate) const NOT_APPLIED: &str = "not applied: ";

pub(crate) type Latencies = BTreeMap<NodeId, Latency>;

#[derive(Clone, Debug, Default)]
pub(crate) struct Latency {
    pub(crate) sync_us: Option<u64>,
    /// `None` for the leader itself.
    pub(crate) round_trip_us: Option<u64>,
    pub(crate) is_slow: bool,
    /// Names what needs attention, such as a slow disk or link.
    pub(crate) warning: Option<String>,
    pub(crate) version: Option<String>,
    pub(crate) resident_bytes: Option<u64>,
}

impl Members {
    /// The latency of a member with all its warnings, which operators see in one place.
    pub(super) fn check_member(&self, member: &MemberOverview) -> Latency {
        let latency = self.check_latency(member.sync_us, member.round_trip_us);
        let files = member.has_foreign_files.then(|| FOREIGN_FILES.to_owned());
        Latency {
            warning: joined([
                latency.warning,
                files,
                member.waits_to_stop.then(|| WAITS_TO_STOP.to_owned()),
                member.uplink_error.as_ref().map(|error| format!("it cannot connect to the leader: {error}")),
                self.check_memory(member),
                check_clock(member.clock_offset_ms),
                member.unapplied.as_ref().map(|reason| format!("{NOT_APPLIED}{reason}")),
            ]),
            version: member.version.clone(),
            resident_bytes: member.resident_bytes,
            ..latency
        }
    }

    /// Compares the container of a member with the store and its limit.
    fn check_memory(&self, member: &MemberOverview) -> Option<String> {
        let max_mib = self.replica.readings.max_bytes() >> 20;
        if let Some(bytes) = member.capacity_bytes.filter(|bytes| self.memory.is_held_at(*bytes)) {
            return Some(format!(
                "short of memory: its container holds {} MiB of keys, and the limit is {max_mib} MiB",
                bytes >> 20
            ));
        }
        let advised_mib = member.advised_bytes?.div_ceil(1 << 20);
        (max_mib > advised_mib).then(|| {
            format!(
                "small container: it holds about {advised_mib} MiB of keys, and the limit is {max_mib} MiB"
            )
        })
    }

    /// The latency of a member. Only the leader knows that of the others, and only while they respond.
    pub(super) fn latency(&self, node: u64) -> Latency {
        let roster = &self.roster;
        if node == self.node {
            return self.check_latency(self.local.sync_latency().sync_us(), None);
        }
        if !self.presence(node).responds() {
            return Latency::default();
        }
        let round_trip_us = roster.round_trip(node).map(|time| time.as_micros() as u64);
        self.check_latency(roster.report(node).and_then(|report| report.sync_us), round_trip_us)
    }

    /// Compares the figures of a member with the limits.
    pub(super) fn check_latency(&self, sync_us: Option<u64>, round_trip_us: Option<u64>) -> Latency {
        let check = |cause: &str, time_us: Option<u64>, max_ms: u64| {
            let time_ms = (time_us? + 500) / 1_000;
            (time_ms > max_ms).then(|| format!("{cause} takes {time_ms} ms, more than {max_ms} ms"))
        };
        let max_round_trip_ms = self.raft.config().election_timeout_max * MAX_ROUND_TRIP_PERCENT / 100;
        let warnings = [
            check("slow disk: a sync", sync_us, MAX_SYNC_MS),
            check(
                "slow link: a round trip to the leader",
                round_trip_us,
                max_round_trip_ms.min(MAX_ROUND_TRIP_MS),
            ),
        ];
        let warning = joined(warnings);
        Latency { sync_us, round_trip_us, is_slow: warning.is_some(), warning, ..Latency::default() }
    }

    /// Whether a member stores no entries because of its disk.
    pub(super) fn has_hung_disk(&self, node: u64) -> bool {
        match node == self.node {
            true => self.local.sync_latency().is_hung(),
            false => {
                self.rejects_for_hung_disk(node)
                    || self.roster.report(node).is_some_and(|report| report.has_hung_disk)
            }
        }
    }

    /// Whether a member takes no heartbeats because it waits for its disk, such as a former leader that stores the new term.
    pub(super) fn rejects_for_hung_disk(&self, node: u64) -> bool {
        self.roster.since_hung_rejection(node).is_some_and(|time| time < PRESENCE_TIMEOUT)
    }
}

fn check_clock(offset_ms: i64) -> Option<String> {
    let side = if offset_ms > 0 { "ahead of" } else { "behind" };
    (!ClockOffset::from_millis(offset_ms).is_zero()).then(|| {
        format!("its clock is {} s {side} cluster time. {CLOCK_ADVICE}", offset_ms.unsigned_abs() / 1_000)
    })
}

fn joined(warnings: impl IntoIterator<Item = Option<String>>) -> Option<String> {
    warnings.into_iter().flatten().reduce(|all, next| format!("{all}; {next}"))
}
