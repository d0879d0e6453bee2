//! Login, logout and changes of passwords.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::views::{Me, UserView};
use crate::model::limits::MAX_LABEL_BYTES;
use crate::model::{
    AccountChange, Accounted, Command, CredentialId, CredentialKind, Mode, NewCredential, Outcome,
    Permissions, Principal, Transaction, Ttl, User, UserId, UserName,
};
use crate::platform::auth::{Hidden, Password, Presented, Secret};
use crate::platform::boxed::boxed;
use crate::raft::{Consistency, Node};
use crate::service::access::{AuditTrail, Authorizer};
use crate::service::caller::{Origin, SessionChange};
use crate::service::config::Config;
use crate::service::context::{Context, Requester};
use crate::service::error::Error;
use crate::service::logins::{Logins, Verdict};
use crate::service::routing::Router;
use crate::service::shards::Shards;

pub(super) const LAST_ADMIN: &str = "this is the only admin: create another one first";

/// Name and password for a login.
#[derive(Debug)]
pub(crate) struct Credentials {
    /// The name.
    pub(crate) name: String,
    /// The password.
    pub(crate) password: Hidden<String>,
    /// Whether the browser stays logged in after it closes.
    pub(crate) remember: bool,
}

/// The rules for clients without a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Door {
    /// Every operation needs a login.
    pub(crate) must_log_in: bool,
    /// Anybody may make an account.
    pub(crate) may_register: bool,
    /// There are users. The first one becomes an admin.
    pub(crate) has_users: bool,
}

/// The operations on users, sessions and tokens.
pub(crate) struct Accounts {
    pub(in crate::service) node: Arc<Node>,
    pub(in crate::service) config: Config,
    pub(in crate::service) access: Arc<Authorizer>,
    pub(in crate::service) audit: Arc<AuditTrail>,
    pub(in crate::service) logins: Arc<Logins>,
    pub(in crate::service) shards: Arc<Shards>,
    pub(in crate::service) router: Arc<Router>,
}

impl Accounts {
    /// The rules for clients without a session.
    pub(crate) fn door(&self) -> Door {
        let has_users = self.node.has_users();
        let is_required = self.access.requires_login();
        Door {
            must_log_in: is_required || has_users && self.access.open_default_user().is_none(),
            // Where anybody may do everything, anybody may add the first user.
            may_register: !self.logins.awaits_admin.load(Ordering::Relaxed)
                && !self.logins.awaits_default_user.load(Ordering::Relaxed)
                && (self.config.accounts.open_registration || !is_required && !has_users),
            has_users,
        }
    }

    /// Whether a client's credentials are checked. They are ignored while nobody has to log in.
    pub(crate) async fn checks_credentials(&self) -> bool {
        if !self.door().must_log_in && self.node.has_heard_leader(self.config.accounts.max_stale) {
            // They may belong to a first user whom this node has not applied yet. Without a leader, the client
            // stays anonymous. Boxed, so that the future of every request stays small.
            let _ = boxed(self.node.reads().barrier(Consistency::Linearizable, self.config.deadline())).await;
        }
        self.door().must_log_in
    }

    /// As [`Accounts::checks_credentials`]. A token of another issuer, such as a proxy, costs no barrier.
    pub(crate) async fn checks_token(&self, token: &str) -> bool {
        if Presented::has_prefix(token) {
            self.checks_credentials().await || self.node.has_users()
        } else {
            self.door().must_log_in
        }
    }

    /// Begins a session, and returns it with its user. A wrong name is a wrong password too.
    pub(crate) async fn login(
        &self,
        origin: &Origin,
        shown: Credentials,
    ) -> Result<(SessionChange, Me), Error> {
        let password = Password::shown(shown.password).map_err(|_| Error::WrongPassword)?;
        let user = self.check_password(origin, &shown.name, password, Consistency::Linearizable).await?;
        if user.permissions.has_acl_rules() {
            return Err(Error::Conflict(
                "this user has ACL rules, so only Redis clients can log in as it".into(),
            ));
        }
        let session = self.open_session(origin, &user, shown.remember).await?;
        Logins::count(&self.logins.succeeded);
        self.audit.note_of(user.name.as_str(), "login", "", origin);
        let me = match self.me(&session.principal()).await {
            // Concurrent logins of the user have displaced the session already. This login succeeded all the same.
            Err(Error::Unauthenticated) => {
                Me { user: Some(UserView::new(&user, self.node.clock_offset())), credential: None }
            }
            me => me?,
        };
        Ok((session, me))
    }

    /// Makes an account and logs in. The first one is an admin.
    ///
    /// # Errors
    /// [`Error::Forbidden`] if registration is off, [`Error::Conflict`] if the name is taken.
    pub(crate) async fn register(
        &self,
        origin: &Origin,
        wanted: Credentials,
    ) -> Result<SessionChange, Error> {
        // Another node may have added the first user a moment ago.
        self.node.reads().barrier(Consistency::Linearizable, self.config.deadline()).await?;
        if !self.door().may_register {
            return Err(Error::Forbidden);
        }
        let name = user_name(&wanted.name)?;
        let password = new_password(wanted.password)?;
        self.logins.check_throttle("", origin.address)?;
        // Counts as a failed login, so that nobody makes many accounts fast.
        self.logins.throttle.failed("", origin.address);
        let accounts = &self.config.accounts;
        // Without open registration only the first user gets here. Of two at once the store accepts one, because only
        // an admin may make an admin.
        let permissions = match accounts.open_registration {
            true => Permissions::ALL.with_role(accounts.registered_role),
            false => Permissions::ALL,
        };
        let password = Some(self.logins.passwords.hash(password).await?);
        let change = AccountChange::AddUser { name: name.clone(), password, permissions };
        let anonymous = Requester::default();
        let write = self.account(&anonymous, change);
        let made = self.audit.audited_as(name.as_str(), origin, "register", "", write).await;
        let id = UserId(made.map_err(|error| match error {
            Error::Unauthenticated => Error::Forbidden,
            error => error,
        })?);
        // Another node may have applied the change before this one.
        let find = |accounts: &crate::engine::store::Accounts, _| accounts.user(id).cloned();
        let user = self.node.accounts(Consistency::Linearizable, self.config.deadline(), find).await;
        let user = user.ok().flatten().ok_or(Error::UnknownOutcome)?;
        self.open_session(origin, &user, wanted.remember).await
    }

    /// Ends the caller's session or token on all nodes.
    pub(crate) async fn logout(&self, caller: &Requester) -> Result<SessionChange, Error> {
        if let Some(id) = caller.credential() {
            // Read first: a revoked session names no user.
            let name = self.access.name_of(&caller.principal).unwrap_or_default();
            match self.account(caller, AccountChange::Revoke(id)).await {
                Ok(_) | Err(Error::Unauthenticated | Error::NoSuchAccount) => {}
                Err(error) => return Err(error),
            }
            self.audit.note_of(&name, "logout", "", &caller.origin);
        }
        Ok(SessionChange::End)
    }

    /// Changes the caller's password. All old sessions end, and a new one begins.
    ///
    /// # Errors
    /// [`Error::WrongPassword`] if `old` is wrong.
    pub(crate) async fn change_password(
        &self,
        caller: &Requester,
        old: Hidden<String>,
        new: Hidden<String>,
    ) -> Result<SessionChange, Error> {
        let Requester { principal, origin, .. } = caller;
        let (user, is_remembered) = self
            .node
            .accounts(Consistency::Linearizable, self.config.deadline(), |accounts, now| {
                let user = accounts.rights(principal, now).user().cloned();
                let held = caller.credential().and_then(|id| accounts.credential(id));
                (user, held.is_some_and(|held| held.kind == CredentialKind::Remembered))
            })
            .await?;
        let user = user.ok_or(Error::Unauthenticated)?;
        let new = new_password(new)?;
        let old = Password::shown(old).map_err(|_| Error::WrongPassword)?;
        self.check_password(origin, user.name.as_str(), old, Consistency::Linearizable).await?;
        let password = self.logins.passwords.hash(new).await?;
        let change =
            AccountChange::SetPassword { user: user.id, password, epoch: Some(user.epoch), keep: None };
        let write = self.account(caller, change);
        self.audit.audited(caller, "password", "", write).await?;
        let user = User { epoch: user.epoch + 1, ..User::clone(&user) };
        self.open_session(origin, &user, is_remembered).await
    }

    /// The user with this name and password.
    pub(super) async fn check_password(
        &self,
        origin: &Origin,
        name: &str,
        password: Password,
        consistency: Consistency,
    ) -> Result<Arc<User>, Error> {
        boxed(async move {
            let known_as = name.to_ascii_lowercase();
            self.logins.check_throttle(&known_as, origin.address)?;
            let find = |accounts: &crate::engine::store::Accounts, _| {
                let user = UserName::new(name).ok().and_then(|name| accounts.find_user(&name).cloned());
                (user, accounts.is_empty())
            };
            let (user, is_unused) = self.node.accounts(consistency, self.config.deadline(), find).await?;
            if is_unused {
                // There is nothing to guess, and clients of Redis may send a password out of habit.
                return Err(Error::WrongPassword);
            }
            let kept = user
                .as_ref()
                .filter(|user| !user.permissions.is_off())
                .and_then(|user| self.password_of(user));
            let verdict = self.logins.verify(known_as, origin.address, password, kept).await?;
            if verdict == Verdict::Right {
                return user.ok_or(Error::WrongPassword);
            }
            // An unknown name may be a password in the wrong field.
            let name = user.as_ref().map_or("", |user| user.name.as_str());
            // The throttle bounds the entries of new guesses, but not those of repeated ones.
            match verdict {
                Verdict::Repeated => self.audit.note_once(name, "login-failed", "repeated", origin),
                _ => self.audit.note_of(name, "login-failed", "", origin),
            }
            Err(Error::WrongPassword)
        })
        .await
    }

    async fn open_session(
        &self,
        origin: &Origin,
        user: &User,
        remember: bool,
    ) -> Result<SessionChange, Error> {
        let config = &self.config.accounts;
        let (kind, lifetime, idle) = match remember {
            true => (CredentialKind::Remembered, config.remember, None),
            false => (CredentialKind::Session, config.session, Some(config.idle)),
        };
        let secret = Secret::random();
        let new = NewCredential {
            user: user.id,
            kind,
            secret: secret.hash(),
            label: label(&origin.agent),
            permissions: Permissions::ALL,
            lifetime: ttl(lifetime),
            idle: idle.and_then(ttl),
        };
        let principal = Principal::Password { user: user.id, epoch: user.epoch };
        let session =
            CredentialId(self.account(&principal.into(), AccountChange::Issue(Box::new(new))).await?);
        let keep = remember.then_some(lifetime);
        Ok(SessionChange::Begin { session, token: secret.text(session), keep })
    }

    /// Changes accounts. Returns the id of the changed user or credential.
    pub(super) async fn account(&self, caller: &Requester, change: AccountChange) -> Result<u64, Error> {
        self.change_accounts(caller, vec![change]).await
    }

    /// Makes changes in one step, and returns the id of the first. The store does not undo them if one fails, so the
    /// caller checks them first.
    pub(super) async fn change_accounts(
        &self,
        caller: &Requester,
        changes: Vec<AccountChange>,
    ) -> Result<u64, Error> {
        boxed(async move {
            let mode = if changes.len() > 1 { Mode::Multi } else { Mode::Each };
            let commands =
                changes.into_iter().map(|change| Command::Account(self.keep_mark(change))).collect();
            let transaction = Transaction { mode, principal: caller.principal, checks: Vec::new(), commands };
            let context = &Context::new(caller, self.config.request_timeout);
            let reply = self.router.write(context, transaction, Vec::new()).await?;
            let conflict = |what: &'static str| Err(Error::Conflict(what.into()));
            let is_done = |outcome: &Outcome| matches!(outcome, Outcome::Accounted(Accounted::Done { .. }));
            if reply.outcomes.iter().any(is_done) && !reply.outcomes.iter().all(is_done) {
                let what = "the accounts changed concurrently, so only a part of this change took effect";
                return Err(Error::Unconfirmed(what.to_owned()));
            }
            match reply.outcomes.as_slice() {
                [Outcome::Accounted(accounted), ..] => match accounted {
                    Accounted::Done { id } => Ok(*id),
                    Accounted::NoSuch => Err(Error::NoSuchAccount),
                    Accounted::NameTaken => conflict("a user with this name already exists"),
                    Accounted::Changed => {
                        conflict("the account was changed concurrently: reload and try again")
                    }
                    Accounted::LastAdmin => conflict(LAST_ADMIN),
                    Accounted::TooMany => conflict("too many users, sessions or tokens: remove some first"),
                },
                [Outcome::Denied(denial), ..] => Err((*denial).into()),
                _ => Err(Error::unexpected("the outcome of a change of accounts")),
            }
        })
        .await
    }
}

/// Parses the name of a user.
pub(super) fn user_name(text: &str) -> Result<UserName, Error> {
    UserName::new(text).map_err(|error| Error::InvalidArgument(error.to_string()))
}

/// Checks a new password.
pub(super) fn new_password(text: Hidden<String>) -> Result<Password, Error> {
    Password::new(text).map_err(|error| Error::InvalidArgument(error.to_string()))
}

/// The name of a session or token: `text` without control characters, cut to the limit.
pub(super) fn label(text: &str) -> Box<str> {
    let clean: String = text.chars().filter(|c| !c.is_control()).collect();
    let end = clean.floor_char_boundary(MAX_LABEL_BYTES.min(clean.len()));
    clean.get(..end).unwrap_or_default().trim().into()
}

pub(super) fn ttl(duration: Duration) -> Option<Ttl> {
    u64::try_from(duration.as_millis()).ok().and_then(|millis| Ttl::from_millis(millis).ok())
}
