//! `watch`: prints changes, and resumes from its last position until a server rejects it for good.

use std::sync::atomic::Ordering::Relaxed;
use std::thread::park_timeout;
use std::time::Duration;

use serde_json::Value;

use crate::cli::arguments::server::Server;
use crate::cli::arguments::watch::Watch;
use crate::cli::client::events::{Ended, Event, Events};
use crate::cli::client::exchange::Call;
use crate::cli::exit::{Exit, Failure};
use crate::cli::key;
use crate::cli::terminal::output;
use crate::platform::text::date;
use crate::tools::client::encoded;

/// A server that misses three progress marks counts as lost.
const READ_TIMEOUT: Duration = Duration::from_secs(15);

/// The delay before a reconnect doubles from the first to the second value.
const MIN_DELAY: Duration = Duration::from_millis(100);
const MAX_DELAY: Duration = Duration::from_secs(5);

/// A watch across its connections.
struct Session<'a> {
    watch: &'a Watch,
    server: &'a Server,
    position: Option<String>,
    /// Whether a server has acknowledged the watch. Until then, errors end the command as they end any other.
    has_started: bool,
    /// Attempts that have failed since the last acknowledgement.
    failures: u32,
    /// How many of them got `compacted`.
    compacted: usize,
}

/// Prints changes until standard output is closed.
pub(crate) fn watch(watch: &Watch) -> Result<Exit, Failure> {
    let server = &watch.server;
    let position = watch.after.clone();
    let mut session = Session { watch, server, position, has_started: false, failures: 0, compacted: 0 };
    while let Err(ended) = session.follow() {
        session.prepare_retry(ended)?;
    }
    Ok(Exit::Done)
}

impl Session<'_> {
    /// Prints the changes of one connection. Succeeds when standard output is closed.
    fn follow(&mut self) -> Result<(), Ended> {
        let mut events = Events::open(self.server, &self.request())?;
        let mut is_first = true;
        loop {
            let Event { position, change } = events.next()?;
            if std::mem::take(&mut is_first) {
                (self.has_started, self.failures, self.compacted) = (true, 0, 0);
                self.note(&format!("watching after {position}"));
            }
            if let Some(change) = change
                && !output::offer(output::for_stdout(&self.line(&position, change)).as_bytes())?
            {
                return Ok(());
            }
            self.position = Some(position);
        }
    }

    fn request(&self) -> Call<'static> {
        let Watch { key, prefix, values, skip_ttl_only, database, .. } = self.watch;
        let mut query = database.select(Vec::new());
        query.extend(key.as_ref().map(|key| ("key", encoded(key))));
        query.extend(prefix.as_ref().map(|prefix| ("prefix", encoded(prefix))));
        query.extend(self.position.as_ref().map(|position| ("after", encoded(position.as_ref()))));
        query.extend(values.then(|| ("values", "true".to_owned())));
        query.extend(skip_ttl_only.then(|| ("skip_ttl_only", "true".to_owned())));
        let path = "/v1/watch".to_owned();
        Call { method: "GET", path, query, read_timeout: Some(READ_TIMEOUT), ..Call::default() }
    }

    /// Moves on to the next server and backs off, or returns the failure that ends the command.
    fn prepare_retry(&mut self, Ended { failure, is_transient }: Ended) -> Result<(), Failure> {
        let may_retry = if failure.exit == Exit::Compacted {
            // Nodes keep different amounts of history, for example after a restart.
            self.compacted += 1;
            self.server.data_dir.is_none() && self.compacted < self.server.url.split(',').count()
        } else {
            is_transient && self.has_started
        };
        if !may_retry {
            return Err(failure);
        }
        if self.failures == 0 {
            self.note(&format!("{}; reconnecting", failure.message));
        }
        self.server.current.fetch_add(1, Relaxed);
        park_timeout(MIN_DELAY.saturating_mul(2_u32.saturating_pow(self.failures)).min(MAX_DELAY));
        self.failures = self.failures.saturating_add(1);
        Ok(())
    }

    fn line(&self, position: &str, mut change: Value) -> String {
        if self.server.json {
            change.as_object_mut().map(|fields| fields.insert("position".to_owned(), position.into()));
            return format!("{change}\n");
        }
        if output::is_terminal() { readable(&change) } else { columns(position, &change, self.watch.values) }
    }

    /// With `--json`, standard error carries only the final error.
    fn note(&self, text: &str) {
        if !self.server.json {
            output::notice(text);
        }
    }
}

/// Position, cause, key, version, deadline and value, separated by tabs. A missing field is empty.
fn columns(position: &str, change: &Value, has_values: bool) -> String {
    let mut columns = vec![
        position.to_owned(),
        change["cause"].as_str().unwrap_or_default().to_owned(),
        key::field(change, "key").unwrap_or_default(),
        change["version"].to_string(),
        change["expires_at"].as_u64().map(|at| at.to_string()).unwrap_or_default(),
    ];
    columns.extend(has_values.then(|| key::field(change, "value").unwrap_or_default()));
    columns.join("\t") + "\n"
}

fn readable(change: &Value) -> String {
    let cause = change["cause"].as_str().unwrap_or_default();
    let key = key::field(change, "key").unwrap_or_else(|| "all keys".to_owned()) + &key::type_suffix(change);
    let value = change["value"].as_str().map(|text| format!("{text:?}"));
    let value = value.or_else(|| key::field(change, "value")).map(|value| format!(" = {value}"));
    let deadline = change["expires_at"].as_u64();
    let deadline = deadline.map(|at| format!(", expires {}", date::format(at, date::SECONDS)));
    let (value, deadline) = (value.unwrap_or_default(), deadline.unwrap_or_default());
    let mark = if change["ttl_only"] == true { ", TTL only" } else { "" };
    format!("{cause:6}  {key}{value}  (version {}{mark}{deadline})\n", change["version"])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Goal: a change takes one line, and no control character of a key or value reaches the terminal.
    #[test]
    fn a_terminal_gets_one_escaped_line() {
        let put = json!({ "cause": "put", "key": "a\nb", "value": "\u{1b}[2J\n", "version": 7, "expires_at": 1_000 });
        assert_eq!(
            readable(&put),
            "put     base64:YQpi = \"\\u{1b}[2J\\n\"  (version 7, expires 1970-01-01T00:00:01Z)\n"
        );
        let hash = json!({ "cause": "put", "key": "h", "type": "hash", "version": 7 });
        assert_eq!(readable(&hash), "put     h (hash)  (version 7)\n");
        assert_eq!(readable(&json!({ "cause": "clear", "version": 8 })), "clear   all keys  (version 8)\n");
    }
}
