//! `analyze`: asks for the steps of a memory analysis, and prints their sum.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;

use serde_json::json;
use tokio::runtime::Builder;
use tokio::task::spawn_blocking;

use crate::api::http::AnalysisBody;
use crate::cli::arguments::analyze::Analyze;
use crate::cli::client::exchange::Call;
use crate::cli::client::http::call;
use crate::cli::exit::{Exit, Failure};
use crate::cli::key;
use crate::cli::terminal::figures::{Unit, grouped, shown};
use crate::cli::terminal::interrupt::Interrupt;
use crate::cli::terminal::output::{self, Table};
use crate::cli::terminal::progress::Progress;
use crate::model::{Class, Database};
use crate::platform::text::shell_quoted;
use crate::service::{Analysis, MAX_PREFIXES, Usage, protect_command};
use crate::tools::client::encoded;

/// Analyzes a database. After Ctrl-C it prints the keys that it has read so far.
pub(crate) fn analyze(options: &Analyze) -> Result<Exit, Failure> {
    let io = |error: std::io::Error| Failure::of(Exit::Io, &error);
    let runtime = Builder::new_current_thread().enable_all().build().map_err(io)?;
    let mut analysis = Analysis { cursor: Some(0), ..Analysis::default() };
    let ended = runtime.block_on(async {
        let mut interrupt = Interrupt::listen().map_err(io)?;
        tokio::select! {
            ended = read(options, &mut analysis) => ended,
            () = interrupt.recv() => Ok(()),
        }
    });
    // A request may still be waiting for its response.
    runtime.shutdown_background();
    ended?;
    let database =
        Database::new(options.database.number).map_err(|error| Failure::of(Exit::Usage, &error))?;
    let prefix = options.prefix.as_deref().unwrap_or_default().as_bytes();
    if options.server.json {
        output::line(&AnalysisBody::new(&analysis, database, prefix).write().to_string())?;
    } else if output::is_terminal() {
        print_tables(&analysis, options)?;
        if analysis.by_class().any(|(class, _)| class != Class::Never) {
            print_advice(database, prefix, options)?;
        }
    } else {
        print_rows(&analysis, options)?;
    }
    if !analysis.prefixes.is_exact() && !options.server.json {
        let limit = grouped(MAX_PREFIXES as u64);
        output::notice(&format!("there are more than {limit} prefixes, so their values are lower bounds"));
    }
    if analysis.cursor.is_none() {
        return Ok(Exit::Done);
    }
    let text =
        format!("interrupted; the result covers about {} % of the database", analysis.progress_percent);
    Err(Failure::new(Exit::Interrupted, text))
}

/// Adds steps until the last one.
async fn read(options: &Analyze, analysis: &mut Analysis) -> Result<(), Failure> {
    let mut progress = Progress::of_percent("analyzing");
    while let Some(cursor) = analysis.cursor {
        let delimiter = encoded(OsStr::new(&options.delimiter));
        let mut query =
            options.database.select(vec![("delimiter", delimiter), ("cursor", cursor.to_string())]);
        query.extend(options.prefix.as_deref().map(|prefix| ("prefix", encoded(prefix))));
        let request = Call { method: "GET", path: "/v1/analysis".to_owned(), query, ..Call::default() };
        let server = options.server.clone();
        let step = spawn_blocking(move || call(&server, &request)?.success()?.json());
        let step = step.await.map_err(|error| Failure::of(Exit::Io, &error))??;
        let invalid =
            || Failure::new(Exit::Refused, "the response is not an analysis: is this a Kvorum server?");
        analysis.merge(&AnalysisBody::read(step).ok_or_else(invalid)?);
        progress.at(analysis.progress_percent.into(), 100);
    }
    Ok(())
}

/// Prints a table for each grouping, with units.
fn print_tables(analysis: &Analysis, options: &Analyze) -> Result<Exit, Failure> {
    let size = |bytes: u64| shown(&json!(bytes), Unit::Bytes);
    let share = |bytes: u64| shown(&json!(bytes as f64 / analysis.total.bytes as f64), Unit::Share);
    let Usage { keys, bytes } = analysis.total;
    let noun = if keys == 1 { "key" } else { "keys" };
    output::title(&format!(
        "{} in {} {noun} of database {}",
        size(bytes),
        grouped(keys),
        options.database.number
    ))?;
    if keys == 0 {
        return Ok(Exit::Done);
    }
    let (top, rest) = analysis.top_prefixes(options.top.into());
    let name = |prefix: &[u8]| if prefix.is_empty() { "(no prefix)".to_owned() } else { key::bytes(prefix) };
    let prefixes = top.into_iter().map(|(prefix, usage)| (name(prefix), usage));
    let groups: [(_, Vec<_>); 4] = [
        ("PREFIX", prefixes.chain(rest.map(|rest| ("(other prefixes)".to_owned(), rest))).collect()),
        ("TYPE", analysis.by_kind().map(|(kind, usage)| (kind.name().to_owned(), usage)).collect()),
        ("TTL", analysis.by_ttl().map(|(range, usage)| (range.title.to_owned(), usage)).collect()),
        ("CLASS", analysis.by_class().map(|(class, usage)| (class.name().to_owned(), usage)).collect()),
    ];
    for (title, rows) in groups {
        let row = |(name, usage): (String, Usage)| {
            [name, grouped(usage.keys), size(usage.bytes), share(usage.bytes)]
        };
        output::line("")?;
        Table::new([title, "KEYS", "MEMORY", "SHARE"])
            .rows(&rows.into_iter().map(row).collect::<Vec<_>>())?;
    }
    let largest = analysis.largest.iter().map(|large| {
        let ttl = large.ttl_ms.map_or_else(|| "-".to_owned(), output::time);
        [
            key::bytes(&large.key),
            large.kind.name().to_owned(),
            size(large.bytes),
            share(large.bytes),
            ttl,
            large.class.name().to_owned(),
        ]
    });
    output::line("")?;
    Table::new(["LARGEST KEYS", "TYPE", "MEMORY", "SHARE", "TTL", "CLASS"]).rows(&largest.collect::<Vec<_>>())
}

/// Prints the command that protects the analyzed prefix.
fn print_advice(database: Database, prefix: &[u8], options: &Analyze) -> Result<Exit, Failure> {
    let prefix = if prefix.is_empty() { b"PREFIX" } else { prefix };
    let command = protect_command(database, prefix, |prefix| Some(shell_quoted(&key::bytes(prefix))));
    output::line(&format!(
        "\nTo protect keys from eviction, run:\n  {}{}",
        command.unwrap_or_default(),
        options.server.options()
    ))
}

/// Prints one table of plain numbers, for programs.
fn print_rows(analysis: &Analysis, options: &Analyze) -> Result<Exit, Failure> {
    let row = |group: &str, name: &str, usage: Usage| {
        [group.to_owned(), name.to_owned(), usage.keys.to_string(), usage.bytes.to_string()]
    };
    let (top, rest) = analysis.top_prefixes(options.top.into());
    let mut rows = vec![row("total", "", analysis.total)];
    rows.extend(top.into_iter().map(|(prefix, usage)| row("prefix", &key::bytes(prefix), usage)));
    rows.extend(rest.map(|rest| row("other", "", rest)));
    rows.extend(analysis.by_kind().map(|(kind, usage)| row("type", kind.name(), usage)));
    rows.extend(analysis.by_ttl().map(|(range, usage)| row("ttl", range.name, usage)));
    let largest = analysis.largest.iter();
    rows.extend(
        largest.map(|large| row("key", &key::bytes(&large.key), Usage { keys: 1, bytes: large.bytes })),
    );
    // Scripts that predate eviction rules get no unknown group unless a rule is in use.
    if analysis.by_class().any(|(class, _)| class != Class::Normal) {
        rows.extend(analysis.by_class().map(|(class, usage)| row("class", class.name(), usage)));
    }
    Table::new(["GROUP", "NAME", "KEYS", "BYTES"]).rows(&rows)
}
