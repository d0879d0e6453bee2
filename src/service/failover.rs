//! Ends the wait of a Redis command early when the node has lost its leader or its quorum.
//!
//! Some clients send a command again when their read timeout passes, so a write could run twice. They must get an
//! error first. A shorter deadline for all commands would also fail large and queued ones on a healthy cluster. So the
//! quorum timeout applies only while the leader is missing, or after it has changed under a write.
//!
//! A command that arrives at a node that is cut off fails at once. Any other has the whole timeout, from its arrival.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use futures_util::future::poll_immediate;
use tokio::time::{Duration, Instant, sleep, timeout};

use super::config::Config;
use super::context::Context;
use super::error::{Error, Outage};
use crate::model::limits::MAX_UNCHECKED_DELAY;
use crate::raft::{Consistency, Node};

/// How often a waiting command checks the leader.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// Decides how long a request waits for a leader.
pub(crate) struct Failover {
    pub(in crate::service) node: Arc<Node>,
    pub(in crate::service) config: Config,
}

impl Failover {
    /// The time until which a Redis command that arrives `now` waits for a failover.
    pub(crate) fn failover_deadline(&self, now: Instant) -> Option<Instant> {
        now.checked_add(self.config.quorum_timeout)
    }

    /// Fails with [`Outage::CutOff`] if clients should turn to another node.
    pub(crate) fn check_quorum(&self) -> Result<(), Error> {
        if self.node.contact().is_lost_for(self.config.quorum_timeout) {
            Err(Outage::CutOff.into())
        } else {
            Ok(())
        }
    }

    /// Whether this node has a live leader now.
    pub(crate) fn has_leader(&self) -> bool {
        self.node.contact().leader().is_some()
    }

    /// Whether an error only means that this node stops, or that no leader serves the keys now. Nothing was changed.
    pub(crate) fn is_outage(&self, error: &Error) -> bool {
        match error {
            Error::NoLeader | Error::Outage(_) | Error::Misrouted | Error::ShardDown(_) => true,
            Error::Unavailable(_) => !self.has_leader(),
            _ => false,
        }
    }

    /// Runs `read`, which must have no effect. `started` is the start of its command.
    pub(crate) async fn read_with_quorum<T>(
        &self,
        started: Instant,
        consistency: Consistency,
        mut read: Pin<&mut impl Future<Output = Result<T, Error>>>,
    ) -> Result<T, Error> {
        // Many reads need no wait, and so no timer.
        if let Some(result) = poll_immediate(read.as_mut()).await {
            return result;
        }
        if consistency != Consistency::Stale {
            self.check_quorum()?;
        }
        loop {
            match timeout(CHECK_INTERVAL, read.as_mut()).await {
                Ok(result) => return result,
                Err(_) if consistency == Consistency::Stale || self.node.contact().leader().is_some() => {}
                Err(_) => self.may_wait_for_leader(started)?,
            }
        }
    }

    /// Waits for a leader before a write, so that one without a quorum does not leave its outcome unknown.
    pub(super) async fn wait_for_leader(&self, context: &Context<'_>) -> Result<(), Error> {
        let started = context.started;
        self.check_quorum()?;
        while self.node.contact().leader().is_none() {
            sleep(CHECK_INTERVAL).await;
            self.may_wait_for_leader(started)?;
            if context.has_client_left().await {
                return Err(Error::NoLeader);
            }
        }
        // The command may have waited for memory, a lock or a read barrier.
        if started.elapsed() >= MAX_UNCHECKED_DELAY && context.has_client_left().await {
            return Err(Error::Overloaded);
        }
        Ok(())
    }

    /// Waits for a leader for the whole quorum timeout, even if this node is cut off. A subscriber that fails is disconnected,
    /// and returns at once.
    pub(crate) async fn wait_for_quorum(&self) -> Result<(), Error> {
        let started = Instant::now();
        while !self.has_leader() || self.check_quorum().is_err() {
            self.may_wait_for_leader(started)?;
            sleep(CHECK_INTERVAL).await;
        }
        Ok(())
    }

    fn may_wait_for_leader(&self, started: Instant) -> Result<(), Error> {
        if started.elapsed() < self.config.quorum_timeout.min(self.config.request_timeout) {
            return Ok(());
        }
        self.check_quorum().and(Err(Error::NoLeader))
    }

    /// Whether this node has had a quorum since its start, and [has not lost it](Failover::check_quorum).
    pub(crate) fn has_quorum(&self) -> bool {
        self.check_quorum().is_ok() && (self.has_leader() || self.node.contact().last_seen().is_some())
    }
}
