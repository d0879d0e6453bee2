//! [`Worker`]: one connection, which takes a ticket, sends the request and counts the answer, until no ticket
//! is left.
//!
//! A broken connection is opened again, each time to the next server, with growing pauses. This happens
//! before the worker takes a ticket. So an outage does not count as a flood of failed requests, but as a gap,
//! or with a rate as a backlog. If a connection's own server is down, it uses another one, and returns once
//! its own is back. A request is never sent twice, because a write without an answer may have happened.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use parking_lot::Mutex;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::answer::Answer;
use super::link::{Link, Protocol};
use super::load::{Operation, Request, Workload};
use super::plan::Common;
use super::schedule::{Schedule, Ticket};
use super::tally::{Ending, Gap, Tally};
use super::target::Target;
use super::{http, redis};
use crate::platform::clock::Stopwatch;

/// First pause after a failed attempt, and in a closed loop after a 503. It doubles up to the longest.
const MIN_PAUSE: Duration = Duration::from_millis(5);

/// Longest pause between attempts.
const MAX_PAUSE: Duration = Duration::from_millis(250);

/// The requests that a phase sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Source {
    /// Each key once.
    Filling,
    /// The mix.
    Mix,
}

/// The state that all connections of a phase share.
pub(super) struct Phase {
    pub(super) source: Source,
    pub(super) workload: Arc<Workload>,
    pub(super) schedule: Schedule,
    pub(super) targets: Arc<[Target]>,
    pub(super) common: Common,
    /// Requests at a time on a connection.
    pub(super) pipeline: usize,
    /// Several tallies, each for some connections, so that counting delays none of them.
    pub(super) tallies: Vec<Mutex<Tally>>,
    pub(super) gap: Gap,
    /// After this time without a success the run gives up.
    pub(super) max_outage: Duration,
    /// Ends all pauses, and so the phase.
    pub(super) stop: CancellationToken,
    /// Cancelled when no server was reachable for `max_outage`.
    pub(super) gave_up: CancellationToken,
}

impl Phase {
    /// Ends the phase: no new requests are sent.
    pub(super) fn end(&self) {
        self.schedule.close();
        self.stop.cancel();
    }

    fn request(&self, number: u64) -> Request {
        match self.source {
            Source::Filling => self.workload.filling(number),
            Source::Mix => self.workload.mixed(number),
        }
    }

    /// Counts the requests that were due and not sent at the end.
    pub(super) fn count_unsent(&self, end: Duration, tally: &mut Tally) {
        for ticket in self.schedule.unsent(end) {
            tally.count_unsent(self.request(ticket.number).operation, ticket.latency(end, end));
        }
    }
}

/// One connection.
pub(super) struct Worker {
    phase: Arc<Phase>,
    /// Its own target. All targets have the same number of connections while they are up.
    home: usize,
    /// The target that it uses at present.
    target: usize,
    tally: usize,
    writer: Writer,
    link: Option<Link>,
    output: Vec<u8>,
    pause: Duration,
}

impl Worker {
    /// Opens connection `number` of a phase, to its own server or, if that is down, to the next one that is
    /// up.
    pub(super) async fn open(phase: Arc<Phase>, number: usize) -> io::Result<Worker> {
        let targets = phase.targets.len();
        let home = number % targets;
        let mut order: Vec<usize> = (home..home + targets).map(|target| target % targets).collect();
        order.sort_by_key(|target| phase.targets[*target].is_down());
        let mut failure = io::ErrorKind::NotFound.into();
        for target in order {
            match phase.targets[target].connect().await {
                Ok(link) => {
                    return Ok(Worker {
                        home,
                        target,
                        tally: number % phase.tallies.len(),
                        writer: writer(&phase, target),
                        link: Some(link),
                        output: Vec::new(),
                        pause: MIN_PAUSE,
                        phase,
                    });
                }
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    /// Sends requests until no ticket is left. `started` is the start of the phase.
    pub(super) async fn run(mut self, started: Stopwatch) {
        let phase = Arc::clone(&self.phase);
        while self.connected(started).await {
            self.return_home().await;
            let Some(ticket) = phase.schedule.next().await else { break };
            let mut tickets = vec![ticket];
            while tickets.len() < phase.pipeline
                && let Some(Some(next)) = phase.schedule.next().now_or_never()
            {
                tickets.push(next);
            }
            self.send(&phase, &tickets, started).await;
        }
    }

    /// Opens a connection if there is none. Returns `false` if the phase has ended.
    async fn connected(&mut self, started: Stopwatch) -> bool {
        if self.link.is_some() {
            return true;
        }
        let phase = Arc::clone(&self.phase);
        loop {
            let opened = phase.stop.run_until_cancelled(phase.targets[self.target].connect());
            match opened.await {
                None => return false,
                Some(Ok(link)) => {
                    self.link = Some(link);
                    phase.tallies[self.tally].lock().reconnections += 1;
                    return true;
                }
                Some(Err(_)) => {
                    phase.tallies[self.tally].lock().refused_connections += 1;
                    if phase.gap.since_success(started.elapsed()) > phase.max_outage {
                        phase.gave_up.cancel();
                    }
                    self.turn_to((self.target + 1) % phase.targets.len());
                    self.wait().await;
                }
            }
        }
    }

    /// Returns to its own server, if that is up again.
    async fn return_home(&mut self) {
        if self.target == self.home || self.phase.targets[self.home].is_down() {
            return;
        }
        let phase = Arc::clone(&self.phase);
        if let Ok(link) = phase.targets[self.home].connect().await {
            self.turn_to(self.home);
            self.link = Some(link);
            phase.tallies[self.tally].lock().reconnections += 1;
        }
    }

    fn turn_to(&mut self, target: usize) {
        self.target = target;
        self.writer = writer(&self.phase, target);
    }

    async fn wait(&mut self) {
        let pause = self.pause;
        self.pause = (pause * 2).min(MAX_PAUSE);
        self.phase.stop.run_until_cancelled(sleep(pause)).await;
    }

    async fn send(&mut self, phase: &Phase, tickets: &[Ticket], started: Stopwatch) {
        self.output.clear();
        let requests: Vec<Request> = tickets.iter().map(|ticket| phase.request(ticket.number)).collect();
        for request in &requests {
            self.writer.write(request, phase.workload.pool(), &mut self.output);
        }
        let sent = started.elapsed();
        let (endings, busy, received): (Vec<_>, _, _) = match self.exchange(requests.len()).await {
            Ok((answers, received)) => {
                let busy = answers.iter().any(|answer| answer.status == 503);
                let pairs = requests.iter().zip(&answers);
                (pairs.map(|(request, answer)| ending(request.operation, answer)).collect(), busy, received)
            }
            Err(code) => (vec![Ending::Error(code); requests.len()], false, 0),
        };
        let answered = started.elapsed();
        if endings.iter().any(|ending| matches!(ending, Ending::Success { .. })) {
            phase.gap.success(answered);
            self.pause = MIN_PAUSE;
        }
        {
            let mut tally = phase.tallies[self.tally].lock();
            for ((request, ticket), ending) in requests.iter().zip(tickets).zip(endings) {
                tally.count(request.operation, ending, ticket.latency(sent, answered));
            }
            tally.sent_bytes += self.output.len() as u64;
            tally.received_bytes += received;
        }
        // After a 503 a closed loop would send again at once, and use up its requests while no server can
        // answer them.
        if busy && tickets.iter().all(|ticket| ticket.due.is_none()) {
            self.wait().await;
        }
    }

    async fn exchange(&mut self, count: usize) -> Result<(Vec<Answer>, u64), String> {
        // The server may have closed the idle connection. That is no failure of this request.
        if self.link.as_ref().is_none_or(Link::is_closed) {
            // If this server has gone, the next request looks for another one: see `connected`.
            self.link = None;
            let opened = self.phase.targets[self.target].connect().await;
            self.link = Some(opened.map_err(|_| "no-connection".to_owned())?);
            self.phase.tallies[self.tally].lock().reconnections += 1;
        }
        let mut link = self.link.take().expect("it was made above");
        let exchanged = link.exchange(&self.output, count).await;
        let (answers, received) = exchanged.map_err(|broken| broken.to_string())?;
        if !answers.iter().any(|answer| answer.closes) {
            self.link = Some(link);
        }
        Ok((answers, received))
    }
}

/// Writes requests of a protocol.
enum Writer {
    Http(http::Writer),
    Resp(redis::Writer),
}

impl Writer {
    fn write(&self, request: &Request, pool: &[u8], output: &mut Vec<u8>) {
        match self {
            Writer::Http(writer) => writer.write(request, pool, output),
            Writer::Resp(writer) => writer.write(request, pool, output),
        }
    }
}

fn writer(phase: &Phase, target: usize) -> Writer {
    let Target { authority, base, protocol, token, .. } = &phase.targets[target];
    let Common { key_prefix, consistency, ttl_ms } = &phase.common;
    match protocol {
        Protocol::Http => {
            let writer = http::Writer::new(authority, base, key_prefix, *consistency, *ttl_ms);
            Writer::Http(writer.showing(token.as_ref().map(|token| token.0.as_str())))
        }
        Protocol::Resp => Writer::Resp(redis::Writer { key_prefix: key_prefix.clone(), ttl_ms: *ttl_ms }),
    }
}

/// The result of an operation, from its answer.
fn ending(operation: Operation, answer: &Answer) -> Ending {
    if (200..300).contains(&answer.status) {
        return Ending::Success { missed: false };
    }
    let problem: serde_json::Value = serde_json::from_slice(&answer.problem).unwrap_or_default();
    match problem["code"].as_str() {
        Some("not-found") if operation.may_miss() => Ending::Success { missed: true },
        Some(code) => Ending::Error(code.to_owned()),
        None => Ending::Error(format!("status-{}", answer.status)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a missing key is a success for operations that allow it. Other errors are counted by their code,
    /// or by their status if they have none.
    #[test]
    fn endings() {
        let of = |operation, status, problem: &str| {
            let answer = Answer { status, problem: problem.as_bytes().to_vec(), ..Answer::default() };
            ending(operation, &answer)
        };
        let missing = r#"{"code":"not-found"}"#;
        assert_eq!(of(Operation::Get, 200, ""), Ending::Success { missed: false });
        assert_eq!(of(Operation::Get, 404, missing), Ending::Success { missed: true });
        assert_eq!(of(Operation::Set, 404, missing), Ending::Error("not-found".to_owned()));
        assert_eq!(of(Operation::Get, 404, "<html>"), Ending::Error("status-404".to_owned()));
        assert_eq!(of(Operation::Del, 503, r#"{"code":"no-leader"}"#), Ending::Error("no-leader".to_owned()));
    }
}
