//! [`Leadership`]: follows whether this node leads, and starts or stops the work of a leader.
//!
//! A new leader first applies an entry of its own term. By then it has applied everything that was ever
//! acknowledged. Only then does it set cluster time, at or after the time of the last entry, and take
//! transactions. Before any other transaction, it writes the settings of a new cluster, or raises older data to the
//! [floor](super::floor). Then it begins its [epoch](super::epochs).

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::epochs::Epochs;
use crate::model::{Command, Level, Operation, Policy, Principal, RegistryChange, Settings, Transaction};
use crate::platform::system::random_id;
use crate::raft::admission::DiskSpace;
use crate::raft::consensus::Raft;
use crate::raft::consensus::outbound::Roster;
use crate::raft::log::HardState;
use crate::raft::membership::{VoterDisks, elected_term};
use crate::raft::parts::Parts;
use crate::raft::pending::WriteOptions;
use crate::raft::replica::Replica;
use crate::raft::time::ClusterTime;
use crate::raft::types::RoleChanges;
use crate::raft::write::{Batcher, Rounds};
use crate::raft::{Failure, Options, WriteError};

/// After this time without its first entry, a leader tells its followers that it cannot serve.
const FIRST_ENTRY_TIMEOUT: Duration = Duration::from_secs(2);

/// How long one attempt to write the settings of a new cluster, or the raise, may take.
const SEED_TIMEOUT: Duration = Duration::from_secs(5);

/// Delay between two such attempts.
const SEED_RETRY_DELAY: Duration = Duration::from_millis(500);

/// Follows the raft core, and switches the batcher and cluster time between leading and following.
pub(crate) struct Leadership {
    raft: Raft,
    roles: RoleChanges,
    node: u64,
    replica: Arc<Replica>,
    batcher: Arc<Batcher>,
    rounds: Arc<Rounds>,
    disks: Arc<DiskSpace>,
    time: Arc<ClusterTime>,
    hard_state: Arc<HardState>,
    roster: Roster,
    epochs: Arc<Epochs>,
    /// The first settings of a new cluster.
    seed: Settings,
    /// Replaces the eviction policy of `seed`.
    policy: Policy,
    /// The further settings and the eviction rules of a new cluster.
    registry: Vec<RegistryChange>,
    /// The first level of a new cluster.
    first_level: Level,
    /// Why the last attempt to write the first settings failed; `None` if it did not.
    unseeded: watch::Sender<Option<WriteError>>,
}

impl Leadership {
    /// The seeds in `options` and `first_level` apply to a cluster that has no settings yet.
    pub(crate) fn new(
        parts: &Parts,
        epochs: Arc<Epochs>,
        options: &Options,
        first_level: Level,
    ) -> Leadership {
        Leadership {
            raft: parts.core.raft.clone(),
            roles: parts.core.roles.subscribe(),
            node: parts.core.node,
            replica: parts.core.replica.clone(),
            batcher: parts.batcher.clone(),
            rounds: parts.rounds.clone(),
            disks: parts.disks.clone(),
            time: parts.core.time.clone(),
            hard_state: parts.core.hard_state.clone(),
            roster: parts.core.roster.clone(),
            epochs,
            seed: options.seed,
            policy: options.policy.unwrap_or(options.seed.eviction.into()),
            registry: options.registry.clone(),
            first_level,
            unseeded: watch::Sender::new(None),
        }
    }

    /// Reports why the last attempt to write the first settings has failed.
    pub(crate) fn seed_failures(&self) -> watch::Receiver<Option<WriteError>> {
        self.unseeded.subscribe()
    }

    /// The term in which this node leads, according to raft.
    fn led(&self) -> Option<u64> {
        elected_term(&self.raft, self.node)
    }

    /// Runs until the raft core is gone.
    pub(crate) async fn run(self: Arc<Self>) {
        let mut roles = self.roles.subscribe();
        let mut leading = None;
        loop {
            let led = self.led();
            if led != leading {
                if leading.is_some() {
                    self.batcher.follow();
                    self.rounds.forget_subscribers();
                    self.time.follow();
                    tracing::info!(term = leading, "this node no longer leads");
                }
                leading = led;
            }
            let begin = async {
                match led.filter(|term| self.batcher.term() != Some(*term)) {
                    Some(term) => self.begin(term).await,
                    None => std::future::pending().await,
                }
            };
            let core_lives = async {
                loop {
                    if !roles.changed().await {
                        return false;
                    }
                    // Other changes of the metrics do not interrupt `begin`.
                    if self.led() != led {
                        return true;
                    }
                }
            };
            tokio::select! {
                lives = core_lives => if !lives { return },
                begun = begin => if begun.is_err() { return },
            }
        }
    }

    async fn begin(&self, term: u64) -> Result<(), Failure> {
        let first_entry = || self.replica.wait_until(|replica| replica.applied_term() >= term);
        if timeout(FIRST_ENTRY_TIMEOUT, first_entry()).await.is_err() {
            // Otherwise its heartbeats would keep the followers ready, although none of them can serve a read.
            self.roster.set_quorum_lost(true);
            first_entry().await;
            self.roster.set_quorum_lost(false);
        }
        let effective = self.raft.with_raft_state(|state| state.membership_state.effective().clone());
        let effective = effective.await.map_err(|error| Failure::Core(error.to_string()))?;
        self.hard_state.learn(&effective);
        if self.time.stamp().is_none() {
            self.time.lead(self.replica.now());
            self.time.steer(self.node, &voters(&self.hard_state));
            tracing::info!(term, at_ms = self.time.now().0, "this node leads");
        }
        self.batcher.seed(term);
        let older = Some(self.replica.level()).filter(|level| *level < Level::FLOOR && self.is_initialized());
        while let Some(transaction) = self.seed_transaction() {
            let deadline = Instant::now() + SEED_TIMEOUT;
            match self.batcher.write(Arc::new(transaction), Vec::new(), &WriteOptions::until(deadline)).await
            {
                Ok(_) => _ = self.unseeded.send_replace(None),
                Err(error) => {
                    // Older data may have to free space first.
                    let may_pass = older.is_some() && !self.disks.is_out_of_disk();
                    self.unseeded.send_replace((!may_pass).then_some(error));
                    sleep(SEED_RETRY_DELAY).await;
                }
            }
        }
        if let Some(from) = older {
            tracing::warn!(%from, to = %Level::FLOOR, "{}", Level::RAISED_TO_FLOOR);
        }
        if self.replica.level() < Level::EPOCHS {
            self.serve(term);
        } else if self.epochs.is_raise_due() {
            let revision = self.replica.read().revision();
            self.epochs.begin_with_raise(&self.batcher, revision, self.time.wall()).await;
            self.serve(term);
        } else if voters(&self.hard_state).len() == 1 {
            self.epochs.begin(&self.batcher).await;
            self.serve(term);
        } else {
            // Writes follow the epoch in the queue, so a failover does not wait for its sync.
            tokio::join!(biased; self.epochs.begin(&self.batcher), async { self.serve(term) });
        }
        Ok(())
    }

    fn serve(&self, term: u64) {
        // The voters have reported whether their disks are full. A leader proposes nothing that no quorum
        // could store.
        if let Some(disks) = VoterDisks::of(&self.hard_state, &self.roster) {
            self.disks.set_quorum(disks.state(), disks.room_bytes(u64::MAX));
        }
        self.batcher.lead(term);
    }

    fn is_initialized(&self) -> bool {
        self.replica.read().is_initialized()
    }

    /// The next step toward the first settings and the floor, if one is left.
    fn seed_transaction(&self) -> Option<Transaction> {
        let raise =
            |level| Transaction { principal: Principal::Node, ..Transaction::single(Command::Raise(level)) };
        if self.is_initialized() {
            return (self.replica.level() < Level::FLOOR).then(|| raise(Level::FLOOR));
        }
        let mut transaction = raise(self.first_level);
        let policy = self.policy;
        let registry = self.registry.iter().map(|change| Operation::Registry(change.clone()).into());
        let changes: Vec<Command> = policy.refinement().into_iter().chain(registry).collect();
        // An entry has the level of the store before it, and a lower level has no encoding for these changes.
        if changes.is_empty() || self.replica.level() >= self.first_level {
            let settings = Settings { eviction: policy.base(), ..self.seed };
            transaction.commands.insert(0, Command::Initialize { hash_seed: random_id(), settings });
            transaction.commands.extend(changes);
        }
        Some(transaction)
    }
}

/// The voters of the membership in force.
pub(super) fn voters(hard_state: &HardState) -> BTreeSet<u64> {
    hard_state.membership().map(|membership| membership.voter_ids().collect()).unwrap_or_default()
}
