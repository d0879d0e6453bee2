//! Admits an empty cluster as a new shard, or a restored one in the place of its former self.

use std::cmp::Ordering;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::catalog::{DETAILS, Moves, addresses, check_rules_at_rest, conflict, state_of};
use crate::model::{
    Catalog, Operation, Outcome, Phase, RegistryChange, Rule, Shard, ShardId, ShardState, SlotSet, Version,
};
use crate::platform::boxed::join_all;
use crate::raft::{CallError, Rejection};
use crate::service::error::Error;
use crate::service::message::StatusReply;
use crate::service::shards::require_floor;

/// How long a request waits until its shard is active. The admission goes on afterwards.
const ADMISSION_TIMEOUT: Duration = Duration::from_secs(20);

const CHECK_INTERVAL: Duration = Duration::from_millis(25);

/// The catalog of a readmitted shard starts this far above the highest epoch. Shards that cannot be reached may be ahead of
/// the others.
const EPOCH_STEP: u64 = 1 << 20;

/// The result of adding a shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Admission {
    pub(crate) id: ShardId,
    /// Whether the cluster is a restored or recovered shard.
    pub(crate) is_readmission: bool,
    /// If this is the second shard: the atomic requests of the last one to two hours that would fail from now on.
    pub(crate) cross_slot_requests: Option<u64>,
    /// The rules that would let those requests pass.
    pub(crate) suggested_rules: Vec<Rule>,
}

/// The options of adding a shard.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct AddOptions {
    pub(crate) is_dry_run: bool,
    /// The shards that do not respond are lost for good, so shard 0 can be readmitted without their maps.
    pub(crate) is_forced: bool,
}

impl Moves {
    /// Admits the cluster of the node that listens to peers at `address`. It owns no hash slots until a rebalance. A
    /// cluster that is a shard already stays as it is.
    pub(crate) async fn add(&self, address: &str, options: AddOptions) -> Result<Admission, Error> {
        if self.node.name().is_empty() {
            return conflict("this node does not listen to peers: set peer.listen");
        }
        let status = self.introduce(address).await?;
        let (cluster, known) = (u128::from(status.cluster), self.shards.known());
        let theirs = state_of(&status);
        let is_related =
            |theirs: &&ShardState| known.as_ref().is_some_and(|map| map.stored.id == theirs.catalog.id);
        if let Some(theirs) = theirs
            .as_ref()
            .filter(is_related)
            .filter(|theirs| theirs.is_detached && theirs.cluster != cluster)
        {
            self.readmit(theirs, &status, options).await?;
            return Ok(Admission {
                id: theirs.id,
                is_readmission: true,
                cross_slot_requests: None,
                suggested_rules: Vec::new(),
            });
        }
        let catalog = self.current_catalog().await?;
        let forecast =
            if catalog.shards.len() == 1 { Some(self.forecast(&catalog.rules).await) } else { None };
        if catalog.shards.iter().all(|shard| shard.cluster != cluster) {
            self.check_level(&catalog, address, &status).await?;
        }
        let enter = |catalog: &mut Catalog| enter(catalog, address, &status, theirs.as_ref());
        let mut id = enter(&mut Catalog::clone(&catalog))?;
        if !options.is_dry_run {
            self.become_shard().await?;
            id = self.amend(enter).await?;
            self.await_admission(id, cluster).await?;
        }
        let (cross_slot_requests, rules) = forecast.unzip();
        Ok(Admission {
            id,
            is_readmission: false,
            cross_slot_requests,
            suggested_rules: rules.unwrap_or_default(),
        })
    }

    async fn introduce(&self, address: &str) -> Result<StatusReply, Error> {
        match self.shards.introduce(address, DETAILS, self.patience()).await {
            Ok(Ok(status)) => Ok(status),
            Ok(Err(error)) => {
                Err(Error::Unreachable(format!("the cluster at {address} is not ready: {error}")))
            }
            Err(CallError::Refused(Rejection::Secret)) => conflict(format!(
                "{address} has another cluster secret: give all shards the same cluster.secret_file"
            )),
            Err(CallError::Refused(reason @ Rejection::Outdated)) => conflict(format!("{address}: {reason}")),
            Err(CallError::Refused(reason)) => {
                Err(Error::Unreachable(format!("{address} is not ready: {reason}")))
            }
            Err(error) => Err(Error::Unreachable(format!("{address}: {error}"))),
        }
    }

    /// A new shard needs the highest level of the others. A lower one could not store what they give it, and a higher one
    /// could not work with their nodes of the previous release. A shard that is down counts with its last known level.
    async fn check_level(&self, catalog: &Catalog, address: &str, new: &StatusReply) -> Result<(), Error> {
        let first = self.status(catalog.shard(ShardId::FIRST).ok_or(Error::Internal)?).await?;
        let known = catalog.shards.iter().filter_map(|shard| self.shards.last_status(shard));
        let level =
            known.chain([first]).map(|status| status.level).fold(self.node.level().0.into(), u32::max);
        let advice = match new.level.cmp(&level) {
            Ordering::Equal => return Ok(()),
            Ordering::Less => "run `kvorum cluster level raise` on that node".to_owned(),
            Ordering::Greater => format!(
                "run `kvorum cluster level raise` on a node of each existing shard, or create the new one again with \
                 cluster.max_level = {level}"
            ),
        };
        conflict(format!(
            "{address} is at feature level {}, and this cluster at {level}: {advice}",
            new.level
        ))
    }

    async fn await_admission(&self, id: ShardId, cluster: u128) -> Result<(), Error> {
        let deadline = Instant::now() + ADMISSION_TIMEOUT;
        loop {
            let catalog = self.current_catalog().await.map_err(|_| Error::UnknownOutcome)?;
            match catalog.shard(id).filter(|shard| shard.cluster == cluster) {
                None => return conflict("the cluster has received keys or joined other shards meanwhile"),
                Some(shard) if shard.phase != Phase::Joining => return Ok(()),
                Some(_) if Instant::now() < deadline => sleep(CHECK_INTERVAL).await,
                Some(_) => {
                    return Err(Error::Unconfirmed(format!(
                        "shard {id} has not joined yet: it does once it is reachable"
                    )));
                }
            }
        }
    }

    /// As the leader of shard 0: gives a joining shard its id, the scripts, the libraries and the accounts.
    pub(super) async fn admit(&self, shard: &Shard) -> Result<(), Error> {
        let catalog = Arc::clone(&self.shards.map()?.stored);
        let join = Operation::Join { id: shard.id, cluster: shard.cluster, catalog };
        let has_joined = self.change_shard(shard, join).await? == Outcome::Configured;
        if has_joined {
            self.shards.copy_accounts_to(shard, Instant::now() + ADMISSION_TIMEOUT).await?;
            self.shards.copy_policy_to(shard, self.patience()).await?;
            // The new shard may have seeds of its own.
            self.change_shard(shard, Operation::Registry(RegistryChange::Redelivery(false))).await?;
            for change in self.node.registry().changes().collect::<Vec<_>>() {
                self.change_shard(shard, Operation::Registry(change)).await?;
            }
            self.shards.copy_libraries_to(shard, self.patience()).await?;
            self.shards.copy_eviction_rules(Some(shard), self.patience()).await?;
        }
        let is_meant = |listed: &Shard| listed.cluster == shard.cluster && listed.phase == Phase::Joining;
        self.amend(|catalog| {
            catalog.shards.retain(|listed| has_joined || !is_meant(listed));
            catalog
                .shards
                .iter_mut()
                .filter(|listed| is_meant(listed))
                .for_each(|listed| listed.phase = Phase::Active);
            Ok(())
        })
        .await
    }

    /// Puts a restored cluster into the place of its shard. It gets the hash slots that the shard has now.
    async fn readmit(
        &self,
        theirs: &ShardState,
        status: &StatusReply,
        AddOptions { is_dry_run, is_forced }: AddOptions,
    ) -> Result<(), Error> {
        let (id, cluster) = (theirs.id, u128::from(status.cluster));
        require_floor(&format!("the restored shard {id}"), status)?;
        self.shards.learn(&theirs.catalog, theirs.is_move_done(), false);
        let highest = self.survey(id, cluster, is_forced).await?.max(status.revision);
        let revision = highest + Version(highest).restore_step(self.node.now().0);
        let map = self.shards.known().ok_or(Error::Internal)?;
        if map.stored.shard(id).is_none() {
            return conflict(format!(
                "shard {id} has been removed since: restore the backup as a cluster of its own"
            ));
        }
        if is_dry_run {
            return Ok(());
        }
        let done = map.stored.moves.first().filter(|first| map.is_move_done || first.id == theirs.done_move);
        let replace = |catalog: &mut Catalog| {
            if done
                .is_some_and(|done| (done.from == id || done.to == id) && catalog.running(done.id).is_some())
            {
                catalog.complete_move();
            }
            let listed = catalog.shard_mut(id).ok_or(Error::Internal)?;
            if listed.cluster != cluster {
                (listed.cluster, listed.members) = (cluster, addresses(status.members.clone()));
                // Its keys and positions are others now.
                catalog.layout += 1;
            }
            Ok(())
        };
        let catalog = if id == ShardId::FIRST {
            let mut catalog = Catalog { epoch: map.stored.epoch + EPOCH_STEP, ..Catalog::clone(&map.stored) };
            replace(&mut catalog).map(|()| Arc::new(catalog))?
        } else {
            self.check_first_is_readmitted()?;
            self.amend(replace).await?;
            self.current_catalog().await?
        };
        let listed = catalog.shard(id).ok_or(Error::Internal)?;
        let readmit = Operation::Readmit {
            cluster,
            catalog: Arc::clone(&catalog),
            owned: listed.slots.clone(),
            revision,
        };
        if self.change_shard(listed, readmit).await? != Outcome::Configured {
            return conflict(format!("the cluster cannot take the place of shard {id}"));
        }
        if id != ShardId::FIRST {
            self.shards.copy_accounts_to(listed, self.patience()).await?;
            self.shards.copy_libraries_to(listed, self.patience()).await?;
            self.shards.copy_eviction_rules(Some(listed), self.patience()).await?;
        }
        self.spread(&catalog, &catalog).await;
        Ok(())
    }

    /// Only an operator knows that the old shards are lost for good, so the error names the command.
    fn check_first_is_readmitted(&self) -> Result<(), Error> {
        if self.node.shard().is_some_and(|own| own.id == ShardId::FIRST && own.is_detached) {
            return Err(Error::Unreachable(format!(
                "shard 0 serves nothing until it is readmitted too: if all old shards are lost for good, run `kvorum \
                 shard add {} --yes --force --data-dir DIR` on that node, then try again",
                self.node.name()
            )));
        }
        Ok(())
    }

    /// As the leader of shard 0: tells the shards that have missed its readmission, and so still ask its old nodes.
    pub(super) async fn announce_readmission(&self, catalog: &Arc<Catalog>) {
        let has_missed = |shard: &Shard| {
            let status = self.shards.last_status(shard).filter(|_| !self.shards.is_down(shard));
            status.is_some_and(|status| status.epoch / EPOCH_STEP < catalog.epoch / EPOCH_STEP)
        };
        if catalog.shards.iter().any(|shard| shard.phase != Phase::Joining && has_missed(shard)) {
            self.spread(catalog, catalog).await;
        }
    }

    /// Asks all shards for their maps, and ends a move out of the lost one. Returns the highest revision.
    async fn survey(&self, lost: ShardId, restored: u128, is_forced: bool) -> Result<u64, Error> {
        let map = self.shards.known().ok_or(Error::Internal)?;
        let others = || map.stored.shards.iter().filter(|shard| shard.cluster != restored);
        let statuses = join_all(others().map(|shard| self.details(shard))).await;

        let mut revision = 0;
        for (shard, status) in others().zip(statuses) {
            let is_target =
                map.stored.moves.first().is_some_and(|first| (first.from, first.to) == (lost, shard.id));
            match status {
                Ok(status) if shard.id == lost && !status.is_detached => {
                    return conflict(format!("shard {lost} is still serving: stop its nodes for good first"));
                }
                Ok(status) => {
                    revision = revision.max(status.revision);
                    if let Some(staged) =
                        state_of(&status).and_then(|state| state.staged().cloned()).filter(|_| is_target)
                    {
                        self.change_shard(shard, Operation::Abort(staged.attempt)).await?;
                    }
                }
                // Shard 0 has lost the catalog, so any other shard may own hash slots that the backup does not show.
                Err(_) if lost == ShardId::FIRST && shard.id != lost && !is_forced => {
                    return Err(Error::Unreachable(format!(
                        "shard {} does not respond, and may own hash slots that have moved since the backup: start it \
                         first, or use --force if it is lost for good",
                        shard.id
                    )));
                }
                // Only the target knows whether it has taken hash slots from the lost shard.
                Err(error) if is_target && lost != ShardId::FIRST => {
                    let target = shard.id;
                    return Err(Error::Unreachable(format!(
                        "shard {lost} was moving hash slots to shard {target}: start or readmit that one first ({error})"
                    )));
                }
                Err(_) => {}
            }
        }
        Ok(revision)
    }
}

/// Adds a cluster to the catalog, and returns its id.
fn enter(
    catalog: &mut Catalog,
    address: &str,
    status: &StatusReply,
    theirs: Option<&ShardState>,
) -> Result<ShardId, Error> {
    let cluster = u128::from(status.cluster);
    let is_taken = |theirs: &ShardState| {
        let is_listed = theirs.catalog.shards.iter().any(|shard| shard.cluster == cluster);
        !theirs.owned.is_empty() || (is_listed && theirs.catalog.id != catalog.id)
    };
    match catalog.shards.iter().find(|shard| shard.cluster == cluster) {
        Some(shard) if shard.id == ShardId::FIRST => {
            return conflict(format!("{address} is a member of shard 0"));
        }
        Some(shard) => return Ok(shard.id),
        None if theirs.is_some_and(is_taken) => {
            return conflict(format!("{address} belongs to other shards"));
        }
        None if status.keys > 0 => {
            return conflict(format!(
                "{address} has {} keys: only an empty cluster can become a shard",
                status.keys
            ));
        }
        None => {}
    }
    check_rules_at_rest(catalog)?;
    let free = (0..=u8::MAX).map(ShardId).find(|id| catalog.shard(*id).is_none());
    let Some(id) = free else { return conflict("the maximum of 256 shards is reached") };
    let members = addresses(status.members.clone());
    catalog.shards.push(Shard { id, cluster, phase: Phase::Joining, slots: SlotSet::default(), members });
    catalog.shards.sort_by_key(|shard| shard.id);
    Ok(id)
}
