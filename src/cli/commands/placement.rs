//! `shard place`, and placement rules in the output of the other `shard` commands. `evict` names keys in the same way.

use std::os::unix::ffi::OsStrExt;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::moves::{self, notice};
use crate::cli::arguments::server::Server;
use crate::cli::arguments::shard::{Mode, Placement, Scope};
use crate::cli::exit::{Exit, Failure};
use crate::cli::key;
use crate::cli::terminal::output::{self, Table};
use crate::platform::text::shell_quoted;

/// Sets or removes a rule.
pub(super) fn place(
    Placement { mode, scope: flags, wait, dry_run, server }: &Placement,
) -> Result<Exit, Failure> {
    let mut rule = scope_fields(flags)?;
    rule["mode"] = json!(mode.name());
    rule["dry_run"] = json!(dry_run);
    if *mode != Mode::None {
        warn_of_pattern(flags, server);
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

/// The fields of a request that name the keys of a rule.
pub(super) fn scope_fields(Scope { database, prefix }: &Scope) -> Result<Value, Failure> {
    let mut rule = json!({});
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
    }
    Ok(rule)
}

pub(super) fn warn_of_pattern(scope: &Scope, server: &Server) {
    if scope.prefix.as_ref().is_some_and(|prefix| prefix.as_bytes().ends_with(b"*")) {
        notice(server, "warning: a prefix is not a pattern, so the * must be a part of each key");
    }
}

/// Lists the rules below the tables of `shard list`. Programs cut those tables apart, so a pipe gets no further one.
pub(super) fn list(rules: &[Value]) -> Result<Exit, Failure> {
    if rules.is_empty() || !output::is_terminal() {
        rules
            .iter()
            .for_each(|rule| output::notice(&format!("the rule for {} is {}", scope(rule), mode(rule))));
        return Ok(Exit::Done);
    }
    output::line("")?;
    Table::new(["PLACEMENT", "DATABASE", "PREFIX"])
        .rows(&rules.iter().map(|rule| row(mode(rule), rule)).collect::<Vec<_>>())
}

/// A rule in a table: its mode, database and prefix.
pub(super) fn row(mode: &str, rule: &Value) -> [String; 3] {
    let database = rule["database"].as_u64().map_or("all".to_owned(), |number| number.to_string());
    let all = if rule["collections"] == true { "(collections)" } else { "(all keys)" };
    [mode.to_owned(), database, prefix(rule).unwrap_or_else(|| all.to_owned())]
}

/// The shell command that sets a rule on the same server.
pub(super) fn command(rule: &Value, server: &Server) -> String {
    let database = rule["database"].as_u64().map(|number| format!(" --database {number}"));
    // After a space, a prefix that starts with a dash would be an option.
    let prefix = prefix(rule).map(|word| {
        format!(
            " --prefix{}{word}",
            if word.trim_start_matches(['\'', '"']).starts_with('-') { '=' } else { ' ' }
        )
    });
    let (database, prefix) = (database.unwrap_or_default(), prefix.unwrap_or_default());
    format!("kvorum shard place{database}{prefix} {}{}", shell_quoted(mode(rule)), server.options())
}

/// The keys of a rule, in words.
pub(super) fn scope(rule: &Value) -> String {
    match (prefix(rule), rule["database"].as_u64()) {
        _ if rule["collections"] == true => "collections".to_owned(),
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
