//! [`Provision`]: stores the users and the cluster settings that the configuration declares.
//!
//! Every member does this, and writes only differences. It applies a declaration at its start and after a change of the
//! files, so members whose files differ for a while do not keep undoing each other.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;

use super::first_admin::FirstAdmin;
use super::follow::Followed;
use super::notes::Flags;
use super::open::Opened;
use super::retry::{await_quorum, settle};
use super::setup::Setup;
use super::store_changes::StoreChanges;
use crate::boxed::spawn_blocking;
use crate::config::read_users;
use crate::disk::Real;
use crate::model::{Principal, RegistryChange};
use crate::service::{Consistency, Error, Gate, Kv};

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The ACL rules of a user.
type Rules = Vec<Vec<u8>>;

pub(super) struct Provision {
    admin: Option<FirstAdmin>,
    /// Present until the directives of `redis-server` are stored.
    flags: Option<Flags>,
    store: StoreChanges,
    /// The settings of a new cluster. The cluster of a `redis-server` is older: it begins as a single server.
    seeds: Vec<RegistryChange>,
    followed: Option<Followed>,
    users_dir: Option<PathBuf>,
    applied: BTreeMap<String, Rules>,
    errors: BTreeSet<String>,
    /// Whether an invalid declaration keeps the node unready. It must not take a running cluster down.
    is_new: bool,
}

impl Provision {
    /// Makes logins and readiness wait for the work. Call this before the gate opens.
    pub(super) fn new(opened: &Opened, gate: &Gate, kv: &Kv) -> Provision {
        let Setup { config, redis, .. } = &opened.setup;
        let is_new = opened.is_new;
        let admin = FirstAdmin::configured(config).filter(|_| !kv.door().has_users);
        if admin.is_some() {
            kv.await_admin();
        }
        if let Some(redis) = redis {
            kv.accounts.configure_users(redis.password.clone(), redis.users.clone());
        }
        let followed = Followed::new(opened);
        let store = StoreChanges::new(opened, kv);
        let has_new_users = is_new && config.auth.users_dir.is_some();
        gate.set_preparing(redis.is_some() || followed.is_some() || store.is_due() || has_new_users);
        Provision {
            admin,
            flags: Flags::new(opened),
            store,
            seeds: if config.peer.listen.is_some() { config.registry.clone() } else { Vec::new() },
            followed,
            users_dir: config.auth.users_dir.clone(),
            applied: BTreeMap::new(),
            errors: BTreeSet::new(),
            is_new,
        }
    }

    /// Does the work on `store.*` that comes before the first request. Only a node that is its own quorum can apply the
    /// changes that early. [`Provision::apply`] repeats and reports a failure.
    pub(super) async fn begin(&mut self, kv: &Kv, is_alone: bool) {
        _ = if is_alone { self.store.apply(kv).await } else { self.store.save().await };
    }

    /// Stores all that is outstanding. Waits for a quorum.
    pub(super) async fn apply(&mut self, gate: &Gate, kv: &Kv) {
        if let Some(admin) = self.admin.take() {
            admin.create(kv).await;
        }
        let mut errors = BTreeSet::new();
        if self.store.is_due() {
            errors.extend(await_quorum(kv).await.err());
        }
        errors.extend(self.store.apply(kv).await.err());
        if let Some(mut flags) = self.flags.take() {
            let user = settle(|| store_configured_users(kv)).await;
            kv.accounts.end_default_user_wait();
            let settings = flags.apply(kv).await;
            if let Err(error) = user.and(settings).and(settle(|| self.seed(kv)).await) {
                errors.insert(error);
                self.flags = Some(flags);
            }
        }
        if let Some(followed) = &mut self.followed {
            followed.apply(kv).await;
        }
        if let Some(directory) = self.users_dir.clone() {
            errors.extend(
                self.declare_users(kv, &directory)
                    .await
                    .into_iter()
                    .map(|error| format!("auth.users_dir: {error}")),
            );
        }
        for error in errors.difference(&self.errors) {
            tracing::error!(error, "cannot store a user or a setting of the configuration");
        }
        if errors.is_empty() || !self.is_new {
            gate.set_preparing(false);
        }
        self.errors = errors;
    }

    /// Follows the files, and repeats all that has failed. Returns when `stopped` ends.
    pub(super) async fn run(mut self, gate: Arc<Gate>, stopped: impl Future<Output = ()>) {
        let follow = async {
            while let Ok(kv) = gate.kv() {
                self.apply(&gate, kv).await;
                if self.users_dir.is_none() && self.followed.is_none() && self.errors.is_empty() {
                    break;
                }
                sleep(POLL_INTERVAL).await;
            }
            std::future::pending().await
        };
        tokio::select! {
            () = follow => {}
            () = stopped => {}
        }
    }

    async fn seed(&self, kv: &Kv) -> Result<(), Error> {
        for seed in &self.seeds {
            match seed {
                RegistryChange::EvictionRules { rules, .. } => kv.eviction.seed(rules).await?,
                // A new node has them already, or has those of its backup.
                RegistryChange::RedeliveryPrefixes(prefixes) if !self.is_new => {
                    kv.settings.seed_prefixes(prefixes).await?
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Returns the errors. An invalid user does not hold up the others.
    async fn declare_users(&mut self, kv: &Kv, directory: &Path) -> Vec<String> {
        let users = match read_users_dir(directory).await {
            Ok(users) => users,
            Err(error) => return vec![error],
        };
        self.applied.retain(|name, _| users.contains_key(name));
        let mut errors = Vec::new();
        for (name, rules) in users {
            match rules {
                Ok(rules) if self.applied.get(&name) == Some(&rules) => {}
                Ok(rules) => match settle(|| declare_user(kv, directory, &name, &rules)).await {
                    Ok(true) => _ = self.applied.insert(name, rules),
                    Ok(false) => {}
                    Err(error) => errors.push(format!("{name}.acl: {error}")),
                },
                Err(error) => errors.push(error),
            }
        }
        errors
    }
}

/// Reads the `aclfile` again once there is a quorum, because other members may have loaded a newer one during the wait.
async fn store_configured_users(kv: &Kv) -> Result<(), Error> {
    kv.access.settle(&Principal::Node, Consistency::Linearizable).await?;
    let redis = kv.redis.as_ref().filter(|_| kv.members.peer_addresses().len() > 1);
    kv.accounts.prepare_configured_users(redis.and_then(|redis| redis.read_users()).transpose()?).await
}

/// Returns false, and stores nothing, if the user's file has changed during the wait for a quorum.
async fn declare_user(kv: &Kv, directory: &Path, name: &str, rules: &Rules) -> Result<bool, Error> {
    kv.access.settle(&Principal::Node, Consistency::Linearizable).await?;
    if read_users_dir(directory).await.is_ok_and(|users| users.get(name) != Some(&Ok(rules.clone()))) {
        return Ok(false);
    }
    kv.accounts.declare_user(name, rules).await.map(|()| true)
}

async fn read_users_dir(directory: &Path) -> Result<BTreeMap<String, Result<Rules, String>>, String> {
    let directory = directory.to_owned();
    spawn_blocking(move || read_users(&Real, &directory)).await.unwrap_or_else(|panic| Err(panic.to_string()))
}
