//! Libraries of functions change in the log of shard 0, and every other shard copies them into its own.
//!
//! The status of a shard has the hash of its libraries. A shard copies when it is told to, and when its hash differs
//! from that of shard 0. So shards without functions send nothing.

use tokio::time::Instant;

use super::directory::Shards;
use super::wire::reply_of;
use crate::model::{Operation, Phase, RegistryChange, Shard, ShardId};
use crate::platform::boxed::join_all;
use crate::raft::Consistency;
use crate::service::context::Context;
use crate::service::error::Error;
use crate::service::message::{LibrariesRequest, RecordsReply, ShardCall, StatusRequest};

const CONFIRMED: StatusRequest = StatusRequest { is_confirmed: true, is_detailed: false };

impl Shards {
    /// Returns once all shards have the libraries that shard 0 had at the call, or newer ones.
    pub(crate) async fn spread_libraries(&self, deadline: Instant) -> Result<(), Error> {
        let unconfirmed = |id: ShardId, error: Error| {
            Error::Unconfirmed(format!(
                "the libraries are stored, but shard {id} has not confirmed them; it copies them once it is reachable: {error}"
            ))
        };
        let wanted = async { self.status(self.map()?.shard(ShardId::FIRST)?, CONFIRMED, deadline).await };
        let wanted = wanted.await.map_err(|_| Error::UnknownOutcome)?.libraries;
        // The response has brought the newest map.
        let map = self.map().map_err(|_| Error::UnknownOutcome)?;
        let may_differ = |shard: &&Shard| {
            shard.id != ShardId::FIRST
                && self.last_status(shard).is_none_or(|status| status.libraries != wanted)
        };
        let copies = map.catalog.shards.iter().filter(may_differ).map(|shard| async move {
            match self.copy_libraries_to(shard, deadline).await {
                // A shard that has not joined yet copies them during its admission.
                Err(error) if shard.phase != Phase::Joining => Err(unconfirmed(shard.id, error)),
                _ => Ok(()),
            }
        });
        join_all(copies).await.into_iter().collect()
    }

    /// Makes a shard copy the libraries now.
    pub(crate) async fn copy_libraries_to(&self, shard: &Shard, deadline: Instant) -> Result<(), Error> {
        if self.is_own(shard) {
            return self.copy_libraries(deadline).await;
        }
        self.call(&Context::of_node(deadline), shard, ShardCall::CopyLibraries(())).await.map(drop)
    }

    /// Copies the libraries if the last status of shard 0 shows other ones.
    pub(crate) async fn refresh_libraries(&self, deadline: Instant) -> Result<(), Error> {
        let status = self.last_status(self.map()?.shard(ShardId::FIRST)?);
        if status.is_some_and(|status| status.libraries != self.node.registry().libraries().hash()) {
            self.copy_libraries(deadline).await?;
        }
        Ok(())
    }

    /// Brings the libraries of this shard to a state that shard 0 had after the call.
    pub(crate) async fn copy_libraries(&self, deadline: Instant) -> Result<(), Error> {
        self.copy(None, deadline, || self.compare_libraries(deadline)).await
    }

    async fn compare_libraries(&self, deadline: Instant) -> Result<(Vec<Operation>, ()), Error> {
        self.node.reads().barrier(Consistency::Linearizable, deadline).await?;
        let registry = self.node.registry();
        let own = registry.libraries();
        let request = LibrariesRequest { hash: own.hash(), ids: own.ids().into_iter().collect() };
        let map = self.map()?;
        let reply = self
            .call(&Context::of_node(deadline), map.shard(ShardId::FIRST)?, ShardCall::Libraries(request))
            .await?;
        let Some(change) = reply_of!(reply, Records)?.records.pop() else { return Ok((Vec::new(), ())) };
        let change = RegistryChange::decode(&change).ok_or(Error::Internal)?;
        Ok((vec![Operation::Registry(change)], ()))
    }

    /// As shard 0: the change that the requesting shard needs, if it needs one.
    pub(crate) async fn handle_libraries(
        &self,
        request: LibrariesRequest,
        deadline: Instant,
    ) -> Result<RecordsReply, Error> {
        // The libraries of a restored shard 0 count only once it is readmitted.
        self.map()?;
        self.node.reads().barrier(Consistency::Linearizable, deadline).await?;
        let change =
            self.node.registry().libraries().change_from(request.hash, request.ids.into_iter().collect());
        let encoded = change.map(|change| RegistryChange::Libraries(Box::new(change)).encode().into());
        Ok(RecordsReply { records: encoded.into_iter().collect() })
    }
}
