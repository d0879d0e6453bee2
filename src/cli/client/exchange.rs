//! A request to a server and its answer, over HTTP or a socket.

use std::time::Duration;

use serde_json::Value;

use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::output;
use crate::platform::text::readable_duration;

/// How servers of all versions begin to report a wrong path. It has the code of a missing key, but a script must not
/// take a wrong `--url` for one.
const WRONG_PATH: [&str; 3] = ["there is no such path", "this listener knows", "this socket is for"];

const LOGIN_ADVICE: &str = " (use `kvorum login`, or add --data-dir DIR on the node's machine)";

/// A request to a server.
#[derive(Default)]
pub(crate) struct Call<'a> {
    pub(crate) method: &'static str,
    pub(crate) path: String,
    pub(crate) query: Vec<(&'static str, String)>,
    pub(crate) headers: Vec<(&'static str, String)>,
    pub(crate) body: &'a [u8],
    /// Whether to wait for the answer without a limit.
    pub(crate) patient: bool,
    /// The longest silence of the server, for a response that does not end.
    pub(crate) read_timeout: Option<Duration>,
}

impl Call<'_> {
    pub(super) fn is_read(&self) -> bool {
        matches!(self.method, "GET" | "HEAD")
    }

    /// The longest silence of the server, which is `usual` for most requests.
    pub(super) fn silence_timeout(&self, usual: Duration) -> Option<Duration> {
        self.read_timeout.or((!self.patient).then_some(usual))
    }

    /// The path with the query.
    pub(super) fn target(&self) -> String {
        let query: Vec<_> = self.query.iter().map(|(name, value)| format!("{name}={value}")).collect();
        if query.is_empty() { self.path.clone() } else { format!("{}?{}", self.path, query.join("&")) }
    }
}

/// The answer of a server.
pub(crate) struct Answer {
    pub(crate) status: u16,
    pub(crate) body: Vec<u8>,
    /// The first cookie that the answer sets, as `name=value`.
    pub(crate) cookie: Option<String>,
}

impl Answer {
    /// The body as JSON.
    pub(crate) fn json(&self) -> Result<Value, Failure> {
        serde_json::from_slice(&self.body)
            .map_err(|_| Failure::new(Exit::Refused, "the response is not JSON: is this a Kvorum server?"))
    }

    /// The answer if it is a success; else a failure with the text of the problem document.
    pub(crate) fn success(self) -> Result<Answer, Failure> {
        self.success_or_advise(LOGIN_ADVICE)
    }

    /// As [`Answer::success`], with other advice for a missing login.
    pub(crate) fn success_or_advise(self, login_advice: &str) -> Result<Answer, Failure> {
        if (200..300).contains(&self.status) {
            return Ok(self);
        }
        let problem: Value = serde_json::from_slice(&self.body).unwrap_or_default();
        if !problem["type"].as_str().is_some_and(|kind| kind.starts_with("urn:kvorum:error:")) {
            let text = "not a Kvorum response: check the URL";
            return Err(Failure::new(Exit::Refused, format!("status {}, {text}", self.status)));
        }
        Err(rejection(self.status, problem, login_advice))
    }
}

/// The failure for a problem document. A wrong path and a missing login have no code of their own, so only their detail
/// identifies them.
fn rejection(status: u16, problem: Value, login_advice: &str) -> Failure {
    let text = |field: &str| problem[field].as_str().map(str::to_owned);
    let code = text("code").unwrap_or_else(|| format!("status {status}"));
    let detail = text("detail").unwrap_or_else(|| "the server rejected the request".to_owned());
    let exit = match (code.as_str(), problem["applied"].as_str()) {
        ("not-found", _) if !WRONG_PATH.iter().any(|start| detail.starts_with(start)) => Exit::Negative,
        ("precondition-failed", _) => Exit::Precondition,
        ("compacted", _) => Exit::Compacted,
        (_, Some("unknown")) => Exit::UnknownOutcome,
        _ => Exit::Refused,
    };
    let version = problem["version"].as_u64().map(|version| format!(" (current version: {version})"));
    let login = detail.starts_with("log in first").then(|| login_advice.to_owned());
    let more = version.or(login).or_else(|| gone(&problem["gone"])).unwrap_or_default();
    let message = format!("{detail}{more} [{code}]");
    Failure { exit, message, problem: Some(Box::new(problem)) }
}

/// Why and when a key was removed, from the problem document.
fn gone(gone: &Value) -> Option<String> {
    let reason = gone["reason"].as_str()?;
    let ago = gone["ago_ms"].as_u64().map(|ago_ms| format!(" {} ago", readable_duration(ago_ms)));
    let ago = ago.unwrap_or_default();
    let by = gone["by"]
        .as_str()
        .map(|by| format!(" by {}", by.replace(char::is_control, " ")))
        .unwrap_or_default();
    if output::is_terminal() {
        return Some(format!(" (it {}{reason}{ago}{by})", if reason == "expired" { "" } else { "was " }));
    }
    Some(format!(" (it was {reason}{ago}, by log entry {} at {} ms)", gone["index"], gone["at"]))
}
