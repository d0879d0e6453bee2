//! Identifies the caller of a request.
//!
//! `Authorization: Bearer` goes before the cookie. A caller without credentials is anonymous, and their rights depend
//! on whether there are users. A caller with unknown or ended credentials may do nothing. The answer also
//! deletes the cookie of a browser, so that its user can log in.

use poem::Request;
use poem::http::{HeaderMap, header};

use super::proxy::{client_address, forwarded};
use crate::api::http::codec::session;
use crate::model::Principal;
use crate::platform::auth::Presented;
use crate::service::{Caller, Error, Gate, Identity, Kv, Origin, SessionChange};

/// Longest `User-Agent` that is kept.
const AGENT_BYTES: usize = 500;

/// The caller, by the credentials in the request.
///
/// # Errors
/// There is no leader, and this node does not know the credentials.
pub(super) async fn identify(gate: &Gate, request: &Request) -> Result<Identity, Error> {
    let by = |principal| Identity { principal, change: None };
    // While the node starts, nobody has any rights.
    let Ok(kv) = gate.kv() else { return Ok(by(Principal::STRANGER)) };
    let headers = request.headers();
    let session = session(headers, &forwarded(request).base_path);
    let token = bearer(headers, session.is_some());
    let Some(shown) = token.or(session) else { return Ok(by(kv.nobody())) };
    if !kv.accounts.checks_token(shown).await {
        return Ok(by(kv.nobody()));
    }
    let forget = token.is_none().then_some(SessionChange::End);
    let unknown = || Identity { principal: Principal::STRANGER, change: forget };
    let Some(presented) = Presented::parse(shown) else { return Ok(unknown()) };
    match kv.accounts.identify(&presented, client_address(request)).await {
        Err(Error::Unauthenticated) => Ok(unknown()),
        identified => identified,
    }
}

/// The caller of Upstash's protocol, where cookies do not count. `None` without a token, or if nobody has to log in.
pub(super) async fn identify_bearer(kv: &Kv, request: &Request) -> Result<Option<Principal>, Error> {
    let Some(secret) = bearer(request.headers(), false) else { return Ok(None) };
    kv.accounts
        .authenticate_bearer(&Origin { address: client_address(request), ..Origin::default() }, secret)
        .await
}

/// The caller, for operations that need more than the principal.
pub(super) fn caller(principal: Principal, request: &Request) -> Caller {
    let agent = request.headers().get(header::USER_AGENT).and_then(|agent| agent.to_str().ok());
    let agent = agent.and_then(|agent| agent.get(..agent.len().min(AGENT_BYTES))).unwrap_or_default();
    Caller { principal, origin: Origin { address: client_address(request), agent: agent.to_owned() } }
}

/// The bearer token. Beside a session, a token of another issuer belongs to a proxy and is skipped.
pub(super) fn bearer(headers: &HeaderMap, has_session: bool) -> Option<&str> {
    let lines = headers.get_all(header::AUTHORIZATION).into_iter();
    let credentials = lines.filter_map(|line| line.to_str().ok()?.split_once(' '));
    let mut tokens = credentials
        .filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"))
        .map(|(_, token)| token.trim());
    tokens.find(|token| !has_session || Presented::has_prefix(token))
}
