//! Writes to a view. Each is checked first, then applied to the open keys and kept as a mutation.

use bytes::Bytes;

use super::entry::{Entry, Fault, Stored, Value};
use super::state::{Opened, View, Written, opened};
use crate::engine::store::pops::deleted_key;
use crate::engine::store::transaction::{Current, Decision, decide, is_use};
use crate::model::{
    Access, Class, Command, Condition, Database, Edit, Expiry, Key, Kind, Mutation, Outcome, Signal,
    Timestamp, Version,
};

impl View<'_> {
    /// Runs a command on keys as the store would. The outcome has no versions.
    pub(crate) fn execute(&mut self, command: Command) -> Result<Outcome, Fault> {
        let Some(key) = command.key() else {
            let keys = self.space.totals[0].keys - u64::from(self.space.hidden_keys[0]);
            return match command {
                Command::Clear => self.clear(Database::DEFAULT).map(|()| Outcome::Cleared { keys }),
                _ => Ok(Outcome::Aborted),
            };
        };
        match command {
            Command::Expire { .. } => self.open_as_is(Access::Write, key)?,
            _ => self.open(Access::Write, key)?,
        }
        let entry = opened(&mut self.keys, key).entry(self.now);
        let created = entry.is_none();
        let version = Version::ABSENT;
        let decision = decision(&command, entry, self.now, self.max_value_bytes);
        let has_effect = !matches!(decision, Decision::Leave(_));
        let outcome = match decision {
            Decision::Leave(Outcome::Unmet { .. }) => Outcome::Unmet { version },
            Decision::Leave(outcome) => outcome,
            Decision::Write(value, deadline) => value.outcome(version, created, deadline),
            Decision::Restamp(deadline) => Outcome::Written { version, created, deadline },
            Decision::Vanish(deadline) => Outcome::Written { version, created, deadline: Some(deadline) },
            Decision::Delete => Outcome::Deleted,
        };
        if is_use(&command, outcome) {
            self.touch(key);
        }
        if let Some(key) = deleted_key(&command, outcome) {
            self.forget_pops(key);
        }
        if has_effect {
            self.mutate(Mutation::Command(command));
        }
        Ok(outcome)
    }

    /// Replaces a key of any type by a string.
    pub(crate) fn put(&mut self, key: &Key, value: Bytes, expiry: Expiry) -> Result<(), Fault> {
        match self.execute(Command::Set { key: key.clone(), value, expiry, condition: Condition::Always })? {
            Outcome::ValueTooLarge => Err(Fault::ValueTooLarge),
            _ => Ok(()),
        }
    }

    /// Returns whether the key was present.
    pub(crate) fn delete(&mut self, key: &Key) -> Result<bool, Fault> {
        Ok(self.execute(Command::Delete { key: key.clone(), condition: Condition::Always })?
            == Outcome::Deleted)
    }

    /// The stored key, if it is `normal`, the policy may evict it, and the view has not written it. This is no use of it.
    pub(crate) fn evictable(&mut self, key: &Key) -> Result<Option<&Stored>, Fault> {
        self.require_exclusive()?;
        self.open(Access::Write, key)?;
        let Opened { stored, written, .. } = opened(&mut self.keys, key);
        Ok(stored.as_ref().filter(|stored| {
            written.is_none() && stored.class == Class::Normal && self.space.is_evictable(stored, self.now)
        }))
    }

    /// Removes a key that is [evictable](View::evictable).
    pub(crate) fn evict(&mut self, key: &Key) {
        self.mutate(Mutation::Evict(key.clone()));
    }

    /// Sets the deadline of a key, if it is present.
    pub(crate) fn expire(&mut self, key: &Key, expiry: Expiry) -> Result<(), Fault> {
        self.execute(Command::Expire { key: key.clone(), expiry, condition: Condition::Always }).map(drop)
    }

    /// Gives `to` the value and the deadline of `from`, if that is present. The keys must differ.
    pub(crate) fn copy(&mut self, from: &Key, to: &Key) -> Result<(), Fault> {
        let Some(size) = self.get(from)?.map(Entry::size) else { return Ok(()) };
        self.open(Access::Write, to)?;
        // The copy of a collection shares its memory at first, but evicts as if it did not.
        self.spend(size as u64)?;
        let string_bytes = self.peek(from)?.and_then(Entry::string).map_or(0, Bytes::len);
        self.reserve_string(string_bytes)?;
        self.mutate(Mutation::Copy { from: from.clone(), to: to.clone() });
        Ok(())
    }

    /// As [`View::copy`], and deletes `from`. A collection of any size moves in constant time.
    pub(crate) fn rename(&mut self, from: &Key, to: &Key) -> Result<(), Fault> {
        self.open(Access::Write, from)?;
        self.open(Access::Write, to)?;
        if let Some(length) = self.peek(from)?.map(|entry| entry.string().map_or(0, Bytes::len)) {
            self.spend(length as u64)?;
            self.mutate(Mutation::Move { from: from.clone(), to: to.clone() });
        }
        Ok(())
    }

    /// Removes all keys of a database.
    pub(crate) fn clear(&mut self, database: Database) -> Result<(), Fault> {
        let allowed = self.permit.rights().on_all_keys(Access::Write);
        allowed.map_err(|denial| self.fail(Fault::Denied(denial)))?;
        self.locate_all(database, b"")?;
        self.mutate(Mutation::Clear(database));
        Ok(())
    }

    /// Notes the totals before the first write of a unit.
    pub(super) fn note_write(&mut self) {
        if self.mark.totals.is_none() {
            self.mark.totals = Some(self.space.all());
            self.mark.kept = self.space.kept();
        }
    }

    /// Applies a checked mutation to the open keys, and keeps it.
    pub(super) fn mutate(&mut self, mut mutation: Mutation) {
        self.note_write();
        match &mutation {
            Mutation::Command(command) => self.apply_command(command),
            Mutation::Splice { key, patches } => self.apply_splice(key, patches),
            Mutation::Edit { key, kind, edit } => {
                if !self.apply_edit(key, *kind, edit) {
                    mutation =
                        Mutation::Command(Command::Delete { key: key.clone(), condition: Condition::Always });
                }
            }
            Mutation::Store { key, kind, elements } => {
                self.write(key, |written| written.entry = None);
                self.apply_edit(key, *kind, &Edit::fill(*kind, elements.clone()));
            }
            Mutation::Copy { from, to } => {
                let entry = self.copy_source(from);
                self.write(to, |written| written.entry = entry);
            }
            Mutation::Move { from, to } => {
                let entry = self.write(from, |written| written.entry.take());
                self.write(to, |written| written.entry = entry);
            }
            Mutation::Evict(key) => self.write(key, |written| written.entry = None),
            Mutation::Clear(database) => self.apply_clear(*database),
            Mutation::Swap(swap) => self.apply_swap(*swap),
            Mutation::Registry(change) => self.apply_registry(change),
            Mutation::Signal(Signal::Author(author)) => self.author = *author,
            Mutation::Signal(_) => {}
        }
        self.keep(mutation);
    }

    /// Keeps a mutation for the log.
    pub(super) fn keep(&mut self, mutation: Mutation) {
        self.log_bytes += mutation.size();
        self.mutations.push(mutation);
    }

    /// Only the first clear of a database visits all open keys. A later one visits the keys written since.
    fn apply_clear(&mut self, database: Database) {
        if std::mem::replace(&mut self.cleared[database.index()], true) {
            for key in self.rewritten.remove(&self.stored_database(database)).unwrap_or_default() {
                opened(&mut self.keys, &key.in_database(database)).written = Some(Written::ABSENT);
            }
        } else {
            let keys = self.keys.iter_mut().filter(|(key, _)| key.database() == database);
            keys.for_each(|(_, opened)| opened.written = Some(Written::ABSENT));
        }
        self.space.clear(database);
    }

    fn apply_command(&mut self, command: &Command) {
        let Some(key) = command.key() else { return };
        let (now, max_value_bytes) = (self.now, self.max_value_bytes);
        let written = &mut opened(&mut self.keys, key).written;
        // A new deadline leaves edits pending.
        if let Some(Written { entry: Some(entry), pending: Some(_), is_spliced, .. }) = written
            && let Decision::Restamp(deadline) = decision(command, Some(entry), now, max_value_bytes)
        {
            entry.deadline = deadline;
            *is_spliced = false;
            return;
        }
        let kept_value = written.as_ref().is_none_or(|written| written.keeps_value);
        self.write(key, |written| match decision(command, written.entry.as_ref(), now, max_value_bytes) {
            Decision::Write(value, deadline) => {
                let value = match command {
                    Command::Set { value, .. } => value.clone(),
                    _ => Bytes::copy_from_slice(value.as_bytes()),
                };
                written.entry = Some(Entry { value: Value::String(value), deadline });
            }
            Decision::Restamp(deadline) => {
                written.entry.iter_mut().for_each(|entry| entry.deadline = deadline);
                written.keeps_value = kept_value;
            }
            Decision::Vanish(_) | Decision::Delete => written.entry = None,
            Decision::Leave(_) => {}
        });
    }

    /// Returns whether the key is present afterwards.
    fn apply_edit(&mut self, key: &Key, kind: Kind, edit: &Edit) -> bool {
        let now = self.now;
        self.write(key, |written| {
            let blank = || Entry::empty(kind);
            if let Value::Collection(collection) = &mut written.entry.get_or_insert_with(blank).value {
                collection.apply(edit);
                if collection.len() == collection.count_expired(now) {
                    written.entry = None;
                }
            }
            written.entry.is_some()
        })
    }

    /// Returns the source of a copy. Apply protects it from eviction, as every key that a mutation names.
    fn copy_source(&mut self, key: &Key) -> Option<Entry> {
        opened(&mut self.keys, key).apply_pending();
        let Opened { stored, written, is_protected, .. } = opened(&mut self.keys, key);
        match written {
            Some(written) => written.is_spliced = false,
            None if !std::mem::replace(is_protected, true) => {
                stored.iter().for_each(|stored| self.space.protect(key, stored, self.now));
            }
            None => {}
        }
        opened(&mut self.keys, key).entry(self.now).cloned()
    }

    /// Changes an open key, and keeps the totals up to date.
    pub(super) fn write<T>(&mut self, key: &Key, change: impl FnOnce(&mut Written) -> T) -> T {
        if self.cleared[key.database().index()] {
            self.rewritten.entry(self.stored_database(key.database())).or_default().push(key.clone());
        }
        let opened = opened(&mut self.keys, key);
        opened.apply_pending();
        let (old, entry) = match opened.written.take() {
            Some(Written { entry, .. }) => (entry.as_ref().map(|entry| entry.cost(key)), entry),
            None => {
                let stored = opened.stored.as_ref().map(|stored| &stored.entry);
                if !std::mem::replace(&mut opened.is_protected, true)
                    && let Some(stored) = &opened.stored
                {
                    self.space.protect(key, stored, self.now);
                }
                (stored.map(|stored| stored.cost(key)), opened.entry(self.now).cloned())
            }
        };
        let written = opened.written.insert(Written { entry, ..Written::ABSENT });
        let result = change(written);
        self.space.replace(key.database(), old, written.entry.as_ref().map(|entry| entry.cost(key)));
        result
    }
}

fn decision<'a>(
    command: &'a Command,
    entry: Option<&Entry>,
    now: Timestamp,
    max_value_bytes: u64,
) -> Decision<'a> {
    // The keys of a view have no versions to compare.
    let current = entry.map(|entry| Current {
        version: u64::MAX,
        value: entry.string().map(|string| &string[..]),
        deadline: entry.deadline,
    });
    decide(command, current, now, max_value_bytes).expect("the command is about a key")
}
