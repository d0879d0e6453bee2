//! Changes the placement rules, and finds the rules that recent requests need.
//!
//! ```text
//! count --> propose in the catalog --> each shard stores the proposal, and counts again --> raise revisions
//!       --> decide in the catalog
//! ```
//!
//! The checks before the proposal only spare the keys of a hopeless one their pause. Any node may carry a proposal out, and
//! the leader of shard 0 does, in case its author is gone.
//!
//! Invariant: rules take effect only if every shard has found no key to lose after it has stored this very proposal.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::catalog::{Moves, check_rules_at_rest, conflict, state_of};
use crate::model::{Catalog, KeyScope, Operation, Outcome, Phase, Placement, Rule, Rules, Shard};
use crate::platform::boxed::{join_all, try_join_all};
use crate::service::error::Error;
use crate::service::message::StatusRequest;

/// How long a shard may take to count its keys.
const COUNT_TIMEOUT: Duration = Duration::from_secs(60);

const CHECK_INTERVAL: Duration = Duration::from_millis(25);

/// How long a forecast waits for each member.
const MEMBER_TIMEOUT: Duration = Duration::from_secs(1);

impl Moves {
    /// Sets the rule of a scope, or removes it. Returns all rules.
    pub(crate) async fn place(
        &self,
        scope: KeyScope,
        placement: Option<Placement>,
        is_dry_run: bool,
    ) -> Result<Vec<Rule>, Error> {
        scope.check().map_err(Error::InvalidArgument)?;
        let current = self.current_catalog().await?;
        let rules = current.rules.with(&scope, placement);
        if rules == current.rules {
            return Ok(rules.list().to_vec());
        }
        rules.check_count("placement").or_else(conflict)?;
        let propose = |catalog: &mut Catalog| {
            check_rules_at_rest(catalog)?;
            if !catalog.moves.is_empty() || catalog.shards.iter().any(|shard| shard.phase != Phase::Active) {
                return conflict(
                    "a shard is joining or hash slots are moving: wait for that, or cancel the moves",
                );
            }
            if (&catalog.rules, catalog.layout, catalog.shards.len())
                != (&current.rules, current.layout, current.shards.len())
            {
                return conflict("the shards or the placement rules have just changed: try again");
            }
            catalog.proposal = Some((rules.clone(), catalog.epoch + 1));
            Ok(Arc::new(Catalog { epoch: catalog.epoch + 1, ..catalog.clone() }))
        };
        let draft = propose(&mut Catalog::clone(&current))?;
        self.check_shards(&draft).await?;
        self.check_keys(&draft).await?;
        self.needed_raises(&draft).await?;
        if !is_dry_run {
            self.become_shard().await?;
            let decided = self.decide(&self.amend(propose).await?).await;
            // The leader of shard 0 may have decided first.
            let catalog = self.current_catalog().await.map_err(|_| Error::UnknownOutcome)?;
            if catalog.rules != rules {
                let is_open = catalog.proposal.is_some();
                decided.map_err(|error| if is_open { Error::UnknownOutcome } else { error })?;
                return conflict("a shard has not confirmed the rules: try again");
            }
            join_all(catalog.shards.iter().map(|shard| self.await_recount(shard, catalog.epoch))).await;
        }
        Ok(rules.list().to_vec())
    }

    /// Puts the proposal of a catalog into effect, or withdraws it.
    pub(super) async fn decide(&self, proposed: &Arc<Catalog>) -> Result<(), Error> {
        let confirmed = self.confirm(proposed).await;
        let decide = |catalog: &mut Catalog| {
            let proposal = catalog.proposal.take_if(|found| Some(&*found) == proposed.proposal.as_ref());
            // A restored shard has other keys than the one that has confirmed.
            if let Some((rules, _)) =
                proposal.filter(|_| confirmed.is_ok() && catalog.layout == proposed.layout)
            {
                catalog.rules = rules;
                catalog.layout += u64::from(catalog.shards.len() > 1);
            }
            Ok(())
        };
        self.amend(decide).await?;
        confirmed
    }

    /// Has every shard store the proposal, and prepares them for its rules.
    async fn confirm(&self, proposed: &Arc<Catalog>) -> Result<(), Error> {
        let store = proposed.shards.iter().map(|shard| async move {
            match self.change_shard(shard, Operation::Learn(Arc::clone(proposed))).await? {
                Outcome::Configured => Ok(()),
                _ => conflict(format!("shard {} has not stored the rules", shard.id)),
            }
        });
        try_join_all(store).await?;
        self.check_keys(proposed).await?;
        self.raise_revisions(proposed).await
    }

    /// Waits until a shard serves the keys that it has gained. One that does not respond catches up by itself.
    async fn await_recount(&self, shard: &Shard, epoch: u64) {
        let deadline = Instant::now() + COUNT_TIMEOUT;
        while let Some(state) = self.details(shard).await.ok().as_ref().and_then(state_of)
            && (state.catalog.epoch < epoch || state.needs_recount())
            && Instant::now() < deadline
        {
            sleep(CHECK_INTERVAL).await;
        }
    }

    async fn check_shards(&self, catalog: &Catalog) -> Result<(), Error> {
        let checks = catalog.shards.iter().map(|shard| async move {
            if self.details(shard).await?.is_detached {
                return conflict(format!("shard {} must be readmitted first", shard.id));
            }
            Ok(())
        });
        try_join_all(checks).await.map(drop)
    }

    /// Fails if the proposal gives an existing key to another shard.
    async fn check_keys(&self, proposed: &Arc<Catalog>) -> Result<(), Error> {
        if proposed.shards.len() == 1 {
            return Ok(());
        }
        let deadline = Instant::now() + COUNT_TIMEOUT;
        let counts =
            proposed.shards.iter().map(|shard| self.shards.count_misplaced(shard, proposed, deadline));
        match try_join_all(counts).await?.into_iter().sum() {
            0_u64 => Ok(()),
            keys => conflict(format!(
                "the rule would give existing keys to another shard ({keys} of them): delete them first, or narrow the rule"
            )),
        }
    }

    /// The number of recent requests to this cluster that a second shard would reject under `rules`, and the rules that
    /// would let them pass. Members that do not respond are left out.
    pub(super) async fn forecast(&self, rules: &Rules) -> (u64, Vec<Rule>) {
        let others =
            self.node.peer_addresses().into_iter().filter(|(node, _)| *node != self.node.identity().1);
        let statuses = others.map(|(_, address)| async move {
            let request = StatusRequest { is_confirmed: false, is_detailed: true };
            self.shards.introduce(&address, request, Instant::now() + MEMBER_TIMEOUT).await.ok()?.ok()
        });
        let mut recent = self.shards.cross_slot.recent();
        for status in join_all(statuses).await.into_iter().flatten() {
            recent.extend(status.crossings.into_iter().map(|kind| (kind.clone().decode(), kind.count)));
        }
        recent.retain(|(crossing, _)| !crossing.is_allowed_by(rules));
        let total = recent.iter().map(|(_, count)| count).sum::<u64>();
        let mut scopes: Vec<_> = recent.into_iter().map(|(crossing, _)| crossing.scope).collect();
        scopes.sort();
        let mut needed: Vec<Rule> = Vec::new();
        for scope in scopes {
            if !needed.iter().any(|rule| rule.scope.covers(&scope)) {
                needed.push(Rule { scope, mode: Placement::Together });
            }
        }
        needed.retain(|rule| !rules.list().contains(rule));
        (total, needed)
    }
}
