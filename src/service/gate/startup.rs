//! The time between the start of a node and its first state.
//!
//! A node that joins or restarts may have an empty store until a leader sends or commits its entries. It must not
//! conclude from that store that the cluster has no users.

use std::sync::atomic::Ordering::Relaxed;

use tokio::time::{Duration, Instant, sleep};

use super::phase::Gate;
use crate::platform::boxed::boxed;
use crate::raft::Consistency;
use crate::service::error::Error;
use crate::service::kv::Kv;

/// Maximum time that a login waits for a starting node.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(10);

/// How often it checks the node.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

const LOADING: Error = Error::Unavailable("the node is starting and waiting for data from its cluster");

impl Gate {
    /// The service, or [`Error::Unavailable`] until the node has a state.
    pub(crate) fn loaded(&self) -> Result<&Kv, Error> {
        let kv = self.kv()?;
        if kv.node.store_status().is_initialized { Ok(kv) } else { Err(LOADING) }
    }

    /// Whether the node has a state, and knows the rights of a client without a login. From then on, this takes no lock.
    pub(crate) fn has_started(&self) -> bool {
        let knows_rights =
            |kv: &Kv| kv.access.requires_login() || !kv.accounts.logins.awaits_default_user.load(Relaxed);
        if !self.started.load(Relaxed) && self.loaded().is_ok_and(knows_rights) {
            self.started.store(true, Relaxed);
        }
        self.started.load(Relaxed)
    }

    /// As [`Gate::wait_for_accounts`], but without a barrier once the node has started.
    pub(crate) async fn wait_for_start(&self) -> Result<&Kv, Error> {
        match self.kv() {
            Ok(kv) if self.has_started() && kv.accounts.can_check_logins() => Ok(kv),
            _ => boxed(self.wait_for_accounts()).await,
        }
    }

    /// Waits until the node knows whether the cluster has users.
    pub(crate) async fn wait_for_accounts(&self) -> Result<&Kv, Error> {
        let deadline = Instant::now() + LOGIN_TIMEOUT;
        let kv = loop {
            match self.loaded().and_then(|kv| kv.accounts.can_check_logins().then_some(kv).ok_or(LOADING)) {
                Err(_) if Instant::now() < deadline => sleep(CHECK_INTERVAL).await,
                result => break result?,
            }
        };
        if !kv.node.has_users() && kv.node.contact().leader().is_some() {
            // The first user may be in an entry that this node has not applied yet.
            kv.node.reads().barrier(Consistency::Linearizable, kv.config.deadline()).await?;
        }
        Ok(kv)
    }
}
