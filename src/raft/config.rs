//! Settings of the raft floor.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use crate::model::member::check_address;
use crate::model::sizing::{BASE_EVERY_BYTES, MAX_EVERY_ENTRIES, MAX_SIDE_BUFFER_BYTES};

/// Most founders of a cluster. Their ids are 1, 2, 3 and so on. Later ids are higher than this.
pub(crate) const FOUNDERS_MAX: u64 = 31;

/// The timing of raft.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Config {
    /// Milliseconds between two heartbeats of a leader.
    pub heartbeat_ms: u64,
    /// Shortest time without a heartbeat after which a follower stands for election, in milliseconds.
    pub election_min_ms: u64,
    /// Longest such time. A leader's lease lasts as long.
    pub election_max_ms: u64,
}

impl Default for Config {
    fn default() -> Config {
        Config { heartbeat_ms: 50, election_min_ms: 250, election_max_ms: 500 }
    }
}

impl Config {
    /// Says what is wrong with the settings, if anything.
    pub(crate) fn validate(&self) -> Result<(), String> {
        if self.election_min_ms < 2 * self.heartbeat_ms {
            return Err("raft.election_min_ms must be at least twice raft.heartbeat_ms".into());
        }
        if self.election_max_ms <= self.election_min_ms {
            return Err("raft.election_max_ms must be larger than raft.election_min_ms".into());
        }
        Ok(())
    }
}

/// How a node finds and reaches other members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerConfig {
    /// The address on which it listens to other members; `None` if it stays alone.
    pub listen: Option<SocketAddr>,
    /// The address at which they reach it: host and port; `None` if that is `listen`.
    pub advertise: Option<String>,
    /// The addresses that a new node asks: hosts and ports.
    pub seeds: Vec<String>,
    /// The file with the secrets that members share.
    pub secret_file: Option<PathBuf>,
    /// The certificates for TLS between members; `None` if they talk in the clear.
    pub tls: Option<TlsFiles>,
    /// Whether it never votes.
    pub learner: bool,
    /// Whether a node that was removed joins as a new member at its next start, as a node that left does.
    pub rejoin: bool,
    /// Whether a new node without other seeds creates its cluster at once, even if another cluster calls its address.
    pub force_new: bool,
    /// How long a member must be silent before a new one with its name replaces it.
    pub replace_after: Duration,
    /// The leader raises the level by itself once every member has supported it for this time; `None`: never.
    pub level_auto_raise_after: Option<Duration>,
    /// A leader transfers its role to a voter with a fast disk once its own disk has been slow for this time;
    /// `None`: never.
    pub hand_over_after: Option<Duration>,
}

impl Default for PeerConfig {
    fn default() -> PeerConfig {
        PeerConfig {
            listen: None,
            advertise: None,
            seeds: Vec::new(),
            secret_file: None,
            tls: None,
            learner: false,
            rejoin: false,
            force_new: false,
            replace_after: Duration::from_secs(30),
            level_auto_raise_after: None,
            hand_over_after: Some(Duration::from_secs(60)),
        }
    }
}

impl PeerConfig {
    /// Whether it knows another node that could admit it to a cluster.
    pub(crate) fn has_others(&self) -> bool {
        let own = self.advertise.clone().or(self.listen.map(|address| address.to_string()));
        self.listen.is_some() && self.seeds.iter().any(|seed| Some(seed) != own.as_ref())
    }

    /// Says which setting is wrong, and why.
    pub(crate) fn validate(&self) -> Result<(), (&'static str, String)> {
        for (at, seed) in self.seeds.iter().enumerate() {
            check_address(seed).map_err(|what| ("cluster.seeds", format!("{seed} {what}")))?;
            // All seeds create a new cluster together. A duplicate would make it smaller than it looks.
            if self.seeds.iter().take(at).any(|other| other.eq_ignore_ascii_case(seed)) {
                return Err(("cluster.seeds", format!("{seed} is listed twice")));
            }
        }
        if self.seeds.len() as u64 > FOUNDERS_MAX {
            return Err(("cluster.seeds", format!("at most {FOUNDERS_MAX} seeds are allowed")));
        }
        let Some(listen) = self.listen else {
            return match self.seeds.is_empty() && !self.learner {
                true => Ok(()),
                false => Err(("peer.listen", "a node with peers needs a peer listener".into())),
            };
        };
        // `::ffff:127.0.0.1` is 127.0.0.1.
        if !listen.ip().to_canonical().is_loopback() && self.secret_file.is_none() && self.tls.is_none() {
            let reason = format!(
                "{listen} is reachable from other machines: cluster.secret_file or peer.tls_* must be set"
            );
            return Err(("peer.listen", reason));
        }
        if listen.ip().is_unspecified() && self.advertise.is_none() {
            return Err((
                "peer.advertise",
                format!("{listen} is not an address that other nodes can connect to"),
            ));
        }
        Ok(())
    }
}

/// The files for TLS, which every member has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsFiles {
    /// Its certificate and the intermediate ones, as PEM.
    pub cert: PathBuf,
    /// The key of its certificate, as PEM.
    pub key: PathBuf,
    /// The authorities that sign the members' certificates, as PEM.
    pub ca: PathBuf,
}

/// The policy for periodic snapshots. One is due as soon as any of the first three limits is reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SnapshotConfig {
    /// Bytes of log between two snapshots.
    pub every_bytes: u64,
    /// Entries of log between two snapshots.
    pub every_entries: u64,
    /// Seconds between two snapshots, if anything has changed.
    pub every_s: u64,
    /// Bytes of old values that writes may displace during a snapshot. Beyond that writes slow down.
    pub side_buffer_bytes: u64,
}

impl Default for SnapshotConfig {
    fn default() -> SnapshotConfig {
        SnapshotConfig {
            every_bytes: BASE_EVERY_BYTES,
            every_entries: MAX_EVERY_ENTRIES,
            every_s: 3_600,
            side_buffer_bytes: MAX_SIDE_BUFFER_BYTES,
        }
    }
}

/// The settings of openraft, with their reasons.
pub(crate) fn openraft(config: &Config) -> openraft::Config {
    openraft::Config {
        cluster_name: "kvorum".into(),
        heartbeat_interval: config.heartbeat_ms,
        election_timeout_min: config.election_min_ms,
        election_timeout_max: config.election_max_ms,
        // openraft's timers count the time of a sync or of a pause as silence. `elections` has timers that do not.
        enable_tick: false,
        enable_elect: false,
        quorum_loss_probe_interval: None,
        // A restarted leader must be elected again. The read barrier relies on this.
        enable_leader_restore: Some(false),
        max_payload_entries: 64,
        // `compaction` triggers snapshots and purges.
        snapshot_policy: openraft::SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: u64::MAX,
        purge_batch_size: 1_024,
        replication_lag_threshold: 200_000,
        // `snapshot_stream` adds the time of the transfer.
        install_snapshot_timeout: 600_000,
        api_channel_size: Some(4_096),
        // If the channel to the state machine is full, the core stops, with heartbeats and votes.
        state_machine_channel_size: Some(4_096),
        ..openraft::Config::default()
    }
}
