//! Ends the wait of a Redis command early when the node has lost its leader or its quorum.
//!
//! Some clients send a command again when their read timeout passes, so a write could run twice. They must get an
//! error first. A shorter deadline for all commands would also fail large and queued ones on a healthy cluster. So the
//! quorum timeout applies only while the leader is missing, or after it has changed under a write.
//!
//! Invariant: a write that was started ends with its own result or with [`Error::UnknownOutcome`].

use std::pin::Pin;

use futures_util::future::poll_immediate;
use tokio::time::{Duration, Instant, sleep, timeout};

use super::error::Error;
use super::kv::Kv;
use crate::raft::Consistency;

/// How often a waiting command checks the leader.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

impl Error {
    /// The node has had no leader for the quorum timeout. Nothing was changed.
    pub(crate) const CUT_OFF: Error = Error::Unavailable("this node cannot reach a majority of the cluster");
}

impl Kv {
    /// Sets the quorum timeout. Without it only the request timeout applies.
    pub(crate) fn with_quorum_timeout(mut self, timeout: Duration) -> Kv {
        self.quorum_timeout = timeout;
        self
    }

    /// Fails with [`Error::CUT_OFF`] if clients should turn to another node.
    pub(crate) fn check_quorum(&self) -> Result<(), Error> {
        if self.node.contact().is_lost_for(self.quorum_timeout) { Err(Error::CUT_OFF) } else { Ok(()) }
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
        loop {
            match timeout(CHECK_INTERVAL, read.as_mut()).await {
                Ok(result) => return result,
                Err(_) if consistency == Consistency::Stale || self.node.contact().leader().is_some() => {}
                Err(_) => self.may_wait_for_leader(started)?,
            }
        }
    }

    /// Runs `write` once there is a leader. `started` is the start of its command.
    pub(super) async fn write_with_quorum<T>(
        &self,
        started: Instant,
        mut write: Pin<&mut impl Future<Output = Result<T, Error>>>,
    ) -> Result<T, Error> {
        let contact = self.node.contact();
        let mut leader = contact.leader();
        while leader.is_none() {
            sleep(CHECK_INTERVAL).await;
            self.may_wait_for_leader(started)?;
            leader = contact.leader();
        }
        loop {
            let left = self.quorum_timeout.saturating_sub(started.elapsed());
            match timeout(left.max(CHECK_INTERVAL), write.as_mut()).await {
                Ok(result) => return result,
                Err(_) if contact.leader() == leader => {}
                Err(_) => return Err(Error::UnknownOutcome),
            }
        }
    }

    fn may_wait_for_leader(&self, started: Instant) -> Result<(), Error> {
        self.check_quorum()?;
        let limit = self.quorum_timeout.min(self.config.request_timeout);
        if started.elapsed() < limit { Ok(()) } else { Err(Error::NoLeader) }
    }
}
