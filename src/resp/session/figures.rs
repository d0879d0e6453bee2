//! Counts of the requests in this protocol since the node started.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use tokio::time::Instant;

use super::pace::Pace;
use crate::commands::{Failure, Spec, all};
use crate::service::{Code, Gate, Traffic};

/// The first words of error replies. Others count as the first one here.
const ERRORS: [&str; 18] = [
    "ERR",
    "BUSYGROUP",
    "CLUSTERDOWN",
    "EXECABORT",
    "INVALIDOBJ",
    "LOADING",
    "MISCONF",
    "NOAUTH",
    "NOGROUP",
    "NOPERM",
    "NOPROTO",
    "NOSCRIPT",
    "OOM",
    "TRYAGAIN",
    "UNBLOCKED",
    "UNKNOWN",
    "WRONGPASS",
    "WRONGTYPE",
];

/// Counts of one command.
#[derive(Debug, Default)]
pub(crate) struct CommandFigures {
    /// Calls that ran.
    pub(crate) calls: AtomicU64,
    /// Duration of these calls in microseconds. Commands of a pipeline share its time.
    pub(crate) micros: AtomicU64,
    /// Calls that ran and ended with an error.
    pub(crate) failed: AtomicU64,
    /// Requests that were refused before they ran.
    pub(crate) rejected: AtomicU64,
}

/// Counts of a listener.
#[derive(Debug)]
pub(crate) struct Figures {
    commands: Vec<CommandFigures>,
    /// One for each of [`ERRORS`].
    errors: [AtomicU64; ERRORS.len()],
    /// Connections that were accepted.
    pub(crate) connections: AtomicU64,
    /// Clients that found no place.
    pub(crate) turned_away: AtomicU64,
    /// Bytes that came in.
    pub(crate) received_bytes: AtomicU64,
    /// Bytes that went out.
    pub(crate) sent_bytes: AtomicU64,
    pace: Pace,
    /// The same counts for metrics. They are never reset.
    pub(crate) traffic: Arc<Traffic>,
}

impl Figures {
    /// Begins to count.
    pub(crate) fn new(gate: &Gate) -> Figures {
        let names: Vec<_> = all().iter().map(|spec| spec.name).collect();
        let commands = names.iter().map(|_| CommandFigures::default()).collect();
        let (errors, connections, turned_away, received_bytes, sent_bytes) = Default::default();
        let traffic = gate.count_traffic("resp", &names);
        let pace = Pace::new(Instant::now());
        Figures { commands, errors, connections, turned_away, received_bytes, sent_bytes, pace, traffic }
    }

    /// The counts of a command.
    pub(crate) fn of(&self, spec: &Spec) -> Option<&CommandFigures> {
        self.commands.get(spec.number)
    }

    /// Counts commands that ran together since `begun`, each with the first word of its error if it failed. In metrics
    /// each takes as long as all of them, because its client waited that long.
    pub(crate) fn called(&self, commands: &[(&'static Spec, Option<&[u8]>)], begun: Instant) {
        let now = Instant::now();
        let took = now.duration_since(begun);
        self.pace.mark(now, || self.calls());
        let share = took.as_micros() as u64 / (commands.len() as u64).max(1);
        for same in commands.chunk_by(|a, b| a.0.number == b.0.number && a.1 == b.1) {
            let Some((spec, failure)) = same.first() else { continue };
            let (Some(figures), times) = (self.of(spec), same.len() as u64) else { continue };
            figures.calls.fetch_add(times, Relaxed);
            figures.micros.fetch_add(share * times, Relaxed);
            if let Some(word) = failure {
                figures.failed.fetch_add(times, Relaxed);
                self.erred(word, times);
            }
            self.traffic.count_many(spec.number, failure.map(Code::from_reply), took, times);
        }
    }

    /// Counts a request that was refused before it ran. `spec` is `None` if there is no such command.
    pub(crate) fn refused(&self, spec: Option<&Spec>, failure: &Failure) {
        self.erred(failure.word(), 1);
        let Some(spec) = spec else { return };
        if let Some(figures) = self.of(spec) {
            figures.rejected.fetch_add(1, Relaxed);
        }
        self.traffic.count(spec.number, Some(Code::from_reply(failure.word())), Duration::ZERO);
    }

    fn erred(&self, word: &[u8], times: u64) {
        let known = ERRORS.iter().position(|known| known.as_bytes() == word);
        if let Some(count) = self.errors.get(known.unwrap_or(0)) {
            count.fetch_add(times, Relaxed);
        }
    }

    /// Error replies by their first words, as far as there were any.
    pub(crate) fn errors(&self) -> impl Iterator<Item = (&'static str, u64)> {
        let counts = self.errors.iter().map(|count| count.load(Relaxed));
        ERRORS.into_iter().zip(counts).filter(|(_, count)| *count > 0)
    }

    /// Calls of all commands.
    pub(crate) fn calls(&self) -> u64 {
        self.commands.iter().map(|figures| figures.calls.load(Relaxed)).sum()
    }

    /// Calls a second at present.
    pub(crate) fn pace(&self) -> u64 {
        self.pace.mark(Instant::now(), || self.calls())
    }

    /// Resets the counts to zero.
    pub(crate) fn reset(&self) {
        let of_commands = self.commands.iter().flat_map(|command| {
            let CommandFigures { calls, micros, failed, rejected } = command;
            [calls, micros, failed, rejected]
        });
        let others = [&self.connections, &self.turned_away, &self.received_bytes, &self.sent_bytes];
        of_commands.chain(others).chain(&self.errors).for_each(|count| count.store(0, Relaxed));
    }
}
