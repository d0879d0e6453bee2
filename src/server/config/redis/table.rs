//! The treatment of each directive of Redis 7, Redis 8 and Valkey. The lists hold globs.

use crate::model::{Setting, glob};

/// Beside the names of the cluster settings.
const TRANSLATED: &str = "aclfile appenddirname appendfilename appendfsync appendonly auto-aof-rewrite-percentage bind \
    daemonize databases dbfilename dir include logfile loglevel maxclients pidfile port protected-mode requirepass \
    shutdown-on-sigint shutdown-on-sigterm supervised tcp-keepalive tls-auth-clients tls-ca-cert-file tls-cert-file tls-key-file \
    tls-port unixsocket unixsocketperm";

/// Each of their lines counts.
const REPEATED: &str = "client-output-buffer-limit rename-command save user";

/// Their values are secret. The new name of a command guards it as a password does.
const SECRET: &str = "requirepass masterauth primaryauth *-pass user rename-command hash-seed";

/// They tune parts that Kvorum does not have. None restricts access or places data.
const TUNING: &str = "*-max-intset-entries *-max-listpack-* *-max-ziplist-* *[-_]cpulist acllog-max-len active-* \
    activedefrag activerehashing always-show-logo aof-* array-* auto-aof-* availability-zone bind-source-addr \
    client-query-buffer-limit cluster-* commandlog-* crash-* disable-thp \
    dual-channel-replication-enabled dynamic-hz enable-debug-command enable-module-command enable-protected-configs \
    extended-redis-compatibility hash-seed hide-user-data-from-log hll-sparse-max-bytes hz ignore-warnings io-threads* \
    jemalloc-bg-thread key-memory-histograms latency-* lazyfree-* lfu-* list-compress-depth locale-collate log-format \
    log-timestamp-format lookahead masterauth masteruser max-new-* maxmemory-clients maxmemory-eviction-tenacity \
    maxmemory-samples min-*-max-lag mptcp no-appendfsync-on-rewrite oom-score-adj* prefetch-batch-max-size primaryauth \
    primaryuser proc-title-template propagation-error-behavior rdb-* rdbchecksum rdbcompression rdma-* repl-* replica-* \
    sanitize-dump-payload set-proc-title shutdown-* slave-* slot-migration-* slowlog-entry-* \
    stop-writes-on-bgsave-error stream-* syslog-* tcp-backlog tls-auto-reload-interval tls-client-* \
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

/// Tuning whose absence a user would notice.
pub(super) struct Noticed {
    names: &'static str,
    /// The value that describes Kvorum, for CONFIG GET.
    pub(super) in_force: &'static str,
    /// Further values that need no warning, such as those of the stock `redis.conf`.
    silent: &'static [&'static str],
    /// Empty if no value is worth a warning.
    consequence: &'static str,
    /// Whether CONFIG SET rejects the other values. Otherwise it logs the consequence.
    pub(super) is_rejected: bool,
}

const fn warned(
    names: &'static str,
    in_force: &'static str,
    silent: &'static [&'static str],
    consequence: &'static str,
) -> Noticed {
    Noticed { names, in_force, silent, consequence, is_rejected: false }
}

const fn rejected(names: &'static str, in_force: &'static str, consequence: &'static str) -> Noticed {
    Noticed { is_rejected: true, ..warned(names, in_force, &[], consequence) }
}

const NOTICED: &[Noticed] = &[
    rejected("syslog-enabled", "no", "nothing goes to syslog: use `logfile`"),
    rejected(
        "tls-replication tls-cluster",
        "no",
        "members use TLS only with the KVORUM_PEER__TLS_* settings",
    ),
    rejected("aof-timestamp-enabled", "no", "the append-only files have no history: use `kvorum undo`"),
    rejected("aof-load-truncated", "yes", "a truncated last command is skipped with a warning"),
    rejected("oom-score-adj", "no", "set the score in the container or the service"),
    warned("acllog-max-len", "128", &[], "ACL LOG keeps 128 entries"),
    warned("aof-use-rdb-preamble", "yes", &[], "the base of the append-only files is a dump"),
    warned("availability-zone", "", &[], "INFO and HELLO name no zone"),
    warned(
        "client-query-buffer-limit",
        "134217728",
        &["128mb", "1gb", "1073741824"],
        "a command may have 128 MiB",
    ),
    warned("commandlog-execution-slower-than", "10000", &[], "use `slowlog-log-slower-than`"),
    warned("commandlog-slow-execution-max-len", "128", &[], "use `slowlog-max-len`"),
    warned("enable-debug-command", "no", &[], "there is no DEBUG"),
    warned("enable-module-command", "no", &[], "Kvorum has no modules"),
    warned("enable-protected-configs", "no", &[], "CONFIG SET changes no path"),
    warned("latency-monitor-threshold", "0", &[], "LATENCY records no events: use SLOWLOG"),
    warned("latency-tracking", "yes", &[], ""),
    warned(
        "latency-tracking-info-percentiles",
        "50 99 99.9",
        &[],
        "INFO shows the percentiles 50, 99 and 99.9",
    ),
    warned("locale-collate", "C", &["", "posix"], "SORT and scripts compare bytes"),
    warned("log-format log-timestamp-format", "legacy", &[], "use KVORUM_LOG__FORMAT"),
    warned(
        "maxmemory-clients",
        "0",
        &[],
        "clients share a budget that follows from the memory of the container",
    ),
    warned("*[-_]cpulist", "", &[], "set the CPUs in the container or the service"),
    warned("rdbchecksum", "yes", &[], ""),
    warned("rdbcompression", "no", &[], ""),
    warned("stop-writes-on-bgsave-error", "no", &[], ""),
    warned("stream-node-max-entries", "100", &[], "an approximate trim removes 100 entries at a time"),
    warned(
        "tracking-table-max-keys",
        "0",
        &["1000000"],
        "the table of tracked keys is limited by its memory",
    ),
];

impl Noticed {
    pub(super) fn named(name: &str) -> Option<&'static Noticed> {
        NOTICED.iter().find(|noticed| is_listed(noticed.names, name))
    }

    /// The consequence of ignoring this value, if it has one.
    pub(super) fn consequence(&self, value: &str) -> Option<&'static str> {
        let is_silent =
            self.silent.iter().chain([&self.in_force]).any(|silent| silent.eq_ignore_ascii_case(value));
        Some(self.consequence).filter(|text| !is_silent && !text.is_empty())
    }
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

/// Whether an argument is the flag of a directive with a secret value. The value may be in the same argument.
pub(crate) fn is_secret_directive(argument: &str) -> bool {
    let Some(flag) = argument.strip_prefix("--") else { return false };
    let mut words = flag.split(|letter: char| letter.is_whitespace() || "=\"'".contains(letter));
    words.find(|word| !word.is_empty()).is_some_and(|name| is_listed(SECRET, &name.to_ascii_lowercase()))
}
