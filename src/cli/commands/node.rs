//! `stats`, `compact`, `snapshot take`, `healthcheck`.

use serde_json::Value;

use crate::cli::arguments::root::{Healthcheck, Server};
use crate::cli::client::exchange::Call;
use crate::cli::client::http::{call, document};
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::{figures, output};

const TOTALS: &str = "/v1/stats/totals";

/// Prints the figures of the node. A person first gets those of all nodes, if there are several.
pub(crate) fn stats(server: &Server) -> Result<Exit, Failure> {
    let request = Call { method: "GET", path: "/v1/stats".to_owned(), ..Call::default() };
    let mut stats = call(server, &request)?.success()?.json()?;
    if server.json {
        return output::line(&stats.to_string());
    }
    let scope = figures::shard_scope(&stats);
    if !output::is_terminal() {
        // Programs rely on a fixed set of lines.
        if let Some(fields) = stats.as_object_mut() {
            fields.retain(|name, _| !["databases", "shards", "undo"].contains(&name.as_str()));
        }
        let mut rows = Vec::new();
        flatten("", &stats, &mut rows);
        rows.extend(scope.map(|scope| ("shards".to_owned(), scope)));
        return output::table(&rows);
    }
    if let Some(scope) = scope {
        output::line(&scope)?;
    }
    // The figures of the node matter most while the cluster cannot report its own.
    if let Ok(totals) = document(server, "GET", TOTALS, None)
        && (totals["nodes"] != 1 || totals["missing_nodes"] != 0)
    {
        print_sections(figures::TOTALS, &totals)?;
    }
    print_sections(figures::NODE, &stats)
}

/// Prints the figures of all nodes.
pub(crate) fn totals(server: &Server) -> Result<Exit, Failure> {
    let totals = document(server, "GET", TOTALS, None)?;
    if server.json {
        return output::line(&totals.to_string());
    }
    if output::is_terminal() {
        return print_sections(figures::TOTALS, &totals);
    }
    let mut rows = Vec::new();
    flatten("", &totals, &mut rows);
    output::table(&rows)
}

fn print_sections(sections: &[figures::Section], document: &Value) -> Result<Exit, Failure> {
    for (title, figures) in sections {
        output::title(title)?;
        output::table(&figures::rows(figures, document))?;
    }
    Ok(Exit::Done)
}

/// Compacts the log.
pub(crate) fn compact(server: &Server) -> Result<Exit, Failure> {
    let request =
        Call { method: "POST", path: "/v1/admin/compact".to_owned(), patient: true, ..Call::default() };
    let done = call(server, &request)?.success()?.json()?;
    if server.json {
        return output::line(&done.to_string());
    }
    output::line(&format!(
        "log: {} -> {} bytes; snapshot: {} bytes, up to index {}; {} ms",
        done["bytes_before"], done["bytes_after"], done["snapshot_bytes"], done["index"], done["duration_ms"]
    ))
}

/// Has the node take a snapshot.
pub(crate) fn snapshot(server: &Server) -> Result<Exit, Failure> {
    let request =
        Call { method: "POST", path: "/v1/admin/snapshot".to_owned(), patient: true, ..Call::default() };
    let taken = call(server, &request)?.success()?.json()?;
    if server.json {
        return output::line(&taken.to_string());
    }
    output::line(&format!(
        "snapshot: {} keys, {} bytes, up to index {}; {} ms",
        taken["keys"], taken["bytes"], taken["index"], taken["duration_ms"]
    ))
}

/// Asks whether the node is ready.
pub(crate) fn healthcheck(check: &Healthcheck) -> Result<Exit, Failure> {
    let path = if check.live { "/healthz" } else { "/readyz" };
    let answer = call(&check.server, &Call { method: "GET", path: path.to_owned(), ..Call::default() })?;
    let healthy = answer.status == 200;
    let detail = answer.json()?;
    if check.server.json {
        output::line(&detail.to_string())?;
    } else {
        let reason = detail["detail"].as_str().or(detail["status"].as_str()).unwrap_or("no reason given");
        output::line(reason)?;
    }
    Ok(if healthy { Exit::Done } else { Exit::Negative })
}

fn flatten(prefix: &str, value: &Value, rows: &mut Vec<(String, String)>) {
    match value {
        Value::Object(fields) => {
            for (name, value) in fields {
                let name = if prefix.is_empty() { name.clone() } else { format!("{prefix}.{name}") };
                flatten(&name, value, rows);
            }
        }
        Value::String(text) => rows.push((prefix.to_owned(), text.clone())),
        Value::Null => rows.push((prefix.to_owned(), "-".to_owned())),
        value => rows.push((prefix.to_owned(), value.to_string())),
    }
}
