//! The configuration as the layers take it.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Duration;

use super::error::{Invalid, invalid};
use super::listeners::{http_of, resp_of};
use super::read::Given;
use super::store::Store;
use super::table::{Auth, Cluster, Peer, Sections};
use super::threads::Threads;
use crate::api::{http, resp};
use crate::model::{Policy, RegistryChange, Settings, UserName};
use crate::platform::net::ProxyProtocol;
use crate::platform::telemetry::Deployment;
use crate::platform::{shutdown, telemetry};
use crate::raft;
use crate::server::kubernetes;
use crate::service::{self, BackupSchedule};
use crate::storage::bucket::{Location, Retention};
use crate::storage::{history, wal};

/// All settings.
#[derive(Clone, Debug)]
pub struct Config {
    /// The HTTP listener.
    pub http: http::Config,
    /// The listener for Redis clients.
    pub resp: resp::Config,
    /// The origins of other sites whose pages may call the HTTP API.
    pub(crate) origins: http::Origins,
    /// The proxies that may name their clients with the PROXY protocol.
    pub(crate) proxies: ProxyProtocol,
    /// How requests are served.
    pub service: service::Config,
    /// Directory of log, snapshots and identity.
    pub data_dir: PathBuf,
    /// The replicated settings that a new cluster begins with.
    pub seed: Settings,
    /// The eviction policy of a new cluster.
    pub(crate) policy: Policy,
    /// The further settings and the eviction rules of a new cluster.
    pub(crate) registry: Vec<RegistryChange>,
    /// The section `cluster`.
    pub(crate) cluster: Cluster,
    /// Communication with other members.
    pub peer: raft::PeerConfig,
    /// The backup that a new cluster begins with, if any.
    pub restore_from: Option<raft::Restore>,
    /// The log on disk.
    pub wal: wal::Config,
    /// Bytes of log kept behind the older snapshot.
    pub wal_keep_bytes: u64,
    /// When snapshots are taken.
    pub snapshot: raft::SnapshotConfig,
    /// How far back earlier states can be rebuilt.
    pub(crate) undo_window: raft::UndoWindow,
    /// The scheduled backups, if any.
    pub(crate) backup: Option<BackupSchedule>,
    /// Agreement on the log.
    pub raft: raft::Config,
    /// How the node's own history is kept.
    pub history: history::Config,
    /// The limits of Lua scripts.
    pub scripts: service::ScriptConfig,
    /// How many threads the process has.
    pub threads: Threads,
    /// The memory limit of the container, for a process that cannot see it.
    pub(crate) memory_bytes: Option<u64>,
    /// How long to wait for the permission to stop.
    pub lifecycle_wait: Duration,
    /// Whether the node is under maintenance: somebody works on its data, and no node runs.
    pub is_under_maintenance: bool,
    /// How the process ends.
    pub shutdown: shutdown::Config,
    /// Level and format of the process's own log.
    pub telemetry: telemetry::Config,
    /// The export of traces and metrics.
    pub export: telemetry::otlp::Settings,
    /// Where the node runs, for dashboards and alerts.
    pub(crate) deployment: Deployment,
    /// The section `auth`.
    pub(crate) auth: Auth,
    /// The node's duties for Kubernetes.
    pub kubernetes: kubernetes::Config,
}

impl Config {
    /// Reads and checks the settings. `variables` are those of the environment.
    pub(super) fn read(given: &Given, variables: &[(OsString, OsString)]) -> Result<Config, Invalid> {
        let all = Sections::read(given)?;
        let store = Store::read(given, all.store.eviction_rules.clone())?;
        let config = Config {
            http: http_of(&all)?,
            resp: resp_of(&all)?,
            service: service_of(&all),
            peer: peer_of(&all)?,
            restore_from: restore_of(&all)?,
            wal: wal_of(&all),
            snapshot: snapshot_of(&all),
            backup: schedule_of(&all),
            is_under_maintenance: is_among(&all.lifecycle.maintenance, all.peer.advertised_host()),
            origins: all.http.allowed_origins,
            proxies: all.proxy_protocol.from,
            data_dir: all.data.dir,
            seed: store.settings,
            policy: store.policy,
            registry: store.registry,
            cluster: all.cluster,
            wal_keep_bytes: all.wal.keep_bytes,
            undo_window: raft::UndoWindow {
                span: all.snapshot.undo_window_s,
                max_bytes: all.snapshot.undo_max_bytes,
            },
            raft: raft::Config {
                heartbeat_ms: all.raft.heartbeat_ms,
                election_min_ms: all.raft.election_min_ms,
                election_max_ms: all.raft.election_max_ms,
            },
            history: history::Config { sample: all.history.sample_s, slow: all.history.slow_ms },
            scripts: service::ScriptConfig {
                max_time: all.scripts.max_time_ms,
                max_memory_bytes: all.scripts.max_memory_bytes as usize,
            },
            threads: Threads {
                front: NonZeroUsize::new(all.runtime.front_threads),
                raft: NonZeroUsize::new(all.runtime.raft_threads),
            },
            memory_bytes: all.runtime.memory_bytes,
            lifecycle_wait: all.lifecycle.wait_s,
            shutdown: shutdown::Config { drain: all.shutdown.drain_ms, deadline: all.shutdown.deadline_ms },
            telemetry: telemetry::Config { level: all.log.level, format: all.log.format },
            export: telemetry::otlp::Settings::read(variables, all.telemetry.traces, all.telemetry.metrics)?,
            deployment: Deployment { name: all.telemetry.deployment, machine: all.telemetry.machine },
            auth: all.auth,
            kubernetes: kubernetes::Config {
                leave: all.kubernetes.leave,
                leader_label: all.kubernetes.leader_label,
                account_dir: all.kubernetes.account_dir.into(),
            },
        };
        config.validate()?;
        Ok(config)
    }

    /// The checks that concern several settings, or that only their layer can make.
    fn validate(&self) -> Result<(), Invalid> {
        self.peer.validate().map_err(|(key, reason)| invalid(key, reason))?;
        if self.auth.admin_password_file.is_some() {
            UserName::new(&self.auth.admin_name)
                .map_err(|error| invalid("auth.admin_name", error.to_string()))?;
        }
        self.resp.validate()?;
        self.wal.validate().map_err(|error| error.to_string())?;
        self.raft.validate()?;
        self.shutdown.validate()?;
        self.telemetry.validate().map_err(|reason| invalid("log.level", reason))?;
        self.check_reach("http.listen", Some(self.http.listen))?;
        self.check_reach("resp.listen", self.resp.listen)?;
        self.check_reach("resp.cluster_listen", self.resp.cluster_listen)
    }

    /// Without accounts no other machine may reach a listener, unless that is allowed.
    fn check_reach(&self, key: &'static str, address: Option<SocketAddr>) -> Result<(), Invalid> {
        // `::ffff:127.0.0.1` is 127.0.0.1.
        let Some(address) = address.filter(|address| !address.ip().to_canonical().is_loopback()) else {
            return Ok(());
        };
        if self.auth.allow_anonymous || self.service.accounts.required {
            return Ok(());
        }
        let reason = format!(
            "{address} is reachable from other machines and authentication is disabled; listen on 127.0.0.1, set \
             auth.enabled = true, or set auth.allow_anonymous = true to allow anonymous access"
        );
        Err(invalid(key, reason))
    }
}

/// Whether a list names a host, in full or by the part before the first dot.
fn is_among(names: &[String], host: &str) -> bool {
    let first = host.split('.').next().unwrap_or_default();
    names.iter().any(|name| name == host || name == first)
}

fn service_of(Sections { http, resp, shutdown, auth, watch, .. }: &Sections) -> service::Config {
    service::Config {
        request_timeout: http.request_timeout_ms,
        quorum_timeout: resp.quorum_timeout_ms,
        drain: shutdown.drain_ms,
        accounts: service::AccountsConfig {
            required: auth.enabled,
            open_registration: auth.registration == "open",
            registered_role: auth.registered_role,
            session: auth.session_s,
            idle: auth.idle_s,
            remember: auth.remember_s,
            max_stale: auth.max_stale_ms,
        },
        watch: service::WatchConfig { buffer_bytes: watch.buffer_bytes, max_watchers: watch.max_watchers },
    }
}

fn peer_of(Sections { peer, cluster, .. }: &Sections) -> Result<raft::PeerConfig, Invalid> {
    Ok(raft::PeerConfig {
        listen: peer.listen,
        advertise: peer.advertise.clone(),
        seeds: cluster.seeds.clone(),
        secret_file: cluster.secret_file.clone(),
        tls: tls_of(peer)?,
        learner: cluster.role == "learner",
        rejoin: cluster.rejoin,
        force_new: cluster.force_new,
        replace_after: cluster.replace_after_s,
        hand_over_after: cluster.hand_over_after_s,
        level_auto_raise_after: cluster.level_auto_raise_after_s,
    })
}

fn tls_of(peer: &Peer) -> Result<Option<raft::TlsFiles>, Invalid> {
    match [&peer.tls_cert_file, &peer.tls_key_file, &peer.tls_ca_file].map(Option::clone) {
        [Some(cert), Some(key), Some(ca)] => Ok(Some(raft::TlsFiles { cert, key, ca })),
        [None, None, None] => Ok(None),
        _ => Err(invalid(
            "peer.tls_cert_file",
            "peer.tls_cert_file, peer.tls_key_file and peer.tls_ca_file must be set together",
        )),
    }
}

fn restore_of(Sections { cluster, backup, .. }: &Sections) -> Result<Option<raft::Restore>, Invalid> {
    let Some(file) = cluster.restore_from.clone() else { return Ok(None) };
    let source = Location::of_path(&file).map_err(|reason| invalid("cluster.restore_from", reason))?;
    let is_own = source.is_some() && source == backup.url;
    let motive = if is_own { raft::Motive::OwnBackups } else { raft::Motive::Request };
    Ok(Some(raft::Restore { file, lifetimes: cluster.restore_ttl, motive }))
}

fn wal_of(Sections { wal, .. }: &Sections) -> wal::Config {
    wal::Config {
        segment_bytes: wal.segment_bytes,
        durability: wal.durability,
        interval: wal.interval_ms,
        cache_bytes: usize::try_from(wal.cache_bytes).unwrap_or(usize::MAX),
    }
}

fn snapshot_of(Sections { snapshot, .. }: &Sections) -> raft::SnapshotConfig {
    raft::SnapshotConfig {
        every_bytes: snapshot.every_bytes,
        every_entries: snapshot.every_entries,
        every_s: snapshot.every_s,
        side_buffer_bytes: snapshot.side_buffer_bytes,
    }
}

fn schedule_of(Sections { backup, .. }: &Sections) -> Option<BackupSchedule> {
    let retention = Retention { recent: backup.keep, days: backup.keep_days };
    Some(BackupSchedule { location: backup.url.clone()?, interval: backup.interval_s, retention })
}
