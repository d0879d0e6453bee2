//! The two passes over the keys of a database: the copy, and the comparison.

use std::collections::{BTreeSet, HashMap};

use super::error::{Error, KeyError};
use super::options::Options;
use super::report::Report;
use super::server::layout::{Layout, MARK, is_internal};
use super::server::link::Reply;
use super::server::order::Turn;
use super::server::store::{PART_BYTES, Store, now_ms, part_elements};
use super::server::value::{Detail, Entry, Kind, Words, hash, stable_text_hash};
use super::server::write::CONFLICT;
use super::server::{stream, write};
use crate::model::limits::MAX_VALUE_BYTES;
use crate::model::{Database, Timestamp};
use crate::tools::client::{Cmd, ErrorKind, Value, cmd};

/// Deadlines this close to the present, or to a deadline that is computed from a TTL, count as the same time.
const CLOCK_TOLERANCE_MS: u64 = 2_000;

const CHANGED: &str = "changed during the import; stop the writers, and run it again with --overwrite";
const DELETED: &str = "deleted from the source during the import, but still in the target";
const SURPLUS: &str = "only the target has it: delete it there, and run the import again";

/// The last step for a key.
#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    /// It is copied in a later scan.
    Waiting(Turn),
    Visited,
    Compared,
    Listed,
}

/// A key of the source, and its entries on both sides.
struct Pair {
    key: Vec<u8>,
    source: Entry,
    target: Option<Entry>,
}

/// A running import.
pub(super) struct Passes {
    pub(super) source: Store,
    pub(super) target: Store,
    pub(super) report: Report,
    pub(super) overwrite: bool,
    pub(super) pattern: Option<String>,
    pub(super) detail: Detail,
    /// The turns for which keys wait.
    pub(super) turns: BTreeSet<Turn>,
    layout: Layout,
    database: Database,
    /// The start of the labels of temporary keys. It names the source and the pattern, so that imports can run together.
    prefix: String,
    /// The start time and a counter make the names of temporary keys unique.
    started_ms: u64,
    copies: u64,
    /// By a 128-bit hash of database and key, so that memory does not grow with the length of keys.
    states: HashMap<[u64; 2], State>,
}

impl Passes {
    pub(super) fn new(source: Store, target: Store, layout: Layout, options: &Options) -> Passes {
        Passes {
            prefix: format!(
                "{:016x}:",
                stable_text_hash(
                    &(source.link.address.clone() + options.pattern.as_deref().unwrap_or_default())
                )
            ),
            source,
            target,
            report: Report::default(),
            overwrite: options.overwrite,
            pattern: options.pattern.clone(),
            detail: Detail::All,
            turns: BTreeSet::new(),
            layout,
            database: Database::DEFAULT,
            started_ms: now_ms(),
            copies: 0,
            states: HashMap::new(),
        }
    }

    /// Selects a database on both sides.
    pub(super) fn select(&mut self, database: Database) -> Result<(), KeyError> {
        self.target.select(database.number().into())?;
        self.source.select(database.number().into()).map_err(KeyError::into_fatal)?;
        self.database = database;
        Ok(())
    }

    /// Ends a run. Further passes begin anew.
    pub(super) fn take_report(&mut self) -> Report {
        self.states.clear();
        std::mem::take(&mut self.report)
    }

    /// Deletes the temporary keys of this run and of interrupted ones.
    pub(super) fn remove_temporary_keys(&mut self) -> Result<(), Error> {
        self.target.remove_matching(&format!("*{MARK}{}*", self.prefix))
    }

    /// Copies those keys of a page whose turn it is: the small ones in one pipeline, the large ones one by one.
    pub(super) fn copy(&mut self, mut keys: Words, turn: Turn) -> Result<(), Error> {
        let due = (turn != Turn::Data).then_some(State::Waiting(turn));
        keys.retain(|key| self.state(key) == due && self.advance(key, State::Visited));
        let mut commands = Vec::new();
        let mut small = Vec::new();
        for pair in self.pairs(keys)? {
            let own_turn = Turn::of(pair.source.kind.into(), &pair.key);
            if own_turn > turn {
                self.advance(&pair.key, State::Waiting(own_turn));
                self.turns.insert(own_turn);
                continue;
            }
            match self.plan(&pair) {
                Ok(own) if own.is_empty() => {}
                Ok(own) => {
                    small.push((pair.key, own.len()));
                    commands.extend(own);
                }
                Err(error) => self.list_or_stop(&pair.key, error)?,
            }
        }
        let mut replies = self.target.link.pipeline(&commands)?.into_iter();
        for (key, length) in small {
            self.settle(&key, replies.by_ref().take(length).collect());
        }
        Ok(())
    }

    /// Returns the commands that write a small key. Handles any other key at once.
    fn plan(&mut self, pair: &Pair) -> Result<Vec<Cmd>, KeyError> {
        let Pair { key, source, target } = pair;
        if self.is_equal(pair)? {
            self.report.skipped += 1;
            return Ok(Vec::new());
        }
        if target.is_some() && !self.overwrite {
            return Err(CONFLICT.to_owned().into());
        }
        self.copies += 1;
        let copy = self.layout.beside(
            self.database,
            key,
            &format!("{}{}:{}", self.prefix, self.started_ms, self.copies),
        );
        let deadline_ms = source.deadline_ms.map(|wall_ms| self.target.deadline_ms(wall_ms));
        let publication = write::publication(&copy, key, deadline_ms, self.overwrite);
        let last = match (&source.words, source.kind) {
            (Some(value), Kind::String) => {
                return Ok(vec![write::set(key, deadline_ms, value, self.overwrite)]);
            }
            // A single command adds all elements. If it fails, the rename finds no key.
            (Some(words), kind) => {
                return Ok([write::additions(&copy, kind, words, usize::MAX), publication].concat());
            }
            (None, Kind::String) if source.length <= MAX_VALUE_BYTES => self.read_long_string(key, source)?,
            (None, _) => {
                if let Err(error) = self.copy_in_parts(key, source, &copy) {
                    self.target.link.call(cmd("UNLINK").arg(&copy))?;
                    return Err(error);
                }
                publication
            }
        };
        let replies = self.target.link.pipeline(&last)?;
        self.settle(key, replies);
        Ok(Vec::new())
    }

    /// Returns the command that writes the string, or none if the key is gone.
    fn read_long_string(&mut self, key: &[u8], entry: &Entry) -> Result<Vec<Cmd>, KeyError> {
        let mut commands = Vec::new();
        let deadline_ms = entry.deadline_ms.map(|wall_ms| self.target.deadline_ms(wall_ms));
        self.source.parts(key, entry, |value, _| {
            commands
                .extend((!value.is_empty()).then(|| write::set(key, deadline_ms, &value, self.overwrite)));
            Ok(write::check_sizes(&value)?)
        })?;
        Ok(commands)
    }

    /// Fills `copy`, and checks it: the parts of a value that changes meanwhile may not fit together.
    fn copy_in_parts(&mut self, key: &[u8], entry: &Entry, copy: &[u8]) -> Result<(), KeyError> {
        let offset = self.target.offset;
        let target = &mut self.target.link;
        if entry.kind == Kind::Stream {
            stream::copy(&mut self.source.link, key, part_elements(entry), target, copy)?;
        } else if entry.kind == Kind::String {
            write::check_size(entry.length)?;
            self.source.parts(key, entry, |value, _| {
                value.iter().try_for_each(|string| write::long_string(target, copy, string))
            })?;
        } else {
            self.source.parts(key, entry, |words, deadlines| {
                write::check_sizes(&words)?;
                let commands = write::additions(copy, entry.kind, &words, PART_BYTES);
                commands.iter().try_for_each(|command| target.call(command).map(drop))?;
                let expire = |(field, deadline): (&Vec<u8>, Option<u64>)| {
                    let deadline = offset.to_cluster(Timestamp(deadline?));
                    Some(cmd("HPEXPIREAT").arg(copy).arg(deadline.0).arg("FIELDS").arg(1).arg(field).take())
                };
                write::send(target, words.iter().step_by(2).zip(deadlines).filter_map(expire))
            })?;
        }
        let is_same = self.has_same_value((key, entry), (copy, entry))?;
        if is_same { Ok(()) } else { Err(CHANGED.to_owned().into()) }
    }

    /// Counts or lists a key, by the replies to the commands that write it.
    fn settle(&mut self, key: &[u8], replies: Vec<Reply>) {
        match replies.into_iter().try_fold(None, |_, reply| reply.map(Some)) {
            Ok(None) => {}
            Ok(Some(Value::Nil | Value::Int(0))) => self.list(key, CONFLICT),
            Ok(Some(_)) => self.report.copied += 1,
            // The deadline has passed before the rename.
            Err(reason) if reason.kind == ErrorKind::NoSuchKey => {}
            Err(reason) => self.list(key, &reason.text),
        }
    }

    /// Compares a page of the keys of the source.
    pub(super) fn compare(&mut self, mut keys: Words) -> Result<(), Error> {
        keys.retain(|key| matches!(self.state(key), None | Some(State::Visited | State::Waiting(_))));
        for pair in self.pairs(keys)? {
            if !self.advance(&pair.key, State::Compared) {
                continue;
            }
            match self.is_equal(&pair) {
                Ok(true) => self.report.verified += 1,
                Ok(false) | Err(KeyError::Omit(_)) if expires_now(&pair.source) => {}
                Ok(false) => self.list(&pair.key, CHANGED),
                Err(error) => self.list_or_stop(&pair.key, error)?,
            }
        }
        Ok(())
    }

    /// Counts the keys that only the target has. Lists those that the source had during the copy, or all of a replica.
    pub(super) fn find_surplus(&mut self, database: Database) -> Result<(), Error> {
        if let Err(error) = self.target.select(database.number().into()) {
            return error.into_reason().map(drop);
        }
        self.database = database;
        let is_replica = self.detail == Detail::Replicated;
        let mut cursor = Some("0".to_owned());
        while let Some(mut keys) = self.target.scan(&mut cursor, self.pattern.as_deref().unwrap_or("*"))? {
            keys.retain(|key| !is_internal(key));
            self.report.only_in_target += keys.iter().filter(|key| self.state(key).is_none()).count() as u64;
            keys.retain(|key| {
                self.state(key)
                    .map_or(is_replica, |state| matches!(state, State::Visited | State::Waiting(_)))
            });
            for (key, found) in keys.iter().zip(self.target.look(&keys)?) {
                if found.is_ok_and(|entry| entry.is_some_and(|entry| !expires_now(&entry))) {
                    self.list(key, if is_replica { SURPLUS } else { DELETED });
                }
            }
        }
        Ok(())
    }

    /// Reads keys on both sides. Lists those that cannot be read, and drops those that the source no longer has.
    fn pairs(&mut self, mut keys: Words) -> Result<Vec<Pair>, Error> {
        keys.retain(|key| write::check_key(key).map_err(|reason| self.list(key, &reason)).is_ok());
        let sides = self.source.look(&keys)?.into_iter().zip(self.target.look(&keys)?);
        let mut pairs = Vec::new();
        for (key, sides) in keys.into_iter().zip(sides) {
            match sides {
                (Ok(None), _) => {}
                (Err(reason), _) | (_, Err(reason)) => self.list(&key, &reason.text),
                (Ok(Some(source)), Ok(target)) => pairs.push(Pair { key, source, target }),
            }
        }
        Ok(pairs)
    }

    fn is_equal(&mut self, Pair { key, source, target }: &Pair) -> Result<bool, KeyError> {
        let Some(target) = target else { return Ok(false) };
        let is_exact =
            self.source.has_deadlines && self.source.offset.is_zero() && self.target.offset.is_zero();
        let tolerance_ms = if is_exact { 0 } else { CLOCK_TOLERANCE_MS };
        let has_same_deadline = match (source.deadline_ms, target.deadline_ms) {
            (Some(one), Some(other)) => one.abs_diff(other) <= tolerance_ms,
            (one, other) => one == other,
        };
        // The length of a hash may include expired fields. A HyperLogLog is small, and has several encodings.
        Ok(has_same_deadline
            && source.kind == target.kind
            && (source.length == target.length
                || source.kind == Kind::Hash
                || source.words.is_some() && target.words.is_some())
            && self.has_same_value((key, source), (key, target))?)
    }

    /// Ignores the fields of a hash that one side may expire before the other is read.
    fn has_same_value(&mut self, source: (&[u8], &Entry), target: (&[u8], &Entry)) -> Result<bool, KeyError> {
        let horizon_ms = now_ms() + CLOCK_TOLERANCE_MS;
        Ok(self.source.fingerprint(source, horizon_ms, self.detail)?
            == self.target.fingerprint(target, horizon_ms, self.detail)?)
    }

    fn list_or_stop(&mut self, key: &[u8], error: KeyError) -> Result<(), Error> {
        self.list(key, &error.into_reason()?);
        Ok(())
    }

    fn list(&mut self, key: &[u8], reason: &str) {
        if self.advance(key, State::Listed) {
            self.report.omit_key(self.database.number().into(), key, reason);
        }
    }

    /// Returns false if the key has this state already, or is listed: SCAN may return a key twice.
    fn advance(&mut self, key: &[u8], state: State) -> bool {
        let is_new = self.state(key).is_none_or(|present| present != state && present != State::Listed);
        if is_new {
            self.states.insert(self.id(key), state);
        }
        is_new
    }

    fn state(&self, key: &[u8]) -> Option<State> {
        self.states.get(&self.id(key)).copied()
    }

    fn id(&self, key: &[u8]) -> [u64; 2] {
        [0_u8, 1].map(|half| hash((half, self.database.number(), key)))
    }
}

/// Whether one side may have expired the key before the other.
fn expires_now(entry: &Entry) -> bool {
    entry.deadline_ms.is_some_and(|deadline_ms| deadline_ms <= now_ms() + CLOCK_TOLERANCE_MS)
}
