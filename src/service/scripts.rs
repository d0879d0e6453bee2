//! The settings of scripts and notifications, and SCRIPT KILL.

use std::pin::pin;

use super::caller::Caller;
use super::command::check;
use super::error::Error;
use super::kv::Kv;
use crate::commands::{Call, Lookup, Requests, ScriptConfig, Terms};
use crate::model::Notifications;
use crate::raft::Consistency;
use crate::raft::message::{ShardCall, ShardReply};
use futures_util::future::join_all;

impl Kv {
    /// Applies the settings of scripts.
    pub(crate) fn with_scripts(self, config: ScriptConfig) -> Kv {
        self.node.configure_scripts(config);
        self
    }

    /// The stored scripts and their bytes, as this node has them.
    pub(crate) fn scripts(&self) -> (usize, usize) {
        let registry = self.node.registry();
        (registry.script_count(), registry.script_bytes())
    }

    /// Stops the running script. Returns whether there was one.
    pub(crate) async fn kill_script(&self, caller: &Caller) -> Result<bool, Error> {
        let kill = async {
            let Some(map) = self.shards.known() else {
                return self.node.kill_script(self.patience()).await.ok_or(Error::NoLeader);
            };
            let kills = map
                .catalog
                .shards
                .iter()
                .map(|shard| self.call_shard(shard, ShardCall::KillScript(()), self.patience()));
            let replies = join_all(kills).await;
            if replies.contains(&Ok(ShardReply::Flag(true))) {
                return Ok(true);
            }
            replies.into_iter().try_fold(false, |_, reply| reply.map(|_| false))
        };
        self.as_admin(caller, "kill-script", "", kill).await
    }

    /// The notification setting, as this node has it.
    pub(crate) fn notifications(&self) -> Notifications {
        self.node.registry().notifications()
    }

    /// Changes the notification setting of the cluster.
    pub(crate) async fn set_notifications(
        &self,
        caller: &Caller,
        setting: Notifications,
    ) -> Result<(), Error> {
        self.require_types("notify-keyspace-events").await?;
        let letters = setting.to_string();
        let requests = Requests::of(&[b"config", b"set", b"notify-keyspace-events", letters.as_bytes()]);
        let request = requests.iter().next().expect("there is one request");
        let calls = [Call { spec: Lookup::default().find(&request).expect("the table has it"), request }];
        let terms = Terms { principal: caller.principal, ..Terms::default() };
        let write =
            pin!(async { check(&self.execute("config", &calls, terms, Consistency::Linearizable).await?) });
        self.as_admin(caller, "settings", &format!("notify-keyspace-events={letters}"), write).await
    }
}
