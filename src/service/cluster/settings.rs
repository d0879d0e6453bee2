//! The settings of scripts, notifications and redelivery, and SCRIPT KILL.

use std::pin::pin;

use bytes::Bytes;
use futures_util::future::join_all;

use crate::commands::{Call, Lookup, Requests, ScriptConfig, Terms};
use crate::model::{Level, Notifications};
use crate::raft::Consistency;
use crate::raft::message::{ShardCall, ShardReply};
use crate::service::caller::Caller;
use crate::service::error::Error;
use crate::service::execute::check;
use crate::service::kv::Kv;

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

    /// The numbers of libraries and of functions, as this node has them.
    pub(crate) fn libraries(&self) -> (usize, usize) {
        let registry = self.node.registry();
        (registry.libraries().iter().len(), registry.libraries().function_count())
    }

    /// The source of a stored script, if this shard has it. The read is linearizable.
    pub(crate) async fn script_source(&self, sha: &[u8]) -> Result<Option<Bytes>, Error> {
        self.node.barrier(Consistency::Linearizable, self.patience()).await?;
        let sha = String::from_utf8_lossy(sha).to_ascii_lowercase();
        Ok(self.node.registry().script(&sha).map(|script| script.source.clone()))
    }

    /// The source of the library of a function, if this shard has it. The read is linearizable.
    pub(crate) async fn function_source(&self, name: &[u8]) -> Result<Option<Bytes>, Error> {
        self.node.barrier(Consistency::Linearizable, self.patience()).await?;
        Ok(self.node.registry().libraries().function(name).map(|(library, _)| library.source.clone()))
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
        self.set_in_registry(caller, "notify-keyspace-events", &setting.to_string()).await
    }

    /// Reads the value of `redeliver-pops`.
    pub(crate) fn parse_switch(word: &[u8]) -> Result<bool, &'static str> {
        match &word.to_ascii_lowercase()[..] {
            b"yes" => Ok(true),
            b"no" => Ok(false),
            _ => Err("argument must be 'yes' or 'no'"),
        }
    }

    /// Switches the redelivery of blocking pops on or off, in all shards.
    pub(crate) async fn set_redelivery(&self, caller: &Caller, is_on: bool) -> Result<(), Error> {
        self.administers(&caller.principal).await?;
        // This node may not have applied a raise of the level yet.
        self.node.barrier(Consistency::Linearizable, self.patience()).await?;
        if self.node.level() >= Level::TAGS {
            self.set_in_registry(caller, "redeliver-pops", if is_on { "yes" } else { "no" }).await
        } else if is_on {
            Err(Error::Conflict(Level::TAGS.requirement("redeliver-pops").into()))
        } else {
            Ok(())
        }
    }

    pub(super) async fn set_in_registry(
        &self,
        caller: &Caller,
        name: &str,
        value: &str,
    ) -> Result<(), Error> {
        let requests = Requests::of(&[b"config", b"set", name.as_bytes(), value.as_bytes()]);
        let request = requests.iter().next().expect("there is one request");
        let calls = [Call { spec: Lookup::default().find(&request).expect("the table has it"), request }];
        let terms = Terms { principal: caller.principal, ..Terms::default() };
        let write = pin!(async {
            check(&self.execute("config", &calls, terms, Consistency::Linearizable).await?.into_replies())
        });
        self.as_admin(caller, "settings", &format!("{name}={value}"), write).await
    }
}
