//! Every setting there is.

use crate::model::SETTINGS;

/// One setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Key {
    /// Section and key, joined by a dot.
    pub name: &'static str,
    /// The default, as it would stand in the environment.
    pub default: &'static str,
    /// The description of the setting, with unit and range.
    pub doc: &'static str,
    /// Whether it applies only to a new cluster.
    pub seeds: bool,
    /// Whether its value must not be shown.
    pub secret: bool,
    /// Whether an empty environment variable is a value of this key. For every other key it is as if the variable were not
    /// there: Compose and shells write `NAME=` for what nobody has set.
    pub takes_empty: bool,
}

impl Key {
    /// The environment variable of this setting.
    pub fn variable(&self) -> String {
        format!("KVORUM_{}", self.name.replacen('.', "__", 1).to_uppercase())
    }
}

const fn key(name: &'static str, default: &'static str, doc: &'static str) -> Key {
    Key { name, default, doc, seeds: false, secret: false, takes_empty: false }
}

/// A key with a default that an empty value turns off.
const fn switchable(name: &'static str, default: &'static str, doc: &'static str) -> Key {
    Key { name, default, doc, seeds: false, secret: false, takes_empty: true }
}

const fn seed(name: &'static str, default: &'static str, doc: &'static str) -> Key {
    Key { name, default, doc, seeds: true, secret: false, takes_empty: false }
}

/// The keys of the node, with those of the cluster settings in between, and their number.
const fn all_keys() -> ([Key; MAX_KEYS], usize) {
    let mut all = [key("", "", ""); MAX_KEYS];
    let mut count = BEFORE_STORE.len();
    all.split_at_mut(count).0.copy_from_slice(BEFORE_STORE);
    let mut settings = SETTINGS;
    while let [setting, rest @ ..] = settings {
        if let Some(first) = setting.seed {
            all[count] = key(first.key, first.default, setting.help);
            count += 1;
        }
        settings = rest;
    }
    all.split_at_mut(count).1.split_at_mut(AFTER_STORE.len()).0.copy_from_slice(AFTER_STORE);
    (all, count + AFTER_STORE.len())
}

/// All settings, in the order of the table in `src/docs/configuration.md`. Sizes take a number of bytes or `64MiB`, `1GiB`, ..
pub const KEYS: &[Key] = all_keys().0.split_at(all_keys().1).0;

const MAX_KEYS: usize = BEFORE_STORE.len() + SETTINGS.len() + AFTER_STORE.len();

const BEFORE_STORE: &[Key] = &[
    key("http.listen", "127.0.0.1:8080", "Listen address of the HTTP API; port 0 picks a free port"),
    key(
        "http.allowed_hosts",
        "",
        "Comma-separated names accepted in the `Host` header; IP addresses, `localhost` and the node's own names are always accepted; `*.example.com` matches subdomains, `*` matches any name",
    ),
    key(
        "http.allowed_origins",
        "",
        "Comma-separated origins (`https://shop.example`) whose pages may call the API with a token; `*` matches any origin",
    ),
    key(
        "http.trusted_proxies",
        "",
        "Comma-separated addresses and networks (`10.0.0.0/8`) of reverse proxies whose `Forwarded` and `X-Forwarded-*` headers are trusted",
    ),
    key(
        "http.base_path",
        "",
        "Path prefix of the dashboard and the API behind a reverse proxy, such as `/kv`; both also respond at the root",
    ),
    key(
        "http.default_consistency",
        "linearizable",
        "Default read consistency: `linearizable`, `lease` or `stale`",
    ),
    key("http.request_timeout_ms", "5000", "Timeout for processing a request"),
    key(
        "http.max_connections",
        "10000",
        "Maximum open connections; at the limit a new client replaces the longest-idle connection, or waits",
    ),
    key(
        "http.header_timeout_ms",
        "10000",
        "Timeout for receiving request headers, counted from connect for the first request and from the first byte for later ones",
    ),
    key(
        "http.body_timeout_ms",
        "10000",
        "Timeout for receiving a request body; every 16 KiB received adds one second",
    ),
    key(
        "http.idle_timeout_ms",
        "60000",
        "Close a connection after the client has sent no request, or read no response, for this long",
    ),
    key(
        "http.tls_cert_file",
        "",
        "TLS certificate chain (PEM), leaf first; if set, the listener accepts only HTTPS",
    ),
    key("http.tls_key_file", "", "Private key (PEM) for `http.tls_cert_file`"),
    key(
        "http.tls_client_ca_file",
        "",
        "CA certificates (PEM) to verify client certificates; if set, clients must present one",
    ),
    switchable(
        "resp.listen",
        "auto",
        "Listen address for Redis clients; port 0 picks a free port; `auto` uses `127.0.0.1:6379` if it is free; empty disables the listener",
    ),
    key("resp.unix_socket", "", "Path of a Unix socket for Redis clients"),
    key(
        "resp.unix_socket_mode",
        "",
        "Octal permissions of `resp.unix_socket`, such as `660`; empty admits only the owner",
    ),
    key(
        "resp.advertise",
        "",
        "Host and port announced to Redis Cluster and Sentinel clients, such as a published port; empty uses the listen address",
    ),
    switchable(
        "resp.cluster_listen",
        "auto",
        "Listen address for Redis Cluster clients, opened once there are shards; `auto` adds 10000 to the port of `resp.listen`; empty disables the listener",
    ),
    key(
        "resp.cluster_advertise",
        "",
        "Host and port of `resp.cluster_listen` as announced to clients; empty uses the host of `resp.advertise`, of the listener or of `peer.advertise`, with the listener's port",
    ),
    key(
        "resp.cluster_mode",
        "false",
        "Report cluster mode in INFO and HELLO, which some Redis Cluster clients require",
    ),
    switchable(
        "resp.sentinel_names",
        "mymaster",
        "Comma-separated master names that `SENTINEL MASTERS` lists; empty disables `SENTINEL`",
    ),
    key(
        "resp.sentinel_master",
        "self",
        "The master that `SENTINEL` names: `self` for the node that is asked, or `shared` for the leader, with the followers as replicas",
    ),
    key(
        "resp.cluster_notifications",
        "all",
        "The keyspace notifications on the cluster port: `all`, or `shard` for clients that subscribe at every master",
    ),
    key(
        "resp.anonymous_handshake",
        "false",
        "Allow `HELLO`, `CLIENT SETINFO` and `CLIENT SETNAME` without a login, for Sentinel clients that have no password",
    ),
    key(
        "resp.quorum_timeout_ms",
        "2500",
        "Timeout for a Redis command while the node has no leader or quorum; keep it below the clients' read timeout",
    ),
    key(
        "resp.close_on_unknown_outcome",
        "false",
        "Close the connection instead of replying `UNKNOWN`; clients that resend after a lost connection may then run a write twice",
    ),
    key(
        "resp.glide_replicas",
        "true",
        "Followers report `role:slave` to a Valkey GLIDE client that connects to all members at once; turn it off behind a load balancer",
    ),
    key(
        "resp.default_consistency",
        "linearizable",
        "Read consistency for Redis clients: `linearizable`, `lease` or `stale`; READONLY switches a connection to `stale`",
    ),
    key("resp.max_connections", "10000", "Maximum open connections; further clients are rejected"),
    key(
        "resp.idle_timeout_ms",
        "0",
        "Close a connection after the client has been idle for this long; 0 disables the timeout",
    ),
    key(
        "resp.send_timeout_ms",
        "60000",
        "Close a connection after the client has not read its replies for this long",
    ),
    key(
        "resp.tls_cert_file",
        "",
        "TLS certificate chain (PEM), leaf first; if set, the listener accepts only TLS (`rediss://`)",
    ),
    key("resp.tls_key_file", "", "Private key (PEM) for `resp.tls_cert_file`"),
    key(
        "resp.tls_client_ca_file",
        "",
        "CA certificates (PEM) to verify Redis client certificates; if set, clients must present one",
    ),
    switchable(
        "ops.listen",
        "127.0.0.1:9100",
        "Listen address for `/healthz`, `/readyz` and `/metrics` only; empty disables the listener",
    ),
    key(
        "proxy_protocol.from",
        "",
        "Comma-separated addresses, networks and DNS names of TCP proxies that may name their clients with a PROXY protocol header",
    ),
    key(
        "peer.listen",
        "",
        "Listen address for peer traffic; port 0 picks a free port; empty runs a standalone node",
    ),
    key("peer.advertise", "", "Host and port announced to other members; empty uses `peer.listen`"),
    key(
        "peer.tls_cert_file",
        "",
        "TLS certificate chain (PEM) for peer traffic, leaf first; must be valid for the host of `peer.advertise`",
    ),
    key("peer.tls_key_file", "", "Private key (PEM) for `peer.tls_cert_file`"),
    key(
        "peer.tls_ca_file",
        "",
        "CA certificates (PEM) to verify members; if all three `peer.tls_*` files are set, peer traffic requires TLS",
    ),
    key("data.dir", "./data", "Directory for the WAL, snapshots and node identity"),
];

const AFTER_STORE: &[Key] = &[
    key(
        "store.eviction_rules",
        "",
        "Comma-separated eviction rules, such as `last collections, never database=0, normal database=0 prefix=cache:`",
    ),
    key(
        "cluster.seeds",
        "",
        "Comma-separated peer addresses that a new node contacts to join; if the node is a seed and no cluster exists, the seeds create one",
    ),
    key(
        "cluster.secret_file",
        "",
        "File of shared cluster secrets, one per line; a node sends the first and accepts all; required unless `peer.listen` is loopback",
    ),
    key(
        "cluster.settings_file",
        "",
        "TOML file with cluster settings under the keys of `store.*`; the node applies each change of it to the running cluster",
    ),
    key("cluster.role", "voter", "`voter`, or `learner` for a non-voting read replica"),
    key(
        "cluster.rejoin",
        "false",
        "Let a removed node rejoin like a node that left: at its next start it moves its old data aside and joins as a new member",
    ),
    key(
        "cluster.force_new",
        "false",
        "Let a new node without other seeds create its cluster at once, instead of first listening for a cluster that has a member at its address",
    ),
    key(
        "cluster.replace_after_s",
        "30",
        "Time that a member must be unresponsive before a new member with the same name replaces it",
    ),
    key(
        "cluster.hand_over_after_s",
        "60",
        "Transfer leadership to a voter with a fast disk after the leader's disk has been slow for this long; 0 disables it",
    ),
    key(
        "cluster.max_level",
        "0",
        "Maximum feature level that this node supports, at least 9; 0 for the highest of this version",
    ),
    key(
        "cluster.level_auto_raise_after_s",
        "0",
        "Raise the feature level after all members have supported a higher one for this long; 0 leaves it to `kvorum cluster level raise`",
    ),
    key(
        "cluster.state_hash_every",
        "4096",
        "Log entries between state hash comparisons; must be the same on all members",
    ),
    seed(
        "cluster.restore_from",
        "",
        "Backup to restore: a file, or a URL as for `backup.url`; only the seed that creates the cluster reads it",
    ),
    seed(
        "cluster.restore_ttl",
        "deadline",
        "How to restore TTLs: `deadline` keeps the original expiry times; `remaining` gives each key the TTL it had when the backup was taken",
    ),
    seed(
        "cluster.restore_shard",
        "",
        "The only shard of the backup to restore; it serves nothing until `kvorum shard add` readmits it; empty merges all shards into one cluster",
    ),
    key(
        "wal.durability",
        "always",
        "`always` syncs the WAL before acknowledging a write; `interval` syncs every `wal.interval_ms`, so a power failure can lose the writes of that interval and of up to one more second",
    ),
    key("wal.interval_ms", "100", "Sync interval when `wal.durability = interval`"),
    key(
        "wal.segment_bytes",
        "64MiB",
        "WAL segment size; by default smaller for a small store, and larger for one of several gigabytes",
    ),
    key("wal.cache_bytes", "16MiB", "Cache size for recent log entries; by default smaller on a small node"),
    key(
        "wal.keep_bytes",
        "256MiB",
        "WAL retained before the older snapshot, so that a lagging member can catch up without a snapshot; at most 1/16 of the disk; by default none on a single server",
    ),
    key(
        "snapshot.every_bytes",
        "512MiB",
        "Take a snapshot after this many WAL bytes; on a small disk, after 1/16 of the disk or the size of the store, whichever is larger; by default sooner on a small single server, and later for a large store with enough free disk space",
    ),
    key(
        "snapshot.every_entries",
        "1000000",
        "Take a snapshot after this many log entries; by default sooner on a small node",
    ),
    key("snapshot.every_s", "3600", "Take a snapshot after this long, if anything changed"),
    key(
        "snapshot.side_buffer_bytes",
        "256MiB",
        "Buffer for the old versions of keys that change during a snapshot; writes slow down while it is full; by default smaller on a small node",
    ),
    key(
        "snapshot.undo_window_s",
        "0",
        "Keep snapshots and WAL so that `kvorum undo` reaches back this long, within 1/4 of the disk; with 0 it reaches the older of two snapshots, and a flush of the last hour",
    ),
    key(
        "snapshot.undo_max_bytes",
        "0",
        "Maximum size of the snapshots and WAL of that window and of recent flushes; 0 means no further limit",
    ),
    key("backup.url", "", "Prefix for scheduled backups: `s3://BUCKET/PREFIX` or `file:///PATH`"),
    key("backup.interval_s", "3600", "Upload a backup after this long, if anything changed"),
    key("backup.keep", "24", "Number of newest scheduled backups to keep"),
    key("backup.keep_days", "7", "Also keep the last backup of this many earlier days"),
    key("raft.heartbeat_ms", "50", "Leader heartbeat interval"),
    key("raft.election_min_ms", "250", "Minimum election timeout"),
    key("raft.election_max_ms", "500", "Maximum election timeout"),
    key(
        "runtime.front_threads",
        "0",
        "Threads that serve clients; 0 uses one per CPU core up to 8, fewer on a small node, and one on two cores or in a single `redis-server`",
    ),
    key(
        "runtime.raft_threads",
        "0",
        "Threads for Raft, the WAL and the store; 0 uses half the CPU cores up to 2, or the clients' thread in a single `redis-server` with one such thread and in a standalone node on up to two cores",
    ),
    key(
        "runtime.memory_bytes",
        "0",
        "Memory limit of the container, where the node cannot see it; 0 uses that of the cgroup",
    ),
    key("history.sample_s", "10", "Sampling interval of the node's stats history"),
    key(
        "history.slow_ms",
        "100",
        "Record requests that take at least this long in the slow log; 0 disables it",
    ),
    key("scripts.max_time_ms", "2000", "Maximum time of a Lua script; writes wait while a script runs"),
    key("scripts.max_memory_bytes", "256MiB", "Maximum memory of a Lua script"),
    key(
        "watch.buffer_bytes",
        "16MiB",
        "Memory for recent events, from which watchers resume or catch up; by default smaller on a small node",
    ),
    key("watch.max_watchers", "8000", "Maximum number of watches on this node"),
    key(
        "lifecycle.wait_s",
        "30",
        "Maximum time that `kvorum lifecycle pre-stop` waits for permission to stop",
    ),
    key(
        "lifecycle.maintenance",
        "",
        "Comma-separated hosts on which `kvorum serve` acts as `kvorum maintenance` while they are listed",
    ),
    key("shutdown.drain_ms", "500", "Delay between reporting not ready and closing the listeners"),
    key("shutdown.deadline_ms", "25000", "Maximum time from the shutdown signal to exit"),
    key(
        "log.level",
        "info",
        "Log level: `error`, `warn`, `info`, `debug` or `trace`, or directives such as `info,kvorum::raft=debug`",
    ),
    key("log.format", "text", "Log format: `text` or `json`"),
    key(
        "telemetry.traces",
        "auto",
        "Export traces over OTLP: `on`, `off`, or `auto` to export if an `OTEL_*` variable sets an endpoint",
    ),
    key(
        "telemetry.metrics",
        "auto",
        "Export metrics over OTLP: `on`, `off` or `auto`, as for traces; `/metrics` is always served",
    ),
    key(
        "telemetry.deployment",
        "",
        "Name by which dashboards and alerts show this cluster, such as its Helm release or its Compose project",
    ),
    key(
        "telemetry.machine",
        "",
        "Name of the machine that runs this node, so that an alert finds two voters on one",
    ),
    key(
        "auth.enabled",
        "false",
        "Require authentication even before the first user exists; once a user exists, all nodes always require it",
    ),
    key("auth.allow_anonymous", "false", "Allow listening on a non-loopback address without authentication"),
    key(
        "auth.registration",
        "closed",
        "`open` lets anyone who reaches the node register; with `closed`, only admins add users",
    ),
    key("auth.registered_role", "reader", "Role of self-registered users: `reader` or `editor`"),
    key("auth.admin_name", "admin", "Name of the initial admin, created if the cluster has no users"),
    key(
        "auth.admin_password_file",
        "",
        "Password file of the initial admin; if empty, no admin is created (see `kvorum user add`)",
    ),
    key(
        "auth.follow_admin_password",
        "false",
        "Give the existing admin each later change of `auth.admin_password_file` or `KVORUM_ADMIN_PASSWORD`",
    ),
    key(
        "auth.users_dir",
        "",
        "Directory that declares users, with the ACL rules in `NAME.acl` and the password in `NAME.password`",
    ),
    key("auth.session_s", "43200", "Maximum session lifetime"),
    key("auth.idle_s", "7200", "Session idle timeout"),
    key("auth.remember_s", "2592000", "Maximum lifetime of a \"remember me\" session"),
    key(
        "auth.max_stale_ms",
        "5000",
        "Once users exist, reject `stale` reads after this long without leader contact, because a session may have been revoked",
    ),
    key(
        "kubernetes.leave",
        "false",
        "Remove a node from the cluster when its StatefulSet scales down; requires access to the API server",
    ),
    key(
        "kubernetes.leader_label",
        "",
        "Pod label that is set to `true` on the leader and `false` on other nodes; empty disables labeling",
    ),
    key(
        "kubernetes.account_dir",
        "/var/run/secrets/kubernetes.io/serviceaccount",
        "Service account directory with `token`, `ca.crt` and `namespace`",
    ),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_join_section_and_key() {
        let key = KEYS.iter().find(|key| key.name == "wal.segment_bytes").expect("a known key");
        assert_eq!(key.variable(), "KVORUM_WAL__SEGMENT_BYTES");
    }
}
