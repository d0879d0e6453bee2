//! The command table for people: HELP, and the document from which scripts make completions and hints.

use poem::Response;
use poem::http::{HeaderValue, header};
use serde_json::{Value, json};

use super::reply::Reply;
use crate::api::ui::context::Context;
use crate::api::ui::visit::Visit;
use crate::engine::commands::renames::is_renamed;
use crate::engine::commands::{Control, Request, Spec, all};
use crate::service::Error;

/// Lists all commands as JSON.
pub(in crate::api::ui) fn table(context: &Context, visit: &Visit) -> Result<Response, Error> {
    context.kv()?.knows(&visit.principal)?;
    let row = |spec: &Spec| json!({ "name": title(spec), "syntax": spec.syntax, "summary": spec.summary, "runs": obstacle(spec).is_none() });
    let rows: Value = all().iter().filter(|spec| !is_renamed(spec.name)).map(row).collect();
    let response =
        Response::builder().header(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    Ok(response.body(rows.to_string()))
}

/// The name of a command as people type it: `CONFIG GET`.
pub(super) fn title(spec: &Spec) -> String {
    spec.name.replace('|', " ").to_uppercase()
}

/// The name of a command with its arguments.
pub(super) fn usage(spec: &Spec) -> String {
    format!("{} {}", title(spec), spec.syntax).trim_end().to_owned()
}

/// Why the console cannot run a command, whatever its arguments.
pub(super) fn obstacle(spec: &Spec) -> Option<&'static str> {
    use Control::*;
    match spec.control {
        None if spec.always_blocks() => Some(BLOCKS),
        Some(Subscribe(_) | Unsubscribe(_)) => Some("the page Live shows the messages of channels"),
        Some(Monitor) => Some("the page Live shows changes of keys"),
        Some(Multi | Exec | Discard | Watch | Unwatch) => {
            Some("a transaction needs a Redis connection; EVAL runs several commands atomically")
        }
        Some(Shutdown) => Some("the web UI would stop too; use a Redis client"),
        Some(Auth | Hello) => Some("commands run as the user who is logged in to the web UI"),
        Some(control) if control.needs_connection() => {
            Some("it concerns a Redis connection, and the console has none")
        }
        _ => None,
    }
}

/// The obstacle of a command that waits.
pub(super) const BLOCKS: &str = "it blocks; use its non-blocking form, or a Redis client";

/// HELP, HELP COMMAND and HELP @GROUP.
pub(super) fn help(request: &Request<'_>) -> Reply {
    let topic: Vec<_> = request.words(1).map(String::from_utf8_lossy).collect();
    let topic = topic.join("|").to_lowercase();
    if topic.is_empty() {
        let mut groups: Vec<_> = all().iter().map(|spec| format!("@{}", spec.group)).collect();
        groups.dedup();
        return Reply::plain(format!(
            "HELP command   shows the syntax of a command\nHELP @group    lists the commands of a group\n\nGroups: {}",
            groups.join(" ")
        ));
    }
    let is_meant = |spec: &&Spec| {
        spec.name == topic
            || spec.name.split('|').next() == Some(topic.as_str())
            || topic.strip_prefix('@') == Some(spec.group)
    };
    let specs = all().iter().filter(is_meant).filter(|spec| !spec.is_container() && !is_renamed(spec.name));
    let found: Vec<_> = specs.map(|spec| format!("{}\n    {}.", usage(spec), spec.summary)).collect();
    match found.is_empty() {
        true => Reply::error("ERR no such command or group: HELP lists the groups"),
        false => Reply::plain(found.join("\n")),
    }
}
