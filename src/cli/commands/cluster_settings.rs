//! `cluster settings`: shows and changes the settings that all members share.

use serde_json::{Map, Value};

use crate::cli::arguments::cluster::ClusterSettings;
use crate::cli::client::http::document;
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::figures::{Unit, member_warnings, shown, text};
use crate::cli::terminal::output;
use crate::model::Policy;

const PATH: &str = "/v1/cluster/settings";

pub(super) fn run(ClusterSettings { change, keep_keys, server }: &ClusterSettings) -> Result<Exit, Failure> {
    let get = |path| document(server, "GET", path, None);
    if *keep_keys && let Some(loss) = loss(&get(PATH)?, &change.0, &get("/v1/stats")?["store"]) {
        let advice = "give the settings that the cluster has, or leave out --keep-keys; with Helm, set the values `store.*` \
                      or settingsJob.allowEviction=true";
        return Err(Failure::new(Exit::Precondition, format!("nothing has changed: {loss}: {advice}")));
    }
    let now = match change.0.is_empty() {
        true => get(PATH)?,
        false => document(server, "PUT", PATH, Some(&Value::Object(change.0.clone())))?,
    };
    // The limit is set, so a failure of this request is no failure of the command.
    if change.0.contains_key("max_bytes")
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

/// How a change of the `old` settings endangers the keys of a store, if it does.
fn loss(old: &Value, change: &Map<String, Value>, store: &Value) -> Option<String> {
    let new = |name: &str| change.get(name).unwrap_or(&old[name]);
    let policy = |value: &Value| Policy::parse(value.as_str()?).ok();
    let [old_policy, new_policy] = [&old["eviction"], new("eviction")].map(policy);
    if new_policy == Some(Policy::NoEviction) {
        return None;
    }
    if old_policy == Some(Policy::NoEviction) {
        return Some(format!(
            "the cluster has the policy noeviction, and {} would let it evict",
            new_policy?.name()
        ));
    }
    [("bytes", Unit::Bytes), ("keys", Unit::Count)].into_iter().find_map(|(figure, unit)| {
        let name = format!("max_{figure}");
        // A store may stay above a limit that it has already.
        let is_new = new(&name) != &old[&name] || new_policy != old_policy;
        let limit = new(&name).as_u64().filter(|limit| *limit > 0 && is_new)?;
        (store[figure].as_u64()? > limit).then(|| {
            format!(
                "a {name} of {} would evict keys, because the store has {}",
                shown(new(&name), unit),
                shown(&store[figure], unit)
            )
        })
    })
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
