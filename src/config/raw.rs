//! The configuration as it is written: the only place where serde knows it.

use serde::Deserialize;

use super::size::Size;
use super::store::Store;
use super::strict::{list, switch, whole};

/// All sections. Defaults stand in `keys.rs`, so every field is there when this is read.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Raw {
    pub(super) http: Http,
    pub(super) resp: Resp,
    pub(super) ops: Ops,
    pub(super) proxy_protocol: ProxyProtocol,
    pub(super) peer: Peer,
    pub(super) data: Data,
    pub(super) store: Store,
    pub(super) cluster: Cluster,
    pub(super) wal: Wal,
    pub(super) snapshot: Snapshot,
    pub(super) backup: Backup,
    pub(super) raft: Raft,
    pub(super) history: History,
    pub(super) scripts: Scripts,
    pub(super) watch: Watch,
    pub(super) runtime: Runtime,
    pub(super) lifecycle: Lifecycle,
    pub(super) shutdown: Shutdown,
    pub(super) log: Log,
    pub(super) telemetry: Telemetry,
    pub(super) auth: Auth,
    pub(super) kubernetes: Kubernetes,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Http {
    pub(super) listen: String,
    #[serde(deserialize_with = "list")]
    pub(super) allowed_hosts: String,
    #[serde(deserialize_with = "list")]
    pub(super) allowed_origins: String,
    #[serde(deserialize_with = "list")]
    pub(super) trusted_proxies: String,
    pub(super) base_path: String,
    pub(super) default_consistency: String,
    #[serde(deserialize_with = "whole")]
    pub(super) request_timeout_ms: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) max_connections: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) header_timeout_ms: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) body_timeout_ms: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) idle_timeout_ms: u64,
    pub(super) tls_cert_file: String,
    pub(super) tls_key_file: String,
    pub(super) tls_client_ca_file: String,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Resp {
    pub(super) listen: String,
    pub(super) advertise: String,
    pub(super) unix_socket: String,
    pub(super) unix_socket_mode: String,
    pub(super) cluster_listen: String,
    pub(super) cluster_advertise: String,
    #[serde(deserialize_with = "switch")]
    pub(super) cluster_mode: bool,
    #[serde(deserialize_with = "list")]
    pub(super) sentinel_names: String,
    pub(super) sentinel_master: String,
    pub(super) cluster_notifications: String,
    #[serde(deserialize_with = "switch")]
    pub(super) anonymous_handshake: bool,
    #[serde(deserialize_with = "whole")]
    pub(super) quorum_timeout_ms: u64,
    #[serde(deserialize_with = "switch")]
    pub(super) close_on_unknown_outcome: bool,
    #[serde(deserialize_with = "switch")]
    pub(super) glide_replicas: bool,
    pub(super) default_consistency: String,
    #[serde(deserialize_with = "whole")]
    pub(super) max_connections: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) idle_timeout_ms: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) send_timeout_ms: u64,
    pub(super) tls_cert_file: String,
    pub(super) tls_key_file: String,
    pub(super) tls_client_ca_file: String,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Ops {
    pub(super) listen: String,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ProxyProtocol {
    #[serde(deserialize_with = "list")]
    pub(super) from: String,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Peer {
    pub(super) listen: String,
    pub(super) advertise: String,
    pub(super) tls_cert_file: String,
    pub(super) tls_key_file: String,
    pub(super) tls_ca_file: String,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Data {
    pub(super) dir: String,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Cluster {
    #[serde(deserialize_with = "list")]
    pub(super) seeds: String,
    pub(super) secret_file: String,
    pub(super) settings_file: String,
    pub(super) role: String,
    #[serde(deserialize_with = "switch")]
    pub(super) rejoin: bool,
    #[serde(deserialize_with = "switch")]
    pub(super) force_new: bool,
    #[serde(deserialize_with = "whole")]
    pub(super) replace_after_s: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) hand_over_after_s: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) max_level: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) level_auto_raise_after_s: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) state_hash_every: u64,
    pub(super) restore_from: String,
    pub(super) restore_ttl: String,
    pub(super) restore_shard: String,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Wal {
    pub(super) durability: String,
    #[serde(deserialize_with = "whole")]
    pub(super) interval_ms: u64,
    pub(super) segment_bytes: Size,
    pub(super) cache_bytes: Size,
    pub(super) keep_bytes: Size,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Snapshot {
    pub(super) every_bytes: Size,
    #[serde(deserialize_with = "whole")]
    pub(super) every_entries: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) every_s: u64,
    pub(super) side_buffer_bytes: Size,
    #[serde(deserialize_with = "whole")]
    pub(super) undo_window_s: u64,
    pub(super) undo_max_bytes: Size,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Backup {
    pub(super) url: String,
    #[serde(deserialize_with = "whole")]
    pub(super) interval_s: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) keep: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) keep_days: u64,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Raft {
    #[serde(deserialize_with = "whole")]
    pub(super) heartbeat_ms: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) election_min_ms: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) election_max_ms: u64,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Runtime {
    #[serde(deserialize_with = "whole")]
    pub(super) front_threads: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) raft_threads: u64,
    pub(super) memory_bytes: Size,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct History {
    #[serde(deserialize_with = "whole")]
    pub(super) sample_s: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) slow_ms: u64,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Scripts {
    #[serde(deserialize_with = "whole")]
    pub(super) max_time_ms: u64,
    pub(super) max_memory_bytes: Size,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Watch {
    pub(super) buffer_bytes: Size,
    #[serde(deserialize_with = "whole")]
    pub(super) max_watchers: u64,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Lifecycle {
    #[serde(deserialize_with = "whole")]
    pub(super) wait_s: u64,
    #[serde(deserialize_with = "list")]
    pub(super) maintenance: String,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Shutdown {
    #[serde(deserialize_with = "whole")]
    pub(super) drain_ms: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) deadline_ms: u64,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Log {
    pub(super) level: String,
    pub(super) format: String,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Telemetry {
    pub(super) traces: String,
    pub(super) metrics: String,
    pub(super) deployment: String,
    pub(super) machine: String,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Auth {
    #[serde(deserialize_with = "switch")]
    pub(super) enabled: bool,
    #[serde(deserialize_with = "switch")]
    pub(super) allow_anonymous: bool,
    pub(super) registration: String,
    pub(super) registered_role: String,
    pub(super) admin_name: String,
    pub(super) admin_password_file: String,
    #[serde(deserialize_with = "switch")]
    pub(super) follow_admin_password: bool,
    pub(super) users_dir: String,
    #[serde(deserialize_with = "whole")]
    pub(super) session_s: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) idle_s: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) remember_s: u64,
    #[serde(deserialize_with = "whole")]
    pub(super) max_stale_ms: u64,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Kubernetes {
    #[serde(deserialize_with = "switch")]
    pub(super) leave: bool,
    pub(super) leader_label: String,
    pub(super) account_dir: String,
}
