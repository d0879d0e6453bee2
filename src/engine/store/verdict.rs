//! The verdict on a transaction, before it changes anything.

use super::effects::Effects;
use super::feature::Feature;
use super::limits::Need;
use super::state::Store;
use crate::engine::store::keyspace::{Totals, WINDOW, cost_of};
use crate::engine::store::transaction::{Current, Draft, Origin, Present, Stage, Staged, holds};
use crate::model::{Check, Command, Database, FailedCheck, Mode, Outcome, Transaction, Version};

/// The verdict on a transaction.
pub(super) enum Verdict {
    /// Carry out every command, judging the room for each by itself.
    Single,
    /// Carry out every command; the room is made.
    Publish,
    /// Carry out nothing; every command has this outcome, except perhaps one.
    Refuse(Outcome, Option<(usize, Outcome)>),
}

impl Store {
    /// The refusal of `transaction`, if its principal may not do a part of it. In mode `each` the store judges each
    /// command when its turn comes.
    pub(super) fn denied(&self, transaction: &Transaction, effects: &mut Effects) -> Option<Verdict> {
        if !transaction.mode.is_unit() {
            return None;
        }
        effects.failed_check = None;
        let Transaction { principal, checks, commands, .. } = transaction;
        if let Some(denial) = self.accounts.denied_check(principal, checks, self.now) {
            return Some(Verdict::Refuse(Outcome::Denied(denial), None));
        }
        let mut denials = commands.iter().map(|command| self.accounts.denial(principal, command, self.now));
        let (at, denial) = denials.by_ref().enumerate().find_map(|(at, denial)| Some((at, denial?)))?;
        Some(Verdict::Refuse(Outcome::Aborted, Some((at, Outcome::Denied(denial)))))
    }

    /// Judges `transaction`, and makes the room that it needs.
    pub(super) fn judge(&mut self, transaction: &Transaction, effects: &mut Effects) -> Verdict {
        effects.failed_check = None;
        if !transaction.mode.is_unit() {
            return Verdict::Single;
        }
        effects.failed_check = self.failed_check(&transaction.checks);
        if effects.failed_check.is_some() {
            return Verdict::Refuse(Outcome::Aborted, None);
        }
        if transaction.commands.len() <= 1 {
            return Verdict::Single;
        }
        // The proposer may have known a higher limit, and the commands may be the parts of an MSET.
        let is_too_large = |command: &Command| command.exceeds(self.settings.max_value_bytes);
        let rejects_all = transaction.mode == Mode::Multi && self.level.has(Feature::MultiSizeCheck);
        if rejects_all && transaction.commands.iter().any(is_too_large) {
            return Verdict::Refuse(Outcome::ValueTooLarge, None);
        }
        self.dry_run(transaction, effects)
    }

    fn failed_check(&self, checks: &[Check]) -> Option<FailedCheck> {
        let mut unmet = checks.iter().map(|check| self.unmet(check)).enumerate();
        unmet.find_map(|(at, version)| Some(FailedCheck { at, version: version? }))
    }

    /// The version of the check's key, if the check does not hold.
    fn unmet(&self, check: &Check) -> Option<Version> {
        let record = self.databases.record(&check.key);
        let current = record.filter(|record| !record.is_expired(self.now)).map(Current::from);
        let version = Version(current.as_ref().map_or(0, |current| current.version));
        let string = current.as_ref().and_then(|current| current.value);
        let has_value = check.value.as_deref().is_none_or(|value| string == Some(value));
        (!(has_value && holds(check.condition, current))).then_some(version)
    }

    /// Judges a transaction of mode `multi` or `all` whose checks hold, and makes the room that it needs.
    fn dry_run(&mut self, transaction: &Transaction, effects: &mut Effects) -> Verdict {
        let mut stage = std::mem::take(&mut self.stage);
        self.load_stage(&mut stage, transaction, effects);
        let others: Totals = self.databases.iter().skip(1).map(|keyspace| keyspace.totals).sum();
        let mut draft = Draft {
            transaction,
            now: self.now,
            revision: self.revision,
            totals: [self.databases[Database::DEFAULT].totals, others],
            settings: self.settings,
            initialized: self.initialized,
            clears: 0,
        };
        let failure = draft.run(&mut stage, &self.databases);
        stage.keys.clear();
        self.stage = stage;
        match failure {
            Some((at, outcome)) => Verdict::Refuse(Outcome::Aborted, Some((at, outcome))),
            None => self.judge_room(&draft, effects),
        }
    }

    fn judge_room(&mut self, draft: &Draft<'_>, effects: &mut Effects) -> Verdict {
        let need = Need::over(draft.totals.into_iter().sum(), self.limits(&draft.settings));
        if !need.is_some() {
            return Verdict::Publish;
        }
        // A clear removes the entries that would be counted as victims.
        let keys = draft.transaction.commands.iter().filter_map(Command::key);
        let has_room = draft.clears == 0 && self.make_room(need, keys, draft.settings.eviction, effects);
        if has_room { Verdict::Publish } else { Verdict::Refuse(Outcome::OutOfMemory, None) }
    }

    /// Looks up the keys of the transaction; removes those that have expired.
    fn load_stage(&mut self, stage: &mut Stage, transaction: &Transaction, effects: &mut Effects) {
        let hasher = self.databases[Database::DEFAULT].index.hasher();
        stage.keys.collect(transaction.commands.iter().filter_map(Command::key), hasher);
        stage.entries.clear();
        for (n, key) in stage.keys.keys().iter().enumerate() {
            if n % WINDOW == 0 {
                self.warm_commands(&transaction.commands[n..]);
            }
            let present = self.open(key, effects).found.map(|place| {
                let record = self.databases.at(place);
                Present {
                    origin: Origin::Stored(place),
                    version: record.version(),
                    deadline: record.deadline(),
                    cost: cost_of(&record),
                }
            });
            let base = Version(present.as_ref().map_or(0, |present| present.version));
            stage.entries.push(Staged { base, present, clears: 0 });
        }
    }
}
