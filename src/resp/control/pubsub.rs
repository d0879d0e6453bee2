//! SUBSCRIBE, UNSUBSCRIBE and their forms for patterns and shard channels.

use bytes::Bytes;

use crate::commands::{Failure, Output, Request, check_channel};
use crate::model::Scope;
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
