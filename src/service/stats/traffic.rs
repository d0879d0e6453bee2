//! Counts the commands of clients, by protocol.
//!
//! A front-end counts each command once, when its answer is ready. So a command counts only on the node that its client
//! is connected to, not on the leader or on nodes that replay it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use crate::model::code::Code;
use crate::platform::telemetry::metrics::{
    COMMAND_DURATION, COMMAND_ERRORS, COMMANDS, CONNECTIONS, DURATION_BOUNDS_US, Distribution, Histogram,
    Sheet, TURNED_AWAY,
};
use crate::service::error::Error;
use crate::storage::history::Durations;

/// Microseconds in a second.
const MICROS: u64 = 1_000_000;

/// The outcome of a command that succeeded.
const OK: &str = "ok";

/// The name of all commands without one of their own.
const OTHER: &str = "other";

/// The errors that are no fault of the client, as the alerts count them.
const SERVER_ERRORS: [Code; 7] = [
    Code::Internal,
    Code::NoLeader,
    Code::OutOfDisk,
    Code::OutOfMemory,
    Code::Overloaded,
    Code::UnknownOutcome,
    Code::Unavailable,
];

/// The errors of a client that could not log in.
const LOGIN_ERRORS: [Code; 2] = [Code::Unauthenticated, Code::RateLimited];

/// The commands and connections of one protocol.
#[derive(Debug)]
pub struct Traffic {
    protocol: &'static str,
    commands: Vec<Command>,
    connections: AtomicU64,
    turned_away: AtomicU64,
}

#[derive(Debug)]
struct Command {
    name: &'static str,
    done: AtomicU64,
    /// One for each of [`Code::ALL`].
    failed: [AtomicU64; Code::ALL.len()],
    durations: Histogram,
}

/// An open connection. It counts until this is dropped.
#[derive(Debug)]
pub struct Connected(Arc<Traffic>);

impl Traffic {
    /// Traffic that no metric shows, for requests from no client.
    pub fn unseen() -> Arc<Traffic> {
        Arc::new(Traffic::new("", &[]))
    }

    pub(crate) fn new(protocol: &'static str, commands: &[&'static str]) -> Traffic {
        let command = |name: &&'static str| Command {
            name,
            done: AtomicU64::new(0),
            failed: Code::ALL.map(|_| AtomicU64::new(0)),
            durations: Histogram::new(DURATION_BOUNDS_US),
        };
        let commands = commands.iter().map(command).collect();
        Traffic { protocol, commands, connections: AtomicU64::new(0), turned_away: AtomicU64::new(0) }
    }

    /// Counts a connection.
    pub fn connect(self: &Arc<Traffic>) -> Connected {
        self.connections.fetch_add(1, Ordering::Relaxed);
        Connected(Arc::clone(self))
    }

    /// Counts a connection that was refused, or closed while idle, because all places were taken.
    pub(crate) fn turn_away(&self) {
        self.turned_away.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts a command that was answered after `took`. `command` is its index in the list of names. `failure` is the
    /// client's error, if any: see [`failure`].
    pub fn count(&self, command: usize, failure: Option<Code>, took: Duration) {
        self.count_many(command, failure, took, 1);
    }

    /// As [`Traffic::count`], for `times` commands answered together.
    pub(crate) fn count_many(&self, command: usize, failure: Option<Code>, took: Duration, times: u64) {
        let Some(command) = self.commands.get(command) else { return };
        let count = failure.and_then(|code| command.failed.get(code as usize)).unwrap_or(&command.done);
        count.fetch_add(times, Ordering::Relaxed);
        command.durations.record_many(u64::try_from(took.as_micros()).unwrap_or(u64::MAX), times);
    }

    /// How long a command took, in microseconds. `command` is its index in the list of names.
    pub(crate) fn durations(&self, command: usize) -> Option<Distribution> {
        self.commands.get(command).map(|command| command.durations.distribution())
    }

    /// Adds the durations of the commands. Requests without a command, such as pages, do not count.
    pub(crate) fn add_durations(&self, durations: &mut Durations) {
        for command in self.commands.iter().filter(|command| command.name != OTHER) {
            let counts = command.durations.distribution().counts;
            durations.iter_mut().zip(counts).for_each(|(sum, count)| *sum += count);
        }
    }

    pub(crate) fn connections(&self) -> u64 {
        self.connections.load(Ordering::Relaxed)
    }

    /// Adds the server's errors and the rejected logins, by the names of their codes. Requests without a command, such
    /// as pages and probes, count only among the latter.
    pub(crate) fn add_errors(&self, errors: &mut BTreeMap<String, u64>) {
        for code in SERVER_ERRORS.into_iter().chain(LOGIN_ERRORS) {
            let commands =
                self.commands.iter().filter(|command| command.name != OTHER || LOGIN_ERRORS.contains(&code));
            let count: u64 =
                commands.map(|command| command.failed[code as usize].load(Ordering::Relaxed)).sum();
            if count > 0 {
                *errors.entry(code.name().to_owned()).or_default() += count;
            }
        }
    }

    pub(crate) fn write(&self, sheet: &mut Sheet) {
        sheet.count(&CONNECTIONS, &[self.protocol], self.connections.load(Ordering::Relaxed));
        sheet.count(&TURNED_AWAY, &[self.protocol], self.turned_away.load(Ordering::Relaxed));
        // A series that begins at its first event shows no growth for that event. One for each command would be too many.
        for code in
            Code::ALL.into_iter().filter(|code| ![Code::NotFound, Code::PreconditionFailed].contains(code))
        {
            let counts =
                self.commands.iter().map(|command| command.failed[code as usize].load(Ordering::Relaxed));
            sheet.count(&COMMAND_ERRORS, &[self.protocol, code.name()], counts.sum());
        }
        for Command { name, done, failed, durations } in &self.commands {
            sheet.count(&COMMANDS, &[self.protocol, name, OK], done.load(Ordering::Relaxed));
            for (code, count) in Code::ALL.into_iter().zip(failed) {
                let count = count.load(Ordering::Relaxed);
                if count > 0 {
                    sheet.count(&COMMANDS, &[self.protocol, name, code.name()], count);
                }
            }
            let durations = durations.distribution();
            if durations.count() > 0 {
                sheet.add_histogram(&COMMAND_DURATION, &[self.protocol, name], &durations, MICROS);
            }
        }
    }
}

impl Drop for Connected {
    fn drop(&mut self) {
        self.0.connections.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The failure that metrics count for an error. A key that is absent and a condition that does not hold are answers,
/// not failures, in every protocol.
pub(crate) fn failure(error: &Error) -> Option<Code> {
    match error {
        Error::NotFound(_) | Error::PreconditionFailed { .. } => None,
        Error::Step { error, .. } => failure(error),
        other => Some(other.code()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Version;

    /// Goal: each command is found under its own name and outcome, and an open connection counts until it ends.
    #[test]
    fn commands_and_connections_are_counted() {
        let traffic = Arc::new(Traffic::new("http", &["get", "set"]));
        let connected = traffic.connect();
        let text = |traffic: &Traffic| {
            let mut sheet = Sheet::new();
            traffic.write(&mut sheet);
            String::from_utf8(sheet.text()).expect("text")
        };
        let errors = "kvorum_command_errors_total{protocol=\"http\",outcome=\"out-of-memory\"}";
        assert!(text(&traffic).contains(&format!("{errors} 0")));
        traffic.count(0, None, Duration::from_millis(1));
        for code in Code::ALL {
            traffic.count(1, Some(code), Duration::ZERO);
        }
        let first = text(&traffic);
        assert!(first.contains(&format!("{errors} 1")));
        let outcomes = Code::ALL.into_iter().map(Code::name).map(|code| ("set", code, 1));
        for (command, outcome, count) in outcomes.chain([("get", OK, 1), ("set", OK, 0)]) {
            let line = format!(
                "kvorum_commands_total{{protocol=\"http\",command=\"{command}\",outcome=\"{outcome}\"}} {count}"
            );
            assert!(first.lines().any(|found| found == line), "{line} is missing in\n{first}");
        }
        assert!(first.contains("kvorum_connections{protocol=\"http\"} 1"));
        drop(connected);
        assert!(text(&traffic).contains("kvorum_connections{protocol=\"http\"} 0"));
    }

    #[test]
    fn an_absent_key_is_no_failure() {
        let unmet = Error::PreconditionFailed { version: Version(1) };
        assert_eq!(failure(&Error::NotFound(None)), None);
        assert_eq!(failure(&Error::Step { at: 0, error: Box::new(unmet) }), None);
        assert_eq!(failure(&Error::NoLeader), Some(Code::NoLeader));
    }
}
