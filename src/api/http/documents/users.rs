//! Users and what they may do, as documents.

use poem::Request;
use poem_openapi::Object;
use poem_openapi::registry::{MetaParamIn, MetaSchema};
use poem_openapi::types::Base64;

use super::keys::text_or_base64;
use crate::api::http::codec::{Parameter, Refusal, Text, query};
use crate::model::limits::MAX_NAME_BYTES;
use crate::model::{Access, Grant, Permissions, Role, UserName};
use crate::platform::text::percent;
use crate::service::{Audit, Error, NewUser, UserChange, UserView};

/// Where the paths of single users begin.
const USERS: &str = "/v1/users/";

/// User account.
#[derive(Debug, Object)]
#[oai(rename = "User")]
pub(crate) struct UserBody {
    /// User name.
    name: String,
    /// `reader`, `editor` or `admin`.
    role: String,
    /// Key prefixes that the user can access. Empty means all keys, unless the user has ACL rules.
    grants: Vec<GrantBody>,
    /// True if the user has rules that only `ACL LIST` shows. The role and the grants then only summarise them.
    #[oai(default)]
    has_acl_rules: bool,
    /// True if the user can log in with a password. Otherwise it can only use tokens.
    has_password: bool,
    /// Creation time in Unix milliseconds.
    created_at: u64,
}

impl From<UserView> for UserBody {
    fn from(user: UserView) -> UserBody {
        UserBody {
            name: user.name.to_string(),
            role: user.permissions.role().name().to_owned(),
            grants: grants(&user.permissions),
            has_acl_rules: user.permissions.has_acl_rules(),
            has_password: user.has_password,
            created_at: user.created_at.0,
        }
    }
}

/// Permission for all keys with a prefix.
#[derive(Debug, Object)]
#[oai(rename = "Grant", deny_unknown_fields)]
pub(crate) struct GrantBody {
    /// Key prefix as a string.
    #[oai(skip_serializing_if_is_none, validator(max_length = 512))]
    prefix: Option<Text>,
    /// Base64-encoded key prefix.
    #[oai(skip_serializing_if_is_none)]
    prefix_base64: Option<Base64<Vec<u8>>>,
    /// `read` or `write`. `write` includes `read`.
    #[oai(validator(pattern = "^(read|write)$"))]
    access: Text,
}

/// The key prefixes of permissions.
pub(super) fn grants(permissions: &Permissions) -> Vec<GrantBody> {
    let grant = |grant: &Grant| {
        let (prefix, prefix_base64) = text_or_base64(&grant.prefix);
        let access = if grant.access == Access::Write { "write" } else { "read" };
        GrantBody { prefix: prefix.map(Text), prefix_base64, access: Text(access.to_owned()) }
    };
    permissions.grants().iter().map(grant).collect()
}

/// Permissions out of a document.
pub(super) fn permissions(role: &str, grants: Vec<GrantBody>) -> Result<Permissions, Refusal> {
    Ok(Permissions::new(parsed(role)?, granted(grants)?).map_err(Error::from)?)
}

fn parsed(role: &str) -> Result<Role, Refusal> {
    role.parse().map_err(|_| Refusal::invalid("role must be reader, editor or admin"))
}

fn granted(grants: Vec<GrantBody>) -> Result<Vec<Grant>, Refusal> {
    let grant = |grant: GrantBody| {
        let prefix = match (grant.prefix, grant.prefix_base64) {
            (Some(text), None) => text.0.into_bytes(),
            (None, Some(Base64(bytes))) => bytes,
            _ => return Err(Refusal::invalid("a grant requires exactly one of prefix and prefix_base64")),
        };
        let access = if grant.access.0 == "write" { Access::Write } else { Access::Read };
        Ok(Grant { prefix: prefix.into(), access })
    };
    grants.into_iter().map(grant).collect()
}

/// One page of users, sorted by name.
#[derive(Debug, Object)]
#[oai(rename = "Users")]
pub(crate) struct UsersBody {
    /// Users in this page.
    items: Vec<UserBody>,
    /// The `after` parameter for the next page, or null on the last page.
    #[oai(nullable)]
    after: Option<String>,
}

impl UsersBody {
    /// A page of users, for a request with this `limit`.
    pub(crate) fn new(users: Vec<UserView>, limit: usize) -> UsersBody {
        let after = users.last().filter(|_| users.len() == limit).map(|user| user.name.to_string());
        UsersBody { items: users.into_iter().map(UserBody::from).collect(), after }
    }
}

/// User to create.
#[derive(Debug, Object)]
#[oai(rename = "UserAddition", deny_unknown_fields)]
pub(crate) struct NewUserBody {
    /// User name or email address, case-insensitive.
    #[oai(validator(min_length = 1, max_length = 128, pattern = "^[A-Za-z0-9][A-Za-z0-9._+@-]*$"))]
    name: Text,
    /// Password. A user without one can only use tokens.
    #[oai(validator(min_length = 8, max_length = 1024))]
    password: Option<Text>,
    /// `reader`, `editor` or `admin`. The first user is always an admin.
    #[oai(default = "reader", validator(pattern = "^(reader|editor|admin)$"))]
    role: Text,
    /// Key prefixes that the user can access. Defaults to all keys.
    #[oai(default, validator(max_items = 32))]
    grants: Vec<GrantBody>,
}

fn reader() -> Text {
    Text(Role::Reader.name().to_owned())
}

impl NewUserBody {
    /// The user.
    pub(crate) fn user(self) -> Result<NewUser, Refusal> {
        let permissions = permissions(&self.role.0, self.grants)?;
        Ok(NewUser {
            name: self.name.0,
            password: self.password.map(|password| password.0.into()),
            permissions,
        })
    }
}

/// User fields to update. Omitted fields are unchanged.
#[derive(Debug, Object)]
#[oai(rename = "UserChange", deny_unknown_fields)]
pub(crate) struct UserChangeBody {
    /// New role: `reader`, `editor` or `admin`. Does not change the grants.
    #[oai(validator(pattern = "^(reader|editor|admin)$"))]
    role: Option<Text>,
    /// Key prefixes that replace the current grants. Does not change the role.
    #[oai(validator(max_items = 32))]
    grants: Option<Vec<GrantBody>>,
    /// New password. Revokes all sessions of the user.
    #[oai(validator(min_length = 8, max_length = 1024))]
    password: Option<Text>,
}

impl UserChangeBody {
    /// The change.
    pub(crate) fn change(self) -> Result<UserChange, Refusal> {
        Ok(UserChange {
            role: self.role.map(|role| parsed(&role.0)).transpose()?,
            grants: self.grants.map(granted).transpose()?,
            password: self.password.map(|password| password.0.into()),
        })
    }
}

/// Audit log of one node: account, membership and settings actions.
#[derive(Debug, Object)]
#[oai(rename = "AuditTrail")]
pub(crate) struct AuditTrail {
    /// Entries, newest first.
    items: Vec<AuditBody>,
}

/// Audit log entry for an action or a failed attempt.
#[derive(Debug, Object)]
#[oai(rename = "AuditEntry")]
struct AuditBody {
    /// Time in Unix milliseconds, by the node's clock.
    at: u64,
    /// Action, such as `login`, `login-failed`, `user-add` or `settings`.
    action: String,
    /// Name of the acting user. Empty if unknown.
    user: String,
    /// Target of the action, such as an account, member or setting.
    about: String,
    /// Client address, if known.
    address: String,
}

impl From<Vec<Audit>> for AuditTrail {
    fn from(trail: Vec<Audit>) -> AuditTrail {
        let body =
            |Audit { at, action, user, about, address }| AuditBody { at: at.0, action, user, about, address };
        AuditTrail { items: trail.into_iter().map(body).collect() }
    }
}

fn name_schema() -> MetaSchema {
    let pattern = Some("^[A-Za-z0-9][A-Za-z0-9._+@-]*$".to_owned());
    let (min_length, max_length) = (Some(1), Some(MAX_NAME_BYTES));
    MetaSchema { pattern, min_length, max_length, ..MetaSchema::new("string") }
}

fn user_name(text: &str) -> Result<UserName, Refusal> {
    UserName::new(text).map_err(|error| Refusal::invalid(error.to_string()))
}

/// The user in the path.
impl Parameter for UserName {
    const IN: MetaParamIn = MetaParamIn::Path;
    const REQUIRED: bool = true;

    fn schema() -> MetaSchema {
        name_schema()
    }

    fn parse(request: &Request, _name: &str) -> Result<UserName, Refusal> {
        let rest = request.uri().path().strip_prefix(USERS).unwrap_or_default();
        let segment = rest.split('/').next().unwrap_or_default();
        user_name(&percent::decode_text(segment).unwrap_or_default())
    }
}

/// A user in the query: `after` and `user`.
impl Parameter for Option<UserName> {
    const IN: MetaParamIn = MetaParamIn::Query;

    fn schema() -> MetaSchema {
        name_schema()
    }

    fn parse(request: &Request, name: &str) -> Result<Option<UserName>, Refusal> {
        query(request, name)?.map(|text| user_name(&text)).transpose()
    }
}

#[cfg(test)]
mod tests {
    use poem_openapi::types::ParseFromJSON;
    use serde_json::{Value, json};

    use super::*;

    fn parsed<T: ParseFromJSON>(document: Value) -> Option<T> {
        T::parse_from_json(Some(document)).ok()
    }

    /// Goal: a document is taken as it is meant, or not at all.
    #[test]
    fn users_and_grants_are_not_guessed() {
        assert!(parsed::<NewUserBody>(json!({ "name": "ada", "role": "editor" })).is_some());
        for wrong in [
            json!({ "name": false }),
            json!({ "name": "ada", "password": 12_345_678 }),
            json!({ "name": "ada", "grants": [{ "prefix": 1, "access": "read" }] }),
            json!({ "name": "ada", "grants": [{ "prefix": "a", "access": "read", "until": 1 }] }),
        ] {
            assert!(parsed::<NewUserBody>(wrong.clone()).is_none(), "{wrong}");
        }
    }

    /// Goal: a change says what it changes. The rest stays.
    #[test]
    fn role_and_grants_change_apart() {
        let changed = |document| parsed::<UserChangeBody>(document).expect("valid").change().expect("valid");
        let role = changed(json!({ "role": "reader" }));
        assert_eq!((role.role, role.grants), (Some(Role::Reader), None));
        let grants = changed(json!({ "grants": [{ "prefix": "app:", "access": "write" }] }));
        assert_eq!(grants.role, None);
        assert_eq!(grants.grants, Some(vec![Grant { prefix: "app:".into(), access: Access::Write }]));
    }
}
