//! Every setting there is.

/// One setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Key {
    /// Section and key, joined by a dot.
    pub name: &'static str,
    /// The default, as it would stand in the environment.
    pub default: &'static str,
    /// The description of the setting, with unit and range.
    pub doc: &'static str,
    /// Whether it only seeds a new cluster: afterwards it is a replicated setting, and a difference is warned about.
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

/// All settings, in the order of the table in `src/docs/configuration.md`. Sizes take a number of bytes or `64MiB`, `1GiB`, ..
pub const KEYS: &[Key] = &[
    key("http.listen", "127.0.0.1:8080", "Address and port of the HTTP API; port 0 picks a free port"),
    key(
        "http.allowed_hosts",
        "",
        "Names that a client may send as `Host`, separated by commas; IP addresses, `localhost` and the node's own names are always allowed; `*.example.com` allows every name below it, `*` allows every name",
    ),
    key(
        "http.trusted_proxies",
        "",
        "Addresses and networks (`10.0.0.0/8`) of reverse proxies whose `Forwarded` and `X-Forwarded-*` headers count, separated by commas",
    ),
    key(
        "http.base_path",
        "",
        "Path below which a reverse proxy serves the dashboard and the API, such as `/kv`; both also respond at the root",
    ),
    key(
        "http.default_consistency",
        "linearizable",
        "Consistency of reads that do not name one: `linearizable`, `lease` or `stale`",
    ),
    key("http.request_timeout_ms", "5000", "A request fails if it has no answer after this time"),
    key(
        "http.max_connections",
        "10000",
        "Most connections at a time; at the limit a new client takes the place of the connection that has been idle longest, or waits",
    ),
    key(
        "http.header_timeout_ms",
        "10000",
        "Time in which the head of a request must arrive; it starts when the connection opens, and for later requests at their first byte",
    ),
    key(
        "http.body_timeout_ms",
        "10000",
        "Time in which a body must arrive; each 16 KiB that arrive add a second",
    ),
    key(
        "http.idle_timeout_ms",
        "60000",
        "A connection closes after this time if its client sends no request, or does not read its answer",
    ),
    key(
        "http.tls_cert_file",
        "",
        "TLS certificate of this listener as PEM, followed by its intermediate certificates; with it the listener speaks HTTPS only",
    ),
    key("http.tls_key_file", "", "Private key of that certificate, as PEM"),
    key(
        "http.tls_client_ca_file",
        "",
        "Certificate authorities, as PEM, whose certificates clients must show; empty: clients need no certificate",
    ),
    switchable(
        "resp.listen",
        "auto",
        "Address and port for Redis clients; port 0 picks a free port; `auto`: `127.0.0.1:6379` if no other process has it; empty: no such listener",
    ),
    key(
        "resp.advertise",
        "",
        "Host and port at which Redis cluster clients reach this node, such as a published port; empty: the address of the listener",
    ),
    key(
        "resp.cluster_mode",
        "false",
        "Whether INFO and HELLO report cluster mode, which some cluster clients require",
    ),
    key(
        "resp.quorum_timeout_ms",
        "2500",
        "A Redis command fails after this time if the node has lost its leader or quorum; keep it below the read timeout of the clients",
    ),
    key(
        "resp.default_consistency",
        "linearizable",
        "Consistency of reads of Redis clients: `linearizable`, `lease` or `stale`; a client that sends READONLY gets `stale`",
    ),
    key("resp.max_connections", "10000", "Most connections at a time; further clients are turned away"),
    key(
        "resp.idle_timeout_ms",
        "0",
        "A connection closes after this time if its client sends nothing; 0: it stays open",
    ),
    key(
        "resp.send_timeout_ms",
        "60000",
        "A connection closes after this time if its client does not read its replies",
    ),
    key(
        "resp.tls_cert_file",
        "",
        "TLS certificate of this listener, as `http.tls_cert_file`; with it the listener speaks TLS only (`rediss://`)",
    ),
    key("resp.tls_key_file", "", "Private key of that certificate, as PEM"),
    key(
        "resp.tls_client_ca_file",
        "",
        "Certificate authorities, as PEM, whose certificates Redis clients must show; empty: clients need no certificate",
    ),
    switchable(
        "ops.listen",
        "127.0.0.1:9100",
        "Address and port of a second listener, which serves only `/healthz`, `/readyz` and `/metrics`; empty: no such listener",
    ),
    key(
        "peer.listen",
        "",
        "Address and port for other members; port 0 picks a free port; empty: no listener, and the node stays alone",
    ),
    key(
        "peer.advertise",
        "",
        "Host and port at which other members reach this node; empty: the same as `peer.listen`",
    ),
    key(
        "peer.tls_cert_file",
        "",
        "TLS certificate of this node as PEM, followed by its intermediate certificates; it must be valid for the host of `peer.advertise`",
    ),
    key("peer.tls_key_file", "", "Private key of that certificate, as PEM"),
    key(
        "peer.tls_ca_file",
        "",
        "Certificate authorities that sign the members' certificates, as PEM; with all three `peer.tls_*` files set, members use TLS only",
    ),
    key("data.dir", "./data", "Directory of the log, the snapshots and the node's identity"),
    seed("store.max_bytes", "0", "Limit on the accounted bytes of keys and values; 0: no limit"),
    seed("store.max_keys", "0", "Limit on the number of keys; 0: no limit"),
    seed(
        "store.eviction",
        "lru",
        "Policy that makes room at the limit: `lru`, `volatile-lru`, `volatile-ttl` or `noeviction`",
    ),
    seed("store.max_value_bytes", "8MiB", "Length of the longest value"),
    key(
        "cluster.seeds",
        "",
        "Hosts and ports of members, separated by commas; a new node asks them to admit it; if it is a seed itself and no cluster exists, the seeds create one",
    ),
    key(
        "cluster.secret_file",
        "",
        "File with the secrets that members share, one a line: a node sends the first and accepts all; required if `peer.listen` is not loopback",
    ),
    key("cluster.role", "voter", "`voter`, or `learner` for a read replica that never votes"),
    key(
        "cluster.rejoin",
        "false",
        "Whether a node that was removed does at its next start what a node does that left: it sets its old data aside and joins as a new member",
    ),
    key(
        "cluster.replace_after_s",
        "30",
        "A new member replaces an old member of the same name after the old one has been silent for this time",
    ),
    key(
        "cluster.hand_over_after_s",
        "60",
        "A leader whose disk is slow for this time transfers leadership to a voter with a fast disk; 0: never",
    ),
    key(
        "cluster.max_level",
        "0",
        "Highest level that this node supports; 0: the highest that its version knows",
    ),
    key(
        "cluster.level_auto_raise_after_s",
        "0",
        "The cluster raises its level after every member has supported the higher level for this time; 0: never, only `kvorum cluster level raise` does",
    ),
    key(
        "cluster.state_hash_every",
        "4096",
        "Members compare the hashes of their states each time after this many log entries; it must be the same on all members",
    ),
    seed(
        "cluster.restore_from",
        "",
        "Backup that a new cluster starts from; of several seeds only the one that creates the cluster reads it, and an existing cluster ignores it",
    ),
    seed(
        "cluster.restore_ttl",
        "deadline",
        "When the keys of that backup expire: `deadline`: at their old deadlines; `remaining`: each key has as long left as when the backup was taken",
    ),
    key(
        "wal.durability",
        "always",
        "`always`: a write is acknowledged when it is on disk; `interval`: the log is synced every `wal.interval_ms`, and a power cut may lose that much",
    ),
    key("wal.interval_ms", "100", "Time between syncs with `wal.durability = interval`"),
    key("wal.segment_bytes", "64MiB", "Size of a log segment"),
    key("wal.cache_bytes", "16MiB", "Memory for recent log entries"),
    key(
        "wal.keep_bytes",
        "256MiB",
        "Log kept behind the older snapshot, so that a lagging member can catch up without a snapshot; at most a 16th of the disk",
    ),
    key(
        "snapshot.every_bytes",
        "512MiB",
        "The node takes a snapshot after this much log; on a small disk after a 16th of the disk, or as much log as the store holds if that is more",
    ),
    key("snapshot.every_entries", "1000000", "The node takes a snapshot after this many entries"),
    key("snapshot.every_s", "3600", "The node takes a snapshot after this time, if something changed"),
    key(
        "snapshot.side_buffer_bytes",
        "256MiB",
        "Memory for the old states of changed entries while a snapshot is taken; if it overflows, the node gives the snapshot up and tries again",
    ),
    key("raft.heartbeat_ms", "50", "Time between heartbeats of the leader"),
    key(
        "raft.election_min_ms",
        "250",
        "Shortest time without a heartbeat before a voter stands for election",
    ),
    key("raft.election_max_ms", "500", "Longest time without a heartbeat before a voter stands for election"),
    key(
        "runtime.front_threads",
        "0",
        "Threads that serve clients; 0: as many as the process has cores, but one on two cores",
    ),
    key(
        "runtime.raft_threads",
        "0",
        "Threads for consensus, the log and the store; 0: half as many as the process has cores",
    ),
    key("history.sample_s", "10", "Time between two samples of the node's figures, in seconds"),
    key("history.slow_ms", "100", "The slow log holds requests that take at least this long; 0: none"),
    key(
        "lifecycle.wait_s",
        "30",
        "`kvorum lifecycle pre-stop` waits this long for permission to stop, then goes on without it",
    ),
    key(
        "lifecycle.maintenance",
        "",
        "Hosts of nodes, separated by commas, on which `kvorum serve` does what `kvorum maintenance` does, as long as they stand here",
    ),
    key("shutdown.drain_ms", "500", "Time between turning unready and closing the listeners"),
    key("shutdown.deadline_ms", "25000", "The process ends at the latest this long after the signal"),
    key(
        "log.level",
        "info",
        "`error`, `warn`, `info`, `debug` or `trace`, or directives such as `info,kvorum::raft=debug`",
    ),
    key("log.format", "text", "`text` or `json`"),
    key(
        "telemetry.traces",
        "auto",
        "`on` sends traces over OTLP, `off` does not; `auto`: if a variable `OTEL_*` names an endpoint for them",
    ),
    key("telemetry.metrics", "auto", "The same for metrics; `/metrics` is there in any case"),
    key(
        "auth.enabled",
        "false",
        "Whether everybody has to log in already while there is no user; from the first user on everybody has to in any case, on all nodes",
    ),
    key(
        "auth.allow_anonymous",
        "false",
        "Whether other machines may reach a listener although nobody has to log in",
    ),
    key(
        "auth.registration",
        "closed",
        "`open`: anybody who reaches the node may make an account; `closed`: admins add users",
    ),
    key("auth.registered_role", "reader", "What who makes an account may do: `reader` or `editor`"),
    key("auth.admin_name", "admin", "Name of the admin that a cluster without users begins with"),
    key(
        "auth.admin_password_file",
        "",
        "File with the password of that admin; without it nobody is made: see `kvorum user add`",
    ),
    key("auth.session_s", "43200", "A session ends this long after the login"),
    key("auth.idle_s", "7200", "A session ends earlier if it is not used for this long"),
    key("auth.remember_s", "2592000", "A session of \"remember me\" ends this long after the login"),
    key(
        "auth.max_stale_ms",
        "5000",
        "With users, `stale` reads are refused if the node has not heard of a leader for this long: a session may have been ended",
    ),
    key(
        "kubernetes.leave",
        "false",
        "Whether nodes that leave a StatefulSet by scaling leave the cluster too; they ask the API server",
    ),
    key(
        "kubernetes.leader_label",
        "",
        "Label that tells whether the node of a pod leads: `true` or `false`; empty: pods are not labelled",
    ),
    key(
        "kubernetes.account_dir",
        "/var/run/secrets/kubernetes.io/serviceaccount",
        "Directory with `token`, `ca.crt` and `namespace`, for the API server",
    ),
];

/// The setting whose name is most like `name`, if one is like it at all.
pub(super) fn nearest(name: &str) -> Option<&'static str> {
    let likeness = |key: &Key| {
        let whole = strsim::jaro_winkler(key.name, name);
        // A key without its section, or in the wrong one, is a common slip.
        let last = |name: &str| name.rsplit('.').next().map(str::to_owned).unwrap_or_default();
        let part = strsim::jaro_winkler(&last(key.name), &last(name)) * 0.95;
        whole.max(part)
    };
    // Of equals the one that stands first in the table, which `max_by` would pass over.
    let best = KEYS.iter().rev().map(|key| (likeness(key), key.name)).max_by(|a, b| a.0.total_cmp(&b.0));
    best.filter(|(likeness, _)| *likeness > 0.75).map(|(_, name)| name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slips_find_the_key_that_was_meant() {
        let cases = [
            ("http.lisen", Some("http.listen")),
            ("store.maxbytes", Some("store.max_bytes")),
            ("max_bytes", Some("store.max_bytes")),
            ("wal.durabilty", Some("wal.durability")),
            ("store.heartbeat_ms", Some("raft.heartbeat_ms")),
            ("xyzzy.q", None),
        ];
        for (name, meant) in cases {
            assert_eq!(nearest(name), meant, "{name}");
        }
    }

    #[test]
    fn variables_join_section_and_key() {
        let key = KEYS.iter().find(|key| key.name == "wal.segment_bytes").expect("a known key");
        assert_eq!(key.variable(), "KVORUM_WAL__SEGMENT_BYTES");
    }
}
