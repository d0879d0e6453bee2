//! The tables: the allowed imports, and the foreign paths that only some modules may name.

/// A module, and the layers that it may import from.
pub(crate) type Layer = (&'static str, &'static str);

/// The entries of src/ with their layers, from the top. A layer imports only from layers below it, and of those only from
/// the ones listed. A layer with the name of its folder holds the files that are in no other layer.
pub(crate) const FOLDERS: &[(&str, &[Layer])] = &[
    ("main", &[("main", "cli")]),
    ("lib", &[("lib", "system")]),
    ("build", &[("build", "")]),
    (
        "cli",
        &[(
            "cli",
            "import bench client app bucket config http resp kubernetes net service raft directory snapshot rdb store wal history certificate sizing clock model text disk auth telemetry shutdown http_client",
        )],
    ),
    (
        "server",
        &[
            (
                "app",
                "redis_files import config http bucket resp ui grpc kubernetes net service raft directory snapshot commands store wal history certificate sizing allocator clock model text disk auth telemetry shutdown boxed",
            ),
            // The dump and the append-only files of `redis-server`.
            (
                "redis_files",
                "import config service raft directory snapshot commands rdb store wal clock model text disk boxed",
            ),
            (
                "config",
                "http resp ui grpc kubernetes net service raft commands bucket store wal history sizing member model text disk auth telemetry shutdown",
            ),
            // Queries to the orchestrator, and the tasks that a node performs for it.
            ("kubernetes", "service http_client model text disk"),
        ],
    ),
    (
        "api",
        &[
            // Front-ends translate between a protocol and the service, and do not know each other.
            ("http", "net service commands clock model text auth telemetry shutdown boxed"),
            ("resp", "net service commands allocator clock model text auth telemetry shutdown boxed"),
            ("ui", "net service commands clock model text auth telemetry shutdown boxed"),
            ("grpc", "net service clock model auth telemetry shutdown boxed"),
        ],
    ),
    (
        "service",
        &[(
            "service",
            "raft snapshot bucket commands rdb store history sizing member clock model text auth telemetry shutdown boxed",
        )],
    ),
    (
        "raft",
        &[(
            "raft",
            "directory snapshot commands bucket store wal certificate sizing allocator member clock model text disk telemetry shutdown boxed system",
        )],
    ),
    (
        "tools",
        &[
            // Tools take options and return reports: only `cli` prints.
            ("import", "client directory snapshot bucket commands rdb store clock model disk"),
            ("bench", "client directory clock text disk auth boxed"),
            ("client", "certificate disk"),
        ],
    ),
    (
        "storage",
        &[
            // The data directory, apart from the contents of the log.
            ("directory", "snapshot wal member model text disk system"),
            // The store in one file.
            ("snapshot", "bucket store wal sizing clock model disk"),
            // Bytes and indexes: neither raft nor commands.
            ("wal", "sizing clock disk telemetry system"),
            // Object stores and directories, as places for backups.
            ("bucket", "http_client certificate model text disk"),
            ("history", "clock model disk telemetry"),
        ],
    ),
    (
        "engine",
        &[
            // The Redis commands, as functions of a view of the keys.
            ("commands", "rdb store model text"),
            // The file and payload format of Redis.
            ("rdb", "store model"),
            // The deterministic core: values in, outcomes out. The allocator steers only defragmentation.
            ("store", "allocator model"),
        ],
    ),
    (
        "platform",
        &[
            // Connections, whatever they speak: neither a protocol nor an operation.
            ("net", "certificate clock model disk telemetry shutdown boxed"),
            ("telemetry", "http_client certificate text disk shutdown"),
            ("http_client", "certificate disk"),
            ("certificate", "model text disk"),
            ("allocator", ""),
            ("clock", "model system"),
            ("auth", "model"),
            ("text", "disk"),
            ("disk", ""),
            ("shutdown", ""),
            ("boxed", "system"),
            // Random ids and threads, which a simulation can replace.
            ("system", ""),
        ],
    ),
    (
        "model",
        &[
            // The sizes of files and buffers, as functions of the machine and the data.
            ("sizing", ""),
            ("member", ""),
            ("model", ""),
        ],
    ),
];

/// All layers, from the top.
pub(crate) fn layers() -> impl Iterator<Item = &'static Layer> {
    FOLDERS.iter().flat_map(|(_, layers)| *layers)
}

/// The entry of src/ that holds a file, and the layer of the file: `engine` and `store`, or `raft` twice.
pub(crate) fn place_of(file: &str) -> (&str, &str) {
    let mut names = file.strip_prefix("src/").unwrap_or(file).trim_end_matches(".rs").split('/');
    let folder = names.next().unwrap_or_default();
    let has_layer = |layers: &[Layer], name: &str| layers.iter().any(|(layer, _)| *layer == name);
    let is_layer =
        |name: &&str| FOLDERS.iter().any(|(one, layers)| *one == folder && has_layer(layers, name));
    (folder, names.next().filter(is_layer).unwrap_or(folder))
}

/// Whether the table lets one layer import from another.
pub(crate) fn may_import(from: &str, to: &str) -> bool {
    layers().any(|(name, list)| *name == from && list.split_whitespace().any(|other| other == to))
}

/// The modules of `raft`, from the bottom. Each imports only from those before it.
pub(crate) const RAFT: &str = "error config status options health pending types time peer upcalls log feed replica snapshots \
    admission consensus recovery write read membership parts listing inbound tasks node";

/// Protocol front-ends: no pair of them may stand in an import.
pub(crate) const FRONT_ENDS: [&str; 4] = ["http", "resp", "ui", "grpc"];

/// The start of a foreign path, and the folder or file that alone may name it. `.clippy.toml` bans the functions of
/// `std::fs` and the clocks, but cannot ban a whole module.
pub(crate) const HOMES: &[(&[&str], &str)] = &[
    (&["openraft"], "src/raft/"),
    // The faulty disk of the tests must see every operation.
    (&["std", "os", "unix", "fs"], "src/platform/disk/"),
    (&["tokio", "fs"], "src/platform/disk/"),
    // The order of a hash table must not reach the result of apply.
    (&["hashbrown"], "src/engine/store/view/key_map.rs"),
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
    &["time"],
    &["futures_util"],
    &["getrandom"],
    &["object_store"],
    &["parking_lot"],
    &["prometheus"],
    &["rand"],
    &["rustix"],
    &["sled"],
    &["tokio"],
    &["tokio_util"],
    &["tracing"],
];

/// The one file of the core with a lock. It shares old values with watchers, and no result of apply depends on them.
pub(crate) const LOCK_IN_CORE: &str = "src/engine/store/keyspace/long.rs";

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

#[test]
fn a_layer_imports_only_from_below() {
    for (place, (layer, list)) in layers().enumerate() {
        for name in list.split_whitespace() {
            let below = layers().skip(place + 1).any(|(other, _)| *other == name);
            assert!(below, "{layer} may import {name}, which is not below it");
        }
    }
}

#[test]
fn front_ends_do_not_know_each_other() {
    for (a, b) in FRONT_ENDS.iter().flat_map(|a| FRONT_ENDS.map(|b| (a, b))) {
        assert!(layers().any(|(name, _)| name == a), "{a} is no layer");
        assert!(!may_import(a, b), "{a} imports {b}");
    }
}
