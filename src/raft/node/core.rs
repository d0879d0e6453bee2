//! The raft core of a group, with everything that openraft needs: log, state machine, snapshots, connections
//! to members.

use std::sync::Arc;

use tokio::sync::watch;
use tokio::time::Duration;

use super::health::core_failure;
use super::host::Host;
use super::peer_setup::PeerSetup;
use crate::boxed::boxed;
use crate::directory::FIRST_NODE;
use crate::member::Member;
use crate::raft::apply::{Raft, Replica, Retention, Snapshots, StateMachine};
use crate::raft::datadir::{Recovery, noted};
use crate::raft::log::{GroupLog, HardState, LogStore};
use crate::raft::outbound::{NetworkFactory, Roster};
use crate::raft::peer::{Guard, LocalIdentity};
use crate::raft::proposal::Pending;
use crate::raft::time::ClusterTime;
use crate::raft::types::RoleChanges;
use crate::raft::{Extras, Failure, OpenError, Options, config};
use crate::sizing::Load;
use crate::snapshot::Folder;

/// A running raft core.
pub(super) struct Core {
    pub(super) raft: Raft,
    pub(super) roles: RoleChanges,
    pub(super) log: GroupLog,
    /// Index up to which the log is purged durably; `None` once the log has failed.
    pub(super) purged: watch::Receiver<Option<u64>>,
    pub(super) hard_state: Arc<HardState>,
    pub(super) replica: Arc<Replica>,
    pub(super) snapshots: Snapshots,
    pub(super) time: Arc<ClusterTime>,
    pub(super) roster: Roster,
}

impl Core {
    /// Starts raft with the group's recovered log and store.
    pub(super) async fn start(
        options: &Options,
        host: &Host,
        (log, folder, recovery): (GroupLog, Folder, Recovery),
        peers: &PeerSetup,
        &Extras { undo_window, sizing, .. }: &Extras,
    ) -> Result<Core, OpenError> {
        boxed(async move {
            let cluster = host.identity.cluster;
            let Recovery { store, applied, current } = recovery;
            let membership = applied.membership.clone();
            let pending = Arc::new(Pending::default());
            let bounds = (options.max_level, options.state_hash_every);
            let replica = Arc::new(Replica::new(store, applied, Arc::clone(&pending), log.clone(), bounds));
            // The replay of the log fills these.
            let sizes = sizing.memory_sizes(&Load { max_bytes: options.seed.max_bytes, ..Load::default() });
            replica.feed.resize(sizes.feed_bytes, sizes.unread_feed_bytes);
            replica.removals.fit(sizing.removals_bytes(options.seed.max_bytes));
            let retention = Retention::new(folder, log.clone(), undo_window, sizing);
            let snapshots = Snapshots::new(retention, cluster, current)
                .map_err(|error| OpenError::io(host.directory.snapshots(), error))?;
            let roster = roster(options, host, &log, &replica, peers);
            roster.learn(&membership);
            let noted = noted(&host.directory, cluster);
            let time = Arc::new(ClusterTime::new(Arc::clone(&options.clock), noted));
            let store = LogStore::new(log.clone(), pending);
            let purged = store.watch_purged();
            let hard_state = store.hard_state();
            let machine =
                StateMachine::new(Arc::clone(&replica), snapshots.clone(), Arc::clone(&options.yield_policy));
            let network = NetworkFactory {
                roster: roster.clone(),
                time: Arc::clone(&time),
                hard_state: Arc::clone(&hard_state),
                snapshots: snapshots.clone(),
                traces: Arc::clone(log.traces()),
                window_bytes: sizing.replication_bytes(),
                lease: Duration::from_millis(options.raft.election_max_ms),
            };
            let settings = Arc::new(config::openraft(&options.raft).validate().map_err(core_error)?);
            let raft = openraft::Raft::build(host.identity.node, settings, network, store, machine).await;
            let raft =
                raft.map_err(|error| replica.refusal.get().cloned().map_or(core_error(error), died))?;
            let roles = RoleChanges::start(raft.server_metrics());
            raft.run();
            Ok(Core { raft, roles, log, purged, hard_state, replica, snapshots, time, roster })
        })
        .await
    }

    /// Initializes the cluster if this node creates it. Returns whether this node is the only voter; it then
    /// stands for election at once.
    pub(super) async fn begin(&self, host: &Host, advertise: &str) -> Result<bool, OpenError> {
        tokio::select! {
            biased;
            failure = core_failure(&self.raft, &self.roles, &self.replica) => Err(died(failure)),
            begun = begin(&self.raft, host, advertise) => begun,
        }
    }
}

/// Builds the roster: the members that this node knows, and its own identity towards them.
fn roster(options: &Options, host: &Host, log: &GroupLog, replica: &Replica, peers: &PeerSetup) -> Roster {
    let me = LocalIdentity {
        cluster: host.identity.cluster,
        group: log.group(),
        node: host.identity.node,
        incarnation: host.identity.incarnation,
        boot: peers.boot,
    };
    let guard = Guard::new(me, Duration::from_millis(options.raft.election_max_ms));
    let levels = (options.max_level, replica.level_cell());
    Roster::new(me, levels, (Arc::clone(&peers.secret), peers.transport.clone()), guard)
}

async fn begin(raft: &Raft, host: &Host, advertise: &str) -> Result<bool, OpenError> {
    let identity = host.identity;
    let is_creator = identity.node == FIRST_NODE;
    if is_creator && !raft.is_initialized().await.map_err(core_error)? {
        let mut founders = host.directory.founders()?;
        if founders.is_empty() {
            let incarnation = identity.incarnation;
            let advertise = advertise.into();
            founders.insert(identity.node, Member { incarnation, advertise, learner: false });
        }
        raft.initialize(founders).await.map_err(core_error)?;
    }
    let alone = raft.with_raft_state(move |state| {
        let configs = state.membership_state.effective().get_joint_config();
        matches!(configs.as_slice(), [only] if only.iter().eq([&identity.node]))
    });
    let is_alone = alone.await.map_err(core_error)?;
    if is_alone {
        raft.trigger().elect(false).await.map_err(core_error)?;
    }
    Ok(is_alone)
}

/// The error of a start that ended with this failure.
pub(super) fn died(failure: Failure) -> OpenError {
    match failure {
        Failure::LevelTooHigh(what) => OpenError::LevelTooHigh(what),
        Failure::Core(what) => OpenError::Core(what),
        other => core_error(other),
    }
}

fn core_error(error: impl std::fmt::Display) -> OpenError {
    OpenError::Core(error.to_string())
}
