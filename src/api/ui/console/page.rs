//! The page of the console. It shows the result of one line; `assets/console.js` collects the results.

use askama::Template;
use poem::Response;
use tokio::time::Instant;

use super::input::{parse, redacted};
use super::reply::Reply;
use super::run::{Console, Outcome};
use crate::api::ui::context::Context;
use crate::api::ui::frame::{Frame, Section, page};
use crate::api::ui::visit::Visit;
use crate::api::ui::words::excerpt;
use crate::model::Database;
use crate::service::Error;

/// Shown bytes of a line.
const SHOWN_BYTES: usize = 2 << 10;

/// The page.
#[derive(Template)]
#[template(path = "console.html", config = "src/api/ui/templates/askama.toml")]
struct ConsolePage {
    frame: Frame,
    /// The database of the next line.
    database: Database,
    databases: Vec<Database>,
    entry: Option<Entry>,
}

/// A line and its result.
struct Entry {
    database: Database,
    /// The line without its passwords.
    shown: String,
    /// Whether the line has a password, so that the history must not keep it.
    is_secret: bool,
    /// The whole line, for the form that confirms it.
    line: String,
    outcome: Outcome,
    took: String,
}

/// Shows the empty console.
pub(in crate::api::ui) async fn show(context: &Context, visit: &Visit) -> Result<Response, Error> {
    context.kv()?.knows(&visit.principal)?;
    Ok(render(context, visit, visit.query.database()?, None).await)
}

/// Runs a line. An error reply is a result like any other, so the page has status 200.
pub(in crate::api::ui) async fn submit(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let kv = context.kv()?;
    kv.knows(&visit.principal)?;
    let (line, database) =
        (visit.form.bytes("command").unwrap_or_default().trim_ascii(), visit.form.database()?);
    let mut console =
        Console { context, visit, database, is_confirmed: visit.form.text("sure") == Some("1") };
    let started = Instant::now();
    let outcome = match parse(line) {
        Ok(requests) => console.run(kv, &requests).await,
        Err(reason) => Outcome::Reply(Reply::error(reason)),
    };
    let took = format!("{:.1} ms", started.elapsed().as_secs_f64() * 1_000.0);
    let redacted = redacted(line);
    let entry = Entry {
        database,
        shown: excerpt(redacted.as_ref().map_or(line, String::as_bytes), SHOWN_BYTES),
        is_secret: redacted.is_some(),
        line: String::from_utf8_lossy(line).into_owned(),
        outcome,
        took,
    };
    Ok(render(context, visit, console.database, Some(entry)).await)
}

async fn render(context: &Context, visit: &Visit, database: Database, entry: Option<Entry>) -> Response {
    let frame = Frame::new(context, visit, Section::Console).await;
    page(&ConsolePage { frame, database, databases: Database::all().collect(), entry })
}
