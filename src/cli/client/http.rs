//! A small HTTP client for Kvorum's own API.

use std::ffi::OsStr;
use std::io::{self, Read};
use std::path::Path;
use std::time::Duration;

use serde_json::Value;
use ureq::config::ConfigBuilder;
use ureq::http::{Request, Response};
use ureq::typestate::AgentScope;
use ureq::{Agent, Body, BodyReader};

use super::exchange::{Answer, Call};
use super::{local, tokens};
use crate::cli::arguments::keys::Consistency;
use crate::cli::arguments::root::Server;
use crate::cli::exit::{Exit, Failure};
use crate::client::{TlsFiles, encoded};
use crate::text::redact;

/// Longest time to connect.
const CONNECT: Duration = Duration::from_secs(5);

/// Longest time for an answer about a single key. The server gives up earlier.
const ANSWER: Duration = Duration::from_secs(30);

/// Largest answer that is taken. The longest value fits, also in Base64.
const MAX_ANSWER_BYTES: u64 = 256 << 20;

/// Sends a request, and reads the whole answer.
pub(crate) fn call(server: &Server, call: &Call<'_>) -> Result<Answer, Failure> {
    let (url, response) = send(server, call)?;
    answer(&url, call, response)
}

/// Sends a request with an optional JSON body, and returns the JSON of a successful response.
pub(crate) fn document(
    server: &Server,
    method: &'static str,
    path: &str,
    body: Option<&Value>,
) -> Result<Value, Failure> {
    let bytes = body.map(|body| body.to_string().into_bytes()).unwrap_or_default();
    let headers = body.map(|_| ("Content-Type", "application/json".to_owned())).into_iter().collect();
    let request = Call { method, path: path.to_owned(), headers, body: &bytes, ..Call::default() };
    call(server, &request)?.success()?.json()
}

/// As [`call`], to the node that runs in `directory`. The node may be silent for `timeout`.
pub(crate) fn call_socket(directory: &Path, call: &Call<'_>, timeout: Duration) -> Result<Answer, Failure> {
    let (name, response) = send_to_socket(directory, call, timeout)?;
    answer(&name, call, response)
}

/// Reads an answer to its end.
pub(super) fn answer(url: &str, call: &Call<'_>, mut response: Response<Body>) -> Result<Answer, Failure> {
    let status = response.status().as_u16();
    let cookie = response.headers().get("Set-Cookie").and_then(|cookie| cookie.to_str().ok());
    let cookie = cookie.and_then(|cookie| cookie.split(';').next()).map(str::to_owned);
    let body = response.body_mut().with_config().limit(MAX_ANSWER_BYTES).read_to_vec();
    let body = body.map_err(|error| unreachable(url, call, error))?;
    if content_length(&response).is_some_and(|length| length != body.len() as u64) {
        return Err(unreachable(url, call, io::Error::from(io::ErrorKind::UnexpectedEof).into()));
    }
    Ok(Answer { status, body, cookie })
}

/// Sends a request whose answer may be long.
pub(crate) fn stream<'a>(server: &'a Server, call: &'a Call<'a>) -> Result<Stream<'a>, Failure> {
    let (url, response) = send(server, call)?;
    if !response.status().is_success() {
        answer(&url, call, response)?.success()?;
        return Err(Failure::new(Exit::Refused, "the response has no body"));
    }
    let length = content_length(&response).ok_or_else(|| {
        Failure::new(Exit::Refused, "the response has no Content-Length: is this a Kvorum server?")
    })?;
    let cluster = response.headers().get("Kvorum-Cluster").and_then(|id| Some(id.to_str().ok()?.to_owned()));
    Ok(Stream { cluster, url, call, length, left: length, body: response.into_body().into_reader() })
}

/// A long answer, read piece by piece.
pub(crate) struct Stream<'a> {
    /// The header `Kvorum-Cluster`.
    pub(crate) cluster: Option<String>,
    url: String,
    call: &'a Call<'a>,
    length: u64,
    left: u64,
    body: BodyReader<'static>,
}

impl Stream<'_> {
    /// Length of the whole answer.
    pub(crate) fn length(&self) -> u64 {
        self.length
    }

    /// Reads the next piece. Returns 0 only at the announced end.
    pub(crate) fn read(&mut self, piece: &mut [u8]) -> Result<usize, Failure> {
        let read = match self.body.read(piece) {
            Ok(0) if self.left > 0 => Err(io::ErrorKind::UnexpectedEof.into()),
            read => read,
        };
        let length = read.map_err(|error| unreachable(&self.url, self.call, error.into()))?;
        self.left = self.left.saturating_sub(length as u64);
        Ok(length)
    }
}

/// Asks the servers in their order until one can serve. Returns its URL and the head of its answer.
///
/// It tries the next server only if this one has certainly not done the request.
pub(super) fn send(server: &Server, call: &Call<'_>) -> Result<(String, Response<Body>), Failure> {
    if let Some(directory) = &server.data_dir {
        return send_to_socket(directory, call, ANSWER);
    }
    let servers = server.bases()?;
    let (mut refused, mut unreachable) = (None, None);
    for (url, base) in &servers {
        let shows_cookie = call.headers.iter().any(|(name, _)| *name == "Cookie");
        let token = if shows_cookie { None } else { tokens::token(server, base)? };
        match send_to(url, base, &server.tls.files(), token, call) {
            Ok(response) if is_unavailable(&response) => refused = refused.or(Some((url.clone(), response))),
            Ok(response) => return Ok((url.clone(), response)),
            Err(failure) if failure.exit == Exit::Unreachable => unreachable = unreachable.or(Some(failure)),
            Err(failure) => return Err(failure),
        }
    }
    refused.ok_or_else(|| {
        let failure = unreachable.unwrap_or_else(|| Failure::new(Exit::Usage, "--url is empty"));
        match servers.len() {
            1 => failure,
            count => {
                Failure::new(failure.exit, format!("none of {count} servers responded; {}", failure.message))
            }
        }
    })
}

fn send_to_socket(
    directory: &Path,
    call: &Call<'_>,
    timeout: Duration,
) -> Result<(String, Response<Body>), Failure> {
    let agent = local::agent(config().build(), directory, call, timeout)?;
    let name = local::socket_name(directory);
    let response = run(&agent, &name, "http://localhost", None, call)?;
    Ok((name, response))
}

fn content_length(response: &Response<Body>) -> Option<u64> {
    response.headers().get("Content-Length")?.to_str().ok()?.parse().ok()
}

/// Whether a Kvorum server says that it cannot serve at the moment and has done nothing. A proxy may answer with the
/// same status without knowing that.
fn is_unavailable(response: &Response<Body>) -> bool {
    let content_type = response.headers().get("Content-Type").and_then(|kind| kind.to_str().ok());
    response.status().as_u16() == 503 && content_type == Some("application/problem+json")
}

/// Sends a request to one server and waits for the head of the answer.
fn send_to(
    url: &str,
    base: &str,
    tls: &TlsFiles,
    token: Option<String>,
    call: &Call<'_>,
) -> Result<Response<Body>, Failure> {
    let mut config = config()
        .timeout_connect(Some(CONNECT))
        .timeout_recv_response(if call.patient { None } else { Some(ANSWER) })
        .timeout_per_read(call.read_timeout);
    if base.starts_with("https://") {
        config = config.tls_config(tls.for_requests()?);
    }
    run(&config.build().new_agent(), url, base, token, call)
}

fn config() -> ConfigBuilder<AgentScope> {
    let user_agent = concat!("kvorum/", env!("CARGO_PKG_VERSION"));
    Agent::config_builder().http_status_as_error(false).proxy(None).max_redirects(0).user_agent(user_agent)
}

/// Errors name the server as `url`.
fn run(
    agent: &Agent,
    url: &str,
    base: &str,
    token: Option<String>,
    call: &Call<'_>,
) -> Result<Response<Body>, Failure> {
    let mut request = Request::builder().method(call.method).uri(format!("{base}{}", call.target()));
    for (name, value) in call.headers.iter().filter(|(_, value)| !value.is_empty()) {
        request = request.header(*name, value);
    }
    if let Some(token) = token {
        request = request.header("Authorization", format!("Bearer {token}"));
    }
    let bad_url = |reason: &dyn std::fmt::Display| Failure::new(Exit::Usage, format!("{url}: {reason}"));
    let ran = match call.method {
        "PUT" | "POST" => agent.run(request.body(call.body).map_err(|error| bad_url(&error))?),
        _ => agent.run(request.body(()).map_err(|error| bad_url(&error))?),
    };
    ran.map_err(|error| unreachable(url, call, error))
}

/// No answer came. A write that was sent may have happened.
fn unreachable(url: &str, call: &Call<'_>, error: ureq::Error) -> Failure {
    match error {
        ureq::Error::BadUri(reason) => Failure::new(Exit::Usage, format!("{url}: {}", redact(&reason))),
        ureq::Error::HostNotFound
        | ureq::Error::ConnectionFailed
        | ureq::Error::Timeout(ureq::Timeout::Connect) => not_there(url, &error),
        ureq::Error::Io(ref io) if io.kind() == std::io::ErrorKind::ConnectionRefused => {
            not_there(url, &error)
        }
        error if matches!(call.method, "GET" | "HEAD") => {
            Failure::new(Exit::Unreachable, format!("incomplete response from {url}: {error}"))
        }
        error => Failure::new(
            Exit::UnknownOutcome,
            format!("incomplete response from {url}; the outcome is unknown: {error}"),
        ),
    }
}

fn not_there(url: &str, error: &ureq::Error) -> Failure {
    Failure::new(Exit::Unreachable, format!("cannot reach {url}: is the server running? ({error})"))
}

/// The path of a key.
pub(crate) fn path(key: &OsStr, below: &str) -> String {
    format!("/v1/kv/{}{below}", encoded(key))
}

/// The query that asks for a consistency.
pub(crate) fn consistency(consistency: Option<Consistency>) -> Vec<(&'static str, String)> {
    Vec::from_iter(consistency.map(|consistency| ("consistency", consistency.name().to_owned())))
}

#[cfg(test)]
mod tests {
    use std::os::unix::ffi::OsStrExt;

    use super::*;

    #[test]
    fn every_byte_of_a_key_survives_the_path() {
        assert_eq!(path(OsStr::from_bytes(b"a/b \xff."), "/ttl"), "/v1/kv/a%2Fb%20%FF%2E/ttl");
    }
}
