//! A client of a real cluster. It speaks HTTP or the protocol of Redis to any running node, and records the answers.
//!
//! A request without an answer has an unknown outcome. If no process listened, nothing was sent. A refusal says whether
//! the write was applied.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use super::history::{Answer, Condition, Operation, Outcome, Record};
use super::register::Random;
use crate::harness::http::{Connection, Response};

/// Set numbers are multiples of this. The sum of all additions to a key is below it.
const NUMBER_DISTANCE: u64 = 1_000_000;

/// Delay before a client looks for a running node again.
const RETRY_DELAY: Duration = Duration::from_millis(10);

/// The addresses of the nodes; `None` for a node that does not run.
pub(crate) type Addresses = Mutex<Vec<Option<SocketAddr>>>;

/// A connection to a node, in one of its protocols.
pub(crate) trait Wire: Sized {
    /// Connects. An answer may take as long as `patience`.
    fn open(address: SocketAddr, patience: Duration) -> Option<Self>;

    /// The operation that the protocol has in place of this one.
    fn fit(operation: Operation) -> Operation {
        operation
    }

    /// Sends an operation; `reads` is appended to the path of a read. `None`: there is no answer.
    fn ask(&mut self, key: &str, operation: &Operation, reads: &str) -> Option<Result<Answer, Refusal>>;
}

/// An answer that is an error.
pub(crate) struct Refusal {
    /// Its code.
    pub(crate) code: String,
    pub(crate) outcome: Outcome,
}

/// A client, with its state.
pub(crate) struct Client<'a, W = Connection> {
    number: usize,
    addresses: &'a Addresses,
    /// The start of the history.
    began: Instant,
    /// Longest wait for an answer.
    patience: Duration,
    /// Appended to the path of a read.
    reads: &'static str,
    connection: Option<(usize, W)>,
    random: Random,
    values: u64,
    /// The version last seen of each key.
    versions: BTreeMap<String, u64>,
    /// Its operations.
    pub(crate) records: Vec<Record>,
    /// The number of reports of each problem.
    pub(crate) problems: BTreeMap<String, u64>,
}

impl<'a, W: Wire> Client<'a, W> {
    pub(crate) fn new(
        number: usize,
        addresses: &'a Addresses,
        began: Instant,
        patience: Duration,
    ) -> Client<'a, W> {
        Client {
            number,
            addresses,
            began,
            patience,
            // A third of the clients trust leases, so that followers hold them most of the time.
            reads: if number % 3 == 2 { "?consistency=lease" } else { "" },
            connection: None,
            random: Random::new(number as u64),
            values: 0,
            versions: BTreeMap::new(),
            records: Vec::new(),
            problems: BTreeMap::new(),
        }
    }

    /// Sends an operation on one of these keys to a running node.
    pub(crate) fn act(&mut self, keys: &[String]) {
        let key = keys[self.random.below(keys.len() as u64) as usize].clone();
        let operation = W::fit(self.invent(&key));
        let node = match &self.connection {
            // The client stays at its node for a while.
            Some((node, _)) if !self.random.percent(2) => *node,
            _ => {
                let present: Vec<usize> = {
                    let addresses = self.addresses.lock().expect("nobody panics with it");
                    (0..addresses.len()).filter(|node| addresses[*node].is_some()).collect()
                };
                if present.is_empty() {
                    // No node runs at the moment.
                    std::thread::park_timeout(RETRY_DELAY);
                    return;
                }
                present[self.random.below(present.len() as u64) as usize]
            }
        };
        self.record(node, &key, operation);
    }

    /// Sends an operation to this node, if it runs.
    pub(crate) fn record(&mut self, node: usize, key: &str, operation: Operation) {
        let invoked = self.now();
        let outcome = self.ask(node, key, &operation);
        let returned = self.now();
        if let Outcome::Done(answer) = &outcome
            && let Some(version) = answer.version()
        {
            self.versions.insert(key.to_owned(), version);
        }
        let (client, key) = (self.number, key.to_owned());
        self.records.push(Record { client, node, key, operation, outcome, invoked, returned });
    }

    fn now(&self) -> u64 {
        u64::try_from(self.began.elapsed().as_nanos()).expect("centuries")
    }

    fn invent(&mut self, key: &str) -> Operation {
        let version = self.versions.get(key).copied().unwrap_or(0);
        let condition = match self.random.below(10) {
            0..=3 => Condition::Version(version),
            4 => Condition::Absent,
            5 => Condition::Present,
            _ => Condition::Always,
        };
        match self.random.below(20) {
            0..=7 => Operation::Get,
            8 | 9 => {
                Operation::Delete(if condition == Condition::Absent { Condition::Always } else { condition })
            }
            10..=13 => Operation::Incr(1 + self.random.below(3) as i64),
            _ => {
                self.values += 1;
                let unique = (1 + self.number as u64) * NUMBER_DISTANCE + self.values;
                let is_text = self.random.percent(10);
                let value =
                    if is_text { format!("text{unique}") } else { (unique * NUMBER_DISTANCE).to_string() };
                Operation::Set(value, condition)
            }
        }
    }

    fn ask(&mut self, node: usize, key: &str, operation: &Operation) -> Outcome {
        let reads = self.reads;
        match self.ask_by(node, |wire| wire.ask(key, operation, reads)) {
            Ok(Ok(answer)) => Outcome::Done(answer),
            Ok(Err(refusal)) => {
                self.note(&refusal.code);
                refusal.outcome
            }
            Err(outcome) => outcome,
        }
    }

    /// Sends a request. The error is the outcome, as far as the client knows it.
    fn ask_by<R>(&mut self, node: usize, send: impl FnOnce(&mut W) -> Option<R>) -> Result<R, Outcome> {
        let wire = self.connection.take().filter(|(to, _)| *to == node).map(|(_, wire)| wire);
        let wire = wire.or_else(|| {
            let address = self.addresses.lock().expect("nobody panics with it")[node]?;
            W::open(address, self.patience)
        });
        let Some(mut wire) = wire else {
            self.note("(refused connection)");
            std::thread::park_timeout(RETRY_DELAY);
            return Err(Outcome::NotApplied);
        };
        let Some(answer) = send(&mut wire) else {
            self.note("(no answer)");
            return Err(Outcome::Unknown);
        };
        self.connection = Some((node, wire));
        Ok(answer)
    }

    fn note(&mut self, problem: &str) {
        *self.problems.entry(problem.to_owned()).or_default() += 1;
    }
}

impl Client<'_> {
    /// Sets a key in a batch, with `further` other keys beside it, at this node if it runs.
    pub(crate) fn batch(&mut self, node: usize, key: &str, value: &str, further: usize) {
        let set = |key: &str| format!("{{\"op\": \"set\", \"key\": \"{key}\", \"value\": \"{value}\"}}");
        // In the middle, so that a reader who sees it does not see the whole batch.
        let (before, after) = (0..further / 2, further / 2..further);
        let beside = |n: usize| set(&format!("{key}-{n}"));
        let steps: Vec<String> = before.map(beside).chain([set(key)]).chain(after.map(beside)).collect();
        let body = format!("{{\"steps\": [{}]}}", steps.join(","));
        let operation = Operation::Set(value.to_owned(), Condition::Always);
        let invoked = self.now();
        let outcome = self.ask_by(node, |connection| {
            connection.try_send("POST", "/v1/batch", &[("Content-Type", "application/json")], body.as_bytes())
        });
        let outcome = outcome.map_or_else(
            |outcome| outcome,
            |response| match response.status {
                200 => {
                    let written = &response.json()["results"][further / 2];
                    let (version, created) = (written["version"].as_u64(), written["created"].as_bool());
                    let created =
                        created.unwrap_or_else(|| panic!("a write says whether it created: {written}"));
                    Outcome::Done(Answer::Written { version, created })
                }
                _ => {
                    let refusal = refusal(&operation, &response);
                    self.note(&refusal.code);
                    refusal.outcome
                }
            },
        );
        let (client, key, returned) = (self.number, key.to_owned(), self.now());
        self.records.push(Record { client, node, key, operation, outcome, invoked, returned });
    }
}

impl Wire for Connection {
    fn open(address: SocketAddr, patience: Duration) -> Option<Connection> {
        Connection::try_open_for(address, patience)
    }

    fn ask(&mut self, key: &str, operation: &Operation, reads: &str) -> Option<Result<Answer, Refusal>> {
        let response = send(self, key, operation, reads)?;
        Some(answer(operation, &response).ok_or_else(|| refusal(operation, &response)))
    }
}

/// Reads a problem document.
fn refusal(operation: &Operation, response: &Response) -> Refusal {
    let problem = response.json();
    let code = problem["code"].as_str().unwrap_or_else(|| panic!("{operation}: {response:?}")).to_owned();
    let outcome = match problem["applied"].as_str() {
        Some("no") => Outcome::NotApplied,
        Some("unknown") => Outcome::Unknown,
        None if *operation == Operation::Get => Outcome::Unknown,
        other => panic!("{operation} was refused, and whether it was applied is {other:?}: {problem}"),
    };
    Refusal { code, outcome }
}

fn send(connection: &mut Connection, key: &str, operation: &Operation, reads: &str) -> Option<Response> {
    let path = format!("/v1/kv/{key}");
    match operation {
        Operation::Get => connection.try_send("GET", &format!("{path}{reads}"), &[], b""),
        Operation::Set(value, condition) => {
            conditional(connection, "PUT", &path, *condition, value.as_bytes())
        }
        Operation::Delete(condition) => conditional(connection, "DELETE", &path, *condition, b""),
        Operation::Incr(by) => {
            let (headers, body) = ([("Content-Type", "application/json")], format!("{{\"by\": {by}}}"));
            connection.try_send("POST", &format!("{path}/incr"), &headers, body.as_bytes())
        }
    }
}

fn conditional(
    connection: &mut Connection,
    method: &str,
    path: &str,
    condition: Condition,
    body: &[u8],
) -> Option<Response> {
    let version;
    let header = match condition {
        Condition::Always => None,
        Condition::Absent => Some(("If-None-Match", "*")),
        Condition::Present => Some(("If-Match", "*")),
        Condition::Version(number) => {
            version = format!("\"{number}\"");
            Some(("If-Match", version.as_str()))
        }
    };
    connection.try_send(method, path, header.as_slice(), body)
}

/// The answer, if the operation was not refused.
fn answer(operation: &Operation, response: &Response) -> Option<Answer> {
    let number = |name: &str| response.json()[name].as_u64();
    match (operation, response.status) {
        (Operation::Get, 200) => {
            let value = String::from_utf8(response.body.clone()).expect("only text was written");
            let version = response.header("etag").and_then(|tag| tag.trim_matches('"').parse().ok());
            assert!(version.is_some(), "a value has its version: {response:?}");
            Some(Answer::Found { value, version })
        }
        (Operation::Get | Operation::Delete(_), 404) => Some(Answer::Absent),
        (Operation::Set(..), status @ (200 | 201)) => {
            let (version, created) = (number("version"), status == 201);
            assert!(version.is_some(), "a write has its version: {response:?}");
            Some(Answer::Written { version, created })
        }
        (Operation::Delete(_), 204) => Some(Answer::Deleted),
        (Operation::Set(..) | Operation::Delete(_), 412) => {
            let version = number("version");
            assert!(version.is_some(), "an unmet condition says the version: {response:?}");
            Some(Answer::Unmet { version })
        }
        (Operation::Incr(_), 200) => {
            let (value, version) = (response.json()["value"].as_i64()?, number("version"));
            assert!(version.is_some(), "a sum has its version: {response:?}");
            Some(Answer::Sum { value, version })
        }
        (Operation::Incr(_), 409) => {
            response.problem(409, "not-an-integer");
            Some(Answer::NotAnInteger)
        }
        _ => None,
    }
}
