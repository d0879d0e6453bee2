//! The figures of a node for people: in sections, with units. Programs get them flat, or as JSON.

use serde_json::Value;

use super::output;
pub(crate) use crate::platform::text::grouped;
use crate::platform::text::{readable_bytes, readable_duration};

/// The label of a figure, its place in the JSON document, and its unit.
type Row = (&'static str, &'static str, Unit);

/// A title and its figures.
pub(crate) type Section = (&'static str, &'static [Row]);

/// The figures of all nodes.
pub(crate) const TOTALS: &[Section] = &[(
    "All nodes",
    &[
        ("responding", "/nodes", Unit::Count),
        ("not responding", "/missing_nodes", Unit::Count),
        ("keys", "/keys", Unit::Count),
        ("memory", "/bytes", Unit::Bytes),
        ("clients", "/clients", Unit::Count),
        ("operations", "/ops", Unit::Count),
        ("errors", "/errors", Unit::Count),
        ("hits", "/hits", Unit::Count),
        ("misses", "/misses", Unit::Count),
        ("evicted", "/evictions", Unit::Count),
        ("expired", "/expirations", Unit::Count),
    ],
)];

/// The figures of one node.
pub(crate) const NODE: &[Section] = &[
    (
        "Node",
        &[
            ("id", "/node", Unit::None),
            ("role", "/role", Unit::None),
            ("leader", "/raft/leader", Unit::None),
            ("ready", "/raft/ready", Unit::None),
            ("version", "/version", Unit::None),
            ("uptime", "/uptime_seconds", Unit::Seconds),
            ("cluster", "/cluster", Unit::None),
            ("level", "/raft/level", Unit::None),
            ("clock offset", "/raft/clock_offset_ms", Unit::Offset),
        ],
    ),
    (
        "Store",
        &[
            ("keys", "/store/keys", Unit::Count),
            ("max keys", "/store/max_keys", Unit::CountLimit),
            ("memory", "/store/bytes", Unit::Bytes),
            ("max memory", "/store/max_bytes", Unit::BytesLimit),
            ("max value size", "/store/max_value_bytes", Unit::Bytes),
            ("eviction", "/store/eviction", Unit::None),
            ("evicted", "/evictions", Unit::Count),
            ("expired", "/expirations", Unit::Count),
            ("revision", "/store/revision", Unit::None),
        ],
    ),
    (
        "Operations since start",
        &[
            ("all", "/ops/total", Unit::Count),
            ("get", "/ops/get", Unit::Count),
            ("set", "/ops/set", Unit::Count),
            ("delete", "/ops/delete", Unit::Count),
            ("incr", "/ops/incr", Unit::Count),
            ("ttl", "/ops/ttl", Unit::Count),
            ("expire", "/ops/expire", Unit::Count),
            ("scan", "/ops/scan", Unit::Count),
            ("batch", "/ops/batch", Unit::Count),
            ("clear", "/ops/clear", Unit::Count),
            ("hit ratio", "/hit_ratio", Unit::Share),
        ],
    ),
    (
        "Log",
        &[
            ("size", "/wal/bytes", Unit::Bytes),
            ("segments", "/wal/segments", Unit::Count),
            ("durability", "/wal/durability", Unit::None),
            ("syncs", "/wal/syncs", Unit::Count),
            ("term", "/raft/term", Unit::None),
            ("last index", "/raft/last_log_index", Unit::None),
            ("commit index", "/raft/commit_index", Unit::None),
            ("applied index", "/raft/applied_index", Unit::None),
            ("snapshot index", "/raft/snapshot_index", Unit::None),
            ("purged index", "/raft/purged_index", Unit::None),
            ("undo back to", "/undo/oldest_at", Unit::Time),
        ],
    ),
];

/// The unit of a figure.
#[derive(Clone, Copy)]
pub(crate) enum Unit {
    /// No unit: a name or a place.
    None,
    Count,
    /// A count; 0 means no limit.
    CountLimit,
    Bytes,
    /// Bytes; 0 means no limit.
    BytesLimit,
    Seconds,
    /// Milliseconds with a sign.
    Offset,
    Share,
    /// Unix milliseconds; 0 stands for the start of the log.
    Time,
}

/// The label and the value of each figure.
pub(crate) fn rows(figures: &[Row], document: &Value) -> Vec<(String, String)> {
    let row = |(name, place, unit): &Row| {
        (format!("  {name}"), shown(document.pointer(place).unwrap_or(&Value::Null), *unit))
    };
    figures.iter().map(row).collect()
}

/// If there are several shards: names the shard that a document describes, and the shards that are down.
pub(crate) fn shard_scope(document: &Value) -> Option<String> {
    let shards = document.get("shards")?;
    let (keys, bytes) = (shown(&shards["keys"], Unit::Count), shown(&shards["bytes"], Unit::Bytes));
    let down: Vec<_> = shards["down"].as_array().into_iter().flatten().map(Value::to_string).collect();
    let rest = match down.as_slice() {
        [] => format!("all shards hold {keys} keys and {bytes}"),
        [id] => format!("shard {id} is down"),
        ids => format!("shards {} are down", ids.join(", ")),
    };
    Some(format!("this is shard {} ({} in all); {rest}", shards["shard"], shards["count"]))
}

/// The warnings in the document of a cluster, each with its member.
pub(crate) fn member_warnings(cluster: &Value) -> impl Iterator<Item = String> {
    let members = cluster["members"].as_array().into_iter().flatten();
    members.filter_map(|member| Some(format!("member {}, {}", member["node"], member["warning"].as_str()?)))
}

/// A value as it is, or a dash if it is empty.
pub(crate) fn text(value: &Value) -> String {
    match value {
        Value::Null => "-".to_owned(),
        Value::String(text) if text.is_empty() => "-".to_owned(),
        Value::String(text) => text.clone(),
        value => value.to_string(),
    }
}

/// A figure with its unit.
pub(crate) fn shown(value: &Value, unit: Unit) -> String {
    let number = value.as_u64();
    match (unit, number) {
        (Unit::CountLimit | Unit::BytesLimit, Some(0)) => "no limit".to_owned(),
        (Unit::Count | Unit::CountLimit, Some(count)) => grouped(count),
        (Unit::Bytes | Unit::BytesLimit, Some(bytes)) => readable_bytes(bytes),
        (Unit::Seconds, Some(seconds)) => readable_duration(seconds * 1_000),
        (Unit::Time, Some(0)) => "the first entry".to_owned(),
        (Unit::Time, Some(millis)) => output::date(millis),
        (Unit::Offset, _) => format!("{value} ms"),
        (Unit::Share, _) => format!("{:.1} %", value.as_f64().unwrap_or_default() * 100.0),
        _ => match value {
            Value::Null => "none".to_owned(),
            Value::Bool(is_so) => if *is_so { "yes" } else { "no" }.to_owned(),
            Value::String(text) => text.clone(),
            value => value.to_string(),
        },
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Goal: each figure has the unit in which people think, and 0 is no limit where it means that.
    #[test]
    fn figures_have_units() {
        for (value, unit, text) in [
            (json!(0), Unit::BytesLimit, "no limit"),
            (json!(0), Unit::CountLimit, "no limit"),
            (json!(0), Unit::Bytes, "0 bytes"),
            (json!(8_388_608), Unit::Bytes, "8.0 MiB"),
            (json!(1_234_567), Unit::Count, "1,234,567"),
            (json!(100), Unit::Count, "100"),
            (json!(59), Unit::Seconds, "59.0 s"),
            (json!(-3), Unit::Offset, "-3 ms"),
            (json!(0.95), Unit::Share, "95.0 %"),
            (json!(true), Unit::None, "yes"),
            (json!(null), Unit::None, "none"),
            (json!(1_000_000), Unit::None, "1000000"),
        ] {
            assert_eq!(shown(&value, unit), text);
        }
    }
}
