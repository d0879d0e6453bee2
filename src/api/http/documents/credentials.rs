//! Logging in, sessions and tokens, as documents.

use poem::http::StatusCode;
use poem::{IntoResponse, Request, Response};
use poem_openapi::registry::{MetaParamIn, MetaResponse, MetaResponses, MetaSchema, Registry};
use poem_openapi::{ApiResponse, Object};

use super::users::{GrantBody, UserBody, grants, permissions};
use crate::api::http::codec::{Encoded, Parameter, Refusal, Text, described, number};
use crate::model::limits::MAX_DEADLINE_MS;
use crate::model::{CredentialId, CredentialKind, Permissions, Ttl};
use crate::platform::auth::Hidden;
use crate::service::{CredentialView, Credentials, Me, NewToken, SessionChange};

/// Login credentials.
#[derive(Debug, Object)]
#[oai(rename = "Login", deny_unknown_fields)]
pub(crate) struct LoginBody {
    /// User name.
    #[oai(validator(max_length = 128))]
    name: Text,
    /// Password.
    #[oai(validator(max_length = 1024))]
    password: Text,
    /// Keeps the session after the browser closes.
    #[oai(default)]
    remember: bool,
}

impl From<LoginBody> for Credentials {
    fn from(body: LoginBody) -> Credentials {
        Credentials { name: body.name.0, password: body.password.0.into(), remember: body.remember }
    }
}

/// Password change request.
#[derive(Debug, Object)]
#[oai(rename = "PasswordChange", deny_unknown_fields)]
pub(crate) struct PasswordBody {
    /// Current password.
    #[oai(validator(max_length = 1024))]
    pub(crate) old: Text,
    /// New password.
    #[oai(validator(min_length = 8, max_length = 1024))]
    pub(crate) new: Text,
}

/// Current user and credential.
#[derive(Debug, Object)]
#[oai(rename = "Me")]
pub(crate) struct MeBody {
    /// Authenticated user, or null if the request needed no authentication.
    #[oai(nullable)]
    user: Option<UserBody>,
    /// Session or token used for the request, or null if there is none.
    #[oai(nullable)]
    credential: Option<CredentialBody>,
}

impl From<Me> for MeBody {
    fn from(me: Me) -> MeBody {
        MeBody { user: me.user.map(UserBody::from), credential: me.credential.map(CredentialBody::from) }
    }
}

/// Session or API token.
#[derive(Debug, Object)]
#[oai(rename = "Credential")]
pub(crate) struct CredentialBody {
    /// Session or token ID.
    id: u64,
    /// `session`, `remembered` or `token`.
    kind: String,
    /// Name of the token, or the browser of the session.
    label: String,
    /// Maximum role: `reader`, `editor` or `admin`. A credential never has more permissions than its user.
    role: String,
    /// Key prefixes that the credential is restricted to. Empty means no restriction beyond the user's.
    grants: Vec<GrantBody>,
    /// Creation time in Unix milliseconds.
    created_at: u64,
    /// Time of the last recorded use. Token use is recorded once a day.
    used_at: u64,
    /// Expiration time if the credential is not used again, or null if it never expires.
    #[oai(nullable)]
    ends_at: Option<u64>,
    /// True if the current request uses this credential.
    is_current: bool,
}

impl From<CredentialView> for CredentialBody {
    fn from(view: CredentialView) -> CredentialBody {
        let kind = match view.kind {
            CredentialKind::Session => "session",
            CredentialKind::Remembered => "remembered",
            CredentialKind::Token => "token",
        };
        CredentialBody {
            id: view.id.0,
            kind: kind.to_owned(),
            label: view.label.into(),
            role: view.permissions.role().name().to_owned(),
            grants: grants(&view.permissions),
            created_at: view.created_at.0,
            used_at: view.used_at.0,
            ends_at: view.ends_at.map(|at| at.0),
            is_current: view.is_current,
        }
    }
}

/// List of sessions or tokens.
#[derive(Debug, Object)]
#[oai(rename = "CredentialList")]
pub(crate) struct CredentialsBody {
    /// Credentials, newest first.
    items: Vec<CredentialBody>,
}

impl CredentialsBody {
    /// The sessions or tokens of the wanted kinds.
    pub(crate) fn new(all: Vec<CredentialView>, is_wanted: impl Fn(CredentialKind) -> bool) -> Self {
        let wanted = all.into_iter().filter(|view| is_wanted(view.kind));
        CredentialsBody { items: wanted.map(CredentialBody::from).collect() }
    }
}

/// Token to create.
#[derive(Debug, Object)]
#[oai(rename = "NewToken", deny_unknown_fields)]
pub(crate) struct NewTokenBody {
    /// Name of the token.
    #[oai(validator(min_length = 1, max_length = 200))]
    label: Text,
    /// Maximum role: `reader`, `editor` or `admin`. Defaults to the user's role, or to at most `editor` if
    /// `grants` is set.
    #[oai(validator(pattern = "^(reader|editor|admin)$"))]
    role: Option<Text>,
    /// Key prefixes that the token is restricted to. Defaults to the user's keys.
    #[oai(default, validator(max_items = 32))]
    grants: Vec<GrantBody>,
    /// Lifetime in milliseconds. By default the token never expires.
    #[oai(validator(minimum(value = "1"), maximum(value = "9007199254740991")))]
    ttl_ms: Option<u64>,
}

impl NewTokenBody {
    /// The token.
    pub(crate) fn token(self) -> Result<NewToken, Refusal> {
        let permissions = match (self.role, self.grants) {
            (None, grants) if grants.is_empty() => Permissions::ALL,
            // A token with a limit on keys cannot have the role of an admin.
            (role, grants) => permissions(role.as_ref().map_or("editor", |role| &role.0), grants)?,
        };
        let lifetime = self.ttl_ms.map(Ttl::from_millis).transpose();
        let lifetime = lifetime.map_err(|error| Refusal::invalid(error.to_string()))?;
        Ok(NewToken { label: self.label.0, permissions, lifetime })
    }
}

/// Created token.
#[derive(Debug, Object)]
#[oai(rename = "TokenCreated")]
pub(crate) struct TokenBody {
    /// Secret to send as `Authorization: Bearer`. It is returned only once.
    token: Text,
    /// Token metadata.
    credential: CredentialBody,
}

impl From<(CredentialView, Hidden<String>)> for TokenBody {
    fn from((view, token): (CredentialView, Hidden<String>)) -> TokenBody {
        TokenBody { token: Text(token.0), credential: view.into() }
    }
}

/// The answer to a login: the user and the cookie.
pub(crate) struct LoggedIn(pub(crate) SessionChange, pub(crate) Encoded<MeBody>);

impl IntoResponse for LoggedIn {
    fn into_response(self) -> Response {
        let mut response = self.1.into_response();
        response.extensions_mut().insert(self.0);
        response
    }
}

impl ApiResponse for LoggedIn {
    fn meta() -> MetaResponses {
        let mut meta = Encoded::<MeBody>::meta();
        let cookie = "The session. A client without cookies sends its value as a bearer token.";
        for response in &mut meta.responses {
            response.headers.push(described("Set-Cookie", cookie, false));
        }
        meta
    }

    fn register(registry: &mut Registry) {
        Encoded::<MeBody>::register(registry);
    }
}

/// An answer without content. It may carry a change of the session for the router.
pub(crate) struct Done(pub(crate) Option<SessionChange>);

impl IntoResponse for Done {
    fn into_response(self) -> Response {
        let mut response = StatusCode::NO_CONTENT.into_response();
        if let Some(change) = self.0 {
            response.extensions_mut().insert(change);
        }
        response
    }
}

impl ApiResponse for Done {
    fn meta() -> MetaResponses {
        let done = MetaResponse {
            description: "Success.",
            status: Some(204),
            status_range: None,
            content: Vec::new(),
            headers: Vec::new(),
        };
        MetaResponses { responses: vec![done] }
    }

    fn register(_registry: &mut Registry) {}
}

/// The session or token in the path, at its end.
impl Parameter for CredentialId {
    const IN: MetaParamIn = MetaParamIn::Path;
    const REQUIRED: bool = true;

    fn schema() -> MetaSchema {
        MetaSchema {
            minimum: Some(1.0),
            maximum: Some(MAX_DEADLINE_MS as f64),
            ..MetaSchema::new_with_format("integer", "int64")
        }
    }

    fn parse(request: &Request, name: &str) -> Result<CredentialId, Refusal> {
        let id = request.uri().path().rsplit('/').next().and_then(number);
        let id = id.filter(|id| (1..=MAX_DEADLINE_MS).contains(id)).map(CredentialId);
        id.ok_or_else(|| {
            Refusal::invalid(format!("{name} must be a session or token ID (a positive integer)"))
        })
    }
}

#[cfg(test)]
mod tests {
    use std::fmt::Debug;

    use poem_openapi::types::ParseFromJSON;
    use serde_json::{Value, json};

    use super::*;
    use crate::api::http::documents::{NewUserBody, UserChangeBody};

    const SECRET: &str = "correct horse";

    fn parsed<T: ParseFromJSON>(document: Value) -> T {
        let parsed = T::parse_from_json(Some(document));
        parsed.unwrap_or_else(|error| panic!("{}", error.message()))
    }

    #[track_caller]
    fn assert_hidden(holder: &impl Debug) {
        let printed = format!("{holder:?}");
        assert!(!printed.is_empty() && !printed.contains(SECRET), "{printed}");
    }

    /// Goal: neither a document with a password in it, nor the request that it becomes, prints the password.
    #[test]
    fn documents_print_no_password() {
        let login: LoginBody = parsed(json!({ "name": "ada", "password": SECRET }));
        assert_hidden(&login);
        assert_hidden(&Credentials::from(login));
        assert_hidden(&parsed::<PasswordBody>(json!({ "old": SECRET, "new": SECRET })));
        let user: NewUserBody = parsed(json!({ "name": "ada", "password": SECRET }));
        assert_hidden(&user);
        assert_hidden(&user.user().expect("a user"));
        let change: UserChangeBody = parsed(json!({ "password": SECRET }));
        assert_hidden(&change);
        assert_hidden(&change.change().expect("a change"));
    }
}
