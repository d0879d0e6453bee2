//! SAVE, BGSAVE, BGREWRITEAOF, LASTSAVE and REPLCONF. They concern the snapshots and the log of this node.

use super::connection::ok;
use crate::commands::{Failure, Output, Request};
use crate::resp::session::Session;
use crate::service::Error;

const SAVING: Failure = Failure::of("ERR Background save already in progress");

const REWRITING: Failure = Failure::of("ERR Background append only file rewriting already in progress");

pub(crate) const NO_REPLICAS: Failure = Failure::of(
    "ERR Kvorum replicates only among its members: use `kvorum export`, or `redis-cli --rdb` from version 6.2",
);

/// Accepts the options of a client that wants an RDB file, and rejects those of a replica.
pub(super) fn prepare_sync(
    session: &mut Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    if request.len().is_multiple_of(2) {
        return Err(Failure::SYNTAX);
    }
    for at in (1..request.len()).step_by(2) {
        if request.is(at, "RDB-ONLY") {
            session.wants_rdb = request.integer(at + 1)? == 1;
        } else if !request.is(at, "CAPA") {
            return Err(NO_REPLICAS);
        }
    }
    ok(output)
}

pub(super) async fn save(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let taken = Box::pin(session.shared.gate.kv()?.backups.snapshot(&session.caller())).await;
    taken.map_err(|error| failure(error, SAVING))?;
    ok(output)
}

pub(super) async fn save_in_background(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    if request.len() > 2 || request.len() == 2 && !request.is(1, "SCHEDULE") {
        return Err(Failure::SYNTAX);
    }
    let begun = Box::pin(session.shared.gate.kv()?.backups.begin_snapshot(&session.caller())).await;
    begun.map_err(|error| failure(error, SAVING))?;
    output.simple("Background saving started");
    Ok(())
}

pub(super) async fn rewrite_log(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let begun = Box::pin(session.shared.gate.kv()?.backups.begin_compaction(&session.caller())).await;
    begun.map_err(|error| failure(error, REWRITING))?;
    output.simple("Background append only file rewriting started");
    Ok(())
}

pub(super) fn last_save(session: &Session, output: &mut Output) -> Result<(), Failure> {
    output.integer((session.shared.gate.kv()?.saves().last_at.0 / 1_000) as i64);
    Ok(())
}

fn failure(error: Error, busy: Failure) -> Failure {
    if matches!(error, Error::Conflict(_)) { busy } else { error.into() }
}
