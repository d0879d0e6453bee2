//! Watch: a client follows the changes of a key or of a prefix, on any node.
//!
//! ```text
//! Gate::watch   read barrier -> Watcher: acknowledgement, then events and progress marks, until an error
//! watchers      one task a node: repeats the barrier, and notices changes of accounts
//! ```
//!
//! Invariants:
//!
//! * A watcher gets every event after its position exactly once and in order, or [`Error::Compacted`].
//! * The events of one transaction come in one update, up to a limit on its size.
//! * Events are filtered by the grants at the time of delivery.
//! * A watch ends when its login is revoked, when the node stops, and when no barrier completes for
//!   `auth.max_stale_ms`. A silent watch therefore means that nothing has changed.
//!
//! A watcher holds no events while it waits. The listener counts each update in the memory budget: see [`EventStream`].

use std::sync::Arc;

use bytes::Bytes;
use futures_util::{Stream, stream};
use tokio::time::{Duration, Instant, sleep_until};

use super::caller::with_deadline;
use super::error::Error;
use super::gate::Gate;
use super::kv::Kv;
use super::request::{KeyPage, ListKeys};
use super::watchers::Registration;
use crate::model::limits::MAX_KEY_BYTES;
use crate::model::{
    Access, Cause, Database, Key, Kind, Listing, Position, Principal, Query, Role, Timestamp, Version,
};
use crate::raft::{Compacted, Consistency, FeedReader};

/// A watcher without events gets a progress mark after this time.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

/// An update ends with the transaction in which it reaches this size.
const UPDATE_BYTES: usize = 128 << 10;

/// An update ends at this size even within a transaction. Only changed deadlines and removals can add up to it.
const MAX_UPDATE_BYTES: usize = 32 << 20;

/// The approximate encoded size of an event without its key and value.
const EVENT_BYTES: usize = 128;

/// A watcher yields to other tasks after it has looked at this many events.
const YIELD_EVENTS: usize = 8_192;

const BEHIND: Error =
    Error::Unavailable("this node could not confirm its state for auth.max_stale_ms: resume on another node");

/// The keys of a watch.
#[derive(Clone, Debug)]
pub(crate) enum WatchKeys {
    /// All keys with this prefix; it may be empty.
    Prefix(Bytes),
    Key(Key),
}

/// Starts a watch.
#[derive(Clone, Debug)]
pub(crate) struct Watch {
    pub(crate) database: Database,
    pub(crate) keys: WatchKeys,
    /// `None` starts after the last write that was acknowledged before the request.
    pub(crate) after: Option<Position>,
    /// Whether puts carry their values.
    pub(crate) values: bool,
}

/// A change of a key.
#[derive(Clone, Debug)]
pub(crate) struct Event {
    /// The position after this event.
    pub(crate) position: Position,
    pub(crate) cause: Cause,
    pub(crate) database: Database,
    /// The type of the key; `None` for a clear.
    pub(crate) kind: Option<Kind>,
    /// Empty for a clear.
    pub(crate) key: Bytes,
    /// The new version of a written key, the last version of a removed one, or the revision after a clear.
    pub(crate) version: Version,
    /// The value of a put of a string, if the watch asked for values.
    pub(crate) value: Option<Bytes>,
    /// The deadline of a put, in cluster time.
    pub(crate) deadline: Option<Timestamp>,
    /// Whether the next event belongs to the same transaction.
    pub(crate) more: bool,
}

/// The next events of a watch. Without events it is a progress mark.
#[derive(Clone, Debug)]
pub(crate) struct Update {
    pub(crate) events: Vec<Event>,
    /// The position at which to resume.
    pub(crate) position: Position,
}

/// An extension of an HTTP response whose body is a watch. The listener counts each frame of it in the memory budget,
/// and drops a client that does not read.
#[derive(Clone, Copy)]
pub(crate) struct EventStream;

/// A running watch.
pub(crate) struct Watcher {
    gate: Arc<Gate>,
    principal: Principal,
    request: Watch,
    reader: FeedReader,
    registration: Registration,
    /// When the next progress mark is due; `None` before the acknowledgement.
    progress_due: Option<Instant>,
    is_stopped: bool,
}

impl Gate {
    /// Starts a watch.
    ///
    /// # Errors
    /// [`Error::Compacted`] if this node lacks the events after the position, and those of a linearizable read.
    pub(crate) async fn watch(
        self: &Arc<Gate>,
        principal: Principal,
        request: Watch,
    ) -> Result<Watcher, Error> {
        let kv = self.kv()?;
        let (prefix, query) = match &request.keys {
            WatchKeys::Prefix(prefix) if prefix.len() > MAX_KEY_BYTES => {
                return Err(Error::KeyTooLarge(prefix.len()));
            }
            WatchKeys::Prefix(prefix) => (&prefix[..], Query::Many(Vec::new())),
            WatchKeys::Key(key) => (key.as_bytes(), Query::Describe(key.clone())),
        };
        kv.peek(&principal, &query, Consistency::Linearizable, kv.patience()).await?;
        kv.require_database(request.database).await?;
        let end = kv.node.feed_end();
        let start = request.after.unwrap_or(end);
        if start.cluster != end.cluster {
            return Err(Error::Compacted);
        }
        let mut reader = kv.node.feed_reader(Bytes::copy_from_slice(prefix), start);
        reader.peek()?;
        let registration = kv.watchers.register(&kv.node, kv.config.accounts.max_stale)?;
        Ok(Watcher {
            gate: Arc::clone(self),
            principal,
            request,
            reader,
            registration,
            progress_due: None,
            is_stopped: false,
        })
    }
}

impl Kv {
    /// A position from which a watch misses no change that later reads on this node do not see.
    pub(crate) fn position(&self) -> Position {
        self.node.feed_end()
    }

    /// A page of keys, with a position for a watch. A filter by type may leave the page short or empty.
    pub(crate) async fn scan_with_position(
        &self,
        principal: &Principal,
        ListKeys { scan, kind, consistency }: ListKeys,
    ) -> Result<KeyPage, Error> {
        // Without the barrier, a follower's watch would repeat writes that were acknowledged before the scan.
        let deadline = self.patience();
        if scan.cursor == 0 {
            self.admits(principal)?;
            self.node.barrier(consistency, deadline).await?;
        }
        let position = self.node.feed_end();
        let (Listing { mut items, cursor }, now) =
            with_deadline(Some(deadline), self.list(principal, &scan, consistency)).await?;
        items.retain(|(_, found)| kind.is_none_or(|kind| kind == *found));
        Ok(KeyPage { items, cursor, now, position })
    }
}

impl Watcher {
    /// Waits for the next update. The first one has no events and acknowledges the watch. Cancel safe.
    ///
    /// # Errors
    /// Every error ends the watch. After [`Error::Unavailable`] the client may resume on another node.
    pub(crate) async fn next(&mut self) -> Result<Update, Error> {
        loop {
            if self.is_stopped {
                return Err(Error::Unavailable("the node is stopping"));
            }
            if self.registration.is_behind() {
                return Err(BEHIND);
            }
            let Some(progress_due) = self.progress_due else { return Ok(self.update(Vec::new())) };
            let mut events = self.read()?;
            self.authorize(&mut events)?;
            // A last update lets an idle watcher resume elsewhere from a recent position.
            self.is_stopped = self.gate.is_draining();
            if !events.is_empty() || self.is_stopped || Instant::now() >= progress_due {
                return Ok(self.update(events));
            }
            tokio::select! {
                biased;
                () = self.reader.readable() => {}
                () = self.registration.changed() => {}
                () = self.gate.drained() => {}
                () = sleep_until(progress_due) => {}
            }
        }
    }

    /// All updates, and the error that ends them.
    pub(crate) fn into_stream(self) -> impl Stream<Item = Result<Update, Error>> + Send + 'static {
        stream::unfold(Some(self), |watcher| async move {
            let mut watcher = watcher?;
            let update = watcher.next().await;
            let rest = update.is_ok().then_some(watcher);
            Some((update, rest))
        })
    }

    fn update(&mut self, events: Vec<Event>) -> Update {
        self.progress_due = Some(Instant::now() + PROGRESS_INTERVAL);
        Update { events, position: self.reader.position() }
    }

    /// Takes the next matching events from the feed.
    fn read(&mut self) -> Result<Vec<Event>, Compacted> {
        let (mut selected, mut bytes, mut seen) = (Vec::<Event>::new(), 0, 0);
        while bytes < UPDATE_BYTES
            && seen < YIELD_EVENTS
            && let Some(events) = self.reader.peek()?
        {
            let start = self.reader.position();
            let mut count = usize::MAX;
            for (ordinal, header) in events.headers().iter().enumerate().skip(start.ordinal) {
                seen += 1;
                let is_selected =
                    header.cause == Cause::Clear || self.request.keys.contains(events.key(header));
                if is_selected && header.database == self.request.database {
                    if bytes >= MAX_UPDATE_BYTES {
                        count = ordinal;
                        break;
                    }
                    let value = self.request.values.then(|| events.value(header)).flatten();
                    bytes += EVENT_BYTES + events.key(header).len() + value.as_ref().map_or(0, Bytes::len);
                    selected.push(Event {
                        position: start.after(ordinal + 1, events.headers().len()),
                        cause: header.cause,
                        database: header.database,
                        kind: (header.cause != Cause::Clear).then_some(header.kind),
                        key: events.shared_key(header),
                        version: header.version,
                        value,
                        deadline: header.deadline,
                        more: true,
                    });
                }
                if header.ends_transaction {
                    selected.last_mut().into_iter().for_each(|last| last.more = false);
                    if bytes >= UPDATE_BYTES {
                        count = ordinal + 1;
                        break;
                    }
                }
            }
            self.reader.advance(&events, count);
        }
        Ok(selected)
    }

    /// Checks the login, and removes the events that it may not read.
    fn authorize(&self, events: &mut Vec<Event>) -> Result<(), Error> {
        let kv = self.gate.kv()?;
        if self.principal == Principal::Anonymous && !kv.node.has_users() {
            return Ok(());
        }
        kv.node.known_accounts(|accounts, now| {
            let rights = accounts.rights(&self.principal, now);
            match &self.request.keys {
                WatchKeys::Prefix(_) => rights.as_role(Role::Reader)?,
                WatchKeys::Key(key) => rights.on_key(Access::Read, key.as_bytes())?,
            }
            if rights.on_all_keys(Access::Read).is_ok() {
                return Ok(());
            }
            for event in std::mem::take(events) {
                if event.cause == Cause::Clear || rights.on_key(Access::Read, &event.key).is_ok() {
                    events.push(event);
                } else if let Some(last) = events.last_mut() {
                    last.more &= event.more;
                }
            }
            Ok(())
        })
    }
}

impl WatchKeys {
    fn contains(&self, key: &[u8]) -> bool {
        match self {
            WatchKeys::Prefix(prefix) => key.starts_with(prefix),
            WatchKeys::Key(watched) => watched.as_bytes() == key,
        }
    }
}
