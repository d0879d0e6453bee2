//! [`StoreChanges`]: applies the values `store.*` that have changed since the last start of this node.
//!
//! A node without a record only begins one: its cluster may have the settings of an admin or of a backup. A value that
//! leaves the configuration stays in the cluster and in the record, so a variable that is missing once undoes nothing.

use super::due_flags::{Record, has_changed, record, split_due};
use super::notes::{SavedRecord, apply_due};
use super::open::Opened;
use super::retry::settle_briefly;
use super::setup::Setup;
use crate::model::{Assignment, EvictionRules, Policy, Principal, SettingsChange};
use crate::server::config::StoreValues;
use crate::service::Kv;
use crate::storage::directory::Applied;

/// The key of the eviction rules in the record.
const RULES: &str = "eviction_rules";

/// The work that is left of this start.
pub(super) struct StoreChanges {
    due: Vec<Assignment>,
    due_rules: Option<String>,
    /// The policy of the configuration, while the shard does not know that it is named.
    policy: Option<Policy>,
    applied: Record,
    saved: SavedRecord,
}

impl StoreChanges {
    pub(super) fn new(opened: &Opened, kv: &Kv) -> StoreChanges {
        let setup = &opened.setup;
        let StoreValues { assignments, rules } = followed_values(setup);
        let saved = SavedRecord::read(setup, Applied::Store);
        let mut applied = record(assignments.iter());
        applied.extend(rules.clone().map(|rules| (RULES.to_owned(), rules)));
        match saved.record.clone().filter(|_| !opened.is_new) {
            // The lines that a `redis-server` gets with its bundle are first values: `Provision::seed` decides on them.
            Some(last) if setup.redis.is_some() => applied.extend(last),
            Some(last) => applied = last,
            None => {}
        }
        let (due, unchanged) = split_due(&assignments, |value| has_changed(&applied, value));
        if opened.node.store_status().is_initialized {
            log_differences(kv, unchanged);
        }
        let (_, policy) = SettingsChange::of(&setup.store.assignments);
        StoreChanges {
            due,
            due_rules: rules.filter(|rules| applied.get(RULES) != Some(rules)),
            policy: policy.filter(|_| !opened.node.readings().is_policy_named()),
            applied,
            saved,
        }
    }

    /// Whether anything needs a quorum.
    pub(super) fn is_due(&self) -> bool {
        !self.due.is_empty() || self.due_rules.is_some() || self.policy.is_some()
    }

    /// Stores the changes, and records them. A repeat does only the rest.
    pub(super) async fn apply(&mut self, kv: &Kv) -> Result<(), String> {
        let stored = self.store(kv).await;
        stored.and(self.save().await)
    }

    pub(super) async fn save(&mut self) -> Result<(), String> {
        self.saved.update(&self.applied).await
    }

    async fn store(&mut self, kv: &Kv) -> Result<(), String> {
        if let Some(policy) = self.policy {
            settle_briefly(|| kv.settings.name_policy(policy)).await?;
            self.policy = None;
        }
        // The rules come first, because a new policy or limit may evict at once.
        if let Some(text) = &self.due_rules {
            let old = self.applied.get(RULES).and_then(|old| EvictionRules::parse(old).ok());
            change_rules(kv, &old.unwrap_or_default(), &EvictionRules::parse(text)?).await?;
            self.applied.extend(self.due_rules.take().map(|text| (RULES.to_owned(), text)));
        }
        apply_due(kv, &mut self.due, &mut self.applied).await
    }
}

/// The values that no other source governs. A settings file governs all, and `redis-server` has most among its flags.
fn followed_values(Setup { store, config, redis, .. }: &Setup) -> StoreValues {
    if config.cluster.settings_file.is_some() {
        return StoreValues::default();
    }
    let flags = record(redis.iter().flat_map(|redis| &redis.assignments));
    let mut values = store.clone();
    values.assignments.retain(|(setting, _)| !flags.contains_key(setting.label()));
    values
}

/// Changes only the rules in which the two lists differ, so that those of an admin stay.
async fn change_rules(kv: &Kv, old: &EvictionRules, new: &EvictionRules) -> Result<(), String> {
    let caller = Principal::Node.into();
    let added = new.list().filter(|rule| old.list().all(|known| known != *rule));
    let removed = old.list().filter(|(target, _)| new.list().all(|(kept, _)| kept != *target));
    let in_force = kv.eviction.known_rules();
    let removed = removed.filter(|rule| in_force.list().any(|known| known == *rule));
    let changes =
        added.map(|(target, class)| (target, Some(class))).chain(removed.map(|(target, _)| (target, None)));
    for (target, class) in Vec::from_iter(changes) {
        let stored = settle_briefly(|| kv.eviction.set_rule(&caller, &target, class)).await;
        stored.map_err(|error| format!("store.eviction_rules: {error}"))?;
    }
    Ok(())
}

/// Names the limits that the cluster has instead of the configured ones.
fn log_differences(kv: &Kv, unchanged: Vec<Assignment>) {
    for (setting, configured) in unchanged.into_iter().filter(|(setting, _)| !setting.is_in_registry()) {
        let value = kv.settings.value(setting);
        if value != configured {
            tracing::warn!(
                setting = setting.label(),
                %value,
                %configured,
                "the cluster keeps its setting, because a node applies a value of store.* only when that changes; use `kvorum cluster settings`"
            );
        }
    }
}
