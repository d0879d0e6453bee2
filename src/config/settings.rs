//! The configuration as the layers take it.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use super::error::{Invalid, invalid};
use super::listeners::{address_of, http_of, path_of, resp_of};
use super::raw::Raw;
use super::threads::{self, Threads};
use crate::bucket::{Location, Retention};
use crate::model::{Level, Policy, RegistryChange, Settings, UserName};
use crate::net::ProxyProtocol;
use crate::service::{self, BackupSchedule};
use crate::sizing::MIN_CONTAINER_BYTES;
use crate::telemetry::Deployment;
use crate::telemetry::otlp::Switch;
use crate::{history, http, kubernetes, raft, resp, shutdown, telemetry, wal};

/// Longest wait for the permission to stop. No orchestrator waits for a hook that long.
const MAX_LIFECYCLE_WAIT: Duration = Duration::from_secs(86_400);

/// How long a request may take, in milliseconds.
const REQUEST_TIMEOUT_MS: RangeInclusive<u128> = 10..=3_600_000;

/// How long a command may wait for a leader, in milliseconds.
const QUORUM_TIMEOUT_MS: RangeInclusive<u128> = 10..=86_400_000;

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
    /// The file that the replicated settings follow, if any.
    pub(crate) settings_file: Option<PathBuf>,
    /// Communication with other members.
    pub peer: raft::PeerConfig,
    /// The highest level that the node is to understand.
    pub max_level: Level,
    /// After how many entries the hash of the state is compared among members.
    pub state_hash_every: u64,
    /// The backup that a new cluster begins with, if any.
    pub restore_from: Option<raft::Restore>,
    /// The only shard of that backup to restore, if any.
    pub restore_shard: Option<u8>,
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
    /// The name of the admin that a cluster without users begins with.
    pub(crate) admin_name: String,
    /// The file with that admin's password, if any.
    pub(crate) admin_password_file: Option<PathBuf>,
    /// Whether a change of that file changes the password.
    pub(crate) follows_admin_password: bool,
    /// The directory of declared users, if any.
    pub(crate) users_dir: Option<PathBuf>,
    /// Whether a listener may be reachable from other machines without accounts.
    pub allow_anonymous: bool,
    /// The node's duties for Kubernetes.
    pub kubernetes: kubernetes::Config,
}

impl Config {
    /// Converts and checks the raw settings. `variables` are those of the environment.
    pub(super) fn from_raw(raw: &Raw, variables: &[(OsString, OsString)]) -> Result<Config, Invalid> {
        let config = Config {
            http: http_of(&raw.http, &raw.ops, &raw.peer.advertise)?,
            resp: resp_of(raw)?,
            origins: http::Origins::parse(&raw.http.allowed_origins)
                .map_err(|reason| invalid("http.allowed_origins", reason))?,
            proxies: ProxyProtocol::trusting(&raw.proxy_protocol.from)
                .map_err(|reason| invalid("proxy_protocol.from", reason))?,
            service: service_of(raw)?,
            data_dir: data_dir_of(raw)?,
            seed: raw.store.settings,
            policy: raw.store.policy,
            registry: raw.store.registry.clone(),
            settings_file: path_of(&raw.cluster.settings_file),
            peer: peer_of(&raw.peer, &raw.cluster)?,
            max_level: max_level_of(raw.cluster.max_level)?,
            state_hash_every: raw.cluster.state_hash_every,
            restore_shard: restore_shard_of(&raw.cluster.restore_shard)?,
            restore_from: restore_from_of(&raw.cluster, &raw.backup.url)?,
            wal: wal_of(&raw.wal)?,
            wal_keep_bytes: raw.wal.keep_bytes.0,
            snapshot: snapshot_of(&raw.snapshot),
            undo_window: undo_window_of(&raw.snapshot),
            backup: schedule_of(&raw.backup)?,
            raft: raft::Config {
                heartbeat_ms: raw.raft.heartbeat_ms,
                election_min_ms: raw.raft.election_min_ms,
                election_max_ms: raw.raft.election_max_ms,
            },
            history: history::Config {
                sample: Duration::from_secs(raw.history.sample_s),
                slow: Duration::from_millis(raw.history.slow_ms),
            },
            scripts: service::ScriptConfig {
                max_time: Duration::from_millis(raw.scripts.max_time_ms),
                max_memory_bytes: usize::try_from(raw.scripts.max_memory_bytes.0).unwrap_or(usize::MAX),
            },
            threads: threads_of(&raw.runtime)?,
            memory_bytes: memory_of(raw.runtime.memory_bytes.0)?,
            lifecycle_wait: Duration::from_secs(raw.lifecycle.wait_s),
            is_under_maintenance: is_among(&raw.lifecycle.maintenance, &raw.peer.advertise),
            shutdown: shutdown::Config {
                drain: Duration::from_millis(raw.shutdown.drain_ms),
                deadline: Duration::from_millis(raw.shutdown.deadline_ms),
            },
            telemetry: telemetry::Config {
                level: raw.log.level.clone(),
                format: telemetry::Format::from_str(&raw.log.format).map_err(|e| invalid("log.format", e))?,
            },
            export: export_of(&raw.telemetry, variables)?,
            deployment: Deployment {
                name: raw.telemetry.deployment.clone(),
                machine: raw.telemetry.machine.clone(),
            },
            admin_name: raw.auth.admin_name.clone(),
            admin_password_file: admin_password_file_of(&raw.auth)?,
            follows_admin_password: raw.auth.follow_admin_password,
            users_dir: path_of(&raw.auth.users_dir),
            allow_anonymous: raw.auth.allow_anonymous,
            kubernetes: kubernetes_of(&raw.kubernetes),
        };
        config.validate()?;
        Ok(config)
    }

    fn validate(&self) -> Result<(), Invalid> {
        self.http.validate()?;
        self.resp.validate()?;
        if !REQUEST_TIMEOUT_MS.contains(&self.service.request_timeout.as_millis()) {
            let (least, most) = (REQUEST_TIMEOUT_MS.start(), REQUEST_TIMEOUT_MS.end());
            return Err(invalid("http.request_timeout_ms", format!("must be between {least} and {most}")));
        }
        if !QUORUM_TIMEOUT_MS.contains(&self.service.quorum_timeout.as_millis()) {
            let (least, most) = (QUORUM_TIMEOUT_MS.start(), QUORUM_TIMEOUT_MS.end());
            return Err(format!("resp.quorum_timeout_ms must be from {least} to {most}").into());
        }
        self.service.accounts.validate()?;
        self.wal.validate().map_err(|error| error.to_string())?;
        self.snapshot.validate()?;
        self.raft.validate()?;
        self.history.validate()?;
        self.scripts.validate()?;
        self.service.watch.validate()?;
        self.shutdown.validate()?;
        if self.lifecycle_wait > MAX_LIFECYCLE_WAIT {
            let most = MAX_LIFECYCLE_WAIT.as_secs();
            return Err(invalid("lifecycle.wait_s", format!("must be between 0 and {most} seconds")));
        }
        if self.state_hash_every == 0 {
            return Err(invalid("cluster.state_hash_every", "must be at least 1"));
        }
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
        if self.allow_anonymous || self.service.accounts.required {
            return Ok(());
        }
        let reason = format!(
            "{address} is reachable from other machines and authentication is disabled; listen on 127.0.0.1, set \
             auth.enabled = true, or set auth.allow_anonymous = true to allow anonymous access"
        );
        Err(invalid(key, reason))
    }
}

/// Whether a list of hosts names the host of an address, in full or by the part before the first dot.
fn is_among(hosts: &str, address: &str) -> bool {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    let first = host.split('.').next().unwrap_or_default();
    let mut hosts = hosts.split(',').map(str::trim).filter(|name| !name.is_empty());
    hosts.any(|name| name == host || name == first)
}

fn service_of(raw: &Raw) -> Result<service::Config, Invalid> {
    Ok(service::Config {
        request_timeout: Duration::from_millis(raw.http.request_timeout_ms),
        quorum_timeout: Duration::from_millis(raw.resp.quorum_timeout_ms),
        drain: Duration::from_millis(raw.shutdown.drain_ms),
        accounts: accounts_of(&raw.auth)?,
        watch: service::WatchConfig {
            buffer_bytes: raw.watch.buffer_bytes.0,
            max_watchers: usize::try_from(raw.watch.max_watchers).unwrap_or(usize::MAX),
        },
    })
}

fn snapshot_of(raw: &super::raw::Snapshot) -> raft::SnapshotConfig {
    raft::SnapshotConfig {
        every_bytes: raw.every_bytes.0,
        every_entries: raw.every_entries,
        every_s: raw.every_s,
        side_buffer_bytes: raw.side_buffer_bytes.0,
    }
}

fn undo_window_of(raw: &super::raw::Snapshot) -> raft::UndoWindow {
    raft::UndoWindow { span: Duration::from_secs(raw.undo_window_s), max_bytes: raw.undo_max_bytes.0 }
}

fn threads_of(raw: &super::raw::Runtime) -> Result<Threads, Invalid> {
    Ok(Threads {
        front: threads::parse(raw.front_threads)
            .map_err(|reason| invalid("runtime.front_threads", reason))?,
        raft: threads::parse(raw.raft_threads).map_err(|reason| invalid("runtime.raft_threads", reason))?,
    })
}

fn kubernetes_of(raw: &super::raw::Kubernetes) -> kubernetes::Config {
    kubernetes::Config {
        leave: raw.leave,
        leader_label: Some(raw.leader_label.clone()).filter(|label| !label.is_empty()),
        account_dir: PathBuf::from(&raw.account_dir),
    }
}

fn accounts_of(raw: &super::raw::Auth) -> Result<service::AccountsConfig, Invalid> {
    let open_registration = match raw.registration.as_str() {
        "open" => true,
        "closed" => false,
        _ => return Err(invalid("auth.registration", "expected open or closed")),
    };
    Ok(service::AccountsConfig {
        required: raw.enabled,
        open_registration,
        registered_role: raw
            .registered_role
            .parse()
            .map_err(|_| invalid("auth.registered_role", "expected reader or editor"))?,
        session: Duration::from_secs(raw.session_s),
        idle: Duration::from_secs(raw.idle_s),
        remember: Duration::from_secs(raw.remember_s),
        max_stale: Duration::from_millis(raw.max_stale_ms),
    })
}

fn admin_password_file_of(raw: &super::raw::Auth) -> Result<Option<PathBuf>, Invalid> {
    let Some(file) = path_of(&raw.admin_password_file) else { return Ok(None) };
    UserName::new(&raw.admin_name).map_err(|error| invalid("auth.admin_name", error.to_string()))?;
    Ok(Some(file))
}

fn export_of(
    raw: &super::raw::Telemetry,
    variables: &[(OsString, OsString)],
) -> Result<telemetry::otlp::Settings, Invalid> {
    let switch = |key, text: &str| Switch::from_str(text).map_err(|reason| invalid(key, reason));
    let traces = switch("telemetry.traces", &raw.traces)?;
    let metrics = switch("telemetry.metrics", &raw.metrics)?;
    Ok(telemetry::otlp::Settings::read(variables, traces, metrics)?)
}

fn data_dir_of(raw: &Raw) -> Result<PathBuf, Invalid> {
    if raw.data.dir.is_empty() {
        return Err(invalid("data.dir", "expected a directory"));
    }
    Ok(PathBuf::from(&raw.data.dir))
}

fn peer_of(peer: &super::raw::Peer, cluster: &super::raw::Cluster) -> Result<raft::PeerConfig, Invalid> {
    let listen = if peer.listen.is_empty() { None } else { Some(address_of("peer.listen", &peer.listen)?) };
    let seeds = cluster.seeds.split(',').map(str::trim).filter(|seed| !seed.is_empty()).map(str::to_owned);
    let learner = match cluster.role.as_str() {
        "voter" => false,
        "learner" => true,
        _ => return Err(invalid("cluster.role", "expected voter or learner")),
    };
    let secret_file = Some(PathBuf::from(&cluster.secret_file)).filter(|file| !file.as_os_str().is_empty());
    let config = raft::PeerConfig {
        listen,
        advertise: Some(peer.advertise.clone()).filter(|advertise| !advertise.is_empty()),
        seeds: seeds.collect(),
        secret_file,
        tls: tls_of(peer)?,
        learner,
        rejoin: cluster.rejoin,
        force_new: cluster.force_new,
        replace_after: Duration::from_secs(cluster.replace_after_s),
        hand_over_after: Some(cluster.hand_over_after_s)
            .filter(|seconds| *seconds > 0)
            .map(Duration::from_secs),
        level_auto_raise_after: Some(cluster.level_auto_raise_after_s)
            .filter(|seconds| *seconds > 0)
            .map(Duration::from_secs),
    };
    config.validate().map_err(|(key, reason)| invalid(key, reason))?;
    Ok(config)
}

fn tls_of(peer: &super::raw::Peer) -> Result<Option<raft::TlsFiles>, Invalid> {
    let [cert, key, ca] = [&peer.tls_cert_file, &peer.tls_key_file, &peer.tls_ca_file].map(PathBuf::from);
    let are_set = [&cert, &key, &ca].map(|file| !file.as_os_str().is_empty());
    match are_set {
        [true, true, true] => Ok(Some(raft::TlsFiles { cert, key, ca })),
        [false, false, false] => Ok(None),
        _ => Err(invalid(
            "peer.tls_cert_file",
            "peer.tls_cert_file, peer.tls_key_file and peer.tls_ca_file must be set together",
        )),
    }
}

fn max_level_of(level: u64) -> Result<Level, Invalid> {
    let known = u16::try_from(level).ok().map(Level).filter(|level| *level <= Level::LATEST);
    match known {
        Some(Level(0)) => Ok(Level::LATEST),
        Some(level) if level < Level::FLOOR => Err(invalid(
            "cluster.max_level",
            format!(
                "this version needs feature level {} or higher: remove the setting on all members",
                Level::FLOOR
            ),
        )),
        Some(level) => Ok(level),
        None => Err(invalid(
            "cluster.max_level",
            format!("this version supports feature levels up to {}", Level::LATEST),
        )),
    }
}

fn restore_from_of(raw: &super::raw::Cluster, backup_url: &str) -> Result<Option<raft::Restore>, Invalid> {
    let lifetimes = raft::Lifetimes::named(&raw.restore_ttl)
        .ok_or_else(|| invalid("cluster.restore_ttl", "expected deadline or remaining"))?;
    let file = PathBuf::from(&raw.restore_from);
    let source = Location::of_path(&file).map_err(|reason| invalid("cluster.restore_from", reason))?;
    let is_own = Location::parse(backup_url).is_ok_and(|own| source == Some(own));
    let motive = if is_own { raft::Motive::OwnBackups } else { raft::Motive::Request };
    Ok((!file.as_os_str().is_empty()).then_some(raft::Restore { file, lifetimes, motive }))
}

fn restore_shard_of(text: &str) -> Result<Option<u8>, Invalid> {
    let shard = (!text.is_empty()).then(|| text.parse()).transpose();
    shard.map_err(|_| invalid("cluster.restore_shard", "expected a number from 0 to 255"))
}

fn wal_of(raw: &super::raw::Wal) -> Result<wal::Config, Invalid> {
    let durability = match raw.durability.as_str() {
        "always" => wal::Durability::Always,
        "interval" => wal::Durability::Interval,
        _ => return Err(invalid("wal.durability", "expected always or interval")),
    };
    Ok(wal::Config {
        segment_bytes: raw.segment_bytes.0,
        durability,
        interval: Duration::from_millis(raw.interval_ms),
        cache_bytes: usize::try_from(raw.cache_bytes.0).unwrap_or(usize::MAX),
    })
}

/// A number without a unit is often meant as mebibytes, and would make the node reject every write.
fn memory_of(bytes: u64) -> Result<Option<u64>, Invalid> {
    match bytes {
        0 => Ok(None),
        MIN_CONTAINER_BYTES.. => Ok(Some(bytes)),
        _ => Err(invalid(
            "runtime.memory_bytes",
            format!("expected 0, or at least {}MiB", MIN_CONTAINER_BYTES >> 20),
        )),
    }
}

fn schedule_of(raw: &super::raw::Backup) -> Result<Option<BackupSchedule>, Invalid> {
    for (key, value) in [("backup.interval_s", raw.interval_s), ("backup.keep", raw.keep)] {
        if value == 0 {
            return Err(invalid(key, "expected at least 1"));
        }
    }
    if raw.url.is_empty() {
        return Ok(None);
    }
    let location = Location::parse(&raw.url).map_err(|reason| invalid("backup.url", reason))?;
    if location.is_file() {
        return Err(invalid("backup.url", "expected a prefix, not the name of a file"));
    }
    let retention = Retention { recent: raw.keep as usize, days: raw.keep_days as usize };
    Ok(Some(BackupSchedule { location, interval: Duration::from_secs(raw.interval_s), retention }))
}
