//! `evict rule`, `evict list`, and the advice for an evicted key.

use serde_json::{Value, json};

use super::moves::{items, notice, retry};
use super::placement::{row, scope, scope_fields, warn_of_pattern};
use crate::cli::arguments::evict::{Evict, Mode, Rule};
use crate::cli::arguments::server::Server;
use crate::cli::client::exchange::Call;
use crate::cli::client::http::{call, document};
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::figures::{Unit, shown};
use crate::cli::terminal::output::{self, Table};
use crate::model::Class;

pub(crate) fn run(command: &Evict) -> Result<Exit, Failure> {
    match command {
        Evict::List(server) => list(server),
        Evict::Rule(rule) => set(rule),
    }
}

/// Adds a line with the class of an evicted key, and the command that protects the key.
pub(super) fn offer_rule(mut failure: Failure, server: &Server) -> Failure {
    if let Some(gone) = failure.problem.as_ref().map(|problem| &problem["gone"])
        && let Some(class) = gone["class"].as_str()
        && let Some(command) = gone["protect"].as_str()
    {
        failure.message +=
            &format!("\nIts class was {class}. To protect it, run:\n  {command}{}", server.options());
    }
    failure
}

fn set(Rule { class, scope: flags, collections, wait, server }: &Rule) -> Result<Exit, Failure> {
    let mut rule = scope_fields(flags)?;
    rule["class"] = json!(class.name());
    rule["collections"] = json!(collections);
    if *class != Mode::None {
        warn_of_pattern(flags, server);
    }
    let body = rule.to_string();
    let request = Call {
        method: "PUT",
        path: "/v1/eviction/rules".to_owned(),
        headers: vec![("Content-Type", "application/json".to_owned())],
        body: body.as_bytes(),
        patient: true,
        ..Call::default()
    };
    let timeout = wait.map(|wait| wait.0).unwrap_or_default();
    let view = retry(server, timeout, || call(server, &request)?.success()?.json())?;
    output::line(&match class {
        _ if server.json => view.to_string(),
        Mode::None => format!("no rule is left for {}", scope(&rule)),
        _ => format!("the rule for {} is {}", scope(&rule), class.name()),
    })
}

fn list(server: &Server) -> Result<Exit, Failure> {
    let view = document(server, "GET", "/v1/eviction", None)?;
    if server.json {
        return output::line(&view.to_string());
    }
    let rules: Vec<_> = items(&view["rules"])
        .iter()
        .map(|rule| row(rule["class"].as_str().unwrap_or_default(), rule))
        .collect();
    if rules.is_empty() {
        notice(server, "there are no eviction rules");
    } else {
        Table::new(["RULE", "DATABASE", "PREFIX"]).rows(&rules)?;
        output::line("")?;
    }
    if view["changing"] == true {
        notice(server, "the rules are changing, so some keys still have their earlier class");
    }
    let figure =
        |value: &Value, unit| if output::is_terminal() { shown(value, unit) } else { value.to_string() };
    Table::new(["CLASS", "KEYS", "BYTES", "EVICTIONS"]).rows(&Class::ALL.map(|class| {
        let totals = &view["classes"][class.name()];
        [
            class.name().to_owned(),
            figure(&totals["keys"], Unit::Count),
            figure(&totals["bytes"], Unit::Bytes),
            figure(&totals["evictions"], Unit::Count),
        ]
    }))
}
