//! Users, for admins.

use std::sync::Arc;

use poem_openapi::OpenApi;

use super::accounts::GRANTS_BYTES;
use super::context::{ApiContext, Group};
use super::operations::{AddUser, ChangeUser, DeleteUser, Failure, GetAudit, GetUser, GetUsers};
use crate::api::http::codec::{Coding, Document, Encoded, Param};
use crate::api::http::documents::{
    AuditTrail, Done, Limit, NewUserBody, Since, UserBody, UserChangeBody, UsersBody,
};
use crate::model::UserName;
use crate::service::Requester;

/// Operations on users.
pub(crate) struct Users(pub(super) Arc<ApiContext>);

#[OpenApi]
impl Users {
    /// List users
    ///
    /// Returns users sorted by name. Requires the admin role.
    ///
    /// ```sh
    /// curl -s -H "Authorization: Bearer $KVORUM_TOKEN" http://127.0.0.1:8080/v1/users
    /// ```
    #[oai(path = "/v1/users", method = "get", operation_id = "getUsers", tag = "Group::Users")]
    async fn get_users(
        &self,
        caller: Requester,
        /// Returns users after this name. Pass the `after` value of the previous page.
        after: Param<Option<UserName>>,
        /// Maximum number of users to return.
        limit: Param<Limit<1_000>>,
        coding: Coding,
    ) -> Result<Encoded<UsersBody>, Failure<GetUsers>> {
        let users = self.0.kv()?.accounts.users(&caller.principal, after.0.as_ref(), limit.0.0).await?;
        Ok(Encoded(coding, UsersBody::new(users, limit.0.0)))
    }

    /// Create a user
    ///
    /// The first user is always an admin. Creating it turns on authentication for the whole cluster.
    ///
    /// ```sh
    /// curl -s -H "Authorization: Bearer $KVORUM_TOKEN" -X POST -H 'Content-Type: application/json' \
    ///   -d '{"name": "bob", "password": "correct horse", "role": "editor"}' http://127.0.0.1:8080/v1/users
    /// ```
    #[oai(path = "/v1/users", method = "post", operation_id = "addUser", tag = "Group::Users")]
    async fn add_user(
        &self,
        caller: Requester,
        user: Document<NewUserBody, GRANTS_BYTES>,
        coding: Coding,
    ) -> Result<Encoded<UserBody>, Failure<AddUser>> {
        let kv = self.0.kv_for(&caller)?;
        let user = user.read(&self.0.bodies).await?.user()?;
        Ok(Encoded(coding, kv.accounts.add_user(&caller, user).await?.into()))
    }

    /// Get a user
    ///
    /// ```sh
    /// curl -s -H "Authorization: Bearer $KVORUM_TOKEN" http://127.0.0.1:8080/v1/users/bob
    /// ```
    #[oai(path = "/v1/users/:name", method = "get", operation_id = "getUser", tag = "Group::Users")]
    async fn get_user(
        &self,
        caller: Requester,
        /// User name.
        name: Param<UserName>,
        coding: Coding,
    ) -> Result<Encoded<UserBody>, Failure<GetUser>> {
        Ok(Encoded(coding, self.0.kv()?.accounts.user(&caller.principal, &name.0).await?.into()))
    }

    /// Update a user
    ///
    /// Updates the role, grants or password. The change applies immediately on all nodes, including to
    /// existing sessions and tokens.
    ///
    /// ```sh
    /// curl -s -H "Authorization: Bearer $KVORUM_TOKEN" -X PUT -H 'Content-Type: application/json' \
    ///   -d '{"role": "reader"}' http://127.0.0.1:8080/v1/users/bob
    /// ```
    #[oai(path = "/v1/users/:name", method = "put", operation_id = "changeUser", tag = "Group::Users")]
    async fn change_user(
        &self,
        caller: Requester,
        /// User name.
        name: Param<UserName>,
        change: Document<UserChangeBody, GRANTS_BYTES>,
        coding: Coding,
    ) -> Result<Encoded<UserBody>, Failure<ChangeUser>> {
        let kv = self.0.kv_for(&caller)?;
        let change = change.read(&self.0.bodies).await?.change()?;
        Ok(Encoded(coding, kv.accounts.change_user(&caller, &name.0, change).await?.into()))
    }

    /// Delete a user
    ///
    /// Deletes the user and revokes its sessions and tokens on all nodes.
    ///
    /// ```sh
    /// curl -s -H "Authorization: Bearer $KVORUM_TOKEN" -X DELETE http://127.0.0.1:8080/v1/users/bob
    /// ```
    #[oai(path = "/v1/users/:name", method = "delete", operation_id = "deleteUser", tag = "Group::Users")]
    async fn delete_user(
        &self,
        caller: Requester,
        /// User name.
        name: Param<UserName>,
    ) -> Result<Done, Failure<DeleteUser>> {
        self.0.kv()?.accounts.remove_user(&caller, &name.0).await?;
        Ok(Done(None))
    }

    /// Get the audit log
    ///
    /// Returns account, membership and settings actions made through this node, newest first. Each node keeps
    /// its own audit log. Requires the admin role.
    ///
    /// ```sh
    /// curl -s -H "Authorization: Bearer $KVORUM_TOKEN" 'http://127.0.0.1:8080/v1/audit?limit=10'
    /// ```
    #[oai(path = "/v1/audit", method = "get", operation_id = "getAudit", tag = "Group::Users")]
    async fn get_audit(
        &self,
        caller: Requester,
        /// Returns entries older than this time. Pass the `at` value of the last entry of the previous page.
        before: Param<Since>,
        /// Maximum number of entries to return.
        limit: Param<Limit<1_000>>,
        coding: Coding,
    ) -> Result<Encoded<AuditTrail>, Failure<GetAudit>> {
        let trail = self.0.kv()?.audit.audit(&caller.principal, before.0.0, limit.0.0).await?;
        Ok(Encoded(coding, trail.into()))
    }
}
