//! Bytes to log entries.

use bytes::Bytes;
use rmp::decode as msgpack;

use super::codes::{
    CONDITION_ABSENT, CONDITION_ABSENT_OR_STRING, CONDITION_ALWAYS, CONDITION_PERSISTENT, CONDITION_PRESENT,
    CONDITION_STRING, CONDITION_VERSION, CONDITION_VOLATILE, EXPIRY_AFTER, EXPIRY_AT, EXPIRY_KEEP,
    EXPIRY_NEVER, FORMAT, MODE_ALL, MODE_EACH, MODE_MULTI, OP_ADD, OP_CLEAR, OP_CONFIGURE, OP_DELETE,
    OP_EXPIRE, OP_INITIALIZE, OP_RAISE, OP_SET, OP_SHARD,
};
use crate::model::{
    Check, Command, Condition, Database, Eviction, Expiry, Key, Level, LogEntry, Mode, Settings,
    SettingsChange, Slot, Timestamp, Touch, Transaction, Ttl, Version,
};

/// Why bytes are not a log entry that this binary can apply.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// A format, command or code of a newer level. The node must be upgraded.
    #[error("unknown {what} {code} in a log entry: written by a newer version")]
    Unknown {
        /// The kind of code.
        what: &'static str,
        /// The code.
        code: u64,
    },
    /// Not an entry at all.
    #[error("malformed log entry at byte {offset}: {what}")]
    Malformed {
        /// Where, from the start of the entry.
        offset: usize,
        /// The expected part.
        what: &'static str,
    },
}

/// Decodes an entry of transactions that has no tags.
pub(super) fn decode_untagged(bytes: &Bytes) -> Result<LogEntry, DecodeError> {
    let mut input = Reader { bytes, offset: 0, level: Level::FIRST };
    input.format()?;
    input.array_of(4, "an entry of 4 parts")?;
    let level = input.level()?;
    input.level = level;
    let at = Timestamp(input.uint("a time")?);
    let touches = input.touches()?;
    let transactions = input.items("transactions", Reader::transaction)?;
    if input.offset != bytes.len() {
        return Err(input.malformed("the end"));
    }
    Ok(LogEntry { level, at, touches, transactions })
}

/// Reads MessagePack from the front of `bytes`.
pub(super) struct Reader<'a> {
    pub(super) bytes: &'a Bytes,
    pub(super) offset: usize,
    /// The entry's level, which decides its parts.
    pub(super) level: Level,
}

impl Reader<'_> {
    #[cold]
    pub(super) fn malformed(&self, what: &'static str) -> DecodeError {
        DecodeError::Malformed { offset: self.offset, what }
    }

    /// Runs a decoder of rmp on the remaining input and skips the decoded bytes.
    #[inline(never)]
    fn take<T>(
        &mut self,
        what: &'static str,
        decoder: impl FnOnce(&mut &[u8]) -> Option<T>,
    ) -> Result<T, DecodeError> {
        let mut rest = self.bytes.get(self.offset..).unwrap_or_default();
        let before = rest.len();
        let value = decoder(&mut rest).ok_or_else(|| self.malformed(what))?;
        self.offset += before - rest.len();
        Ok(value)
    }

    fn format(&mut self) -> Result<(), DecodeError> {
        match self.bytes.first() {
            Some(&FORMAT) => {
                self.offset = 1;
                Ok(())
            }
            Some(&other) => Err(DecodeError::Unknown { what: "format", code: u64::from(other) }),
            None => Err(self.malformed("a format byte")),
        }
    }

    /// Length of an array. Each item takes at least a byte, so a length beyond the input is refused here,
    /// before anybody allocates for it.
    pub(super) fn array(&mut self, what: &'static str) -> Result<usize, DecodeError> {
        let length = match self.bytes.get(self.offset) {
            Some(&marker @ 0x90..0xa0) => {
                self.offset += 1;
                usize::from(marker & 0x0f)
            }
            _ => self.take(what, |rest| msgpack::read_array_len(rest).ok())? as usize,
        };
        if length > self.bytes.len() - self.offset {
            return Err(self.malformed(what));
        }
        Ok(length)
    }

    /// The items of an array.
    pub(super) fn items<T>(
        &mut self,
        what: &'static str,
        item: impl Fn(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<Vec<T>, DecodeError> {
        const MAX_RESERVED_ITEMS: usize = 4_096;
        let count = self.array(what)?;
        let mut items = Vec::with_capacity(count.min(MAX_RESERVED_ITEMS));
        for _ in 0..count {
            items.push(item(self)?);
        }
        Ok(items)
    }

    pub(super) fn array_of(&mut self, expected: usize, what: &'static str) -> Result<(), DecodeError> {
        if self.array(what)? == expected { Ok(()) } else { Err(self.malformed(what)) }
    }

    #[inline]
    pub(super) fn uint(&mut self, what: &'static str) -> Result<u64, DecodeError> {
        if let Some(&number @ 0..0x80) = self.bytes.get(self.offset) {
            self.offset += 1;
            return Ok(number.into());
        }
        self.take(what, |rest| msgpack::read_int(rest).ok())
    }

    fn sint(&mut self, what: &'static str) -> Result<i64, DecodeError> {
        self.take(what, |rest| msgpack::read_int(rest).ok())
    }

    pub(super) fn binary(&mut self, what: &'static str) -> Result<Bytes, DecodeError> {
        let length = self.take(what, |rest| msgpack::read_bin_len(rest).ok())? as usize;
        let end = self.offset.checked_add(length).filter(|end| *end <= self.bytes.len());
        let end = end.ok_or_else(|| self.malformed(what))?;
        let slice = self.bytes.slice(self.offset..end);
        self.offset = end;
        Ok(slice)
    }

    pub(super) fn key(&mut self) -> Result<Key, DecodeError> {
        const PAIR: u8 = 0x92;
        let mut database = Database::DEFAULT;
        if self.level >= Level::TYPES && self.bytes.get(self.offset) == Some(&PAIR) {
            self.offset += 1;
            database = self.database()?;
            if database == Database::DEFAULT {
                return Err(self.malformed("a database from 1 on"));
            }
        }
        let bytes = self.binary("a key")?;
        let key = Key::of_at_most(bytes, self.level.max_key_bytes());
        Ok(key.map_err(|_| self.malformed("a key of a length that its level allows"))?.in_database(database))
    }

    pub(super) fn database(&mut self) -> Result<Database, DecodeError> {
        let code = self.code("a database")?;
        Database::new(code).map_err(|_| unknown("database", code))
    }

    /// An integer, or `None` for nil.
    pub(super) fn optional(&mut self, what: &'static str) -> Result<Option<u64>, DecodeError> {
        if self.nil() { Ok(None) } else { self.uint(what).map(Some) }
    }

    /// Whether nil comes next. If so, reads it.
    pub(super) fn nil(&mut self) -> bool {
        let is_nil = self.bytes.get(self.offset) == Some(&0xc0);
        self.offset += usize::from(is_nil);
        is_nil
    }

    pub(super) fn touches(&mut self) -> Result<Vec<Touch>, DecodeError> {
        let numbers = self.array("touches")?;
        if numbers == 0 {
            return Ok(Vec::new());
        }
        if numbers % 2 != 0 {
            return Err(self.malformed("touches in pairs"));
        }
        (0..numbers / 2).map(|_| self.touch()).collect()
    }

    fn touch(&mut self) -> Result<Touch, DecodeError> {
        let slot = self.uint("a slot")?;
        let slot = Slot(u32::try_from(slot).map_err(|_| self.malformed("a slot below 2^32"))?);
        Ok(Touch { slot, version: Version(self.uint("a version")?) })
    }

    fn transaction(&mut self) -> Result<Transaction, DecodeError> {
        let parts @ (4 | 5) = self.array("a transaction")? else {
            return Err(self.malformed("a transaction of 4 or 5 parts"));
        };
        let mut mode = match self.code("a mode")? {
            MODE_EACH => Mode::Each,
            MODE_MULTI => Mode::Multi,
            MODE_ALL => Mode::All,
            code => return Err(unknown("mode", code)),
        };
        let principal = self.principal()?;
        let checks = self.items("checks", Reader::check)?;
        let commands = self.items("commands", Reader::command)?;
        if parts == 5 {
            let length =
                u32::try_from(self.uint("the length of a prefix")?).ok().filter(|_| mode == Mode::Each);
            mode = Mode::Prefix(length.ok_or_else(|| self.malformed("a deletion by prefix"))?);
        }
        Ok(Transaction { mode, principal, checks, commands })
    }

    pub(super) fn check(&mut self) -> Result<Check, DecodeError> {
        let parts @ (3 | 4) = self.array("a check")? else { return Err(self.malformed("a check")) };
        let check = Check::new(self.key()?, self.condition()?);
        Ok(if parts == 4 { Check { value: Some(self.binary("a value")?), ..check } } else { check })
    }

    fn command(&mut self) -> Result<Command, DecodeError> {
        let parts = self.array("a command")?;
        let operation = self.code("an operation")?;
        self.command_of(operation, parts)
    }

    /// The rest of a command that has this operation and this many parts.
    pub(super) fn command_of(&mut self, operation: u8, parts: usize) -> Result<Command, DecodeError> {
        let expected = match operation {
            OP_CLEAR => 1,
            OP_ADD => 3,
            OP_DELETE => 4,
            OP_RAISE => 2,
            OP_SHARD if self.level >= Level::TYPES => 2,
            OP_CONFIGURE => 1 + self.settings_parts(),
            OP_EXPIRE => 6,
            OP_SET => 7,
            OP_INITIALIZE => 3 + self.settings_parts(),
            code => self.account_parts(code)?,
        };
        if parts != expected {
            return Err(self.malformed("the parts of its operation"));
        }
        self.operands(operation)
    }

    fn operands(&mut self, operation: u8) -> Result<Command, DecodeError> {
        Ok(match operation {
            OP_SET => Command::Set {
                key: self.key()?,
                value: self.binary("a value")?,
                expiry: self.expiry()?,
                condition: self.condition()?,
            },
            OP_DELETE => Command::Delete { key: self.key()?, condition: self.condition()? },
            OP_EXPIRE => {
                Command::Expire { key: self.key()?, expiry: self.expiry()?, condition: self.condition()? }
            }
            OP_ADD => Command::Add { key: self.key()?, by: self.sint("a number to add")? },
            OP_CLEAR => Command::Clear,
            OP_CONFIGURE => Command::Configure(self.settings()?),
            OP_INITIALIZE => {
                let high = u128::from(self.uint("a seed")?);
                let low = u128::from(self.uint("a seed")?);
                let settings = self.settings()?.applied_to(Settings::default());
                Command::Initialize { hash_seed: high << 64 | low, settings }
            }
            OP_RAISE => Command::Raise(self.level()?),
            OP_SHARD => self.shard_change()?.into(),
            code => Command::Account(self.account_change(code)?),
        })
    }

    fn settings_parts(&self) -> usize {
        if self.level >= Level::VOTERS { 5 } else { 4 }
    }

    pub(super) fn level(&mut self) -> Result<Level, DecodeError> {
        let level = self.uint("a level")?;
        u16::try_from(level).map(Level).map_err(|_| DecodeError::Unknown { what: "level", code: level })
    }

    fn settings(&mut self) -> Result<SettingsChange, DecodeError> {
        Ok(SettingsChange {
            max_bytes: self.optional("max_bytes")?,
            max_keys: self.optional("max_keys")?,
            eviction: self.eviction()?,
            max_value_bytes: self.optional("max_value_bytes")?,
            voters: if self.level >= Level::VOTERS { self.optional("voters")? } else { None },
        })
    }

    fn eviction(&mut self) -> Result<Option<Eviction>, DecodeError> {
        let Some(code) = self.optional("an eviction policy")? else { return Ok(None) };
        let policy = usize::try_from(code).ok().and_then(|code| Eviction::ALL.get(code));
        policy.copied().map(Some).ok_or(DecodeError::Unknown { what: "eviction policy", code })
    }

    fn expiry(&mut self) -> Result<Expiry, DecodeError> {
        let code = self.code("an expiry")?;
        let value = self.uint("a time")?;
        match code {
            EXPIRY_NEVER if value == 0 => Ok(Expiry::Never),
            EXPIRY_KEEP if value == 0 => Ok(Expiry::Keep),
            EXPIRY_AFTER => {
                Ttl::from_millis(value).map(Expiry::After).map_err(|_| self.malformed("a time to live"))
            }
            EXPIRY_AT => Ok(Expiry::At(Timestamp(value))),
            EXPIRY_NEVER | EXPIRY_KEEP => Err(self.malformed("an expiry without a time")),
            code => Err(unknown("expiry", code)),
        }
    }

    fn condition(&mut self) -> Result<Condition, DecodeError> {
        let code = self.code("a condition")?;
        let value = self.uint("a version")?;
        let condition = match code {
            CONDITION_ALWAYS => Condition::Always,
            CONDITION_ABSENT => Condition::Absent,
            CONDITION_PRESENT => Condition::Present,
            CONDITION_VERSION => return Ok(Condition::Version(Version(value))),
            CONDITION_PERSISTENT if self.level >= Level::ACCOUNTS => Condition::Persistent,
            CONDITION_VOLATILE if self.level >= Level::ACCOUNTS => Condition::Volatile,
            CONDITION_STRING if self.level >= Level::TYPES => Condition::String,
            CONDITION_ABSENT_OR_STRING if self.level >= Level::TYPES => Condition::AbsentOrString,
            code => return Err(unknown("condition", code)),
        };
        if value == 0 { Ok(condition) } else { Err(self.malformed("a condition without a version")) }
    }

    #[inline]
    pub(super) fn code(&mut self, what: &'static str) -> Result<u8, DecodeError> {
        let code = self.uint(what)?;
        u8::try_from(code).map_err(|_| DecodeError::Unknown { what: "code", code })
    }
}

pub(super) fn unknown(what: &'static str, code: u8) -> DecodeError {
    DecodeError::Unknown { what, code: u64::from(code) }
}
