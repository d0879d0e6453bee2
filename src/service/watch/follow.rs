//! Hands the messages and the changed keys of this shard to the hub of a node of another shard.

use std::time::Duration;

use tokio::time::{Instant, timeout_at};

use super::listen::Subscriptions;
use crate::engine::store::Events;
use crate::model::{Cause, Kind, Message, Timestamp};
use crate::raft::Consistency;
use crate::service::error::Error;
use crate::service::message::{FollowReply, FollowRequest, FollowedEntry, FollowedMessage};

/// How long a request waits for messages. A response proves to its sender that it has missed nothing.
const FOLLOW_TIME: Duration = Duration::from_secs(1);

/// A reply ends with the entry at which it reaches this size.
const REPLY_BYTES: usize = 1 << 20;

impl Subscriptions {
    pub(crate) async fn answer_follow(
        &self,
        request: FollowRequest,
        deadline: Instant,
    ) -> Result<FollowReply, Error> {
        let arrival = Instant::now();
        self.node.reads().barrier(Consistency::Linearizable, deadline).await?;
        let until = deadline.min(Instant::now() + FOLLOW_TIME);
        let mut next = match request.from {
            None => {
                let age_ms = request.max_age_ms.saturating_add(arrival.elapsed().as_millis() as u64);
                self.node.feed().since(Timestamp(self.node.now().0.saturating_sub(age_ms)))
            }
            Some(0) => self.node.feed().since_join(),
            Some(from) => from,
        };
        let (mut entries, mut bytes) = (Vec::new(), 0);
        loop {
            while bytes < REPLY_BYTES
                && let Some(events) = self.node.feed().seek(&mut next)?
            {
                if let Some(entry) = followed(next, &events, request) {
                    bytes += events.bytes();
                    entries.push(entry);
                }
                next += 1;
            }
            let is_done = !entries.is_empty() || !request.waits || Instant::now() >= until;
            if is_done || timeout_at(until, self.node.feed().reached(next)).await.is_err() {
                return Ok(FollowReply { entries, next, end: self.node.feed().end().index });
            }
        }
    }
}

fn followed(index: u64, events: &Events, request: FollowRequest) -> Option<FollowedEntry> {
    let headers = events.headers().iter().enumerate().filter(|(_, header)| {
        let is_string = header.kind == Kind::String && header.cause != Cause::Clear;
        request.wants_keys && !(is_string && request.skips_strings)
    });
    let (keys, origins): (Vec<_>, _) =
        headers.map(|(number, header)| (events.shared_key(header), events.origin(number))).unzip();
    let messages =
        events.messages().iter().cloned().map(|(Message { is_sharded, channel, payload }, key)| {
            FollowedMessage { is_sharded, channel, payload, key }
        });
    let messages: Vec<_> = messages.collect();
    (!keys.is_empty() || !messages.is_empty()).then_some(FollowedEntry { index, keys, origins, messages })
}
