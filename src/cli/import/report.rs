//! Prints the result of an import.

use serde_json::{Value, json};

use crate::cli::exit::{Exit, Failure};
use crate::cli::key;
use crate::cli::terminal::figures::grouped;
use crate::cli::terminal::output::{self, Table};
use crate::tools::import::{Omission, Report};

/// The result is negative if there are omissions.
pub(super) fn print(report: &Report, as_json: bool) -> Result<Exit, Failure> {
    if as_json {
        output::line(&document(report).to_string())?;
    } else {
        report.warnings.iter().for_each(|warning| output::notice(warning));
        print_tables(report)?;
    }
    Ok(if report.omissions.is_empty() { Exit::Done } else { Exit::Negative })
}

fn document(report: &Report) -> Value {
    let omission =
        |one: &Omission| json!({ "database": one.database, "key": shown_key(one), "reason": one.reason });
    json!({
        "copied": report.copied,
        "already_equal": report.skipped,
        "verified": report.verified,
        "only_in_target": report.only_in_target,
        "not_copied": report.omissions.iter().map(omission).collect::<Value>(),
        "warnings": report.warnings,
    })
}

fn print_tables(report: &Report) -> Result<Exit, Failure> {
    let row = |one: &Omission| {
        let database = one.database.map(|number| number.to_string());
        [database, shown_key(one), Some(one.reason.clone())]
            .map(|cell| cell.unwrap_or_else(|| "-".to_owned()))
    };
    if !report.omissions.is_empty() {
        Table::new(["DATABASE", "KEY", "REASON"])
            .rows(&report.omissions.iter().map(row).collect::<Vec<_>>())?;
        output::line("")?;
    }
    let counts = [
        ("copied", report.copied),
        ("already equal", report.skipped),
        ("verified", report.verified),
        ("only in the target", report.only_in_target),
        ("not copied", report.omissions.len() as u64),
    ];
    output::table(&counts.map(|(name, count)| (name.to_owned(), grouped(count))))
}

fn shown_key(omission: &Omission) -> Option<String> {
    omission.key.as_deref().map(key::bytes)
}
