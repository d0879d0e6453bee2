//! Writes the items of a file or of a replication snapshot to the target.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::error::{Error, KeyError};
use super::options::Options;
use super::report::Report;
use super::server::layout::Layout;
use super::server::libraries;
use super::server::link::{bytes, count};
use super::server::order::Turn;
use super::server::store::{EVICTED, Store, now_ms};
use super::server::value::{TEXT_END, stable_hash};
use super::server::write::{self, CONFLICT};
use crate::engine::rdb::{self, Head, Item, Piece, Visit, payload};
use crate::engine::store;
use crate::model::{ClockOffset, Database, Kind, glob};
use crate::tools::client::{Cmd, ErrorKind, Value, cmd};

/// The size of a pipeline.
const BATCH_KEYS: usize = 8_000;
const BATCH_BYTES: usize = 1 << 20;

/// The label of the temporary key of a large collection.
const LABEL: &str = "load";

/// A key that one command writes.
struct Small {
    head: Head,
    is_string: bool,
    /// The string, or the payload for RESTORE.
    value: Vec<u8>,
}

/// A large collection or a long string whose pieces are arriving.
struct Large {
    copy: Vec<u8>,
    failure: Option<String>,
}

pub(super) struct Loader<'a> {
    target: &'a mut Store,
    layout: &'a Layout,
    options: &'a Options,
    report: Report,
    batch: Vec<Small>,
    batch_bytes: usize,
    /// The batch whose replies are outstanding.
    sent: Vec<Small>,
    large: Option<Large>,
    /// The latest turn of a key so far.
    turn: Turn,
    evicted: u64,
    /// The time of the target.
    now_ms: u64,
    /// Takes the deadlines of the source to that time.
    offset: ClockOffset,
    /// The number of keys that the target must have, by the minute of their deadline.
    expected: BTreeMap<u64, u64>,
    /// The number of these keys that may end with their last field.
    expiring_hashes: u64,
}

impl<'a> Loader<'a> {
    pub(super) fn new(
        target: &'a mut Store,
        layout: &'a Layout,
        options: &'a Options,
    ) -> Result<Loader<'a>, Error> {
        let evicted = target.info("stats")?.number("evicted_keys");
        Ok(Loader {
            now_ms: target.deadline_ms(now_ms()),
            offset: target.offset,
            target,
            layout,
            options,
            report: Report::default(),
            batch: Vec::new(),
            batch_bytes: 0,
            sent: Vec::new(),
            large: None,
            turn: Turn::Data,
            evicted,
            expected: BTreeMap::new(),
            expiring_hashes: 0,
        })
    }

    /// For a source whose deadlines are in the cluster time of the target.
    pub(super) fn expect_cluster_time(&mut self) {
        self.offset = self.target.voters_offset.reversed();
    }

    /// Writes all items that `read` yields. A failure of the target takes precedence over its result.
    pub(super) fn run(
        mut self,
        read: impl FnOnce(&mut Visit<'_>) -> Result<(), Error>,
    ) -> Result<Report, Error> {
        let mut stop = None;
        let result = read(&mut |item| {
            item.in_cluster_time(self.offset, |item| self.take(item)).map_err(|failure| {
                stop = Some(failure);
                rdb::Error::Stopped
            })
        });
        let discarded = self.receive().and_then(|()| self.discard_large());
        stop.map_or(result, Err).and(discarded)?;
        self.flush()?;
        self.check_count()?;
        Ok(self.report)
    }

    fn take(&mut self, item: Item<'_>) -> Result<(), Error> {
        if let Item::Piece(head, piece) | Item::Last(head, piece) = &item
            && Turn::of(piece.kind, &head.key) > self.turn
        {
            // A large key passes the batch, and shards run their parts of a batch side by side.
            self.flush()?;
            self.turn = Turn::of(piece.kind, &head.key);
        }
        match item {
            // A failure that names no key may concern the chosen ones.
            Item::Skipped(head, reason) if head.key.is_empty() && self.large.is_none() => {
                self.report.omit_key(head.database, &[], &reason)
            }
            Item::String(head, _) | Item::Piece(head, _) | Item::Last(head, _) | Item::Skipped(head, _)
                if !self.is_wanted(head) => {}
            Item::String(head, string) if write::is_long(string) => self.write_long(head, string)?,
            Item::String(head, string) => self.push(head, true, string.to_vec())?,
            Item::Last(_, piece) if self.large.is_none() && piece.elements.is_empty() => {}
            Item::Last(head, piece) if self.large.is_none() => {
                self.expiring_hashes += u64::from(!piece.deadlines.is_empty());
                self.push(head, false, payload::encode_piece(&piece))?;
            }
            Item::Piece(head, piece) => self.append(head, &piece)?,
            Item::Last(head, piece) => {
                self.append(head, &piece)?;
                self.expiring_hashes += u64::from(piece.kind == Kind::Hash);
                self.publish(head)?;
            }
            Item::Skipped(head, reason) => {
                self.discard_large()?;
                self.report.omit_key(head.database, &head.key, &reason);
            }
            Item::Library(source) if self.options.pattern.is_none() && self.options.only.is_none() => {
                self.receive()?;
                libraries::copy(source, &mut self.target.link, self.options.overwrite, &mut self.report)?;
            }
            Item::Library(_) | Item::Aux(..) => {}
        }
        Ok(())
    }

    fn is_wanted(&self, head: &Head) -> bool {
        head.deadline.is_none_or(|deadline| deadline.0 > self.now_ms)
            && self.options.database.is_none_or(|only| u64::from(only) == head.database)
            && self.options.only.as_ref().is_none_or(|only| *only == head.key)
            && self
                .options
                .pattern
                .as_ref()
                .is_none_or(|pattern| glob::matches(pattern.as_bytes(), &head.key))
    }

    /// Checks a key, and selects its database.
    fn admit(&mut self, head: &Head) -> Result<Database, KeyError> {
        let database = Database::new(head.database).map_err(|_| write::no_database())?;
        write::check_key(&head.key)?;
        if u64::from(self.target.database) != head.database {
            self.flush()?;
            self.target.select(database.number().into())?;
        }
        Ok(database)
    }

    fn push(&mut self, head: &Head, is_string: bool, value: Vec<u8>) -> Result<(), Error> {
        if let Err(error) = self.admit(head) {
            return self.settle(head, Err(error));
        }
        if self.batch.len() >= BATCH_KEYS || self.batch_bytes + value.len() > BATCH_BYTES {
            self.send()?;
        }
        self.batch_bytes += head.key.len() + value.len();
        self.batch.push(Small { head: head.clone(), is_string, value });
        Ok(())
    }

    fn flush(&mut self) -> Result<(), Error> {
        self.send()?;
        self.receive()
    }

    /// Sends the batch. The target writes it while the next one is decoded.
    fn send(&mut self) -> Result<(), Error> {
        let commands: Vec<_> = self.batch.iter().map(|small| self.command(small)).collect();
        self.receive()?;
        self.target.link.send(&commands)?;
        self.sent = std::mem::take(&mut self.batch);
        self.batch_bytes = 0;
        Ok(())
    }

    /// Reads the replies to the last batch. Call this before any other command.
    fn receive(&mut self) -> Result<(), Error> {
        let sent = std::mem::take(&mut self.sent);
        if sent.is_empty() {
            return Ok(());
        }
        for (small, reply) in sent.iter().zip(self.target.link.receive(sent.len())?) {
            let is_taken = reply
                .as_ref()
                .map_or_else(|reason| reason.kind == ErrorKind::KeyExists, |ok| *ok == Value::Nil);
            let outcome = match small.is_string {
                _ if !is_taken => reply.map(|_| true).map_err(KeyError::Omit),
                true => self
                    .expect_equal(&small.head, Some(store::Value::String(Bytes::from(small.value.clone())))),
                false => self.expect_equal(&small.head, payload::decode(&small.value).ok()),
            };
            self.settle(&small.head, outcome)?;
        }
        self.now_ms = self.target.deadline_ms(now_ms());
        self.target.check_evictions(self.evicted)
    }

    fn command(&self, Small { head, is_string, value }: &Small) -> Cmd {
        let (deadline_ms, overwrite) = (head.deadline.map(|deadline| deadline.0), self.options.overwrite);
        if *is_string {
            return write::set(&head.key, deadline_ms, std::slice::from_ref(value), overwrite);
        }
        let mut restore = cmd("RESTORE");
        restore.arg(&head.key).arg(deadline_ms.unwrap_or(0)).arg(value).arg("ABSTTL");
        restore.arg(overwrite.then_some("REPLACE")).take()
    }

    fn append(&mut self, head: &Head, piece: &Piece) -> Result<(), Error> {
        self.receive()?;
        let mode = if self.large.is_some() { "APPEND" } else { "REPLACE" };
        let mut large = self.large.take().unwrap_or(Large { copy: Vec::new(), failure: None });
        let mut written = Ok(());
        if large.failure.is_none() {
            let payload = payload::encode_piece(piece);
            written = self.admit(head).and_then(|database| {
                let label = copy_label(&self.options.source, &head.key);
                large.copy = self.layout.beside(database, &head.key, &label);
                self.target.link.call(cmd("RESTORE").arg(&large.copy).arg(0).arg(payload).arg(mode)).map(drop)
            });
        }
        let large = self.large.insert(large);
        if let Err(error) = written {
            large.failure = Some(error.into_reason()?);
        }
        Ok(())
    }

    fn write_long(&mut self, head: &Head, string: &[u8]) -> Result<(), Error> {
        self.receive()?;
        let mut copy = Vec::new();
        let written = self.admit(head).and_then(|database| {
            write::check_size(string.len() as u64)?;
            copy = self.layout.beside(database, &head.key, &copy_label(&self.options.source, &head.key));
            write::long_string(&mut self.target.link, &copy, string)
        });
        let large = self.large.insert(Large { copy, failure: None });
        large.failure = written.err().map(KeyError::into_reason).transpose()?;
        self.publish(head)
    }

    fn publish(&mut self, head: &Head) -> Result<(), Error> {
        let Large { copy, failure } = self.large.as_ref().expect("a piece was appended");
        let (copy, deadline_ms) = (copy.clone(), head.deadline.map(|deadline| deadline.0));
        let commands = write::publication(&copy, &head.key, deadline_ms, self.options.overwrite);
        let renamed =
            failure.clone().map_or_else(|| self.target.link.all(&commands), |reason| Err(reason.into()));
        let outcome = match renamed {
            Ok(Value::Int(0)) => self.dump(&copy).and_then(|value| self.expect_equal(head, value)),
            // The deadline has passed before the rename.
            Err(KeyError::Omit(reason)) if reason.kind == ErrorKind::NoSuchKey => Ok(true),
            renamed => renamed.map(|_| true),
        };
        self.discard_large()?;
        self.settle(head, outcome)?;
        self.target.check_evictions(self.evicted)
    }

    fn discard_large(&mut self) -> Result<(), Error> {
        match self.large.take().filter(|large| !large.copy.is_empty()) {
            Some(large) => self.target.link.require(cmd("UNLINK").arg(large.copy)).map(drop),
            None => Ok(()),
        }
    }

    fn dump(&mut self, key: &[u8]) -> Result<Option<store::Value>, KeyError> {
        Ok(payload::decode(&bytes(self.target.link.call(cmd("DUMP").arg(key))?)).ok())
    }

    /// Returns false, for a key that was not written, if the target has this value and the deadline already.
    fn expect_equal(&mut self, head: &Head, value: Option<store::Value>) -> Result<bool, KeyError> {
        let deadline_ms = count(&self.target.link.call(cmd("PEXPIRETIME").arg(&head.key))?);
        let is_equal = match (value, self.dump(&head.key)?) {
            (Some(store::Value::String(one)), Some(store::Value::String(other))) => one == other,
            (Some(store::Value::Collection(one)), Some(store::Value::Collection(other))) => {
                let [one, other] = [one, other].map(|all| {
                    let all = all.without_expired(crate::model::Timestamp(self.now_ms)).unwrap_or(all);
                    (all.kind(), all.hash(), all.deadlines_hash())
                });
                one == other
            }
            _ => false,
        };
        let is_equal = is_equal && deadline_ms == head.deadline.map(|deadline| deadline.0);
        if is_equal { Ok(false) } else { Err(CONFLICT.to_owned().into()) }
    }

    /// Counts or lists a key. The outcome tells whether it was written.
    fn settle(&mut self, head: &Head, outcome: Result<bool, KeyError>) -> Result<(), Error> {
        match outcome {
            Ok(true) => self.report.copied += 1,
            Ok(false) => self.report.skipped += 1,
            Err(error) => {
                self.report.omit_key(head.database, &head.key, &error.into_reason()?);
                return Ok(());
            }
        }
        *self.expected.entry(head.deadline.map_or(u64::MAX, |deadline| deadline.0 / 60_000)).or_default() +=
            1;
        Ok(())
    }

    /// INFO shows the evictions of one shard, so this counts the keys of all.
    fn check_count(&mut self) -> Result<(), Error> {
        let present = self.target.count_keys()?;
        let expected: u64 =
            self.expected.range(self.target.deadline_ms(now_ms()) / 60_000 + 2..).map(|(_, keys)| keys).sum();
        if present + self.expiring_hashes < expected {
            return Err(Error::Rejected(EVICTED.to_owned()));
        }
        self.report.verified = self.report.copied + self.report.skipped;
        Ok(())
    }
}

/// The label of a key's temporary copy. Imports of different files or keys may run together, and a second run of the same
/// import replaces the copy that the first has left.
fn copy_label(source: &str, key: &[u8]) -> String {
    let hash = stable_hash(&[source.as_bytes(), TEXT_END, &(key.len() as u64).to_le_bytes(), key]);
    format!("{LABEL}:{hash:016x}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_temporary_copy_has_the_name_that_0_3_gave_it() {
        assert_eq!(copy_label("dump.rdb", b"key"), "load:5360ceed67e75a0b");
    }
}
