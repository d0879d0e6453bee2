//! The tables: the allowed imports, and the home of each foreign crate.

/// A floor of the house: a folder or file directly below src/, and the layers that it may import from.
pub(crate) type Layer = (&'static str, &'static str);

/// From the roof to the ground. A layer imports only from layers below it, and of those only from the ones listed.
pub(crate) const LAYERS: &[Layer] = &[
    ("main", "cli"),
    (
        "lib",
        "cli app config http resp ui grpc kubernetes net service raft store wal history http_client certificate clock model text disk auth telemetry shutdown system",
    ),
    (
        "cli",
        "import bench client app bucket config http resp kubernetes net service raft snapshot rdb store wal history certificate sizing clock model text disk auth telemetry shutdown",
    ),
    (
        "app",
        "redis_files import config http bucket resp ui grpc kubernetes net service raft directory snapshot commands store wal history certificate sizing allocator clock model text disk auth telemetry shutdown boxed",
    ),
    // The dump and the append-only files of `redis-server`.
    (
        "redis_files",
        "import config service raft directory snapshot commands rdb store wal clock model disk boxed",
    ),
    // Tools that talk to servers. They take options and return reports: only `cli` prints.
    ("import", "client directory snapshot bucket commands rdb store clock model disk"),
    ("bench", "client directory clock text disk auth boxed"),
    ("client", "certificate disk"),
    (
        "config",
        "http resp ui grpc kubernetes net service raft commands bucket store wal history sizing model text disk auth telemetry shutdown",
    ),
    // Front-ends translate between a protocol and the service, and do not know each other.
    ("http", "net service commands clock model text auth telemetry shutdown boxed"),
    ("resp", "net service commands allocator clock model text auth telemetry shutdown boxed"),
    ("ui", "net service commands clock model text auth telemetry shutdown boxed"),
    ("grpc", "net service clock model auth telemetry shutdown boxed"),
    // Queries to the orchestrator, and the tasks that a node performs for it.
    ("kubernetes", "service http_client model text disk"),
    // Connections, whatever they speak: neither a protocol nor an operation.
    ("net", "certificate clock model disk telemetry shutdown boxed"),
    (
        "service",
        "raft snapshot bucket commands rdb history sizing clock model text auth telemetry shutdown boxed",
    ),
    (
        "raft",
        "directory snapshot commands bucket store wal certificate sizing allocator member clock model text disk telemetry shutdown boxed system",
    ),
    // The data directory, apart from the contents of the log.
    ("directory", "snapshot wal member model text disk system"),
    // The store in one file.
    ("snapshot", "bucket store wal sizing clock model disk"),
    // The Redis commands, as functions of a view of the keys.
    ("commands", "rdb store model text"),
    // The file and payload format of Redis.
    ("rdb", "store model"),
    // The deterministic core: values in, outcomes out. The allocator steers only defragmentation.
    ("store", "allocator model"),
    // Bytes and indexes: neither raft nor commands.
    ("wal", "sizing clock disk telemetry system"),
    // Object stores and directories, as places for backups.
    ("bucket", "http_client certificate model text disk"),
    ("history", "clock model disk telemetry"),
    ("telemetry", "http_client certificate disk shutdown"),
    ("http_client", "certificate disk"),
    ("certificate", "model text disk"),
    // The sizes of files and buffers, as functions of the machine and the data.
    ("sizing", ""),
    ("allocator", ""),
    ("member", ""),
    ("clock", "model system"),
    ("auth", "model"),
    ("model", ""),
    ("text", "disk"),
    ("disk", ""),
    ("shutdown", ""),
    ("boxed", "system"),
    // Random ids and threads, which a simulation can replace.
    ("system", ""),
];

/// Whether the table lets one layer import from another.
pub(crate) fn may_import(from: &str, to: &str) -> bool {
    LAYERS.iter().any(|(name, list)| *name == from && list.split_whitespace().any(|other| other == to))
}

/// Protocol front-ends: no pair of them may stand in an import.
pub(crate) const FRONT_ENDS: [&str; 4] = ["http", "resp", "ui", "grpc"];

/// A foreign crate and the places below src/ that may name it: `raft/` is a folder, `clock.rs` a file.
pub(crate) struct Home {
    pub(crate) name: &'static str,
    pub(crate) places: &'static [&'static str],
}

/// Every dependency has a row. Crates of later issues have theirs already.
pub(crate) const HOMES: &[Home] = &[
    Home { name: "anyhow", places: &["cli/", "main.rs"] },
    Home { name: "argon2", places: &["auth/"] },
    Home { name: "askama", places: &["ui/"] },
    Home { name: "async_trait", places: &["bucket/"] },
    Home { name: "axum", places: &[] },
    Home { name: "base64", places: &["auth/", "cli/", "http/", "service/analysis/", "telemetry/", "ui/"] },
    Home { name: "bytes", places: ANYWHERE },
    Home { name: "chrono", places: &["app/", "bucket/", "cli/", "ui/"] },
    Home { name: "clap", places: &["cli/"] },
    Home { name: "clap_complete", places: &["cli/"] },
    Home { name: "clap_mangen", places: &["cli/"] },
    Home { name: "config", places: &["config/"] },
    Home { name: "cookie", places: &["http/"] },
    Home { name: "crc", places: &["rdb/"] },
    Home { name: "crc32c", places: &["directory/", "wal/", "raft/", "snapshot/"] },
    Home { name: "flate2", places: &["import/", "telemetry/"] },
    Home { name: "futures_util", places: ANYWHERE },
    Home {
        name: "getrandom",
        places: &["app/", "auth/", "cli/", "commands/", "resp/", "service/", "system/", "telemetry/"],
    },
    Home { name: "hashbrown", places: &["store/view/key_map.rs"] },
    Home { name: "hdrhistogram", places: &["bench/"] },
    Home { name: "hex", places: ANYWHERE },
    Home {
        name: "http_body_util",
        places: &["bucket/", "grpc/", "http/", "http_client.rs", "kubernetes/", "telemetry/"],
    },
    Home { name: "httparse", places: &["bench/"] },
    Home { name: "httpdate", places: &["telemetry/"] },
    Home { name: "humantime", places: &["bucket/", "cli/", "redis_files/"] },
    Home {
        name: "hyper",
        places: &["bucket/", "grpc/", "http/", "http_client.rs", "kubernetes/", "telemetry/"],
    },
    Home { name: "hyper_rustls", places: &["http_client.rs"] },
    Home { name: "hyper_util", places: &["http/", "http_client.rs", "raft/peer/"] },
    Home { name: "indicatif", places: &["cli/"] },
    Home { name: "ipnet", places: &["http/", "net/"] },
    Home { name: "lz4_flex", places: &["snapshot/"] },
    Home { name: "mimalloc", places: &[] },
    Home { name: "mlua", places: &["commands/lua/"] },
    Home { name: "mlua_sys", places: &["commands/lua/"] },
    Home { name: "object_store", places: &["bucket/"] },
    Home { name: "openraft", places: &["raft/"] },
    Home { name: "openraft_macros", places: &[] },
    Home { name: "openraft_rt", places: &[] },
    Home { name: "openraft_rt_tokio", places: &[] },
    Home { name: "opentelemetry", places: &["telemetry/"] },
    Home { name: "opentelemetry_proto", places: &["telemetry/"] },
    Home { name: "opentelemetry_sdk", places: &["telemetry/"] },
    Home { name: "parking_lot", places: ANYWHERE },
    Home { name: "percent_encoding", places: &["client/", "ui/"] },
    Home { name: "poem", places: &["grpc/", "http/", "ui/"] },
    Home { name: "poem_openapi", places: &["http/", "ui/"] },
    Home { name: "prometheus", places: &["telemetry/"] },
    Home { name: "prost", places: &["raft/inbound/", "raft/outbound/", "raft/peer/", "grpc/", "telemetry/"] },
    Home { name: "proxy_header", places: &["net/"] },
    Home { name: "rand", places: &["bench/", "commands/", "raft/types/", "system/"] },
    Home { name: "rand_distr", places: &["bench/"] },
    Home { name: "rcgen", places: &["cli/"] },
    Home { name: "rmp", places: &["commands/lua/", "model/", "raft/"] },
    Home { name: "rmpv", places: &["http/"] },
    Home { name: "rustix", places: &["disk/", "clock.rs", "app/", "cli/", "config/", "net/", "telemetry/"] },
    Home {
        name: "rustls",
        places: &["certificate.rs", "bench/", "client/", "http_client.rs", "import/", "net/", "raft/peer/"],
    },
    Home { name: "rustls_native_certs", places: &["client/"] },
    Home {
        name: "serde",
        places: &[
            "bucket/",
            "cli/",
            "config/",
            "directory/",
            "history/",
            "http/",
            "raft/",
            "rdb/",
            "redis_files/",
            "snapshot/",
            "ui/",
        ],
    },
    Home {
        name: "serde_json",
        places: &[
            "bucket/",
            "bench/",
            "cli/",
            "directory/",
            "history/",
            "http/",
            "kubernetes/",
            "raft/",
            "redis_files/",
            "snapshot/",
            "ui/",
        ],
    },
    Home { name: "sha1", places: &["model/"] },
    Home { name: "sha2", places: &["auth/", "http/"] },
    Home { name: "siphasher", places: &["import/", "store/"] },
    Home { name: "slab", places: &["raft/"] },
    Home { name: "sled", places: &["history/"] },
    Home { name: "strsim", places: &["config/"] },
    Home { name: "subtle", places: &["auth/"] },
    Home { name: "thiserror", places: ANYWHERE },
    Home { name: "tikv_jemalloc_ctl", places: &["allocator.rs"] },
    Home { name: "tikv_jemallocator", places: &["main.rs"] },
    Home { name: "tokio", places: ANYWHERE },
    Home { name: "tokio_rustls", places: &["bench/", "net/", "raft/peer/"] },
    Home { name: "tokio_stream", places: ANYWHERE },
    Home { name: "tokio_util", places: ANYWHERE },
    Home { name: "toml_writer", places: &["cli/"] },
    Home { name: "tonic", places: &["raft/inbound/", "raft/peer/", "grpc/"] },
    Home { name: "tonic_health", places: &["grpc/"] },
    Home { name: "tonic_prost", places: &["raft/inbound/", "raft/peer/", "grpc/"] },
    Home { name: "tonic_reflection", places: &["grpc/"] },
    Home { name: "tonic_types", places: &["grpc/"] },
    Home { name: "tracing", places: ANYWHERE },
    Home { name: "tracing_opentelemetry", places: &["telemetry/"] },
    Home { name: "tracing_subscriber", places: &["telemetry/"] },
    Home { name: "unicode_normalization", places: &["auth/"] },
    Home { name: "ureq", places: &["bench/", "cli/", "client/"] },
    Home { name: "x509_cert", places: &["certificate.rs"] },
    Home {
        name: "xxhash_rust",
        places: &["commands/data/string/", "store/", "raft/", "redis_files/", "snapshot/", "wal/"],
    },
];

/// Everywhere but in the deterministic core, which [`NOT_IN_CORE`] guards.
pub(crate) const ANYWHERE: &[&str] = &[""];

/// A path that only the given places below src/ may name, and its replacement.
pub(crate) struct Place {
    pub(crate) path: &'static [&'static str],
    pub(crate) places: &'static [&'static str],
    pub(crate) instead: &'static str,
}

/// A path matches if, imports resolved, it holds these segments next to each other or is the end of them (which a glob
/// import leaves: `Instant::now`). The time of tokio's timers is no wall time and may be read anywhere.
pub(crate) const PLACES: &[Place] = &[
    Place { path: &["std", "fs"], places: &["disk/"], instead: "`disk::Disk`" },
    Place { path: &["tokio", "fs"], places: &[], instead: "`disk::Disk`" },
    Place { path: &["std", "os", "unix", "fs"], places: &["disk/"], instead: "`disk::Disk`" },
    Place { path: &["std", "time", "SystemTime", "now"], places: &["clock.rs"], instead: "`clock::Clock`" },
    Place { path: &["std", "time", "Instant", "now"], places: &["clock.rs"], instead: "`clock::Clock`" },
    Place {
        path: &["std", "process", "exit"],
        places: &["main.rs"],
        instead: "an exit code returned to main.rs",
    },
    Place {
        path: &["std", "process", "abort"],
        places: &["main.rs"],
        instead: "an exit code returned to main.rs",
    },
    Place { path: &["std", "thread", "sleep"], places: &[], instead: "a condition with a deadline" },
];

/// The layers whose result may depend on nothing but their arguments.
pub(crate) const CORE: [&str; 2] = ["store", "model"];

/// Paths that the core may not name: no I/O, clock, async, locks, randomness, logs.
pub(crate) const NOT_IN_CORE: &[&[&str]] = &[
    &["std", "env"],
    &["std", "fs"],
    &["std", "net"],
    &["std", "process"],
    &["std", "sync", "Barrier"],
    &["std", "sync", "Condvar"],
    &["std", "sync", "LazyLock"],
    &["std", "sync", "Mutex"],
    &["std", "sync", "OnceLock"],
    &["std", "sync", "RwLock"],
    &["std", "sync", "mpsc"],
    &["std", "thread"],
    &["std", "time", "Instant"],
    &["std", "time", "SystemTime"],
    &["futures_util"],
    &["getrandom"],
    &["parking_lot"],
    &["rand"],
    &["tokio"],
    &["tokio_util"],
    &["tracing"],
];

/// The one file of the core with a lock. It shares old values with watchers, and no result of apply depends on them.
pub(crate) const LOCK_IN_CORE: &str = "src/store/keyspace/long.rs";

/// Words that the core may not use, and why.
pub(crate) const WORDS_NOT_IN_CORE: &[(&str, &str)] = &[
    ("async", "the core does not wait"),
    ("await", "the core does not wait"),
    ("HashMap", "its order differs from node to node: use the index or a BTreeMap"),
    ("HashSet", "its order differs from node to node: use a BTreeSet"),
    ("RandomState", "its seed differs from node to node"),
    ("DefaultHasher", "its result may change with the toolchain"),
    ("thread_local", "state belongs to the store"),
];

/// Longest file without its test items, in lines.
pub(crate) const MAX_FILE_LINES: usize = 500;

/// Longest function from `fn` to its closing brace, in lines.
pub(crate) const MAX_FUNCTION_LINES: usize = 70;

#[test]
fn a_layer_imports_only_from_below() {
    for (floor, (layer, list)) in LAYERS.iter().enumerate() {
        for name in list.split_whitespace() {
            let below = LAYERS.iter().skip(floor + 1).any(|(other, _)| *other == name);
            assert!(below, "{layer} may import {name}, which is not below it");
        }
    }
}

#[test]
fn front_ends_do_not_know_each_other() {
    for (a, b) in FRONT_ENDS.iter().flat_map(|a| FRONT_ENDS.map(|b| (a, b))) {
        assert!(LAYERS.iter().any(|(name, _)| name == a), "{a} is no layer");
        assert!(!may_import(a, b), "{a} imports {b}");
    }
}

#[test]
fn homes_are_in_order_and_named_as_in_code() {
    assert!(HOMES.is_sorted_by(|a, b| a.name < b.name), "sort the rows by name");
    assert!(HOMES.iter().all(|home| !home.name.contains('-')), "write the name as Rust does, with `_`");
}
