//! The start of a node, from the files on disk to the first request.
//!
//! ```text
//! lock -> listen to peers -> identity (a new node joins or creates a cluster)
//!   -> snapshot -> log -> raft and the tasks
//! ```
//!
//! The last step is in [`start`](super::start).

use std::sync::Arc;

use tokio::time::Instant;

use super::handle::Node;
use super::peer_setup::PeerSetup;
use super::start::{FAILED_START_TIMEOUT, start};
use crate::model::ShardId;
use crate::raft::membership::{Formation, await_invitation};
use crate::raft::options::off_runtime;
use crate::raft::parts::Parts;
use crate::raft::recovery::{Beginning, Claimed, claim, recover_node};
use crate::raft::{Motive, OpenError, Options, Transport};
use crate::storage::wal;

impl Node {
    /// Opens the node in `options.data_dir`. A new directory joins the cluster of its seeds, or creates one
    /// with them. Without seeds it becomes the sole voter of a new cluster.
    ///
    /// Returns when the node can serve requests. Call this on the runtime that raft is to run on.
    ///
    /// # Errors
    /// See [`OpenError`]. A directory that is refused keeps its log and its snapshots unchanged.
    pub async fn open(options: Options) -> Result<Arc<Node>, OpenError> {
        Node::open_over(options, None).await
    }

    /// As [`Node::open`], but `transport` carries connections to peers instead of TCP.
    ///
    /// # Errors
    /// See [`OpenError`].
    pub async fn open_over(
        options: Options,
        transport: Option<Arc<dyn Transport>>,
    ) -> Result<Arc<Node>, OpenError> {
        open(options, transport).await.map(|(node, _)| Arc::new(node))
    }
}

/// Returns the node with the parts that it was made of.
pub(super) async fn open(
    options: Options,
    transport: Option<Arc<dyn Transport>>,
) -> Result<(Node, Parts), OpenError> {
    let options = Arc::new(options);
    let mut claimed = blocking(&options, claim).await?;
    if let Some(unclean) = claimed.unclean.take_if(|_| !options.peer.has_others()) {
        return Err(unclean.error);
    }
    let peers = PeerSetup::listen(&options, &claimed, transport).await?;
    let tasks = peers.tasks.clone();
    let opened = enter(&options, claimed, peers).await;
    if opened.is_err() {
        // Frees the address for the next try.
        tasks.stop(Instant::now() + FAILED_START_TIMEOUT).await;
    }
    opened
}

/// Brings a new node into a cluster, and starts the node.
async fn enter(
    options: &Arc<Options>,
    claimed: Claimed,
    peers: PeerSetup,
) -> Result<(Node, Parts), OpenError> {
    let identity = match claimed.known {
        Some(identity) => identity,
        None => form(options, &claimed, &peers).await?,
    };
    let recovered = blocking(options, move |options| recover_node(options, claimed, identity)).await?;
    peers.bootstrap.entered(identity.cluster);
    start(options, identity, recovered, peers).await
}

/// Creates a cluster with the seeds, or joins theirs.
async fn form(
    options: &Arc<Options>,
    claimed: &Claimed,
    peers: &PeerSetup,
) -> Result<wal::Identity, OpenError> {
    let formation = Formation {
        bootstrap: Arc::clone(&peers.bootstrap),
        secret: Arc::clone(&peers.secret),
        boot: peers.boot,
        transport: peers.transport.clone(),
        beginning: beginning(options),
        resolved: Default::default(),
    };
    if must_listen(options, &formation).await? && peers.dispatcher.missed_calls.listen(&options.raft).await {
        return Ok(await_invitation(&formation, &peers.advertise, &options.obstacle).await.identity);
    }
    let Some(unclean) = &claimed.unclean else { return Ok(formation.run().await?.identity) };
    let formed = formation.replace(unclean.identity).await;
    let directory = claimed.directory.clone();
    blocking(options, move |_| directory.adopt_new_identity()).await?;
    Ok(formed.identity)
}

/// Whether the node would create a cluster alone, at an address that another cluster may know. A restore that the operator
/// has asked for never yields to that cluster: it is the way to replace it.
async fn must_listen(options: &Options, formation: &Formation) -> Result<bool, OpenError> {
    let peer = &options.peer;
    if peer.listen.is_none() || peer.has_others() || peer.force_new {
        return Ok(false);
    }
    // A member that has lost its disk still finds the backups of its cluster, and the files of Redis that it has left.
    Ok(formation.backup().await?.is_none_or(|(beginning, _)| {
        matches!(beginning.what.motive, Motive::OwnBackups | Motive::RedisFiles { is_chosen: false, .. })
    }))
}

/// The backup from which a new cluster begins, if one is configured.
fn beginning(options: &Options) -> Option<Beginning> {
    let what = options.restore_from.clone()?;
    let shard = options.restore_shard.map(ShardId);
    Some(Beginning {
        what,
        shard,
        admin: options.restored_admin.clone(),
        wal: options.wal,
        clock: Arc::clone(&options.clock),
    })
}

async fn blocking<T: Send + 'static>(
    options: &Arc<Options>,
    work: impl FnOnce(&Options) -> Result<T, OpenError> + Send + 'static,
) -> Result<T, OpenError> {
    let options = Arc::clone(options);
    off_runtime(move || work(&options)).await
}
