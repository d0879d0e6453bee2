//! Pub/sub. Messages go through the log, subscriptions belong to a connection, and the leader counts them.

use bytes::Bytes;

use crate::engine::commands::leader::Leader;
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Control, Family, Spread, row};
use crate::engine::store::{Fault, View};
use crate::model::limits::{MAX_CHANNEL_BYTES, MAX_PATTERN_BYTES};
use crate::model::{Access, Message, Scope, glob};

const SUBSCRIPTION: &str = "pubsub noscript loading stale sets_up";

/// The work of looking at a name beside its bytes.
const NAME_BYTES: usize = 64;

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("pubsub", &[
    row("psubscribe", -2, "pattern [pattern ...]", "2.0.0", SUBSCRIPTION)
        .summary("Subscribes to the channels that match patterns").control(Control::Subscribe(Scope::Pattern)),
    row("publish", 3, "channel message", "2.0.0", "pubsub loading stale fast publishes")
        .summary("Sends a message to the subscribers on all nodes").spread(Spread::Channel).on_leader(publish),
    row("pubsub", -2, "", "2.8.0", "per_node").summary("Inspects subscriptions").control(Control::Container),
    row("pubsub|channels", -2, "[pattern]", "2.8.0", "pubsub loading stale")
        .summary("Lists the channels that have subscribers").on_leader(channels),
    row("pubsub|help", 2, "", "6.2.0", "loading stale").summary("Lists the subcommands").control(Control::Help),
    row("pubsub|numpat", 2, "", "2.8.0", "pubsub loading stale")
        .summary("Returns the number of patterns that have subscribers").on_leader(count_patterns),
    row("pubsub|numsub", -2, "[channel [channel ...]]", "2.8.0", "pubsub loading stale")
        .summary("Returns the number of subscribers of channels").on_leader(count_subscribers),
    row("pubsub|shardchannels", -2, "[pattern]", "7.0.0", "pubsub loading stale")
        .summary("Lists the shard channels that have subscribers").on_leader(channels),
    row("pubsub|shardnumsub", -2, "[shardchannel [shardchannel ...]]", "7.0.0", "pubsub loading stale")
        .summary("Returns the number of subscribers of shard channels").on_leader(count_subscribers),
    row("punsubscribe", -1, "[pattern [pattern ...]]", "2.0.0", SUBSCRIPTION)
        .summary("Unsubscribes from patterns").control(Control::Unsubscribe(Scope::Pattern)),
    row("spublish", 3, "shardchannel message", "7.0.0", "pubsub loading stale fast publishes")
        .summary("Sends a message to the subscribers of a shard channel").key(1, "not_key").on_leader(publish),
    row("ssubscribe", -2, "shardchannel [shardchannel ...]", "7.0.0", SUBSCRIPTION)
        .summary("Subscribes to shard channels").keys(1, -1, 1, "not_key").control(Control::Subscribe(Scope::Shard)),
    row("subscribe", -2, "channel [channel ...]", "2.0.0", SUBSCRIPTION)
        .summary("Subscribes to channels").control(Control::Subscribe(Scope::Channel)),
    row("sunsubscribe", -1, "[shardchannel [shardchannel ...]]", "7.0.0", SUBSCRIPTION)
        .summary("Unsubscribes from shard channels").keys(1, -1, 1, "not_key").control(Control::Unsubscribe(Scope::Shard)),
    row("unsubscribe", -1, "[channel [channel ...]]", "2.0.0", SUBSCRIPTION)
        .summary("Unsubscribes from channels").control(Control::Unsubscribe(Scope::Channel)),
]);

/// Checks the length of a channel or pattern.
pub(crate) fn check_channel(scope: Scope, name: &[u8]) -> Result<(), Failure> {
    let (kind, max_bytes) =
        if scope == Scope::Pattern { ("pattern", MAX_PATTERN_BYTES) } else { ("channel", MAX_CHANNEL_BYTES) };
    if name.len() > max_bytes {
        return Err(Failure::new(format!("ERR a {kind} may have at most {max_bytes} bytes")));
    }
    Ok(())
}

fn publish(
    request: &Request<'_>,
    view: &mut View<'_>,
    leader: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let (is_sharded, channel, payload) = (request.is(0, "SPUBLISH"), request.share(1), request.share(2));
    check_channel(Scope::Channel, &channel)?;
    if payload.len() as u64 > view.max_value_bytes() {
        return Err(Failure::TOO_LONG);
    }
    let mut count = leader.census.count(if is_sharded { Scope::Shard } else { Scope::Channel }, &channel);
    if !is_sharded {
        for (pattern, subscribers) in leader.census.list(Scope::Pattern) {
            count += if matches(&pattern, &channel, view)? { subscribers } else { 0 };
        }
    }
    view.publish(Message { is_sharded, channel, payload })?;
    output.integer(count as i64);
    Ok(())
}

/// Matches a pattern, and counts the work.
fn matches(pattern: &[u8], name: &[u8], view: &mut View<'_>) -> Result<bool, Fault> {
    view.spend((NAME_BYTES + pattern.len() * name.len() / NAME_BYTES) as u64)?;
    Ok(glob::matches(pattern, name))
}

/// The scope of a subcommand of PUBSUB.
fn scope(request: &Request<'_>) -> Scope {
    let is_sharded = request.is(1, "SHARDCHANNELS") || request.is(1, "SHARDNUMSUB");
    if is_sharded { Scope::Shard } else { Scope::Channel }
}

/// The names that have subscribers, each once.
fn names(scope: Scope, leader: &Leader<'_>) -> Vec<Bytes> {
    let mut names: Vec<_> = leader.census.list(scope).into_iter().map(|(name, _)| name).collect();
    names.sort();
    names.dedup();
    names
}

fn channels(
    request: &Request<'_>,
    view: &mut View<'_>,
    leader: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    if request.len() > 3 {
        return Err(Failure::usage(request));
    }
    let pattern = if request.len() == 3 { request.word(2) } else { b"*" };
    let mut found = Vec::new();
    for name in names(scope(request), leader) {
        if view.rights().on_channel(Access::Read, &name).is_ok() && matches(pattern, &name, view)? {
            found.push(name);
        }
    }
    output.array(found.len());
    found.iter().for_each(|name| output.bulk(name));
    Ok(())
}

fn count_patterns(
    _: &Request<'_>,
    _: &mut View<'_>,
    leader: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    output.count(names(Scope::Pattern, leader).len());
    Ok(())
}

fn count_subscribers(
    request: &Request<'_>,
    view: &mut View<'_>,
    leader: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    output.array(2 * (request.len() - 2));
    for name in request.words(2) {
        view.authorize_channel(Access::Read, name)?;
        output.bulk(name);
        output.integer(leader.census.count(scope(request), name) as i64);
    }
    Ok(())
}
