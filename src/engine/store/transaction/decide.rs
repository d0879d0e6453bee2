//! The effect of a command on a key, as a pure function. Only this file interprets commands.
//!
//! The dry run and the execution of a transaction both use this, so they cannot differ.

use crate::engine::store::keyspace::Record;
use crate::model::limits::MAX_DEADLINE_MS;
use crate::model::{Command, Condition, Expiry, Kind, Outcome, Timestamp, Version};

/// An entry as a command sees it. One past its deadline is not seen at all.
#[derive(Clone, Copy)]
pub(crate) struct Current<'a> {
    pub(crate) version: u64,
    /// `None` for a collection.
    pub(crate) value: Option<&'a [u8]>,
    pub(crate) deadline: Option<Timestamp>,
}

impl<'a> From<Record<'a>> for Current<'a> {
    fn from(record: Record<'a>) -> Current<'a> {
        let value = (record.kind() == Kind::String).then(|| record.value());
        Current { version: record.version(), value, deadline: record.deadline() }
    }
}

/// A decimal integer as it is stored.
#[derive(Clone, Copy)]
pub(crate) struct Decimal {
    digits: [u8; 20],
    start: u8,
}

impl Decimal {
    /// The number in the format of level 1: no leading zeros, `-` for negatives.
    pub(super) fn new(number: i64) -> Decimal {
        let (mut digits, mut start, mut rest) = ([0; 20], 20, number.unsigned_abs());
        loop {
            start -= 1;
            digits[start] = b'0' + (rest % 10) as u8;
            rest /= 10;
            if rest == 0 {
                break;
            }
        }
        if number < 0 {
            start -= 1;
            digits[start] = b'-';
        }
        Decimal { digits, start: start as u8 }
    }

    pub(super) fn as_bytes(&self) -> &[u8] {
        &self.digits[usize::from(self.start)..]
    }
}

/// A value to be written.
pub(crate) enum Value<'a> {
    Bytes(&'a [u8]),
    Number(i64, Decimal),
}

impl Value<'_> {
    pub(crate) fn as_bytes(&self) -> &[u8] {
        match self {
            Value::Bytes(bytes) => bytes,
            Value::Number(_, decimal) => decimal.as_bytes(),
        }
    }

    /// The outcome of writing it.
    pub(crate) fn outcome(&self, version: Version, created: bool, deadline: Option<Timestamp>) -> Outcome {
        match self {
            Value::Bytes(_) => Outcome::Written { version, created, deadline },
            Value::Number(number, _) => Outcome::Number { value: *number, version },
        }
    }
}

/// The action on the command's key.
pub(crate) enum Decision<'a> {
    /// Nothing.
    Leave(Outcome),
    /// Write a value.
    Write(Value<'a>, Option<Timestamp>),
    /// Set another deadline.
    Restamp(Option<Timestamp>),
    /// Write with a deadline that is past already: the key is gone at once.
    Vanish(Timestamp),
    /// Remove the key.
    Delete,
}

/// The action of `command` on its key. `None` for commands without a key.
pub(crate) fn decide<'a>(
    command: &'a Command,
    current: Option<Current<'_>>,
    now: Timestamp,
    max_value_bytes: u64,
) -> Option<Decision<'a>> {
    let unmet = Decision::Leave(Outcome::Unmet { version: Version(current.map_or(0, |c| c.version)) });
    let decision = match command {
        Command::Set { value, .. } if value.len() as u64 > max_value_bytes => {
            Decision::Leave(Outcome::ValueTooLarge)
        }
        Command::Set { value, expiry, condition, .. } => match holds(*condition, current) {
            false => unmet,
            true => with_deadline(*expiry, current, now, |deadline| {
                Decision::Write(Value::Bytes(value), deadline)
            }),
        },
        Command::Delete { condition, .. } => match (holds(*condition, current), current) {
            (false, _) => unmet,
            (true, None) => Decision::Leave(Outcome::Absent),
            (true, Some(_)) => Decision::Delete,
        },
        Command::Expire { expiry, condition, .. } => match (holds(*condition, current), current) {
            (false, _) => unmet,
            (true, None) => Decision::Leave(Outcome::Absent),
            (true, Some(_)) => with_deadline(*expiry, current, now, Decision::Restamp),
        },
        Command::Add { by, .. } => add(*by, current),
        Command::Clear
        | Command::Configure(_)
        | Command::Initialize { .. }
        | Command::Raise(_)
        | Command::Account(_)
        | Command::Shard(_) => return None,
    };
    Some(decision)
}

/// Whether `condition` holds of a key.
pub(crate) fn holds(condition: Condition, current: Option<Current<'_>>) -> bool {
    match condition {
        Condition::Always => true,
        Condition::Absent => current.is_none(),
        Condition::Present => current.is_some(),
        Condition::Version(version) => version.0 == current.map_or(0, |current| current.version),
        Condition::Persistent => current.is_some_and(|current| current.deadline.is_none()),
        Condition::Volatile => current.is_some_and(|current| current.deadline.is_some()),
        Condition::String => current.is_some_and(|current| current.value.is_some()),
        Condition::AbsentOrString => current.is_none_or(|current| current.value.is_some()),
    }
}

fn with_deadline<'a>(
    expiry: Expiry,
    current: Option<Current<'_>>,
    now: Timestamp,
    then: impl FnOnce(Option<Timestamp>) -> Decision<'a>,
) -> Decision<'a> {
    let deadline = match expiry {
        Expiry::Never => None,
        Expiry::Keep => current.and_then(|current| current.deadline),
        Expiry::After(ttl) => Some(now.after(ttl)),
        Expiry::At(deadline) => Some(Timestamp(deadline.0.min(MAX_DEADLINE_MS))),
    };
    match deadline {
        Some(deadline) if deadline <= now => Decision::Vanish(deadline),
        deadline => then(deadline),
    }
}

fn add<'a>(by: i64, current: Option<Current<'_>>) -> Decision<'a> {
    let Some(value) = current.map_or(Some(&b"0"[..]), |current| current.value) else {
        return Decision::Leave(Outcome::WrongType);
    };
    let Some(number) = parse(value) else {
        return Decision::Leave(Outcome::NotAnInteger);
    };
    match number.checked_add(by) {
        None => Decision::Leave(Outcome::Overflow),
        Some(sum) => Decision::Write(
            Value::Number(sum, Decimal::new(sum)),
            current.and_then(|current| current.deadline),
        ),
    }
}

/// Parses a number, if it has the format of [`Decimal`].
fn parse(value: &[u8]) -> Option<i64> {
    let number = std::str::from_utf8(value).ok()?.parse().ok()?;
    (Decimal::new(number).as_bytes() == value).then_some(number)
}

/// Whether a command that has changed nothing counts as a use of its key. SET NX finds a key as GET does, in deduplication.
pub(crate) fn is_use(command: &Command, outcome: Outcome) -> bool {
    matches!((command, outcome), (Command::Set { .. }, Outcome::Unmet { .. }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decimals_are_spelled_in_one_way_only() {
        for number in [0, 1, -1, 10, i64::MAX, i64::MIN, 1_000_000_007] {
            assert_eq!(Decimal::new(number).as_bytes(), number.to_string().as_bytes());
            assert_eq!(parse(number.to_string().as_bytes()), Some(number));
        }
        for text in ["", "-", "+1", "01", "-0", " 1", "1 ", "1.0", "9223372036854775808"] {
            assert_eq!(parse(text.as_bytes()), None, "{text:?}");
        }
    }
}
