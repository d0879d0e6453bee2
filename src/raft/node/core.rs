//! Starts openraft with everything that it needs: log, state machine, snapshots, and connections to members.

use std::sync::Arc;

use tokio::time::Duration;

use super::peer_setup::PeerSetup;
use crate::model::member::Member;
use crate::model::sizing::Load;
use crate::raft::consensus::outbound::{NetworkFactory, Roster};
use crate::raft::consensus::{Committer, Core, Raft, StateMachine};
use crate::raft::log::{GroupLog, LogStore};
use crate::raft::options::off_runtime;
use crate::raft::peer::{Guard, LocalIdentity};
use crate::raft::pending::Pending;
use crate::raft::recovery::{Recovery, noted, noted_offset};
use crate::raft::replica::{Memento, Replica};
use crate::raft::snapshots::{Retention, Snapshots};
use crate::raft::tasks::core_failure;
use crate::raft::time::ClusterTime;
use crate::raft::types::{RoleChanges, StoredMembership};
use crate::raft::{Failure, OpenError, Options, config};
use crate::storage::directory::{Directory, FIRST_NODE};
use crate::storage::snapshot::Folder;
use crate::storage::wal::Identity;

/// The other members that a node has at its start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Others {
    /// The node cannot be elected without another one.
    Voters,
    /// It is the only voter, but its membership has others or may change.
    Possible,
    /// It is the only member, and stays that.
    None,
}

impl Others {
    fn of(membership: &StoredMembership, own: u64, advertise: &str) -> Others {
        if !matches!(membership.get_joint_config().as_slice(), [only] if only.iter().eq([&own])) {
            return Others::Voters;
        }
        // Removing a former address changes the membership too.
        let is_closed = membership.nodes().all(|(id, member)| *id == own && member.advertise.is_empty());
        if is_closed && advertise.is_empty() { Others::None } else { Others::Possible }
    }
}

/// Starts raft with the recovered log and store.
pub(super) async fn start(
    options: &Options,
    identity: Identity,
    directory: &Directory,
    log: GroupLog,
    folder: Folder,
    Recovery { store, applied, current }: Recovery,
    peers: &PeerSetup,
) -> Result<Core, OpenError> {
    let cluster = identity.cluster;
    let sizing = options.sizing();
    let membership = applied.membership.clone();
    let pending = Arc::new(Pending::default());
    let bounds = (options.max_level, options.state_hash_every);
    let own_directory = directory.clone();
    let last = applied.last;
    let memento = off_runtime(move || Memento::take(&own_directory, cluster, last.as_ref())).await;
    let mut replica = Replica::new(store, applied, Arc::clone(&pending), log.clone(), bounds);
    // The replay of the log fills these.
    let sizes = sizing.memory_sizes(&Load { max_bytes: options.seed.max_bytes, ..Load::default() });
    replica.feed.resize(sizes.feed_bytes, sizes.unread_feed_bytes);
    Memento::recall(memento, &mut replica, sizing.removals_bytes(options.seed.max_bytes));
    let replica = Arc::new(replica);
    let flushes = Arc::clone(&replica.readings.flushes);
    let retention = Retention::new(folder, log.clone(), options.undo_window, sizing, flushes);
    let snapshots = Snapshots::new(retention, cluster, current)
        .map_err(|error| OpenError::io(directory.snapshots(), error))?;
    let roster = roster(options, identity, &log, &replica, peers);
    roster.learn(&membership);
    let noted = noted(directory, cluster);
    let time = ClusterTime::new(Arc::clone(&options.clock), noted);
    let time = Arc::new(time.with_offset(noted_offset(directory, cluster)));
    let store = LogStore::new(log.clone(), pending);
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
    let raft = openraft::Raft::build(identity.node, settings, network, store.clone(), machine).await;
    let raft = raft.map_err(|error| replica.refusal.get().cloned().map_or(core_error(error), died))?;
    let roles = RoleChanges::start(raft.server_metrics());
    raft.run();
    Ok(Core {
        node: identity.node,
        raft,
        roles,
        log,
        log_store: store,
        hard_state,
        replica,
        snapshots,
        time,
        roster,
    })
}

pub(super) fn committer(core: &Core, options: &Options, others: Others) -> Committer {
    if others != Others::None {
        return Committer::Raft(core.raft.clone());
    }
    let policy = Arc::clone(&options.yield_policy);
    Committer::sole(
        core.log_store.clone(),
        StateMachine::new(Arc::clone(&core.replica), core.snapshots.clone(), policy),
    )
}

/// Initializes the cluster if this node creates it. The only voter stands for election at once.
pub(super) async fn begin(
    core: &Core,
    identity: Identity,
    directory: &Directory,
    advertise: &str,
) -> Result<Others, OpenError> {
    tokio::select! {
        biased;
        failure = core_failure(&core.raft, &core.roles, &core.replica) => Err(died(failure)),
        begun = initialize(&core.raft, identity, directory, advertise) => begun,
    }
}

/// Builds the roster: the members that this node knows, and its own identity towards them.
fn roster(
    options: &Options,
    identity: Identity,
    log: &GroupLog,
    replica: &Replica,
    peers: &PeerSetup,
) -> Roster {
    let me = LocalIdentity {
        cluster: identity.cluster,
        group: log.group(),
        node: identity.node,
        incarnation: identity.incarnation,
        boot: peers.boot,
    };
    let guard = Guard::new(me, Duration::from_millis(options.raft.election_max_ms));
    let levels = (options.max_level, replica.level_cell());
    Roster::new(me, levels, (Arc::clone(&peers.secret), peers.transport.clone()), guard)
}

async fn initialize(
    raft: &Raft,
    identity: Identity,
    directory: &Directory,
    advertise: &str,
) -> Result<Others, OpenError> {
    let is_creator = identity.node == FIRST_NODE;
    if is_creator && !raft.is_initialized().await.map_err(core_error)? {
        let mut founders = directory.founders()?;
        if founders.is_empty() {
            let incarnation = identity.incarnation;
            let advertise = advertise.into();
            founders.insert(identity.node, Member { incarnation, advertise, learner: false });
        }
        raft.initialize(founders).await.map_err(core_error)?;
    }
    let membership = raft.with_raft_state(|state| Arc::clone(state.membership_state.effective()));
    let others = Others::of(&*membership.await.map_err(core_error)?, identity.node, advertise);
    if others != Others::Voters {
        raft.trigger().elect(false).await.map_err(core_error)?;
    }
    Ok(others)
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
