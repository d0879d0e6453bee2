//! `lifecycle pre-stop`.

use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use serde_json::json;

use super::settings::loaded;
use crate::cli::arguments::cluster::PreStop;
use crate::cli::arguments::home::Settings;
use crate::cli::arguments::server::{Server, Tls};
use crate::cli::client::exchange::{Answer, Call};
use crate::cli::client::http::{call, call_socket};
use crate::cli::client::local;
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::output;
use crate::platform::clock::Stopwatch;
use crate::platform::disk::Real;
use crate::server::config::Config;
use crate::server::kubernetes::{ApiServer, Pod};
use crate::service::Code;

/// Time between two questions whether the node may stop.
const AGAIN: Duration = Duration::from_millis(500);

/// Shortest timeout of an answer.
const ANSWER_MIN: Duration = Duration::from_secs(1);

/// The request of a node that is about to stop.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Wish {
    /// The permission to stop, and to come back later.
    Stop,
    /// To leave the cluster.
    Leave,
}

impl Wish {
    fn path(self) -> &'static str {
        match self {
            Wish::Stop => "/v1/cluster/stop",
            Wish::Leave => "/v1/cluster/leave",
        }
    }

    fn granted(self) -> &'static str {
        match self {
            Wish::Stop => "the node may stop",
            Wish::Leave => "the node has left its cluster, because its StatefulSet wants fewer nodes",
        }
    }
}

/// The way to reach the node.
enum Way {
    /// Over its API.
    Api(Server),
    /// Over the socket in this data directory.
    Socket(PathBuf),
}

/// Waits for the permission to stop, or leaves the cluster if scaling takes this node away.
pub(crate) fn pre_stop(command: &PreStop) -> Result<Exit, Failure> {
    let PreStop { wait_s, quorum_wait_s, url, home, json } = command;
    let config = match (wait_s, url) {
        (Some(_), Some(_)) => None,
        // The file may be wrong, or for a newer version. The node needs its permission all the same, so the environment
        // alone says where the data is.
        _ => {
            let settings = home.settings();
            let without_file = || loaded(&Settings { config: None, ..settings.clone() });
            Some(loaded(&settings).or_else(|_| without_file())?.config)
        }
    };
    // The setting counts from the next start on, so a node may still run.
    if config.as_ref().is_some_and(|config| config.is_under_maintenance && !local::is_there(&config.data_dir))
    {
        return report_no_permission("no node runs here", *json);
    }
    let configured = config.as_ref().map(|config| config.lifecycle_wait).unwrap_or_default();
    let wait = wait_s.map_or(configured, Duration::from_secs);
    let wish = match (&config, url) {
        (Some(config), None) => wish(config, *json)?,
        _ => Wish::Stop,
    };
    let way = match url {
        Some(url) => {
            let server = Server {
                url: url.clone(),
                token_file: None,
                json: *json,
                data_dir: None,
                tls: Tls::default(),
                current: Arc::default(),
            };
            server.expect_one()?;
            Way::Api(server)
        }
        None => Way::Socket(config.map(|config| config.data_dir).unwrap_or_default()),
    };
    // A member that cannot leave is removed by the leader later.
    let max_wait = if wish == Wish::Stop { wait.max(Duration::from_secs(*quorum_wait_s)) } else { wait };
    await_permission(&way, wish, wait..=max_wait, *json)
}

/// Waits for the shortest of these times after the start and after each rejection by a leader, and at most for the longest.
/// Without a leader there is no quorum to protect.
fn await_permission(
    way: &Way,
    wish: Wish,
    wait: RangeInclusive<Duration>,
    json: bool,
) -> Result<Exit, Failure> {
    let begun = Stopwatch::start();
    let mut end = *wait.start();
    let (_sender, ticks) = mpsc::channel::<()>();
    loop {
        let left = end.saturating_sub(begun.elapsed());
        let done =
            ask(way, wish, left.max(ANSWER_MIN)).and_then(Answer::success).and_then(|answer| answer.json());
        let Failure { message, problem, .. } = match done {
            Ok(done) if json => return output::line(&done.to_string()),
            Ok(_) => return output::line(wish.granted()),
            Err(failure) => failure,
        };
        if problem.is_some_and(|problem| problem["code"] == Code::Conflict.name()) {
            end = begun.elapsed().saturating_add(*wait.start()).min(*wait.end());
        }
        if begun.elapsed() >= end {
            let waited_s = end.as_secs();
            let reason = format!("no permission after {waited_s} s, going on without: {message}");
            return report_no_permission(&reason, json);
        }
        if ticks.recv_timeout(AGAIN) != Err(RecvTimeoutError::Timeout) {
            return Ok(Exit::Done);
        }
    }
}

fn report_no_permission(reason: &str, json: bool) -> Result<Exit, Failure> {
    output::line(&if json {
        json!({ "granted": false, "reason": reason }).to_string()
    } else {
        reason.to_owned()
    })
}

fn ask(way: &Way, wish: Wish, patience: Duration) -> Result<Answer, Failure> {
    let asked = Call { method: "POST", path: wish.path().to_owned(), ..Call::default() };
    match way {
        Way::Api(server) => call(server, &asked),
        Way::Socket(directory) => call_socket(directory, &asked, patience),
    }
}

/// Only the API server knows why a pod is stopped. Without a clear answer the node stays a member.
fn wish(config: &Config, json: bool) -> Result<Wish, Failure> {
    if !config.kubernetes.leave {
        return Ok(Wish::Stop);
    }
    let Some(pod) = config.peer.advertise.as_deref().and_then(Pod::of_member) else { return Ok(Wish::Stop) };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| Failure::of(Exit::Io, &error))?;
    let api = ApiServer::of_this_process(Arc::new(Real), config.kubernetes.clone());
    let surplus = api.and_then(|api| runtime.block_on(api.is_surplus(&pod, config.peer.learner)));
    runtime.shutdown_background();
    match surplus {
        Ok(true) => Ok(Wish::Leave),
        Ok(false) => Ok(Wish::Stop),
        Err(reason) => {
            if !json {
                output::line(&format!("the node stays a member: {reason}"))?;
            }
            Ok(Wish::Stop)
        }
    }
}
