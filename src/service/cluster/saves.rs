//! Snapshots and compactions in the background, as Redis clients ask for them.

use crate::raft::Saves;
use crate::service::caller::Caller;
use crate::service::error::{Error, administration};
use crate::service::kv::Kv;

impl Kv {
    /// The progress and the results of this node's snapshots.
    pub(crate) fn saves(&self) -> Saves {
        self.node.saves()
    }

    /// Starts a snapshot of this node. [`Error::Conflict`] if one is running.
    pub(crate) async fn begin_snapshot(&self, caller: &Caller) -> Result<(), Error> {
        let begin = async { self.node.begin_snapshot().map_err(|error| administration("snapshot", error)) };
        self.as_admin(caller, "snapshot", "", begin).await
    }

    /// Starts a compaction of this node's log. [`Error::Conflict`] if one is running.
    pub(crate) async fn begin_compaction(&self, caller: &Caller) -> Result<(), Error> {
        let begin =
            async { self.node.begin_compaction().map_err(|error| administration("compaction", error)) };
        self.as_admin(caller, "compact", "", begin).await
    }
}
