//! SUBSCRIBE, UNSUBSCRIBE and their forms for patterns and shard channels; PUBSUB on the cluster port.

use bytes::Bytes;

use super::cluster::map::Map;
use super::keyspace::STEPS_A_TURN;
use crate::commands::{Failure, Output, Request, Spec, check_channel, glob};
use crate::model::{HashSlot, Scope};
use crate::resp::session::Session;
use crate::service::Listener;

/// Maximum subscriptions of a connection to channels, and to patterns. Every message is matched against all patterns.
const MAX_CHANNELS: usize = 100_000;
const MAX_PATTERNS: usize = 10_000;

pub(super) async fn subscribe(
    session: &mut Session,
    scope: Scope,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let (kv, principal) = (session.shared.gate.kv()?, session.principal());
    kv.require_types("pub/sub").await?;
    for name in request.words(1) {
        check_channel(name)?;
        if !kv.may_subscribe(&principal, scope, name) {
            return Err(Failure::of("NOPERM No permissions to access a channel"));
        }
    }
    // As in Redis. The subscription outlasts a move of its hash slot, because every node follows all shards.
    if scope == Scope::Shard && session.is_on_cluster_port() {
        kv.check_slots(request.words(1))?;
        if let Some(map) = Map::sharded(session, kv)? {
            map.check_owner(HashSlot::of(request.word(1)))?;
        }
    }
    let maximum = if scope == Scope::Pattern { MAX_PATTERNS } else { MAX_CHANNELS };
    if session.listening.as_ref().map_or(0, |own| own.listener.names(scope).len()) + request.len() - 1
        > maximum
    {
        return Err(Failure::new(format!("ERR a connection may have at most {maximum} such subscriptions")));
    }
    let listener = &mut session.listen().await?.listener;
    for name in request.words(1) {
        listener.subscribe(scope, name);
        acknowledge((scope, "subscribe"), Some(name), Some(listener), output);
    }
    listener.report().await;
    session.note_listening();
    Ok(())
}

pub(super) async fn unsubscribe(
    session: &mut Session,
    scope: Scope,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let mut listener = session.listening.as_mut().map(|own| &mut own.listener);
    let names: Vec<Bytes> = match &listener {
        Some(listener) if request.len() == 1 => listener.names(scope).iter().cloned().collect(),
        _ => (1..request.len()).map(|at| request.share(at)).collect(),
    };
    if let Some(listener) = &listener {
        listener.catch_up().await;
    }
    for name in &names {
        listener.iter_mut().for_each(|listener| listener.unsubscribe(scope, name));
        acknowledge((scope, "unsubscribe"), Some(name), listener.as_deref(), output);
    }
    if names.is_empty() {
        acknowledge((scope, "unsubscribe"), None, listener.as_deref(), output);
    }
    if let Some(listener) = listener {
        listener.report().await;
    }
    session.note_listening();
    Ok(())
}

/// Whether the command is a PUBSUB that covers only this node. Cluster clients add up the replies of all nodes.
pub(crate) fn is_local_pubsub(session: &Session, spec: &Spec) -> bool {
    session.is_on_cluster_port() && spec.control.is_none() && spec.name.starts_with("pubsub|")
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
        output.count(kv.pubsub_stats().names.get(Scope::Pattern as usize).copied().unwrap_or(0));
    } else if request.is(1, "NUMSUB") || request.is(1, "SHARDNUMSUB") {
        output.array(2 * (request.len() - 2));
        for name in request.words(2) {
            output.bulk(name);
            output.count(kv.local_subscribers(&principal, scope, name)?);
        }
    } else {
        let pattern: &[u8] = match request.len() {
            2 => b"*",
            3 => request.word(2),
            _ => return Err(Failure::usage(request)),
        };
        check_channel(pattern)?;
        let found = matching(pattern, kv.local_channels(&principal, scope)).await;
        kv.reserve_reply(found.iter().map(Bytes::len).sum()).await?;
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

fn acknowledge(
    (scope, verb): (Scope, &str),
    name: Option<&[u8]>,
    listener: Option<&Listener>,
    output: &mut Output,
) {
    let count = |scope| listener.map_or(0, |listener| listener.names(scope).len());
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
