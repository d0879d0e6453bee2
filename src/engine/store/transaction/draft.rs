//! The dry run of a transaction: computes the store's state after it, without changing anything.
//!
//! It follows only sizes, versions, and values that later commands depend on. Afterwards the same code as for single
//! commands carries them out.

use super::decide::{Current, Decimal, Decision, Value, decide};
use super::key_set::KeySet;
use crate::engine::store::keyspace::{Databases, Place, Totals};
use crate::engine::store::level::cost;
use crate::model::{Command, Database, Mode, Outcome, Settings, Timestamp, Transaction, Version};

/// Scratch memory of dry runs.
#[derive(Default)]
pub(crate) struct Stage {
    pub(crate) keys: KeySet,
    pub(crate) entries: Vec<Staged>,
}

/// A key as the dry run sees it.
pub(crate) struct Staged {
    /// The key's version in the store, which a refused transaction keeps.
    pub(crate) base: Version,
    pub(crate) present: Option<Present>,
    /// The number of the transaction's clears that `present` reflects.
    pub(crate) clears: usize,
}

pub(crate) struct Present {
    pub(crate) origin: Origin,
    pub(crate) version: u64,
    pub(crate) deadline: Option<Timestamp>,
    pub(crate) cost: u64,
}

/// Where the value is found.
pub(crate) enum Origin {
    Stored(Place),
    Command(usize),
    Number(Decimal),
}

/// The state of the dry run without the entries.
pub(crate) struct Draft<'a> {
    pub(crate) transaction: &'a Transaction,
    pub(crate) now: Timestamp,
    pub(crate) revision: u64,
    /// The totals of database 0, which a clear empties, and of all others.
    pub(crate) totals: [Totals; 2],
    pub(crate) settings: Settings,
    pub(crate) initialized: bool,
    /// The number of clears so far. Each key catches up at its next command.
    pub(crate) clears: usize,
}

impl Present {
    fn current<'a>(&'a self, records: &'a Databases, transaction: &'a Transaction) -> Current<'a> {
        let value = match &self.origin {
            Origin::Stored(place) => Current::from(records.at(*place)).value,
            Origin::Number(decimal) => Some(decimal.as_bytes()),
            Origin::Command(n) => match &transaction.commands[*n] {
                Command::Set { value, .. } => Some(&value[..]),
                _ => unreachable!("values come from the commands that set them"),
            },
        };
        Current { version: self.version, value, deadline: self.deadline }
    }
}

impl Draft<'_> {
    /// Runs all commands. In mode `all`, stops at the first failure and returns it.
    pub(crate) fn run(&mut self, stage: &mut Stage, records: &Databases) -> Option<(usize, Outcome)> {
        for (n, command) in self.transaction.commands.iter().enumerate() {
            let failure = self.step(n, command, stage, records);
            if let (Mode::All, Some(outcome)) = (self.transaction.mode, failure) {
                return Some((n, outcome));
            }
        }
        None
    }

    /// Runs one command. Returns its outcome if it fails.
    fn step(
        &mut self,
        n: usize,
        command: &Command,
        stage: &mut Stage,
        records: &Databases,
    ) -> Option<Outcome> {
        match command {
            Command::Clear => {
                self.revision += 1;
                self.totals[0] = Totals::default();
                self.clears += 1;
            }
            Command::Configure(change) => self.settings = change.applied_to(self.settings),
            Command::Initialize { settings, .. } if !self.initialized => {
                self.initialized = true;
                self.settings = *settings;
            }
            _ => return self.step_on_key(n, command, stage, records),
        }
        None
    }

    fn step_on_key(
        &mut self,
        n: usize,
        command: &Command,
        stage: &mut Stage,
        records: &Databases,
    ) -> Option<Outcome> {
        let (database, key) = command.key().map(|key| (key.database(), key.as_bytes()))?;
        let totals = &mut self.totals[usize::from(database != Database::DEFAULT)];
        let number = stage.keys.find(database, key).expect("all keys were collected");
        let staged = &mut stage.entries[number];
        if database == Database::DEFAULT && std::mem::replace(&mut staged.clears, self.clears) < self.clears {
            staged.present = None;
        }
        let current = staged.present.as_ref().map(|present| present.current(records, self.transaction));
        let decision = decide(command, current, self.now, self.settings.max_value_bytes)?;
        if let Decision::Leave(outcome) = decision {
            return failure(outcome, staged.base);
        }
        let old = staged.present.take();
        old.iter().for_each(|old| totals.subtract(old.cost));
        self.revision += 1;
        let version = self.revision;
        staged.present = match decision {
            Decision::Leave(_) | Decision::Vanish(_) | Decision::Delete => None,
            Decision::Restamp(deadline) => old.map(|old| Present { version, deadline, ..old }),
            Decision::Write(value, deadline) => {
                let cost = cost(key.len(), value.as_bytes().len());
                let origin = match value {
                    Value::Bytes(_) => Origin::Command(n),
                    Value::Number(_, decimal) => Origin::Number(decimal),
                };
                Some(Present { origin, version, deadline, cost })
            }
        };
        staged.present.iter().for_each(|present| totals.add(present.cost));
        None
    }
}

/// The outcome, if it is a failure. Hides a version given within the transaction: it will never exist.
fn failure(outcome: Outcome, base: Version) -> Option<Outcome> {
    match outcome {
        Outcome::Unmet { .. } => Some(Outcome::Unmet { version: base }),
        outcome => (!outcome.is_success()).then_some(outcome),
    }
}
