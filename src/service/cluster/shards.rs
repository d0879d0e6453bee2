//! The shards as operators see and change them. This checks the rights, and [`Moves`](crate::service::moves) does the work.

use std::future::{Future, pending};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use crate::model::{KeyScope, Placement, Principal, Rule, ShardId};
use crate::raft::check_address;
use crate::service::caller::Caller;
use crate::service::error::Error;
use crate::service::gate::Gate;
use crate::service::kv::Kv;
use crate::service::moves::{AddOptions, Admission, MoveView, ShardsView};

impl Gate {
    /// Answers other shards and does the background work of a shard, until `stopped`. Call it once, after
    /// [`Gate::open`].
    pub fn serve_shards(self: Arc<Gate>, stopped: impl Future<Output = ()>) -> impl Future<Output = ()> {
        self.answer_shards();
        async move {
            let work = async {
                if let Ok(kv) = self.kv() {
                    kv.sharded().await;
                    Box::pin(async { tokio::join!(kv.moves.run(), kv.hub.follow_shards(&kv.node)) }).await;
                }
                pending().await
            };
            tokio::select! {
                () = work => {}
                () = stopped => {}
            }
        }
    }
}

impl Kv {
    /// Admits the cluster of the node that listens to peers at `address`.
    pub(crate) async fn add_shard(
        &self,
        caller: &Caller,
        address: &str,
        options: AddOptions,
    ) -> Result<Admission, Error> {
        let add = async {
            check_address(address).map_err(|what| Error::InvalidArgument(format!("{address} {what}")))?;
            self.require_types("a second shard").await?;
            self.moves.add(address, options).await
        };
        self.change_shards(caller, ("shard-add", address), options.is_dry_run, add).await
    }

    /// Plans the moves that even out the bytes of the shards, and returns them. Each copies at most `rate_bytes` a
    /// second; 0 is no limit.
    pub(crate) async fn rebalance(
        &self,
        caller: &Caller,
        rate_bytes: u64,
        is_dry_run: bool,
    ) -> Result<Vec<MoveView>, Error> {
        let plan = self.moves.plan(None, rate_bytes, is_dry_run);
        self.change_shards(caller, ("shard-rebalance", ""), is_dry_run, plan).await
    }

    /// Plans the moves that empty a shard, and returns them. The shard leaves the catalog after the last one.
    pub(crate) async fn remove_shard(
        &self,
        caller: &Caller,
        id: ShardId,
        rate_bytes: u64,
        is_dry_run: bool,
    ) -> Result<Vec<MoveView>, Error> {
        let plan = self.moves.plan(Some(id), rate_bytes, is_dry_run);
        self.change_shards(caller, ("shard-remove", &id.to_string()), is_dry_run, plan).await
    }

    pub(crate) async fn cancel_moves(&self, caller: &Caller) -> Result<(), Error> {
        self.change_shards(caller, ("shard-cancel", ""), false, self.moves.cancel()).await
    }

    /// Sets the rule of a scope, or removes it. Returns all rules, the most specific first.
    pub(crate) async fn place(
        &self,
        caller: &Caller,
        scope: KeyScope,
        placement: Option<Placement>,
        is_dry_run: bool,
    ) -> Result<Vec<Rule>, Error> {
        let database = scope.database.map_or("all".to_owned(), |database| database.to_string());
        let mode = placement.map_or("none", Placement::name);
        let about = format!("{mode}: database {database}, prefix \"{}\"", scope.prefix.escape_ascii());
        let place = self.moves.place(scope, placement, is_dry_run);
        self.change_shards(caller, ("shard-place", &about), is_dry_run, place).await
    }

    /// Asks every shard for its status.
    pub(crate) async fn shards(&self, principal: &Principal) -> Result<ShardsView, Error> {
        self.knows(principal)?;
        Ok(self.moves.view().await)
    }

    /// The shards as the last probes have found them. It asks nobody.
    pub(crate) fn known_shards(&self) -> ShardsView {
        self.moves.known_view()
    }

    /// As [`Kv::known_shards`], if this node's shard is not the only one.
    pub(crate) fn several_shards(&self) -> Option<ShardsView> {
        let view = self.node.is_sharded().then(|| self.known_shards());
        view.filter(|view| view.shards.iter().any(|shard| !shard.is_own))
    }

    /// The id of this node's shard.
    pub(crate) fn shard_id(&self) -> ShardId {
        self.node.shard().map_or(ShardId::FIRST, |state| state.id)
    }

    /// The requests that this node has sent to other shards, and its atomic requests with several hash slots.
    pub(crate) fn shard_counts(&self) -> (u64, u64) {
        (self.shards.sent.load(Ordering::Relaxed), self.shards.cross_slot.total())
    }

    /// Sets the address of this node for Redis Cluster clients. It reaches the catalog within a second.
    pub(crate) fn announce_cluster_address(&self, address: String) {
        *self.shards.redis_address.lock() = address;
    }

    /// Waits until there is a second shard, or has been one.
    pub(crate) async fn sharded(&self) {
        // The node outlives its service.
        let _ = self.node.shard_changes().wait_for(Option::is_some).await.map(drop);
    }

    /// Runs a change for an admin. The audit trail notes it, unless it is a dry run.
    async fn change_shards<T>(
        &self,
        caller: &Caller,
        (action, about): (&str, &str),
        is_dry_run: bool,
        change: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        let change = Box::pin(change);
        if is_dry_run {
            self.administers(&caller.principal).await?;
            return change.await;
        }
        self.as_admin(caller, action, about, change).await
    }
}
