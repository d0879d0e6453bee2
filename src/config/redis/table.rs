//! The treatment of each directive of Redis 7, Redis 8 and Valkey. The lists hold globs.

use crate::commands::glob;
use crate::model::Setting;

/// Beside the names of the cluster settings.
const TRANSLATED: &str = "appenddirname appendfilename appendfsync appendonly bind daemonize databases dbfilename dir \
    include logfile loglevel maxclients pidfile port protected-mode requirepass tls-auth-clients tls-ca-cert-file \
    tls-cert-file tls-key-file tls-port unixsocket unixsocketperm";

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
    sanitize-dump-payload save set-proc-title shutdown-* slave-* slot-migration-* slowlog-entry-* \
    stop-writes-on-bgsave-error stream-* syslog-* tcp-backlog tcp-keepalive tls-auto-reload-interval tls-client-* \
    tls-cluster tls-dh-params-file tls-prefer-server-ciphers tls-replication tls-session-* tracking-table-max-keys vset-*";

/// The names, the values that ask for nothing, and the counterpart.
const REJECTED: &[(&str, &[&str], &str)] = &[
    ("user aclfile", &[""], "declare users in KVORUM_USERS_DIR, or use ACL SETUSER, whose users are stored"),
    (
        "rename-command",
        &[],
        "give the clients a user that lacks the command, with ACL SETUSER or KVORUM_USERS_DIR",
    ),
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
    ("supervised", &["no", "auto"], "run the server as a service of Type=exec"),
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

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Treatment {
    Translated,
    Ignored,
    /// With the counterpart.
    Rejected(&'static str),
    Unknown,
}

pub(super) fn treatment(name: &str, value: &str) -> Treatment {
    let is_in =
        |list: &str| list.split(' ').any(|pattern| glob::matches(pattern.as_bytes(), name.as_bytes()));
    match REJECTED.iter().find(|(names, ..)| is_in(names)) {
        Some((_, neutral, _)) if neutral.iter().any(|neutral| neutral.eq_ignore_ascii_case(value)) => {
            Treatment::Ignored
        }
        Some((.., counterpart)) => Treatment::Rejected(counterpart),
        None if is_in(TRANSLATED) || Setting::in_redis(name.as_bytes()).is_some() => Treatment::Translated,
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
