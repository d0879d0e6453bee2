//! The cluster: its members, its leader, its settings and its level.

use std::sync::Arc;

use poem_openapi::OpenApi;

use super::context::{ApiContext, Group};
use super::operations::{
    AddMember, Failure, GetCluster, GetLevel, GetSettings, Leave, PromoteMember, PutSettings, RaiseLevel,
    RemoveMember, Stop, Transfer,
};
use crate::api::http::codec::{Coding, Document, Encoded, Param, SMALL_BYTES};
use crate::api::http::documents::{
    ClusterBody, LevelBody, MemberIdBody, NewMember, SettingsBody, SettingsChangeBody, TransferBody,
    WantedLevel,
};
use crate::model::{Level, NodeId};
use crate::service::{Caller, Requester};

/// Operations on the cluster. Any node accepts them; the leader carries them out.
pub(crate) struct Cluster(pub(super) Arc<ApiContext>);

#[OpenApi]
impl Cluster {
    /// Get cluster status
    ///
    /// Returns the leader's view of the members and the status of the responding node.
    ///
    /// ```sh
    /// curl -s http://127.0.0.1:8080/v1/cluster
    /// ```
    #[oai(path = "/v1/cluster", method = "get", operation_id = "getCluster", tag = "Group::Cluster")]
    async fn get_cluster(
        &self,
        caller: Requester,
        coding: Coding,
    ) -> Result<Encoded<ClusterBody>, Failure<GetCluster>> {
        let kv = self.0.kv()?;
        let (view, latencies) = kv.members.cluster_with_latencies(&caller.principal).await?;
        let redis_address = kv.members.redis_address(view.node.node).filter(|address| !address.is_empty());
        let shards = kv.resharding.several_shards();
        let backup_at = kv.backups.scheduled().and_then(|status| status.current_at).map(|at| at.0);
        let body = ClusterBody::new(
            view,
            &latencies,
            shards,
            redis_address,
            kv.backups.failure(),
            backup_at,
            kv.settings.file(),
        );
        Ok(Encoded(coding, body))
    }

    /// Add a member
    ///
    /// Adds a running node that is waiting for a cluster. It joins as a learner, and is promoted once it has
    /// caught up if the cluster needs another voter. Nodes whose seeds reach the cluster join automatically.
    ///
    /// ```sh
    /// curl -s -X POST -H 'Content-Type: application/json' -d '{"address": "10.0.0.4:7000"}' \
    ///   http://127.0.0.1:8080/v1/cluster/members
    /// ```
    #[oai(path = "/v1/cluster/members", method = "post", operation_id = "addMember", tag = "Group::Cluster")]
    async fn add_member(
        &self,
        caller: Requester,
        member: Document<NewMember, SMALL_BYTES>,
        coding: Coding,
    ) -> Result<Encoded<MemberIdBody>, Failure<AddMember>> {
        let kv = self.0.kv_for(&caller)?;
        let NewMember { address } = member.read(&self.0.bodies).await?;
        Ok(Encoded(coding, kv.members.add_member(&caller, address).await?.into()))
    }

    /// Remove a member
    ///
    /// Removes the member permanently: its node marks its data directory and exits. Returns 409 if the
    /// remaining voters would have no quorum. A leader transfers leadership first.
    ///
    /// ```sh
    /// curl -s -X DELETE http://127.0.0.1:8080/v1/cluster/members/3
    /// ```
    #[oai(
        path = "/v1/cluster/members/:id",
        method = "delete",
        operation_id = "removeMember",
        tag = "Group::Cluster"
    )]
    async fn remove_member(
        &self,
        caller: Requester,
        /// Member ID.
        id: Param<NodeId>,
        coding: Coding,
    ) -> Result<Encoded<MemberIdBody>, Failure<RemoveMember>> {
        self.0.kv()?.members.remove_member(&caller, id.0).await?;
        Ok(Encoded(coding, id.0.into()))
    }

    /// Promote a learner
    ///
    /// Promotes a caught-up learner to voter. Learners are promoted automatically while the cluster needs
    /// more voters.
    ///
    /// ```sh
    /// curl -s -X POST http://127.0.0.1:8080/v1/cluster/members/4/promote
    /// ```
    #[oai(
        path = "/v1/cluster/members/:id/promote",
        method = "post",
        operation_id = "promoteMember",
        tag = "Group::Cluster"
    )]
    async fn promote_member(
        &self,
        caller: Requester,
        /// Member ID.
        id: Param<NodeId>,
        coding: Coding,
    ) -> Result<Encoded<MemberIdBody>, Failure<PromoteMember>> {
        Ok(Encoded(coding, self.0.kv()?.members.promote_member(&caller, id.0).await?.into()))
    }

    /// Transfer leadership
    ///
    /// Returns the ID of the new leader.
    ///
    /// ```sh
    /// curl -s -X POST -H 'Content-Type: application/json' -d '{"to": 2}' http://127.0.0.1:8080/v1/cluster/transfer
    /// ```
    #[oai(path = "/v1/cluster/transfer", method = "post", operation_id = "transfer", tag = "Group::Cluster")]
    async fn transfer(
        &self,
        caller: Requester,
        transfer: Document<TransferBody, SMALL_BYTES>,
        coding: Coding,
    ) -> Result<Encoded<MemberIdBody>, Failure<Transfer>> {
        let kv = self.0.kv_for(&caller)?;
        let TransferBody { to } = transfer.read(&self.0.bodies).await?;
        Ok(Encoded(coding, kv.members.transfer_leadership(&caller, to.map(NodeId)).await?.into()))
    }

    /// Leave the cluster
    ///
    /// Removes the responding node permanently, and the node exits. It first reports not ready and keeps
    /// serving for `shutdown.drain_ms`, so that clients can move. If restarted, it moves its old data aside
    /// and joins as a new member.
    ///
    /// ```sh
    /// curl -s -X POST http://127.0.0.1:8080/v1/cluster/leave
    /// ```
    #[oai(path = "/v1/cluster/leave", method = "post", operation_id = "leave", tag = "Group::Cluster")]
    async fn leave(&self, caller: Caller, coding: Coding) -> Result<Encoded<MemberIdBody>, Failure<Leave>> {
        Ok(Encoded(coding, self.0.gate.leave(caller).await?.into()))
    }

    /// Request permission to stop
    ///
    /// Returns 200 if this node can stop safely: the others keep a quorum, and no other node that got this
    /// permission is still down. A leader transfers leadership first. Retry on 409.
    ///
    /// ```sh
    /// curl -s -X POST http://127.0.0.1:8080/v1/cluster/stop
    /// ```
    #[oai(path = "/v1/cluster/stop", method = "post", operation_id = "stop", tag = "Group::Cluster")]
    async fn stop(&self, caller: Requester, coding: Coding) -> Result<Encoded<MemberIdBody>, Failure<Stop>> {
        Ok(Encoded(coding, self.0.kv()?.members.ask_to_stop(&caller).await?.into()))
    }

    /// Get cluster settings
    ///
    /// Returns the replicated settings: limits, eviction policy and number of voters.
    ///
    /// ```sh
    /// curl -s http://127.0.0.1:8080/v1/cluster/settings
    /// ```
    #[oai(
        path = "/v1/cluster/settings",
        method = "get",
        operation_id = "getSettings",
        tag = "Group::Cluster"
    )]
    async fn get_settings(
        &self,
        caller: Requester,
        coding: Coding,
    ) -> Result<Encoded<SettingsBody>, Failure<GetSettings>> {
        Ok(Encoded(coding, SettingsBody::new(self.0.kv()?.settings.values(&caller.principal).await?)))
    }

    /// Update cluster settings
    ///
    /// Applies the change on all members at the same log index, and returns all settings.
    ///
    /// ```sh
    /// curl -s -X PUT -H 'Content-Type: application/json' -d '{"max_bytes": 1073741824}' \
    ///   http://127.0.0.1:8080/v1/cluster/settings
    /// ```
    #[oai(
        path = "/v1/cluster/settings",
        method = "put",
        operation_id = "putSettings",
        tag = "Group::Cluster"
    )]
    async fn put_settings(
        &self,
        caller: Requester,
        change: Document<SettingsChangeBody, SMALL_BYTES>,
        coding: Coding,
    ) -> Result<Encoded<SettingsBody>, Failure<PutSettings>> {
        let kv = self.0.kv_for(&caller)?;
        kv.settings.change(&caller, change.read(&self.0.bodies).await?.assignments()?).await?;
        Ok(Encoded(coding, SettingsBody::new(kv.settings.values(&caller.principal).await?)))
    }

    /// Get the feature level
    ///
    /// ```sh
    /// curl -s http://127.0.0.1:8080/v1/cluster/level
    /// ```
    #[oai(path = "/v1/cluster/level", method = "get", operation_id = "getLevel", tag = "Group::Cluster")]
    async fn get_level(
        &self,
        caller: Requester,
        coding: Coding,
    ) -> Result<Encoded<LevelBody>, Failure<GetLevel>> {
        let (level, max_level) = self.0.kv()?.level(&caller.principal)?;
        Ok(Encoded(coding, LevelBody { level: level.0, max_level: max_level.0 }))
    }

    /// Raise the feature level
    ///
    /// Every member must be reachable and support the new level. This cannot be undone: versions that do not
    /// support the level can no longer be members. Requesting the current level has no effect.
    ///
    /// ```sh
    /// curl -s -X POST -H 'Content-Type: application/json' -d '{"level": 10}' http://127.0.0.1:8080/v1/cluster/level
    /// ```
    #[oai(path = "/v1/cluster/level", method = "post", operation_id = "raiseLevel", tag = "Group::Cluster")]
    async fn raise_level(
        &self,
        caller: Requester,
        wanted: Document<WantedLevel, SMALL_BYTES>,
        coding: Coding,
    ) -> Result<Encoded<LevelBody>, Failure<RaiseLevel>> {
        let kv = self.0.kv_for(&caller)?;
        let WantedLevel { level } = wanted.read(&self.0.bodies).await?;
        kv.members.raise_level(&caller, Level(level)).await?;
        let (_, max_level) = kv.level(&caller.principal)?;
        Ok(Encoded(coding, LevelBody { level, max_level: max_level.0 }))
    }
}
