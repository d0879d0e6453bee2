//! [`Provision`]: stores the users and the cluster settings that the configuration declares.
//!
//! Every member does this, and writes only differences. It applies a declaration at its start and after a change of the
//! files, so members whose files differ for a while do not keep undoing each other.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;

use super::first_admin::FirstAdmin;
use super::follow::{Followed, FollowedUsers};
use super::notes::Flags;
use super::open::Opened;
use super::retry::{await_quorum, settle};
use super::setup::Setup;
use super::store_changes::StoreChanges;
use crate::model::{Principal, RegistryChange};
use crate::service::{Consistency, Error, Gate, Kv};

const POLL_INTERVAL: Duration = Duration::from_secs(1);

pub(super) struct Provision {
    admin: Option<FirstAdmin>,
    /// Present until the directives of `redis-server` are stored.
    flags: Option<Flags>,
    store: StoreChanges,
    /// The settings of a new cluster. The cluster of a `redis-server` is older: it begins as a single server.
    seeds: Vec<RegistryChange>,
    followed: Option<Followed>,
    users: Option<FollowedUsers>,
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
            if redis.acl_file.is_some() {
                kv.accounts.enable_acl_save();
            }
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
            users: FollowedUsers::new(&opened.setup),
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
        // The users of `redis-server` have no login until they are stored.
        let mut has_logins = true;
        if let Some(mut flags) = self.flags.take() {
            let user = settle(|| store_configured_users(kv)).await;
            has_logins = user.is_ok();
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
        if let Some(users) = &mut self.users {
            errors.extend(users.apply(kv).await.into_iter().map(|error| format!("auth.users_dir: {error}")));
        }
        for error in errors.difference(&self.errors) {
            tracing::error!(error, "cannot store a user or a setting of the configuration");
        }
        if errors.is_empty() || !self.is_new && has_logins {
            gate.set_preparing(false);
        }
        self.errors = errors;
    }

    /// Follows the files, and repeats all that has failed. Returns when `stopped` ends.
    pub(super) async fn run(mut self, gate: Arc<Gate>, stopped: impl Future<Output = ()>) {
        let follow = async {
            while let Ok(kv) = gate.kv() {
                self.apply(&gate, kv).await;
                if self.users.is_none() && self.followed.is_none() && self.errors.is_empty() {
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
}

/// Reads the `aclfile` again once there is a quorum, because other members may have loaded a newer one during the wait.
async fn store_configured_users(kv: &Kv) -> Result<(), Error> {
    kv.access.settle(&Principal::Node, Consistency::Linearizable).await?;
    let redis = kv.redis.as_ref().filter(|_| kv.members.peer_addresses().len() > 1);
    let newer = redis.and_then(|redis| redis.read_users()).transpose()?;
    if let Some(redis) = &kv.redis {
        kv.accounts.mark_saved_users(&**redis).await?;
    }
    kv.accounts.prepare_configured_users(newer).await
}
