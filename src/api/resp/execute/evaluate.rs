//! Has the service run the commands of a connection.

use std::collections::BTreeMap;
use std::pin::pin;

use tokio::time::Instant;

use crate::api::resp::control::note_denials;
use crate::api::resp::session::{self, Session};
use crate::engine::commands::{Call, Protocol, Terms};
use crate::model::Key;
use crate::platform::telemetry::trace::{self, Parent, Sampled};
use crate::service::{Consistency, Error, Executed, Traced};

/// Replies that are shorter need no memory set aside for the next ones.
const SMALL_REPLY_BYTES: usize = 8 << 10;

/// The most memory that a connection sets aside on a guess.
const MAX_GUESS_BYTES: usize = 4 << 20;

/// The name of the commands in the slow log.
fn operation(calls: &[Call<'_>], is_atomic: bool) -> &'static str {
    match calls {
        _ if is_atomic => "exec",
        [call] => call.spec.name,
        _ => "pipeline",
    }
}

/// Runs commands outside a transaction. Replies to at least the first one.
pub(super) async fn pipeline(
    session: &mut Session,
    calls: &[Call<'_>],
    protocol: Protocol,
) -> Result<Executed, Error> {
    let terms = tail_terms(session, protocol);
    pipeline_with(session, calls, terms).await
}

/// As [`pipeline`], with the given options.
pub(super) async fn pipeline_with(
    session: &mut Session,
    calls: &[Call<'_>],
    mut terms: Terms,
) -> Result<Executed, Error> {
    execute(session, calls, &mut terms, Instant::now()).await
}

/// The options of commands whose replies go straight to the client.
pub(super) fn tail_terms(session: &Session, protocol: Protocol) -> Terms {
    Terms { takes_tail: session.replies == session::Replies::On, ..terms(session, protocol) }
}

pub(super) fn terms(session: &Session, protocol: Protocol) -> Terms {
    let (principal, is_touching, reply_bytes) =
        (session.principal(), session.uses_keys(), session.reply_bytes);
    Terms {
        principal,
        protocol,
        is_touching,
        reply_bytes,
        origin: session.origin_of_writes(),
        victims: session.victims,
        ..Terms::default()
    }
}

/// Runs a pipeline or a transaction that has `begun` just now.
pub(super) async fn execute(
    session: &mut Session,
    calls: &[Call<'_>],
    terms: &mut Terms,
    begun: Instant,
) -> Result<Executed, Error> {
    let kv = session.shared.gate.kv()?;
    let is_atomic = terms.is_atomic;
    let operation = operation(calls, is_atomic);
    if session.watched.can_return && !is_atomic {
        let visible = visible_to(calls, &session.watched.versions);
        terms.watched = visible.into_iter().map(|(key, seen)| (key.clone(), seen.version)).collect();
    }
    terms.reports_reads =
        session.pipeline.tracks_other_keys && calls.iter().any(|call| call.spec.reads_other_keys());
    let mark = session.listening.as_ref().filter(|_| terms.reports_reads).map(|own| own.listener.mark());
    // A member of another shard may lack a change whose invalidation has passed already.
    let must_be_current =
        session.tracking().is_some() && kv.shards.is_split() && !session.is_on_cluster_port();
    let consistency = if must_be_current { Consistency::Linearizable } else { session.consistency };
    let executed = {
        // Pinned, so that tracing does not move this large future.
        let work = pin!(kv.keys.execute(&session.requester, operation, calls, terms, consistency, begun));
        // Redis clients cannot ask for a trace.
        let sampled = if session.starts_traces {
            Sampled::request(Parent::default)
        } else {
            trace::current().and_then(Sampled::child)
        };
        Traced { calls, is_atomic, database: session.database }.cover(sampled, work).await
    };
    note_denials(session, calls, terms, &executed);
    let done = executed.as_ref().map_or(calls.len(), Executed::len);
    session.note_slow(operation, calls.get(..done).unwrap_or(calls), begun);
    let executed = executed?;
    let Executed::Evaluated(replies) = &executed else { return Ok(executed) };
    session.watched.has_changed |= replies.saw_change && !is_atomic;
    session.shared.figures.called_by_scripts(&replies.script_calls);
    if let Some((own, mark)) = session.listening.as_ref().zip(mark) {
        own.listener.track_since(&replies.reads, mark);
    }
    // A client's replies tend to have one size. A wrong guess costs a second evaluation.
    let bytes = replies.bytes.len() + replies.wanted_bytes;
    let guess = if bytes < SMALL_REPLY_BYTES { 0 } else { MAX_GUESS_BYTES.min(2 * bytes) };
    session.reply_bytes = guess.max(replies.wanted_bytes);
    Ok(executed)
}

/// The watched keys that commands can see. A check of all of them for each read would take quadratic time.
fn visible_to<'a, T>(calls: &[Call<'_>], watched: &'a BTreeMap<Key, T>) -> BTreeMap<&'a Key, &'a T> {
    if calls.iter().any(|call| call.spec.reads_other_keys() || call.key_names().next().is_none()) {
        return watched.iter().collect();
    }
    calls.iter().flat_map(Call::keys).filter_map(|key| watched.get_key_value(&key)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::commands::{Requests, find};

    /// Goal: a command checks only the watched keys that it names, unless it can read others.
    #[test]
    fn a_command_checks_the_watched_keys_that_it_can_see() {
        let watched = BTreeMap::from(["a", "b"].map(|name| (Key::new(name).unwrap(), name)));
        for (command, visible) in [
            ("GET c", ""),
            ("MGET b c b", "b"),
            ("SORT c BY *", "ab"),
            ("EVAL x 1 c", "ab"),
            ("DBSIZE", "ab"),
        ] {
            let requests = Requests::of(&Vec::from_iter(command.split(' ').map(str::as_bytes)));
            let request = requests.iter().next().unwrap();
            let call = Call { spec: find(&request).unwrap(), request };
            assert_eq!(
                String::from_iter(visible_to(&[call], &watched).into_values().copied()),
                visible,
                "{command}"
            );
        }
    }
}
