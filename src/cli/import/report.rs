//! The result of an import.

use serde_json::{Value, json};

use crate::cli::exit::{Exit, Failure};
use crate::cli::key;
use crate::cli::terminal::figures::grouped;
use crate::cli::terminal::output::{self, Table};

/// A key, a database or another part of the source that the target lacks.
pub(super) struct Omission {
    pub(super) database: Option<u32>,
    /// The key as `kvorum keys` prints it.
    pub(super) key: Option<String>,
    pub(super) reason: String,
}

/// Counts of keys, and all omissions.
#[derive(Default)]
pub(super) struct Report {
    pub(super) copied: u64,
    /// Keys that the target had before, with the same value and deadline.
    pub(super) skipped: u64,
    /// Keys that the final comparison found equal.
    pub(super) verified: u64,
    pub(super) only_in_target: u64,
    pub(super) omissions: Vec<Omission>,
    pub(super) warnings: Vec<String>,
}

impl Report {
    /// Lists a part of the source that is no key.
    pub(super) fn omit(&mut self, reason: String) {
        self.omissions.push(Omission { database: None, key: None, reason });
    }

    pub(super) fn omit_key(&mut self, database: u64, key: &[u8], reason: &str) {
        // The error of a node names the setting as Redis does.
        let reason = reason.replace("proto-max-bulk-len", "store.max_value_bytes");
        self.omissions.push(Omission {
            database: database.try_into().ok(),
            key: Some(key::bytes(key)),
            reason,
        });
    }

    /// The result is negative if there are omissions.
    pub(super) fn print(self, as_json: bool) -> Result<Exit, Failure> {
        if as_json {
            output::line(&self.document().to_string())?;
        } else {
            self.warnings.iter().for_each(|warning| output::notice(warning));
            self.print_tables()?;
        }
        Ok(if self.omissions.is_empty() { Exit::Done } else { Exit::Negative })
    }

    fn document(&self) -> Value {
        let omission =
            |one: &Omission| json!({ "database": one.database, "key": one.key, "reason": one.reason });
        json!({
            "copied": self.copied,
            "already_equal": self.skipped,
            "verified": self.verified,
            "only_in_target": self.only_in_target,
            "not_copied": self.omissions.iter().map(omission).collect::<Value>(),
            "warnings": self.warnings,
        })
    }

    fn print_tables(&self) -> Result<Exit, Failure> {
        let row = |one: &Omission| {
            let database = one.database.map(|number| number.to_string());
            [database, one.key.clone(), Some(one.reason.clone())]
                .map(|cell| cell.unwrap_or_else(|| "-".to_owned()))
        };
        if !self.omissions.is_empty() {
            Table::new(["DATABASE", "KEY", "REASON"])
                .rows(&self.omissions.iter().map(row).collect::<Vec<_>>())?;
            output::line("")?;
        }
        let counts = [
            ("copied", self.copied),
            ("already equal", self.skipped),
            ("verified", self.verified),
            ("only in the target", self.only_in_target),
            ("not copied", self.omissions.len() as u64),
        ];
        output::table(&counts.map(|(name, count)| (name.to_owned(), grouped(count))))
    }
}
