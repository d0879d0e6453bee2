//! Watches with shards. A watcher keeps one request open in each shard that has some of its keys.
//!
//! Watchers do not share the hub's stream: each may resume at an old position, and the shard sends only its keys and values.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use tokio::time::{Instant, timeout_at};

use super::events::{Event, Watch, WatchKeys};
use super::positions::Watches;
use crate::model::{Bookmark, Cause, Database, Kind, Position, Query, Shard, Timestamp, Version};
use crate::platform::boxed::try_join_all;
use crate::raft::Consistency;
use crate::service::context::Context;
use crate::service::error::Error;
use crate::service::message::{EventMessage, KeyMessage, ShardCall, WatchReply, WatchRequest, Work};
use crate::service::shards::{MALFORMED, reply_of};

/// How long a request waits for events.
const POLL_TIME: Duration = Duration::from_secs(2);

/// The place of a shard among the positions, and its reply.
type Polled = (usize, Result<WatchReply, Error>);

/// The open requests of one watcher.
pub(crate) struct Polls {
    watches: Arc<Watches>,
    request: WatchRequest,
    database: Database,
    layout: u64,
    positions: Vec<Position>,
    /// By the place of the shard. Its first response comes at once, with the events that it has.
    has_responded: Vec<bool>,
    /// By the place of the shard: whether its last response had no event.
    was_idle: Vec<bool>,
    /// Whether requests wait for events.
    waits: bool,
    open: FuturesUnordered<BoxFuture<'static, Polled>>,
    ready: Option<Polled>,
}

impl Polls {
    pub(crate) async fn start(
        watches: &Arc<Watches>,
        context: &Context<'_>,
        watch: &Watch,
    ) -> Result<Polls, Error> {
        let database = watch.database;
        let request = WatchRequest {
            work: Work::encode_read(*context.principal, &Query::Many(Vec::new())),
            keys: KeyMessage {
                database: database.number().into(),
                bytes: watch.keys.prefix().to_vec().into(),
            },
            is_prefix: matches!(watch.keys, WatchKeys::Prefix(_)),
            values: watch.values,
            skips_ttl_only: watch.skips_ttl_only,
            limit: watch.limit.map(|limit| limit as u64),
            ..WatchRequest::default()
        };
        let (layout, positions) = loop {
            let map = watches.shards.map()?;
            let shards = match &watch.keys {
                WatchKeys::Key(key) => vec![map.owner_of(key)],
                WatchKeys::Prefix(_) => map.owners().collect(),
            };
            let opened = try_join_all(
                shards.into_iter().map(|shard| watches.open_watch(context, shard, &request, watch)),
            )
            .await;
            // The responses may have brought a newer map.
            if watches.shards.map()?.catalog.layout == map.catalog.layout {
                break (map.catalog.layout, opened?);
            }
        };
        if watch.after.as_ref().is_some_and(|after| after.layout != layout) {
            return Err(Error::Compacted);
        }
        let (watches, open) = (Arc::clone(watches), FuturesUnordered::new());
        let has_responded = vec![false; positions.len()];
        let (was_idle, waits) = (has_responded.clone(), watch.until.is_none());
        let polls = Polls {
            watches,
            request,
            database,
            layout,
            positions,
            has_responded,
            was_idle,
            waits,
            open,
            ready: None,
        };
        (0..polls.positions.len()).for_each(|place| polls.poll(place));
        Ok(polls)
    }

    pub(crate) fn bookmark(&self) -> Bookmark {
        Bookmark::new(self.layout, &self.positions).expect("some shard owns hash slots")
    }

    /// The position in each shard, and whether its last response had no event.
    pub(crate) fn positions(&self) -> impl Iterator<Item = (Position, bool)> {
        self.positions.iter().copied().zip(self.was_idle.iter().copied())
    }

    pub(crate) fn have_all_responded(&self) -> bool {
        !self.has_responded.contains(&false)
    }

    /// Waits until a shard has responded. Cancel safe.
    pub(crate) async fn readable(&mut self) {
        if self.ready.is_none() {
            self.ready = self.open.next().await;
        }
    }

    /// The events of the shard that has responded, if one has.
    pub(crate) fn take(&mut self) -> Result<Vec<Event>, Error> {
        if self.watches.shards.map()?.catalog.layout != self.layout {
            return Err(Error::Compacted);
        }
        let Some((place, reply)) = self.ready.take() else { return Ok(Vec::new()) };
        let WatchReply { events, position } = reply?;
        let mut others = self.positions.clone();
        others.remove(place);
        let position: Position = position.parse()?;
        let others: Option<Arc<[Position]>> = (!others.is_empty()).then(|| others.into());
        let decode = |event: EventMessage| {
            let first = Position { index: event.index, ordinal: event.ordinal as usize, ..position };
            Some(Event {
                position: Bookmark { first, others: others.clone(), layout: self.layout },
                cause: *Cause::ALL.get(event.cause as usize)?,
                database: self.database,
                kind: event.kind.and_then(|kind| Kind::from_code(kind.try_into().ok()?)),
                key: event.key,
                version: Version(event.version),
                value: event.value,
                deadline: event.deadline.map(Timestamp),
                is_ttl_only: event.is_ttl_only,
                more: event.more,
            })
        };
        self.was_idle[place] = events.is_empty();
        let events = events.into_iter().map(decode).collect::<Option<_>>().ok_or(Error::Internal)?;
        self.positions[place] = position;
        self.has_responded[place] = true;
        if self.waits || !self.was_idle[place] {
            self.poll(place);
        }
        Ok(events)
    }

    fn poll(&self, place: usize) {
        let (watches, position) = (Arc::clone(&self.watches), self.positions[place]);
        let request = WatchRequest {
            after: position.to_string(),
            waits: true,
            is_immediate: !self.waits || !self.has_responded[place],
            ..self.request.clone()
        };
        let poll = async move {
            let map = watches.shards.map()?;
            let shard =
                map.owners().find(|shard| position.history.is_of(shard.cluster)).ok_or(Error::Compacted)?;
            let context = Context::of_node(Instant::now() + POLL_TIME + watches.config.request_timeout);
            watches.poll_shard(&context, shard, request).await
        };
        self.open.push(poll.map(move |reply| (place, reply)).boxed());
    }
}

impl Watches {
    /// The position at which a watch starts in a shard.
    async fn open_watch(
        &self,
        context: &Context<'_>,
        shard: &Shard,
        request: &WatchRequest,
        watch: &Watch,
    ) -> Result<Position, Error> {
        let after =
            watch.after.as_ref().map(|after| after.positions().find(|own| own.history.is_of(shard.cluster)));
        let after = after.map(|own| own.ok_or(Error::Compacted)).transpose()?;
        let request =
            WatchRequest { after: after.map(|own| own.to_string()).unwrap_or_default(), ..request.clone() };
        Ok(self.poll_shard(context, shard, request).await?.position.parse()?)
    }

    async fn poll_shard(
        &self,
        context: &Context<'_>,
        shard: &Shard,
        request: WatchRequest,
    ) -> Result<WatchReply, Error> {
        if self.shards.is_own(shard) {
            return self.answer_watch(request, context.deadline).await;
        }
        reply_of!(self.shards.call(context, shard, ShardCall::Watch(request)).await?, Watch)
    }

    pub(crate) async fn answer_watch(
        &self,
        request: WatchRequest,
        deadline: Instant,
    ) -> Result<WatchReply, Error> {
        let (principal, _) = request.work.decode_read().ok_or(MALFORMED)?;
        let database = Database::new(request.keys.database)?;
        let keys = match request.is_prefix {
            true => WatchKeys::Prefix(request.keys.bytes),
            false => WatchKeys::Key(request.keys.decode().ok_or(MALFORMED)?),
        };
        let watch = Watch {
            database,
            keys,
            after: None,
            until: None,
            values: request.values,
            skips_ttl_only: request.skips_ttl_only,
            limit: request.limit.map(|limit| limit as usize),
        };
        let wait = if request.is_immediate { Duration::ZERO } else { POLL_TIME };
        let until = deadline.min(Instant::now() + wait);
        self.node.reads().barrier(Consistency::Linearizable, deadline).await?;
        let end = self.node.feed().end();
        let start = if request.after.is_empty() { end } else { request.after.parse()? };
        self.node.feed().check(start)?;
        let mut reader = self.node.feed().reader(database, watch.keys.prefix(), start);
        reader.peek()?;
        let events = loop {
            let mut events =
                if request.waits { watch.read(&mut reader, &self.node, &principal)? } else { Vec::new() };
            watch.authorize(&self.node, &principal, &mut events)?;
            let is_behind = reader.position().index < end.index;
            if !request.waits || !events.is_empty() || !is_behind && Instant::now() >= until {
                break events;
            }
            if is_behind {
                reader.readable().await;
            } else {
                // After the timeout the feed is read once more, which moves the position on.
                let _ = timeout_at(until, reader.readable()).await;
            }
        };
        Ok(WatchReply {
            events: events.into_iter().map(encode).collect(),
            position: reader.position().to_string(),
        })
    }
}

fn encode(event: Event) -> EventMessage {
    EventMessage {
        index: event.position.first.index,
        ordinal: event.position.first.ordinal as u64,
        cause: event.cause as u32,
        kind: event.kind.map(|kind| kind as u32),
        key: event.key,
        version: event.version.0,
        value: event.value,
        deadline: event.deadline.map(|deadline| deadline.0),
        is_ttl_only: event.is_ttl_only,
        more: event.more,
    }
}
