//! CLIENT: the settings of connections.

use std::sync::atomic::Ordering::Relaxed;

use super::connection::{checked, ok};
use crate::api::resp::session::{Replies, Session};
use crate::engine::commands::{Failure, Output, Request};
use crate::model::Victims;
use crate::service::{Consistencies, Consistency};

pub(super) fn id(session: &Session, output: &mut Output) -> Result<(), Failure> {
    output.integer(session.client.id as i64);
    Ok(())
}

pub(super) fn name(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let name = session.client.labels.lock().name.clone();
    if name.is_empty() {
        output.null();
    } else {
        output.bulk(name.as_bytes());
    }
    Ok(())
}

pub(super) fn set_name(session: &Session, request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    session.client.labels.lock().name = checked(request.word(2), "Client names")?;
    ok(output)
}

pub(super) fn set_info(session: &Session, request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    let option = String::from_utf8_lossy(request.word(2));
    let mut labels = session.client.labels.lock();
    let place = match option.to_lowercase().as_str() {
        "lib-name" => &mut labels.library,
        "lib-ver" => &mut labels.version,
        _ => return Err(Failure::new(format!("ERR Unrecognized option '{option}'"))),
    };
    *place = checked(request.word(3), &option)?;
    drop(labels);
    ok(output)
}

/// Unknown capabilities are ignored. `redirect` changes nothing, because every node accepts writes.
pub(super) fn capa(session: &Session, request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    session.client.labels.lock().can_redirect |= (2..request.len()).any(|at| request.is(at, "REDIRECT"));
    ok(output)
}

pub(super) fn info(session: &Session, output: &mut Output) -> Result<(), Failure> {
    output.text(&format!("{}\n", session.client.describe()));
    Ok(())
}

/// Reads `ON` or `OFF`.
fn switch(request: &Request<'_>) -> Result<bool, Failure> {
    let is_on = request.is(2, "ON");
    if is_on || request.is(2, "OFF") { Ok(is_on) } else { Err(Failure::SYNTAX) }
}

/// Nothing depends on it: the memory budget treats all connections alike.
pub(super) fn no_evict(session: &Session, request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    session.client.no_evict.store(switch(request)?, Relaxed);
    ok(output)
}

pub(super) fn no_touch(session: &Session, request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    session.client.no_touch.store(switch(request)?, Relaxed);
    ok(output)
}

pub(super) fn consistency(
    session: &mut Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let mut modes = Consistencies::ALL.into_iter();
    if request.len() == 2 {
        output.bulk_or_null(modes.find(|(_, mode)| *mode == session.consistency).map(|(name, _)| name));
        return Ok(());
    }
    let chosen =
        modes.find(|(name, _)| request.len() == 3 && request.word(2).eq_ignore_ascii_case(name.as_bytes()));
    let (_, mode) = chosen.ok_or(Failure::of("ERR consistency must be LINEARIZABLE, LEASE or STALE"))?;
    session.set_readonly(mode == Consistency::Stale);
    session.consistency = mode;
    ok(output)
}

pub(super) fn eviction(
    session: &mut Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    session.victims =
        Victims::ALL.into_iter().find(|victims| request.is(2, victims.name())).ok_or(Failure::SYNTAX)?;
    ok(output)
}

pub(super) fn reply(
    session: &mut Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    session.replies = match () {
        () if request.is(2, "ON") => {
            session.replies = Replies::On;
            return ok(output);
        }
        () if request.is(2, "OFF") => Replies::Off,
        // Without replies there is none to skip.
        () if request.is(2, "SKIP") && session.replies == Replies::Off => Replies::Off,
        () if request.is(2, "SKIP") => Replies::SkipNext,
        () => return Err(Failure::SYNTAX),
    };
    Ok(())
}
