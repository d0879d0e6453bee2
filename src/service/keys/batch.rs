//! Batches: several steps, done all or not at all.

use std::collections::{HashMap, HashSet};
use std::iter::repeat_n;

use bytes::Bytes;

use crate::model::limits::{MAX_TRANSACTION_BYTES, MAX_TRANSACTION_COMMANDS};
use crate::model::{
    Answer, Check, Command, Condition, Database, Expiry, Key, Mode, Outcome, Principal, Query, Timestamp,
    Transaction, Ttl,
};
use crate::raft::Reply;
use crate::service::error::{Error, NOT_AN_INTEGER, OVERFLOW};
use crate::service::request::{Countdown, Entry, Sum, Written, remaining};

/// One step of a batch. A step sees the effects of earlier ones; all checks come first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Writes a value.
    Set {
        /// The key.
        key: Key,
        /// Its new value.
        value: Bytes,
        /// Its new deadline.
        expiry: Expiry,
        /// The precondition.
        condition: Condition,
    },
    /// Reads a value.
    Get(Key),
    /// Removes a key. An absent key is no failure.
    Delete {
        /// The key.
        key: Key,
        /// The precondition.
        condition: Condition,
    },
    /// Adds to a number.
    Incr {
        /// The key. An absent one counts as 0.
        key: Key,
        /// The amount.
        by: i64,
        /// The time to live if this step creates the key. An existing key keeps its deadline.
        ttl: Option<Ttl>,
    },
    /// Changes a deadline. An absent key is no failure.
    Expire {
        /// The key.
        key: Key,
        /// Its new deadline.
        expiry: Expiry,
    },
    /// A condition for the whole batch, checked first.
    Check(Check),
}

impl Step {
    pub(crate) fn key(&self) -> &Key {
        let (Step::Set { key, .. }
        | Step::Get(key)
        | Step::Delete { key, .. }
        | Step::Incr { key, .. }
        | Step::Expire { key, .. }
        | Step::Check(Check { key, .. })) = self;
        key
    }

    /// The same step for the key of that name in a database.
    pub(crate) fn in_database(mut self, database: Database) -> Step {
        let (Step::Set { key, .. }
        | Step::Get(key)
        | Step::Delete { key, .. }
        | Step::Incr { key, .. }
        | Step::Expire { key, .. }
        | Step::Check(Check { key, .. })) = &mut self;
        *key = key.clone().in_database(database);
        self
    }
}

/// A step's result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum StepDone {
    /// A value was written.
    Set(Written),
    /// A value was looked for.
    Get(Option<Entry>),
    /// A key was removed, or was not there.
    Delete {
        /// Whether it was there.
        deleted: bool,
    },
    /// A number was added to.
    Incr(Sum),
    /// A deadline was changed, if the key was there.
    Expire(Option<Countdown>),
    /// A check held.
    Check,
}

/// Finds the result of each step in the reply.
pub(crate) struct Plan {
    /// The kind of each step, in order.
    kinds: Vec<Kind>,
    /// For each check after those of the steps, the get whose type it checks.
    guarded: Vec<usize>,
}

/// Guesses, by the number of the step, whether its key will be there. For additions with a time to live.
///
/// No command of the log gives a deadline only to a key that it creates. So the batch writes the commands for its
/// guess, on the condition that the guess is right. After a wrong guess the batch does nothing and is tried again.
pub(crate) type Guesses = HashMap<usize, bool>;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Set,
    Get,
    Delete,
    Incr,
    /// An addition that creates its key with a time to live, by setting it to this number.
    Create(i64),
    /// An addition to a present key, after a command that requires the key.
    AddToPresent,
    Expire,
    Check,
}

impl Kind {
    /// How many commands the step has.
    fn commands(self) -> usize {
        match self {
            Kind::Get | Kind::Check => 0,
            Kind::AddToPresent => 2,
            _ => 1,
        }
    }
}

/// A batch as the node takes it.
pub(crate) struct Planned {
    pub(crate) plan: Plan,
    pub(crate) transaction: Transaction,
    /// Each with the number of commands before it.
    pub(crate) reads: Vec<(usize, Query)>,
}

impl Planned {
    /// Checks the limits and sorts the steps.
    pub(crate) fn new(principal: &Principal, steps: Vec<Step>, guesses: &Guesses) -> Result<Planned, Error> {
        if steps.len() > MAX_TRANSACTION_COMMANDS {
            let text = format!("a batch must have at most {MAX_TRANSACTION_COMMANDS} steps");
            return Err(Error::InvalidArgument(text));
        }
        let (checks, commands) = (Vec::new(), Vec::with_capacity(steps.len()));
        let transaction = Transaction { mode: Mode::All, principal: *principal, checks, commands };
        let plan = Plan { kinds: Vec::with_capacity(steps.len()), guarded: Vec::new() };
        let mut planned = Planned { plan, transaction, reads: Vec::new() };
        for (at, step) in steps.into_iter().enumerate() {
            planned.add(step, guesses.get(&at).copied());
        }
        if planned.transaction.size() > MAX_TRANSACTION_BYTES {
            return Err(Error::BodyTooLarge { limit_bytes: MAX_TRANSACTION_BYTES as u64 });
        }
        Ok(planned)
    }

    /// `is_there` is the guess about the key of an addition with a time to live.
    fn add(&mut self, step: Step, is_there: Option<bool>) {
        let Transaction { commands, checks, .. } = &mut self.transaction;
        let kind = match step {
            Step::Get(key) => {
                self.reads.push((commands.len(), Query::Get(key)));
                Kind::Get
            }
            Step::Check(check) => {
                checks.push(check);
                Kind::Check
            }
            Step::Set { key, value, expiry, condition } => {
                commands.push(Command::Set { key, value, expiry, condition });
                Kind::Set
            }
            Step::Delete { key, condition } => {
                commands.push(Command::Delete { key, condition });
                Kind::Delete
            }
            Step::Incr { key, by, ttl: Some(ttl) } if is_there != Some(true) => {
                let (value, expiry) = (Bytes::from(by.to_string()), Expiry::After(ttl));
                commands.push(Command::Set { key, value, expiry, condition: Condition::Absent });
                Kind::Create(by)
            }
            Step::Incr { key, by, ttl } => {
                if ttl.is_some() {
                    let (key, condition) = (key.clone(), Condition::Present);
                    commands.push(Command::Expire { key, expiry: Expiry::Keep, condition });
                }
                commands.push(Command::Add { key, by });
                if ttl.is_some() { Kind::AddToPresent } else { Kind::Incr }
            }
            Step::Expire { key, expiry } => {
                commands.push(Command::Expire { key, expiry, condition: Condition::Always });
                Kind::Expire
            }
        };
        self.plan.kinds.push(kind);
    }

    /// Makes a batch that writes fail, before it has any effect, if a get would find a collection. No step creates a
    /// collection, so it suffices to check the keys that no earlier step replaces or removes.
    pub(crate) fn require_strings(&mut self) {
        if self.only_reads() || self.reads.is_empty() {
            return;
        }
        let Transaction { commands, checks, .. } = &mut self.transaction;
        let gets = self.plan.kinds.iter().enumerate().filter(|(_, kind)| **kind == Kind::Get);
        let (mut known, mut seen) = (HashSet::new(), 0);
        for ((at, _), (before, query)) in gets.zip(&self.reads) {
            let earlier = commands[std::mem::replace(&mut seen, *before)..*before].iter();
            known.extend(
                earlier.filter(|command| !matches!(command, Command::Expire { .. })).filter_map(Command::key),
            );
            if let Query::Get(key) = query
                && known.insert(key)
            {
                checks.push(Check::new(key.clone(), Condition::AbsentOrString));
                self.plan.guarded.push(at);
            }
        }
    }

    /// Whether all steps only read. Then the batch needs no log entry.
    pub(crate) fn only_reads(&self) -> bool {
        self.transaction.commands.is_empty() && self.transaction.checks.is_empty()
    }
}

impl Plan {
    /// The results in the order of the steps, or why nothing was done. `max_value_bytes` is the setting.
    pub(crate) fn results(&self, reply: Reply, max_value_bytes: u64) -> Result<Vec<StepDone>, Error> {
        if let Some(failed) = reply.failed_check {
            let checks = self.kinds.iter().filter(|kind| **kind == Kind::Check).count();
            if let Some(at) = failed.at.checked_sub(checks).and_then(|n| self.guarded.get(n)) {
                return Err(Error::Step { at: *at, error: Box::new(Error::WrongType) });
            }
            let error = Error::PreconditionFailed { version: failed.version };
            return Err(self.step(failed.at, |kind| usize::from(kind == Kind::Check), error));
        }
        for (n, outcome) in reply.outcomes.iter().enumerate() {
            if let Some(error) = failure(outcome, max_value_bytes) {
                return Err(match error {
                    // Room is judged for the batch as a whole.
                    Error::OutOfMemory(_) => error,
                    error => self.step(n, Kind::commands, error),
                });
            }
        }
        if reply.outcomes.is_empty()
            && let Some(n) = reply.answers.iter().position(|answer| matches!(answer, Answer::Collection(_)))
        {
            return Err(self.step(n, |kind| usize::from(kind == Kind::Get), Error::WrongType));
        }
        let (mut outcomes, mut answers) = (reply.outcomes.into_iter(), reply.answers.into_iter());
        let results = self.kinds.iter().map(|kind| match kind {
            Kind::Check => Some(StepDone::Check),
            Kind::Get => read(answers.next()?, reply.now),
            Kind::AddToPresent => done(*kind, outcomes.nth(1)?, reply.now),
            kind => done(*kind, outcomes.next()?, reply.now),
        });
        results.collect::<Option<_>>().ok_or_else(|| Error::unexpected("the results of a batch"))
    }

    /// Corrects the wrong guess that stopped the batch. Returns whether there was one.
    pub(crate) fn corrects(&self, reply: &Reply, guesses: &mut Guesses) -> bool {
        if guesses.is_empty() || reply.failed_check.is_some() {
            return false;
        }
        let unmet = reply.outcomes.iter().position(|outcome| matches!(outcome, Outcome::Unmet { .. }));
        let guess = unmet.and_then(|n| self.place(n, Kind::commands)).and_then(|at| guesses.get_mut(&at));
        guess.map(|is_there| *is_there = !*is_there).is_some()
    }

    /// The step that owns the `n`th item, if a step of each kind has `count` items.
    fn place(&self, n: usize, count: impl Fn(Kind) -> usize) -> Option<usize> {
        self.kinds.iter().enumerate().flat_map(|(at, kind)| repeat_n(at, count(*kind))).nth(n)
    }

    /// An error of the step that owns the `n`th item.
    fn step(&self, n: usize, count: impl Fn(Kind) -> usize, error: Error) -> Error {
        match self.place(n, count) {
            Some(at) => Error::Step { at, error: Box::new(error) },
            None => Error::unexpected("a step of a batch"),
        }
    }
}

/// The error in an outcome that stopped the batch. `Aborted` means that another outcome has it.
fn failure(outcome: &Outcome, max_value_bytes: u64) -> Option<Error> {
    Some(match outcome {
        Outcome::Unmet { version } => Error::PreconditionFailed { version: *version },
        Outcome::NotAnInteger => NOT_AN_INTEGER,
        Outcome::Overflow => OVERFLOW,
        Outcome::WrongType => Error::WrongType,
        Outcome::ValueTooLarge => Error::ValueTooLarge { limit_bytes: max_value_bytes },
        Outcome::OutOfMemory => Error::OutOfMemory(None),
        Outcome::Denied(denial) => (*denial).into(),
        _ => return None,
    })
}

fn read(answer: Answer, now: Timestamp) -> Option<StepDone> {
    match answer {
        Answer::Value(found) => Some(StepDone::Get(found.map(|found| Entry {
            value: found.value,
            version: found.version,
            ttl_ms: remaining(found.deadline, now),
        }))),
        // The feature level rose while the batch was under way. Its writes are done, so it must not fail.
        Answer::Collection(_) => Some(StepDone::Get(None)),
        _ => None,
    }
}

fn done(kind: Kind, outcome: Outcome, now: Timestamp) -> Option<StepDone> {
    Some(match (kind, outcome) {
        (Kind::Set, Outcome::Written { version, created, .. }) => StepDone::Set(Written { version, created }),
        (Kind::Delete, Outcome::Deleted) => StepDone::Delete { deleted: true },
        (Kind::Delete, Outcome::Absent) => StepDone::Delete { deleted: false },
        (Kind::Incr | Kind::AddToPresent, Outcome::Number { value, version }) => {
            StepDone::Incr(Sum { value, version })
        }
        (Kind::Create(value), Outcome::Written { version, .. }) => StepDone::Incr(Sum { value, version }),
        (Kind::Expire, Outcome::Absent) => StepDone::Expire(None),
        (Kind::Expire, Outcome::Written { version, deadline, .. }) => StepDone::Expire(Some(Countdown {
            ttl_ms: remaining(deadline, now),
            expires_at: deadline,
            version,
        })),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{FailedCheck, Version};

    fn key(name: &'static str) -> Key {
        Key::new(name).expect("a key")
    }

    fn plan() -> Plan {
        let steps = vec![
            Step::Get(key("a")),
            Step::Check(Check::new(key("b"), Condition::Present)),
            Step::Incr { key: key("c"), by: 1, ttl: None },
            Step::Check(Check::new(key("d"), Condition::Absent)),
            Step::Delete { key: key("e"), condition: Condition::Always },
        ];
        Planned::new(&Principal::Anonymous, steps, &Guesses::new()).expect("within the limits").plan
    }

    fn reply(outcomes: Vec<Outcome>, failed_check: Option<FailedCheck>) -> Reply {
        Reply { outcomes, answers: vec![Answer::Value(None)], failed_check, now: Timestamp(5) }
    }

    /// Goal: each result and each error stands at the number of its own step, whatever kinds are between.
    #[test]
    fn results_and_errors_find_their_steps() {
        let version = Version(7);
        let sum = Outcome::Number { value: 3, version };
        let done = plan().results(reply(vec![sum, Outcome::Absent], None), 8).expect("all done");
        let wanted = vec![
            StepDone::Get(None),
            StepDone::Check,
            StepDone::Incr(Sum { value: 3, version }),
            StepDone::Check,
            StepDone::Delete { deleted: false },
        ];
        assert_eq!(done, wanted);
        let aborted = vec![Outcome::Aborted, Outcome::Aborted];
        let failed = plan().results(reply(aborted, Some(FailedCheck { at: 1, version })), 8);
        let error = Box::new(Error::PreconditionFailed { version });
        assert_eq!(failed, Err(Error::Step { at: 3, error }));
        let failed = plan().results(reply(vec![Outcome::NotAnInteger, Outcome::Aborted], None), 8);
        assert_eq!(failed, Err(Error::Step { at: 2, error: Box::new(NOT_AN_INTEGER) }));
        let failed = plan().results(reply(vec![Outcome::OutOfMemory, Outcome::OutOfMemory], None), 8);
        assert_eq!(failed, Err(Error::OutOfMemory(None)));
    }

    /// Goal: an addition with a time to live finds its outcome after either guess, and a wrong guess is corrected once.
    #[test]
    fn guesses_are_corrected() {
        let ttl = Ttl::from_millis(5).ok();
        let incr = |by, ttl| Step::Incr { key: key("n"), by, ttl };
        let steps = [incr(1, None), Step::Get(key("n")), incr(7, ttl), incr(2, ttl)];
        let mut guesses = Guesses::from([(2, false), (3, true)]);
        let plan = |guesses: &Guesses| {
            Planned::new(&Principal::Anonymous, steps.to_vec(), guesses).expect("within the limits").plan
        };
        let version = Version(7);
        let (number, unmet) = (|value| Outcome::Number { value, version }, Outcome::Unmet { version });
        let written = Outcome::Written { version, created: true, deadline: None };
        let all = vec![number(1), written, written, number(9)];
        assert!(!plan(&guesses).corrects(&reply(all.clone(), None), &mut guesses), "all was right");
        let done = plan(&guesses).results(reply(all, None), 8).expect("all done");
        let sum = |value| StepDone::Incr(Sum { value, version });
        assert_eq!(done, [sum(1), StepDone::Get(None), sum(7), sum(9)]);
        let aborted = Outcome::Aborted;
        let wrong = reply(vec![aborted, unmet, aborted, aborted], None);
        assert!(plan(&guesses).corrects(&wrong, &mut guesses));
        assert_eq!(guesses, Guesses::from([(2, true), (3, true)]));
        let wrong = reply(vec![aborted, aborted, aborted, unmet, aborted], None);
        assert!(plan(&guesses).corrects(&wrong, &mut guesses));
        assert_eq!(guesses, Guesses::from([(2, true), (3, false)]));
    }

    /// Goal: a batch over a limit is refused before it is proposed.
    #[test]
    fn limits_are_checked() {
        let gets = |count| (0..count).map(|_| Step::Get(key("k"))).collect::<Vec<_>>();
        assert!(Planned::new(&Principal::Anonymous, gets(MAX_TRANSACTION_COMMANDS), &Guesses::new()).is_ok());
        let refused =
            Planned::new(&Principal::Anonymous, gets(MAX_TRANSACTION_COMMANDS + 1), &Guesses::new());
        assert!(matches!(refused, Err(Error::InvalidArgument(_))));
        let set = |bytes| Step::Set {
            key: key("k"),
            value: Bytes::from(vec![0; bytes]),
            expiry: Expiry::Never,
            condition: Condition::Always,
        };
        assert!(
            Planned::new(&Principal::Anonymous, vec![set(MAX_TRANSACTION_BYTES - 1)], &Guesses::new())
                .is_ok()
        );
        let refused = Planned::new(&Principal::Anonymous, vec![set(MAX_TRANSACTION_BYTES)], &Guesses::new());
        assert!(matches!(refused, Err(Error::BodyTooLarge { .. })));
    }
}
