//! Databases, and the types of values.

use std::fmt;

use super::Slot;

/// Bits of a slot's number within its database.
const SLOT_BITS: u32 = 27;

/// One of the 16 databases. Each has its own keys. Only the first exists below [`Level::TYPES`](super::Level::TYPES).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Database(u8);

/// Two databases that exchange their keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Swap(pub(crate) Database, pub(crate) Database);

/// A number that names no database.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the database must be a number from 0 to {}", Database::COUNT - 1)]
pub(crate) struct InvalidDatabase;

impl Database {
    pub(crate) const COUNT: usize = 16;

    /// The database of every client that selects no other.
    pub(crate) const DEFAULT: Database = Database(0);

    /// Each database at its index.
    pub(crate) const EACH: [Database; Database::COUNT] = {
        let (mut each, mut at) = ([Database::DEFAULT; Database::COUNT], 0);
        while at < Database::COUNT {
            each[at] = Database(at as u8);
            at += 1;
        }
        each
    };

    pub(crate) fn new(number: impl TryInto<u8>) -> Result<Database, InvalidDatabase> {
        let number = number.try_into().ok().filter(|number| usize::from(*number) < Database::COUNT);
        number.map(Database).ok_or(InvalidDatabase)
    }

    /// Reads a number in decimal digits.
    pub(crate) fn parse(text: &str) -> Result<Database, InvalidDatabase> {
        let digits = text.bytes().all(|byte| byte.is_ascii_digit()).then_some(text);
        Database::new(digits.and_then(|digits| digits.parse::<u8>().ok()).ok_or(InvalidDatabase)?)
    }

    pub(crate) fn all() -> impl Iterator<Item = Database> {
        Database::EACH.into_iter()
    }

    pub(crate) fn number(self) -> u8 {
        self.0
    }

    pub(crate) fn index(self) -> usize {
        usize::from(self.0)
    }

    /// The store-wide number of a slot of this database. Touches, snapshots and the state hash use it.
    pub(crate) fn slot(self, local: Slot) -> Slot {
        Slot(u32::from(self.0) << SLOT_BITS | local.0)
    }

    /// The reverse of [`Database::slot`].
    pub(crate) fn locate(slot: Slot) -> Option<(Database, Slot)> {
        Some((Database::new(slot.0 >> SLOT_BITS).ok()?, Slot(slot.0 & ((1 << SLOT_BITS) - 1))))
    }
}

impl Swap {
    /// The database that has the keys of this one afterwards.
    pub(crate) fn of(self, database: Database) -> Database {
        match database {
            _ if database == self.0 => self.1,
            _ if database == self.1 => self.0,
            _ => database,
        }
    }

    /// Exchanges the two items of a table by database.
    pub(crate) fn exchange<T>(self, table: &mut [T]) {
        table.swap(self.0.index(), self.1.index());
    }
}

impl fmt::Display for Database {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The type of a value. The numbers are part of the log and of snapshots.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Kind {
    #[default]
    String = 0,
    List = 1,
    Set = 2,
    SortedSet = 3,
    Hash = 4,
    Stream = 5,
}

impl Kind {
    pub(crate) const ALL: [Kind; 6] =
        [Kind::String, Kind::List, Kind::Set, Kind::SortedSet, Kind::Hash, Kind::Stream];

    pub(crate) fn from_code(code: u8) -> Option<Kind> {
        Kind::ALL.get(usize::from(code)).copied()
    }

    /// The name that TYPE returns.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Kind::String => "string",
            Kind::List => "list",
            Kind::Set => "set",
            Kind::SortedSet => "zset",
            Kind::Hash => "hash",
            Kind::Stream => "stream",
        }
    }

    /// The type of this name, in any case.
    pub(crate) fn named(name: &[u8]) -> Option<Kind> {
        Kind::ALL.into_iter().find(|kind| name.eq_ignore_ascii_case(kind.name().as_bytes()))
    }
}
