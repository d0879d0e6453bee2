//! The table of a node's settings. Parsing, `config show` and the table in the manual come from its rows.
//!
//! ```text
//! /// The description
//! key: Type = "default", reader(arguments), flags;
//! ```
//!
//! The default is written as it would stand in the environment. The reader is a function of `read.rs`, and its
//! argument is usually the range. A flag is a field of [`Key`] that is true.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use super::error::Invalid;
use super::keys::{Key, with_cluster_settings};
use super::read::{
    self, Given, Listen, address, backup_prefix, directory, host_and_port, hosts, listen, shard, socket_mode,
};
use crate::api::http;
use crate::model::{EvictionRules, Level, Role, SETTINGS};
use crate::platform::net;
use crate::platform::telemetry::Format;
use crate::platform::telemetry::otlp::Switch;
use crate::raft::Lifetimes;
use crate::service::{Consistencies, Consistency};
use crate::storage::bucket::Location;
use crate::storage::wal::Durability;

const TEN_YEARS_S: u64 = 315_360_000;

/// All settings, in the order of the manual and of `config show`.
pub const KEYS: &[Key] = {
    const ALL: ([Key; ROWS.len() + SETTINGS.len()], usize) = with_cluster_settings(ROWS);
    ALL.0.split_at(ALL.1).0
};

/// Declares `ROWS`, a struct for each section, and `Sections` with the function that reads them.
macro_rules! table {
    ($($section:ident: $Section:ident {$(
        $(#[doc = $doc:literal])+
        $key:ident: $Type:ty = $default:literal, $reader:ident $(($argument:expr))? $(, $flag:ident)*;
    )+})+) => {
        const ROWS: &[Key] = &[$($(Key {
            $($flag: true,)*
            ..Key::new(table!(@name $section $key), $default, concat!($($doc),+).trim_ascii_start())
        },)+)+];

        $(
            #[derive(Clone, Debug)]
            pub(crate) struct $Section {
                $(pub(crate) $key: $Type,)+
            }
        )+

        /// The value of every row. Each is valid by itself, but may contradict another.
        pub(super) struct Sections {
            $(pub(super) $section: $Section,)+
        }

        impl Sections {
            pub(super) fn read(given: &Given) -> Result<Sections, Invalid> {
                $(fn $section(given: &Given) -> Result<$Section, Invalid> {
                    Ok($Section {$($key: {
                        let name = table!(@name $section $key);
                        read::at(name, read::$reader(&given[name].0 $(, $argument)?))?
                    },)+})
                })+
                Ok(Sections { $($section: $section(given)?,)+ })
            }
        }
    };
    (@name $section:ident $key:ident) => {
        concat!(stringify!($section), ".", stringify!($key))
    };
}

table! {
    http: Http {
        /// Listen address of the HTTP API; port 0 picks a free port
        listen: SocketAddr = "127.0.0.1:8080", parsed(address);
        /// Comma-separated names accepted in the `Host` header; IP addresses, `localhost` and the node's own
        /// names are always accepted; `*.example.com` matches subdomains, `*` matches any name
        allowed_hosts: http::Hosts = "", list(hosts);
        /// Comma-separated origins (`https://shop.example`) whose pages may call the API with a token; `*`
        /// matches any origin
        allowed_origins: http::Origins = "", list(http::Origins::parse);
        /// Comma-separated addresses and networks (`10.0.0.0/8`) of reverse proxies whose `Forwarded` and
        /// `X-Forwarded-*` headers are trusted
        trusted_proxies: http::Proxies = "", list(http::Proxies::trusting);
        /// Path prefix of the web UI and the API behind a reverse proxy, such as `/kv`; both also respond at
        /// the root
        base_path: String = "", text;
        /// Default read consistency: `linearizable`, `lease` or `stale`
        default_consistency: Consistency = "linearizable", one_of(&Consistencies::ALL);
        /// Timeout for processing a request
        request_timeout_ms: Duration = "5000", millis(10..=3_600_000);
        /// Maximum open connections; at the limit a new client replaces the longest-idle connection, or waits
        max_connections: usize = "10000", count(1..=1_000_000);
        /// Timeout for receiving request headers, counted from connect for the first request and from the first
        /// byte for later ones
        header_timeout_ms: Duration = "10000", millis(10..=3_600_000);
        /// Timeout for receiving a request body; every 16 KiB received adds one second
        body_timeout_ms: Duration = "10000", millis(10..=3_600_000);
        /// Close a connection after the client has sent no request, or read no response, for this long
        idle_timeout_ms: Duration = "60000", millis(10..=3_600_000);
        /// TLS certificate chain (PEM), leaf first; if set, the listener accepts only HTTPS
        tls_cert_file: Option<PathBuf> = "", path;
        /// Private key (PEM) for `http.tls_cert_file`
        tls_key_file: Option<PathBuf> = "", path;
        /// CA certificates (PEM) to verify client certificates; if set, clients must present one
        tls_client_ca_file: Option<PathBuf> = "", path;
    }

    resp: Resp {
        /// Listen address for Redis clients; port 0 picks a free port; `auto` uses `127.0.0.1:6379` if it is
        /// free; empty disables the listener
        listen: Listen = "auto", parsed(listen), takes_empty;
        /// Path of a Unix socket for Redis clients
        unix_socket: Option<PathBuf> = "", path;
        /// Octal permissions of `resp.unix_socket`, such as `660`; empty admits only the owner
        unix_socket_mode: u16 = "", parsed(socket_mode);
        /// Host and port announced to Redis Cluster and Sentinel clients, such as a published port; empty uses
        /// the listen address
        advertise: Option<String> = "", optional(host_and_port);
        /// Listen address for Redis Cluster clients, opened once there are shards; `auto` adds 10000 to the port
        /// of `resp.listen`; empty disables the listener
        cluster_listen: Listen = "auto", parsed(listen), takes_empty;
        /// Host and port of `resp.cluster_listen` as announced to clients; empty uses the host of
        /// `resp.advertise`, of the listener or of `peer.advertise`, with the listener's port
        cluster_advertise: Option<String> = "", optional(host_and_port);
        /// Report cluster mode in INFO and HELLO, which some Redis Cluster clients require
        cluster_mode: bool = "false", switch;
        /// Comma-separated master names that `SENTINEL MASTERS` lists; empty disables `SENTINEL`
        sentinel_names: Vec<String> = "mymaster", names, takes_empty;
        /// The master that `SENTINEL` names: `self` for the node that is asked, or `shared` for the leader, with
        /// the followers as replicas
        sentinel_master: &'static str = "self", word(&["self", "shared"]);
        /// The keyspace notifications on the cluster port: `all`, or `shard` for clients that subscribe at every
        /// master
        cluster_notifications: &'static str = "all", word(&["all", "shard"]);
        /// Allow `HELLO`, `CLIENT SETINFO` and `CLIENT SETNAME` without a login, for Sentinel clients that have
        /// no password
        anonymous_handshake: bool = "false", switch;
        // go-redis sends a command again after three seconds without a reply.
        /// Timeout for a Redis command while the node has no leader or quorum; keep it below the clients' read
        /// timeout
        quorum_timeout_ms: Duration = "2500", millis(10..=86_400_000);
        /// Close the connection instead of replying `UNKNOWN`; clients that resend after a lost connection may
        /// then run a write twice
        close_on_unknown_outcome: bool = "false", switch;
        /// Followers report `role:slave` to a Valkey GLIDE client that connects to all members at once; turn it
        /// off behind a load balancer
        glide_replicas: bool = "true", switch;
        /// Read consistency for Redis clients: `linearizable`, `lease` or `stale`; READONLY switches a connection
        /// to `stale`
        default_consistency: Consistency = "linearizable", one_of(&Consistencies::ALL);
        /// Maximum open connections; further clients are rejected
        max_connections: usize = "10000", count(1..=1_000_000);
        /// Close a connection after the client has been idle for this long; 0 disables the timeout
        idle_timeout_ms: Option<Duration> = "0", millis_or_off(10..=86_400_000);
        /// Close a connection after the client has not read its replies for this long
        send_timeout_ms: Duration = "60000", millis(10..=86_400_000);
        /// TLS certificate chain (PEM), leaf first; if set, the listener accepts only TLS (`rediss://`)
        tls_cert_file: Option<PathBuf> = "", path;
        /// Private key (PEM) for `resp.tls_cert_file`
        tls_key_file: Option<PathBuf> = "", path;
        /// CA certificates (PEM) to verify Redis client certificates; if set, clients must present one
        tls_client_ca_file: Option<PathBuf> = "", path;
    }

    ops: Ops {
        /// Listen address for `/healthz`, `/readyz` and `/metrics` only; empty disables the listener
        listen: Option<SocketAddr> = "127.0.0.1:9100", optional(address), takes_empty;
    }

    proxy_protocol: ProxyProtocol {
        /// Comma-separated addresses, networks and DNS names of TCP proxies that may name their clients with a
        /// PROXY protocol header
        from: net::ProxyProtocol = "", list(net::ProxyProtocol::trusting);
    }

    peer: Peer {
        /// Listen address for peer traffic; port 0 picks a free port; empty runs a standalone node
        listen: Option<SocketAddr> = "", optional(address);
        /// Host and port announced to other members; empty uses `peer.listen`
        advertise: Option<String> = "", optional(host_and_port);
        /// TLS certificate chain (PEM) for peer traffic, leaf first; must be valid for the host of
        /// `peer.advertise`
        tls_cert_file: Option<PathBuf> = "", path;
        /// Private key (PEM) for `peer.tls_cert_file`
        tls_key_file: Option<PathBuf> = "", path;
        /// CA certificates (PEM) to verify members; if all three `peer.tls_*` files are set, peer traffic
        /// requires TLS
        tls_ca_file: Option<PathBuf> = "", path;
    }

    data: Data {
        /// Directory for the WAL, snapshots and node identity
        dir: PathBuf = "./data", parsed(directory);
    }

    store: Store {
        // The other keys of this section are the rows of `model::SETTINGS`.
        /// Comma-separated eviction rules, such as `last collections, never database=0, normal database=0
        /// prefix=cache:`
        eviction_rules: EvictionRules = "", list(EvictionRules::parse);
    }

    cluster: Cluster {
        /// Comma-separated peer addresses that a new node contacts to join; if the node is a seed and no cluster
        /// exists, the seeds create one
        seeds: Vec<String> = "", names;
        /// File of shared cluster secrets, one per line; a node uses the first and accepts all; required unless
        /// `peer.listen` is loopback
        secret_file: Option<PathBuf> = "", path;
        /// TOML file with cluster settings under the keys of `store.*`; the node applies each change of it to the
        /// running cluster
        settings_file: Option<PathBuf> = "", path;
        /// `voter`, or `learner` for a non-voting read replica
        role: &'static str = "voter", word(&["voter", "learner"]);
        /// Let a removed node rejoin like a node that left: at its next start it moves its old data aside and
        /// joins as a new member
        rejoin: bool = "false", switch;
        /// Let a new node without other seeds create its cluster at once, instead of first listening for a
        /// cluster that has a member at its address
        force_new: bool = "false", switch;
        /// Time that a member must be unresponsive before a new member with the same name replaces it
        replace_after_s: Duration = "30", seconds(..);
        /// Transfer leadership to a voter with a fast disk after the leader's disk has been slow for this long; 0
        /// disables it
        hand_over_after_s: Option<Duration> = "60", seconds_or_off;
        /// Maximum feature level that this node supports, at least 10; 0 for the highest of this version
        max_level: Level = "0", max_level;
        /// Raise the feature level after all members have supported a higher one for this long; 0 leaves it to
        /// `kvorum cluster level raise`
        level_auto_raise_after_s: Option<Duration> = "0", seconds_or_off;
        /// Log entries between state hash comparisons; must be the same on all members
        state_hash_every: u64 = "4096", number(1..);
        /// Backup to restore: a file, or a URL as for `backup.url`; only the seed that creates the cluster reads
        /// it
        restore_from: Option<PathBuf> = "", path, seeds;
        /// How to restore TTLs: `deadline` keeps the original expiry times; `remaining` gives each key the TTL it
        /// had when the backup was taken
        restore_ttl: Lifetimes = "deadline", one_of(&Lifetimes::ALL), seeds;
        /// The only shard of the backup to restore; it serves nothing until `kvorum shard add` readmits it; empty
        /// merges all shards into one cluster
        restore_shard: Option<u8> = "", optional(shard), seeds;
    }

    wal: Wal {
        /// `always` syncs the WAL before acknowledging a write; `interval` syncs every `wal.interval_ms`, so a
        /// power failure can lose the writes of that interval and of up to one more second
        durability: Durability = "always",
            one_of(&[("always", Durability::Always), ("interval", Durability::Interval)]);
        // The log checks the ranges of this setting and the next, because it relies on them whenever it opens.
        /// Sync interval when `wal.durability = interval`
        interval_ms: Duration = "100", millis(..);
        /// WAL segment size; by default smaller for a small store, and larger for one of several gigabytes
        segment_bytes: u64 = "64MiB", size(..);
        /// Cache size for recent log entries; by default smaller on a small node
        cache_bytes: u64 = "16MiB", size(..);
        /// WAL retained before the older snapshot, so that a lagging member can catch up without a snapshot; at
        /// most 1/16 of the disk; by default none on a single server
        keep_bytes: u64 = "256MiB", size(..);
    }

    snapshot: Snapshot {
        /// Take a snapshot after this many WAL bytes; on a small disk, after 1/16 of the disk or the size of the
        /// store, whichever is larger; by default sooner on a small single server, and later for a large store
        /// with enough free disk space
        every_bytes: u64 = "512MiB", size(1..);
        /// Take a snapshot after this many log entries; by default sooner on a small node
        every_entries: u64 = "1000000", number(1..);
        /// Take a snapshot after this long, if anything changed
        every_s: u64 = "3600", number(1..);
        /// Buffer for the old versions of keys that change during a snapshot; writes slow down while it is full;
        /// by default smaller on a small node
        side_buffer_bytes: u64 = "256MiB", size(1..);
        /// Keep snapshots and WAL so that `kvorum undo` reaches back this long, within 1/4 of the disk; with 0 it
        /// reaches the older of two snapshots, and a flush of the last hour
        undo_window_s: Duration = "0", seconds(..);
        /// Maximum size of the snapshots and WAL of that window and of recent flushes; 0 means no further limit
        undo_max_bytes: u64 = "0", size(..);
    }

    backup: Backup {
        /// Prefix for scheduled backups: `s3://BUCKET/PREFIX` or `file:///PATH`
        url: Option<Location> = "", optional(backup_prefix);
        /// Upload a backup after this long, if anything changed
        interval_s: Duration = "3600", seconds(1..);
        /// Number of newest scheduled backups to keep
        keep: usize = "24", count(1..);
        /// Also keep the last backup of this many earlier days
        keep_days: usize = "7", count(..);
    }

    raft: Raft {
        /// Leader heartbeat interval
        heartbeat_ms: u64 = "50", number(1..);
        /// Minimum election timeout
        election_min_ms: u64 = "250", number(..);
        /// Maximum election timeout
        election_max_ms: u64 = "500", number(..);
    }

    runtime: Runtime {
        /// Threads that serve clients; 0 uses one per CPU core up to 8, fewer on a small node, and one on two
        /// cores or in a single `redis-server`
        front_threads: usize = "0", count(0..=1_024);
        /// Threads for Raft, the WAL and the store; 0 uses half the CPU cores up to 2, or the clients' thread in
        /// a single `redis-server` with one such thread and in a standalone node on up to two cores
        raft_threads: usize = "0", count(0..=1_024);
        /// Memory limit of the container, where the node cannot see it; 0 uses that of the cgroup
        memory_bytes: Option<u64> = "0", memory_limit;
    }

    history: History {
        /// Sampling interval of the node's stats history
        sample_s: Duration = "10", seconds(1..=3_600);
        /// Record requests that take at least this long in the slow log; 0 disables it
        slow_ms: Duration = "100", millis(0..=3_600_000);
    }

    scripts: Scripts {
        /// Maximum time of a Lua script; writes wait while a script runs
        max_time_ms: Duration = "2000", millis(10..=3_600_000);
        /// Maximum memory of a Lua script
        max_memory_bytes: u64 = "256MiB", size(4 << 20..=1 << 30);
    }

    watch: Watch {
        /// Memory for recent events, from which watchers resume or catch up; the keys that eviction rules protect
        /// get as much again; by default smaller on a small node
        buffer_bytes: u64 = "16MiB", size(64 << 10..=64 << 30);
        // Fewer than `http.max_connections`, so that watchers leave connections to other requests.
        /// Maximum number of watches on this node
        max_watchers: usize = "8000", count(1..=1_000_000);
    }

    lifecycle: Lifecycle {
        // No orchestrator waits for a hook for more than a day.
        /// Maximum time that `kvorum lifecycle pre-stop` waits for permission to stop
        wait_s: Duration = "30", seconds(0..=86_400);
        /// Comma-separated hosts on which `kvorum serve` acts as `kvorum maintenance` while they are listed
        maintenance: Vec<String> = "", names;
    }

    shutdown: Shutdown {
        /// Delay between reporting not ready and closing the listeners
        drain_ms: Duration = "500", millis(..);
        /// Maximum time from the shutdown signal to exit
        deadline_ms: Duration = "25000", millis(100..);
    }

    log: Log {
        /// Log level: `error`, `warn`, `info`, `debug` or `trace`, or directives such as
        /// `info,kvorum::raft=debug`
        level: String = "info", text;
        /// Log format: `text` or `json`
        format: Format = "text", parsed(str::parse);
    }

    telemetry: Telemetry {
        /// Export traces over OTLP: `on`, `off`, or `auto` to export if an `OTEL_*` variable sets an endpoint
        traces: Switch = "auto", parsed(str::parse);
        /// Export metrics over OTLP: `on`, `off` or `auto`, as for traces; `/metrics` is always served
        metrics: Switch = "auto", parsed(str::parse);
        /// Name by which dashboards and alerts show this cluster, such as its Helm release or its Compose project
        deployment: String = "", text;
        /// Name of the machine that runs this node, so that an alert finds two voters on one
        machine: String = "", text;
    }

    auth: Auth {
        /// Require authentication even before the first user exists; once a user exists, all nodes always require
        /// it
        enabled: bool = "false", switch;
        /// Allow listening on a non-loopback address without authentication
        allow_anonymous: bool = "false", switch;
        /// `open` lets anyone who reaches the node register; with `closed`, only admins add users
        registration: &'static str = "closed", word(&["open", "closed"]);
        /// Role of self-registered users: `reader` or `editor`
        registered_role: Role = "reader", one_of(&[("reader", Role::Reader), ("editor", Role::Editor)]);
        /// Name of the initial admin, created if the cluster has no users
        admin_name: String = "admin", text;
        /// Password file of the initial admin; if empty, no admin is created (see `kvorum user add`)
        admin_password_file: Option<PathBuf> = "", path;
        /// Give the existing admin each later change of `auth.admin_password_file` or `KVORUM_ADMIN_PASSWORD`
        follow_admin_password: bool = "false", switch;
        /// Directory that declares users, with the ACL rules in `NAME.acl` and the password in `NAME.password`
        users_dir: Option<PathBuf> = "", path;
        /// Maximum session lifetime
        session_s: Duration = "43200", seconds(60..=TEN_YEARS_S);
        /// Session idle timeout
        idle_s: Duration = "7200", seconds(60..=TEN_YEARS_S);
        /// Maximum lifetime of a "remember me" session
        remember_s: Duration = "2592000", seconds(60..=TEN_YEARS_S);
        /// Once users exist, reject `stale` reads after this long without leader contact, because a session may
        /// have been revoked
        max_stale_ms: Duration = "5000", millis(..);
    }

    kubernetes: Kubernetes {
        /// Remove a node from the cluster when its StatefulSet scales down; requires access to the API server
        leave: bool = "false", switch;
        /// Pod label that is set to `true` on the leader and `false` on other nodes; empty disables labeling
        leader_label: Option<String> = "", optional_text;
        /// Service account directory with `token`, `ca.crt` and `namespace`
        account_dir: String = "/var/run/secrets/kubernetes.io/serviceaccount", text;
    }
}

impl Peer {
    /// The host of `advertise`; empty if that is not set.
    pub(super) fn advertised_host(&self) -> &str {
        self.advertise.as_deref().and_then(|address| address.rsplit_once(':')).map_or("", |(host, _)| host)
    }
}
