//! The documents of `/v1/cluster` and the paths below it.

use poem::Request;
use poem_openapi::Object;
use poem_openapi::registry::{MetaParamIn, MetaSchema};

use super::shards::ShardTotals;
use crate::api::http::codec::{Parameter, Refusal, number};
use crate::model::NodeId;
use crate::model::limits::MAX_DEADLINE_MS;
use crate::service::{ClusterView, FollowedFile, Latencies, Latency, MemberState, MemberStatus, ShardsView};

/// Where the paths of single members begin.
const MEMBERS: &str = "/v1/cluster/members/";

/// The leader's view of the cluster, and the status of the responding node.
#[derive(Debug, Object)]
#[oai(rename = "Cluster")]
pub(crate) struct ClusterBody {
    /// Cluster ID in hexadecimal.
    cluster: String,
    /// ID of the responding node.
    node: u64,
    /// Raft role of the responding node: `leader`, `follower`, `candidate` or `learner`.
    role: String,
    /// Raft term of the responding node.
    term: u64,
    /// Leader ID, or null if no leader is known.
    #[oai(nullable)]
    leader: Option<u64>,
    /// True if the view comes from the leader, false if it is the responding node's local view.
    told_by_leader: bool,
    /// Feature level of the cluster: the version of the formats and rules that all members use.
    level: u16,
    /// Highest feature level that the responding node supports.
    max_level: u16,
    /// Target number of voters; 0 means the largest possible odd number.
    wanted_voters: u64,
    /// Index of the last log entry.
    last_log_index: u64,
    /// Index of the last committed entry.
    commit_index: u64,
    /// Index of the last entry applied by the responding node.
    applied_index: u64,
    /// Latest state hash of the responding node, or null before the first one.
    #[oai(nullable)]
    state_hash: Option<StateHash>,
    /// Number of state hash mismatches that the responding node detected as leader.
    state_hash_mismatches: u64,
    /// Cluster members.
    members: Vec<Member>,
    /// Names the voters that stop all writes although a majority responds, such as one with a full disk. Absent otherwise.
    #[oai(skip_serializing_if_is_none)]
    outage: Option<String>,
    /// Host and port that the responding node announces to Redis clients. Absent if it has no such port.
    #[oai(skip_serializing_if_is_none)]
    redis_address: Option<String>,
    /// Present if there are several shards. The other fields describe the shard of the responding node.
    #[oai(skip_serializing_if_is_none)]
    shards: Option<ShardTotals>,
    /// Reason why scheduled backups fail. Absent if they work, or if there is no schedule.
    #[oai(skip_serializing_if_is_none)]
    backup_failure: Option<String>,
    /// Time at which the newest scheduled backup was last current, in Unix milliseconds. Absent if this node knows none.
    #[oai(skip_serializing_if_is_none)]
    backup_current_at: Option<u64>,
    /// The `cluster.settings_file` that the responding node has last read. Absent without one.
    #[oai(skip_serializing_if_is_none)]
    settings_file: Option<SettingsFileState>,
}

/// State of a settings file that a node follows.
#[derive(Debug, Object)]
#[oai(skip_serializing_if_is_none)]
struct SettingsFileState {
    /// SHA-1 of the file, in hexadecimal.
    sha1: String,
    /// Reason why the node has not applied the file. Absent if it has, or if a restored cluster keeps its settings on purpose.
    error: Option<String>,
}

/// Hash of the replicated state at a log index.
#[derive(Debug, Object)]
struct StateHash {
    /// Log index at which the hash was computed.
    index: u64,
    /// Hash in hexadecimal.
    hash: String,
}

/// The leader's view of a member. Unknown fields are null.
#[derive(Debug, Object)]
struct Member {
    /// Member ID. IDs are never reused.
    node: u64,
    /// Peer address as `host:port`. Empty if the member has no peer listener.
    name: String,
    /// `leader`, `voter` or `learner`.
    role: String,
    /// `ok`, `silent` (no response for two seconds), `full` (disk full, accepts no writes), `stuck` (responds
    /// but accepts no entries), `behind` (lags by more than 1,000 entries), `diverged` (state differs from
    /// the majority, out of service) or `unknown`.
    state: String,
    /// Cause of the state `silent`, `stuck`, `full` or `diverged`.
    #[oai(nullable)]
    reason: Option<String>,
    /// Milliseconds since the member's last response, or the leader's election if later. A pause of heartbeats does not count.
    #[oai(nullable)]
    silent_ms: Option<u64>,
    /// Index of the last entry replicated to the member.
    #[oai(nullable)]
    matched_index: Option<u64>,
    /// Index of the last entry applied by the member.
    #[oai(nullable)]
    applied_index: Option<u64>,
    /// Replication lag in log entries.
    #[oai(nullable)]
    lag_entries: Option<u64>,
    /// Highest feature level that the member supports.
    #[oai(nullable)]
    max_level: Option<u16>,
    /// Last log index at which the member's state hash was verified.
    #[oai(nullable)]
    agreed_index: Option<u64>,
    /// Free space on the member's data disk, in bytes.
    #[oai(nullable)]
    free_disk_bytes: Option<u64>,
    /// Usual time of a sync of the member's log, in microseconds. While its disk hangs, the wait so far.
    #[oai(nullable)]
    sync_us: Option<u64>,
    /// Round trip of the leader's last heartbeat, in microseconds. Null for the leader.
    #[oai(nullable)]
    round_trip_us: Option<u64>,
    /// Names what needs attention, such as a slow disk or link. Absent otherwise.
    #[oai(skip_serializing_if_is_none)]
    warning: Option<String>,
}

impl ClusterBody {
    pub(crate) fn new(
        view: ClusterView,
        latencies: &Latencies,
        shards: Option<ShardsView>,
        redis_address: Option<String>,
        backup_failure: Option<String>,
        backup_current_at: Option<u64>,
        settings_file: Option<FollowedFile>,
    ) -> ClusterBody {
        let outage = view.outage(|node| format!("member {node}"));
        let ClusterView { node, cluster } = view;
        let leader = node.leader.map(|leader| leader.0);
        let last = cluster.last_log_index;
        ClusterBody {
            cluster: format!("{:032x}", node.cluster),
            node: node.node.0,
            role: node.role.to_owned(),
            term: node.term,
            leader,
            told_by_leader: cluster.is_of_leader,
            level: node.level.0,
            max_level: node.max_level.0,
            wanted_voters: cluster.wanted_voters,
            last_log_index: last,
            commit_index: cluster.commit_index,
            applied_index: node.applied_index,
            state_hash: cluster.checkpoint.map(|(index, hash)| StateHash { index, hash: hash.to_string() }),
            state_hash_mismatches: cluster.mismatches,
            members: cluster
                .members
                .into_iter()
                .map(|member| shown(member, latencies, leader, last))
                .collect(),
            outage,
            redis_address,
            shards: shards.map(ShardTotals::from),
            backup_failure,
            backup_current_at,
            settings_file: settings_file
                .map(|FollowedFile { sha1, error }| SettingsFileState { sha1, error }),
        }
    }
}

fn shown(member: MemberStatus, latencies: &Latencies, leader: Option<u64>, last: u64) -> Member {
    let Latency { sync_us, round_trip_us, warning, .. } =
        latencies.get(&member.node).cloned().unwrap_or_default();
    let silent_ms = member.silent.map(|silent| u64::try_from(silent.as_millis()).unwrap_or(u64::MAX));
    let lag_entries = member.matched_index.map(|matched| last.saturating_sub(matched));
    let state = MemberState::of(&member, last);
    let role = match member.is_voter {
        true if leader == Some(member.node.0) => "leader",
        true => "voter",
        false => "learner",
    };
    Member {
        node: member.node.0,
        name: member.name,
        role: role.to_owned(),
        state: state.name().to_owned(),
        reason: member.trouble.filter(|_| {
            matches!(
                state,
                MemberState::Silent | MemberState::Stuck | MemberState::Full | MemberState::Diverged
            )
        }),
        silent_ms,
        matched_index: member.matched_index,
        applied_index: member.applied_index,
        lag_entries,
        max_level: member.max_level.map(|level| level.0),
        agreed_index: member.agreed_index,
        free_disk_bytes: member.free_disk_bytes,
        sync_us,
        round_trip_us,
        warning,
    }
}

/// Member affected by the operation.
#[derive(Debug, Object)]
#[oai(rename = "MemberId")]
pub(crate) struct MemberIdBody {
    /// Member ID.
    pub(super) node: u64,
}

impl From<NodeId> for MemberIdBody {
    fn from(node: NodeId) -> MemberIdBody {
        MemberIdBody { node: node.0 }
    }
}

/// Node to add to the cluster.
#[derive(Debug, Object)]
#[oai(rename = "MemberAddition", deny_unknown_fields)]
pub(crate) struct NewMember {
    /// Peer address of the node as `host:port`.
    #[oai(validator(max_length = 300, pattern = "^[A-Za-z0-9._\\-\\[\\]:]+:[0-9]{1,5}$"))]
    pub(crate) address: String,
}

/// Leadership transfer request.
#[derive(Debug, Default, Object)]
#[oai(rename = "Transfer", deny_unknown_fields)]
pub(crate) struct TransferBody {
    /// ID of the new leader. Defaults to the most up-to-date voter.
    #[oai(validator(minimum(value = "1")))]
    pub(crate) to: Option<u64>,
}

/// Current and highest supported feature level.
#[derive(Debug, Object)]
#[oai(rename = "Level")]
pub(crate) struct LevelBody {
    /// Feature level of the cluster.
    pub(crate) level: u16,
    /// Highest feature level that the responding node supports.
    pub(crate) max_level: u16,
}

/// Request to raise the feature level.
#[derive(Debug, Object)]
#[oai(rename = "WantedLevel", deny_unknown_fields)]
pub(crate) struct WantedLevel {
    /// Target feature level.
    #[oai(validator(minimum(value = "1"), maximum(value = "65535")))]
    pub(crate) level: u16,
}

/// The member in the path.
impl Parameter for NodeId {
    const IN: MetaParamIn = MetaParamIn::Path;
    const REQUIRED: bool = true;

    fn schema() -> MetaSchema {
        MetaSchema {
            minimum: Some(1.0),
            maximum: Some(MAX_DEADLINE_MS as f64),
            ..MetaSchema::new_with_format("integer", "int64")
        }
    }

    fn parse(request: &Request, name: &str) -> Result<NodeId, Refusal> {
        let rest = request.uri().path().strip_prefix(MEMBERS).unwrap_or_default();
        let id = number(rest.split('/').next().unwrap_or_default());
        let id = id.filter(|id| (1..=MAX_DEADLINE_MS).contains(id)).map(NodeId);
        id.ok_or_else(|| Refusal::invalid(format!("{name} must be a member ID (a positive integer)")))
    }
}
