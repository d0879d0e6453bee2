//! Brings the paths that clients of the protocol write into the form of its operations.
//!
//! ```text
//! //pipeline                  /pipeline            a base URL that ends with a slash
//! /subscribe/a/b              /subscribe/a%2Fb     a channel is appended as it is
//! /set/key?EX=60 with a body  /                    the command SET key BODY EX 60
//! ```

use poem::Request;
use poem::http::{Method, Uri};

use crate::api::http::codec::{Refusal, pairs};
use crate::engine::commands::{Requests, named};
use crate::platform::text::percent;

const LISTS: [&str; 2] = ["pipeline", "multi-exec"];
const SUBSCRIPTIONS: [&str; 2] = ["subscribe", "psubscribe"];

/// A command in the target of a request, still percent-encoded. It is an extension of that request.
#[derive(Clone)]
pub(crate) struct PathCommand {
    path: String,
    query: String,
}

impl PathCommand {
    /// The segments of the path, then the body unless it is empty, then the names and values of the query.
    pub(super) fn with_body(&self, body: &[u8]) -> Result<Requests, Refusal> {
        let invalid = || Refusal::invalid("invalid percent-encoding: % must be followed by two hex digits");
        let mut words: Vec<_> =
            self.path.split('/').map(percent::decode).collect::<Option<_>>().ok_or_else(invalid)?;
        let body_place = words.len();
        for (name, value) in pairs(&self.query) {
            // The token would become an argument, and so appear in an error or in MONITOR.
            if name == "_token" {
                return Err(Refusal::invalid(
                    "send the token in the header Authorization, and not as _token",
                ));
            }
            for word in [name, value].into_iter().filter(|word| !word.is_empty()) {
                words.push(percent::decode(&word.replace('+', " ")).ok_or_else(invalid)?);
            }
        }
        let mut words = Vec::from_iter(words.iter().map(Vec::as_slice));
        if !body.is_empty() {
            words.insert(body_place, body);
        }
        Ok(Requests::of(&words))
    }
}

/// Rewrites a request of the protocol, and leaves any other as it is.
pub(crate) fn normalize(request: &mut Request) {
    let (uri, is_post) = (request.uri().clone(), request.method() == Method::POST);
    let path = uri.path().trim_start_matches('/');
    let (name, rest) = path.split_once('/').unwrap_or((path, ""));
    let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
    let target = if SUBSCRIPTIONS.contains(&name) {
        format!("/{name}/{}{query}", rest.replace('/', "%2F"))
    } else if LISTS.contains(&path) || path.is_empty() && is_post {
        format!("/{path}{query}")
    } else if is_command(name, rest) && (is_post || request.method() == Method::GET) {
        let query = uri.query().unwrap_or_default().to_owned();
        request.extensions_mut().insert(PathCommand { path: path.to_owned(), query });
        request.set_method(Method::POST);
        "/".to_owned()
    } else {
        return;
    };
    let mut parts = uri.clone().into_parts();
    parts.path_and_query = target.parse().ok();
    *request.uri_mut() = Uri::from_parts(parts).unwrap_or(uri);
}

/// The dashboard has pages below `/cluster` and `/keys`, and none of them has a wildcard in its path.
fn is_command(name: &str, rest: &str) -> bool {
    match name {
        "cluster" => false,
        "keys" => {
            percent::decode(rest).is_some_and(|pattern| pattern.iter().any(|byte| b"*?[".contains(byte)))
        }
        _ => named(name.as_bytes()).is_some(),
    }
}
