//! Ends the wait of a Redis command early when the node has lost its leader or its quorum.
//!
//! Some clients send a command again when their read timeout passes, so a write could run twice. They must get an
//! error first. A shorter deadline for all commands would also fail large and queued ones on a healthy cluster. So the
//! quorum timeout applies only while the leader is missing, or after it has changed under a write.
//!
//! A command that arrives at a node that is cut off fails at once. Any other has the whole timeout, from its arrival.

use std::pin::Pin;

use futures_util::future::poll_immediate;
use tokio::time::{Duration, Instant, sleep, timeout};

use super::error::Error;
use super::kv::Kv;
use crate::model::limits::MAX_UNCHECKED_DELAY;
use crate::raft::{self, Consistency, ReadError, WriteError};

/// How often a waiting command checks the leader.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

impl Error {
    /// The node has lost its majority as the leader, or has had no leader for the quorum timeout. Nothing was changed.
    pub(crate) const CUT_OFF: Error = Error::Unavailable("this node cannot reach a majority of the cluster");
}

impl Kv {
    /// Sets the quorum timeout. Without it only the request timeout applies.
    pub(crate) fn with_quorum_timeout(mut self, timeout: Duration) -> Kv {
        self.quorum_timeout = timeout;
        self.shards.quorum_timeout.get_or_init(|| timeout);
        self
    }

    /// The time until which a Redis command that arrives now waits for a failover.
    pub(crate) fn failover_deadline(&self) -> Option<Instant> {
        Instant::now().checked_add(self.quorum_timeout)
    }

    /// Fails with [`Error::CUT_OFF`] if clients should turn to another node.
    pub(crate) fn check_quorum(&self) -> Result<(), Error> {
        if self.node.contact().is_lost_for(self.quorum_timeout) { Err(Error::CUT_OFF) } else { Ok(()) }
    }

    /// Whether this node has a live leader now.
    pub(crate) fn has_leader(&self) -> bool {
        self.node.contact().leader().is_some()
    }

    /// Whether an error only means that this node stops, or that no leader serves the keys now. Nothing was changed.
    pub(crate) fn is_outage(&self, error: &Error) -> bool {
        let of_raft =
            [WriteError::Unavailable.into(), ReadError::Unavailable.into(), ReadError::Timeout.into()];
        match error {
            Error::NoLeader | Error::Misrouted | Error::ShardDown(_) => true,
            Error::Unavailable(_) => {
                *error == Error::CUT_OFF || of_raft.contains(error) || !self.has_leader()
            }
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

    /// Waits for a leader before a write, so that one without a quorum does not leave its outcome unknown. `started` is
    /// the start of the write's command.
    pub(super) async fn wait_for_leader(&self, started: Instant) -> Result<(), Error> {
        self.check_quorum()?;
        while self.node.contact().leader().is_none() {
            sleep(CHECK_INTERVAL).await;
            self.may_wait_for_leader(started)?;
            if raft::has_client_gone().await {
                return Err(Error::NoLeader);
            }
        }
        // The command may have waited for memory, a lock or a read barrier.
        if started.elapsed() >= MAX_UNCHECKED_DELAY && raft::has_client_gone().await {
            return Err(Error::Overloaded);
        }
        Ok(())
    }

    fn may_wait_for_leader(&self, started: Instant) -> Result<(), Error> {
        if started.elapsed() < self.quorum_timeout.min(self.config.request_timeout) {
            return Ok(());
        }
        self.check_quorum().and(Err(Error::NoLeader))
    }
}
