//! The documents of `/v1/shards` and the paths below it.

use poem_openapi::Object;

use super::placement::RuleBody;
use crate::model::{Address, SlotRange};
use crate::service::{Admission, MoveView, ShardView, ShardsView};

/// The shards and their moves. A cluster without further shards is shard 0.
#[derive(Debug, Object)]
#[oai(rename = "Shards")]
pub(crate) struct ShardsBody {
    /// Shard of the responding node.
    shard: u8,
    /// All shards, by ID.
    shards: Vec<ShardBody>,
    /// The running move and the planned ones.
    moves: Vec<MoveBody>,
    /// Maximum rate of a move in bytes per second; 0 means no limit.
    rate_bytes: u64,
    /// Why the last plan ended early, or null.
    #[oai(nullable)]
    failure: Option<String>,
    /// The placement rules, the most specific first.
    rules: Vec<RuleBody>,
}

/// Totals of all shards, from the responding node's probes of the last second.
#[derive(Debug, Object)]
pub(super) struct ShardTotals {
    /// Shard of the responding node.
    shard: u8,
    /// Number of shards.
    count: u16,
    /// Number of keys, without the shards that are down.
    keys: u64,
    /// Accounted bytes, without the shards that are down.
    bytes: u64,
    /// IDs of the shards that are down.
    down: Vec<u8>,
}

/// A Raft group that owns hash slots.
#[derive(Debug, Object)]
#[oai(rename = "Shard")]
struct ShardBody {
    /// Shard ID.
    id: u8,
    /// Cluster ID in hexadecimal.
    cluster: String,
    /// `ok`, `joining`, `draining`, `detached` (restored and not yet readmitted) or `down`.
    state: String,
    /// Number of hash slots.
    slots: u16,
    /// The hash slots.
    ranges: Vec<RangeBody>,
    /// Leader ID, or null if the shard is down.
    #[oai(nullable)]
    leader: Option<u64>,
    /// Number of keys, or null if the shard is down.
    #[oai(nullable)]
    keys: Option<u64>,
    /// Accounted bytes, or null if the shard is down.
    #[oai(nullable)]
    bytes: Option<u64>,
    /// Memory limit; 0 means no limit. Null if the shard is down.
    #[oai(nullable)]
    max_bytes: Option<u64>,
    /// The members of the shard.
    members: Vec<AddressBody>,
}

/// Consecutive hash slots.
#[derive(Debug, Object)]
#[oai(rename = "SlotRange")]
struct RangeBody {
    /// First hash slot.
    first: u16,
    /// Last hash slot.
    last: u16,
}

/// The addresses of a member of a shard.
#[derive(Debug, Object)]
#[oai(rename = "ShardMember")]
struct AddressBody {
    /// Member ID within the shard.
    node: u64,
    /// Peer address.
    address: String,
    /// Address for Redis Cluster clients, or null.
    #[oai(nullable)]
    redis_address: Option<String>,
}

/// A move of hash slots.
#[derive(Debug, Object)]
#[oai(rename = "Move")]
struct MoveBody {
    /// Source shard.
    from: u8,
    /// Target shard.
    to: u8,
    /// First hash slot.
    first: u16,
    /// Last hash slot.
    last: u16,
    /// Accounted bytes when the move was planned.
    bytes: u64,
    /// Bytes that have reached the target.
    copied_bytes: u64,
}

/// Planned moves.
#[derive(Debug, Object)]
#[oai(rename = "Plan")]
pub(crate) struct PlanBody {
    /// The moves in their order. Empty if nothing has to move.
    moves: Vec<MoveBody>,
}

/// A cluster to add as a shard.
#[derive(Debug, Object)]
#[oai(rename = "ShardAddition", deny_unknown_fields)]
pub(crate) struct NewShard {
    /// Peer address of one of its members as `host:port`.
    #[oai(validator(max_length = 300, pattern = "^[A-Za-z0-9._\\-\\[\\]:]+:[0-9]{1,5}$"))]
    pub(crate) address: String,
    /// Only check that the cluster can be added.
    #[oai(default)]
    pub(crate) dry_run: bool,
    /// Readmit shard 0 although other shards do not respond. They must be lost for good.
    #[oai(default)]
    pub(crate) force: bool,
}

/// An added shard.
#[derive(Debug, Object)]
#[oai(rename = "Admission")]
pub(crate) struct AdmissionBody {
    /// Shard ID.
    shard: u8,
    /// True if a restored or recovered cluster takes the place of its shard.
    readmitted: bool,
    /// For the second shard: atomic requests of the last one to two hours that would now fail with `cross-slot`.
    /// Otherwise null.
    #[oai(nullable)]
    cross_slot_requests: Option<u64>,
    /// The placement rules that would let those requests pass. Set them before you add the shard.
    suggested_rules: Vec<RuleBody>,
}

/// Rebalance request.
#[derive(Debug, Default, Object)]
#[oai(rename = "Rebalance", deny_unknown_fields)]
pub(crate) struct RebalanceBody {
    /// Maximum rate in bytes per second, at least 65536; 0 means no limit.
    #[oai(default)]
    pub(crate) rate_bytes: u64,
    /// Only return the plan.
    #[oai(default)]
    pub(crate) dry_run: bool,
}

/// Shard removal request.
#[derive(Debug, Object)]
#[oai(rename = "ShardRemoval", deny_unknown_fields)]
pub(crate) struct RemovalBody {
    /// Shard ID.
    pub(crate) shard: u8,
    /// Maximum rate in bytes per second, at least 65536; 0 means no limit.
    #[oai(default)]
    pub(crate) rate_bytes: u64,
    /// Only return the plan.
    #[oai(default)]
    pub(crate) dry_run: bool,
}

impl From<ShardsView> for ShardsBody {
    fn from(view: ShardsView) -> ShardsBody {
        ShardsBody {
            shard: view.own.0,
            shards: view.shards.into_iter().map(ShardBody::from).collect(),
            moves: view.moves.into_iter().map(MoveBody::from).collect(),
            rate_bytes: view.rate_bytes,
            failure: view.failure,
            rules: view.rules.into_iter().map(RuleBody::from).collect(),
        }
    }
}

impl From<ShardsView> for ShardTotals {
    fn from(view: ShardsView) -> ShardTotals {
        let statuses = || view.shards.iter().filter_map(|shard| shard.status);
        ShardTotals {
            shard: view.own.0,
            count: view.shards.len() as u16,
            keys: statuses().map(|status| status.keys).sum(),
            bytes: statuses().map(|status| status.bytes).sum(),
            down: view.shards.iter().filter(|shard| shard.status.is_none()).map(|shard| shard.id.0).collect(),
        }
    }
}

impl From<ShardView> for ShardBody {
    fn from(view: ShardView) -> ShardBody {
        let range = |range: &SlotRange| RangeBody { first: range.start, last: range.end - 1 };
        let address = |member: Address| AddressBody {
            node: member.node,
            address: member.peer,
            redis_address: Some(member.redis).filter(|address| !address.is_empty()),
        };
        ShardBody {
            id: view.id.0,
            cluster: format!("{:032x}", view.cluster),
            state: view.state().to_owned(),
            slots: view.slot_count(),
            ranges: view.slots.iter().map(range).collect(),
            leader: view.status.map(|status| status.leader.0),
            keys: view.status.map(|status| status.keys),
            bytes: view.status.map(|status| status.bytes),
            max_bytes: view.status.map(|status| status.max_bytes),
            members: view.members.into_iter().map(address).collect(),
        }
    }
}

impl From<MoveView> for MoveBody {
    fn from(MoveView { from, to, slots, bytes, copied_bytes }: MoveView) -> MoveBody {
        MoveBody { from: from.0, to: to.0, first: slots.start, last: slots.end - 1, bytes, copied_bytes }
    }
}

impl From<Vec<MoveView>> for PlanBody {
    fn from(moves: Vec<MoveView>) -> PlanBody {
        PlanBody { moves: moves.into_iter().map(MoveBody::from).collect() }
    }
}

impl From<Admission> for AdmissionBody {
    fn from(
        Admission { id, is_readmission, cross_slot_requests, suggested_rules }: Admission,
    ) -> AdmissionBody {
        let suggested_rules = suggested_rules.into_iter().map(RuleBody::from).collect();
        AdmissionBody { shard: id.0, readmitted: is_readmission, cross_slot_requests, suggested_rules }
    }
}
