//! `keys`, `del --prefix`, `clear`, `batch`.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use crate::cli::arguments::keys::{Batch, Clear, Del, Keys};
use crate::cli::client::exchange::Call;
use crate::cli::client::http::{call, consistency};
use crate::cli::exit::{Exit, Failure};
use crate::cli::key;
use crate::cli::terminal::input;
use crate::cli::terminal::output::{self, Table};
use crate::cli::terminal::steps::Steps;
use crate::tools::client::encoded;

/// Keys of a page.
const PAGE: u64 = 1_000;

/// Lists keys, page by page, as they come.
pub(crate) fn keys(keys: &Keys) -> Result<Exit, Failure> {
    let mut left = keys.limit.unwrap_or(u64::MAX);
    let mut cursor: Option<String> = None;
    let ttl = if output::is_terminal() { "TTL" } else { "TTL MS" };
    let mut table = Table::new(["KEY", "SIZE", "VERSION", ttl]);
    let mut count = output::Count::new("keys");
    let mut collections = 0;
    while left > 0 {
        // Keys of other types count towards the limit of a page.
        let limit = if keys.kind.is_some() { PAGE } else { left.min(PAGE) };
        let mut page = page(keys, limit, cursor.as_deref())?;
        let mut items = entries(&mut page);
        items.truncate(usize::try_from(left).unwrap_or(usize::MAX));
        collections +=
            items.iter().filter(|item| item["type"].as_str().is_some_and(|kind| kind != "string")).count();
        left -= items.len() as u64;
        count.add(items.len() as u64);
        show(keys, &items, &mut table)?;
        match page["cursor"].as_str() {
            Some(next) => cursor = Some(next.to_owned()),
            None => break,
        }
    }
    if keys.values && collections > 0 {
        output::notice(&format!(
            "--values left out the elements of collections: {collections}. `kvorum export` writes keys of all types."
        ));
    }
    Ok(Exit::Done)
}

/// The keys of a page, and its folders in their places between them.
fn entries(page: &mut Value) -> Vec<Value> {
    let list = |name: &str| page[name].as_array().into_iter().flatten();
    let mut entries = Vec::from_iter(list("prefixes").map(|name| json!({ "prefix": name })));
    entries.extend(list("prefixes_base64").map(|name| json!({ "prefix_base64": name })));
    let has_folders = !entries.is_empty();
    entries.extend(page["items"].as_array_mut().map(std::mem::take).unwrap_or_default());
    if has_folders {
        entries.sort_by_cached_key(|entry| {
            let field = |name: &str| match entry[name].as_str() {
                Some(text) => Some(text.as_bytes().to_vec()),
                None => STANDARD.decode(entry[format!("{name}_base64")].as_str()?).ok(),
            };
            field("key").or_else(|| field("prefix"))
        });
    }
    entries
}

fn page(keys: &Keys, limit: u64, cursor: Option<&str>) -> Result<Value, Failure> {
    let mut query = keys.database.select(consistency(keys.consistency));
    query.extend(keys.kind.clone().map(|kind| ("type", kind)));
    query.push(("limit", limit.to_string()));
    if !keys.prefix.is_empty() {
        query.push(("prefix", encoded(&keys.prefix)));
    }
    query.extend(keys.sorted.then(|| ("order", "key".to_owned())));
    query.extend(keys.delimiter.as_ref().map(|text| ("delimiter", encoded(text))));
    query.extend(keys.start_after.as_ref().map(|name| ("start_after", encoded(name))));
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
    let name = |item: &Value| match key::field(item, "prefix") {
        Some(folder) => folder,
        None if is_terminal => key::shown(item) + &key::type_suffix(item),
        None => key::shown(item),
    };
    if !keys.long {
        return output::print(&items.iter().map(|item| name(item) + "\n").collect::<String>());
    }
    let row = |item: &Value| {
        let ttl = item["ttl_ms"].as_u64().map_or_else(|| "-".to_owned(), output::time);
        let number = |name: &str| item[name].as_u64().map_or_else(|| "-".to_owned(), |n| n.to_string());
        [name(item), number("size"), number("version"), ttl]
    };
    table.rows(&items.iter().map(row).collect::<Vec<_>>())
}

/// Removes every key with a prefix. The answer is negative if there was none.
pub(super) fn delete_prefix(del: &Del, prefix: &[u8]) -> Result<Exit, Failure> {
    let question =
        format!("Delete all keys that begin with {} at {}?", key::bytes(prefix), del.server.name());
    if !del.yes
        && !input::confirmed(&question, "cannot confirm without a terminal: use --yes to delete them")?
    {
        return Ok(Exit::Negative);
    }
    let mut document = json!({ "prefix_base64": STANDARD.encode(prefix) });
    let mut deleted = 0;
    loop {
        let body = document.to_string().into_bytes();
        let request = Call {
            method: "POST",
            path: "/v1/prefix/delete".to_owned(),
            query: del.database.select(Vec::new()),
            headers: vec![("Content-Type", "application/json".to_owned())],
            body: &body,
            ..Call::default()
        };
        let done = call(&del.server, &request)?.success()?.json()?;
        deleted += done["keys"].as_u64().unwrap_or(0);
        if done["cursor"].is_null() {
            break;
        }
        document["cursor"] = done["cursor"].clone();
    }
    let text = if del.server.json {
        json!({ "deleted": deleted }).to_string()
    } else {
        format!("{deleted} deleted")
    };
    output::line(&text)?;
    Ok(if deleted == 0 { Exit::Negative } else { Exit::Done })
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
