//! Reads accounts.

use tokio::time::{Duration, Instant};

use super::handle::Node;
use crate::engine::store::Accounts;
use crate::model::Timestamp;
use crate::raft::{Consistency, ReadError};

impl Node {
    /// Passes the accounts to `look` as a read with this consistency sees them, with the cluster time at which
    /// sessions and tokens are judged.
    ///
    /// # Errors
    /// As [`Node::read`].
    pub async fn accounts<T>(
        &self,
        consistency: Consistency,
        deadline: Instant,
        look: impl FnOnce(&Accounts, Timestamp) -> T,
    ) -> Result<T, ReadError> {
        self.reads.barrier(consistency, deadline).await?;
        Ok(self.known_accounts(look))
    }

    /// Passes the accounts to `look` as this node has them, which may be behind.
    pub(crate) fn known_accounts<T>(&self, look: impl FnOnce(&Accounts, Timestamp) -> T) -> T {
        let now = self.now();
        let store = self.replica.store.read();
        look(store.accounts(), store.now().max(now))
    }

    /// Whether there are users as far as this node knows. If so, everybody has to log in.
    pub(crate) fn has_users(&self) -> bool {
        self.replica.has_users()
    }

    /// Whether this node leads with a quorum, or has heard a leader within this time.
    pub(crate) fn has_heard_leader(&self, within: Duration) -> bool {
        self.leader.is_alone() || self.contact().has_heard(within)
    }
}
