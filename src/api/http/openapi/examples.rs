//! Examples of requests and answers, for the document.
//!
//! The requests on keys succeed in the order of the page, any number of times and on any number of shards. They touch only
//! keys that start with `example:`.

use serde_json::{Value, json};

use crate::api::http::codec::{EVENTS, JSON};

/// Operations, one of their parameters, and the value that the page fills in.
const PARAMETERS: [(&[&str], &str, &str); 6] = [
    (&["putKey", "getKey", "headKey", "deleteKey"], "key", "example:greeting"),
    (&["incrKey", "putKeyTtl", "getKeyTtl", "deleteKeyTtl"], "key", "example:visits"),
    (&["watch", "upstashSubscribe", "upstashPsubscribe"], "duration_ms", "3000"),
    (&["upstashSubscribe"], "channel", "example:news"),
    (&["upstashPsubscribe"], "pattern", "example:*"),
    (&["getChanges"], "wait_ms", "3000"),
];

/// Sets the examples of the parameters of `operation`.
pub(super) fn prefill(operation: &mut Value) {
    for (ids, name, example) in PARAMETERS {
        if !ids.iter().any(|id| operation["operationId"] == *id) {
            continue;
        }
        let mut parameters = operation["parameters"].as_array_mut().into_iter().flatten();
        let parameter = parameters.find(|parameter| parameter["name"] == name).expect("the operation has it");
        parameter["example"] = example.parse::<u64>().map_or_else(|_| example.into(), Value::from);
    }
}

/// Sets the examples of Upstash's protocol, whose bodies have no named schemas.
pub(super) fn upstash(paths: &mut Value) {
    let commands = json!([["SET", "example:count", 1], ["INCR", "example:count"]]);
    let replies = json!([{ "result": "OK" }, { "result": 2 }]);
    let exchanges = [
        ("/", json!(["SET", "example:greeting", "hello"]), json!({ "result": "OK" })),
        ("/pipeline", commands.clone(), replies.clone()),
        ("/multi-exec", commands, replies),
    ];
    for (path, request, response) in exchanges {
        paths[path]["post"]["requestBody"]["content"][JSON]["example"] = request;
        paths[path]["post"]["responses"]["200"]["content"][JSON]["example"] = response;
    }
    let streams = [
        ("/subscribe/{channel}", "data: subscribe,news,1\n\ndata: message,news,hello\n\n"),
        ("/psubscribe/{pattern}", "data: psubscribe,news:*,1\n\ndata: pmessage,news:*,news:art,hello\n\n"),
    ];
    for (path, events) in streams {
        paths[path]["post"]["responses"]["200"]["content"][EVENTS]["example"] = events.into();
    }
}

/// An example of each schema that is sent as a whole.
pub(super) fn examples() -> [(&'static str, Value); 41] {
    [
        ("Entry", json!({ "key": "greeting", "value": "hello", "version": 7, "ttl_ms": 59_874 })),
        ("Written", json!({ "key": "greeting", "version": 7, "created": true })),
        ("Countdown", json!({ "ttl_ms": 59_874, "expires_at": 1_795_475_336_791_u64, "version": 8 })),
        ("Event", json!({ "key": "greeting", "cause": "put", "version": 7, "value": "hello" })),
        ("Changes", changes()),
        ("PrefixDeletion", json!({ "prefix": "example:" })),
        ("PrefixDeleted", json!({ "keys": 250_000, "cursor": "262144" })),
        ("CommandResult", json!({ "result": 2 })),
        ("Health", json!({ "status": "ok" })),
        ("Compaction", compaction()),
        ("Snapshot", snapshot()),
        ("Stats", stats()),
        ("Cluster", cluster()),
        ("MemberId", json!({ "node": 2 })),
        ("MemberAddition", json!({ "address": "10.0.0.4:7000" })),
        ("Transfer", json!({ "to": 2 })),
        ("Level", json!({ "level": 10, "max_level": 10 })),
        ("WantedLevel", json!({ "level": 10 })),
        ("Shards", shards()),
        ("ShardAddition", json!({ "address": "10.0.1.1:7000", "dry_run": true })),
        ("Admission", admission()),
        ("PlacementChange", json!({ "mode": "together", "prefix": "bull:", "dry_run": true })),
        ("PlacementRules", json!({ "rules": rules() })),
        ("EvictionChange", json!({ "class": "last", "prefix": "example:" })),
        ("EvictionState", eviction()),
        ("Rebalance", json!({ "rate_bytes": 20_971_520, "dry_run": true })),
        ("ShardRemoval", json!({ "shard": 1, "dry_run": true })),
        ("Plan", json!({ "moves": [planned_move(0)] })),
        (
            "Settings",
            json!({ "max_bytes": 1_073_741_824, "max_keys": 0, "eviction": "lru", "max_value_bytes": 8_388_608, "voters": 0, "redeliver_pops": false, "redeliver_prefixes": "queue:,celery" }),
        ),
        ("SettingsChange", json!({ "max_bytes": 1_073_741_824 })),
        ("Sum", json!({ "value": 42, "version": 8 })),
        ("Addition", json!({ "by": 1 })),
        ("Deadline", json!({ "ttl_ms": 60_000 })),
        ("LogLevel", json!({ "level": "info,kvorum::raft=debug" })),
        ("LogLevelChange", json!({ "level": "info,kvorum::raft=debug", "before": "info" })),
        ("Analysis", analysis()),
        ("History", history()),
        (
            "SlowLog",
            json!({ "items": [{ "at": 1_795_475_336_791_u64, "operation": "set", "duration_ms": 212.5, "bytes": 64 }] }),
        ),
        ("Cleared", json!({ "keys": 1_000_000 })),
        (
            "Page",
            json!({
                "items": [{ "key": "greeting", "type": "string", "size": 5, "version": 7, "ttl_ms": 59_874 }],
                "cursor": "10000",
                "position": "df7f769354385397264cb15fc684211f-4712-0",
            }),
        ),
        (
            "Batch",
            json!({
                "steps": [
                    { "op": "set", "key": "example:{shop}:stock", "value": "10" },
                    { "op": "incr", "key": "example:{shop}:stock", "by": -1 },
                    { "op": "set", "key": "example:{shop}:order", "value": "1 poem", "ttl_ms": 86_400_000 },
                    { "op": "get", "key": "example:{shop}:stock" },
                ],
            }),
        ),
    ]
}

/// The commands that the page offers, in the order of their names.
pub(super) fn commands() -> Value {
    let commands = [
        (
            "1-hset",
            "Set fields of a hash",
            json!({ "command": ["HSET", "example:user:1", "name", "Ada", "born", 1815] }),
        ),
        ("2-hgetall", "Read a hash", json!({ "command": ["HGETALL", "example:user:1"] })),
        (
            "3-rpush",
            "Append to a list in database 1",
            json!({ "command": ["RPUSH", "example:jobs", "a", "b"], "database": 1 }),
        ),
        (
            "4-lrange",
            "Read a list in database 1",
            json!({ "command": ["LRANGE", "example:jobs", 0, -1], "database": 1 }),
        ),
        (
            "5-zadd",
            "Add to a sorted set",
            json!({ "command": ["ZADD", "example:scores", 9.5, "ada", "inf", "grace"] }),
        ),
        (
            "6-zrange",
            "Read a sorted set",
            json!({ "command": ["ZRANGE", "example:scores", 0, -1, "WITHSCORES"] }),
        ),
        (
            "7-sadd",
            "Add binary data to a set",
            json!({ "command": ["SADD", "example:ids", { "value_base64": "/wA=" }] }),
        ),
    ];
    let example = |(name, summary, value)| (name, json!({ "summary": summary, "value": value }));
    commands.into_iter().map(example).collect()
}

fn changes() -> Value {
    json!({
        "items": [{ "key": "greeting", "cause": "put", "version": 7, "value": "hello" }],
        "position": "df7f769354385397264cb15fc684211f-4713-0",
    })
}

fn stats() -> Value {
    json!({
        "node": 1,
        "cluster": "df7f769354385397264cb15fc684211f",
        "role": "leader",
        "version": env!("CARGO_PKG_VERSION"),
        "uptime_seconds": 86_400,
        "store": {
            "keys": 1_000_000,
            "bytes": 136_000_000,
            "max_bytes": 1_073_741_824,
            "max_keys": 0,
            "eviction": "lru",
            "max_value_bytes": 8_388_608,
            "revision": 1_000_000,
        },
        "databases": [{ "database": 0, "keys": 1_000_000, "keys_with_ttl": 250_000 }],
        "ops": { "total": 3_000_000, "get": 2_000_000, "set": 1_000_000, "delete": 0, "ttl": 0, "incr": 0, "expire": 0, "scan": 0,
            "clear": 0, "batch": 0 },
        "hits": 1_900_000,
        "misses": 100_000,
        "hit_ratio": 0.95,
        "evictions": 0,
        "expirations": 0,
        "undo": { "oldest_index": 0, "oldest_at": 0 },
        "wal": {
            "bytes": 268_435_456,
            "segments": 4,
            "syncs": 30211,
            "first_index": 750_001,
            "last_index": 1_000_006,
            "durability": "always",
        },
        "raft": {
            "term": 1,
            "leader": 1,
            "last_log_index": 1_000_006,
            "commit_index": 1_000_006,
            "applied_index": 1_000_006,
            "snapshot_index": 1_000_000,
            "purged_index": 750_000,
            "level": 10,
            "clock_offset_ms": 0,
            "voters_clock_offset_ms": 0,
            "ready": true,
        },
    })
}

fn eviction() -> Value {
    json!({
        "rules": [{ "class": "never", "database": 0, "prefix": "lock:" }, { "class": "last", "collections": true }],
        "classes": {
            "normal": { "keys": 90_000, "bytes": 98_000_000, "evictions": 4_711 },
            "last": { "keys": 12, "bytes": 2_400_000, "evictions": 0 },
            "never": { "keys": 3, "bytes": 270, "evictions": 0 },
        },
        "changing": false,
    })
}

fn analysis() -> Value {
    json!({
        "keys": 3,
        "bytes": 1_500,
        "prefixes": [{ "prefix": "user:", "keys": 2, "bytes": 1_423 }, { "prefix": "", "keys": 1, "bytes": 77 }],
        "prefixes_exact": true,
        "types": [{ "type": "string", "keys": 1, "bytes": 77 }, { "type": "hash", "keys": 2, "bytes": 1_423 }],
        "ttls": [{ "ttl": "minute", "keys": 1, "bytes": 77 }, { "ttl": "none", "keys": 2, "bytes": 1_423 }],
        "classes": [{ "class": "normal", "keys": 1, "bytes": 77 }, { "class": "last", "keys": 2, "bytes": 1_423 }],
        "largest": [
            { "key": "user:1", "type": "hash", "bytes": 1_200, "class": "last" },
            { "key": "user:2", "type": "hash", "bytes": 223, "class": "last" },
            { "key": "greeting", "type": "string", "bytes": 77, "ttl_ms": 59_874, "class": "normal" },
        ],
        "cursor": "10000",
        "progress_percent": 40,
    })
}

fn history() -> Value {
    json!({
        "since": 1_795_475_300_000_u64,
        "step_s": 60,
        "points": [{
            "at": 1_795_475_336_791_u64,
            "keys": 1_000_000,
            "bytes": 136_000_000,
            "gets_per_s": 20_000.5,
            "sets_per_s": 5_000.25,
            "deletes_per_s": 0.5,
            "others_per_s": 0.5,
            "hits_per_s": 19_000.5,
            "misses_per_s": 1_000.5,
            "evictions_per_s": 0.5,
            "expirations_per_s": 0.5,
            "wal_bytes": 268_435_456,
            "wal_segments": 4,
            "applied_per_s": 310.5,
            "term": 1,
            "leads": true,
        }],
    })
}

fn cluster() -> Value {
    let member = |node: u64, role: &str| {
        json!({
            "node": node,
            "name": format!("kvorum-{node}:7000"),
            "role": role,
            "state": "ok",
            "silent_ms": 12,
            "matched_index": 1_000_006,
            "applied_index": 1_000_006,
            "lag_entries": 0,
            "max_level": 10,
            "agreed_index": 999_424,
            "free_disk_bytes": 41_205_891_072_u64,
            "sync_us": 1_840,
            "round_trip_us": (role != "leader").then_some(410),
        })
    };
    json!({
        "cluster": "df7f769354385397264cb15fc684211f",
        "node": 2,
        "role": "follower",
        "term": 3,
        "leader": 1,
        "told_by_leader": true,
        "level": 10,
        "max_level": 10,
        "wanted_voters": 0,
        "last_log_index": 1_000_006,
        "commit_index": 1_000_006,
        "applied_index": 1_000_006,
        "state_hash": { "index": 999_424, "hash": "1f0c6f2b7d21b0f94b6b3a4f0c5bd6a0a1d3c7a9e2f458111f0c6f2b7d21b0f9" },
        "state_hash_mismatches": 0,
        "members": [member(1, "leader"), member(2, "voter"), member(3, "voter")],
    })
}

fn shards() -> Value {
    let shard = |id: u8, cluster: &str, (first, last): (u16, u16), keys: u64| {
        json!({
            "id": id,
            "cluster": cluster,
            "state": "ok",
            "slots": last - first + 1,
            "ranges": [{ "first": first, "last": last }],
            "leader": 1,
            "keys": keys,
            "bytes": 136 * keys,
            "max_bytes": 1_073_741_824,
            "members": [{ "node": 1, "address": format!("10.0.{id}.1:7000"), "redis_address": null }],
        })
    };
    json!({
        "shard": 0,
        "shards": [
            shard(0, "df7f769354385397264cb15fc684211f", (0, 12_287), 750_000),
            shard(1, "9b1c1f0e6d3c4b7f8a2d5e6f70819203", (12_288, 16_383), 250_000),
        ],
        "moves": [planned_move(12_582_912)],
        "rate_bytes": 20_971_520,
        "rules": rules(),
    })
}

fn rules() -> Value {
    json!([{ "mode": "together", "prefix": "bull:" }, { "mode": "split", "database": 2 }])
}

fn admission() -> Value {
    let suggested = json!([{ "mode": "together", "database": 0, "prefix": "rq:" }]);
    json!({ "shard": 1, "readmitted": false, "cross_slot_requests": 12, "suggested_rules": suggested })
}

fn planned_move(copied_bytes: u64) -> Value {
    json!({ "from": 0, "to": 1, "first": 8_192, "last": 12_287, "bytes": 34_000_000, "copied_bytes": copied_bytes })
}

fn compaction() -> Value {
    json!({
        "bytes_before": 1_073_741_824,
        "bytes_after": 744,
        "index": 1_000_006,
        "snapshot_bytes": 97_517_568,
        "duration_ms": 812,
    })
}

fn snapshot() -> Value {
    json!({
        "index": 1_000_006,
        "term": 1,
        "cluster": "df7f769354385397264cb15fc684211f",
        "state_hash": "1f0c6f2b7d21b0f94b6b3a4f0c5bd6a0a1d3c7a9e2f45811",
        "revision": 1_000_000,
        "keys": 1_000_000,
        "at": 1_795_475_336_791_u64,
        "bytes": 97_517_568,
        "duration_ms": 812,
    })
}
