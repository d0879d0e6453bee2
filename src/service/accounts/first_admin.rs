//! The first admin of a new cluster, where the configuration names one.

use std::sync::atomic::Ordering::{self, Relaxed};
use std::time::Duration;

use super::login::{Accounts, new_password, user_name};
use crate::model::{AccountChange, Permissions, Principal};
use crate::platform::auth::Hidden;
use crate::raft::Consistency;
use crate::service::error::Error;

/// Time between two tries.
const AGAIN: Duration = Duration::from_millis(200);

impl Accounts {
    /// Keeps the node unready until [`Accounts::begin_with_admin`] succeeds, so that clients of a ready node can log in.
    pub(crate) fn await_admin(&self) {
        self.logins.awaits_admin.store(true, Ordering::Relaxed);
    }

    /// Ends that wait if the cluster has got a user in another way. Returns whether it has one.
    pub(crate) fn end_admin_wait(&self) -> bool {
        let has_users = self.node.has_users();
        if has_users {
            self.logins.awaits_admin.store(false, Ordering::Relaxed);
        }
        has_users
    }

    /// Makes an admin called `name` if there is no user. Returns once there is one. All nodes try, and one succeeds.
    ///
    /// # Errors
    /// The name or the password is invalid. The node stays unready until somebody corrects the file.
    pub(crate) async fn begin_with_admin(&self, name: &str, password: Hidden<String>) -> Result<(), Error> {
        let made = self.make_admin(name, password).await;
        if made.is_ok() {
            self.logins.awaits_admin.store(false, Ordering::Relaxed);
        }
        made
    }

    async fn make_admin(&self, name: &str, password: Hidden<String>) -> Result<(), Error> {
        let (name, password) = (user_name(name)?, new_password(password)?);
        let password = self.logins.passwords.hash(password).await?;
        loop {
            // A node that joins must receive the users before it looks for them.
            let barrier = self.node.reads().barrier(Consistency::Linearizable, self.config.deadline()).await;
            if barrier.is_ok() && self.node.has_users() {
                return Ok(());
            }
            let (permissions, password) = (Permissions::ALL, Some(password.clone()));
            let change = AccountChange::AddUser { name: name.clone(), password, permissions };
            if barrier.is_ok() && self.account(&Principal::Node.into(), change).await.is_ok() {
                self.audit.note(&Principal::Node.into(), "user-add", &format!("{name}, admin"));
                return Ok(());
            }
            tokio::time::sleep(AGAIN).await;
        }
    }

    /// Whether this node knows by now if the cluster has users.
    pub(crate) fn can_check_logins(&self) -> bool {
        if self.logins.awaits_default_user.load(Relaxed) {
            return false;
        }
        let awaits_admin = self.logins.awaits_admin.load(Relaxed);
        self.node.has_users() || self.node.contact().last_seen().is_some() && !awaits_admin
    }
}
