//! Authentication of callers.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::login::Accounts;
use crate::model::{
    AccountChange, Accounted, Command, Credential, CredentialId, CredentialKind, Mode, Outcome, Principal,
    SecretHash, Timestamp, Transaction, User, UserName,
};
use crate::platform::auth::{Hidden, Password, Presented, Secret};
use crate::raft::Consistency;
use crate::service::caller::{Origin, SessionChange};
use crate::service::context::Context;
use crate::service::error::Error;
use crate::service::logins::Logins;

/// A remembered session is offered a new secret this long after the last change, in milliseconds: an hour.
const ROTATION_MS: u64 = 3_600_000;

/// The old secret counts this much longer after the first use of the new one, because requests cross: a minute.
const CROSSING_MS: u64 = 60_000;

/// Time between two notes of a token's use: a day.
const TOKEN_USE_MS: u64 = 86_400_000;

/// The use of a session is noted after this part of its idle time: an eighth.
const IDLE_SHARE: u64 = 8;

/// How long noting a use may take. The next use tries again.
const NOTING: Duration = Duration::from_secs(2);

/// The user whom a password without a name belongs to.
const DEFAULT_USER: &str = "default";

/// A known caller.
#[derive(Clone, Debug)]
pub(crate) struct Identity {
    /// The caller's principal.
    pub(crate) principal: Principal,
    /// The new session secret of the browser, if it changed.
    pub(crate) change: Option<SessionChange>,
}

/// A client's secret compared with the stored hashes.
enum Compared {
    /// It matches.
    Same(Arc<Credential>),
    /// It is the new secret that the client was offered, and the client has it now.
    Taken(Arc<Credential>),
    /// It matched until a moment ago.
    Crossing,
    /// It matched once. Its owner has used a newer secret since, so somebody has a copy.
    Stolen(Arc<Credential>),
    /// No match.
    Unknown,
}

fn compare(presented: &Presented, held: Option<Arc<Credential>>, now: Timestamp) -> Compared {
    let Some(held) = held.filter(|held| !held.has_ended(now)) else { return Compared::Unknown };
    if presented.secret.is(&held.secret) {
        return Compared::Same(held);
    }
    let is = |hash: &Option<SecretHash>| hash.as_ref().is_some_and(|hash| presented.secret.is(hash));
    if is(&held.next) {
        return Compared::Taken(held);
    }
    if !is(&held.previous) {
        return Compared::Unknown;
    }
    // An offer is another use, an hour later at least.
    let is_crossing = held.next.is_none() && now.millis_since(held.used_at) < CROSSING_MS;
    if is_crossing { Compared::Crossing } else { Compared::Stolen(held) }
}

impl Accounts {
    /// Identifies a caller by a session or a token. Each operation checks the permissions itself.
    ///
    /// # Errors
    /// [`Error::Unauthenticated`] if the secret is not valid. Without a leader this node cannot reject a secret that it
    /// does not know. A user with ACL rules is rejected too, because only Redis commands obey those.
    pub(crate) async fn identify(
        &self,
        presented: &Presented,
        address: Option<IpAddr>,
    ) -> Result<Identity, Error> {
        let identity = self.check_secret(presented, address).await?;
        let is_unrestricted = self.node.known_accounts(|accounts, _| {
            let user = accounts.credential(presented.credential).and_then(|held| accounts.user(held.user));
            user.is_none_or(|user| !user.permissions.has_acl_rules())
        });
        if is_unrestricted { Ok(identity) } else { Err(Error::Unauthenticated) }
    }

    async fn check_secret(&self, presented: &Presented, address: Option<IpAddr>) -> Result<Identity, Error> {
        let id = presented.credential;
        let (held, now) = self.node.known_accounts(|accounts, now| (accounts.credential(id).cloned(), now));
        let mut compared = compare(presented, held, now);
        if !matches!(compared, Compared::Same(_)) {
            // Another node may have just made or renewed the credential.
            let (held, now) = self
                .node
                .accounts(Consistency::Linearizable, self.config.deadline(), |accounts, now| {
                    (accounts.credential(id).cloned(), now)
                })
                .await?;
            compared = compare(presented, held, now);
        }
        let principal = Principal::Credential(id);
        match compared {
            Compared::Same(held) => Ok(Identity { principal, change: self.renew(&held, now).await }),
            Compared::Taken(held) => {
                // If this fails, both secrets count on, and the next use tries again.
                if let (Some(next), Some(_renewal)) = (held.next, self.logins.begin_renewal(id)) {
                    renew(self, id, next, next).await;
                }
                Ok(Identity { principal, change: None })
            }
            Compared::Crossing => Ok(Identity { principal, change: None }),
            Compared::Stolen(held) => {
                self.end_stolen(&held, address).await;
                Err(Error::Unauthenticated)
            }
            Compared::Unknown => Err(Error::Unauthenticated),
        }
    }

    /// Identifies a Redis client by name and password, or by a token in place of the password. A token needs no name.
    ///
    /// # Errors
    /// As [`Accounts::login`].
    pub(crate) async fn authenticate(
        &self,
        origin: &Origin,
        name: Option<&str>,
        password: Hidden<String>,
    ) -> Result<Principal, Error> {
        if let Some(presented) = Presented::parse(&password.0) {
            return self.authenticate_token(origin, name, &presented).await;
        }
        let name = name.ok_or(Error::WrongPassword)?;
        let password = Password::unchecked(password);
        let user = match self.nopass_user(name).await? {
            Some(user) => user,
            None => self.check_password(origin, name, password, Consistency::Linearizable).await?,
        };
        Logins::count(&self.logins.succeeded);
        self.audit.note_once(user.name.as_str(), "login", "resp", origin);
        Ok(Principal::Password { user: user.id, epoch: user.epoch })
    }

    /// Identifies a client that sends Redis commands over HTTP, by a token or by the password of the user `default`.
    /// `None` if nobody has to log in. A valid secret needs no barrier, because the store checks the principal again.
    pub(crate) async fn authenticate_bearer(
        &self,
        origin: &Origin,
        secret: &str,
    ) -> Result<Option<Principal>, Error> {
        if !self.checks_token(secret).await {
            return Ok(None);
        }
        if let Some(presented) = Presented::parse(secret) {
            return Ok(Some(self.check_secret(&presented, origin.address).await?.principal));
        }
        let user = match self.nopass_user(DEFAULT_USER).await? {
            Some(user) => user,
            None => self.check_default_password(origin, secret).await?,
        };
        self.audit.note_once(user.name.as_str(), "login", "http", origin);
        Ok(Some(Principal::Password { user: user.id, epoch: user.epoch }))
    }

    async fn check_default_password(&self, origin: &Origin, password: &str) -> Result<Arc<User>, Error> {
        let check = || {
            self.check_password(
                origin,
                DEFAULT_USER,
                Password::unchecked(password.into()),
                Consistency::Stale,
            )
        };
        let known = || {
            let name = UserName::new(DEFAULT_USER).ok()?;
            self.node.known_accounts(|accounts, _| accounts.find_user(&name).cloned())
        };
        let before = known();
        match check().await {
            Err(Error::WrongPassword) => {
                // Another node may have just changed the password.
                self.node.reads().barrier(Consistency::Linearizable, self.config.deadline()).await?;
                if known() == before { Err(Error::WrongPassword) } else { check().await }
            }
            checked => checked,
        }
    }

    async fn authenticate_token(
        &self,
        origin: &Origin,
        name: Option<&str>,
        token: &Presented,
    ) -> Result<Principal, Error> {
        let principal = match self.check_secret(token, origin.address).await {
            Err(Error::Unauthenticated) => Principal::STRANGER,
            identity => identity?.principal,
        };
        let owner = self.node.known_accounts(|accounts, now| {
            accounts.rights(&principal, now).user().map(|user| user.name.clone())
        });
        let is_meant =
            |owner: &UserName| name.is_none_or(|name| UserName::new(name).is_ok_and(|name| name == *owner));
        let Some(owner) = owner.filter(is_meant) else {
            self.audit.note_once("", "login-failed", "resp, token", origin);
            return Err(Error::WrongPassword);
        };
        self.audit.note_once(owner.as_str(), "login", &format!("resp, token {}", token.credential), origin);
        Ok(principal)
    }

    /// Notes the use of a credential if that is due. A remembered session is offered a new secret.
    async fn renew(&self, held: &Credential, now: Timestamp) -> Option<SessionChange> {
        let unnoted_ms = now.millis_since(held.used_at);
        let is_due = match held.kind {
            CredentialKind::Remembered => unnoted_ms >= ROTATION_MS,
            CredentialKind::Session => held.idle.is_some_and(|idle| unnoted_ms >= idle.millis() / IDLE_SHARE),
            CredentialKind::Token => unnoted_ms >= TOKEN_USE_MS,
        };
        // Nothing can be noted without a leader, so callers do not wait for it.
        if !is_due || !self.node.has_heard_leader(NOTING) {
            return None;
        }
        let _renewal = self.logins.begin_renewal(held.id)?;
        if held.kind != CredentialKind::Remembered {
            renew(self, held.id, held.secret, held.secret).await;
            return None;
        }
        let secret = Secret::random();
        let is_renewed = renew(self, held.id, held.secret, secret.hash()).await;
        let left_ms = held.expires_at.map(|end| end.millis_since(now));
        is_renewed.then(|| SessionChange::Begin {
            session: held.id,
            token: secret.text(held.id),
            keep: left_ms.map(Duration::from_millis),
        })
    }

    /// Ends a session whose secret was copied. Neither holder may go on.
    async fn end_stolen(&self, held: &Credential, address: Option<IpAddr>) {
        let name = self.node.known_accounts(|accounts, _| {
            accounts.user(held.user).map_or_else(String::new, |user| user.name.to_string())
        });
        Logins::count(&self.logins.failed);
        let origin = Origin { address, agent: String::new() };
        self.audit.note_of(&name, "session-stolen", &format!("session {}", held.id), &origin);
        let change = AccountChange::Revoke(held.id);
        let transaction =
            Transaction { principal: Principal::Node, ..Transaction::single(Command::Account(change)) };
        if let Err(error) =
            self.router.write(&Context::of_node(self.config.deadline()), transaction, Vec::new()).await
        {
            tracing::warn!(%error, "cannot revoke a session whose old secret was reused");
        }
    }
}

/// Notes the use of a credential, and offers it the secret `to` if that is another. `true` on success.
async fn renew(accounts: &Accounts, credential: CredentialId, from: SecretHash, to: SecretHash) -> bool {
    let change = AccountChange::Renew { credential, from, to };
    let transaction = Transaction {
        mode: Mode::Each,
        principal: Principal::Credential(credential),
        checks: Vec::new(),
        commands: vec![Command::Account(change)],
    };
    let context = Context::of_node(Instant::now() + NOTING);
    let outcomes = accounts.router.write(&context, transaction, Vec::new()).await.map(|reply| reply.outcomes);
    matches!(outcomes.as_deref(), Ok([Outcome::Accounted(Accounted::Done { .. })]))
}
