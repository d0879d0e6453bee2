//! The treatment of each directive of Redis 7, Redis 8 and Valkey. The lists hold globs.

use crate::commands::glob;
use crate::model::Setting;

/// Beside the names of the cluster settings.
const TRANSLATED: &str = "aclfile appenddirname appendfilename appendfsync appendonly auto-aof-rewrite-percentage bind \
    daemonize databases dbfilename dir include logfile loglevel maxclients pidfile port protected-mode requirepass \
    shutdown-on-sigint shutdown-on-sigterm supervised tls-auth-clients tls-ca-cert-file tls-cert-file tls-key-file \
    tls-port unixsocket unixsocketperm";

/// Each of their lines counts.
const REPEATED: &str = "rename-command save user";

/// They tune parts that Kvorum does not have. None restricts access or places data.
const TUNING: &str = "*-max-intset-entries *-max-listpack-* *-max-ziplist-* *[-_]cpulist acllog-max-len active-* \
    activedefrag activerehashing always-show-logo aof-* array-* auto-aof-* availability-zone bind-source-addr \
    client-output-buffer-limit client-query-buffer-limit cluster-* commandlog-* crash-* disable-thp \
    dual-channel-replication-enabled dynamic-hz enable-debug-command enable-module-command enable-protected-configs \
    extended-redis-compatibility hash-seed hide-user-data-from-log hll-sparse-max-bytes hz ignore-warnings io-threads* \
    jemalloc-bg-thread key-memory-histograms latency-* lazyfree-* lfu-* list-compress-depth locale-collate log-format \
    log-timestamp-format lookahead masterauth masteruser max-new-* maxmemory-clients maxmemory-eviction-tenacity \
    maxmemory-samples min-*-max-lag mptcp no-appendfsync-on-rewrite oom-score-adj* prefetch-batch-max-size primaryauth \
    primaryuser proc-title-template propagation-error-behavior rdb-* rdbchecksum rdbcompression rdma-* repl-* replica-* \
    sanitize-dump-payload set-proc-title shutdown-* slave-* slot-migration-* slowlog-entry-* \
    stop-writes-on-bgsave-error stream-* syslog-* tcp-backlog tcp-keepalive tls-auto-reload-interval tls-client-* \
    tls-cluster tls-dh-params-file tls-prefer-server-ciphers tls-replication tls-session-* tracking-table-max-keys vset-*";

/// The names, the values that ask for nothing, and the counterpart.
const REJECTED: &[(&str, &[&str], &str)] = &[
    ("acl-pubsub-default", &["resetchannels"], "give users the rule &*"),
    ("sentinel", &[], "every member of a cluster responds to Sentinel clients"),
    (
        "replicaof slaveof",
        &["", "no one"],
        "form a cluster with KVORUM_PEER__LISTEN and KVORUM_CLUSTER__SEEDS",
    ),
    ("min-*-to-write", &["0"], "a cluster (KVORUM_CLUSTER__SEEDS) always writes to a majority"),
    (
        "cluster-enabled",
        &["no"],
        "set KVORUM_RESP__CLUSTER_MODE=true for cluster clients, and see `kvorum shard`",
    ),
    ("loadmodule", &[], "Kvorum has no modules; it runs Lua scripts and functions"),
    ("import-mode", &["no"], "use `kvorum import`"),
    ("unixsocketgroup", &[""], "put the socket into a setgid directory of that group"),
    ("socket-mark-id rdma-port", &["0", ""], "use `bind` and `port`"),
    ("tls-ca-cert-dir", &[""], "put the certificates into `tls-ca-cert-file`"),
    ("tls-key-file-pass", &[""], "give `tls-key-file` a decrypted key"),
    ("tls-auth-clients-user", &["off"], "clients log in with AUTH"),
    (
        "tls-protocols tls-ciphers tls-ciphersuites",
        &["", "tlsv1.2 tlsv1.3"],
        "Kvorum offers TLS 1.2 and 1.3 with AEAD ciphers",
    ),
];

/// Tuning that takes away something a user may count on: the names, the values that ask for it, and the consequence.
const MISSED: &[(&str, &str, &str)] = &[
    ("syslog-enabled", "yes", "nothing goes to syslog: use `logfile`"),
    ("tls-replication tls-cluster", "yes", "members use TLS only with the KVORUM_PEER__TLS_* settings"),
    ("aof-timestamp-enabled", "yes", "the append-only files have no history: use `kvorum undo`"),
    ("aof-load-truncated", "no", "a truncated last command is skipped with a warning"),
    ("oom-score-adj", "yes relative absolute", "set the score in the container or the service"),
];

/// The consequence of ignoring a directive, if it is worth a warning.
pub(super) fn consequence(name: &str, value: &str) -> Option<&'static str> {
    let value = value.to_ascii_lowercase();
    MISSED
        .iter()
        .find(|(names, values, _)| is_listed(names, name) && is_listed(values, &value))
        .map(|(.., text)| *text)
}

pub(super) fn is_listed(list: &str, name: &str) -> bool {
    list.split(' ').any(|pattern| glob::matches(pattern.as_bytes(), name.as_bytes()))
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Treatment {
    Translated,
    Repeated,
    Ignored,
    /// With the counterpart.
    Rejected(&'static str),
    Unknown,
}

pub(super) fn treatment(name: &str, value: &str) -> Treatment {
    let is_in = |list| is_listed(list, name);
    match REJECTED.iter().find(|(names, ..)| is_in(names)) {
        Some((_, neutral, _)) if neutral.iter().any(|neutral| neutral.eq_ignore_ascii_case(value)) => {
            Treatment::Ignored
        }
        Some((.., counterpart)) => Treatment::Rejected(counterpart),
        None if is_in(TRANSLATED) || Setting::in_redis(name.as_bytes()).is_some() => Treatment::Translated,
        None if is_in(REPEATED) => Treatment::Repeated,
        None if is_in(TUNING) => Treatment::Ignored,
        None => Treatment::Unknown,
    }
}

/// Whether a first argument is meant for `redis-server`.
pub(crate) fn is_redis_argument(argument: &str) -> bool {
    match argument.strip_prefix("--").and_then(|flag| flag.split([' ', '=']).next()) {
        Some(name) => treatment(name, "") != Treatment::Unknown,
        None => argument.ends_with(".conf") && !argument.starts_with('-'),
    }
}
