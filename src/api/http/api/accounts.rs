//! Logging in, and one's own account.

use std::sync::Arc;

use poem_openapi::OpenApi;

use super::context::{ApiContext, Group};
use super::operations::{
    ChangePassword, CreateToken, DeleteSession, DeleteSessions, DeleteToken, Failure, GetMe, GetSessions,
    GetTokens, Login, Logout, Register,
};
use crate::api::http::codec::{Coding, Document, Encoded, Param, SMALL_BYTES};
use crate::api::http::documents::{
    CredentialsBody, Done, LoggedIn, LoginBody, MeBody, NewTokenBody, PasswordBody, TokenBody,
};
use crate::model::{CredentialId, CredentialKind, UserName};
use crate::service::{Error, Requester, SessionChange};

/// Longest document with key prefixes in it, as it is sent.
pub(super) const GRANTS_BYTES: u64 = 64 << 10;

/// Operations on one's own account.
pub(crate) struct Accounts(pub(super) Arc<ApiContext>);

impl Accounts {
    /// The answer to a client that has a new session.
    async fn logged_in(&self, change: SessionChange, coding: Coding) -> Result<LoggedIn, Error> {
        let me = self.0.kv()?.accounts.me(&change.principal()).await?;
        Ok(LoggedIn(change, Encoded(coding, MeBody::from(me))))
    }
}

#[OpenApi]
impl Accounts {
    /// Log in
    ///
    /// Creates a session that is valid on all nodes, and sets the session cookie. Programs should use tokens
    /// instead. Repeated failures are rate-limited with 429.
    ///
    /// ```sh
    /// curl -s -c cookies -X POST -H 'Content-Type: application/json' -d '{"name": "ada", "password": "correct horse"}' \
    ///   http://127.0.0.1:8080/v1/auth/login
    /// ```
    #[oai(path = "/v1/auth/login", method = "post", operation_id = "login", tag = "Group::Accounts")]
    async fn login(
        &self,
        caller: Requester,
        login: Document<LoginBody, SMALL_BYTES>,
        coding: Coding,
    ) -> Result<LoggedIn, Failure<Login>> {
        let kv = self.0.kv()?;
        let login = login.read(&self.0.bodies.of_logins()).await?;
        let (change, me) = kv.accounts.login(&caller.origin, login.into()).await?;
        Ok(LoggedIn(change, Encoded(coding, MeBody::from(me))))
    }

    /// Register a user
    ///
    /// Creates a user and logs it in. The first user becomes an admin and turns on authentication for the
    /// whole cluster. Further users can register only if `auth.registration` is `open`.
    ///
    /// ```sh
    /// curl -s -c cookies -X POST -H 'Content-Type: application/json' -d '{"name": "ada", "password": "correct horse"}' \
    ///   http://127.0.0.1:8080/v1/auth/register
    /// ```
    #[oai(path = "/v1/auth/register", method = "post", operation_id = "register", tag = "Group::Accounts")]
    async fn register(
        &self,
        caller: Requester,
        login: Document<LoginBody, SMALL_BYTES>,
        coding: Coding,
    ) -> Result<LoggedIn, Failure<Register>> {
        let kv = self.0.kv()?;
        let login = login.read(&self.0.bodies.of_logins()).await?;
        let change = kv.accounts.register(&caller.origin, login.into()).await?;
        Ok(self.logged_in(change, coding).await?)
    }

    /// Log out
    ///
    /// Revokes the session or token used for this request, on all nodes.
    ///
    /// ```sh
    /// curl -s -b cookies -X POST http://127.0.0.1:8080/v1/auth/logout
    /// ```
    #[oai(path = "/v1/auth/logout", method = "post", operation_id = "logout", tag = "Group::Accounts")]
    async fn logout(&self, caller: Requester) -> Result<Done, Failure<Logout>> {
        Ok(Done(Some(self.0.kv()?.accounts.logout(&caller).await?)))
    }

    /// Get the current user
    ///
    /// ```sh
    /// curl -s -b cookies http://127.0.0.1:8080/v1/auth/me
    /// ```
    #[oai(path = "/v1/auth/me", method = "get", operation_id = "getMe", tag = "Group::Accounts")]
    async fn get_me(&self, caller: Requester, coding: Coding) -> Result<Encoded<MeBody>, Failure<GetMe>> {
        Ok(Encoded(coding, self.0.kv()?.accounts.me(&caller.principal).await?.into()))
    }

    /// Change your password
    ///
    /// Revokes all your sessions and creates a new one. Tokens remain valid.
    ///
    /// ```sh
    /// curl -s -b cookies -c cookies -X PUT -H 'Content-Type: application/json' \
    ///   -d '{"old": "correct horse", "new": "battery staple"}' http://127.0.0.1:8080/v1/auth/password
    /// ```
    #[oai(
        path = "/v1/auth/password",
        method = "put",
        operation_id = "changePassword",
        tag = "Group::Accounts"
    )]
    async fn change_password(
        &self,
        caller: Requester,
        passwords: Document<PasswordBody, SMALL_BYTES>,
        coding: Coding,
    ) -> Result<LoggedIn, Failure<ChangePassword>> {
        let kv = self.0.kv_for(&caller)?;
        let PasswordBody { old, new } = passwords.read(&self.0.bodies).await?;
        let change = kv.accounts.change_password(&caller, old.0.into(), new.0.into()).await?;
        Ok(self.logged_in(change, coding).await?)
    }

    /// List sessions
    ///
    /// ```sh
    /// curl -s -b cookies http://127.0.0.1:8080/v1/auth/sessions
    /// ```
    #[oai(path = "/v1/auth/sessions", method = "get", operation_id = "getSessions", tag = "Group::Accounts")]
    async fn get_sessions(
        &self,
        caller: Requester,
        /// User whose sessions to list. Defaults to the caller; other users require the admin role.
        user: Param<Option<UserName>>,
        coding: Coding,
    ) -> Result<Encoded<CredentialsBody>, Failure<GetSessions>> {
        let all = self.0.kv()?.accounts.credentials(&caller.principal, user.0.as_ref()).await?;
        Ok(Encoded(coding, CredentialsBody::new(all, CredentialKind::is_session)))
    }

    /// Revoke other sessions
    ///
    /// Revokes all your sessions except the current one, on all nodes.
    ///
    /// ```sh
    /// curl -s -b cookies -X DELETE http://127.0.0.1:8080/v1/auth/sessions
    /// ```
    #[oai(
        path = "/v1/auth/sessions",
        method = "delete",
        operation_id = "deleteSessions",
        tag = "Group::Accounts"
    )]
    async fn delete_sessions(&self, caller: Requester) -> Result<Done, Failure<DeleteSessions>> {
        self.0.kv()?.accounts.revoke_others(&caller).await?;
        Ok(Done(None))
    }

    /// Revoke a session
    ///
    /// Revokes one of your sessions on all nodes. Admins can revoke any session.
    ///
    /// ```sh
    /// curl -s -b cookies -X DELETE http://127.0.0.1:8080/v1/auth/sessions/7
    /// ```
    #[oai(
        path = "/v1/auth/sessions/:id",
        method = "delete",
        operation_id = "deleteSession",
        tag = "Group::Accounts"
    )]
    async fn delete_session(
        &self,
        caller: Requester,
        /// Session ID.
        id: Param<CredentialId>,
    ) -> Result<Done, Failure<DeleteSession>> {
        self.0.kv()?.accounts.revoke(&caller, id.0).await?;
        Ok(Done(None))
    }

    /// List tokens
    ///
    /// ```sh
    /// curl -s -b cookies http://127.0.0.1:8080/v1/auth/tokens
    /// ```
    #[oai(path = "/v1/auth/tokens", method = "get", operation_id = "getTokens", tag = "Group::Accounts")]
    async fn get_tokens(
        &self,
        caller: Requester,
        /// User whose tokens to list. Defaults to the caller; other users require the admin role.
        user: Param<Option<UserName>>,
        coding: Coding,
    ) -> Result<Encoded<CredentialsBody>, Failure<GetTokens>> {
        let all = self.0.kv()?.accounts.credentials(&caller.principal, user.0.as_ref()).await?;
        Ok(Encoded(coding, CredentialsBody::new(all, |kind| !kind.is_session())))
    }

    /// Create a token
    ///
    /// Creates an API token. The secret is returned only once. Use `role` and `grants` to restrict the token.
    ///
    /// ```sh
    /// curl -s -b cookies -X POST -H 'Content-Type: application/json' \
    ///   -d '{"label": "billing", "role": "editor", "grants": [{"prefix": "billing:", "access": "write"}]}' \
    ///   http://127.0.0.1:8080/v1/auth/tokens
    /// ```
    #[oai(path = "/v1/auth/tokens", method = "post", operation_id = "createToken", tag = "Group::Accounts")]
    async fn create_token(
        &self,
        caller: Requester,
        /// Owner of the token. Defaults to the caller; other users require the admin role.
        user: Param<Option<UserName>>,
        token: Document<NewTokenBody, GRANTS_BYTES>,
        coding: Coding,
    ) -> Result<Encoded<TokenBody>, Failure<CreateToken>> {
        let kv = self.0.kv_for(&caller)?;
        let token = token.read(&self.0.bodies).await?.token()?;
        Ok(Encoded(coding, kv.accounts.create_token(&caller, user.0.as_ref(), token).await?.into()))
    }

    /// Revoke a token
    ///
    /// Revokes one of your tokens on all nodes. Admins can revoke any token.
    ///
    /// ```sh
    /// curl -s -b cookies -X DELETE http://127.0.0.1:8080/v1/auth/tokens/8
    /// ```
    #[oai(
        path = "/v1/auth/tokens/:id",
        method = "delete",
        operation_id = "deleteToken",
        tag = "Group::Accounts"
    )]
    async fn delete_token(
        &self,
        caller: Requester,
        /// Token ID.
        id: Param<CredentialId>,
    ) -> Result<Done, Failure<DeleteToken>> {
        self.0.kv()?.accounts.revoke(&caller, id.0).await?;
        Ok(Done(None))
    }
}
