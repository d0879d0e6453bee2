//! The keys of a task: it reads and changes them before the node proposes anything.
//!
//! A draft holds keys that were read from one state of the store. It answers queries and carries out commands as the
//! store would, and returns the changes in the end. [`Kv::edit`](super::Kv::edit) proposes them with the versions that
//! the keys had, so the task is atomic whatever others write meanwhile.
//!
//! A task need not list its keys. The draft notes unknown keys, and the task runs again once they are read.

use std::collections::HashMap;

use bytes::Bytes;

use crate::model::limits::{MAX_DEADLINE_MS, MAX_READ_BYTES};
use crate::model::{
    Answer, Check, Command, Condition, Expiry, Found, Item, Key, Outcome, Query, Slot, Timestamp, Version,
};

/// A value and its deadline.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Held {
    /// The value.
    pub value: Bytes,
    /// When it expires, if it does.
    pub deadline: Option<Timestamp>,
    /// How the task set that deadline, if it did.
    expiry: Expiry,
}

/// A key of the draft.
struct Known {
    /// Its version in the store; `None` if it was not read.
    version: Option<Version>,
    /// Its present value.
    held: Option<Held>,
    change: Change,
}

/// The task's change to a key.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    Nothing,
    Deadline,
    Value,
}

/// The keys of a task.
pub struct Draft {
    now: Timestamp,
    max_value_bytes: u64,
    known: HashMap<Key, Known>,
    /// Keys in the order in which the task changed them first.
    changed: Vec<Key>,
    /// Wanted keys that are not read yet.
    missing: Vec<Key>,
    is_cleared: bool,
    /// Bytes that the task has read or computed.
    spent_bytes: u64,
}

impl Draft {
    pub(super) fn new(now: Timestamp, max_value_bytes: u64) -> Draft {
        let (known, changed, missing) = Default::default();
        Draft { now, max_value_bytes, known, changed, missing, is_cleared: false, spent_bytes: 0 }
    }

    /// Takes over the stored value of `key`.
    pub(super) fn load(&mut self, key: Key, found: Option<Found>) {
        let version = found.as_ref().map_or(Version::ABSENT, |found| found.version);
        let held = found.map(|Found { value, deadline, .. }| Held { value, deadline, expiry: Expiry::Keep });
        self.known.insert(key, Known { version: Some(version), held, change: Change::Nothing });
    }

    /// The wanted keys that the draft does not know. Without them the task's result is void.
    pub(super) fn take_missing(&mut self) -> Vec<Key> {
        std::mem::take(&mut self.missing)
    }

    /// Cluster time of the task.
    pub fn now(&self) -> Timestamp {
        self.now
    }

    /// Longest value that the store takes.
    pub fn max_value_bytes(&self) -> u64 {
        self.max_value_bytes
    }

    /// Counts bytes that the task has computed. The draft itself counts values that it takes or answers with.
    pub fn spend(&mut self, bytes: usize) {
        self.spent_bytes += bytes as u64;
    }

    /// The memory of the draft and of the task's result, at most.
    pub(super) fn held_bytes(&self) -> usize {
        let values = self.known.values().filter(|known| known.change != Change::Value);
        let read: usize = values.filter_map(|known| Some(known.held.as_ref()?.value.len())).sum();
        read + self.spent_bytes as usize + self.known.len() * size_of::<(Key, Known)>()
    }

    /// Whether the task has passed [`MAX_READ_BYTES`]. It should stop then, because its result is void.
    pub fn is_overspent(&self) -> bool {
        self.spent_bytes > MAX_READ_BYTES
    }

    /// A key's value.
    pub fn get(&mut self, key: &Key) -> Option<&Held> {
        self.known(key).and_then(|known| known.held.as_ref())
    }

    fn known(&mut self, key: &Key) -> Option<&mut Known> {
        if !self.known.contains_key(key) {
            if !self.is_cleared {
                self.missing.push(key.clone());
                return None;
            }
            // After a clear every other key is absent.
            let known = Known { version: None, held: None, change: Change::Nothing };
            self.known.insert(key.clone(), known);
        }
        self.known.get_mut(key)
    }

    /// Writes a value. A past deadline removes the key at once.
    pub fn put(&mut self, key: &Key, value: Bytes, expiry: Expiry) {
        self.spend(value.len());
        let now = self.now;
        let Some(known) = self.known(key) else { return };
        let before = known.held.take();
        let (deadline, expiry) = match expiry {
            // The deadline that an earlier command of the task has set is not in the store yet. Nor is a removal: a
            // key that the task made again must not keep the stored deadline.
            Expiry::Keep => before.map_or((None, Expiry::Never), |held| (held.deadline, held.expiry)),
            expiry => (deadline(expiry, now), expiry),
        };
        known.held = Some(Held { value, deadline, expiry }).filter(|_| !is_past(deadline, now));
        self.note(key, Change::Value);
    }

    /// Sets another deadline, if the key is there. [`Expiry::Keep`] changes nothing.
    pub fn expire(&mut self, key: &Key, expiry: Expiry) {
        let now = self.now;
        let Some(known) = self.known(key).filter(|_| expiry != Expiry::Keep) else { return };
        let Some(held) = &mut known.held else { return };
        (held.deadline, held.expiry) = (deadline(expiry, now), expiry);
        if is_past(held.deadline, now) {
            known.held = None;
        }
        self.note(key, Change::Deadline);
    }

    /// Removes a key and returns its value.
    pub fn remove(&mut self, key: &Key) -> Option<Held> {
        let held = self.known(key)?.held.take()?;
        self.note(key, Change::Value);
        Some(held)
    }

    /// Removes everything.
    fn clear(&mut self) {
        self.is_cleared = true;
        self.changed.clear();
        for known in self.known.values_mut() {
            (known.held, known.change) = (None, Change::Nothing);
        }
    }

    fn note(&mut self, key: &Key, change: Change) {
        let Some(known) = self.known.get_mut(key) else { return };
        if known.change == Change::Nothing {
            self.changed.push(key.clone());
        }
        if known.change != Change::Value {
            known.change = change;
        }
    }

    /// Whether there is anything to propose.
    pub(super) fn is_changed(&self) -> bool {
        self.is_cleared || !self.changed.is_empty()
    }

    /// The proposal: the versions that the keys must still have, and the commands.
    pub(super) fn into_parts(mut self) -> (Vec<Check>, Vec<Command>) {
        let check = |(key, known): (&Key, &Known)| {
            Some(Check { key: key.clone(), condition: Condition::Version(known.version?) })
        };
        let checks = self.known.iter().filter_map(check).collect();
        let mut commands = Vec::with_capacity(self.changed.len() + 1);
        if self.is_cleared {
            commands.push(Command::Clear);
        }
        for key in std::mem::take(&mut self.changed) {
            let Some(Known { version, held, change }) = self.known.remove(&key) else { continue };
            let condition = Condition::Always;
            match held {
                Some(Held { value, expiry, .. }) if change == Change::Value => {
                    commands.push(Command::Set { key, value, expiry, condition });
                }
                Some(Held { expiry, .. }) => commands.push(Command::Expire { key, expiry, condition }),
                // A key that only the task has seen leaves no trace.
                None if version == Some(Version::ABSENT) || self.is_cleared => {}
                None => commands.push(Command::Delete { key, condition }),
            }
        }
        (checks, commands)
    }

    /// Answers a query as the store would. Pages of scans are always empty: a draft knows single keys only.
    pub fn answer(&mut self, query: &Query) -> Answer {
        match query {
            Query::Get(_) if self.is_overspent() => Answer::Value(None),
            Query::Get(key) => {
                Answer::Value(self.get(key).cloned().map(|Held { value, deadline, .. }| {
                    self.spend(value.len());
                    Found { value, version: Version::ABSENT, deadline, slot: Slot(u32::MAX) }
                }))
            }
            Query::Describe(key) => Answer::Item(self.get(key).map(|held| Item {
                key: key.clone(),
                size: held.value.len() as u64,
                version: Version::ABSENT,
                deadline: held.deadline,
                value: None,
            })),
            Query::Scan { .. } => Answer::Page(crate::model::Page { items: Vec::new(), cursor: None }),
            Query::Many(queries) => Answer::Many(queries.iter().map(|query| self.answer(query)).collect()),
        }
    }

    /// Carries out a command as the store would. Versions in the outcome mean nothing: there are none yet.
    pub fn carry_out(&mut self, command: &Command) -> Outcome {
        let version = Version::ABSENT;
        match command {
            Command::Set { value, .. } if value.len() as u64 > self.max_value_bytes => Outcome::ValueTooLarge,
            Command::Set { key, value, expiry, condition } => {
                let was_there = self.get(key).is_some();
                if !holds(*condition, self.get(key)) {
                    return Outcome::Unmet { version };
                }
                self.put(key, value.clone(), *expiry);
                let deadline = self.get(key).and_then(|held| held.deadline);
                Outcome::Written { version, created: !was_there, deadline }
            }
            Command::Delete { key, condition } => match self.get(key) {
                held if !holds(*condition, held) => Outcome::Unmet { version },
                None => Outcome::Absent,
                Some(_) => {
                    self.remove(key);
                    Outcome::Deleted
                }
            },
            Command::Expire { key, expiry, condition } => match self.get(key) {
                held if !holds(*condition, held) => Outcome::Unmet { version },
                None => Outcome::Absent,
                Some(_) => {
                    self.expire(key, *expiry);
                    let deadline = self.get(key).and_then(|held| held.deadline);
                    Outcome::Written { version, created: false, deadline }
                }
            },
            Command::Add { key, by } => self.add(key, *by),
            Command::Clear => {
                let keys = self.known.values().filter(|known| known.held.is_some()).count() as u64;
                self.clear();
                Outcome::Cleared { keys }
            }
            // No task of a client holds these.
            Command::Configure(_) | Command::Initialize { .. } | Command::Raise(_) | Command::Account(_) => {
                Outcome::Aborted
            }
        }
    }

    fn add(&mut self, key: &Key, by: i64) -> Outcome {
        let Some(number) = self.get(key).map_or(Some(0), |held| integer(&held.value)) else {
            return Outcome::NotAnInteger;
        };
        let Some(value) = number.checked_add(by) else { return Outcome::Overflow };
        self.put(key, Bytes::from(value.to_string()), Expiry::Keep);
        Outcome::Number { value, version: Version::ABSENT }
    }
}

/// Whether a condition holds. Versions are known only to the store, so no task asks for one.
fn holds(condition: Condition, held: Option<&Held>) -> bool {
    let is_there = held.is_some();
    match condition {
        Condition::Always => true,
        Condition::Absent => !is_there,
        Condition::Present => is_there,
        Condition::Version(version) => (version != Version::ABSENT) == is_there,
        Condition::Persistent => held.is_some_and(|held| held.deadline.is_none()),
        Condition::Volatile => held.is_some_and(|held| held.deadline.is_some()),
    }
}

fn deadline(expiry: Expiry, now: Timestamp) -> Option<Timestamp> {
    match expiry {
        Expiry::Never | Expiry::Keep => None,
        Expiry::After(ttl) => Some(now.after(ttl)),
        Expiry::At(deadline) => Some(Timestamp(deadline.0.min(MAX_DEADLINE_MS))),
    }
}

fn is_past(deadline: Option<Timestamp>, now: Timestamp) -> bool {
    deadline.is_some_and(|deadline| deadline <= now)
}

/// Parses a number in the store's format: no sign but `-`, no leading zeros.
pub fn integer(value: &[u8]) -> Option<i64> {
    let digits = value.strip_prefix(b"-").unwrap_or(value);
    let is_plain = match digits {
        [] => false,
        [b'0'] => value.len() == 1,
        [first, ..] => *first != b'0' && digits.len() <= 19 && digits.iter().all(u8::is_ascii_digit),
    };
    if !is_plain {
        return None;
    }
    str::from_utf8(value).ok()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Ttl;

    fn key(name: &'static str) -> Key {
        Key::new(name).expect("a key")
    }

    fn found(value: &'static str, version: u64, deadline: Option<u64>) -> Option<Found> {
        let (value, deadline) = (Bytes::from(value), deadline.map(Timestamp));
        Some(Found { value, version: Version(version), deadline, slot: Slot(0) })
    }

    /// Goal: the draft notes unknown keys, and proposes nothing until they are read.
    #[test]
    fn unknown_keys_are_noted() {
        let mut draft = Draft::new(Timestamp(10), 100);
        assert_eq!(draft.get(&key("a")), None);
        draft.put(&key("b"), "1".into(), Expiry::Never);
        assert_eq!(draft.take_missing(), [key("a"), key("b")]);
        assert!(!draft.is_changed());
    }

    /// Goal: the proposed commands turn the store's state into the draft's, with one command a key. A key that the task
    /// made and removed again has none.
    #[test]
    fn changes_are_proposed_once_a_key() {
        let mut draft = Draft::new(Timestamp(10), 100);
        draft.load(key("a"), found("1", 3, Some(50)));
        draft.load(key("b"), found("x", 4, None));
        draft.load(key("c"), None);
        draft.load(key("d"), found("y", 5, None));
        let ttl = Ttl::from_millis(5).expect("a time to live");
        assert_eq!(draft.add(&key("a"), 4), Outcome::Number { value: 5, version: Version::ABSENT });
        draft.expire(&key("b"), Expiry::After(ttl));
        draft.put(&key("c"), "new".into(), Expiry::Never);
        draft.remove(&key("c"));
        draft.expire(&key("d"), Expiry::At(Timestamp(10)));
        assert_eq!(draft.get(&key("d")), None, "its deadline is past");
        let (checks, commands) = draft.into_parts();
        assert_eq!(checks.len(), 4, "what was read must still be so");
        let condition = Condition::Always;
        let wanted = [
            Command::Set { key: key("a"), value: "5".into(), expiry: Expiry::Keep, condition },
            Command::Expire { key: key("b"), expiry: Expiry::After(ttl), condition },
            Command::Delete { key: key("d"), condition },
        ];
        assert_eq!(commands, wanted);
    }

    /// Goal: after a FLUSHALL no key needs to be read. Keys that were read before it must still be the same.
    #[test]
    fn a_cleared_draft_checks_only_earlier_reads() {
        let mut draft = Draft::new(Timestamp(10), 100);
        draft.load(key("a"), found("1", 3, None));
        draft.put(&key("a"), "2".into(), Expiry::Never);
        draft.carry_out(&Command::Clear);
        assert_eq!(draft.get(&key("z")), None);
        draft.put(&key("z"), "3".into(), Expiry::Keep);
        assert!(draft.take_missing().is_empty());
        let (checks, commands) = draft.into_parts();
        let set = Command::Set {
            key: key("z"),
            value: "3".into(),
            expiry: Expiry::Never,
            condition: Condition::Always,
        };
        let read = Check { key: key("a"), condition: Condition::Version(Version(3)) };
        assert_eq!((checks, commands), (vec![read], vec![Command::Clear, set]));
    }

    #[test]
    fn integers_have_one_spelling() {
        for number in [0, 1, -1, 10, i64::MAX, i64::MIN] {
            assert_eq!(integer(number.to_string().as_bytes()), Some(number));
        }
        for text in ["", "-", "+1", "01", "-0", "-01", " 1", "1 ", "1.0", "9223372036854775808", "1e3"] {
            assert_eq!(integer(text.as_bytes()), None, "{text:?}");
        }
    }
}
