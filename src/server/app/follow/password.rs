//! [`FollowedPassword`]: gives the admin a password that has changed in its file or variable.
//!
//! The first password that a node sees is no change, so one that was set by hand survives.

use crate::model::PasswordHash;
use crate::platform::auth::Hidden;
use crate::server::app::due_flags::Record;
use crate::server::app::first_admin::FirstAdmin;
use crate::server::app::retry::{await_quorum, settle_briefly};
use crate::server::app::setup::Setup;
use crate::service::{AdminPassword, Error, Kv};

/// The key of the record for the hash of the last password.
const PASSWORD: &str = "admin-password";

pub(super) struct FollowedPassword {
    admin: FirstAdmin,
    /// The password of the record, which saves a hash at each look.
    known: Option<Hidden<String>>,
}

impl FollowedPassword {
    pub(super) fn new(Setup { config, .. }: &Setup) -> Option<FollowedPassword> {
        let admin = FirstAdmin::configured(config).filter(|_| config.auth.follow_admin_password)?;
        Some(FollowedPassword { admin, known: None })
    }

    pub(super) async fn apply(&mut self, kv: &Kv, record: &mut Record) -> Result<(), String> {
        let password = self.admin.read_password().await?;
        if self.known.as_ref().is_some_and(|known| known.0 == password.0) {
            return Ok(());
        }
        await_quorum(kv).await?;
        // The file may have changed during the wait.
        let password = self.admin.read_password().await?;
        let last = record.get(PASSWORD).and_then(|hash| PasswordHash::new(hash.as_str()));
        let is_same = || kv.accounts.is_password(&password, last.clone());
        if last.is_none() || !settle_briefly(is_same).await? {
            let hash = settle_briefly(|| self.store(kv, &password, last.is_some())).await?;
            record.insert(PASSWORD.to_owned(), hash.as_str().to_owned());
        }
        self.known = Some(password);
        Ok(())
    }

    /// Returns the hash for the record.
    async fn store(
        &self,
        kv: &Kv,
        password: &Hidden<String>,
        is_change: bool,
    ) -> Result<PasswordHash, Error> {
        let name = &self.admin.name;
        let source = self.admin.source();
        let hash = kv.accounts.hash_password(password).await?;
        match kv.accounts.compare_admin_password(name, password).await? {
            AdminPassword::Other(admin) if is_change => {
                kv.accounts.set_admin_password(&admin, hash.clone()).await?;
                tracing::info!(name, "the admin has the new password of {source}");
            }
            AdminPassword::Other(_) => {
                tracing::warn!(
                    name,
                    "the admin keeps another password than that of {source}, until that changes"
                );
            }
            AdminPassword::NoAdmin if is_change => {
                tracing::warn!(name, "{source} has changed, but the cluster has no admin of this name");
            }
            AdminPassword::NoAdmin | AdminPassword::Same => {}
        }
        Ok(hash)
    }
}
