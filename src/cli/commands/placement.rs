//! `shard place`, and placement rules in the output of the other `shard` commands.

use std::os::unix::ffi::OsStrExt;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::moves::{self, notice};
use crate::cli::arguments::server::Server;
use crate::cli::arguments::shard::{Mode, Placement};
use crate::cli::exit::{Exit, Failure};
use crate::cli::key;
use crate::cli::terminal::output::{self, Table};
use crate::text::shell_quoted;

/// Sets or removes a rule.
pub(super) fn place(
    Placement { mode, database, prefix, wait, dry_run, server }: &Placement,
) -> Result<Exit, Failure> {
    let mut rule = json!({ "mode": mode.name(), "dry_run": dry_run });
    if let Some(database) = database {
        rule["database"] = json!(database);
    }
    if let Some(prefix) = prefix {
        match prefix.to_str() {
            // An unset shell variable must not turn into a rule for all keys.
            Some("") => {
                return Err(Failure::new(Exit::Usage, "--prefix is empty: omit it to cover all keys"));
            }
            Some(text) => rule["prefix"] = json!(text),
            None => rule["prefix_base64"] = json!(STANDARD.encode(prefix.as_bytes())),
        }
        if prefix.as_bytes().ends_with(b"*") && *mode != Mode::None {
            notice(server, "warning: a prefix is not a pattern, so the * must be a part of each key");
        }
    }
    let rules = moves::post(server, "/v1/shards/place", &rule, wait.map(|wait| wait.0).unwrap_or_default())?;
    let (keys, name) = (scope(&rule), mode.name());
    output::line(&match (mode, dry_run) {
        _ if server.json => rules.to_string(),
        (Mode::None, true) => format!("the rule for {keys} can be removed"),
        (Mode::None, false) => format!("no rule is left for {keys}"),
        (_, true) => format!("the rule for {keys} can be set to {name}"),
        (_, false) => format!("the rule for {keys} is {name}"),
    })
}

/// Lists the rules below the tables of `shard list`. Programs cut those tables apart, so a pipe gets no further one.
pub(super) fn list(rules: &[Value]) -> Result<Exit, Failure> {
    if rules.is_empty() || !output::is_terminal() {
        rules
            .iter()
            .for_each(|rule| output::notice(&format!("the rule for {} is {}", scope(rule), mode(rule))));
        return Ok(Exit::Done);
    }
    let row = |rule: &Value| {
        let database = rule["database"].as_u64().map_or("all".to_owned(), |number| number.to_string());
        [mode(rule).to_owned(), database, prefix(rule).unwrap_or_else(|| "(all keys)".to_owned())]
    };
    output::line("")?;
    Table::new(["PLACEMENT", "DATABASE", "PREFIX"]).rows(&rules.iter().map(row).collect::<Vec<_>>())
}

/// The shell command that sets a rule on the same server.
pub(super) fn command(rule: &Value, server: &Server) -> String {
    let database = rule["database"].as_u64().map(|number| format!(" --database {number}"));
    // After a space, a prefix that starts with a dash would be an option.
    let prefix = prefix(rule).map(|word| {
        format!(" --prefix{}{word}", if word.trim_start_matches('\'').starts_with('-') { '=' } else { ' ' })
    });
    let (database, prefix) = (database.unwrap_or_default(), prefix.unwrap_or_default());
    format!("kvorum shard place{database}{prefix} {}{}", shell_quoted(mode(rule)), server.options())
}

/// The keys of a rule, in words.
fn scope(rule: &Value) -> String {
    match (prefix(rule), rule["database"].as_u64()) {
        (None, None) => "all keys".to_owned(),
        (None, Some(database)) => format!("database {database}"),
        (Some(prefix), None) => format!("the prefix {prefix}"),
        (Some(prefix), Some(database)) => format!("the prefix {prefix} in database {database}"),
    }
}

/// The prefix as a word of a shell that `--prefix` reads back.
fn prefix(rule: &Value) -> Option<String> {
    key::field(rule, "prefix").map(|prefix| shell_quoted(&prefix))
}

fn mode(rule: &Value) -> &str {
    rule["mode"].as_str().unwrap_or_default()
}
