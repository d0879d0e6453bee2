//! Starts moves of hash slots, and follows them to their end. The shards carry them out, with or without this process.

use std::thread::park_timeout;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::runtime::Builder;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use crate::cli::arguments::server::Server;
use crate::cli::arguments::shard::Moves;
use crate::cli::client::http::document;
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::figures::{Unit, shown};
use crate::cli::terminal::interrupt::Interrupt;
use crate::cli::terminal::output;
use crate::cli::terminal::progress::Progress;
use crate::platform::clock::Stopwatch;

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// How long the polled node may fail without a break. A restart with a large snapshot takes minutes.
const MAX_OUTAGE: Duration = Duration::from_secs(600);

const MOVES_GO_ON: &str =
    "moves that have started keep running: `kvorum shard list` shows them, `kvorum shard cancel` stops them";

/// The purpose of a plan.
#[derive(Clone, Copy)]
pub(super) enum Goal {
    Balance,
    /// The shard with this ID leaves.
    Removal(u8),
}

impl Goal {
    /// The path and the body of the request for a plan.
    pub(super) fn request(self, Moves { dry_run, rate, .. }: &Moves) -> (&'static str, Value) {
        let rate_bytes = rate.map_or(0, |rate| rate.0);
        match self {
            Goal::Balance => {
                ("/v1/shards/rebalance", json!({ "rate_bytes": rate_bytes, "dry_run": dry_run }))
            }
            Goal::Removal(id) => {
                ("/v1/shards/remove", json!({ "shard": id, "rate_bytes": rate_bytes, "dry_run": dry_run }))
            }
        }
    }

    /// Whether the running moves must end before the server plans for this goal.
    fn is_blocked(self, view: &Value) -> bool {
        let moves = items(&view["moves"]);
        let Goal::Removal(id) = self else { return !moves.is_empty() };
        let owns_slots = shard(view, id).is_some_and(|shard| shard["slots"] != 0);
        let is_involved = |planned: &Value| planned["from"] == id || planned["to"] == id;
        id != 0 && moves.iter().any(|planned| owns_slots || is_involved(planned))
    }

    fn has_left(self, view: &Value) -> bool {
        matches!(self, Goal::Removal(id) if shard(view, id).is_none())
    }
}

/// Returns the shards once the goal is reached.
pub(super) fn run(goal: Goal, options: &Moves) -> Result<Value, Failure> {
    let io = |error: std::io::Error| Failure::of(Exit::Io, &error);
    let runtime = Builder::new_current_thread().enable_all().build().map_err(io)?;
    let reached = runtime.block_on(async {
        let mut interrupt = Interrupt::listen().map_err(io)?;
        tokio::select! {
            reached = reach(goal, options) => reached,
            () = interrupt.recv() => Err(Failure::new(Exit::Interrupted, format!("interrupted; {MOVES_GO_ON}"))),
        }
    });
    // A request may still be waiting for its response.
    runtime.shutdown_background();
    reached
}

async fn reach(goal: Goal, options: &Moves) -> Result<Value, Failure> {
    let server = &options.server;
    let before = on_thread(server, |server| document(server, "GET", "/v1/shards", None)).await?;
    if goal.is_blocked(&before) {
        let running = items(&before["moves"]);
        notice(server, &format!("following the running moves, at their own rate: {}", summary(running)));
        let view = follow(server, running).await?;
        if goal.has_left(&view) {
            return Ok(view);
        }
        // A plan that was cancelled before this command began is not its failure.
        if before["failure"].is_null() {
            check(&view)?;
        }
    }
    // The earlier moves may have had another goal, or fewer shards.
    let (path, body) = goal.request(options);
    let plan = on_thread(server, move |server| document(server, "POST", path, Some(&body))).await?;
    let planned = items(&plan["moves"]);
    if !planned.is_empty() {
        notice(server, &format!("started: {}", summary(planned)));
    }
    let view = match goal {
        // An empty shard leaves at once, also while others move hash slots.
        Goal::Removal(_) if planned.is_empty() => poll(server).await?,
        _ => follow(server, planned).await?,
    };
    if goal.has_left(&view) {
        return Ok(view);
    }
    check(&view)?;
    match goal {
        Goal::Balance => Ok(view),
        Goal::Removal(id) => Err(Failure::new(Exit::Refused, format!("shard {id} is still in the list"))),
    }
}

fn check(view: &Value) -> Result<(), Failure> {
    let failure = |reason| Failure::new(Exit::Refused, format!("the plan ended early: {reason}"));
    view["failure"].as_str().map(failure).map_or(Ok(()), Err)
}

/// Shows the progress until no move is left, and returns the shards then.
async fn follow(server: &Server, moves: &[Value]) -> Result<Value, Failure> {
    let total = sum(moves, "bytes");
    let (mut progress, mut reported) = (Progress::new("move"), Vec::new());
    loop {
        let view = poll(server).await?;
        let (left, down) = (items(&view["moves"]), down(&view));
        // Without shard 0, the node may have a catalog from before the plan.
        if left.is_empty() && !down.contains(&0) {
            return Ok(view);
        }
        for id in down.iter().filter(|id| !reported.contains(*id)) {
            progress = Progress::new("move");
            notice(server, &format!("shard {id} is down; moves that need it wait for it"));
        }
        if !server.json {
            progress.at((total + sum(left, "copied_bytes")).saturating_sub(sum(left, "bytes")), total);
        }
        reported = down;
        sleep(POLL_INTERVAL).await;
    }
}

/// Reads the shards, and outlasts a restart or an election.
async fn poll(server: &Server) -> Result<Value, Failure> {
    let read = |server: &Server| retry(server, MAX_OUTAGE, || document(server, "GET", "/v1/shards", None));
    let view = on_thread(server, read).await;
    view.map_err(|failure| Failure { message: format!("{}; {MOVES_GO_ON}", failure.message), ..failure })
}

/// Sends a POST that may be repeated, and retries transient failures for `timeout`.
pub(super) fn post(
    server: &Server,
    path: &'static str,
    body: &Value,
    timeout: Duration,
) -> Result<Value, Failure> {
    retry(server, timeout, || document(server, "POST", path, Some(body)))
}

/// Repeats a request for `timeout` while its failures are transient.
pub(super) fn retry(
    server: &Server,
    timeout: Duration,
    attempt: impl Fn() -> Result<Value, Failure>,
) -> Result<Value, Failure> {
    let begun = Stopwatch::start();
    let mut is_reported = false;
    loop {
        match attempt() {
            Err(failure) if is_transient(&failure) && begun.elapsed() < timeout => {
                if !std::mem::replace(&mut is_reported, true) {
                    notice(server, &format!("{}; retrying", failure.message));
                }
            }
            result => return result,
        }
        park_timeout(POLL_INTERVAL);
    }
}

fn is_transient(failure: &Failure) -> bool {
    match &failure.problem {
        Some(problem) => problem["status"].as_u64().is_some_and(|status| status >= 500),
        // A proxy responds without a problem document while its node is down.
        None => matches!(failure.exit, Exit::Unreachable | Exit::Refused),
    }
}

/// The client blocks, so it runs on a thread of its own: a signal must not wait for it.
async fn on_thread(
    server: &Server,
    request: impl FnOnce(&Server) -> Result<Value, Failure> + Send + 'static,
) -> Result<Value, Failure> {
    let server = server.clone();
    let response = spawn_blocking(move || request(&server)).await;
    response.map_err(|error| Failure::of(Exit::Refused, &error))?
}

fn shard(view: &Value, id: u8) -> Option<&Value> {
    items(&view["shards"]).iter().find(|shard| shard["id"] == id)
}

fn down(view: &Value) -> Vec<u64> {
    let down = items(&view["shards"]).iter().filter(|shard| shard["state"] == "down");
    down.filter_map(|shard| shard["id"].as_u64()).collect()
}

fn sum(moves: &[Value], field: &str) -> u64 {
    moves.iter().filter_map(|planned| planned[field].as_u64()).sum()
}

/// `8,192 hash slots with 1.5 GiB`.
pub(super) fn summary(moves: &[Value]) -> String {
    let slots = (sum(moves, "last") + moves.len() as u64).saturating_sub(sum(moves, "first"));
    let (slots, bytes) = (shown(&slots.into(), Unit::Count), shown(&sum(moves, "bytes").into(), Unit::Bytes));
    format!("{slots} hash slots with {bytes}")
}

pub(super) fn items(list: &Value) -> &[Value] {
    list.as_array().map(Vec::as_slice).unwrap_or_default()
}

/// With `--json`, standard error holds nothing but an error document.
pub(super) fn notice(server: &Server, text: &str) {
    if !server.json {
        output::notice(text);
    }
}
