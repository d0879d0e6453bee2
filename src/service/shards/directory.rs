//! [`Shards`]: keeps the newest map, and sends requests to the nodes of other shards.
//!
//! Invariant: a write goes to another member only if the first one certainly has not applied it.

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::{Mutex, RwLock};
use tokio::time::{Instant, sleep, timeout_at};

use super::cross_slot::CrossSlotCount;
use super::map::Map;

use super::peers::{DOWN_AFTER, Peers};
use super::wire::{consistency_code, decode_error, reply_of};
use crate::commands::{Batch, Replies};
use crate::model::codec::decode_catalog;
use crate::model::{Catalog, Shard};
use crate::raft::message::{
    ExecuteRequest, ShardCall, ShardReply, ShardRequest, ShardResponse, StatusReply, StatusRequest,
};
use crate::raft::{CallError, Consistency, Link, Node};
use crate::service::error::Error;
use crate::telemetry::metrics::{DURATION_BOUNDS_US, Histogram};

/// The pause after all members of a shard have failed.
const RETRY_DELAY: Duration = Duration::from_millis(25);

/// How long one member may take to answer a probe.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// The most of a request's time that is reserved for the way of the response.
const MAX_RESPONSE_RESERVE: Duration = Duration::from_millis(500);

const DETACHED: Error = Error::Unavailable(
    "this shard was restored, recovered or replaced: it serves nothing until `kvorum shard add` readmits it",
);

tokio::task_local! {
    static OWN_SHARD_ONLY: ();
}

/// Runs `work` for a client that knows the map. Its requests cover this shard, and other keys get [`Error::Moved`].
pub(crate) fn own_shard_only<F: Future>(work: F) -> impl Future<Output = F::Output> {
    OWN_SHARD_ONLY.scope((), work)
}

/// Whether the task runs in [`own_shard_only`].
pub(crate) fn is_own_shard_only() -> bool {
    OWN_SHARD_ONLY.try_with(|()| ()).is_ok()
}

/// The other shards of one node.
pub(crate) struct Shards {
    node: Node,
    map: RwLock<Option<Arc<Map>>>,
    peers: Peers,

    /// The address of this node for Redis Cluster clients.
    pub(in crate::service) redis_address: Mutex<String>,
    pub(in crate::service) cross_slot: CrossSlotCount,
    /// Held while this node copies the accounts.
    pub(in crate::service) copying: tokio::sync::Mutex<()>,
    /// Requests that this node has sent to other shards.
    pub(in crate::service) sent: AtomicU64,
    /// Microseconds taken to serve each read and write of another shard.
    pub(in crate::service) served: Histogram,
}

impl Shards {
    pub(in crate::service) fn new(node: Node) -> Shards {
        let (map, peers, redis_address, cross_slot, copying, sent) = Default::default();
        let served = Histogram::new(DURATION_BOUNDS_US);
        Shards { node, map, peers, redis_address, cross_slot, copying, sent, served }
    }

    /// The newest map. `None` if the cluster has never had a second shard.
    pub(crate) fn known(&self) -> Option<Arc<Map>> {
        let state = self.node.shard()?;
        Some(self.learn(&state.catalog, state.is_move_done(), true))
    }

    /// The newest map, if this shard may serve.
    pub(crate) fn map(&self) -> Result<Arc<Map>, Error> {
        let state = self.node.shard().filter(|state| !state.is_detached).ok_or(DETACHED)?;
        Ok(self.learn(&state.catalog, state.is_move_done(), true))
    }

    /// Takes a catalog if it is newer. Only the catalog of this shard replaces one with another id.
    pub(in crate::service) fn learn(
        &self,
        catalog: &Arc<Catalog>,
        is_move_done: bool,
        is_own: bool,
    ) -> Arc<Map> {
        let version = Map::version_of(catalog, is_move_done);
        let stays =
            |map: &&Arc<Map>| if map.stored.id == catalog.id { map.version() >= version } else { !is_own };
        if let Some(map) = self.map.read().as_ref().filter(stays) {
            return Arc::clone(map);
        }
        let mut current = self.map.write();
        let map = current.as_ref().filter(stays).cloned();
        Arc::clone(
            current.insert(map.unwrap_or_else(|| Arc::new(Map::new(Arc::clone(catalog), is_move_done)))),
        )
    }

    pub(crate) fn is_own(&self, shard: &Shard) -> bool {
        shard.cluster == self.node.identity().0
    }

    pub(crate) fn is_down(&self, shard: &Shard) -> bool {
        self.peers.is_down(shard)
    }

    /// The last status of another shard. It may be old.
    pub(crate) fn last_status(&self, shard: &Shard) -> Option<StatusReply> {
        self.peers.status(shard)
    }

    /// The address to which a Redis Cluster client is redirected for the keys of another shard.
    pub(in crate::service) fn redirection(&self, shard: &Shard) -> Option<String> {
        let members =
            shard.members.iter().cycle().skip(self.peers.preferred(shard)).take(shard.members.len());
        members.map(|member| &member.redis).find(|address| !address.is_empty()).cloned()
    }

    /// Sends a request to another shard.
    ///
    /// # Errors
    /// [`Error::ShardDown`] if no member serves it, and the errors of the shard.
    pub(in crate::service) async fn call(
        &self,
        shard: &Shard,
        call: ShardCall,
        deadline: Instant,
    ) -> Result<ShardReply, Error> {
        let (down, is_write) = (Error::ShardDown(shard.id.0), is_write(&call));
        let mut request = self.request(shard.cluster, call);
        let give_up = deadline.min(Instant::now() + DOWN_AFTER);
        self.sent.fetch_add(1, Ordering::Relaxed);
        for attempt in 1.. {
            if self.peers.is_down(shard) || (attempt > 1 && Instant::now() >= give_up) {
                break;
            }
            match self.attempt(shard, &mut request, deadline).await {
                Ok(ShardReply::Error(error)) => return Err(decode_error(error)),
                Ok(reply) => return Ok(reply),
                Err(CallError::Lost(_)) if is_write => return Err(Error::UnknownOutcome),
                Err(_) if attempt % shard.members.len().max(1) == 0 => sleep(RETRY_DELAY).await,
                Err(_) => {}
            }
        }
        Err(down)
    }

    /// Runs commands on another shard.
    pub(in crate::service) async fn execute(
        &self,
        shard: &Shard,
        batch: &Batch,
        may_write: bool,
        (consistency, deadline): (Consistency, Instant),
    ) -> Result<Replies, Error> {
        let mut request = ExecuteRequest::encode(batch, may_write);
        request.work.consistency = consistency_code(consistency);
        let reply = self.call(shard, ShardCall::Execute(request), deadline).await?;
        reply_of!(reply, Replies)?.decode().ok_or(Error::UnknownOutcome)
    }

    /// Asks the members of another shard for its status until one answers, even if it counts as down.
    pub(in crate::service) async fn probe(&self, shard: &Shard) {
        let mut request = self.request(shard.cluster, ShardCall::Status(StatusRequest::default()));
        for _ in 0..shard.members.len() {
            if let Ok(ShardReply::Status(status)) =
                self.attempt(shard, &mut request, Instant::now() + PROBE_TIMEOUT).await
            {
                return self.peers.set_status(shard, status);
            }
        }
    }

    /// Closes the links to nodes that are not in the catalog.
    pub(in crate::service) fn prune(&self, map: &Map) {
        self.peers.retain(&map.catalog);
    }

    /// The status of the node at `address`, whichever cluster it belongs to.
    pub(in crate::service) async fn introduce(
        &self,
        address: &str,
        asked: StatusRequest,
        deadline: Instant,
    ) -> Result<Result<StatusReply, Error>, CallError> {
        let mut request = ShardRequest { call: Some(ShardCall::Status(asked)), ..ShardRequest::default() };
        let response = exchange(&self.node.shard_link(address)?, &mut request, deadline).await?;
        Ok(match response.reply {
            Some(ShardReply::Error(error)) => Err(decode_error(error)),
            reply => reply.ok_or(Error::Internal).and_then(|reply| reply_of!(reply, Status)),
        })
    }

    fn request(&self, cluster: u128, call: ShardCall) -> ShardRequest {
        let (catalog, version) =
            self.map.read().as_ref().map_or((0, 0), |map| (map.stored.id, map.version()));
        ShardRequest {
            catalog: catalog.into(),
            cluster: cluster.into(),
            version,
            left_ms: 0,
            call: Some(call),
        }
    }

    /// Asks the preferred member. One that cannot serve the request counts as not asked.
    async fn attempt(
        &self,
        shard: &Shard,
        request: &mut ShardRequest,
        deadline: Instant,
    ) -> Result<ShardReply, CallError> {
        let place = self.peers.preferred(shard);
        let asked = async {
            let member = shard.members.get(place).ok_or_else(|| CallError::Unsent("no address".into()))?;
            let response = exchange(&self.peers.link(&self.node, &member.peer)?, request, deadline).await?;
            if let Some(Ok(catalog)) = response.catalog.as_ref().map(decode_catalog) {
                self.learn(&catalog, response.is_move_done, false);
            }
            match response.reply.ok_or_else(|| CallError::Lost("unknown reply".into()))? {
                ShardReply::Error(error)
                    if response.leader == 0 && error.code == Error::NoLeader.code().name() =>
                {
                    Err(CallError::Unsent(error.text))
                }
                reply => Ok((reply, response.leader)),
            }
        };
        match asked.await {
            Ok((reply, leader)) => {
                self.peers.succeeded(shard, leader);
                Ok(reply)
            }
            Err(error) => {
                self.peers.failed(shard, place, &error.to_string());
                Err(error)
            }
        }
    }
}

async fn exchange(
    link: &Link,
    request: &mut ShardRequest,
    deadline: Instant,
) -> Result<ShardResponse, CallError> {
    let left = deadline.saturating_duration_since(Instant::now());
    request.left_ms = (left - (left / 8).min(MAX_RESPONSE_RESERVE)).as_millis() as u64;
    let response = timeout_at(deadline, link.ask_shard(request.to_bytes())).await;
    let response = response.map_err(|_| CallError::Lost("timed out".into()))??;
    ShardResponse::from_bytes(response).map_err(|error| CallError::Lost(error.to_string()))
}

/// Whether a request must not be sent twice.
fn is_write(call: &ShardCall) -> bool {
    match call {
        ShardCall::Execute(request) => request.may_write,
        call => matches!(call, ShardCall::Write(_)),
    }
}
