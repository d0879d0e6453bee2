//! The operations in the protocol of Redis. Its answers have no versions.

use std::io::{BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use super::client::{Refusal, Wire};
use super::history::{Answer, Condition, Operation, Outcome};
use crate::harness::reply;

/// The first words of errors after which a command has certainly not run.
const NOT_APPLIED: [&str; 6] = ["TRYAGAIN", "CLUSTERDOWN", "LOADING", "SKIPPED", "OOM", "MISCONF"];

/// A reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Reply {
    Text(String),
    Number(i64),
    Nothing,
    Error(String),
    List(Vec<Reply>),
}

impl Reply {
    fn of(tree: &reply::Reply) -> Reply {
        match tree.kind() {
            b'+' | b'$' => Reply::Text(tree.text()),
            b'-' => Reply::Error(tree.text()),
            b':' => Reply::Number(tree.text().parse().expect("a number")),
            b'_' => Reply::Nothing,
            b'*' => Reply::List(tree.items().iter().map(Reply::of).collect()),
            _ => panic!("no reply of RESP2: {tree:?}"),
        }
    }
}

/// A connection.
pub(crate) struct Redis {
    stream: BufReader<TcpStream>,
}

impl Redis {
    /// Sends commands in one piece and returns their replies. `None`: there is no answer.
    pub(crate) fn call(&mut self, commands: &[&[&str]]) -> Option<Vec<Reply>> {
        let mut bytes = Vec::new();
        commands.iter().for_each(|words| reply::encode(words, &mut bytes));
        self.stream.get_mut().write_all(&bytes).ok()?;
        let mut read = || reply::Reply::read(&mut self.stream, &mut Vec::new()).ok();
        commands.iter().map(|_| read().as_ref().map(Reply::of)).collect()
    }
}

/// Whether an error says that nothing was changed.
pub(crate) fn is_refused(error: &str) -> bool {
    NOT_APPLIED.iter().any(|word| error.starts_with(word))
}

/// Reads an error that says whether the operation was applied.
pub(crate) fn refusal(operation: &Operation, error: &str) -> Refusal {
    let code = error.split(' ').next().unwrap_or_default().to_owned();
    assert!(is_refused(error) || code == "UNKNOWN", "{operation}: {error}");
    let outcome = if code == "UNKNOWN" { Outcome::Unknown } else { Outcome::NotApplied };
    Refusal { code, outcome }
}

impl Wire for Redis {
    fn open(address: SocketAddr, patience: Duration) -> Option<Redis> {
        let stream = TcpStream::connect_timeout(&address, patience).ok()?;
        stream.set_read_timeout(Some(patience)).ok()?;
        stream.set_nodelay(true).ok()?;
        Some(Redis { stream: BufReader::new(stream) })
    }

    fn fit(operation: Operation) -> Operation {
        match operation {
            Operation::Set(value, Condition::Version(_)) => Operation::Set(value, Condition::Absent),
            Operation::Delete(_) => Operation::Delete(Condition::Always),
            other => other,
        }
    }

    fn ask(&mut self, key: &str, operation: &Operation, _: &str) -> Option<Result<Answer, Refusal>> {
        let by;
        let words = match operation {
            Operation::Get => vec!["GET", key],
            // The value before says whether there was one.
            Operation::Set(value, Condition::Always) => vec!["SET", key, value.as_str(), "GET"],
            Operation::Set(value, Condition::Absent) => vec!["SET", key, value.as_str(), "NX"],
            Operation::Set(value, _) => vec!["SET", key, value.as_str(), "XX"],
            Operation::Delete(_) => vec!["DEL", key],
            Operation::Incr(number) => {
                by = number.to_string();
                vec!["INCRBY", key, by.as_str()]
            }
        };
        let reply = self.call(&[&words])?.pop()?;
        let version = None;
        Some(Ok(match (operation, reply) {
            (Operation::Get, Reply::Text(value)) => Answer::Found { value, version },
            (Operation::Get, Reply::Nothing) => Answer::Absent,
            (Operation::Set(_, Condition::Always), Reply::Text(_)) => {
                Answer::Written { version, created: false }
            }
            (Operation::Set(_, Condition::Always), Reply::Nothing) => {
                Answer::Written { version, created: true }
            }
            (Operation::Set(_, condition), Reply::Text(_)) => {
                Answer::Written { version, created: *condition == Condition::Absent }
            }
            (Operation::Set(..), Reply::Nothing) => Answer::Unmet { version },
            (Operation::Delete(_), Reply::Number(1)) => Answer::Deleted,
            (Operation::Delete(_), Reply::Number(0)) => Answer::Absent,
            (Operation::Incr(_), Reply::Number(value)) => Answer::Sum { value, version },
            (Operation::Incr(_), Reply::Error(error)) if error.contains("not an integer") => {
                Answer::NotAnInteger
            }
            (operation, Reply::Error(error)) => return Some(Err(refusal(operation, &error))),
            (operation, reply) => panic!("{operation} -> {reply:?}"),
        }))
    }
}
