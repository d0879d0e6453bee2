//! The order in which the document lists things. People read from the top, and generated clients take the first media type of an
//! answer for the one that the server sends.

use serde::{Serialize, Serializer};
use serde_json::Value;

use crate::api::http::codec::{OCTETS, TEXT};

/// Names that stand before all others of their object, in this order. The others follow by the alphabet.
const FIRST: [&str; 46] = [
    "openapi",
    "info",
    "servers",
    "tags",
    "paths",
    "/v1/kv/{key}",
    "/v1/kv",
    "/v1/batch",
    "/v1/command",
    "/v1/kv/{key}/incr",
    "/v1/kv/{key}/ttl",
    "/v1/analysis",
    "/v1/watch",
    "/v1/changes",
    "/v1/prefix/delete",
    "/",
    "/pipeline",
    "/multi-exec",
    "/subscribe/{channel}",
    "/psubscribe/{pattern}",
    "/v1/cluster",
    "/v1/cluster/members",
    "/v1/cluster/members/{id}",
    "/v1/cluster/members/{id}/promote",
    "/v1/cluster/transfer",
    "/v1/cluster/settings",
    "/v1/cluster/level",
    "/v1/cluster/stop",
    "/v1/cluster/leave",
    "/v1/eviction",
    "/v1/eviction/rules",
    "/v1/shards",
    "/v1/shards/place",
    "/v1/shards/rebalance",
    "/v1/shards/remove",
    "/v1/shards/moves",
    "/v1/stats",
    "/v1/stats/history",
    "/v1/stats/slow",
    "/v1/stats/totals",
    "put",
    "get",
    "head",
    "delete",
    OCTETS,
    TEXT,
];

/// Groups of operations, in the order of the page.
pub(super) const GROUPS: [&str; 7] = ["Keys", "Upstash", "Cluster", "Accounts", "Users", "Node", "Probes"];

/// A value that is written in this order.
pub(super) struct Ordered<'a>(pub(super) &'a Value);

impl Serialize for Ordered<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Value::Object(fields) => {
                let mut fields: Vec<_> = fields.iter().collect();
                let place = |name: &str| FIRST.iter().position(|first| *first == name).unwrap_or(FIRST.len());
                fields.sort_by_key(|(name, _)| place(name));
                serializer.collect_map(fields.into_iter().map(|(name, value)| (name, Ordered(value))))
            }
            Value::Array(items) => serializer.collect_seq(items.iter().map(Ordered)),
            value => value.serialize(serializer),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn what_matters_stands_first() {
        let content = json!({ "application/json": 1, "b": [{ "z": 1.5, "get": 2, "put": 3 }], OCTETS: null });
        let text = serde_json::to_string(&Ordered(&content)).expect("JSON");
        assert_eq!(
            text,
            r#"{"application/octet-stream":null,"application/json":1,"b":[{"put":3,"get":2,"z":1.5}]}"#
        );
    }
}
