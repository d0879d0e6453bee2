//! Transactions: judged as a whole, then carried out command by command.
//!
//! ```text
//! each:        for each command: decide -> room? -> carry out
//! multi, all:  checks -> dry run of all commands -> room for the final state? -> carry out all
//! ```
//!
//! A `multi` or `all` changes nothing before its verdict, so the store never rolls back. Reads between its commands see
//! exactly the commands before them.

use super::effects::Effects;
use super::feature::Feature;
use super::keyspace::{HashedString, InPlace, Payload};
use super::level::cost;
use super::limits::{Limits, Need};
use super::pops::deleted_key;
use super::state::Store;
use super::transaction::is_use;
use super::verdict::Verdict;
use super::write::Target;
use crate::engine::store::keyspace::{Totals, WINDOW, cost_of};
use crate::engine::store::transaction::{Current, Decision, decide};
use crate::model::{
    Command, Database, Denial, Key, Outcome, Query, Reason, Settings, ShardId, Timestamp, Transaction,
    Version,
};

impl Store {
    /// Applies a transaction. Outcomes go to `effects` in the order of commands, and answers in the order of `reads`. A
    /// read `(n, query)` sees the effects of the first `n` commands. `reads` are sorted by `n`. Mode `each` ignores
    /// checks. A shard rejects a transaction as a whole if it does not serve one of its keys.
    pub fn transact(&mut self, transaction: &Transaction, reads: &[(usize, Query)], effects: &mut Effects) {
        if !self.serves_transaction(transaction) {
            // One outcome at least, so that a transaction of checks alone learns it too.
            (0..transaction.commands.len().max(1))
                .for_each(|_| effects.push_outcome(Outcome::Denied(Denial::Misrouted)));
            effects.failed_check = None;
            return;
        }
        let before = self.databases.totals();
        let principal = &transaction.principal;
        effects.author = *principal;
        let is_free = self.accounts.allow_all(transaction, self.now);
        let denied = if is_free { None } else { self.denied(transaction, effects) };
        let verdict = denied.unwrap_or_else(|| self.judge(transaction, effects));
        let mut reads = reads.iter().peekable();
        for (n, command) in transaction.commands.iter().enumerate() {
            while let Some((_, query)) = reads.next_if(|(before, _)| *before <= n) {
                effects.answers.push(self.read_for(principal, self.now, query));
            }
            if n % WINDOW == 0 && transaction.commands.len() > 1 {
                self.warm_commands(&transaction.commands[n..]);
            }
            let is_judged = is_free || !matches!(verdict, Verdict::Single);
            let denial = if is_judged { None } else { self.accounts.denial(principal, command, self.now) };
            let outcome = match (&verdict, denial) {
                (_, Some(denial)) => Outcome::Denied(denial),
                (Verdict::Single, None) => {
                    let before = self.databases.totals();
                    let outcome = self.carry_out(command, Some(transaction), effects);
                    self.assert_within_limits(before);
                    if self.level.has(Feature::SingleKeyGuards) {
                        self.guard.disarm(&mut self.databases);
                    }
                    outcome
                }
                (Verdict::Publish, None) => self.carry_out(command, None, effects),
                (Verdict::Refuse(_, Some((at, outcome))), None) if *at == n => *outcome,
                (Verdict::Refuse(outcome, _), None) => *outcome,
            };
            if let Some(key) = deleted_key(command, outcome) {
                self.forget_pops(key);
            }
            if self.registry.notifications().is_enabled() {
                self.notify(command, outcome, effects);
            }
            effects.push_outcome(outcome);
        }
        effects.answers.extend(reads.map(|(_, query)| self.read_for(principal, self.now, query)));
        self.guard.disarm(&mut self.databases);
        if !matches!(verdict, Verdict::Single) {
            self.assert_within_limits(before);
        }
    }

    /// Sends the notifications of a command of a transaction. A round carries those of its commands.
    fn notify(&self, command: &Command, outcome: Outcome, effects: &mut Effects) {
        let has_changed =
            matches!(outcome, Outcome::Written { .. } | Outcome::Number { .. } | Outcome::Deleted);
        let Some(key) = command.key().filter(|_| has_changed) else { return };
        for event in command.notifications(self.now) {
            effects.notify(self.registry.notifications(), *event, (key.database(), key.as_bytes()));
        }
    }

    /// Looks ahead at the next transactions, if they are single commands; longer ones do so themselves. Returns after
    /// how many transactions to call again, at least 1. Changes nothing.
    pub(crate) fn warm(&self, upcoming: &[Transaction]) -> usize {
        if upcoming.len() == 1 {
            return 1;
        }
        let singles =
            upcoming.iter().take(WINDOW).map_while(|transaction| match transaction.commands.as_slice() {
                [command] => command.key(),
                _ => None,
            });
        self.warm_keys(singles).max(1)
    }

    /// Looks ahead at the commands that come next in a transaction.
    pub(super) fn warm_commands(&self, upcoming: &[Command]) {
        self.warm_keys(upcoming.iter().take(WINDOW).filter_map(Command::key));
    }

    /// Guesses that all keys are in the database of the first one. Returns their number.
    pub(super) fn warm_keys<'a>(&self, keys: impl Iterator<Item = &'a Key>) -> usize {
        let mut keys = keys.peekable();
        let keyspace = keys.peek().and_then(|key| self.databases.get(key.database()));
        keyspace.map_or(0, |keyspace| keyspace.warm_for_write(keys.map(Key::as_bytes)))
    }

    /// Accounted bytes and keys never pass the effective limits where a transaction ends.
    fn assert_within_limits(&self, before: Totals) {
        let (totals, targets) = (self.databases.totals(), Limits::targets(&self.settings));
        assert!(totals.bytes <= targets.max_bytes.max(before.bytes), "room was judged before the write");
        assert!(totals.keys <= targets.max_keys.max(before.keys), "room was judged before the write");
        for keyspace in self.databases.iter() {
            assert!(keyspace.totals.keys as usize == keyspace.index.len(), "every entry is in the index");
            assert!(
                keyspace.totals.bytes >= keyspace.volatile_totals.bytes,
                "entries with a deadline are a part of all"
            );
        }
    }

    /// Carries out one command. With its transaction in `judged`, makes room for it or refuses it.
    pub(super) fn carry_out(
        &mut self,
        command: &Command,
        judged: Option<&Transaction>,
        effects: &mut Effects,
    ) -> Outcome {
        match command {
            Command::Clear => Outcome::Cleared { keys: self.clear(Database::DEFAULT, effects) },
            Command::Configure(change) => {
                self.settings = change.applied_to(self.settings);
                change.eviction.into_iter().for_each(|_| self.refine_policy(None));
                Outcome::Configured
            }
            Command::Initialize { hash_seed, settings } => self.initialize(*hash_seed, *settings),
            Command::Raise(level) => {
                self.level = self.level.max(*level);
                Outcome::Configured
            }
            Command::Account(_) if self.shard().is_some_and(|shard| shard.id != ShardId::FIRST) => {
                Outcome::Denied(Denial::Misrouted)
            }
            Command::Account(change) => Outcome::Accounted(self.accounts.change(change, self.now)),
            Command::Shard(change) => self.change_shard(&change.0, effects),
            Command::Set { key, .. }
            | Command::Delete { key, .. }
            | Command::Expire { key, .. }
            | Command::Add { key, .. } => self.carry_out_on(key, command, judged, effects),
        }
    }

    fn carry_out_on(
        &mut self,
        key: &Key,
        command: &Command,
        judged: Option<&Transaction>,
        effects: &mut Effects,
    ) -> Outcome {
        let target = self.open(key, effects);
        let record = target.found.map(|place| self.databases.at(place));
        let decision = decide(command, record.map(Current::from), self.now, self.settings.max_value_bytes);
        match decision.expect("the command is about a key") {
            Decision::Leave(outcome) => {
                if let Some(place) = target
                    .found
                    .filter(|_| self.level.has(Feature::UseWithoutChange) && is_use(command, outcome))
                {
                    self.refresh(place, effects);
                }
                outcome
            }
            Decision::Write(value, deadline) => {
                let old_cost = record.map(|record| cost_of(&record));
                let new_cost = cost(key.as_bytes().len(), value.as_bytes().len());
                if let Some(transaction) = judged
                    && !self.has_room((old_cost, new_cost), key, transaction, effects)
                {
                    return Outcome::OutOfMemory;
                }
                let version = self.write(target, value.as_bytes().into(), deadline, effects);
                value.outcome(version, target.found.is_none(), deadline)
            }
            Decision::Restamp(deadline) => {
                let version = self.restamp(target, deadline, InPlace::Keep, effects);
                effects.mark_ttl_only();
                Outcome::Written { version, created: false, deadline }
            }
            Decision::Vanish(deadline) => self.vanish(target, deadline, effects),
            Decision::Delete => {
                self.delete(target, effects);
                Outcome::Deleted
            }
        }
    }

    /// Carries out a SET of a round, whose value is `string`.
    #[cold]
    pub(super) fn set_hashed(&mut self, command: &Command, string: HashedString, effects: &mut Effects) {
        let Some(key) = command.key() else { return };
        let target = self.open(key, effects);
        let current = target.found.map(|place| Current::from(self.databases.at(place)));
        match decide(command, current, self.now, self.settings.max_value_bytes) {
            Some(Decision::Write(_, deadline)) => {
                _ = self.write(target, Payload::Hashed(Box::new(string)), deadline, effects)
            }
            _ => _ = self.carry_out(command, None, effects),
        }
    }

    fn has_room(
        &mut self,
        (old_cost, new_cost): (Option<u64>, u64),
        key: &Key,
        transaction: &Transaction,
        effects: &mut Effects,
    ) -> bool {
        let mut totals = self.databases.totals();
        old_cost.into_iter().for_each(|cost| totals.subtract(cost));
        totals.add(new_cost);
        let need = Need::over(totals, self.limits(&self.settings));
        // Below level 4 a pipeline protects all its keys, and so can run out of victims.
        let others = if self.level.has(Feature::SingleKeyGuards) { &[] } else { &transaction.commands[..] };
        let protected = others.iter().filter_map(Command::key).chain([key]);
        !need.is_some() || self.make_room(need, protected, self.settings.eviction, effects)
    }

    /// A write whose deadline is past. It takes a revision like every write, and leaves no entry.
    fn vanish(&mut self, target: Target<'_>, deadline: Timestamp, effects: &mut Effects) -> Outcome {
        self.revision += 1;
        match target.found {
            Some(place) => self.remove(place, Reason::Expired, effects),
            None => self.vanished(target.key, self.revision, effects),
        }
        let version = Version(self.revision);
        Outcome::Written { version, created: target.found.is_none(), deadline: Some(deadline) }
    }

    /// Only the first `Initialize` in a log counts. It sets the seed only while there are no keys, as in every real
    /// log: a later change would hash all keys again in one step.
    fn initialize(&mut self, hash_seed: u128, settings: Settings) -> Outcome {
        if !self.initialized {
            self.initialized = true;
            self.settings = settings;
            if self.is_empty() {
                self.reseed(hash_seed);
            }
        }
        Outcome::Configured
    }
}
