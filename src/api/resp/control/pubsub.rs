//! SUBSCRIBE, UNSUBSCRIBE and their forms for patterns and shard channels; PUBSUB on the cluster port.

use bytes::Bytes;

use super::acl::log;
use super::cluster::map::Map;
use super::cluster::sentinel;
use super::keyspace::STEPS_A_TURN;
use crate::api::resp::session::Session;
use crate::engine::commands::{Call, Failure, Flags, Output, Request, Spec, check_channel, find};
use crate::model::{HashSlot, Scope, glob};

/// Maximum subscriptions of a connection to channels, and to patterns. Every message is matched against all patterns.
const MAX_CHANNELS: usize = 100_000;
const MAX_PATTERNS: usize = 10_000;

/// The same for a Sentinel client without the right to its channels.
const MAX_UNROUTED: usize = 32;

pub(super) async fn subscribe(
    session: &mut Session,
    scope: Scope,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let (kv, principal) = (session.shared.gate.kv()?, session.principal());
    let is_allowed = kv.knows(&principal).is_ok()
        && request.words(1).all(|name| kv.access.may_subscribe(&principal, scope, name));
    if !is_allowed && sentinel::is_subscription(session, scope, request) {
        return subscribe_unrouted(session, scope, request, output);
    }
    kv.failover.wait_for_quorum().await?;
    request.words(1).try_for_each(|name| check_channel(scope, name))?;
    if !is_allowed {
        log::note(session, &Call { spec: find(request)?, request: *request }, false);
        return Err(Failure::NO_CHANNEL);
    }
    // As in Redis. The subscription outlasts a move of its hash slot, because every node follows all shards.
    if scope == Scope::Shard && session.is_on_cluster_port() {
        kv.shards.check_slots(request.words(1).map(|channel| (request.database, channel)))?;
        if let Some(map) = Map::sharded(session, kv)? {
            map.check_owner(HashSlot::of(request.word(1)))?;
        }
    }
    let maximum = if scope == Scope::Pattern { MAX_PATTERNS } else { MAX_CHANNELS };
    check_limit(session, scope, request, maximum)?;
    session.prepare_subscription().await?;
    session.join_hub()?;
    add(session, scope, request, true, output);
    if session.pipeline.subscribing.is_none() {
        session.report_subscriptions().await;
    }
    Ok(())
}

/// Subscribes a Sentinel client that has no right to its channels. It gets only this node's `+switch-master`.
fn subscribe_unrouted(
    session: &mut Session,
    scope: Scope,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    request.words(1).try_for_each(|name| check_channel(scope, name))?;
    check_limit(session, scope, request, MAX_UNROUTED)?;
    add(session, scope, request, false, output);
    Ok(())
}

fn check_limit(
    session: &Session,
    scope: Scope,
    request: &Request<'_>,
    maximum: usize,
) -> Result<(), Failure> {
    if session.subscription_count(scope) + request.len() - 1 > maximum {
        return Err(Failure::new(format!("ERR a connection may have at most {maximum} such subscriptions")));
    }
    Ok(())
}

/// Adds and acknowledges the subscriptions. Only routed ones are in the hub.
fn add(session: &mut Session, scope: Scope, request: &Request<'_>, is_routed: bool, output: &mut Output) {
    sentinel::follow(session, scope, request);
    for name in request.words(1) {
        if is_routed && let Some(own) = &mut session.listening {
            own.listener.subscribe(scope, name);
        }
        if let Some(sentinel) = &mut session.sentinel {
            sentinel.subscribe(scope, name, is_routed);
        }
        acknowledge(session, (scope, "subscribe"), Some(name), output);
    }
    session.note_listening();
}

pub(super) async fn unsubscribe(
    session: &mut Session,
    scope: Scope,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let names: Vec<Bytes> = match request.len() {
        1 => session.subscriptions(scope).cloned().collect(),
        words => (1..words).map(|at| request.share(at)).collect(),
    };
    let has_leader = session.shared.gate.kv().is_ok_and(|kv| kv.failover.has_leader());
    if has_leader && session.listening.is_some() && !names.is_empty() {
        // A follower may not have applied a message that PUBLISH has counted. Without a leader, the subscription ends anyway.
        _ = session.prepare_subscription().await;
    }
    if let Some(own) = &session.listening {
        own.listener.catch_up().await;
    }
    for name in &names {
        if let Some(own) = &mut session.listening {
            own.listener.unsubscribe(scope, name);
        }
        if let Some(sentinel) = &mut session.sentinel {
            sentinel.unsubscribe(scope, name);
        }
        acknowledge(session, (scope, "unsubscribe"), Some(name), output);
    }
    if names.is_empty() {
        acknowledge(session, (scope, "unsubscribe"), None, output);
    }
    if session.pipeline.subscribing.is_none() {
        session.report_subscriptions().await;
    }
    session.note_listening();
    Ok(())
}

/// Whether the command is a PUBSUB that covers only this node. Cluster clients add up the replies of all nodes.
pub(crate) fn is_local_pubsub(session: &Session, spec: &Spec) -> bool {
    session.is_on_cluster_port() && spec.control.is_none() && spec.flags.has(Flags::PER_NODE)
}

/// Runs a subcommand of PUBSUB on the subscribers of this node.
pub(crate) async fn local_pubsub(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let (kv, principal) = (session.shared.gate.kv()?, session.principal());
    let is_sharded = request.is(1, "SHARDCHANNELS") || request.is(1, "SHARDNUMSUB");
    let scope = if is_sharded { Scope::Shard } else { Scope::Channel };
    if request.is(1, "NUMPAT") {
        output
            .count(kv.subscriptions.pubsub_stats().names.get(Scope::Pattern as usize).copied().unwrap_or(0));
    } else if request.is(1, "NUMSUB") || request.is(1, "SHARDNUMSUB") {
        output.array(2 * (request.len() - 2));
        for name in request.words(2) {
            output.bulk(name);
            output.count(kv.subscriptions.local_subscribers(&principal, scope, name)?);
        }
    } else {
        let pattern: &[u8] = match request.len() {
            2 => b"*",
            3 => request.word(2),
            _ => return Err(Failure::usage(request)),
        };
        check_channel(Scope::Pattern, pattern)?;
        let found = matching(pattern, kv.subscriptions.local_channels(&principal, scope)).await;
        kv.keys.reserve_reply(&session.requester, found.iter().map(Bytes::len).sum()).await?;
        output.array(found.len());
        found.iter().for_each(|name| output.bulk(name));
    }
    Ok(())
}

/// The names that match, in order. Other connections run in between.
async fn matching(pattern: &[u8], names: Vec<Bytes>) -> Vec<Bytes> {
    let (mut found, mut steps) = (Vec::new(), 0);
    for name in names {
        steps += pattern.len() * name.len();
        if glob::matches(pattern, &name) {
            found.push(name);
        }
        if steps >= STEPS_A_TURN {
            steps = 0;
            tokio::task::yield_now().await;
        }
    }
    found.sort();
    found
}

fn acknowledge(session: &Session, (scope, verb): (Scope, &str), name: Option<&[u8]>, output: &mut Output) {
    let count = |scope| session.subscription_count(scope);
    let unsharded = count(Scope::Channel) + count(Scope::Pattern);
    let (prefix, count) = match scope {
        Scope::Channel => ("", unsharded),
        Scope::Pattern => ("p", unsharded),
        Scope::Shard => ("s", count(Scope::Shard)),
    };
    output.push(3);
    output.bulk(format!("{prefix}{verb}").as_bytes());
    output.bulk_or_null(name);
    output.count(count);
}
