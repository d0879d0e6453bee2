//! Carries out the first move of the catalog, on the leader of its source.
//!
//! Invariant: frozen hash slots are thawed or released only by the decision in the target's log, never after a timeout.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::catalog::{Moves, state_of};
use super::sender::{CANCELLED, Halt, Sender};
use crate::model::{
    Attempt, Move, Operation, Outcome, Phase, Shard, ShardId, ShardState, Slot, SlotRange, Transfer,
};
use crate::raft::Consistency;
use crate::service::error::Error;

/// How often a freeze is proposed while expired keys wait for the sweep.
const FREEZE_ATTEMPTS: usize = 20;

/// How long a move waits for the held pops of its hash slots: before it begins, and while they are frozen.
const POPS_TIMEOUT: Duration = Duration::from_secs(10);
const FROZEN_POPS_TIMEOUT: Duration = Duration::from_millis(500);
const POPS_INTERVAL: Duration = Duration::from_millis(2);

/// The pause between two purges, in which writes have the log.
const PURGE_PAUSE: Duration = Duration::from_millis(1);

impl Moves {
    /// Takes the next step that the state of this shard asks for. Returns whether there was one.
    pub(super) async fn advance(&self) -> Result<bool, Halt> {
        if self.node.shard().is_none_or(|state| !self.has_duty(&state)) {
            return Ok(false);
        }
        self.node.reads().barrier(Consistency::Linearizable, self.patience()).await.map_err(Error::from)?;
        let Some(state) = self.node.shard().filter(|state| !state.is_detached) else { return Ok(false) };
        let running = state.catalog.moves.first().filter(|running| running.from == state.id);
        let orphan = state.staged().filter(|staged| state.catalog.running(staged.attempt.move_id).is_none());
        match (state.frozen(), orphan, running) {
            (Some(frozen), ..) => self.settle_frozen(&state, frozen).await?,
            _ if state.needs_recount() => _ = self.change_here(Operation::Recount).await?,
            (_, Some(orphan), _) => _ = self.change_here(Operation::Abort(orphan.attempt)).await?,
            // The purge comes first, so that the memory is free when the catalog has no more moves.
            _ if self.has_strays() => self.purge().await?,
            (.., Some(running)) if running.id == state.done_move => self.record(running, None).await?,
            (.., Some(running)) if state.catalog.is_cancelled || running.id <= state.ended_move => {
                self.give_up(running, CANCELLED).await?;
            }
            (.., Some(running)) => match self.run_move(&state, running).await {
                Err(Halt::Fail(reason)) => self.give_up(running, &reason).await?,
                other => other?,
            },
            _ => return Ok(false),
        }
        Ok(true)
    }

    fn has_duty(&self, state: &ShardState) -> bool {
        let is_source = state.catalog.moves.first().is_some_and(|running| running.from == state.id);
        is_source || state.transfer.is_some() || state.needs_recount() || self.has_strays()
    }

    /// Whether the store has keys that are neither owned nor staged.
    fn has_strays(&self) -> bool {
        let count = self.node.inspect(|store| {
            let state = store.shard().filter(|_| store.hidden().keys > 0)?;
            Some(store.tally(|slot| !state.owns_slot(slot) && !state.pins(slot)).keys)
        });
        count.flatten().is_some_and(|count| count > 0)
    }

    async fn run_move(&self, state: &ShardState, running: &Move) -> Result<(), Halt> {
        let map = self.shards.map()?;
        let target = map.shard(running.to)?;
        // No pop returns to a frozen hash slot, so those of a dead node must return first.
        self.await_pops(&running.slots, POPS_TIMEOUT).await?;
        let attempt = self.begin_attempt(state, running, target).await?;
        let (started, mut sender) = (Instant::now(), Sender::new(self, target, attempt, &running.slots));
        sender.copy().await?;

        let frozen_at = Instant::now();
        self.freeze(attempt).await?;
        // The feed must have every entry before the freeze.
        self.node.reads().barrier(Consistency::Linearizable, self.patience()).await.map_err(Error::from)?;
        self.await_pops(&running.slots, FROZEN_POPS_TIMEOUT).await?;
        sender.send_changes().await?;
        let sums = self.node.inspect(|store| {
            (store.tally(|slot| slot.is_in(&running.slots)), store.hash_of(&running.slots), store.revision())
        });
        let (tally, hash, revision) = sums.ok_or(Error::NoLeader)?;
        let commit = Operation::Commit { attempt, keys: tally.keys.into(), hash, revision };
        if self.change_shard(target, commit).await? != Outcome::Configured {
            return Err(Halt::Retry("the target has rejected the commit".into()));
        }
        self.change_here(Operation::Release(attempt)).await?;
        tracing::info!(
            to = running.to.0,
            first_slot = running.slots.start,
            slots = running.slots.len(),
            keys = tally.keys,
            duration_ms = started.elapsed().as_millis() as u64,
            pause_ms = frozen_at.elapsed().as_millis() as u64,
            "hash slots have moved to another shard"
        );
        Ok(())
    }

    /// Waits until the pops that are held in these hash slots now are settled. They do not move with their keys.
    async fn await_pops(&self, slots: &SlotRange, timeout: Duration) -> Result<(), Halt> {
        let map = self.shards.map()?;
        let held = || {
            let ids = self.node.inspect(|store| {
                let pops = store.pops().iter().filter(|pop| map.slot(&pop.key).is_in(slots));
                pops.map(|pop| pop.id).collect::<BTreeSet<_>>()
            });
            ids.ok_or(Error::NoLeader)
        };
        let (awaited, deadline) = (held()?, Instant::now() + timeout);
        while !awaited.is_disjoint(&held()?) {
            if Instant::now() >= deadline {
                return Err(Halt::Retry("the reply to a blocking pop is still on its way".into()));
            }
            sleep(POPS_INTERVAL).await;
        }
        Ok(())
    }

    /// Ends an earlier attempt at the target, and begins the next one.
    async fn begin_attempt(
        &self,
        state: &ShardState,
        running: &Move,
        target: &Shard,
    ) -> Result<Attempt, Halt> {
        let status = self.details(target).await?;
        let theirs = state_of(&status).ok_or_else(|| Halt::Retry("the target is not a shard yet".into()))?;
        if status.level != u32::from(self.node.level().0) {
            return Err(Halt::Retry(format!(
                "shards {} and {} have different feature levels: upgrade or raise the lower one",
                state.id, target.id
            )));
        }
        if let Some(earlier) = theirs.staged() {
            self.change_shard(target, Operation::Abort(earlier.attempt)).await?;
        }
        if target.id != ShardId::FIRST {
            self.change_shard(target, Operation::Learn(Arc::clone(&state.catalog))).await?;
            self.shards.copy_accounts_to(target, self.patience()).await?;
        }
        let attempt = Attempt { move_id: running.id, number: theirs.last_attempt + 1 };
        match self.change_shard(target, Operation::Begin(attempt)).await? {
            Outcome::Configured => Ok(attempt),
            _ => Err(Halt::Retry("the target is not ready for the hash slots".into())),
        }
    }

    async fn freeze(&self, attempt: Attempt) -> Result<(), Halt> {
        for _ in 0..FREEZE_ATTEMPTS {
            if self.change_here(Operation::Freeze(attempt)).await? == Outcome::Configured {
                return Ok(());
            }
        }
        Err(Halt::Retry("the hash slots cannot be frozen".into()))
    }

    /// Asks the target to abort an attempt whose sender is gone, and follows its decision.
    async fn settle_frozen(
        &self,
        state: &ShardState,
        Transfer { attempt, slots, .. }: &Transfer,
    ) -> Result<(), Halt> {
        let is_committed = match state.catalog.running(attempt.move_id) {
            Some(running) => match self
                .change_shard(self.shards.map()?.shard(running.to)?, Operation::Abort(*attempt))
                .await?
            {
                Outcome::Configured => false,
                Outcome::Unmet { .. } => true,
                _ => return Err(Halt::Retry("the target must be readmitted first".into())),
            },
            // A readmission has recorded the move.
            None => state.catalog.shard(state.id).is_none_or(|own| own.slots.count_in(slots) == 0),
        };
        let end = if is_committed { Operation::Release(*attempt) } else { Operation::Thaw(*attempt) };
        self.change_here(end).await?;
        Ok(())
    }

    async fn give_up(&self, running: &Move, reason: &str) -> Result<(), Halt> {
        // The hash slots may be frozen. The next step settles them first.
        if self.change_here(Operation::Abandon(running.id)).await? == Outcome::Configured {
            tracing::warn!(to = running.to.0, reason, "a move of hash slots is given up");
            self.record(running, Some(reason)).await?;
        }
        Ok(())
    }

    /// Removes a move from the catalog. A failure ends the whole plan.
    async fn record(&self, running: &Move, failure: Option<&str>) -> Result<(), Error> {
        let amended = self.amend(|catalog| {
            if catalog.running(running.id).is_none() {
                return Ok(());
            }
            match failure {
                None => catalog.complete_move(),
                Some(reason) => {
                    (catalog.moves, catalog.is_cancelled, catalog.failure) =
                        (Vec::new(), false, reason.into())
                }
            }
            if catalog.moves.is_empty() {
                catalog.shards.retain(|shard| shard.phase != Phase::Draining || !shard.slots.is_empty());
                let draining = catalog.shards.iter_mut().filter(|shard| shard.phase == Phase::Draining);
                draining.for_each(|shard| shard.phase = Phase::Active);
            }
            Ok(())
        });
        amended.await?;
        self.store_catalog().await
    }

    /// Stores the newest catalog that this node knows in the log of its shard.
    pub(super) async fn store_catalog(&self) -> Result<(), Error> {
        let newest = Arc::clone(&self.shards.known().ok_or(Error::Internal)?.stored);
        if self.node.shard().is_some_and(|state| state.catalog.epoch < newest.epoch) {
            self.change_here(Operation::Learn(newest)).await?;
        }
        Ok(())
    }

    /// Removes the keys of other shards, in one pass over the store.
    async fn purge(&self) -> Result<(), Error> {
        let mut from = Slot(0);
        while let Outcome::Number { value: next @ 1.., .. } = self.change_here(Operation::Purge(from)).await?
        {
            from = Slot(next as u32);
            sleep(PURGE_PAUSE).await;
        }
        Ok(())
    }
}
