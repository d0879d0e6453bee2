//! Runs the command of a line, unless it needs a confirmation or a Redis connection.

use bytes::Bytes;

use super::help::{BLOCKS, help, obstacle, title, usage};
use super::reply::Reply;
use crate::api::ui::context::Context;
use crate::api::ui::visit::Visit;
use crate::api::ui::words::excerpt;
use crate::engine::commands::{Control, Failure, Request, Requests, Spec, advice, find, named, renames};
use crate::model::Database;
use crate::service::{Consistency, Kv, SessionCommands};

/// Shown bytes of an unknown name.
const NAME_BYTES: usize = 64;

/// The commands whose reply is a text for people.
const REPORTS: [&str; 6] =
    ["info", "client|list", "cluster|info", "cluster|nodes", "latency|doctor", "memory|doctor"];

/// The result of a line.
pub(super) enum Outcome {
    Reply(Reply),
    /// The command has not run. It does once the visitor confirms this question.
    Question(String),
}

/// The console of one request.
pub(super) struct Console<'a> {
    pub(super) context: &'a Context,
    pub(super) visit: &'a Visit,
    /// SELECT changes it.
    pub(super) database: Database,
    pub(super) is_confirmed: bool,
}

impl Console<'_> {
    /// Runs the only request.
    pub(super) async fn run(&mut self, kv: &Kv, requests: &Requests) -> Outcome {
        let resolved = match renames::resolve(requests.clone()) {
            Ok(resolved) => resolved,
            Err(_) => {
                return Outcome::Reply(unknown(&requests.iter().next().expect("a line has one request")));
            }
        };
        let request = resolved.iter().next().expect("a line has one request");
        let spec = match runnable(&request) {
            Ok(spec) => spec,
            Err(reply) => return Outcome::Reply(reply),
        };
        match self.question(kv, spec, &request).await {
            Ok(Some(question)) => return Outcome::Question(question),
            Ok(None) => {}
            Err(failure) => return Outcome::Reply(Reply::error(failure.text())),
        }
        Outcome::Reply(match self.execute(spec, requests, &request).await {
            Ok(bytes) => Reply::of(&bytes, REPORTS.contains(&spec.name)),
            Err(failure) => Reply::error(failure.text()),
        })
    }

    /// The question before a command that flushes, unless the visitor has confirmed it.
    async fn question(&self, kv: &Kv, spec: &Spec, request: &Request<'_>) -> Result<Option<String>, Failure> {
        Ok(match spec.name {
            _ if self.is_confirmed => None,
            "flushall" => Some("Delete all keys of all databases?".to_owned()),
            "flushdb" => Some(format!("Delete all keys of database {}?", self.database)),
            "script|flush" => Some("Delete all stored scripts?".to_owned()),
            "function|flush" => Some("Delete all libraries of functions?".to_owned()),
            "eval" | "evalsha" | "fcall" if script_may_flush(kv, spec, request).await? => {
                Some("Run a script that may delete all keys?".to_owned())
            }
            _ => None,
        })
    }

    /// `typed` has the command as the visitor has named it, and `request` has its original name.
    async fn execute(
        &mut self,
        spec: &Spec,
        typed: &Requests,
        request: &Request<'_>,
    ) -> Result<Bytes, Failure> {
        if spec.control == Some(Control::Select) {
            self.database = request.args(1).database()?;
            return Ok(Bytes::from_static(b"+OK\r\n"));
        }
        let commands = SessionCommands {
            name: "dashboard",
            caller: self.visit.caller.clone(),
            database: self.database,
            requests: typed.clone(),
            consistency: Consistency::Linearizable,
            is_atomic: false,
            ignores_pause: true,
        };
        let sessions = self.context.gate.redis_sessions()?;
        Ok(sessions.run_commands(commands).await)
    }
}

/// Whether the source or an argument of a script names a flush.
async fn script_may_flush(kv: &Kv, spec: &Spec, request: &Request<'_>) -> Result<bool, Failure> {
    let names_flush = |text: &[u8]| text.windows(5).any(|part| part.eq_ignore_ascii_case(b"flush"));
    let source = match spec.name {
        "evalsha" => kv.keys.script_source(request.word(1)).await?,
        "fcall" => kv.keys.function_source(request.word(1)).await?,
        _ => Some(Bytes::new()),
    };
    // A script that this shard does not have may be on another.
    Ok(request.words(1).any(names_flush) || source.is_none_or(|source| names_flush(&source)))
}

/// The command of a request. The error is the reply if nothing is to run.
fn runnable(request: &Request<'_>) -> Result<&'static Spec, Reply> {
    let noted = |reply: Reply, note: String| Reply { note: Some(note), ..reply };
    if request.is(0, "HELP") {
        return Err(help(request));
    }
    if named(request.word(0)).is_none() {
        return Err(unknown(request));
    }
    let spec = find(request).map_err(|failure| Reply::error(failure.text()))?;
    let takes = spec.takes(request.len());
    if let Some(reason) = obstacle(spec).or((takes && spec.may_block(request)).then_some(BLOCKS)) {
        return Err(Reply::error(&format!("ERR the console cannot run {}: {reason}", title(spec))));
    }
    if !takes {
        let note = match spec.is_container() {
            true => format!("HELP {} lists the subcommands.", title(spec)),
            false => format!("Syntax: {}", usage(spec)),
        };
        return Err(noted(Reply::error(Failure::arity(spec.name).text()), note));
    }
    Ok(spec)
}

/// Unlike Redis, this does not repeat the arguments, which may hold a password.
fn unknown(request: &Request<'_>) -> Reply {
    let reply = Reply::error(&format!("ERR unknown command '{}'", excerpt(request.word(0), NAME_BYTES)));
    let note = advice(request.word(0), None).unwrap_or("HELP lists the commands.");
    Reply { note: Some(note.to_owned()), ..reply }
}
