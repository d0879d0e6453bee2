//! The table of members.

use crate::api::ui::health::{Names, Tone};
use crate::api::ui::words::{count, number, size};
use crate::model::NodeId;
use crate::platform::text::latency;
use crate::service::{ClusterView, Latencies, Latency, MemberState, MemberStatus};

/// A member.
pub(super) struct Member {
    pub(super) id: u64,
    pub(super) name: String,
    /// The address at which other members reach it.
    pub(super) address: String,
    pub(super) role: &'static str,
    pub(super) tone: Tone,
    pub(super) state: &'static str,
    /// The reason for a bad state.
    pub(super) reason: Option<String>,
    pub(super) lag: String,
    pub(super) level: String,
    /// The last entry after which its state matched that of the others.
    pub(super) agreed: Option<String>,
    pub(super) version: String,
    pub(super) memory: Option<String>,
    /// Free space of its disk.
    pub(super) disk: String,
    pub(super) sync: String,
    pub(super) round_trip: String,
    pub(super) may_lead: bool,
    pub(super) may_vote: bool,
}

/// All members, by their numbers.
pub(super) fn members(view: &ClusterView, latencies: &Latencies) -> Vec<Member> {
    let names = Names::of(&view.cluster);
    view.cluster.members.iter().map(|member| shown(member, view, latencies, &names)).collect()
}

fn shown(member: &MemberStatus, view: &ClusterView, latencies: &Latencies, names: &Names) -> Member {
    let Latency { sync_us, round_trip_us, warning, is_slow, version, resident_bytes } =
        latencies.get(&member.node).cloned().unwrap_or_default();
    let (last, leader) = (view.cluster.last_log_index, view.node.leader);
    let state = MemberState::of(member, last);
    let (leads, is_ok) = (leader == Some(member.node), state == MemberState::Ok);
    let unknown = || "–".to_owned();
    Member {
        id: member.node.0,
        name: names.of_node(member.node),
        address: member.name.clone(),
        role: match (leads, member.is_voter, member.is_learner_by_role) {
            (true, _, _) => "leader",
            (false, true, _) => "voter",
            (false, false, true) => "read replica",
            (false, false, false) => "joining",
        },
        tone: match state {
            MemberState::Ok if warning.is_none() => Tone::Good,
            MemberState::Ok | MemberState::Behind | MemberState::Unknown => Tone::Warning,
            _ => Tone::Bad,
        },
        state: match state {
            MemberState::Ok if is_slow => "slow",
            MemberState::Ok if warning.is_some() => "warning",
            MemberState::Ok => "ok",
            MemberState::Silent => "not responding",
            MemberState::Full => "disk full",
            MemberState::Stuck => "not replicating",
            MemberState::Behind => "catching up",
            MemberState::Diverged => "out of service: state diverged",
            MemberState::Unknown => "unknown",
        },
        reason: member.trouble.clone().filter(|_| !is_ok).or(warning),
        lag: member.matched_index.map_or_else(unknown, |matched| match last.saturating_sub(matched) {
            0 => "none".to_owned(),
            1 => "1 entry".to_owned(),
            entries => format!("{} entries", number(entries)),
        }),
        level: member.max_level.map_or_else(unknown, |level| level.0.to_string()),
        agreed: member.agreed_index.map(number),
        version: version.unwrap_or_else(unknown),
        memory: resident_bytes.map(size),
        disk: member.free_disk_bytes.map_or_else(unknown, |bytes| format!("{} free", size(bytes))),
        sync: sync_us.map_or_else(unknown, latency),
        round_trip: round_trip_us.map_or_else(unknown, latency),
        may_lead: member.is_voter && !leads && is_ok,
        may_vote: !member.is_voter && !member.is_learner_by_role && is_ok,
    }
}

/// Describes the voters that remain without a member.
pub(super) fn without(view: &ClusterView, gone: NodeId) -> String {
    let voters = view.cluster.members.iter().filter(|member| member.is_voter && member.node != gone).count();
    let spare = voters.saturating_sub(voters / 2 + 1);
    let can = if spare == 0 {
        "none of them can fail then".to_owned()
    } else {
        format!("{spare} of them can fail then")
    };
    format!("{} are left: {can}.", count(voters as u64, "voter"))
}
