//! Counts of the requests in this protocol since the node started, or since CONFIG RESETSTAT.
//!
//! The counters of metrics never go back. Those that INFO shows too are reported as their growth since the reset.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::pace::Pace;
use crate::engine::commands::{Failure, ScriptCall, Spec, all, named};
use crate::platform::telemetry::metrics::Distribution;
use crate::platform::telemetry::network;
use crate::service::{Code, Gate, Kv, Stats, Traffic};

/// Limits of the error codes that are counted by themselves. Scripts can return any code; further ones count as `ERR`.
const MAX_ERROR_CODES: usize = 128;
const MAX_CODE_BYTES: usize = 32;

/// Counts of one command.
#[derive(Debug, Default)]
pub(crate) struct CommandFigures {
    /// Calls that ran.
    pub(crate) calls: AtomicU64,
    /// Duration of these calls in nanoseconds. Commands of a pipeline share its time.
    pub(crate) nanos: AtomicU64,
    /// Calls that ran and ended with an error.
    pub(crate) failed: AtomicU64,
    /// Requests that were refused before they ran.
    pub(crate) rejected: AtomicU64,
}

/// Counters of the service that INFO shows.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Totals {
    pub(crate) hits: u64,
    pub(crate) misses: u64,
    pub(crate) expirations: u64,
    pub(crate) evictions: u64,
    pub(crate) slow_clients: u64,
    pub(crate) saves: u64,
}

impl Totals {
    pub(crate) fn of(kv: &Kv, stats: &Stats) -> Totals {
        Totals {
            hits: stats.operations.hits,
            misses: stats.operations.misses,
            expirations: stats.store.expirations,
            evictions: stats.store.evictions,
            slow_clients: kv.subscriptions.pubsub_stats().slow_clients,
            saves: kv.saves().count,
        }
    }
}

/// The counters that are never reset, at the time of the last reset.
#[derive(Debug, Default)]
struct Baseline {
    totals: Totals,
    /// For each command, its calls in each bucket of durations.
    durations: Vec<Vec<u64>>,
}

/// Counts of a listener.
#[derive(Debug)]
pub(crate) struct Figures {
    commands: Vec<CommandFigures>,
    /// Error replies by their first word.
    errors: Mutex<BTreeMap<String, u64>>,
    baseline: Mutex<Baseline>,
    /// Connections that were accepted.
    pub(crate) connections: AtomicU64,
    /// Clients that found no place.
    pub(crate) turned_away: AtomicU64,
    /// Clients that were closed for the size of their replies.
    pub(crate) overflows: AtomicU64,
    /// Bytes that came in.
    pub(crate) received_bytes: AtomicU64,
    /// Bytes that went out.
    pub(crate) sent_bytes: AtomicU64,
    /// The rates of calls, of received bytes and of sent bytes.
    paces: [Pace; 3],
    started: Instant,
    /// The same counts for metrics. They are never reset.
    pub(crate) traffic: Arc<Traffic>,
}

impl Figures {
    /// Begins to count.
    pub(crate) fn new(gate: &Gate) -> Figures {
        let names: Vec<_> = all().iter().map(|spec| spec.name).collect();
        let commands = names.iter().map(|_| CommandFigures::default()).collect();
        let (errors, baseline, connections, turned_away, received_bytes, sent_bytes) = Default::default();
        let traffic = gate.count_traffic("resp", &names);
        let now = Instant::now();
        Figures {
            commands,
            errors,
            baseline,
            connections,
            turned_away,
            overflows: AtomicU64::new(0),
            received_bytes,
            sent_bytes,
            paces: Default::default(),
            started: now,
            traffic,
        }
    }

    pub(crate) fn receive(&self, bytes: usize) {
        self.received_bytes.fetch_add(bytes as u64, Relaxed);
        network::RESP.receive(bytes);
    }

    pub(crate) fn send(&self, bytes: usize) {
        self.sent_bytes.fetch_add(bytes as u64, Relaxed);
        network::RESP.send(bytes);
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
        self.rates_at(now);
        let share = took.as_nanos() as u64 / (commands.len() as u64).max(1);
        for same in commands.chunk_by(|a, b| a.0.number == b.0.number && a.1 == b.1) {
            let Some((spec, failure)) = same.first() else { continue };
            let (Some(figures), times) = (self.of(spec), same.len() as u64) else { continue };
            figures.calls.fetch_add(times, Relaxed);
            figures.nanos.fetch_add(share * times, Relaxed);
            if let Some(word) = failure {
                figures.failed.fetch_add(times, Relaxed);
                self.erred(word, times);
            }
            self.traffic.count_many(spec.number, failure.map(Code::from_reply), took, times);
        }
    }

    /// Counts the commands that scripts have called. Metrics count only the commands of clients.
    pub(crate) fn called_by_scripts(&self, called: &[ScriptCall]) {
        for ScriptCall { name, calls, failed, nanos } in called {
            let spec = named(name.as_bytes()).or_else(|| all().iter().find(|spec| spec.name == *name));
            let Some(figures) = spec.and_then(|spec| self.of(spec)) else { continue };
            figures.calls.fetch_add(*calls, Relaxed);
            figures.failed.fetch_add(*failed, Relaxed);
            figures.nanos.fetch_add(*nanos, Relaxed);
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
        // Every user may read INFO, and the error of a script may begin with a value.
        let is_code = (1..=MAX_CODE_BYTES).contains(&word.len()) && word.iter().all(u8::is_ascii_uppercase);
        let code = std::str::from_utf8(word).ok().filter(|_| is_code).unwrap_or("ERR");
        let mut errors = self.errors.lock();
        if let Some(count) = errors.get_mut(code) {
            *count += times;
        } else {
            let code = if errors.len() < MAX_ERROR_CODES { code } else { "ERR" };
            *errors.entry(code.to_owned()).or_default() += times;
        }
    }

    /// Error replies by their first words.
    pub(crate) fn errors(&self) -> BTreeMap<String, u64> {
        self.errors.lock().clone()
    }

    /// Calls of all commands.
    pub(crate) fn calls(&self) -> u64 {
        self.commands.iter().map(|figures| figures.calls.load(Relaxed)).sum()
    }

    /// Calls, received bytes and sent bytes a second at present.
    pub(crate) fn rates(&self) -> [u64; 3] {
        self.rates_at(Instant::now())
    }

    fn rates_at(&self, now: Instant) -> [u64; 3] {
        let [calls, received, sent] = &self.paces;
        let uptime = now.duration_since(self.started);
        [
            calls.mark(uptime, || self.calls()),
            received.mark(uptime, || self.received_bytes.load(Relaxed)),
            sent.mark(uptime, || self.sent_bytes.load(Relaxed)),
        ]
    }

    /// The growth of the service's counters since the last reset.
    pub(crate) fn since_reset(&self, now: Totals) -> Totals {
        let before = self.baseline.lock().totals;
        Totals {
            hits: now.hits.saturating_sub(before.hits),
            misses: now.misses.saturating_sub(before.misses),
            expirations: now.expirations.saturating_sub(before.expirations),
            evictions: now.evictions.saturating_sub(before.evictions),
            slow_clients: now.slow_clients.saturating_sub(before.slow_clients),
            saves: now.saves.saturating_sub(before.saves),
        }
    }

    /// The buckets of a command's durations in microseconds, since the last reset. `None` if no client has called it.
    pub(crate) fn durations(&self, spec: &Spec) -> Option<Distribution> {
        let mut durations = self.traffic.durations(spec.number)?;
        if let Some(before) = self.baseline.lock().durations.get(spec.number) {
            let pairs = durations.counts.iter_mut().zip(before);
            pairs.for_each(|(count, before)| *count = count.saturating_sub(*before));
        }
        (durations.count() > 0).then_some(durations)
    }

    /// Resets all counts to zero. `totals` are the present counters of the service.
    pub(crate) fn reset(&self, totals: Totals) {
        let of_commands = self.commands.iter().flat_map(|command| {
            let CommandFigures { calls, nanos, failed, rejected } = command;
            [calls, nanos, failed, rejected]
        });
        let others =
            [&self.connections, &self.turned_away, &self.overflows, &self.received_bytes, &self.sent_bytes];
        of_commands.chain(others).for_each(|count| count.store(0, Relaxed));
        self.errors.lock().clear();
        self.paces.iter().for_each(Pace::reset);
        let durations = (0..self.commands.len()).filter_map(|number| self.traffic.durations(number));
        *self.baseline.lock() = Baseline { totals, durations: durations.map(|all| all.counts).collect() };
    }
}
