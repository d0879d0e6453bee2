//! [`FollowedUsers`]: applies the files of `auth.users_dir`, and turns off a user whose files are removed.
//!
//! A node turns off only a user whose files it has applied itself, and does so once. A node that has the files turns that
//! user on again. So the user is off for good when the last node has lost the files, and one bad mount locks nobody out.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::model::{Principal, UserId};
use crate::platform::boxed::spawn_blocking;
use crate::platform::disk::Real;
use crate::server::app::due_flags::Record;
use crate::server::app::notes::SavedRecord;
use crate::server::app::retry::settle;
use crate::server::app::setup::Setup;
use crate::server::config::{UserFiles, read_users};
use crate::service::{Consistency, Error, Kv};
use crate::storage::directory::Applied;

/// The ACL rules of a user.
type Rules = Vec<Vec<u8>>;

pub(in crate::server::app) struct FollowedUsers {
    directory: PathBuf,
    /// The rules that this run has applied, by the names of their files.
    applied: BTreeMap<String, Rules>,
    /// The ids of the users that any run has applied, by their names. A new user of the same name has another id.
    record: Record,
    saved: SavedRecord,
}

impl FollowedUsers {
    /// `None` without `auth.users_dir`.
    pub(in crate::server::app) fn new(setup: &Setup) -> Option<FollowedUsers> {
        let directory = setup.config.auth.users_dir.clone()?;
        let saved = SavedRecord::read(setup, Applied::Users);
        let record = saved.record.clone().unwrap_or_default();
        Some(FollowedUsers { directory, applied: BTreeMap::new(), record, saved })
    }

    /// Returns the errors. An invalid user does not hold up the others.
    pub(in crate::server::app) async fn apply(&mut self, kv: &Kv) -> Vec<String> {
        let files = match read_files(&self.directory).await {
            Ok(files) => files,
            Err(error) => return vec![error],
        };
        self.applied.retain(|name, _| files.users.contains_key(name) && !kv.accounts.is_withdrawn(name));
        let mut errors = Vec::new();
        for (name, rules) in &files.users {
            match rules {
                Ok(rules) if self.applied.get(name) == Some(rules) => {}
                Ok(rules) => errors.extend(self.declare(kv, name, rules).await.err()),
                Err(error) => errors.push(error.clone()),
            }
        }
        for name in Vec::from_iter(self.record.keys().filter(|name| files.lacks(name)).cloned()) {
            errors.extend(self.withdraw(kv, &name).await.err());
        }
        errors.extend(self.saved.update(&self.record).await.err());
        errors
    }

    /// Stores nothing if the user's files have changed during the wait for a quorum.
    async fn declare(&mut self, kv: &Kv, name: &str, rules: &Rules) -> Result<(), String> {
        let store = || async {
            let files = self.read_with_quorum(kv).await?;
            if files.is_some_and(|files| files.users.get(name) != Some(&Ok(rules.clone()))) {
                return Ok(None);
            }
            kv.accounts.apply_user_files(name, rules).await.map(Some)
        };
        if let Some(id) = settle(store).await.map_err(|error| format!("{name}.acl: {error}"))? {
            self.applied.insert(name.to_owned(), rules.clone());
            self.record.extend(id.map(|id| (name.to_ascii_lowercase(), id.to_string())));
        }
        Ok(())
    }

    /// Stores nothing if the user's files have returned during the wait for a quorum.
    async fn withdraw(&mut self, kv: &Kv, name: &str) -> Result<(), String> {
        let Some(id) = self.record.get(name).and_then(|id| id.parse().ok()) else { return Ok(()) };
        let store = || async {
            if !self.read_with_quorum(kv).await?.is_some_and(|files| files.lacks(name)) {
                return Ok(false);
            }
            if kv.accounts.withdraw_user(UserId(id)).await? {
                tracing::warn!(name, "turned off a user, because its files have left auth.users_dir");
            }
            Ok(true)
        };
        if settle(store)
            .await
            .map_err(|error| format!("{name}.acl is gone, but the user stays on: {error}"))?
        {
            self.record.remove(name);
        }
        Ok(())
    }

    /// `None` if the directory is unreadable.
    async fn read_with_quorum(&self, kv: &Kv) -> Result<Option<UserFiles>, Error> {
        kv.access.settle(&Principal::Node, Consistency::Linearizable).await?;
        Ok(read_files(&self.directory).await.ok())
    }
}

async fn read_files(directory: &Path) -> Result<UserFiles, String> {
    let directory = directory.to_owned();
    spawn_blocking(move || read_users(&Real, &directory)).await.unwrap_or_else(|panic| Err(panic.to_string()))
}
