//! The operations in the protocol of Redis. Its answers have no versions.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use super::client::{Refusal, Wire};
use super::history::{Answer, Condition, Operation, Outcome};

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

/// A connection.
pub(crate) struct Redis {
    stream: BufReader<TcpStream>,
}

impl Redis {
    /// Sends commands in one piece and returns their replies. `None`: there is no answer.
    pub(crate) fn call(&mut self, commands: &[&[&str]]) -> Option<Vec<Reply>> {
        let mut text = String::new();
        for words in commands {
            text += &format!("*{}\r\n", words.len());
            words.iter().for_each(|word| text += &format!("${}\r\n{word}\r\n", word.len()));
        }
        self.stream.get_mut().write_all(text.as_bytes()).ok()?;
        commands.iter().map(|_| self.reply()).collect()
    }

    fn reply(&mut self) -> Option<Reply> {
        let mut line = String::new();
        self.stream.read_line(&mut line).ok()?;
        let (kind, rest) = line.strip_suffix("\r\n")?.split_at(1);
        let number = || rest.parse::<i64>().expect("a number");
        Some(match kind {
            "+" => Reply::Text(rest.to_owned()),
            "-" => Reply::Error(rest.to_owned()),
            ":" => Reply::Number(number()),
            "$" | "*" if number() < 0 => Reply::Nothing,
            "$" => {
                let mut bytes = vec![0; number() as usize + 2];
                self.stream.read_exact(&mut bytes).ok()?;
                bytes.truncate(bytes.len() - 2);
                Reply::Text(String::from_utf8(bytes).expect("only text was written"))
            }
            "*" => Reply::List((0..number()).map(|_| self.reply()).collect::<Option<_>>()?),
            _ => panic!("no reply of RESP2: {line:?}"),
        })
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
