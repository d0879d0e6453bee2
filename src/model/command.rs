//! Commands and transactions.

use std::fmt;

use bytes::Bytes;

use super::limits::{MAX_TRANSACTION_BYTES, MAX_TRANSACTION_COMMANDS};
use super::message::Notifications;
use super::shard::{Operation, ShardChange};
use super::{
    AccountChange, Database, Key, Level, Policy, Principal, RegistryChange, Settings, SettingsChange,
    Timestamp, Ttl, Version,
};

/// The new deadline of a key that a command writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Expiry {
    /// The key has no deadline afterwards.
    Never,
    /// The key keeps the deadline that it has, if any.
    Keep,
    /// A time to live from the entry's position in cluster time.
    After(Ttl),
    /// A deadline. A past or present one removes the key at once (reason: expired).
    At(Timestamp),
}

/// A condition on a key. A command runs only if it holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
    /// None.
    Always,
    /// The key is absent.
    Absent,
    /// The key is present.
    Present,
    /// The key has this version; [`Version::ABSENT`] asks for absence.
    Version(Version),
    /// The key is present and has no deadline.
    Persistent,
    /// The key is present and has a deadline.
    Volatile,
    /// The key holds a string.
    String,
    /// The key is absent or holds a string.
    AbsentOrString,
}

/// One change. Golden files in `tests/golden/` hold the encoding of each.
///
/// `Debug` prints the lengths of keys and values only: they never reach logs.
#[derive(Clone, PartialEq, Eq)]
pub enum Command {
    /// Writes a value. `Outcome::Written` or `Unmet`, `ValueTooLarge`, `OutOfMemory`.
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
    /// Removes a key. `Outcome::Deleted`, `Absent` or `Unmet`.
    Delete {
        /// The key.
        key: Key,
        /// The precondition.
        condition: Condition,
    },
    /// Sets the deadline of a key that is present. `Outcome::Written` or `Absent`, `Unmet`.
    Expire {
        /// The key.
        key: Key,
        /// Its new deadline. `Never` takes it away, `Keep` changes nothing but recency and version.
        expiry: Expiry,
        /// The precondition.
        condition: Condition,
    },
    /// Adds to a decimal integer; an absent key counts as 0; the deadline stays.
    /// `Outcome::Number`, `NotAnInteger`, `WrongType`, `Overflow`, `OutOfMemory`.
    Add {
        /// The key.
        key: Key,
        /// The amount.
        by: i64,
    },
    /// Removes every key of database 0. `Outcome::Cleared`.
    Clear,
    /// Changes replicated settings. `Outcome::Configured`.
    Configure(SettingsChange),
    /// Seeds a new cluster; the first one in a log counts, later ones change nothing. `Outcome::Configured`.
    Initialize {
        /// Key of the index's hash, drawn at random by the creator.
        hash_seed: u128,
        /// The settings to begin with.
        settings: Settings,
    },
    /// Raises the level; a level that is not higher changes nothing. `Outcome::Configured`.
    Raise(Level),
    /// Changes accounts. `Outcome::Accounted`. Since [`Level::ACCOUNTS`].
    Account(AccountChange),
    /// Changes the state of a shard. Since [`Level::TYPES`].
    Shard(ShardChange),
}

impl fmt::Debug for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Command::Set { key, value, expiry, condition } => {
                write!(f, "Set({key:?}, {} bytes, {expiry:?}, {condition:?})", value.len())
            }
            Command::Delete { key, condition } => write!(f, "Delete({key:?}, {condition:?})"),
            Command::Expire { key, expiry, condition } => {
                write!(f, "Expire({key:?}, {expiry:?}, {condition:?})")
            }
            Command::Add { key, by } => write!(f, "Add({key:?}, {by})"),
            Command::Clear => f.write_str("Clear"),
            Command::Configure(change) => write!(f, "Configure({change:?})"),
            Command::Initialize { settings, .. } => write!(f, "Initialize({settings:?})"),
            Command::Raise(level) => write!(f, "Raise({level})"),
            Command::Account(change) => write!(f, "Account({change:?})"),
            Command::Shard(change) => change.fmt(f),
        }
    }
}

impl Command {
    /// The key that this command may write, if it is about one key.
    pub fn key(&self) -> Option<&Key> {
        match self {
            Command::Set { key, .. }
            | Command::Delete { key, .. }
            | Command::Expire { key, .. }
            | Command::Add { key, .. } => Some(key),
            Command::Clear
            | Command::Configure(_)
            | Command::Initialize { .. }
            | Command::Raise(_)
            | Command::Account(_)
            | Command::Shard(_) => None,
        }
    }

    /// Whether this command sets a value of more than `max_bytes`.
    pub(crate) fn exceeds(&self, max_bytes: u64) -> bool {
        matches!(self, Command::Set { value, .. } if value.len() as u64 > max_bytes)
    }

    /// Whether this command may need memory for a value.
    pub(crate) fn stores_value(&self) -> bool {
        match self {
            Command::Shard(change) => matches!(*change.0, Operation::Chunk { .. }),
            _ => matches!(self, Command::Set { .. } | Command::Add { .. }),
        }
    }

    /// Bytes of keys and values, for the limits on transactions and queues.
    pub fn size(&self) -> usize {
        let value = match self {
            Command::Set { value, .. } => value.len(),
            Command::Shard(change) => change.size(),
            _ => 0,
        };
        self.key().map_or(0, |key| key.as_bytes().len()) + value
    }
}

impl Command {
    /// The classes and names of its notifications, if it has changed its key at `now`. A deadline in the past has none:
    /// the store reports the key as expired.
    pub(crate) fn notifications(&self, now: Timestamp) -> &'static [(Notifications, &'static str)] {
        const SET: (Notifications, &str) = (Notifications::STRING, "set");
        const EXPIRE: (Notifications, &str) = (Notifications::GENERIC, "expire");
        match self {
            Command::Set { expiry: Expiry::At(at), .. } | Command::Expire { expiry: Expiry::At(at), .. }
                if *at <= now =>
            {
                &[]
            }
            Command::Set { expiry: Expiry::Never | Expiry::Keep, .. } => &[SET],
            Command::Set { .. } => &[SET, EXPIRE],
            Command::Expire { expiry: Expiry::Never, .. } => &[(Notifications::GENERIC, "persist")],
            Command::Expire { expiry: Expiry::After(_) | Expiry::At(_), .. } => &[EXPIRE],
            Command::Delete { .. } => &[(Notifications::GENERIC, "del")],
            Command::Add { .. } => &[(Notifications::STRING, "incrby")],
            _ => &[],
        }
    }
}

impl Policy {
    /// The command that follows the settings in their transaction, unless the base is the whole policy.
    pub(crate) fn refinement(self) -> Option<Command> {
        (self != Policy::from(self.base()))
            .then(|| Operation::Registry(RegistryChange::Eviction(self)).into())
    }
}

impl From<Operation> for Command {
    fn from(operation: Operation) -> Command {
        Command::Shard(ShardChange(operation.into()))
    }
}

/// How commands of a transaction depend on each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Independent: each is judged by itself, and the transaction may be split anywhere.
    Each,
    /// As `Each`, for one page of a deletion by a prefix of this many bytes. Needs [`Level::ACCESS`].
    Prefix(u32),
    /// Isolated, without rollback. If the checks hold, all commands run, with nothing else between them. A command that
    /// fails does not undo the others. From feature level 5 on, a value above `max_value_bytes` rejects them all.
    Multi,
    /// All or nothing: every check and command must succeed. Deleting or expiring an absent key is a success.
    All,
}

impl Mode {
    /// Whether the commands are judged and applied together.
    pub(crate) fn is_unit(self) -> bool {
        matches!(self, Mode::Multi | Mode::All)
    }
}

/// A transaction runs only if this condition on a key holds (WATCH, `check`).
#[derive(Clone, PartialEq, Eq)]
pub struct Check {
    /// The key.
    pub key: Key,
    /// The condition.
    pub condition: Condition,
    /// The string that the key must also have. Needs [`Level::ACCESS`].
    pub value: Option<Bytes>,
}

impl Check {
    /// A check that compares no value.
    pub fn new(key: Key, condition: Condition) -> Check {
        Check { key, condition, value: None }
    }

    /// A check that the key is a string with this value.
    pub fn of_value(key: Key, value: Bytes) -> Check {
        Check { key, condition: Condition::String, value: Some(value) }
    }

    fn size(&self) -> usize {
        self.key.as_bytes().len() + self.value.as_ref().map_or(0, Bytes::len)
    }
}

/// Shows only the length of a value, and nothing without one, because golden files hold this text.
impl fmt::Debug for Check {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("Check");
        fields.field("key", &self.key).field("condition", &self.condition);
        if let Some(value) = &self.value {
            fields.field("value_bytes", &value.len());
        }
        fields.finish()
    }
}

/// Commands that travel together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transaction {
    /// How commands depend on each other.
    pub mode: Mode,
    /// The principal.
    pub principal: Principal,
    /// The checks for `Multi` and `All`; empty for `Each`.
    pub checks: Vec<Check>,
    /// Commands, in order.
    pub commands: Vec<Command>,
}

/// A transaction over [`MAX_TRANSACTION_COMMANDS`] or [`MAX_TRANSACTION_BYTES`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "a transaction must have at most {MAX_TRANSACTION_COMMANDS} commands and {MAX_TRANSACTION_BYTES} bytes"
)]
pub(crate) struct TransactionTooLarge;

impl Transaction {
    /// One command by itself.
    pub fn single(command: Command) -> Transaction {
        Transaction {
            mode: Mode::Each,
            principal: Principal::Anonymous,
            checks: Vec::new(),
            commands: vec![command],
        }
    }

    /// Bytes of keys and values in checks and commands.
    pub fn size(&self) -> usize {
        let checks: usize = self.checks.iter().map(Check::size).sum();
        checks + self.commands.iter().map(Command::size).sum::<usize>()
    }

    /// The keys of its commands and checks.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &Key> {
        self.commands.iter().filter_map(Command::key).chain(self.checks.iter().map(|check| &check.key))
    }

    /// The database and the prefix of a deletion by prefix.
    pub(crate) fn deleted_prefix(&self) -> Option<(Database, &[u8])> {
        let Mode::Prefix(length) = self.mode else { return None };
        let key = self.keys().next()?;
        Some((key.database(), key.as_bytes().get(..length as usize)?))
    }

    /// Whether the transaction is within the limits.
    pub(crate) fn validate(&self) -> Result<(), TransactionTooLarge> {
        let count = self.commands.len() + self.checks.len();
        if count > MAX_TRANSACTION_COMMANDS || self.size() > MAX_TRANSACTION_BYTES {
            return Err(TransactionTooLarge);
        }
        Ok(())
    }
}
