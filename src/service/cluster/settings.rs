//! [`ClusterSettings`]: reads and changes the rows of [`SETTINGS`].

use std::sync::Arc;

use parking_lot::Mutex;

use crate::engine::commands::{Batch, Call, Lookup, Requests, Terms};
use crate::model::{
    Assignment, Command, Eviction, Mode, Outcome, Parameter, Policy, Prefixes, Principal, SETTINGS, Setting,
    SettingType, SettingValue, SettingsChange, Storage, StoreLimits, Transaction,
};
use crate::platform::boxed::boxed;
use crate::raft::{Consistency, Node};
use crate::service::access::{AuditTrail, Authorizer};
use crate::service::config::Config;
use crate::service::context::{Context, Requester};
use crate::service::error::Error;
use crate::service::execute::check;
use crate::service::keys::Keys;

/// The replicated settings.
pub(crate) struct ClusterSettings {
    pub(in crate::service) node: Arc<Node>,
    pub(in crate::service) config: Config,
    pub(in crate::service) access: Arc<Authorizer>,
    pub(in crate::service) audit: Arc<AuditTrail>,
    pub(in crate::service) keys: Arc<Keys>,
    pub(in crate::service) file: Mutex<Option<FollowedFile>>,
}

/// The settings file that this node has last read.
#[derive(Clone, Debug)]
pub(crate) struct FollowedFile {
    pub(crate) sha1: String,
    /// Why it is not applied. Settings that a restored cluster keeps on purpose are no error.
    pub(crate) error: Option<String>,
}

impl ClusterSettings {
    pub(crate) fn note_file(&self, file: FollowedFile) {
        *self.file.lock() = Some(file);
    }

    pub(crate) fn file(&self) -> Option<FollowedFile> {
        self.file.lock().clone()
    }

    /// All settings with their values, after a read barrier.
    pub(crate) async fn values(&self, principal: &Principal) -> Result<Vec<Assignment>, Error> {
        self.access.settle(principal, Consistency::Linearizable).await?;
        Ok(SETTINGS.iter().map(|setting| (setting, self.value(setting))).collect())
    }

    /// The value as this node has it. It checks no permission.
    pub(crate) fn value(&self, setting: &Setting) -> SettingValue {
        let number = |number: Option<i128>| number.map_or(SettingValue::Unset, SettingValue::Number);
        match setting.storage {
            Storage::Field(field) => number(field(&mut self.node.settings().into()).map(i128::from)),
            Storage::Policy => SettingValue::Policy(self.node.readings().eviction_policy()),
            Storage::Notifications => SettingValue::Events(self.node.registry().notifications()),
            Storage::Redelivery => SettingValue::Switch(self.node.registry().redelivers()),
            Storage::RedeliveryPrefixes => {
                SettingValue::Prefixes(self.node.registry().redelivery_prefixes.clone())
            }
            Storage::Parameter(Parameter::SlowMicros) => SettingValue::Number(self.slow_micros().into()),
            Storage::Parameter(Parameter::SlowEntries) => SettingValue::Number(self.slow_entries() as i128),
            Storage::Parameter(Parameter::ScriptMillis) => SettingValue::Number(self.script_millis().into()),
            Storage::Parameter(Parameter::AnnounceCluster) => SettingValue::Switch(self.announces_cluster()),
            Storage::Parameter(parameter) => number(self.parameter(parameter).map(i128::from)),
        }
    }

    /// Changes settings, and waits until this node has them. Nothing changes unless all values are valid.
    pub(crate) async fn change(
        &self,
        caller: &Requester,
        mut assignments: Vec<Assignment>,
    ) -> Result<(), Error> {
        boxed(async move {
            // This node's copy of the settings may be old.
            self.node.reads().barrier(Consistency::Linearizable, self.config.deadline()).await?;
            // Frameworks set the notifications at each start, which needs no entry in the log or the audit trail.
            assignments.retain(|(setting, value)| {
                setting.kind != SettingType::Events || self.value(setting) != *value
            });
            for (setting, value) in &assignments {
                setting
                    .check(value)
                    .map_err(|why| Error::InvalidArgument(format!("{} {why}", setting.label())))?;
            }
            self.access.administers(&caller.principal).await?;
            // Prefixes come last, because `redeliver-pops` clears them.
            assignments.sort_by_key(|(setting, _)| setting.kind == SettingType::Prefixes);
            let (in_registry, in_shard): (Vec<_>, Vec<_>) =
                assignments.into_iter().partition(|(setting, _)| setting.is_in_registry());
            if !in_shard.is_empty() {
                self.audit
                    .audited(caller, "settings", &describe(&in_shard), self.set_in_shard(caller, &in_shard))
                    .await?;
            }
            for assignment in in_registry {
                let write = boxed(self.set_in_registry(caller, assignment.clone()));
                self.audit.audited(caller, "settings", &describe(&[assignment]), write).await?;
            }
            // The change is made even if this node learns of it later.
            _ = self.node.reads().barrier(Consistency::Linearizable, self.config.deadline()).await;
            Ok(())
        })
        .await
    }

    /// Stores those settings of this node's configuration that differ from the cluster's.
    pub(crate) async fn configure(&self, wanted: &[Assignment]) -> Result<(), Error> {
        self.access.settle(&Principal::Node, Consistency::Linearizable).await?;
        let differs = |(setting, value): &&Assignment| match (setting.storage, value) {
            (Storage::Parameter(parameter), SettingValue::Unset) => self.parameter(parameter).is_some(),
            // A change of `redeliver-pops` may be about to clear them.
            (_, SettingValue::Prefixes(prefixes)) if !prefixes.is_empty() => true,
            _ => self.value(setting) != *value,
        };
        self.change(&Principal::Node.into(), wanted.iter().filter(differs).cloned().collect()).await
    }

    /// Records that this node's configuration names `policy`, if that is the stored one. The policy then holds at a first
    /// limit, and in a new shard.
    pub(crate) async fn name_policy(&self, policy: Policy) -> Result<(), Error> {
        self.access.settle(&Principal::Node, Consistency::Linearizable).await?;
        if self.node.readings().is_policy_named() || policy != self.node.settings().eviction.into() {
            return Ok(());
        }
        self.mark_policy(&Context::of_node(self.config.deadline())).await?;
        Ok(self.node.reads().barrier(Consistency::Linearizable, self.config.deadline()).await.map(drop)?)
    }

    /// How these assignments endanger the keys of this shard, if they do.
    pub(crate) fn loss(&self, assignments: &[Assignment]) -> Option<String> {
        let store = self.node.store_status();
        let old = self.node.readings().store_limits();
        let (change, policy) = SettingsChange::of(assignments);
        let new = StoreLimits {
            max_bytes: change.max_bytes.unwrap_or(old.max_bytes),
            max_keys: change.max_keys.unwrap_or(old.max_keys),
            policy: policy.unwrap_or(old.policy),
        };
        old.loss(new, store.bytes, store.keys)
    }

    /// Gives the prefixes for redelivery to a server that is about to become a cluster. Once it has other voters, an empty
    /// list is the choice of an admin.
    pub(crate) async fn seed_prefixes(&self, prefixes: &Prefixes) -> Result<(), Error> {
        self.access.settle(&Principal::Node, Consistency::Linearizable).await?;
        if !self.node.is_sole_voter() || !self.node.registry().redelivery_prefixes.is_empty() {
            return Ok(());
        }
        let setting = Setting::in_redis(b"redeliver-prefixes").ok_or(Error::Internal)?;
        let value = SettingValue::Prefixes(prefixes.clone());
        self.change(&Principal::Node.into(), vec![(setting, value)]).await
    }

    async fn set_in_shard(&self, caller: &Requester, assignments: &[Assignment]) -> Result<(), Error> {
        let (mut change, policy) = SettingsChange::of(assignments);
        let was_named = self.node.readings().is_policy_named();
        if !was_named && self.node.settings().eviction == Eviction::Lru {
            // Apply would evict by the default in the log, as soon as there is a limit.
            change.eviction.get_or_insert(Eviction::NoEviction);
        }
        let refinement = policy.and_then(Policy::refinement);
        let transaction = Transaction {
            mode: if refinement.is_some() { Mode::Multi } else { Mode::Each },
            principal: caller.principal,
            checks: Vec::new(),
            commands: [Command::Configure(change)].into_iter().chain(refinement).collect(),
        };
        let context = &Context::new(caller, self.config.request_timeout);
        match self
            .keys
            .executor
            .write_here(context, Arc::new(transaction), Vec::new())
            .await?
            .outcomes
            .as_slice()
        {
            [Outcome::Configured, ..] => {}
            [Outcome::Denied(denial), ..] => return Err((*denial).into()),
            _ => return Err(Error::unexpected("the outcome of a configure")),
        }
        // A cache also keeps its policy while it has no limit.
        if policy.is_some() || was_named {
            boxed(self.mark_policy(context)).await?;
        }
        Ok(())
    }

    /// The leader of each shard makes the change in a round, so it travels as a command.
    async fn set_in_registry(&self, caller: &Requester, assignment: Assignment) -> Result<(), Error> {
        let (setting, value) = assignment;
        let requests = Requests::of(&[
            b"config",
            b"set",
            setting.redis_names[0].as_bytes(),
            value.to_string().as_bytes(),
        ]);
        let terms = Terms { principal: caller.principal, ..Terms::default() };
        let executed = self
            .keys
            .execute(
                caller,
                "config",
                &[config_set(&requests)],
                &terms,
                Consistency::Linearizable,
                tokio::time::Instant::now(),
            )
            .await?;
        check(&executed.into_replies())
    }

    /// Records in this shard that its policy is named.
    async fn mark_policy(&self, context: &Context<'_>) -> Result<(), Error> {
        if self.parameter(Parameter::PolicyNamed).is_some() {
            return Ok(());
        }
        let requests = Requests::of(&[b"config", b"set", b"maxmemory-policy", b"1"]);
        let terms = Terms { principal: *context.principal, reply_bytes: 1 << 10, ..Terms::default() };
        let batch = Batch::new(&[config_set(&requests)], terms);
        let marked = self.node.writes().evaluate(batch, &context.write_options()).await;
        marked.map_err(Error::from).and_then(|(replies, _)| check(&replies)).map_err(|error| {
            Error::Unconfirmed(format!(
                "the settings are stored, but the policy may not be: repeat the request: {error}"
            ))
        })
    }
}

fn config_set(requests: &Requests) -> Call<'_> {
    let request = requests.iter().next().expect("there is one request");
    Call { spec: Lookup::default().find(&request).expect("the table has it"), request }
}

/// As in `max_keys=9 eviction=lru`.
fn describe(assignments: &[Assignment]) -> String {
    let parts: Vec<_> =
        assignments.iter().map(|(setting, value)| format!("{}={value}", setting.label())).collect();
    parts.join(" ")
}
