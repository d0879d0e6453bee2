//! Log entries to bytes.

use std::borrow::Borrow;

use bytes::Bytes;
use rmp::encode as msgpack;

use super::codes::{
    CONDITION_ABSENT, CONDITION_ABSENT_OR_STRING, CONDITION_ALWAYS, CONDITION_PERSISTENT, CONDITION_PRESENT,
    CONDITION_STRING, CONDITION_VERSION, CONDITION_VOLATILE, EXPIRY_AFTER, EXPIRY_AT, EXPIRY_KEEP,
    EXPIRY_NEVER, FORMAT, MODE_ALL, MODE_EACH, MODE_MULTI, OP_ADD, OP_CLEAR, OP_CONFIGURE, OP_DELETE,
    OP_EXPIRE, OP_INITIALIZE, OP_RAISE, OP_SET, OP_SHARD,
};
use crate::model::{
    Check, Command, Condition, Database, Eviction, Expiry, Key, Level, LogEntry, Mode, Settings,
    SettingsChange, Tags, Touch, Transaction,
};

/// Writing to memory cannot fail.
const INFALLIBLE: &str = "a Vec takes all that is written to it";

/// Most bytes of framing for a command, beside its key and value.
const COMMAND_OVERHEAD: usize = 48;

/// Encodes `entry`. One allocation, of about the size of the result.
pub fn encode<T: Borrow<Transaction>>(entry: &LogEntry<T>) -> Bytes {
    encode_tagged(&Tags::default(), entry)
}

/// As [`encode`], with the tags of its transactions.
pub(crate) fn encode_tagged<T: Borrow<Transaction>>(tags: &Tags, entry: &LogEntry<T>) -> Bytes {
    let mut out = Writer::with_tags(tags, size_hint(entry), entry.level);
    out.0.push(FORMAT);
    out.array(4);
    out.uint(u64::from(entry.level.0));
    out.uint(entry.at.0);
    out.touches(&entry.touches);
    out.array(entry.transactions.len());
    for transaction in &entry.transactions {
        out.transaction(transaction.borrow());
    }
    Bytes::from(out.0)
}

fn size_hint<T: Borrow<Transaction>>(entry: &LogEntry<T>) -> usize {
    let size = |t: &Transaction| t.size() + (t.commands.len() + t.checks.len() + 1) * COMMAND_OVERHEAD;
    let transactions: usize = entry.transactions.iter().map(|transaction| size(transaction.borrow())).sum();
    32 + entry.touches.len() * 14 + transactions
}

/// Appends MessagePack to memory; the level decides the parts.
pub(super) struct Writer(pub(super) Vec<u8>, pub(super) Level);

impl Writer {
    #[inline]
    pub(super) fn array(&mut self, length: usize) {
        if length < 0x10 {
            return self.0.push(0x90 | length as u8);
        }
        let length = u32::try_from(length).expect("a transaction is far below 2^32 items");
        msgpack::write_array_len(&mut self.0, length).expect(INFALLIBLE);
    }

    #[inline]
    pub(super) fn uint(&mut self, value: u64) {
        if value < 0x80 {
            return self.0.push(value as u8);
        }
        msgpack::write_uint(&mut self.0, value).expect(INFALLIBLE);
    }

    pub(super) fn binary(&mut self, bytes: &[u8]) {
        msgpack::write_bin(&mut self.0, bytes).expect(INFALLIBLE);
    }

    pub(super) fn key(&mut self, key: &Key) {
        if key.database() != Database::DEFAULT {
            self.operation(key.database().number(), 2);
        }
        self.binary(key.as_bytes());
    }

    pub(super) fn nil(&mut self) {
        msgpack::write_nil(&mut self.0).expect(INFALLIBLE);
    }

    pub(super) fn optional(&mut self, value: Option<u64>) {
        match value {
            Some(value) => self.uint(value),
            None => self.nil(),
        }
    }

    /// A small code and the number that goes with it.
    fn pair(&mut self, (code, value): (u8, u64)) {
        self.uint(u64::from(code));
        self.uint(value);
    }

    pub(super) fn touches(&mut self, touches: &[Touch]) {
        self.array(touches.len() * 2);
        for touch in touches {
            self.uint(u64::from(touch.slot.0));
            self.uint(touch.version.0);
        }
    }

    pub(super) fn checks(&mut self, checks: &[Check]) {
        self.array(checks.len());
        for Check { key, condition, value } in checks {
            self.array(3 + usize::from(value.is_some()));
            self.key(key);
            self.pair(condition_code(*condition));
            value.iter().for_each(|value| self.binary(value));
        }
    }

    fn transaction(&mut self, transaction: &Transaction) {
        self.array(if matches!(transaction.mode, Mode::Prefix(_)) { 5 } else { 4 });
        self.uint(u64::from(match transaction.mode {
            Mode::Each | Mode::Prefix(_) => MODE_EACH,
            Mode::Multi => MODE_MULTI,
            Mode::All => MODE_ALL,
        }));
        self.principal(transaction.principal);
        self.checks(&transaction.checks);
        self.array(transaction.commands.len());
        for command in &transaction.commands {
            self.command(command);
        }
        if let Mode::Prefix(length) = transaction.mode {
            self.uint(u64::from(length));
        }
    }

    pub(super) fn command(&mut self, command: &Command) {
        match command {
            Command::Set { key, value, expiry, condition } => {
                self.operation(OP_SET, 7);
                self.key(key);
                self.binary(value);
                self.pair(expiry_code(*expiry));
                self.pair(condition_code(*condition));
            }
            Command::Delete { key, condition } => {
                self.operation(OP_DELETE, 4);
                self.key(key);
                self.pair(condition_code(*condition));
            }
            Command::Expire { key, expiry, condition } => {
                self.operation(OP_EXPIRE, 6);
                self.key(key);
                self.pair(expiry_code(*expiry));
                self.pair(condition_code(*condition));
            }
            Command::Add { key, by } => {
                self.operation(OP_ADD, 3);
                self.key(key);
                msgpack::write_sint(&mut self.0, *by).expect(INFALLIBLE);
            }
            Command::Clear => self.operation(OP_CLEAR, 1),
            Command::Configure(change) => {
                self.operation(OP_CONFIGURE, 1 + self.settings_parts());
                self.settings(*change);
            }
            Command::Raise(level) => {
                self.operation(OP_RAISE, 2);
                self.uint(u64::from(level.0));
            }
            Command::Initialize { hash_seed, settings } => self.initialize(*hash_seed, *settings),
            Command::Account(change) => self.account_change(change),
            Command::Shard(change) => {
                self.operation(OP_SHARD, 2);
                self.shard_change(&change.0);
            }
        }
    }

    pub(super) fn operation(&mut self, code: u8, items: usize) {
        self.array(items);
        self.uint(u64::from(code));
    }

    fn initialize(&mut self, hash_seed: u128, settings: Settings) {
        self.operation(OP_INITIALIZE, 3 + self.settings_parts());
        self.uint((hash_seed >> 64) as u64);
        self.uint(hash_seed as u64);
        self.settings(settings.into());
    }

    fn settings_parts(&self) -> usize {
        if self.1 >= Level::VOTERS { 5 } else { 4 }
    }

    fn settings(&mut self, change: SettingsChange) {
        self.optional(change.max_bytes);
        self.optional(change.max_keys);
        self.optional(change.eviction.map(eviction_code));
        self.optional(change.max_value_bytes);
        if self.1 >= Level::VOTERS {
            self.optional(change.voters);
        }
    }
}

/// The position in [`Eviction::ALL`].
fn eviction_code(eviction: Eviction) -> u64 {
    match eviction {
        Eviction::Lru => 0,
        Eviction::VolatileLru => 1,
        Eviction::VolatileTtl => 2,
        Eviction::NoEviction => 3,
        Eviction::Lfu => 4,
    }
}

fn expiry_code(expiry: Expiry) -> (u8, u64) {
    match expiry {
        Expiry::Never => (EXPIRY_NEVER, 0),
        Expiry::Keep => (EXPIRY_KEEP, 0),
        Expiry::After(ttl) => (EXPIRY_AFTER, ttl.millis()),
        Expiry::At(deadline) => (EXPIRY_AT, deadline.0),
    }
}

fn condition_code(condition: Condition) -> (u8, u64) {
    match condition {
        Condition::Always => (CONDITION_ALWAYS, 0),
        Condition::Absent => (CONDITION_ABSENT, 0),
        Condition::Present => (CONDITION_PRESENT, 0),
        Condition::Version(version) => (CONDITION_VERSION, version.0),
        Condition::Persistent => (CONDITION_PERSISTENT, 0),
        Condition::Volatile => (CONDITION_VOLATILE, 0),
        Condition::String => (CONDITION_STRING, 0),
        Condition::AbsentOrString => (CONDITION_ABSENT_OR_STRING, 0),
    }
}
