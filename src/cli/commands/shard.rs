//! `shard ...`.

use serde_json::{Value, json};

use super::moves::{self, Goal, items, notice, summary};
use super::placement;
use crate::cli::arguments::server::Server;
use crate::cli::arguments::shard::{Addition, Moves, Shard};
use crate::cli::client::http::document;
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::figures::{Unit, shown};
use crate::cli::terminal::input;
use crate::cli::terminal::output::{self, Table};

const ONE_SLOT_WARNING: &str = "\
warning: with a second shard, MULTI, scripts, MSET, RENAME and batches must keep to one hash slot, or they fail with \
CROSSSLOT. The default pipeline of redis-py is a MULTI: use pipeline(transaction=False), or give the keys one {tag}. \
A placement rule lifts the limit for its keys: see `kvorum shard place --help`.";

/// Runs a `shard` command.
pub(crate) fn run(command: &Shard) -> Result<Exit, Failure> {
    match command {
        Shard::List(server) => list(server),
        Shard::Place(rule) => placement::place(rule),
        Shard::Add(addition) => add(addition),
        Shard::Rebalance(options) if options.dry_run => show_plan(Goal::Balance, options),
        Shard::Rebalance(options) => {
            let view = moves::run(Goal::Balance, options)?;
            report(&options.server, &view, "the shards are balanced")
        }
        Shard::Remove { id, moves, .. } if moves.dry_run => show_plan(Goal::Removal(*id), moves),
        Shard::Remove { id, yes, moves } => remove(*id, *yes, moves),
        Shard::Cancel(server) => {
            let view = document(server, "DELETE", "/v1/shards/moves", None)?;
            let text = match items(&view["moves"]) {
                [] => "no moves are running",
                _ => "the moves are cancelled; the running one is aborted unless it has been committed",
            };
            report(server, &view, text)
        }
    }
}

fn report(server: &Server, result: &Value, text: &str) -> Result<Exit, Failure> {
    output::line(&if server.json { result.to_string() } else { text.to_owned() })
}

fn add(Addition { address, yes, force, wait, dry_run, server }: &Addition) -> Result<Exit, Failure> {
    let request = |dry_run: bool| {
        let body = json!({ "address": address, "dry_run": dry_run, "force": force });
        moves::post(server, "/v1/shards", &body, wait.map(|wait| wait.0).unwrap_or_default())
    };
    let checked = request(true)?;
    let warning = warning(&checked, server);
    warning.iter().for_each(|warning| notice(server, warning));
    let (id, verb) = (&checked["shard"], if checked["readmitted"] == true { "readmitted" } else { "added" });
    if *dry_run {
        return report(server, &checked, &format!("{address} can be {verb} as shard {id}"));
    }
    // `--json` suppresses notices, but nobody should confirm without the warning.
    let unseen = warning.filter(|_| server.json).map(|warning| warning + "\n").unwrap_or_default();
    let question = format!("{unseen}The cluster at {address} will be {verb} as shard {id}.");
    if !*yes && !input::confirmed(&question, "cannot confirm without a terminal: use --yes to add the shard")?
    {
        return Ok(Exit::Negative);
    }
    let added = request(false)?;
    let text = match added["readmitted"] == true {
        true => format!("shard {} was readmitted", added["shard"]),
        false => {
            format!("{address} is shard {}; `kvorum shard rebalance` gives it hash slots", added["shard"])
        }
    };
    report(server, &added, &text)
}

/// The warning before the second shard, with the commands that would let the recent requests pass.
fn warning(checked: &Value, server: &Server) -> Option<String> {
    let count = checked["cross_slot_requests"].as_u64()?;
    let mut text =
        format!("{ONE_SLOT_WARNING}\nRequests of the last one to two hours that would have failed: {count}");
    if let rules @ [_, ..] = items(&checked["suggested_rules"]) {
        text += "\nThese rules would let them pass. Set them before you add the shard:";
        text.extend(rules.iter().map(|rule| format!("\n  {}", placement::command(rule, server))));
    }
    Some(text)
}

fn remove(id: u8, yes: bool, options: &Moves) -> Result<Exit, Failure> {
    let question = format!("Move all keys of shard {id} to the other shards, and remove it?");
    if !yes
        && !input::confirmed(&question, "cannot confirm without a terminal: use --yes to remove the shard")?
    {
        return Ok(Exit::Negative);
    }
    let view = moves::run(Goal::Removal(id), options)?;
    report(&options.server, &view, &format!("shard {id} was removed; its nodes can be stopped"))
}

fn show_plan(goal: Goal, options: &Moves) -> Result<Exit, Failure> {
    let (path, body) = goal.request(options);
    let plan = document(&options.server, "POST", path, Some(&body))?;
    let moves = items(&plan["moves"]);
    if options.server.json || moves.is_empty() {
        return report(&options.server, &plan, "nothing has to move");
    }
    notice(&options.server, &format!("dry run: {}", summary(moves)));
    list_moves(moves)
}

fn list(server: &Server) -> Result<Exit, Failure> {
    let view = document(server, "GET", "/v1/shards", None)?;
    if server.json {
        return output::line(&view.to_string());
    }
    let row = |shard: &Value| {
        let addresses = items(&shard["members"]).iter().filter_map(|member| member["address"].as_str());
        let addresses = addresses.collect::<Vec<_>>().join(",");
        [
            cell(&shard["id"], Unit::None),
            cell(&shard["state"], Unit::None),
            cell(&shard["slots"], Unit::Count),
            cell(&shard["keys"], Unit::Count),
            cell(&shard["bytes"], Unit::Bytes),
            cell(&shard["leader"], Unit::None),
            if addresses.is_empty() { "-".to_owned() } else { addresses },
        ]
    };
    let rows: Vec<_> = items(&view["shards"]).iter().map(row).collect();
    Table::new(["ID", "STATE", "SLOTS", "KEYS", "BYTES", "LEADER", "MEMBERS"]).rows(&rows)?;
    if let moves @ [_, ..] = items(&view["moves"]) {
        output::line("")?;
        list_moves(moves)?;
    }
    placement::list(items(&view["rules"]))?;
    if let Some(reason) = view["failure"].as_str() {
        notice(server, &format!("the last plan ended early: {reason}"));
    }
    Ok(Exit::Done)
}

fn list_moves(moves: &[Value]) -> Result<Exit, Failure> {
    let row = |planned: &Value| {
        [
            cell(&planned["from"], Unit::None),
            cell(&planned["to"], Unit::None),
            format!("{}-{}", planned["first"], planned["last"]),
            cell(&planned["bytes"], Unit::Bytes),
            cell(&planned["copied_bytes"], Unit::Bytes),
        ]
    };
    Table::new(["FROM", "TO", "SLOTS", "BYTES", "COPIED"]).rows(&moves.iter().map(row).collect::<Vec<_>>())
}

/// A value with its unit for people, and without one for programs.
fn cell(value: &Value, unit: Unit) -> String {
    match value {
        Value::Null => "-".to_owned(),
        value => shown(value, if output::is_terminal() { unit } else { Unit::None }),
    }
}
