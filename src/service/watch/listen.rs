//! Lets connections join the [hub](crate::service::pubsub).

use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use tokio::time::Instant;

use crate::engine::commands::Request;
use crate::model::{Access, Principal, Scope};
use crate::platform::boxed::boxed;
use crate::raft::{Consistency, Node};
use crate::service::access::Authorizer;
use crate::service::config::Config;
use crate::service::error::Error;
use crate::service::failover::Failover;
use crate::service::memory::MemoryBudget;
use crate::service::pubsub::{Hub, Listener, Mailbox, PubSubStats, monitor_line};
use crate::service::watchers::Watchers;

/// The operations of subscribers, tracking clients and MONITOR.
pub(crate) struct Subscriptions {
    pub(in crate::service) node: Arc<Node>,
    pub(in crate::service) config: Config,
    pub(in crate::service) access: Arc<Authorizer>,
    pub(in crate::service) failover: Arc<Failover>,
    pub(in crate::service) hub: Arc<Hub>,
    pub(in crate::service) watchers: Arc<Watchers>,
}

impl Subscriptions {
    /// Passes a read barrier of every shard. A subscription that follows gets no message that was acknowledged before.
    pub(crate) async fn prepare_listening(&self, principal: &Principal) -> Result<(), Error> {
        boxed(async move {
            let barrier = pin!(self.access.settle(principal, Consistency::Linearizable));
            self.failover.read_with_quorum(Instant::now(), Consistency::Linearizable, barrier).await?;
            if self.node.is_sharded() {
                boxed(self.hub.catch_up_shards(self.config.deadline())).await?;
            }
            Ok(())
        })
        .await
    }

    /// Adds a connection to the hub, after [`Subscriptions::prepare_listening`]. `budget` sizes its buffers.
    pub(crate) fn listen(
        &self,
        principal: Principal,
        mailbox: Arc<Mailbox>,
        budget: &MemoryBudget,
    ) -> Listener {
        let monitor = || self.watchers.monitor(&self.node, self.config.accounts.max_stale);
        Listener::new(
            (Arc::clone(&self.hub), self.node.clone()),
            (principal, mailbox),
            budget.limit_bytes(),
            monitor,
        )
    }

    /// Sends the changed subscriptions to the leader, so that PUBLISH and PUBSUB count them.
    pub(crate) async fn report(&self) {
        self.hub.report(&self.node, false).await;
    }

    /// Whether a client of this node is in MONITOR. It costs one relaxed load.
    pub(crate) fn is_monitored(&self) -> bool {
        self.node.rounds().tap().is_on()
    }

    /// Shows a command of the client at `source` to the clients in MONITOR, without the words that `is_secret` names.
    pub(crate) fn show_monitors(
        &self,
        source: &str,
        request: &Request<'_>,
        is_secret: impl Fn(usize) -> bool,
    ) {
        self.hub.show_monitors(&self.node, monitor_line(source, request, is_secret));
    }

    /// The channels that have subscribers on this node, and that `principal` may read.
    pub(crate) fn local_channels(&self, principal: &Principal, scope: Scope) -> Vec<Bytes> {
        let permit = self.node.known_accounts(|accounts, now| accounts.rights(principal, now).permit());
        let mut names = self.hub.names(scope);
        names.retain(|name| permit.rights().on_channel(Access::Read, name).is_ok());
        names
    }

    /// The number of subscribers of a channel on this node, if `principal` may read the channel.
    pub(crate) fn local_subscribers(
        &self,
        principal: &Principal,
        scope: Scope,
        name: &[u8],
    ) -> Result<usize, Error> {
        self.node
            .known_accounts(|accounts, now| accounts.rights(principal, now).on_channel(Access::Read, name))?;
        Ok(self.hub.count(scope, name))
    }

    pub(crate) fn pubsub_stats(&self) -> PubSubStats {
        self.hub.stats()
    }
}
