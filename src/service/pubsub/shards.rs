//! One stream of events from each other shard, for this node's subscribers, tracking clients and blocked clients.
//!
//! A stream is a repeated long poll behind a read barrier, so a member that has lost its quorum fails it. It runs only
//! while some client needs it.
//!
//! | a shard | subscribers | tracking clients | blocked clients |
//! |---|---|---|---|
//! | is down | get its messages once it is back | lose its keys | make an attempt, which fails |
//! | is added | get its messages since it joined | | |
//! | is removed | get its last messages, or are closed | lose all keys | make an attempt |

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::time::{Instant, sleep};

use super::hub::{Hub, State};
use super::streams::{Interest, Next, Stream, Streams};
use crate::model::{Demand, HashSlot, Key, Message, Phase, Shard, ShardId};
use crate::platform::boxed::join_all;
use crate::raft::message::Subscribers;
use crate::raft::{Node, Sleeper};
use crate::service::context::Context;
use crate::service::error::Error;
use crate::service::message::{FollowReply, FollowRequest, FollowedMessage, ShardCall, ShardReply};
use crate::service::shards::{Map, reply_of};

/// How often the hub looks for a newer map, and tries a shard that has failed.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// How often the clients of a shard that is down are told.
const OUTAGE_INTERVAL: Duration = Duration::from_secs(1);

const PULL_TIMEOUT: Duration = Duration::from_secs(3);

/// The streams go on for this time after their last client, because the next one tends to follow.
const LINGER: Duration = Duration::from_secs(10);

impl Hub {
    /// Dispatches everything that the other shards have acknowledged. A shard that is down is made up for later.
    pub(crate) async fn catch_up_shards(&self, deadline: Instant) -> Result<(), Error> {
        let map = self.shards.map()?;
        self.demand(&map, Interest::Messages);
        let shards: Vec<_> =
            self.state.lock().streams.by_cluster.values().map(|stream| stream.shard.clone()).collect();
        join_all(shards.iter().map(|shard| self.pull_to_end(shard, deadline))).await;
        Ok(())
    }

    /// Watches keys of other shards for the client with this serial number.
    pub(crate) fn wait_elsewhere(&self, map: &Map, demands: &[(Key, Demand)], serial: u64) -> Sleeper {
        let sleeper = self.lines.enter(demands, serial);
        self.demand(map, Interest::Collections);
        sleeper
    }

    /// Never returns. Call it once the cluster is a shard.
    pub(crate) async fn follow_shards(&self, node: &Node) {
        let mut changes = node.shard_changes();
        let (mut pulls, mut pulling, mut last) = (FuturesUnordered::new(), BTreeSet::new(), None);
        loop {
            let current = self.shards.known().and_then(|map| {
                let mut state = self.state.lock();
                let interest = self.refresh(&mut state, &map)?;
                let streams = state.streams.by_cluster.values();
                Some((
                    (interest, map.version()),
                    streams.map(|stream| (stream.shard.clone(), stream.is_removed)).collect(),
                ))
            });
            let (terms, shards): (_, Option<Vec<_>>) = current.unzip();
            // An open poll may leave out what a new client needs, or delay the last pull of a removed shard.
            if std::mem::replace(&mut last, terms) != terms {
                pulls.clear();
                pulling.clear();
            }
            for (shard, is_removed) in
                shards.into_iter().flatten().filter(|(shard, _)| pulling.insert(shard.cluster))
            {
                pulls.push(self.follow_once(shard, is_removed));
            }
            tokio::select! {
                Some(cluster) = pulls.next() => drop(pulling.remove(&cluster)),
                () = self.demanded.notified() => {}
                Ok(()) = changes.changed() => {}
                () = sleep(CHECK_INTERVAL), if terms.is_some() => {}
            }
        }
    }

    /// Returns `false` if a leader lacks earlier reports. One that does not answer says so once it is back.
    pub(super) async fn report_to_shards(
        &self,
        node: &Node,
        mut report: Subscribers,
        deadline: Instant,
    ) -> bool {
        let Some(map) = self.shards.known() else { return true };
        let (cluster, id) = node.identity();
        report.reporter = (cluster as u64).wrapping_add(id) | 1 << 63;
        let context = Context::of_node(deadline);
        let reports = self
            .others(&map)
            .map(|shard| self.shards.call(&context, shard, ShardCall::Report(report.clone())));
        !join_all(reports).await.contains(&Ok(ShardReply::Flag(false)))
    }

    fn others<'a>(&'a self, map: &'a Map) -> impl Iterator<Item = &'a Shard> {
        map.catalog.shards.iter().filter(|shard| !self.shards.is_own(shard) && shard.phase != Phase::Joining)
    }

    /// Keeps the streams running for a client.
    fn demand(&self, map: &Map, interest: Interest) {
        let mut state = self.state.lock();
        self.want(&mut state, interest);
        self.sync(&mut state, map);
    }

    /// Notes the need of a new client. Replies that lack it are dropped from now on.
    pub(super) fn want(&self, state: &mut State, interest: Interest) {
        if state.streams.interest() < Some(interest) {
            self.demanded.notify_one();
        }
        state.streams.until[interest as usize] = Some(Instant::now() + LINGER);
    }

    /// Returns what the clients need. Ends the streams if that is nothing.
    fn refresh(&self, state: &mut State, map: &Map) -> Option<Interest> {
        let needs = [!state.routes.clients.is_empty(), !self.lines.is_empty(), state.routes.has_trackers()];
        for (until, is_needed) in state.streams.until.iter_mut().zip(needs) {
            let lasting = until.filter(|until| Instant::now() < *until);
            *until = if is_needed { Some(Instant::now() + LINGER) } else { lasting };
        }
        match state.streams.interest() {
            Some(_) => self.sync(state, map),
            None => state.streams = Streams::default(),
        }
        state.streams.interest()
    }

    /// Brings the streams in line with the map.
    fn sync(&self, state: &mut State, map: &Map) {
        let has_clients = !state.routes.clients.is_empty();
        let (epoch, layout, seen) = (map.stored.epoch, map.catalog.layout, state.streams.seen);
        if seen.is_some_and(|(id, version, ..)| id == map.stored.id && version >= map.version()) {
            return;
        }
        state.streams.seen = Some((map.stored.id, map.version(), epoch, layout));
        if let Some((.., old_epoch, old_layout)) = seen.filter(|(.., old_layout)| *old_layout != layout) {
            state.routes.flush();
            self.lines.wake(b"");
            // Adding a shard and removing it again takes two moves, and four epochs beside them.
            let moves = layout.saturating_sub(old_layout);
            if moves >= 2 && epoch >= old_epoch + moves + 4 {
                state.routes.retain(|_| false);
            }
        }
        // The clients of shard 0 that came before its first map have missed nothing either.
        let is_first = map.shard(ShardId::FIRST).is_ok_and(|first| self.shards.is_own(first));
        let is_added = seen.map_or(is_first && has_clients, |(id, ..)| id == map.stored.id);
        let streams = &mut state.streams.by_cluster;
        streams.values_mut().for_each(|stream| stream.is_removed = true);
        for shard in self.others(map) {
            let next = if is_added { Next::Joined } else { Next::Since(Instant::now()) };
            let (next, told) = streams.get(&shard.cluster).map_or((next, None), |old| (old.next, old.told));
            streams.insert(shard.cluster, Stream { shard: shard.clone(), next, told, is_removed: false });
        }
    }

    /// Waits for the next events of a shard, or takes the last ones of a removed one. Returns its cluster.
    async fn follow_once(&self, shard: Shard, is_removed: bool) -> u128 {
        let deadline = Instant::now() + PULL_TIMEOUT;
        if is_removed {
            let is_complete = self.pull_to_end(&shard, deadline).await.is_ok();
            let mut state = self.state.lock();
            state
                .streams
                .by_cluster
                .retain(|cluster, stream| *cluster != shard.cluster || !stream.is_removed);
            if !is_complete {
                state.routes.close_subscribers();
            }
        } else if self.pull(&shard, true, deadline).await.is_err() {
            self.tell_outage(&shard);
            sleep(CHECK_INTERVAL).await;
        }
        shard.cluster
    }

    /// The shard may only be cut off from this node, and go on changing its keys.
    fn tell_outage(&self, shard: &Shard) {
        let (Some(map), state) = (self.shards.known(), &mut *self.state.lock()) else { return };
        let Some(stream) = state.streams.by_cluster.get_mut(&shard.cluster) else { return };
        if stream.told.is_some_and(|told| told.elapsed() < OUTAGE_INTERVAL) {
            return;
        }
        let is_new = stream.told.replace(Instant::now()).is_none();
        let has_together = map.has_together(shard);
        let may_own = |name: &[u8]| has_together || map.owner(HashSlot::of(name)).id == shard.id;
        state.routes.lose_keys(may_own, is_new);
        self.lines.wake_if(may_own);
    }

    async fn pull_to_end(&self, shard: &Shard, deadline: Instant) -> Result<(), Error> {
        let mut end = None;
        loop {
            let (next, now) = self.pull(shard, false, deadline).await?;
            if next >= *end.get_or_insert(now) {
                return Ok(());
            }
        }
    }

    /// Dispatches the next entries of a shard. Returns the index of the next one, and the end of the shard's feed.
    async fn pull(&self, shard: &Shard, waits: bool, deadline: Instant) -> Result<(u64, u64), Error> {
        let (asked, interest) = {
            let streams = &self.state.lock().streams;
            let Some(stream) = streams.by_cluster.get(&shard.cluster) else { return Ok((0, 0)) };
            (stream.next, streams.interest())
        };
        let request = FollowRequest {
            from: match asked {
                Next::At(index) => Some(index),
                Next::Joined => Some(0),
                Next::Since(_) => None,
            },
            max_age_ms: if let Next::Since(since) = asked { since.elapsed().as_millis() as u64 } else { 0 },
            wants_keys: interest > Some(Interest::Messages),
            skips_strings: interest < Some(Interest::Keys),
            // The first response gives the position.
            waits: waits && matches!(asked, Next::At(_)),
        };
        let reply = self.shards.call(&Context::of_node(deadline), shard, ShardCall::Follow(request)).await;
        let state = &mut *self.state.lock();
        let is_narrow = interest < state.streams.interest();
        let Some(stream) = state.streams.by_cluster.get_mut(&shard.cluster) else { return Ok((0, 0)) };
        if matches!(reply, Err(Error::Compacted)) {
            tracing::warn!(
                shard = shard.id.0,
                "this node has missed events of a shard, so it closes its subscribers"
            );
            stream.next = Next::Since(Instant::now());
            state.routes.retain(|_| false);
            return Ok((0, 0));
        }
        let FollowReply { entries, next, end } = reply_of!(reply?, Follow)?;
        stream.told = None;
        let position = match (asked, stream.next) {
            _ if is_narrow => return Ok((0, end)),
            (Next::At(_), Next::At(position)) => position,
            _ if asked == stream.next => {
                // The elements of a blocked client may have come before the stream began.
                self.lines.wake(b"");
                0
            }
            // Another pull has found the position meanwhile.
            _ => return Ok((0, end)),
        };
        stream.next = Next::At(next.max(position));
        for entry in entries.into_iter().filter(|entry| entry.index >= position) {
            state.routes.change_all(entry.keys.iter().map(|key| &key[..]).zip(entry.origins));
            BTreeSet::from_iter(&entry.keys).into_iter().for_each(|key| self.lines.wake(key));
            for FollowedMessage { is_sharded, channel, payload, key } in entry.messages {
                state.routes.publish(
                    u64::MAX,
                    &Message { is_sharded, channel, payload },
                    key.as_deref(),
                    true,
                );
            }
        }
        Ok((next.max(position), end))
    }
}
