//! The shards and their moves, as operators and Redis Cluster clients see them.

use std::time::Duration;

use tokio::time::Instant;

use super::catalog::Moves;
use crate::model::{Address, Move, NodeId, Phase, Rule, Shard, ShardId, SlotRange, StoreLimits};
use crate::platform::boxed::join_all;
use crate::service::message::{StatusReply, StatusRequest};

/// How long a view waits for each shard.
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);

/// All shards. A cluster that has never had a second one is shard 0.
#[derive(Clone, Debug)]
pub(crate) struct ShardsView {
    /// The shard of this node.
    pub(crate) own: ShardId,
    /// Grows with every change of the catalog.
    pub(crate) epoch: u64,
    pub(crate) shards: Vec<ShardView>,
    /// The running move, and those after it.
    pub(crate) moves: Vec<MoveView>,
    /// The maximum rate of a move in bytes a second; 0 for none.
    pub(crate) rate_bytes: u64,
    /// The placement rules, the most specific first.
    pub(crate) rules: Vec<Rule>,
    /// Why the last plan ended early.
    pub(crate) failure: Option<String>,
}

#[derive(Clone, Debug)]
pub(crate) struct ShardView {
    pub(crate) id: ShardId,
    pub(crate) cluster: u128,
    pub(crate) phase: Phase,
    /// Whether this node is one of its members.
    pub(crate) is_own: bool,
    pub(crate) slots: Vec<SlotRange>,
    pub(crate) members: Vec<Address>,
    /// `None` if it is down.
    pub(crate) status: Option<ShardStatus>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct ShardStatus {
    pub(crate) leader: NodeId,
    /// Whether it waits to be readmitted.
    pub(crate) is_detached: bool,
    /// The keys that it owns, and their accounted bytes.
    pub(crate) keys: u64,
    pub(crate) bytes: u64,
    /// 0 for no limit.
    pub(crate) max_bytes: u64,
    /// `None` if only a newer version knows its policy.
    pub(crate) limits: Option<StoreLimits>,
    staged_bytes: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MoveView {
    pub(crate) from: ShardId,
    pub(crate) to: ShardId,
    pub(crate) slots: SlotRange,
    /// The accounted bytes of the hash slots when the move was planned.
    pub(crate) bytes: u64,
    /// The part of them that the target has.
    pub(crate) copied_bytes: u64,
}

impl ShardView {
    pub(crate) fn slot_count(&self) -> u16 {
        self.slots.iter().map(|range| range.end - range.start).sum()
    }

    /// The name of its condition.
    pub(crate) fn state(&self) -> &'static str {
        match (self.status, self.phase) {
            (None, _) => "down",
            (Some(status), _) if status.is_detached => "detached",
            (_, Phase::Joining) => "joining",
            (_, Phase::Draining) => "draining",
            (_, Phase::Active) => "ok",
        }
    }
}

impl MoveView {
    pub(super) fn planned(Move { from, to, slots, bytes, .. }: &Move) -> MoveView {
        MoveView { from: *from, to: *to, slots: slots.clone(), bytes: *bytes, copied_bytes: 0 }
    }
}

impl Moves {
    /// Asks every shard for its status.
    pub(crate) async fn view(&self) -> ShardsView {
        let (map, deadline) = (self.shards.known(), Instant::now() + STATUS_TIMEOUT);
        let shards = map.iter().flat_map(|map| &map.catalog.shards);
        let statuses = shards.map(|shard| async move {
            let request = StatusRequest { is_confirmed: true, is_detailed: false };
            (shard.cluster, self.shards.status(shard, request, deadline).await.ok())
        });
        let statuses = join_all(statuses).await;
        self.view_with(|shard| match statuses.iter().find(|(cluster, _)| *cluster == shard.cluster) {
            Some((_, status)) => status.clone(),
            None => self.last_status(shard),
        })
    }

    /// The shards as the last probes have found them. It asks nobody.
    pub(crate) fn known_view(&self) -> ShardsView {
        self.view_with(|shard| self.last_status(shard))
    }

    fn last_status(&self, shard: &Shard) -> Option<StatusReply> {
        match self.shards.is_own(shard) {
            true => self.shards.local_status(false).ok(),
            false => self.shards.last_status(shard).filter(|_| !self.shards.is_down(shard)),
        }
    }

    fn view_with(&self, status: impl Fn(&Shard) -> Option<StatusReply>) -> ShardsView {
        let (map, first) = (self.shards.known(), || self.first_catalog());
        let catalog = map.as_ref().map_or_else(first, |map| map.catalog.clone());
        let view = |shard: &Shard| ShardView {
            id: shard.id,
            cluster: shard.cluster,
            phase: shard.phase,
            is_own: self.shards.is_own(shard),
            slots: shard.slots.ranges(),
            members: shard.members.clone(),
            status: status(shard).filter(|status| status.leader != 0).map(|status| ShardStatus {
                leader: NodeId(status.leader),
                is_detached: status.is_detached,
                keys: status.keys,
                bytes: status.bytes,
                max_bytes: status.max_bytes,
                limits: status.store_limits(),
                staged_bytes: status.staged_bytes,
            }),
        };
        let shards: Vec<_> = catalog.shards.iter().map(view).collect();
        // A committed move stays in the list until its source has freed the memory.
        let mut moves: Vec<_> = map.iter().flat_map(|map| &map.stored.moves).map(MoveView::planned).collect();
        if let Some(running) = moves.first_mut() {
            let target = shards.iter().find(|shard| shard.id == running.to).and_then(|shard| shard.status);
            let is_done = map.as_ref().is_some_and(|map| map.is_move_done);
            let staged = target.map_or(0, |target| target.staged_bytes);
            running.copied_bytes = if is_done { running.bytes } else { staged.min(running.bytes) };
        }
        let failure = Some(catalog.failure).filter(|failure| !failure.is_empty());
        ShardsView {
            own: self.node.shard().map_or(ShardId::FIRST, |state| state.id),
            rules: catalog.rules.list().to_vec(),
            epoch: catalog.epoch,
            shards,
            moves,
            rate_bytes: catalog.rate_bytes,
            failure,
        }
    }
}
