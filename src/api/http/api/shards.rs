//! The shards, their placement rules, and the moves of hash slots between them.

use std::sync::Arc;

use poem_openapi::OpenApi;

use super::context::{ApiContext, Group};
use super::operations::{AddShard, CancelMoves, Failure, GetShards, PlaceKeys, Rebalance, RemoveShard};
use crate::api::http::codec::{Coding, Document, Encoded, SMALL_BYTES};
use crate::api::http::documents::{
    AdmissionBody, NewShard, PlacementBody, PlanBody, RebalanceBody, RemovalBody, RulesBody, ShardsBody,
};
use crate::model::ShardId;
use crate::service::{AddOptions, Requester};

/// Operations on shards. Any node of any shard accepts them.
pub(crate) struct Shards(pub(super) Arc<ApiContext>);

#[OpenApi]
impl Shards {
    /// List shards
    ///
    /// Returns the hash slots, keys, bytes and health of each shard, the progress of moves, and the placement rules.
    ///
    /// ```sh
    /// curl -s http://127.0.0.1:8080/v1/shards
    /// ```
    #[oai(path = "/v1/shards", method = "get", operation_id = "getShards", tag = "Group::Cluster")]
    async fn get_shards(
        &self,
        caller: Requester,
        coding: Coding,
    ) -> Result<Encoded<ShardsBody>, Failure<GetShards>> {
        Ok(Encoded(coding, self.0.kv()?.resharding.shards(&caller.principal).await?.into()))
    }

    /// Add a shard
    ///
    /// Admits an empty cluster that has the same secret and feature level, or readmits a restored shard. A new
    /// shard owns no hash slots until a rebalance. With two shards, an atomic request must keep to one hash slot,
    /// unless a placement rule covers its keys.
    ///
    /// ```sh
    /// curl -s -X POST -H 'Content-Type: application/json' -d '{"address": "10.0.1.1:7000"}' \
    ///   http://127.0.0.1:8080/v1/shards
    /// ```
    #[oai(path = "/v1/shards", method = "post", operation_id = "addShard", tag = "Group::Cluster")]
    async fn add_shard(
        &self,
        caller: Requester,
        shard: Document<NewShard, SMALL_BYTES>,
        coding: Coding,
    ) -> Result<Encoded<AdmissionBody>, Failure<AddShard>> {
        let kv = self.0.kv_for(&caller)?;
        let NewShard { address, dry_run, force } = shard.read(&self.0.bodies).await?;
        let options = AddOptions { is_dry_run: dry_run, is_forced: force };
        Ok(Encoded(coding, kv.resharding.add_shard(&caller, &address, options).await?.into()))
    }

    /// Set a placement rule
    ///
    /// Sets or removes the rule for a database, a key prefix, both, or all keys. The rule with the longest prefix
    /// applies to a key, and at equal length the rule with a database. A rule moves no key, so set it before you add
    /// the second shard. Returns 409 if existing keys would have to change their shard, while moves are running or a
    /// shard is joining, and if the rule needs a higher feature level.
    ///
    /// ```sh
    /// curl -s -X POST -H 'Content-Type: application/json' -d '{"mode": "together", "prefix": "bull:"}' \
    ///   http://127.0.0.1:8080/v1/shards/place
    /// ```
    #[oai(path = "/v1/shards/place", method = "post", operation_id = "placeKeys", tag = "Group::Cluster")]
    async fn place_keys(
        &self,
        caller: Requester,
        request: Document<PlacementBody, SMALL_BYTES>,
        coding: Coding,
    ) -> Result<Encoded<RulesBody>, Failure<PlaceKeys>> {
        let kv = self.0.kv_for(&caller)?;
        let request = request.read(&self.0.bodies).await?;
        let is_dry_run = request.dry_run;
        let (scope, placement) = request.change()?;
        Ok(Encoded(coding, kv.resharding.place(&caller, scope, placement, is_dry_run).await?.into()))
    }

    /// Rebalance shards
    ///
    /// Plans the moves that even out the bytes of the shards, and returns at once. The shards carry them out;
    /// `GET /v1/shards` shows the progress. Returns 409 while moves are running, or if the keys would not fit.
    ///
    /// ```sh
    /// curl -s -X POST -H 'Content-Type: application/json' -d '{}' http://127.0.0.1:8080/v1/shards/rebalance
    /// ```
    #[oai(path = "/v1/shards/rebalance", method = "post", operation_id = "rebalance", tag = "Group::Cluster")]
    async fn rebalance(
        &self,
        caller: Requester,
        request: Document<RebalanceBody, SMALL_BYTES>,
        coding: Coding,
    ) -> Result<Encoded<PlanBody>, Failure<Rebalance>> {
        let kv = self.0.kv_for(&caller)?;
        let RebalanceBody { rate_bytes, dry_run } = request.read(&self.0.bodies).await?;
        Ok(Encoded(coding, kv.resharding.rebalance(&caller, rate_bytes, dry_run).await?.into()))
    }

    /// Remove a shard
    ///
    /// Plans the moves that empty the shard, and returns at once. The shard leaves the list after the last move;
    /// its nodes may be stopped then. Returns 409 while moves are running, or if the keys would not fit.
    ///
    /// ```sh
    /// curl -s -X POST -H 'Content-Type: application/json' -d '{"shard": 1}' http://127.0.0.1:8080/v1/shards/remove
    /// ```
    #[oai(path = "/v1/shards/remove", method = "post", operation_id = "removeShard", tag = "Group::Cluster")]
    async fn remove_shard(
        &self,
        caller: Requester,
        request: Document<RemovalBody, SMALL_BYTES>,
        coding: Coding,
    ) -> Result<Encoded<PlanBody>, Failure<RemoveShard>> {
        let kv = self.0.kv_for(&caller)?;
        let RemovalBody { shard, rate_bytes, dry_run } = request.read(&self.0.bodies).await?;
        Ok(Encoded(
            coding,
            kv.resharding.remove_shard(&caller, ShardId(shard), rate_bytes, dry_run).await?.into(),
        ))
    }

    /// Cancel moves
    ///
    /// Drops the planned moves. The running move is aborted unless it has been committed. Finished moves stay.
    ///
    /// ```sh
    /// curl -s -X DELETE http://127.0.0.1:8080/v1/shards/moves
    /// ```
    #[oai(path = "/v1/shards/moves", method = "delete", operation_id = "cancelMoves", tag = "Group::Cluster")]
    async fn cancel_moves(
        &self,
        caller: Requester,
        coding: Coding,
    ) -> Result<Encoded<ShardsBody>, Failure<CancelMoves>> {
        let kv = self.0.kv()?;
        kv.resharding.cancel_moves(&caller).await?;
        Ok(Encoded(coding, kv.resharding.known_shards().into()))
    }
}
