//! The [parameters](Parameter) in force: those of the cluster, or else this node's own.

use std::time::Duration;

use super::settings::ClusterSettings;
use crate::model::Parameter;
use crate::service::stats::StatsHistory;

/// The entries of SLOWLOG until CONFIG SET changes that.
const DEFAULT_SLOW_ENTRIES: i64 = 1_000;

impl ClusterSettings {
    /// The value that CONFIG SET has stored, as this node has it. Takes no lock.
    pub(crate) fn parameter(&self, parameter: Parameter) -> Option<i64> {
        self.node.readings().parameter(parameter)
    }

    /// Whether plain ports serve CLUSTER.
    pub(crate) fn announces_cluster(&self) -> bool {
        self.parameter(Parameter::AnnounceCluster) != Some(0)
    }

    /// SLOWLOG records commands that take this many microseconds; -1: none.
    pub(crate) fn slow_micros(&self) -> i64 {
        self.parameter(Parameter::SlowMicros).unwrap_or_else(|| {
            match self.keys.past.as_deref().map_or(Duration::ZERO, StatsHistory::slow_limit).as_micros() {
                0 => -1,
                micros => micros as i64,
            }
        })
    }

    /// The maximum entries of SLOWLOG.
    pub(crate) fn slow_entries(&self) -> usize {
        let entries = self.parameter(Parameter::SlowEntries).unwrap_or(DEFAULT_SLOW_ENTRIES);
        usize::try_from(entries).unwrap_or(usize::MAX)
    }

    /// The time limit of scripts in milliseconds, as CONFIG GET shows it.
    pub(crate) fn script_millis(&self) -> i64 {
        let configured = || self.node.rounds().script_config().max_time.as_millis() as i64;
        self.parameter(Parameter::ScriptMillis).unwrap_or_else(configured)
    }
}
