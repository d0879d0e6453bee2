"""What the keys do: hits, memory, expiry and eviction. All nodes of a shard hold the same keys, so this is about one shard."""

from panels import board, graph, slow_traces, text_tile, tile
from queries import GOOD, LEADERLESS, NO_METRICS, NOTICE, WARNING, State, relabel, scraped

HITS = "sum(rate(kvorum_hits_total{cluster}[$rate]))"
MISSES = "sum(rate(kvorum_misses_total{cluster}[$rate]))"
FILLED = "max(kvorum_store_bytes{cluster} / (kvorum_store_limit_bytes{cluster} > 0))"
KEYS_FILLED = "max(kvorum_keys{cluster} / (kvorum_store_limit_keys{cluster} > 0))"
# The condition of the alert KvorumMemoryNearlyFull.
REJECTS_SOON = (
    f"(({FILLED} > 0.9 or {KEYS_FILLED} > 0.9)"
    ' and on () kvorum_eviction_policy_info{cluster, policy="noeviction"} == 1)'
)
TO_EVICT = "For a cache, set KVORUM_STORE__EVICTION=lru, or store.eviction=lru with Helm."


def memory_tile():
    return tile(
        "Memory in use",
        "Accounted bytes of keys and values, as a fraction of the limit. A full store rejects writes, unless its policy"
        f" evicts keys. The tile warns of that from 90 % of the limit on bytes or keys. {TO_EVICT}",
        FILLED,
        "percentunit",
        unless=(NO_METRICS, State("over 90 %: rejects writes when full", WARNING, REJECTS_SOON)),
        otherwise=[State("no limit")],
    )


def by_class(unit):
    """The `bytes` or `keys` of each class, and the most that `last` keys can take and stay protected."""
    limit = f"max(kvorum_store_limit_{unit}{{cluster}} > 0)"
    never = f'max(kvorum_class_{unit}{{cluster, class="never"}})'
    return {
        "{{class}}": f"max by (class) (kvorum_class_{unit}{{cluster}})",
        "last is protected up to": f"clamp_min({limit} - {never}, 0) / 2",
    }


def dashboard():
    state = [
        tile("Keys", "Keys in the store. Expired keys count until they are removed.", "max(kvorum_keys{cluster})", "short"),
        memory_tile(),
        text_tile(
            "Eviction",
            f"Eviction policy. With noeviction, a full store rejects writes that need more memory. {TO_EVICT}",
            relabel("max by (policy) (kvorum_eviction_policy_info{cluster})", "text", "$1", "policy", "(.*)"),
        ),
        tile(
            "Hit ratio",
            "Fraction of reads that found a value.",
            f"{HITS} / ({HITS} + {MISSES} > 0)",
            "percentunit",
            otherwise=[State("no reads")],
        ),
        tile(
            "Full in",
            "Time until the store reaches its limit, at the growth rate of the last 15 minutes.",
            "max(kvorum_store_limit_bytes{cluster} - kvorum_store_bytes{cluster} > 0)"
            f" / max({scraped('deriv(kvorum_store_bytes{cluster}[15m]) > 1')})",
            "s",
            (WARNING, (3600, NOTICE), (86400, GOOD)),
            LEADERLESS,
            [
                State("no limit", condition=f"absent({FILLED})"),
                State("nearly full", NOTICE, f"{FILLED} > 0.9"),
                State("not growing"),
            ],
        ),
        tile(
            "Eviction turnover",
            "How long an unread key survives at the current eviction rate. If that is too short, give the store"
            " more memory.",
            f"max(kvorum_keys{{cluster}}) / max({scraped('rate(kvorum_evictions_total{cluster}[15m]) > 0')})",
            "s",
            otherwise=[State("nothing evicted")],
        ),
    ]
    reads = [
        graph(
            "Reads",
            "Reads per second. A hit is a read of an existing key.",
            {"hits": HITS, "misses": MISSES},
            "ops",
            width=12,
            stack=True,
        ),
        graph(
            "Hit ratio",
            "Fraction of reads that found a value. A drop during evictions means that the store is too small.",
            {"hit ratio": f"{HITS} / ({HITS} + {MISSES})"},
            "percentunit",
            width=12,
        ).max(1),
    ]
    memory = [
        graph(
            "Store memory",
            "Accounted bytes: keys, values and a constant per key.",
            {"in use": "max(kvorum_store_bytes{cluster})", "limit": "max(kvorum_store_limit_bytes{cluster}) > 0"},
            "bytes",
            width=6,
        ),
        graph(
            "Keys",
            "Keys in the store, and the limit if there is one.",
            {"keys": "max(kvorum_keys{cluster})", "limit": "max(kvorum_store_limit_keys{cluster}) > 0"},
            "short",
            width=6,
        ),
        graph(
            "Keys by database",
            "Keys in each database that has any.",
            {"db{{database}}": "max by (database) (kvorum_database_keys{cluster})"},
            "short",
            width=6,
            stack=True,
        ),
        graph(
            "Mean key size",
            "Accounted bytes per key.",
            {"bytes per key": "max(kvorum_store_bytes{cluster}) / (max(kvorum_keys{cluster}) > 0)"},
            "bytes",
            width=6,
        ),
    ]
    removals = [
        graph(
            "Expired",
            "Keys expired per second.",
            {"expired": "max(rate(kvorum_expirations_total{cluster}[$rate]))"},
            "ops",
            width=12,
        ),
        graph(
            "Evicted",
            "Keys evicted per second to stay within the limit.",
            {"evicted": "max(rate(kvorum_evictions_total{cluster}[$rate]))"},
            "ops",
            width=12,
        ),
    ]
    classes = [
        graph(
            "Memory by class",
            "Accounted bytes of each eviction class. Keys of the class last are protected up to half of the room that"
            " the class never leaves.",
            by_class("bytes"),
            "bytes",
        ),
        graph("Keys by class", "Keys of each eviction class. A key limit has the same half.", by_class("keys"), "short"),
        graph(
            "Evicted by class",
            "Keys evicted per second. An eviction in the class last may lose jobs or a lock.",
            {"{{class}}": 'max by (class) (rate(kvorum_class_evictions_total{cluster, class!="never"}[$rate]))'},
            "ops",
        ),
    ]
    commands = [
        graph(
            "Commands",
            "Commands per second, across all nodes.",
            {"{{command}}": "sum by (command) (rate(kvorum_commands_total{cluster}[$rate])) > 0"},
            "ops",
            width=12,
            height=10,
            legend="table",
        ),
        graph(
            "Latency by command",
            "p99 latency of each command.",
            {
                "{{command}}": "histogram_quantile(0.99, sum by (command, le)"
                " (rate(kvorum_command_duration_seconds_bucket{cluster}[$rate]))) > 0"
            },
            "s",
            width=12,
            height=10,
            legend="table",
        ).links([slow_traces("100ms")]),
    ]
    queues = [
        graph(
            "Scripts",
            "Lua scripts per second, and those that were stopped at a limit or killed. Writes wait while a script runs.",
            {
                "run": 'sum(rate(kvorum_commands_total{cluster, command=~"eval.*"}[$rate]))',
                "stopped": "sum(rate(kvorum_scripts_stopped_total{cluster}[$rate]))",
            },
            "ops",
        ),
        graph(
            "Waiting clients",
            "Redis clients that wait in a blocking command, subscribe to channels, or track keys.",
            {
                "blocked": "sum(max by (node) (kvorum_blocked_clients{cluster}))",
                "subscribed": "sum(max by (node) (kvorum_subscribers{cluster}))",
                "tracking": "sum(max by (node) (kvorum_tracking_clients{cluster}))",
            },
            "short",
        ),
        graph(
            "Pushes",
            "Messages and invalidations per second, and clients that were disconnected because they read too slowly.",
            {
                "pushes": "sum(rate(kvorum_pushes_total{cluster}[$rate]))",
                "slow clients": "sum(rate(kvorum_slow_subscribers_total{cluster}[$rate]))",
            },
            "ops",
        ),
    ]
    sections = [
        (None, state),
        ("Reads", reads),
        ("Memory", memory),
        ("Expiry and eviction", removals),
        ("Eviction classes", classes),
        ("Commands", commands),
        ("Scripts, blocked clients and subscribers", queues),
    ]
    return board("kvorum-cache", "Cache and keys", "Hits, memory, expiry and eviction.", sections, nodes=False)
