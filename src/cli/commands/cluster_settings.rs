//! `cluster settings`: shows and changes the settings that all members share.

use serde_json::{Map, Value};

use crate::cli::arguments::cluster::ClusterSettings;
use crate::cli::client::http::document;
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::figures::{member_warnings, text};
use crate::cli::terminal::output;
use crate::model::{Policy, StoreLimits};
use crate::raft::NOT_APPLIED;

pub(super) const PATH: &str = "/v1/cluster/settings";

pub(super) fn run(arguments: &ClusterSettings) -> Result<Exit, Failure> {
    let ClusterSettings { change, keep_keys, check, server } = arguments;
    let get = |path| document(server, "GET", path, None);
    if *keep_keys
        && !check
        && let Some(loss) = loss(&get(PATH)?, &change.0, &get("/v1/stats")?["store"])
    {
        let advice = "give the settings that the cluster has, or leave out --keep-keys; with Helm, set the values `store.*` \
                      or settingsJob.allowEviction=true";
        return Err(Failure::new(Exit::Precondition, format!("nothing has changed: {loss}: {advice}")));
    }
    let now = match change.0.is_empty() || *check {
        true => get(PATH)?,
        false => document(server, "PUT", PATH, Some(&Value::Object(change.0.clone())))?,
    };
    if *check {
        expect_settings(&now, &change.0, &get("/v1/cluster")?)?;
    } else if change.0.contains_key("max_bytes")
        // The limit is set, so a failure of this request is no failure of the command.
        && let Ok(cluster) = get("/v1/cluster")
    {
        member_warnings(&cluster).for_each(|warning| output::notice(&format!("warning: {warning}")));
    }
    if server.json {
        return output::line(&now.to_string());
    }
    let rows = now.as_object().into_iter().flatten().map(|(name, value)| (name.clone(), text(value)));
    output::table(&rows.collect::<Vec<_>>())
}

/// Fails unless the cluster has the `wanted` settings, and all its members have applied their files.
fn expect_settings(now: &Value, wanted: &Map<String, Value>, cluster: &Value) -> Result<(), Failure> {
    let warnings = member_warnings(cluster).filter(|warning| warning.contains(NOT_APPLIED));
    let faults = Vec::from_iter(differences(now, wanted).chain(warnings));
    if faults.is_empty() { Ok(()) } else { Err(Failure::new(Exit::Precondition, faults.join("\n"))) }
}

/// A sentence for each of the `wanted` settings that the cluster does not have `now`.
pub(super) fn differences(now: &Value, wanted: &Map<String, Value>) -> impl Iterator<Item = String> {
    let is_same = |name: &str, value: &Value| match policy(value) {
        Some(chosen) if name == "eviction" => policy(&now[name]) == Some(chosen),
        _ => now[name] == *value,
    };
    wanted
        .iter()
        .filter(move |(name, value)| !is_same(name, value))
        .map(|(name, value)| format!("the cluster has {name} {}, not {}", text(&now[name]), text(value)))
}

fn policy(value: &Value) -> Option<Policy> {
    Policy::parse(value.as_str()?).ok()
}

/// How a change of the `old` settings endangers the keys of a store, if it does.
fn loss(old: &Value, change: &Map<String, Value>, store: &Value) -> Option<String> {
    let limits = |change: &Map<String, Value>| {
        let value = |name: &str| change.get(name).unwrap_or(&old[name]);
        Some(StoreLimits {
            max_bytes: value("max_bytes").as_u64()?,
            max_keys: value("max_keys").as_u64()?,
            policy: policy(value("eviction"))?,
        })
    };
    limits(&Map::new())?.loss(limits(change)?, store["bytes"].as_u64()?, store["keys"].as_u64()?)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_change_that_can_cost_keys_is_a_loss() {
        let store = json!({ "bytes": 100, "keys": 10 });
        for (old_policy, change, is_loss) in [
            ("lru", json!({ "max_bytes": 99 }), true),
            ("lru", json!({ "max_bytes": 100 }), false),
            ("lru", json!({ "max_bytes": 0 }), false),
            ("lru", json!({ "max_keys": 8 }), true),
            ("lru", json!({ "max_keys": 9, "eviction": "allkeys-lru" }), false),
            ("volatile-lru", json!({ "eviction": "lru" }), true),
            ("lru", json!({ "max_bytes": 1, "eviction": "noeviction" }), false),
            ("noeviction", json!({ "max_bytes": 1 }), false),
            ("noeviction", json!({ "max_keys": 0, "eviction": "lfu" }), true),
        ] {
            let old = json!({ "max_bytes": 200, "max_keys": 9, "eviction": old_policy });
            assert_eq!(
                loss(&old, change.as_object().unwrap(), &store).is_some(),
                is_loss,
                "{old_policy}: {change}"
            );
        }
    }
}
