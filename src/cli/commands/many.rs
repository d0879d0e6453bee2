//! `keys`, `clear`, `batch`.

use serde_json::{Value, json};

use crate::cli::arguments::keys::{Batch, Clear, Keys};
use crate::cli::client::exchange::Call;
use crate::cli::client::http::{call, consistency};
use crate::cli::exit::{Exit, Failure};
use crate::cli::key;
use crate::cli::terminal::input;
use crate::cli::terminal::output::{self, Table};
use crate::cli::terminal::steps::Steps;
use crate::client::encoded;

/// Keys of a page.
const PAGE: u64 = 1_000;

/// Lists keys, page by page, as they come.
pub(crate) fn keys(keys: &Keys) -> Result<Exit, Failure> {
    let mut left = keys.limit.unwrap_or(u64::MAX);
    let mut cursor: Option<String> = None;
    let ttl = if output::is_terminal() { "TTL" } else { "TTL MS" };
    let mut table = Table::new(["KEY", "SIZE", "VERSION", ttl]);
    let mut count = output::Count::new("keys");
    while left > 0 {
        // Keys of other types count towards the limit of a page.
        let limit = if keys.kind.is_some() { PAGE } else { left.min(PAGE) };
        let page = page(keys, limit, cursor.as_deref())?;
        let mut items = page["items"].as_array().cloned().unwrap_or_default();
        items.truncate(usize::try_from(left).unwrap_or(usize::MAX));
        left -= items.len() as u64;
        count.add(items.len() as u64);
        show(keys, &items, &mut table)?;
        match page["cursor"].as_str() {
            Some(next) => cursor = Some(next.to_owned()),
            None => break,
        }
    }
    Ok(Exit::Done)
}

fn page(keys: &Keys, limit: u64, cursor: Option<&str>) -> Result<Value, Failure> {
    let mut query = keys.database.select(consistency(keys.consistency));
    query.extend(keys.kind.clone().map(|kind| ("type", kind)));
    query.push(("limit", limit.to_string()));
    if !keys.prefix.is_empty() {
        query.push(("prefix", encoded(&keys.prefix)));
    }
    query.extend(cursor.map(|cursor| ("cursor", cursor.to_owned())));
    query.extend(keys.values.then(|| ("values", "true".to_owned())));
    let request = Call { method: "GET", path: "/v1/kv".to_owned(), query, ..Call::default() };
    call(&keys.server, &request)?.success()?.json()
}

fn show(keys: &Keys, items: &[Value], table: &mut Table<4>) -> Result<Exit, Failure> {
    if keys.server.json {
        return output::print(&items.iter().map(|item| format!("{item}\n")).collect::<String>());
    }
    let is_terminal = output::is_terminal();
    let name = |item: &Value| {
        if is_terminal { key::shown(item) + &key::type_suffix(item) } else { key::shown(item) }
    };
    if !keys.long {
        return output::print(&items.iter().map(|item| name(item) + "\n").collect::<String>());
    }
    let row = |item: &Value| {
        let ttl = item["ttl_ms"].as_u64().map_or_else(|| "-".to_owned(), output::time);
        [name(item), item["size"].to_string(), item["version"].to_string(), ttl]
    };
    table.rows(&items.iter().map(row).collect::<Vec<_>>())
}

/// Removes every key of a database.
pub(crate) fn clear(clear: &Clear) -> Result<Exit, Failure> {
    let question =
        format!("Delete all keys in database {} of {}?", clear.database.number, clear.server.name());
    if !clear.yes
        && !input::confirmed(&question, "cannot confirm without a terminal: use --yes to delete all keys")?
    {
        return Ok(Exit::Negative);
    }
    let query = clear.database.select(vec![("confirm", "all".to_owned())]);
    let request = Call { method: "DELETE", path: "/v1/kv".to_owned(), query, ..Call::default() };
    let cleared = call(&clear.server, &request)?.success()?.json()?;
    if clear.server.json {
        return output::line(&cleared.to_string());
    }
    output::line(&format!("{} keys removed", cleared["keys"]))
}

/// Does several steps, or none.
pub(crate) fn batch(batch: &Batch) -> Result<Exit, Failure> {
    let Steps { steps, lines } = input::parse(&batch.file, Steps::parse)?;
    let names: Vec<_> = steps.iter().map(|step| step["op"].as_str().unwrap_or("?").to_owned()).collect();
    let body = json!({ "steps": steps }).to_string().into_bytes();
    let request = Call {
        method: "POST",
        path: "/v1/batch".to_owned(),
        query: batch.database.select(Vec::new()),
        headers: vec![("Content-Type", "application/json".to_owned())],
        body: &body,
        ..Call::default()
    };
    let done =
        call(&batch.server, &request)?.success().map_err(|failure| at_line(failure, &lines))?.json()?;
    if batch.server.json {
        return output::line(&done.to_string());
    }
    let results = done["results"].as_array().cloned().unwrap_or_default();
    let rows = names.into_iter().zip(&results).enumerate();
    let rows: Vec<_> = rows.map(|(at, (name, result))| [at.to_string(), name, told(result)]).collect();
    Table::new(["STEP", "OP", "RESULT"]).rows(&rows)
}

/// Adds the line of the step that the server rejected.
fn at_line(mut failure: Failure, lines: &[usize]) -> Failure {
    let step = failure.problem.as_ref().and_then(|problem| usize::try_from(problem["step"].as_u64()?).ok());
    if let Some(line) = step.and_then(|step| lines.get(step)) {
        failure.message = format!("line {line}: {}", failure.message);
    }
    failure
}

fn told(result: &Value) -> String {
    let fields = result.as_object().into_iter().flatten();
    let told: Vec<_> = fields
        .map(|(name, value)| match value {
            Value::String(text) => format!("{name}={}", text.escape_debug()),
            value => format!("{name}={value}"),
        })
        .collect();
    if told.is_empty() { "ok".to_owned() } else { told.join(" ") }
}
