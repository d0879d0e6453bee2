//! The audit trail: who did what to accounts, members and settings through this node, and who cleared all keys.

use std::future::Future;
use std::sync::Arc;

use super::authorizer::Authorizer;
use crate::model::{Principal, Timestamp};
use crate::platform::boxed::boxed;
use crate::service::caller::Origin;
use crate::service::context::{Context, Requester};
use crate::service::error::Error;
use crate::service::logins::Logins;
use crate::service::stats::{NO_HISTORY, StatsHistory};
use crate::storage::history::Audit;

/// Most entries of an answer.
const MOST: usize = 1_000;

/// The audit trail of this node.
pub(crate) struct AuditTrail {
    pub(in crate::service) access: Arc<Authorizer>,
    pub(in crate::service) logins: Arc<Logins>,
    pub(in crate::service) past: Option<Arc<StatsHistory>>,
}

impl AuditTrail {
    /// The newest entries of the node's audit trail that are older than `before`, newest first. For admins.
    pub(crate) async fn audit(
        &self,
        principal: &Principal,
        before: Option<Timestamp>,
        most: usize,
    ) -> Result<Vec<Audit>, Error> {
        self.access.administers(principal).await?;
        let before = before.unwrap_or(Timestamp(u64::MAX));
        self.past.as_ref().ok_or(NO_HISTORY)?.audit(before, most.min(MOST)).await
    }

    /// Notes an action in the audit trail and in the log of the process.
    pub(crate) fn note(&self, caller: &Requester, action: &str, about: &str) {
        self.note_of(&self.author(&caller.principal), action, about, &caller.origin);
    }

    /// Runs an action that needs an admin, with an entry in the audit trail.
    pub(crate) async fn as_admin<T>(
        &self,
        caller: &Requester,
        action: &str,
        about: &str,
        work: impl Future<Output = Result<T, impl Into<Error>>> + Send,
    ) -> Result<T, Error> {
        self.access.administers_by(&caller.principal, caller.command).await?;
        self.audited(caller, action, about, work).await
    }

    /// Runs an action that the caller may do. The trail notes it first, because a change goes on when the client hangs
    /// up. A second entry, `<action>-failed`, notes a failure with its code.
    pub(crate) async fn audited<T>(
        &self,
        caller: &Requester,
        action: &str,
        about: &str,
        work: impl Future<Output = Result<T, impl Into<Error>>> + Send,
    ) -> Result<T, Error> {
        self.audited_as(&self.author(&caller.principal), &caller.origin, action, about, work).await
    }

    /// As [`AuditTrail::audited`], for a user who has no principal yet.
    pub(crate) async fn audited_as<T>(
        &self,
        user: &str,
        origin: &Origin,
        action: &str,
        about: &str,
        work: impl Future<Output = Result<T, impl Into<Error>>> + Send,
    ) -> Result<T, Error> {
        self.note_of(user, action, about, origin);
        boxed(work).await.map_err(Into::into).inspect_err(|error| {
            let about = format!("{about} ({})", error.code().name());
            self.note_of(user, &format!("{action}-failed"), about.trim_start(), origin);
        })
    }

    /// Runs a write that clears all keys, with entries as those of [`AuditTrail::audited`].
    pub(crate) async fn audited_clear<T>(
        &self,
        context: &Context<'_>,
        write: impl Future<Output = Result<T, impl Into<Error>>> + Send,
        has_cleared: fn(&T) -> bool,
    ) -> Result<T, Error> {
        let caller = Requester { principal: *context.principal, ..context.requester.clone() };
        let reply = self.audited(&caller, "clear", &self.access.token_of(context.principal), write).await?;
        if !has_cleared(&reply) {
            self.note(&caller, "clear-failed", "(aborted)");
        }
        Ok(reply)
    }

    /// Notes a clear that a script has made. Only its result shows it.
    pub(crate) fn note_clear(&self, context: &Context<'_>) {
        let token = self.access.token_of(context.principal);
        self.note_of(&self.author(context.principal), "clear", &token, &context.requester.origin);
    }

    /// As [`AuditTrail::note_of`], but equal entries are written once in ten minutes: a connection pool must not flood the trail.
    pub(crate) fn note_once(&self, user: &str, action: &str, about: &str, origin: &Origin) {
        if self.logins.is_first((action, user, about), origin.address) {
            self.note_of(user, action, about, origin);
        }
    }

    /// The name of `principal` in the audit trail. To be read before an action that may end the caller's session.
    fn author(&self, principal: &Principal) -> String {
        match principal {
            Principal::Node => Principal::NODE_NAME.to_owned(),
            principal => self.access.name_of(principal).unwrap_or_default(),
        }
    }

    /// Notes an action of a user, proven or only claimed.
    pub(crate) fn note_of(&self, user: &str, action: &str, about: &str, origin: &Origin) {
        let address = origin.address.map(|address| address.to_string()).unwrap_or_default();
        tracing::info!(target: "kvorum::audit", action, user, about, address, "audit");
        if let Some(past) = self.past.as_ref() {
            past.add_audit(action, user, about, address);
        }
    }
}
