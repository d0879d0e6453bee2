//! `get`, `set`, `del`, `incr`, `ttl`.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;

use serde_json::json;

use super::command::explain_type;
use super::evict::offer_rule;
use super::many::delete_prefix;
use crate::cli::arguments::keys::{self, Del, Get, Incr, Set};
use crate::cli::client::exchange::Call;
use crate::cli::client::http::{call, consistency, path};
use crate::cli::exit::{Exit, Failure};
use crate::cli::key;
use crate::cli::terminal::{input, output};
use crate::model::Ttl;
use crate::platform::text::{UndoCommand, shell_quoted};

/// From this size on the server is asked before the value is sent.
const ASK_FIRST_BYTES: usize = 1 << 20;

/// Prints a value.
pub(crate) fn get(get: &Get) -> Result<Exit, Failure> {
    let accept = if get.server.json { "application/json" } else { "application/octet-stream" };
    let answer = call(
        &get.server,
        &Call {
            method: "GET",
            path: path(&get.key, ""),
            query: get.database.select(consistency(get.consistency)),
            headers: vec![("Accept", accept.to_owned())],
            ..Call::default()
        },
    )?
    .success()
    .map_err(|failure| explain_type(failure, &get.server, get.database, &get.key))
    .map_err(|failure| offer_rule(failure, &get.server))
    .map_err(|failure| offer_undo(failure, get))?;
    if get.server.json { output::line(&answer.json()?.to_string()) } else { output::value(&answer.body) }
}

/// On a terminal, adds the command that restores a removed key. An expired key would expire again at once.
fn offer_undo(mut failure: Failure, get: &Get) -> Failure {
    let gone =
        failure.problem.as_ref().map(|problem| &problem["gone"]).filter(|gone| gone["reason"] != "expired");
    if let Some(index) = gone.and_then(|gone| gone["index"].as_u64()).filter(|_| output::is_terminal()) {
        let word = shell_quoted(&key::bytes(get.key.as_bytes()));
        let command = UndoCommand::default().for_key(0, index, get.database.number, &word);
        failure.message += &format!("\nTo restore it, run on a node that held it:\n  {command}");
    }
    failure
}

/// Writes a value.
pub(crate) fn set(set: &Set) -> Result<Exit, Failure> {
    let value = match (&set.file, &set.value) {
        (Some(file), _) => input::file(file)?,
        (None, Some(value)) if value == "-" => input::standard()?,
        (None, value) => value.as_deref().unwrap_or_default().as_bytes().to_vec(),
    };
    let mut headers = vec![("Content-Type", "application/octet-stream".to_owned())];
    if value.len() >= ASK_FIRST_BYTES {
        headers.push(("Expect", "100-continue".to_owned()));
    }
    headers.extend(set.if_version.map(|version| ("If-Match", format!("\"{version}\""))));
    headers.extend(set.if_absent.then(|| ("If-None-Match", "*".to_owned())));
    let mut query = set.database.select(Vec::new());
    query.extend(set.ttl.millis().map(|ttl_ms| ("ttl_ms", ttl_ms.to_string())));
    query.extend(set.keep_ttl.then(|| ("keep_ttl", "true".to_owned())));
    let request =
        Call { method: "PUT", path: path(&set.key, ""), query, headers, body: &value, ..Call::default() };
    let written = call(&set.server, &request)?.success()?.json()?;
    if set.server.json {
        return output::line(&written.to_string());
    }
    let verb = if written["created"] == true { "created" } else { "replaced" };
    output::line(&format!("{verb}, version {}", written["version"]))
}

/// Removes keys. The answer is negative if none of them existed.
pub(crate) fn del(del: &Del) -> Result<Exit, Failure> {
    if let Some(prefix) = &del.prefix {
        return delete_prefix(del, prefix.as_bytes());
    }
    if del.if_version.is_some() && del.keys.len() > 1 {
        return Err(Failure::new(Exit::Usage, "--if-version requires exactly one key"));
    }
    let mut deleted = 0;
    for key in &del.keys {
        match remove(del, key) {
            Ok(()) => deleted += 1,
            Err(Failure { exit: Exit::Negative, .. }) if del.keys.len() > 1 => {}
            Err(failure) => return Err(failure),
        }
    }
    let exit = if deleted == 0 { Exit::Negative } else { Exit::Done };
    match (del.server.json, del.keys.len()) {
        (true, 1) => output::line(r#"{"deleted":true}"#)?,
        (true, _) => output::line(&json!({ "deleted": deleted }).to_string())?,
        (false, 1) => output::line("deleted")?,
        (false, of) => output::line(&format!("{deleted} of {of} deleted"))?,
    };
    Ok(exit)
}

fn remove(del: &Del, key: &OsStr) -> Result<(), Failure> {
    let headers = del.if_version.map(|version| ("If-Match", format!("\"{version}\""))).into_iter().collect();
    let query = del.database.select(Vec::new());
    let request = Call { method: "DELETE", path: path(key, ""), query, headers, ..Call::default() };
    call(&del.server, &request)?.success().map(|_| ())
}

/// Adds to a number.
pub(crate) fn incr(incr: &Incr) -> Result<Exit, Failure> {
    let mut addition = json!({ "by": incr.by });
    if let Some(ttl_ms) = incr.ttl.millis() {
        addition["ttl_ms"] = json!(ttl_ms);
    }
    let body = addition.to_string().into_bytes();
    let headers = vec![("Content-Type", "application/json".to_owned())];
    let path = path(&incr.key, "/incr");
    let query = incr.database.select(Vec::new());
    let request = Call { method: "POST", path, query, headers, body: &body, ..Call::default() };
    let sum = call(&incr.server, &request)?.success()?.json()?;
    output::line(&if incr.server.json { sum.to_string() } else { sum["value"].to_string() })
}

/// Prints how long a key has left, or changes it.
pub(crate) fn ttl(ttl: &keys::Ttl) -> Result<Exit, Failure> {
    let set_ms = ttl.set.map(Ttl::millis);
    let body = set_ms.map(|ttl_ms| json!({ "ttl_ms": ttl_ms }).to_string().into_bytes()).unwrap_or_default();
    let (method, headers) = match (set_ms, ttl.persist) {
        (Some(_), _) => ("PUT", vec![("Content-Type", "application/json".to_owned())]),
        (None, true) => ("DELETE", Vec::new()),
        (None, false) => ("GET", Vec::new()),
    };
    let (path, query) = (path(&ttl.key, "/ttl"), ttl.database.select(consistency(ttl.consistency)));
    let request = Call { method, path, query, headers, body: &body, ..Call::default() };
    let countdown =
        call(&ttl.server, &request)?.success().map_err(|failure| offer_rule(failure, &ttl.server))?.json()?;
    if ttl.server.json {
        return output::line(&countdown.to_string());
    }
    match countdown["ttl_ms"].as_u64() {
        Some(ttl_ms) => output::line(&output::time(ttl_ms)),
        None => output::line("none"),
    }
}
