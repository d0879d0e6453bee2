//! The shards as operators see and change them. This checks the rights, and [`Moves`](crate::service::moves) does the work.

use std::future::Future;
use std::sync::Arc;

use crate::model::member::check_address;
use crate::model::{KeyScope, Placement, Principal, Rule, ShardId};
use crate::platform::boxed::boxed;
use crate::raft::Node;
use crate::service::access::{AuditTrail, Authorizer};
use crate::service::context::Requester;
use crate::service::error::Error;
use crate::service::moves::{AddOptions, Admission, MoveView, Moves, ShardsView};

/// The administration of shards.
pub(crate) struct Resharding {
    pub(in crate::service) node: Arc<Node>,
    pub(in crate::service) access: Arc<Authorizer>,
    pub(in crate::service) audit: Arc<AuditTrail>,
    pub(in crate::service) moves: Moves,
}

impl Resharding {
    /// Admits the cluster of the node that listens to peers at `address`.
    pub(crate) async fn add_shard(
        &self,
        caller: &Requester,
        address: &str,
        options: AddOptions,
    ) -> Result<Admission, Error> {
        let add = async {
            check_address(address).map_err(|what| Error::InvalidArgument(format!("{address} {what}")))?;
            self.moves.add(address, options).await
        };
        self.change_shards(caller, "shard-add", address, options.is_dry_run, add).await
    }

    /// Plans the moves that even out the bytes of the shards, and returns them. Each copies at most `rate_bytes` a
    /// second; 0 is no limit.
    pub(crate) async fn rebalance(
        &self,
        caller: &Requester,
        rate_bytes: u64,
        is_dry_run: bool,
    ) -> Result<Vec<MoveView>, Error> {
        let plan = self.moves.plan(None, rate_bytes, is_dry_run);
        self.change_shards(caller, "shard-rebalance", "", is_dry_run, plan).await
    }

    /// Plans the moves that empty a shard, and returns them. The shard leaves the catalog after the last one.
    pub(crate) async fn remove_shard(
        &self,
        caller: &Requester,
        id: ShardId,
        rate_bytes: u64,
        is_dry_run: bool,
    ) -> Result<Vec<MoveView>, Error> {
        let plan = self.moves.plan(Some(id), rate_bytes, is_dry_run);
        self.change_shards(caller, "shard-remove", &id.to_string(), is_dry_run, plan).await
    }

    pub(crate) async fn cancel_moves(&self, caller: &Requester) -> Result<(), Error> {
        self.change_shards(caller, "shard-cancel", "", false, self.moves.cancel()).await
    }

    /// Sets the rule of a scope, or removes it. Returns all rules, the most specific first.
    pub(crate) async fn place(
        &self,
        caller: &Requester,
        scope: KeyScope,
        placement: Option<Placement>,
        is_dry_run: bool,
    ) -> Result<Vec<Rule>, Error> {
        let about = format!("{}: {scope}", placement.map_or("none", Placement::name));
        let place = self.moves.place(scope, placement, is_dry_run);
        self.change_shards(caller, "shard-place", &about, is_dry_run, place).await
    }

    /// Asks every shard for its status.
    pub(crate) async fn shards(&self, principal: &Principal) -> Result<ShardsView, Error> {
        self.access.knows(principal)?;
        Ok(self.moves.view().await)
    }

    /// The shards as the last probes have found them. It asks nobody.
    pub(crate) fn known_shards(&self) -> ShardsView {
        self.moves.known_view()
    }

    /// As [`Resharding::known_shards`], if this node's shard is not the only one.
    pub(crate) fn several_shards(&self) -> Option<ShardsView> {
        let view = self.node.is_sharded().then(|| self.known_shards());
        view.filter(|view| view.shards.iter().any(|shard| !shard.is_own))
    }

    /// Runs a change for an admin. The audit trail notes it, unless it is a dry run.
    async fn change_shards<T>(
        &self,
        caller: &Requester,
        action: &str,
        about: &str,
        is_dry_run: bool,
        change: impl Future<Output = Result<T, Error>> + Send,
    ) -> Result<T, Error> {
        let change = boxed(change);
        if is_dry_run {
            self.access.administers(&caller.principal).await?;
            return change.await;
        }
        self.audit.as_admin(caller, action, about, change).await
    }
}
