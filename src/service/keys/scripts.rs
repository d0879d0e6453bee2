//! The sources of stored scripts and functions, and SCRIPT KILL.

use bytes::Bytes;

use super::strings::Keys;
use crate::platform::boxed::join_all;
use crate::raft::Consistency;
use crate::service::context::{Context, Requester};
use crate::service::error::Error;
use crate::service::message::ShardCall;
use crate::service::shards::reply_of;

impl Keys {
    /// The source of a stored script, if this shard has it. The read is linearizable.
    pub(crate) async fn script_source(&self, sha: &[u8]) -> Result<Option<Bytes>, Error> {
        self.node.reads().barrier(Consistency::Linearizable, self.config.deadline()).await?;
        let sha = String::from_utf8_lossy(sha).to_ascii_lowercase();
        Ok(self.node.registry().script(&sha).map(|script| script.source.clone()))
    }

    /// The source of the library of a function, if this shard has it. The read is linearizable.
    pub(crate) async fn function_source(&self, name: &[u8]) -> Result<Option<Bytes>, Error> {
        self.node.reads().barrier(Consistency::Linearizable, self.config.deadline()).await?;
        Ok(self.node.registry().libraries().function(name).map(|(library, _)| library.source.clone()))
    }

    /// Stops the running script. Returns whether there was one.
    pub(crate) async fn kill_script(&self, caller: &Requester) -> Result<bool, Error> {
        let kill = async {
            let context = &Context::new(caller, self.config.request_timeout);
            let here =
                || async { self.node.peers().kill_script(context.deadline).await.ok_or(Error::NoLeader) };
            let Some(map) = self.shards.known() else { return here().await };
            let kills = map.catalog.shards.iter().map(|shard| async {
                if self.shards.is_own(shard) {
                    return here().await;
                }
                reply_of!(self.shards.call(context, shard, ShardCall::KillScript(())).await?, Flag)
            });
            let results = join_all(kills).await;
            if results.contains(&Ok(true)) {
                return Ok(true);
            }
            results.into_iter().try_fold(false, |_, result| result)
        };
        self.audit.as_admin(caller, "kill-script", "", kill).await
    }
}
