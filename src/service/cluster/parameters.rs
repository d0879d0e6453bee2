//! Reads and changes the [parameters](Parameter) of the cluster.

use crate::commands::{Batch, Call, Lookup, Requests, Terms};
use crate::model::{Level, Parameter, Policy, Principal};
use crate::raft::Consistency;
use crate::service::caller::Caller;
use crate::service::error::Error;
use crate::service::kv::Kv;

/// The entries of SLOWLOG until CONFIG SET changes that.
const DEFAULT_SLOW_ENTRIES: i64 = 1_000;

impl Kv {
    /// The value that CONFIG SET has stored, as this node has it. Takes no lock.
    pub(crate) fn parameter(&self, parameter: Parameter) -> Option<i64> {
        self.node.parameter(parameter)
    }

    /// SLOWLOG records commands that take this many microseconds; -1: none.
    pub(crate) fn slow_micros(&self) -> i64 {
        self.parameter(Parameter::SlowMicros).unwrap_or_else(|| match self.slow_limit().as_micros() {
            0 => -1,
            micros => micros as i64,
        })
    }

    /// The maximum entries of SLOWLOG.
    pub(crate) fn slow_entries(&self) -> usize {
        let entries = self.parameter(Parameter::SlowEntries).unwrap_or(DEFAULT_SLOW_ENTRIES);
        usize::try_from(entries).unwrap_or(usize::MAX)
    }

    /// The time limit of scripts in milliseconds, as CONFIG GET shows it.
    pub(crate) fn script_millis(&self) -> i64 {
        let configured = || self.node.script_config().max_time.as_millis() as i64;
        self.parameter(Parameter::ScriptMillis).unwrap_or_else(configured)
    }

    /// Whether the store has neither a limit nor a policy that an admin has chosen. It then evicts nothing.
    pub(crate) fn has_idle_default_policy(&self) -> bool {
        let settings = self.node.settings();
        (self.eviction_policy(), settings.max_bytes, settings.max_keys) == (Policy::Lru, 0, 0)
            && self.parameter(Parameter::LruChosen).is_none()
    }

    /// Stores a parameter in all shards, and waits until this node has it. `None` removes its value.
    pub(crate) async fn set_parameter(
        &self,
        caller: &Caller,
        parameter: Parameter,
        value: Option<i64>,
    ) -> Result<(), Error> {
        let value = value.map_or_else(|| "default".to_owned(), |value| value.to_string());
        self.set_in_registry(caller, parameter.name(), &value).await?;
        // The change is made even if this node learns of it later.
        _ = self.node.barrier(Consistency::Linearizable, self.patience()).await;
        Ok(())
    }

    /// Records in this shard that an admin has chosen `lru`. That only changes reports, so a failure is logged.
    pub(super) async fn note_chosen_lru(&self, principal: Principal) {
        if self.node.level() < Level::TAGS || self.parameter(Parameter::LruChosen).is_some() {
            return;
        }
        let requests = Requests::of(&[b"config", b"set", Parameter::LruChosen.name().as_bytes(), b"1"]);
        let request = requests.iter().next().expect("there is one request");
        let calls = [Call { spec: Lookup::default().find(&request).expect("the table has it"), request }];
        let terms = Terms { principal, reply_bytes: 1 << 10, ..Terms::default() };
        if let Err(error) = self.node.evaluate(Batch::new(&calls, terms), self.patience()).await {
            tracing::warn!(%error, "the choice of the eviction policy was not recorded for INFO");
        }
    }
}
