//! The part of the target that one import owns: its databases, its position and its offsets.

use super::replica::Position;
use crate::model::{Database, HashSlot};
use crate::tools::client::{Value, cmd};
use crate::tools::import::error::{Error, KeyError};
use crate::tools::import::replay::destination;
use crate::tools::import::server::layout::{Layout, MARK, is_internal};
use crate::tools::import::server::layout_hash::LayoutHash;
use crate::tools::import::server::link::{count, items, text};
use crate::tools::import::server::store::Store;
use crate::tools::import::server::value::{Words, is, is_any, number};

/// Positions are in the database that applications use least.
const POSITION_DATABASE: u32 = Database::COUNT as u32 - 1;

/// The label of the key that has the offset of a slot.
const OFFSET_LABEL: &str = "offset";

/// The state of an import, as the target stores it.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum Stage {
    Absent,
    /// The target has a part of a snapshot with this replication ID.
    Loading(String),
    At(Position),
    /// The stream cannot continue.
    Void,
}

pub(super) struct Scope {
    only: Option<u32>,
    pub(super) layout: Layout,
    /// A position is void in another layout, whose offsets are in other keys.
    layout_hash: LayoutHash,
}

impl Scope {
    pub(super) fn new(only: Option<u32>, layout: Layout) -> Scope {
        Scope { only, layout_hash: layout.hash(), layout }
    }

    pub(super) fn covers(&self, database: u64) -> bool {
        self.only.is_none_or(|only| u64::from(only) == database)
    }

    /// The effect of a command on these databases. The comparison copies a key that arrives from another database.
    pub(super) fn narrow(&self, database: u64, words: Words) -> Option<Words> {
        if is(&words, "swapdb") {
            let is_affected = words.iter().filter_map(|word| number(word)).any(|one| self.covers(one));
            return is_affected.then_some(words);
        }
        match destination(&words) {
            _ if !self.covers(database) => is_any(&words, "flushall function").then_some(words),
            Some(other) if !self.covers(other) => {
                is(&words, "move").then(|| vec![b"DEL".to_vec(), words[1].clone()])
            }
            _ => Some(words),
        }
    }

    /// The database and the key for the offset of a slot.
    pub(super) fn offset_key(&self, slot: HashSlot) -> (u32, Vec<u8>) {
        let only = self.only.and_then(|only| Database::new(only).ok());
        let (database, key) = match only {
            Some(only) => self.layout.in_slot_of(&[only], slot, OFFSET_LABEL),
            None => self.layout.in_slot(slot, OFFSET_LABEL),
        };
        (database.number().into(), key)
    }

    pub(super) fn stage(&self, target: &mut Store) -> Result<Stage, Error> {
        select(target, POSITION_DATABASE)?;
        let stored = text(target.link.require(cmd("GET").arg(position_key(self.only)))?);
        Ok(match stored.split([' ', ':']).collect::<Vec<_>>()[..] {
            [""] => Stage::Absent,
            ["loading", history] => Stage::Loading(history.to_owned()),
            [history, offset, database, layout]
                if layout.parse().is_ok_and(|stored| self.layout_hash.matches(stored))
                    && let (Ok(offset), Ok(database)) = (offset.parse(), database.parse()) =>
            {
                Stage::At(Position { history: history.to_owned(), offset, database })
            }
            _ => Stage::Void,
        })
    }

    pub(super) fn set_stage(&self, target: &mut Store, stage: &Stage) -> Result<(), Error> {
        select(target, POSITION_DATABASE)?;
        let value = self.encode(stage);
        let name = if value.is_some() { "SET" } else { "DEL" };
        target.link.require(cmd(name).arg(position_key(self.only)).arg(value)).map(drop)
    }

    /// Whether another import has a position for some of these databases.
    pub(super) fn overlaps(&self, target: &mut Store) -> Result<bool, Error> {
        select(target, POSITION_DATABASE)?;
        let others = if self.only.is_some() { vec![None] } else { self.databases().map(Some).collect() };
        let keys = Vec::from_iter(others.into_iter().map(position_key));
        Ok(count(&target.link.require(cmd("EXISTS").arg(keys))?) != Some(0))
    }

    pub(super) fn has_data(&self, target: &mut Store) -> Result<bool, Error> {
        for database in self.databases() {
            select(target, database)?;
            let mut cursor = Some("0".to_owned());
            while let Some(keys) = target.scan(&mut cursor, "*")? {
                if !keys.iter().all(|key| is_internal(key)) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Empties one of these databases, or all. The positions of all imports stay.
    pub(super) fn flush(&self, target: &mut Store, only: Option<u64>) -> Result<(), Error> {
        for database in self.databases().filter(|one| only.is_none_or(|only| only == u64::from(*one))) {
            select(target, database)?;
            if database == POSITION_DATABASE {
                let positions = position_key(None);
                target.remove_where("*", |key| !key.starts_with(positions.as_bytes()))?;
            } else if count(&target.link.require(&cmd("DBSIZE"))?) != Some(0) {
                target.link.require(&cmd("FLUSHDB"))?;
            }
        }
        Ok(())
    }

    /// Deletes the offsets and the staged commands.
    pub(super) fn remove_offsets(&self, target: &mut Store) -> Result<(), Error> {
        self.databases().try_for_each(|database| {
            select(target, database)?;
            target.remove_matching(&format!("*{MARK}{OFFSET_LABEL}*"))
        })
    }

    /// Runs SWAPDB once, in one transaction with the next stage. Returns false if that is impossible.
    pub(super) fn swap(&self, target: &mut Store, words: &Words, after: &Stage) -> Result<bool, Error> {
        let exists = |word: &Vec<u8>| number(word).is_some_and(|one| Database::new(one).is_ok());
        if self.only.is_some() || self.layout.is_split() || !words[1..].iter().all(exists) {
            return Ok(false);
        }
        let key = position_key(None);
        self.remove_offsets(target)?;
        select(target, POSITION_DATABASE)?;
        target.link.require(cmd("WATCH").arg(&key))?;
        if self.stage(target)? == *after {
            return target.link.require(&cmd("UNWATCH")).map(|_| true);
        }
        let set = cmd("SET").arg(&key).arg(self.encode(after)).take();
        match target.link.all(&[cmd("MULTI"), cmd("DEL").arg(&key).take(), cmd(words), set, cmd("EXEC")]) {
            Ok(Value::Nil) => Err(Error::Unavailable("the position has changed during SWAPDB".to_owned())),
            Ok(replies) => Ok(items(replies).get(1) == Some(&Value::Okay)),
            Err(error) => error.into_reason().map(|_| false),
        }
    }

    fn encode(&self, stage: &Stage) -> Option<String> {
        Some(match stage {
            Stage::Absent => return None,
            Stage::Loading(history) => format!("loading:{history}"),
            Stage::At(Position { history, offset, database }) => {
                format!("{history} {offset} {database} {}", self.layout_hash.current)
            }
            Stage::Void => "none".to_owned(),
        })
    }

    fn databases(&self) -> impl Iterator<Item = u32> {
        (0..Database::COUNT as u32).filter(|one| self.covers(u64::from(*one)))
    }
}

pub(super) fn select(target: &mut Store, database: u32) -> Result<(), Error> {
    target.select(database).map_err(KeyError::into_fatal)
}

fn position_key(only: Option<u32>) -> String {
    format!("{MARK}position{}", only.map(|database| format!(":{database}")).unwrap_or_default())
}
