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
//! * With shards, only the events of one shard have an order, and every move ends a watch with [`Error::Compacted`].
//! * Events are filtered by the grants at the time of delivery. A watch ends if no grant touches its keys.
//! * A watch ends when its login is revoked, when the node stops, and when no barrier completes for
//!   `auth.max_stale_ms`. A silent watch therefore means that nothing has changed.
//!
//! A watcher holds no events while it waits. The listener counts each update in the memory budget: see [`EventStream`].

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{Stream, stream};
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

use super::events::{Changes, Event, PAGE_BYTES, Update, Watch, WatchKeys};
use super::positions::Watches;
use super::shards::Polls;
use crate::model::limits::MAX_LONG_KEY_BYTES;
use crate::model::{Bookmark, Position, Principal, Query, SlotSet};
use crate::platform::boxed::boxed;
use crate::raft::{Consistency, FeedReader};
use crate::service::context::{Context, Requester};
use crate::service::error::Error;
use crate::service::watchers::Registration;

/// A watcher without events gets a progress mark after this time.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

/// The longest wait of a page while the node drains. Without any, clients would poll in a loop.
const DRAINING_WAIT: Duration = Duration::from_millis(250);

const BEHIND: Error =
    Error::Unavailable("this node could not confirm its state for auth.max_stale_ms: resume on another node");

/// An extension of an HTTP response whose body is a watch. The listener counts each frame of it in the memory budget,
/// and drops a client that does not read.
#[derive(Clone, Copy)]
pub(crate) struct EventStream;

/// A running watch.
pub(crate) struct Watcher {
    watches: Arc<Watches>,
    draining: CancellationToken,
    principal: Principal,
    request: Watch,
    source: Source,
    /// The end of this node's feed at the start.
    end: u64,
    registration: Registration,
    /// When the next progress mark is due; `None` before the acknowledgement.
    progress_due: Option<Instant>,
    is_stopped: bool,
}

enum Source {
    /// The feed of this node, in a cluster without shards.
    Feed(FeedReader),
    Shards(Box<Polls>),
}

impl Watcher {
    /// Starts a watch.
    ///
    /// # Errors
    /// [`Error::Compacted`] if this node lacks the events after the position, and those of a linearizable read.
    pub(crate) async fn start(
        watches: Arc<Watches>,
        caller: &Requester,
        request: Watch,
        draining: CancellationToken,
    ) -> Result<Watcher, Error> {
        let context = &Context::new(caller, watches.config.request_timeout);
        let query = match &request.keys {
            WatchKeys::Prefix(prefix) if prefix.len() > MAX_LONG_KEY_BYTES => {
                return Err(Error::KeyTooLarge(prefix.len()));
            }
            WatchKeys::Prefix(_) => Query::Many(Vec::new()),
            WatchKeys::Key(key) => Query::Describe(key.clone()),
        };
        watches.router.peek(context, &query, Consistency::Linearizable, false).await?;
        if let WatchKeys::Prefix(prefix) = &request.keys {
            watches.access.may_list(&caller.principal, prefix, Consistency::Linearizable).await?;
        }
        let source = if watches.node.is_sharded() {
            Source::Shards(Box::new(boxed(Polls::start(&watches, context, &request)).await?))
        } else {
            let end = watches.node.feed().end();
            let start = request.after.clone().unwrap_or(end.into());
            if start != start.first.into() {
                return Err(Error::Compacted);
            }
            watches.node.feed().check(start.first)?;
            let mut reader = watches.node.feed().reader(
                request.database,
                Bytes::copy_from_slice(&request.keys.prefix()),
                start.first,
            );
            reader.peek()?;
            Source::Feed(reader)
        };
        if let Some(until) = &request.until {
            let start = request.after.clone().unwrap_or_else(|| source.position());
            if until.layout != start.layout {
                return Err(Error::Compacted);
            }
            if !start.positions().all(|position| until.has_reached(position)) {
                let reason = "until must be a position of this cluster that is not before after";
                return Err(Error::InvalidArgument(reason.to_owned()));
            }
            if matches!(source, Source::Feed(_)) {
                watches.node.feed().check(until.first)?;
            }
        }
        let end = watches.node.feed().end().index;
        let registration = watches.watchers.register(&watches.node, watches.config.accounts.max_stale)?;
        Ok(Watcher {
            watches,
            draining,
            principal: caller.principal,
            request,
            source,
            end,
            registration,
            progress_due: None,
            is_stopped: false,
        })
    }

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
            let events = self.read()?;
            // A last update lets an idle watcher resume elsewhere from a recent position.
            self.is_stopped = self.draining.is_cancelled();
            if !events.is_empty() || self.is_stopped || self.is_finished() || Instant::now() >= progress_due {
                return Ok(self.update(events));
            }
            tokio::select! {
                biased;
                () = self.source.readable() => {}
                () = self.registration.changed() => {}
                () = self.draining.cancelled() => {}
                () = sleep_until(progress_due) => {}
            }
        }
    }

    /// All updates, and the error that ends them.
    pub(crate) fn into_stream(self) -> impl Stream<Item = Result<Update, Error>> + Send + 'static {
        stream::unfold(Some(self), |watcher| async move {
            let mut watcher = watcher?;
            let update = watcher.next().await;
            let rest = (update.is_ok() && !watcher.is_finished()).then_some(watcher);
            Some((update, rest))
        })
    }

    /// Up to [`Watch::limit`] events. It waits at most `wait` for the first one, but is empty only if no event was
    /// acknowledged before the watch started.
    pub(crate) async fn page(mut self, wait: Duration) -> Result<Changes, Error> {
        let limit = self.request.limit.unwrap_or(usize::MAX);
        let started = Instant::now();
        let mut page = Changes { events: Vec::new(), position: self.position(), waited: Duration::ZERO };
        let mut bytes = 0;
        loop {
            if self.registration.is_behind() {
                return Err(BEHIND);
            }
            for event in self.read()? {
                bytes += event.bytes();
                page.position = event.position.clone();
                page.events.push(event);
                if page.events.len() >= limit || bytes >= PAGE_BYTES {
                    return Ok(page);
                }
            }
            if self.is_finished() {
                return Ok(Changes { position: self.position(), ..page });
            }
            if self.request.until.is_some() || !self.source.has_reached(self.end) {
                self.source.readable().await;
                continue;
            }
            let is_draining = self.draining.is_cancelled();
            let deadline = started + if is_draining { wait.min(DRAINING_WAIT) } else { wait };
            let now = Instant::now();
            if !page.events.is_empty() || now >= deadline {
                return Ok(Changes { position: self.position(), ..page });
            }
            tokio::select! {
                biased;
                () = self.source.readable() => {}
                () = self.registration.changed() => {}
                () = self.draining.cancelled(), if !is_draining => {}
                () = sleep_until(deadline) => {}
            }
            page.waited += now.elapsed();
        }
    }

    fn update(&mut self, events: Vec<Event>) -> Update {
        self.progress_due = Some(Instant::now() + PROGRESS_INTERVAL);
        Update { events, position: self.position() }
    }

    fn position(&self) -> Bookmark {
        let position = self.source.position();
        self.request.until.as_ref().map(|until| position.at_most(until)).unwrap_or(position)
    }

    /// Whether a watch with an end has had its last event.
    fn is_finished(&self) -> bool {
        self.request.until.as_ref().is_some_and(|until| self.source.has_passed(until, self.end))
    }

    fn read(&mut self) -> Result<Vec<Event>, Error> {
        let node = &self.watches.node;
        let mut events = match &mut self.source {
            Source::Shards(polls) => polls.take()?,
            // The feed has all keys until the first move.
            Source::Feed(_)
                if node.is_sharded()
                    && node
                        .shard()
                        .is_some_and(|shard| shard.catalog.layout > 0 || shard.owned != SlotSet::all()) =>
            {
                return Err(Error::Compacted);
            }
            Source::Feed(reader) => self.request.read(reader, node, &self.principal)?,
        };
        if let Some(until) = &self.request.until {
            events.retain(|event| until.has_reached(event.position.first));
            events.iter_mut().for_each(|event| event.position = event.position.at_most(until));
        }
        self.request.authorize(node, &self.principal, &mut events)?;
        Ok(events)
    }
}

impl Source {
    fn position(&self) -> Bookmark {
        match self {
            Source::Feed(reader) => reader.position().into(),
            Source::Shards(polls) => polls.bookmark(),
        }
    }

    /// Whether the feed is read up to the log index `end`, or each shard has sent its first events.
    fn has_reached(&self, end: u64) -> bool {
        match self {
            Source::Feed(reader) => reader.position().index >= end,
            Source::Shards(polls) => polls.have_all_responded(),
        }
    }

    /// Whether each shard is read up to `until`, or else to its end. A position in the future is not waited for.
    fn has_passed(&self, until: &Bookmark, end: u64) -> bool {
        let position = self.position();
        let is_passed = |own: Position| {
            until.positions().any(|last| last.shares_shard(own) && position.has_reached(last))
        };
        match self {
            Source::Feed(reader) => is_passed(reader.position()) || reader.position().index >= end,
            Source::Shards(polls) => polls.positions().all(|(own, was_idle)| is_passed(own) || was_idle),
        }
    }

    /// Waits until there may be events. Cancel safe.
    async fn readable(&mut self) {
        match self {
            Source::Feed(reader) => reader.readable().await,
            Source::Shards(polls) => polls.readable().await,
        }
    }
}
