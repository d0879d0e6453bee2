//! `cluster ...`.

use serde_json::{Value, json};

use super::cluster_settings;
use crate::cli::arguments::cluster::{Cluster, LevelAction, OfMember};
use crate::cli::arguments::server::Server;
use crate::cli::client::http::document;
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::figures::{self, text};
use crate::cli::terminal::output::{self, Table};
use crate::platform::text::latency;

/// Runs a `cluster` command.
pub(crate) fn run(command: &Cluster) -> Result<Exit, Failure> {
    match command {
        Cluster::Status { check, server } => {
            let cluster = ask(server, "GET", "", None)?;
            status(server, &cluster)?;
            Ok(if *check && !health(&cluster).starts_with("healthy") { Exit::Negative } else { Exit::Done })
        }
        Cluster::Members(server) => members(server),
        Cluster::Add { address, server } => {
            let done = ask(server, "POST", "/members", Some(&json!({ "address": address })))?;
            told(server, &done, &format!("member {} was admitted", done["node"]))
        }
        Cluster::Remove(OfMember { id, server }) => {
            let done = ask(server, "DELETE", &format!("/members/{id}"), None)?;
            told(server, &done, &format!("member {id} was removed"))
        }
        Cluster::Promote(OfMember { id, server }) => {
            let done = ask(server, "POST", &format!("/members/{id}/promote"), None)?;
            told(server, &done, &format!("member {id} is a voter"))
        }
        Cluster::Transfer { to, server } => {
            let body = to.map_or_else(|| json!({}), |to| json!({ "to": to }));
            let done = ask(server, "POST", "/transfer", Some(&body))?;
            told(server, &done, &format!("member {} leads", done["node"]))
        }
        Cluster::Leave(server) => {
            server.expect_one()?;
            let done = ask(server, "POST", "/leave", None)?;
            told(server, &done, &format!("member {} has left and ends", done["node"]))
        }
        Cluster::Settings(settings) => cluster_settings::run(settings),
        Cluster::Level { action: LevelAction::Show(server) } => {
            let level = ask(server, "GET", "/level", None)?;
            told(server, &level, &level_text(&level))
        }
        Cluster::Level { action: LevelAction::Raise { level, server } } => {
            let level = match level {
                Some(level) => json!(level),
                None => ask(server, "GET", "/level", None)?["max_level"].clone(),
            };
            let done = ask(server, "POST", "/level", Some(&json!({ "level": level })))?;
            told(server, &done, &level_text(&done))
        }
    }
}

fn level_text(level: &Value) -> String {
    format!("level {}; this node understands levels up to {}", level["level"], level["max_level"])
}

fn ask(server: &Server, method: &'static str, below: &str, body: Option<&Value>) -> Result<Value, Failure> {
    document(server, method, &format!("/v1/cluster{below}"), body)
}

fn told(server: &Server, done: &Value, text: &str) -> Result<Exit, Failure> {
    output::line(&if server.json { done.to_string() } else { text.to_owned() })
}

fn status(server: &Server, cluster: &Value) -> Result<Exit, Failure> {
    if server.json {
        return output::line(&cluster.to_string());
    }
    let backup_failure = cluster["backup_failure"].as_str();
    // Scripts compare the first line.
    let remark = if backup_failure.is_some() && output::is_terminal() { "; backups are failing" } else { "" };
    output::title(&(health(cluster) + remark))?;
    if let Some(scope) = figures::shard_scope(cluster) {
        output::line(&scope)?;
    }
    let leader =
        cluster["leader"].as_u64().map_or_else(|| "none known".to_owned(), |id| format!("member {id}"));
    let voters = match cluster["wanted_voters"].as_u64() {
        Some(0) | None => "as many as there are".to_owned(),
        Some(wanted) => wanted.to_string(),
    };
    let hash = match (&cluster["state_hash"]["index"], cluster["state_hash"]["hash"].as_str()) {
        (index, Some(hash)) => format!("{} after entry {index}", hash.get(..16).unwrap_or(hash)),
        _ => "not noted yet".to_owned(),
    };
    let rows = [
        ("cluster", text(&cluster["cluster"])),
        ("leader", format!("{leader}, term {}", cluster["term"])),
        ("asked node", format!("member {}, {}", cluster["node"], text(&cluster["role"]))),
        ("level", format!("{} of {}", cluster["level"], cluster["max_level"])),
        ("voters wanted", voters),
        ("commit index", format!("{} of {}", cluster["commit_index"], cluster["last_log_index"])),
        ("state hash", hash),
    ];
    let backups = match (backup_failure, cluster["backup_current_at"].as_u64()) {
        (Some(reason), _) => Some(("backups", format!("failing: {reason}"))),
        // To a script, this row means a failure.
        (None, Some(at)) if output::is_terminal() => {
            Some(("backups", format!("current at {}", output::date(at))))
        }
        (None, _) => None,
    };
    let warnings = figures::member_warnings(cluster).map(|warning| ("warning", warning));
    let rows = rows.into_iter().chain(backups).chain(warnings).map(|(name, value)| (name.to_owned(), value));
    output::table(&rows.collect::<Vec<_>>())?;
    if let Some(outage) = cluster["outage"].as_str() {
        output::line(&format!(
            "A majority of the voters runs, but {outage}. Fix that, and the cluster goes on by itself."
        ))?;
    } else if cluster["told_by_leader"] != true {
        output::line("No leader answers: what follows is what the asked node knows by itself.")?;
    }
    output::line("")?;
    rows_of(cluster)
}

/// Whether the cluster serves, and how many voters may fail before it does not.
fn health(cluster: &Value) -> String {
    let members = cluster["members"].as_array().map(Vec::as_slice).unwrap_or_default();
    let is_well = |member: &&Value| member["state"] == "ok";
    let voters: Vec<_> = members.iter().filter(|member| member["role"] != "learner").collect();
    let well = voters.iter().copied().filter(is_well).count();
    let quorum = voters.len() / 2 + 1;
    let of = format!("{well} of {} voters", voters.len());
    if cluster["leader"].is_null() || cluster["told_by_leader"] != true {
        let cause = cluster["outage"].as_str().unwrap_or("no leader answers");
        return format!("unavailable: {cause}, so writes wait");
    }
    let Some(spare) = well.checked_sub(quorum) else {
        return format!("in danger: {of} are well, and {quorum} are needed for a write");
    };
    let spare = match spare {
        0 => "none may fail".to_owned(),
        1 => "one may fail".to_owned(),
        spare => format!("{spare} may fail"),
    };
    match members.iter().filter(is_well).count() == members.len() {
        true => format!("healthy: {of}, {spare}"),
        false => format!("degraded: {of}, {spare}"),
    }
}

fn members(server: &Server) -> Result<Exit, Failure> {
    let cluster = ask(server, "GET", "", None)?;
    if server.json {
        return output::line(&cluster["members"].to_string());
    }
    rows_of(&cluster)
}

fn rows_of(cluster: &Value) -> Result<Exit, Failure> {
    let [id, name, role, state] = [("ID", "node"), ("NAME", "name"), ("ROLE", "role"), ("STATE", "state")];
    let [lag, level, reason] = [("LAG", "lag_entries"), ("MAX LEVEL", "max_level"), ("REASON", "reason")];
    // Scripts count the columns.
    if !output::is_terminal() {
        let [contact, matched] = [("LAST CONTACT MS", "silent_ms"), ("MATCH INDEX", "matched_index")];
        return print_members(cluster, [id, name, role, state, contact, matched, lag, level, reason]);
    }
    let [contact, sync, round_trip] =
        [("LAST CONTACT", "silent_ms"), ("SYNC", "sync_us"), ("ROUND TRIP", "round_trip_us")];
    print_members(cluster, [id, name, role, state, contact, sync, round_trip, lag, level, reason])
}

/// Each column is a heading and a field of the members.
fn print_members<const N: usize>(
    cluster: &Value,
    columns: [(&'static str, &str); N],
) -> Result<Exit, Failure> {
    let cell = |member: &Value, field: &str| match (field, member[field].as_u64()) {
        ("silent_ms", Some(silent_ms)) => output::time(silent_ms),
        ("sync_us" | "round_trip_us", Some(time_us)) => latency(time_us),
        _ => text(&member[field]),
    };
    let members = cluster["members"].as_array().into_iter().flatten();
    let rows: Vec<_> = members.map(|member| columns.map(|(_, field)| cell(member, field))).collect();
    Table::new(columns.map(|(heading, _)| heading)).rows(&rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: one sentence says whether to worry.
    #[test]
    fn health_is_one_sentence() {
        let of = |members: &[(&str, &str)]| {
            let members = members.iter().map(|(role, state)| json!({ "role": role, "state": state }));
            let members: Vec<_> = members.collect();
            health(&json!({ "leader": 1, "told_by_leader": true, "members": members }))
        };
        let (leader, voter, learner) = (("leader", "ok"), ("voter", "ok"), ("learner", "ok"));
        assert_eq!(of(&[leader]), "healthy: 1 of 1 voters, none may fail");
        assert_eq!(of(&[leader, voter, voter, learner]), "healthy: 3 of 3 voters, one may fail");
        assert_eq!(of(&[leader, voter, ("voter", "silent")]), "degraded: 2 of 3 voters, none may fail");
        assert_eq!(of(&[leader, ("learner", "silent")]), "degraded: 1 of 1 voters, none may fail");
        let lost = of(&[leader, ("voter", "silent"), ("voter", "full")]);
        assert_eq!(lost, "in danger: 1 of 3 voters are well, and 2 are needed for a write");
        assert!(health(&json!({ "leader": null, "members": [] })).starts_with("unavailable"));
        let full = json!({ "leader": null, "members": [], "outage": "member 3 has a full disk" });
        assert_eq!(health(&full), "unavailable: member 3 has a full disk, so writes wait");
    }
}
