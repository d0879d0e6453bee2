//! The record of clients' requests and answers, which the checker judges.
//!
//! Times come from one monotonic clock, or are plain numbers in invented histories. An operation takes effect
//! between its invocation and its return. If one returned before another was invoked, it came first;
//! otherwise they are concurrent. An operation with an unknown outcome has no return: it may take effect at
//! any later time, or never.

use std::collections::BTreeMap;
use std::fmt;

/// The condition of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Condition {
    /// The write has none.
    Always,
    /// `If-None-Match: *`.
    Absent,
    /// `If-Match: *`.
    Present,
    /// `If-Match: "<version>"`; 0 is the version of an absent key.
    Version(u64),
}

/// The request of a client.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Operation {
    /// Read the value.
    Get,
    /// Write a value, if the condition holds.
    Set(String, Condition),
    /// Remove the key, if the condition holds.
    Delete(Condition),
    /// Add to the number that the value spells; an absent key counts as 0.
    Incr(i64),
}

/// The answer to a client. A version is `None` if the history does not have it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    /// The value that a read found.
    Found { value: String, version: Option<u64> },
    /// There is no such key.
    Absent,
    /// The value is written.
    Written { version: Option<u64>, created: bool },
    /// The key was removed.
    Deleted,
    /// The condition does not hold: the key has this version, 0 if it is absent.
    Unmet { version: Option<u64> },
    /// The sum.
    Sum { value: i64, version: Option<u64> },
    /// The value is no number.
    NotAnInteger,
}

/// The outcome of an operation for its client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// With an answer.
    Done(Answer),
    /// It was refused, and certainly did not and will not take effect.
    NotApplied,
    /// The outcome is unknown.
    Unknown,
}

/// One operation.
#[derive(Clone, Debug)]
pub(crate) struct Record {
    /// Number of the client. A client does one thing at a time.
    pub(crate) client: usize,
    /// The asked node, for the reader of a report.
    pub(crate) node: usize,
    /// The key.
    pub(crate) key: String,
    /// The request.
    pub(crate) operation: Operation,
    /// The outcome.
    pub(crate) outcome: Outcome,
    /// Time at which the client sent the request.
    pub(crate) invoked: u64,
    /// Time at which the client had the outcome, or gave up.
    pub(crate) returned: u64,
}

/// The operations of all clients, in no order.
#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    /// The operations.
    pub(crate) records: Vec<Record>,
}

impl History {
    /// The operations by key.
    pub(crate) fn by_key(&self) -> BTreeMap<&str, Vec<&Record>> {
        let mut keys: BTreeMap<&str, Vec<&Record>> = BTreeMap::new();
        for record in &self.records {
            keys.entry(&record.key).or_default().push(record);
        }
        keys
    }
}

impl Answer {
    /// The version of the key when it was read, or after it was written. `None` if the version is unknown or
    /// there is none.
    pub(crate) fn version(&self) -> Option<u64> {
        match self {
            Answer::Found { version, .. } | Answer::Written { version, .. } | Answer::Sum { version, .. } => {
                *version
            }
            Answer::Unmet { version } => version.filter(|version| *version > 0),
            Answer::Absent | Answer::Deleted | Answer::NotAnInteger => None,
        }
    }

    /// Whether the operation changed the key.
    pub(crate) fn is_change(&self) -> bool {
        matches!(self, Answer::Written { .. } | Answer::Sum { .. } | Answer::Deleted)
    }
}

impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Condition::Always => Ok(()),
            Condition::Absent => f.write_str(" if absent"),
            Condition::Present => f.write_str(" if present"),
            Condition::Version(version) => write!(f, " if version {version}"),
        }
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Operation::Get => f.write_str("get"),
            Operation::Set(value, condition) => write!(f, "set {value}{condition}"),
            Operation::Delete(condition) => write!(f, "delete{condition}"),
            Operation::Incr(by) => write!(f, "incr {by}"),
        }
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let version = |version: &Option<u64>| version.map_or(String::new(), |v| format!(" (version {v})"));
        match self {
            Outcome::NotApplied => f.write_str("not applied"),
            Outcome::Unknown => f.write_str("unknown"),
            Outcome::Done(Answer::Found { value, version: v }) => write!(f, "{value}{}", version(v)),
            Outcome::Done(Answer::Absent) => f.write_str("absent"),
            Outcome::Done(Answer::Written { version: v, created: true }) => {
                write!(f, "created{}", version(v))
            }
            Outcome::Done(Answer::Written { version: v, created: false }) => {
                write!(f, "replaced{}", version(v))
            }
            Outcome::Done(Answer::Deleted) => f.write_str("deleted"),
            Outcome::Done(Answer::Unmet { version: v }) => write!(f, "condition unmet{}", version(v)),
            Outcome::Done(Answer::Sum { value, version: v }) => write!(f, "= {value}{}", version(v)),
            Outcome::Done(Answer::NotAnInteger) => f.write_str("not an integer"),
        }
    }
}

/// Times in milliseconds, as those of real histories are nanoseconds.
impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ms = |time: u64| format!("{}.{:06}", time / 1_000_000, time % 1_000_000);
        let Record { client, node, operation, outcome, invoked, returned, .. } = self;
        let until = ms(*returned);
        write!(f, "{:>14} - {until:<14} client {client:>2} node {node}  ", ms(*invoked))?;
        write!(f, "{operation} -> {outcome}")
    }
}
