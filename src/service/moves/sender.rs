//! [`Sender`]: copies the keys of one attempt to its target.
//!
//! It walks the store once, and notes from the event feed which keys change meanwhile. It sends those again, with their
//! state at that time. A clear or a gap in the feed ends the attempt, because the target may then hold a deleted key.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use super::catalog::Moves;
use crate::engine::store::Stored;
use crate::model::codec::encode_import;
use crate::model::limits::{MAX_TRANSACTION_BYTES, MAX_VALUE_BYTES};
use crate::model::{
    Attempt, Cause, Import, Imported, Key, Operation, Outcome, Shard, Slot, SlotRange, Timestamp, Version,
    shift_deadlines,
};
use crate::platform::boxed::boxed;
use crate::raft::run_long;
use crate::service::error::Error;
use crate::service::shards::imports;

/// A chunk ends at one of these sizes, so that its apply delays no request for long.
const CHUNK_BYTES: usize = 512 << 10;
const CHUNK_IMPORTS: usize = 2_048;

/// The name under which a long import arrives begins with this much of its key, which has any prefix of a rule.
const KEPT_NAME_BYTES: usize = 1 << 10;
/// The search for such a name in the moving hash slots ends after this many.
const MAX_NAME_ATTEMPTS: u32 = 1 << 20;

/// The changed keys are sent at most this often before the freeze.
const MAX_PASSES: usize = 8;

/// The maximum number of changed keys that wait.
const MAX_CHANGED_KEYS: usize = 1 << 22;

/// The feed is read at least this often.
const FEED_INTERVAL: Duration = Duration::from_millis(50);

pub(super) const CANCELLED: &str = "the moves were cancelled";

/// Why an attempt has ended.
#[derive(Debug, thiserror::Error)]
pub(super) enum Halt {
    /// The next attempt may succeed.
    #[error("{0}")]
    Retry(String),
    /// The move is given up.
    #[error("{0}")]
    Fail(String),
}

pub(super) struct Sender<'a> {
    moves: &'a Moves,
    target: &'a Shard,
    attempt: Attempt,
    slots: &'a SlotRange,
    term: Option<u64>,
    /// The next entry of the feed.
    index: u64,
    changed: BTreeSet<Key>,
    chunks: u64,
    /// The next chunk. Its deadlines become times to live only when it is sent, after any wait for the rate limit.
    pending: Vec<(Import, Option<Timestamp>)>,
    pending_bytes: usize,
    sent_bytes: u64,
    /// The start of the copy, while the rate limit applies.
    paced_since: Option<Instant>,
}

impl From<Error> for Halt {
    fn from(error: Error) -> Halt {
        Halt::Retry(error.to_string())
    }
}

impl<'a> Sender<'a> {
    pub(super) fn new(
        moves: &'a Moves,
        target: &'a Shard,
        attempt: Attempt,
        slots: &'a SlotRange,
    ) -> Sender<'a> {
        Sender {
            moves,
            target,
            attempt,
            slots,
            term: moves.node.leading_term(),
            index: moves.node.feed().end().index,
            changed: BTreeSet::new(),
            chunks: 0,
            pending: Vec::new(),
            pending_bytes: 0,
            sent_bytes: 0,
            paced_since: None,
        }
    }

    /// Sends all keys, and then the changed ones until few are left or they do not get fewer.
    pub(super) async fn copy(&mut self) -> Result<(), Halt> {
        self.paced_since = Some(Instant::now());
        let mut cursor = Some(Slot(0));
        while let Some(from) = cursor {
            let keys;
            (keys, cursor) =
                self.moves.node.inspect(|store| store.export(self.slots, from)).ok_or(Error::NoLeader)?;
            for (key, stored) in &keys {
                self.push(key, Some(stored)).await?;
            }
            self.read_feed()?;
            tokio::task::yield_now().await;
        }
        self.flush().await?;
        self.paced_since = None;
        let mut before = u64::MAX;
        for _ in 0..MAX_PASSES {
            let bytes = self.send_changes().await?;
            if bytes < CHUNK_BYTES as u64 / 4 || bytes > before - before / 8 {
                break;
            }
            before = bytes;
        }
        Ok(())
    }

    /// Sends the keys that have changed up to the last entry that this node has applied. Returns their bytes.
    pub(super) async fn send_changes(&mut self) -> Result<u64, Halt> {
        let before = self.sent_bytes;
        self.read_feed()?;
        for key in std::mem::take(&mut self.changed) {
            let stored = self.moves.node.inspect(|store| store.fetch(&key)).ok_or(Error::NoLeader)?;
            self.push(&key, stored.as_ref()).await?;
        }
        self.flush().await?;
        Ok(self.sent_bytes - before)
    }

    async fn push(&mut self, key: &Key, stored: Option<&Stored>) -> Result<(), Halt> {
        let Some(Stored { entry, version, .. }) = stored else {
            let absent = Import {
                key: key.clone(),
                version: Version::ABSENT,
                ttl_ms: None,
                content: Imported::Absent,
            };
            return self.add(absent, None).await;
        };
        for import in imports(key, &entry.value, *version, None) {
            match import.size() > MAX_TRANSACTION_BYTES {
                true => boxed(self.add_long(import, entry.deadline)).await?,
                false => self.add(import, entry.deadline).await?,
            }
        }
        Ok(())
    }

    /// Sends an import that exceeds a transaction as a staged string, in pieces. The target then unpacks that.
    async fn add_long(&mut self, import: Import, deadline: Option<Timestamp>) -> Result<(), Halt> {
        if matches!(import.content, Imported::FieldTtls(_)) {
            return Err(Halt::Fail(format!(
                "a hash field with a TTL has a name of more than {MAX_VALUE_BYTES} bytes"
            )));
        }
        let key = self.name_beside(&import.key)?;
        let piece = |content| Import { key: key.clone(), version: import.version, ttl_ms: None, content };
        let mut rest = run_long(|| encode_import(&import));
        self.add(piece(Imported::String(rest.split_to(CHUNK_BYTES))), None).await?;
        while !rest.is_empty() {
            self.add(piece(Imported::Tail(rest.split_to(CHUNK_BYTES.min(rest.len())))), None).await?;
        }
        self.add(piece(Imported::Unpack), deadline).await
    }

    /// A name in the moving hash slots that no key has.
    fn name_beside(&self, key: &Key) -> Result<Key, Halt> {
        let map = self.moves.shards.map()?;
        let start = &key.as_bytes()[..key.as_bytes().len().min(KEPT_NAME_BYTES)];
        let boot = self.moves.node.boot_id();
        let mut names = (0..MAX_NAME_ATTEMPTS)
            .map(|number| [start, format!(":moving:{boot:016x}:{number}").as_bytes()].concat());
        let name = names.find(|name| map.catalog.rules.slot(key.database(), name).is_in(self.slots));
        let name = name.and_then(|name| Key::new(name).ok());
        Ok(name
            .ok_or(Halt::Fail("no temporary name fits the hash slots of a long value".into()))?
            .in_database(key.database()))
    }

    async fn add(&mut self, import: Import, deadline: Option<Timestamp>) -> Result<(), Halt> {
        // An import may fill a transaction by itself.
        if self.pending_bytes + import.size() > CHUNK_BYTES || self.pending.len() >= CHUNK_IMPORTS {
            self.flush().await?;
        }
        self.pending_bytes += import.size();
        self.pending.push((import, deadline));
        Ok(())
    }

    async fn flush(&mut self) -> Result<(), Halt> {
        if self.pending.is_empty() {
            return Ok(());
        }
        let now = self.moves.node.now();
        let timed = |(import, deadline): (Import, Option<Timestamp>)| Import {
            ttl_ms: deadline.map(|deadline| deadline.millis_since(now)),
            content: match import.content {
                Imported::FieldTtls(fields) => {
                    Imported::FieldTtls(shift_deadlines(&fields, |deadline| deadline.millis_since(now)))
                }
                other => other,
            },
            ..import
        };
        let imports = self.pending.drain(..).map(timed).collect();
        let (attempt, number) = (self.attempt, self.chunks);
        match self.moves.change_shard(self.target, Operation::Chunk { attempt, number, imports }).await {
            Ok(Outcome::Configured) => {}
            Ok(Outcome::OutOfMemory) | Err(Error::OutOfMemory(_)) => {
                return Err(Halt::Fail(format!("shard {} has no free memory for the keys", self.target.id)));
            }
            Ok(_) => return Err(Halt::Retry("the target has aborted the attempt".into())),
            Err(error) => return Err(error.into()),
        }
        self.chunks += 1;
        self.sent_bytes += std::mem::take(&mut self.pending_bytes) as u64;
        self.pace().await
    }

    /// Waits as long as the rate limit demands.
    async fn pace(&mut self) -> Result<(), Halt> {
        loop {
            self.read_feed()?;
            let map = self.moves.shards.map()?;
            if map.stored.is_cancelled {
                return Err(Halt::Fail(CANCELLED.into()));
            }
            let allowed_after =
                (self.sent_bytes * 1_000).checked_div(map.stored.rate_bytes).map(Duration::from_millis);
            match self.paced_since.zip(allowed_after).map(|(since, after)| since + after) {
                Some(due) if due > Instant::now() => {
                    sleep_until(due.min(Instant::now() + FEED_INTERVAL)).await
                }
                _ => return Ok(()),
            }
        }
    }

    fn read_feed(&mut self) -> Result<(), Halt> {
        let retry = |reason: &str| Halt::Retry(reason.to_owned());
        if self.moves.node.leading_term() != self.term {
            return Err(retry("this node no longer leads"));
        }
        let map = self.moves.shards.map()?;
        let missed = |_| retry("writes have outrun the event feed: raise watch.buffer_bytes");
        while let Some(events) = self.moves.node.feed().seek(&mut self.index).map_err(missed)? {
            for header in events.headers() {
                let key = events.key(header);
                if header.cause == Cause::Clear {
                    return Err(retry("a database was flushed"));
                }
                if map.catalog.rules.slot(header.database, key).is_in(self.slots) {
                    self.changed.extend(Key::new(key.to_vec()).map(|key| key.in_database(header.database)));
                }
            }
            self.index += 1;
        }
        if self.changed.len() > MAX_CHANGED_KEYS {
            Err(retry("too many keys have changed: raise the rate"))
        } else {
            Ok(())
        }
    }
}
