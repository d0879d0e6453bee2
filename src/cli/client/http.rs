//! A small HTTP client for Kvorum's own API.

use std::ffi::OsStr;
use std::fmt::Display;
use std::io::Read;
use std::path::Path;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use hyper::{Request, Response, Uri};
use percent_encoding::percent_decode_str;
use serde_json::Value;

use super::blocking::{self, Body};
use super::exchange::{Answer, Call};
use super::{local, tokens};
use crate::cli::arguments::keys::Consistency;
use crate::cli::arguments::root::Server;
use crate::cli::exit::{Exit, Failure};
use crate::platform::http_client::{NoResponse, PoolOptions};
use crate::tools::client::{TlsFiles, encoded};

/// Longest time to connect.
const CONNECT: Duration = Duration::from_secs(5);

/// Longest silence before an answer about a single key. The server gives up earlier.
const ANSWER: Duration = Duration::from_secs(30);

/// The same for a read that can go to another server.
const READ_WITH_FALLBACK: Duration = Duration::from_secs(10);

/// Longest silence before the response to a liveness probe.
const PROBE: Duration = Duration::from_secs(3);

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
pub(super) fn answer(url: &str, call: &Call<'_>, response: Response<Body>) -> Result<Answer, Failure> {
    let status = response.status().as_u16();
    // A proxy sends these when it has lost its node, which may have applied the write.
    if matches!(status, 502 | 504) && !call.is_read() && !is_problem(&response) {
        return Err(incomplete(url, call, &format!("status {status}")));
    }
    let cookie = response.headers().get("Set-Cookie").and_then(|cookie| cookie.to_str().ok());
    let cookie = cookie.and_then(|cookie| cookie.split(';').next()).map(str::to_owned);
    let mut body = Vec::new();
    let read = response.into_body().take(MAX_ANSWER_BYTES + 1).read_to_end(&mut body);
    if read.map_err(|error| incomplete(url, call, &error))? as u64 > MAX_ANSWER_BYTES {
        return Err(incomplete(url, call, &format!("it exceeds {MAX_ANSWER_BYTES} bytes")));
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
    let length = response.body().length().ok_or_else(|| {
        Failure::new(Exit::Refused, "the response has no Content-Length: is this a Kvorum server?")
    })?;
    let cluster = response.headers().get("Kvorum-Cluster").and_then(|id| Some(id.to_str().ok()?.to_owned()));
    Ok(Stream { cluster, url, call, length, body: response.into_body() })
}

/// A long answer, read piece by piece.
pub(crate) struct Stream<'a> {
    /// The header `Kvorum-Cluster`.
    pub(crate) cluster: Option<String>,
    url: String,
    call: &'a Call<'a>,
    length: u64,
    body: Body,
}

impl Stream<'_> {
    /// Length of the whole answer.
    pub(crate) fn length(&self) -> u64 {
        self.length
    }

    /// Reads the next piece. Returns 0 only at the announced end.
    pub(crate) fn read(&mut self, piece: &mut [u8]) -> Result<usize, Failure> {
        self.body.read(piece).map_err(|error| incomplete(&self.url, self.call, &error))
    }
}

/// Asks the servers in turn until one can serve. Returns its URL and the head of its answer.
///
/// A write goes to the next server only if this one has certainly not applied it. A frozen server still accepts
/// connections, so each but the last must first respond to a probe.
pub(super) fn send(server: &Server, call: &Call<'_>) -> Result<(String, Response<Body>), Failure> {
    if let Some(directory) = &server.data_dir {
        return send_to_socket(directory, call, ANSWER);
    }
    let servers = server.bases()?;
    let (mut refused, mut unreachable) = (None, None);
    let first = server.current.load(Relaxed);
    for turn in 0..servers.len() {
        let place = (first + turn) % servers.len();
        let (url, base) = &servers[place];
        let shows_cookie = call.headers.iter().any(|(name, _)| *name == "Cookie");
        let token = if shows_cookie { None } else { tokens::token(server, base)? };
        let tls = server.tls.files();
        let response = if turn + 1 == servers.len() {
            send_to(url, base, &tls, token, call, ANSWER)
        } else {
            let timeout = if call.is_read() { READ_WITH_FALLBACK } else { ANSWER };
            probe(url, base, &tls).and_then(|()| send_to(url, base, &tls, token, call, timeout))
        };
        match response {
            Ok(response) if is_unavailable(&response) => refused = refused.or(Some((url.clone(), response))),
            Ok(response) => {
                server.current.store(place, Relaxed);
                return Ok((url.clone(), response));
            }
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
    let (name, socket) = local::connect(directory)?;
    let options = PoolOptions {
        socket: Some(socket),
        silence_timeout: call.silence_timeout(timeout),
        ..PoolOptions::default()
    };
    let response = run(options, &name, "http://localhost", None, call)?;
    Ok((name, response))
}

/// Whether a Kvorum server says that it cannot serve at the moment and has done nothing. A proxy may answer with the
/// same status without knowing that.
fn is_unavailable(response: &Response<Body>) -> bool {
    response.status().as_u16() == 503 && is_problem(response)
}

fn is_problem(response: &Response<Body>) -> bool {
    response.headers().get("Content-Type").is_some_and(|kind| kind == "application/problem+json")
}

/// Checks that a server runs. A proxy whose node is down responds with a server error.
fn probe(url: &str, base: &str, tls: &TlsFiles) -> Result<(), Failure> {
    let call = Call { method: "GET", path: "/healthz".to_owned(), ..Call::default() };
    let status = send_to(url, base, tls, None, &call, PROBE)?.status();
    if status.as_u16() >= 500 {
        return Err(Failure::new(Exit::Unreachable, format!("cannot reach {url}: status {status}")));
    }
    Ok(())
}

/// Sends a request to one server and waits for the head of the answer. The server may be silent for `timeout`.
fn send_to(
    url: &str,
    base: &str,
    tls: &TlsFiles,
    token: Option<String>,
    call: &Call<'_>,
    timeout: Duration,
) -> Result<Response<Body>, Failure> {
    let options = PoolOptions {
        tls: base.starts_with("https://").then(|| tls.config()).transpose()?,
        connect_timeout: Some(CONNECT.min(timeout)),
        silence_timeout: call.silence_timeout(timeout),
        ..PoolOptions::default()
    };
    run(options, url, base, token, call)
}

/// Errors name the server as `url`.
fn run(
    options: PoolOptions,
    url: &str,
    base: &str,
    token: Option<String>,
    call: &Call<'_>,
) -> Result<Response<Body>, Failure> {
    let request =
        request(base, token, call).map_err(|error| Failure::new(Exit::Usage, format!("{url}: {error}")))?;
    let not_sent = |reason: String| Failure::new(Exit::Unreachable, format!("cannot reach {url}: {reason}"));
    blocking::send(options, request).map_err(|error| match error {
        NoResponse::Connect(cause) => not_sent(format!("is the server running? ({cause})")),
        NoResponse::Handshake(cause) => not_sent(format!("the TLS handshake failed: {cause}")),
        NoResponse::Exchange(cause) => incomplete(url, call, &cause),
    })
}

fn request(base: &str, token: Option<String>, call: &Call<'_>) -> hyper::http::Result<Request<Bytes>> {
    let uri: Uri = format!("{base}{}", call.target()).parse()?;
    let authorization = token.map(|token| format!("Bearer {token}")).or_else(|| basic_login(&uri));
    let mut request = Request::builder().method(call.method).uri(uri);
    for (name, value) in call.headers.iter().filter(|(_, value)| !value.is_empty()) {
        request = request.header(*name, value);
    }
    if let Some(authorization) = authorization {
        request = request.header("Authorization", authorization);
    }
    // Some proxies require the length of an empty body too.
    if matches!(call.method, "PUT" | "POST") {
        request = request.header("Content-Length", call.body.len());
    }
    request
        .header("User-Agent", concat!("kvorum/", env!("CARGO_PKG_VERSION")))
        .body(Bytes::copy_from_slice(call.body))
}

/// The name and the password in a URL, for an authenticating proxy.
fn basic_login(uri: &Uri) -> Option<String> {
    let (login, _) = uri.authority()?.as_str().rsplit_once('@')?;
    let (name, password) = login.split_once(':').unwrap_or((login, ""));
    let login: Vec<u8> = percent_decode_str(&format!("{name}:{password}")).collect();
    Some(format!("Basic {}", STANDARD.encode(login)))
}

/// The request was sent, and no whole answer came. A write may have happened.
fn incomplete(url: &str, call: &Call<'_>, cause: &dyn Display) -> Failure {
    if call.is_read() {
        return Failure::new(Exit::Unreachable, format!("incomplete response from {url}: {cause}"));
    }
    Failure::new(
        Exit::UnknownOutcome,
        format!("incomplete response from {url}; the outcome is unknown: {cause}"),
    )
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
