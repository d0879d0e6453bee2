//! The configuration as the layers take it.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use super::raw::Raw;
use super::threads::{self, Threads};
use crate::bucket::Location;
use crate::model::{Level, Settings, UserName};
use crate::net::TlsFiles;
use crate::service::{self, Consistencies};
use crate::telemetry::otlp::Switch;
use crate::{history, http, kubernetes, raft, resp, shutdown, telemetry, ui, wal};

/// Longest wait for the permission to stop. No orchestrator waits for a hook that long.
const MAX_LIFECYCLE_WAIT: Duration = Duration::from_secs(86_400);

/// How long a request may take, in milliseconds.
const REQUEST_TIMEOUT_MS: RangeInclusive<u128> = 10..=3_600_000;

/// All settings.
#[derive(Clone, Debug)]
pub struct Config {
    /// The HTTP listener.
    pub http: http::Config,
    /// The listener for Redis clients.
    pub resp: resp::Config,
    /// How requests are served.
    pub service: service::Config,
    /// Directory of log, snapshots and identity.
    pub data_dir: PathBuf,
    /// The replicated settings that a new cluster begins with.
    pub seed: Settings,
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
    /// Agreement on the log.
    pub raft: raft::Config,
    /// How the node's own history is kept.
    pub history: history::Config,
    /// The limits of Lua scripts.
    pub scripts: service::ScriptConfig,
    /// The limits of watches.
    pub watch: service::WatchConfig,
    /// How many threads the process has.
    pub threads: Threads,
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
    /// The admin that a cluster without users begins with.
    pub first_admin: Option<FirstAdmin>,
    /// Whether a listener may be reachable from other machines without accounts.
    pub allow_anonymous: bool,
    /// The node's duties for Kubernetes.
    pub kubernetes: kubernetes::Config,
}

/// The admin that a cluster without users begins with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FirstAdmin {
    /// The name.
    pub name: String,
    /// The file with the password.
    pub password_file: PathBuf,
}

/// An invalid setting: the reason, and the key if a single one is to blame.
#[derive(Debug)]
pub(super) struct Invalid {
    pub(super) key: Option<&'static str>,
    pub(super) reason: String,
}

impl From<String> for Invalid {
    fn from(reason: String) -> Invalid {
        Invalid { key: None, reason }
    }
}

pub(super) fn invalid(key: &'static str, reason: impl Into<String>) -> Invalid {
    Invalid { key: Some(key), reason: reason.into() }
}

impl Config {
    /// Converts and checks the raw settings. `variables` are those of the environment.
    pub(super) fn from_raw(raw: Raw, variables: &[(OsString, OsString)]) -> Result<Config, Invalid> {
        let config = Config {
            http: http_of(&raw.http, &raw.ops, &raw.peer.advertise)?,
            resp: resp_of(&raw.resp)?,
            service: service::Config {
                request_timeout: Duration::from_millis(raw.http.request_timeout_ms),
                drain: Duration::from_millis(raw.shutdown.drain_ms),
                accounts: accounts_of(&raw.auth)?,
            },
            data_dir: data_dir_of(&raw)?,
            seed: raw.store.settings,
            peer: peer_of(&raw.peer, &raw.cluster)?,
            max_level: max_level_of(raw.cluster.max_level)?,
            state_hash_every: raw.cluster.state_hash_every,
            restore_shard: restore_shard_of(&raw.cluster.restore_shard)?,
            restore_from: restore_from_of(raw.cluster, &raw.backup.url)?,
            wal: wal_of(&raw.wal)?,
            wal_keep_bytes: raw.wal.keep_bytes.0,
            snapshot: raft::SnapshotConfig {
                every_bytes: raw.snapshot.every_bytes.0,
                every_entries: raw.snapshot.every_entries,
                every_s: raw.snapshot.every_s,
                side_buffer_bytes: raw.snapshot.side_buffer_bytes.0,
            },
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
            watch: service::WatchConfig {
                buffer_bytes: raw.watch.buffer_bytes.0,
                max_watchers: usize::try_from(raw.watch.max_watchers).unwrap_or(usize::MAX),
            },
            threads: Threads {
                front: threads::parse(raw.runtime.front_threads)
                    .map_err(|reason| invalid("runtime.front_threads", reason))?,
                raft: threads::parse(raw.runtime.raft_threads)
                    .map_err(|reason| invalid("runtime.raft_threads", reason))?,
            },
            lifecycle_wait: Duration::from_secs(raw.lifecycle.wait_s),
            is_under_maintenance: is_among(&raw.lifecycle.maintenance, &raw.peer.advertise),
            shutdown: shutdown::Config {
                drain: Duration::from_millis(raw.shutdown.drain_ms),
                deadline: Duration::from_millis(raw.shutdown.deadline_ms),
            },
            telemetry: telemetry::Config {
                level: raw.log.level,
                format: telemetry::Format::from_str(&raw.log.format).map_err(|e| invalid("log.format", e))?,
            },
            export: export_of(&raw.telemetry, variables)?,
            first_admin: first_admin_of(&raw.auth)?,
            allow_anonymous: raw.auth.allow_anonymous,
            kubernetes: kubernetes::Config {
                leave: raw.kubernetes.leave,
                leader_label: Some(raw.kubernetes.leader_label).filter(|label| !label.is_empty()),
                account_dir: PathBuf::from(raw.kubernetes.account_dir),
            },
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
        self.service.accounts.validate()?;
        self.wal.validate().map_err(|error| error.to_string())?;
        self.snapshot.validate()?;
        self.raft.validate()?;
        self.history.validate()?;
        self.scripts.validate()?;
        self.watch.validate()?;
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

fn first_admin_of(raw: &super::raw::Auth) -> Result<Option<FirstAdmin>, Invalid> {
    if raw.admin_password_file.is_empty() {
        return Ok(None);
    }
    let name = UserName::new(&raw.admin_name);
    let name = name.map_err(|error| invalid("auth.admin_name", error.to_string()))?.to_string();
    Ok(Some(FirstAdmin { name, password_file: PathBuf::from(&raw.admin_password_file) }))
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

fn address_of(key: &'static str, text: &str) -> Result<SocketAddr, Invalid> {
    SocketAddr::from_str(text)
        .map_err(|_| invalid(key, "expected an IP address and a port, such as 127.0.0.1:8080 or [::1]:8080"))
}

fn http_of(raw: &super::raw::Http, ops: &super::raw::Ops, advertise: &str) -> Result<http::Config, Invalid> {
    let listen = address_of("http.listen", &raw.listen)?;
    let ops_listen = if ops.listen.is_empty() { None } else { Some(address_of("ops.listen", &ops.listen)?) };
    let default_consistency = Consistencies::named(&raw.default_consistency)
        .ok_or_else(|| invalid("http.default_consistency", "expected linearizable, lease or stale"))?;
    let mut hosts = http::Hosts::parse(&raw.allowed_hosts).map_err(|entry| {
        invalid(
            "http.allowed_hosts",
            format!("{entry:?} is not a host name, such as kv.example.com or *.example.com"),
        )
    })?;
    // The name by which other members know this one; an address needs no place in the list.
    hosts.add(advertise.rsplit_once(':').map_or("", |(host, _)| host));
    let max_connections = usize::try_from(raw.max_connections).unwrap_or(usize::MAX);
    let proxies = http::Proxies::trusting(&raw.trusted_proxies)
        .map_err(|reason| invalid("http.trusted_proxies", reason))?
        .below(&raw.base_path, ui::Pages::has_root)
        .map_err(|reason| invalid("http.base_path", reason))?;
    Ok(http::Config {
        listen,
        hosts,
        proxies,
        ops_listen,
        default_consistency,
        max_connections,
        header_timeout: Duration::from_millis(raw.header_timeout_ms),
        body_timeout: Duration::from_millis(raw.body_timeout_ms),
        idle_timeout: Duration::from_millis(raw.idle_timeout_ms),
        tls: listener_tls_of(
            "http.tls_cert_file",
            [&raw.tls_cert_file, &raw.tls_key_file, &raw.tls_client_ca_file],
        )?,
    })
}

fn resp_of(raw: &super::raw::Resp) -> Result<resp::Config, Invalid> {
    let defaults = resp::Config::default();
    let (listen, may_be_taken) = match raw.listen.as_str() {
        "" => (None, false),
        "auto" => (defaults.listen, true),
        address => (Some(address_of("resp.listen", address)?), false),
    };
    let default_consistency = Consistencies::named(&raw.default_consistency)
        .ok_or_else(|| invalid("resp.default_consistency", "expected linearizable, lease or stale"))?;
    let cluster_listen = match raw.cluster_listen.as_str() {
        "" => None,
        "auto" => listen.map(resp::Config::default_cluster_listen),
        address => listen.and(Some(address_of("resp.cluster_listen", address)?)),
    };
    let names = raw.sentinel_names.split(',').map(str::trim).filter(|name| !name.is_empty());
    Ok(resp::Config {
        listen,
        advertise: advertised_of("resp.advertise", &raw.advertise)?,
        cluster_listen,
        cluster_advertise: advertised_of("resp.cluster_advertise", &raw.cluster_advertise)?,
        cluster_mode: raw.cluster_mode,
        sentinel_names: names.map(str::to_owned).collect(),
        anonymous_handshake: raw.anonymous_handshake,
        quorum_timeout: Duration::from_millis(raw.quorum_timeout_ms),
        may_be_taken,
        default_consistency,
        max_connections: usize::try_from(raw.max_connections).unwrap_or(usize::MAX),
        idle_timeout: Some(raw.idle_timeout_ms).filter(|ms| *ms > 0).map(Duration::from_millis),
        send_timeout: Duration::from_millis(raw.send_timeout_ms),
        tls: listener_tls_of(
            "resp.tls_cert_file",
            [&raw.tls_cert_file, &raw.tls_key_file, &raw.tls_client_ca_file],
        )?,
    })
}

fn advertised_of(key: &'static str, address: &str) -> Result<Option<String>, Invalid> {
    if address.is_empty() {
        return Ok(None);
    }
    raft::check_address(address).map_err(|what| invalid(key, format!("{address} {what}")))?;
    Ok(Some(address.to_owned()))
}

/// The files of a listener for clients: certificate, key, authorities of clients. `cert` is the setting for the first.
fn listener_tls_of(cert: &'static str, files: [&String; 3]) -> Result<Option<TlsFiles>, Invalid> {
    let files = files.map(|file| Some(PathBuf::from(file)).filter(|path| !path.as_os_str().is_empty()));
    match files {
        [Some(cert), Some(key), client_ca] => Ok(Some(TlsFiles { cert, key, client_ca })),
        [None, None, None] => Ok(None),
        _ => Err(invalid(cert, "TLS requires both a certificate and its key")),
    }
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

fn restore_from_of(raw: super::raw::Cluster, backup_url: &str) -> Result<Option<raft::Restore>, Invalid> {
    let lifetimes = raft::Lifetimes::named(&raw.restore_ttl)
        .ok_or_else(|| invalid("cluster.restore_ttl", "expected deadline or remaining"))?;
    let file = PathBuf::from(raw.restore_from);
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
