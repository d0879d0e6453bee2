//! The work of the service that outlasts a request.

use std::future::{Future, pending};
use std::sync::Arc;

use super::phase::Gate;
use crate::platform::boxed::boxed;
use crate::service::backup::BackupSchedule;
use crate::service::context::Requester;
use crate::service::error::Error;
use crate::service::watch::{Watch, Watcher};

impl Gate {
    /// Does the background work of a shard until `stopped`. Call it once, after [`Gate::open`].
    pub async fn maintain_shard(self: Arc<Gate>, stopped: impl Future<Output = ()>) {
        let work = async {
            if let Ok(kv) = self.kv() {
                kv.shards.sharded().await;
                boxed(async {
                    tokio::join!(kv.resharding.moves.run(), kv.subscriptions.hub.follow_shards(&kv.node))
                })
                .await;
            }
            pending().await
        };
        tokio::select! {
            () = work => {}
            () = stopped => {}
        }
    }

    /// Settles held pops until `stopped`.
    pub async fn settle_pops(self: Arc<Gate>, stopped: impl Future<Output = ()>) {
        let Ok(kv) = self.kv() else { return stopped.await };
        tokio::select! {
            () = kv.blocked.settle_pops() => {}
            () = stopped => {}
        }
    }

    /// Takes scheduled backups until `stopped`.
    pub(crate) async fn back_up(
        self: Arc<Gate>,
        schedule: BackupSchedule,
        stopped: impl Future<Output = ()>,
    ) {
        let Ok(kv) = self.kv() else { return stopped.await };
        tokio::select! {
            () = boxed(kv.backups.follow_schedule(schedule)) => {}
            () = stopped => {}
        }
    }

    /// Starts a watch, which ends when the node drains.
    pub(crate) async fn watch(&self, caller: &Requester, request: Watch) -> Result<Watcher, Error> {
        Watcher::start(Arc::clone(&self.kv()?.watches), caller, request, self.draining.clone()).await
    }
}
