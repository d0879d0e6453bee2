//! SAVE, BGSAVE, BGREWRITEAOF, LASTSAVE, SHUTDOWN and REPLCONF. They concern the snapshots and the log of this node, or the
//! files of `redis-server`.

use super::connection::ok;
use crate::api::resp::session::Session;
use crate::engine::commands::{Failure, Output, Request};
use crate::platform::boxed::boxed;
use crate::service::{Error, RedisFile, Shutdown};

const SAVING: Failure = Failure::of("ERR Background save already in progress");

const REWRITING: Failure = Failure::of("ERR Background append only file rewriting already in progress");

pub(crate) const NO_REPLICAS: Failure = Failure::of(
    "ERR Kvorum replicates only among its members: use `kvorum export`, or `redis-cli --rdb` from version 6.2",
);

const NO_MASTER: Failure = Failure::of(
    "ERR Kvorum replicates only among its members: use `kvorum cluster add` for a member, or `kvorum import` to copy from Redis",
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

/// REPLICAOF and SLAVEOF.
pub(super) fn replicate(request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    if request.is(1, "NO") && request.is(2, "ONE") { ok(output) } else { Err(NO_MASTER) }
}

pub(super) async fn save(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let kv = session.shared.gate.kv()?;
    let caller = session.caller();
    if let Some(redis) = &kv.redis {
        let save = async { redis.save(RedisFile::Dump).await };
        boxed(kv.audit.as_admin(&caller, "snapshot", "", save)).await?;
    } else {
        boxed(kv.backups.snapshot(&caller)).await.map_err(|error| failure(error, SAVING))?;
    }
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
    boxed(begin(session, RedisFile::Dump)).await.map_err(|error| failure(error, SAVING))?;
    output.simple("Background saving started");
    Ok(())
}

pub(super) async fn rewrite_log(session: &Session, output: &mut Output) -> Result<(), Failure> {
    boxed(begin(session, RedisFile::AppendOnly)).await.map_err(|error| failure(error, REWRITING))?;
    output.simple("Background append only file rewriting started");
    Ok(())
}

/// Starts work in the background. [`Error::Conflict`] if the same work is in progress.
async fn begin(session: &Session, file: RedisFile) -> Result<(), Error> {
    let kv = session.shared.gate.kv()?;
    let caller = &session.caller();
    let (redis, action, is_running) = match (&kv.redis, file) {
        (None, RedisFile::Dump) => return kv.backups.begin_snapshot(caller).await,
        (None, RedisFile::AppendOnly) => return kv.backups.begin_compaction(caller).await,
        (Some(redis), RedisFile::Dump) => (redis, "snapshot", redis.saves().is_running),
        (Some(redis), RedisFile::AppendOnly) => (redis, "compact", redis.saves().is_compacting),
    };
    let begin = async {
        if is_running {
            return Err(Error::Conflict("a save is already in progress".into()));
        }
        redis.begin_save(file).await;
        Ok(())
    };
    kv.audit.as_admin(caller, action, "", begin).await
}

/// As in Redis, success has no reply.
pub(super) async fn shut_down(session: &mut Session, request: &Request<'_>) -> Result<(), Failure> {
    let mut options = Shutdown::default();
    for word in request.words(1) {
        match word.to_ascii_lowercase().as_slice() {
            b"save" if options.saves != Some(false) => options.saves = Some(true),
            b"nosave" if options.saves != Some(true) => options.saves = Some(false),
            b"force" => options.is_forced = true,
            b"now" => {}
            b"abort" if request.len() == 2 => return Err(Failure::of("ERR No shutdown in progress.")),
            _ => return Err(Failure::SYNTAX),
        }
    }
    let kv = session.shared.gate.kv()?;
    let redis = kv.redis.as_ref().ok_or(Failure::NOT_HERE)?;
    kv.set_scripts_stopping(true);
    let stopped = kv.audit.audited(&session.caller(), "shutdown", "", redis.shut_down(options)).await;
    kv.set_scripts_stopping(stopped.is_ok());
    stopped.map_err(|error| Failure::new(format!("ERR Errors trying to SHUTDOWN. Check logs. ({error})")))?;
    session.awaits_exit = true;
    session.is_closing = true;
    Ok(())
}

pub(super) fn last_save(session: &Session, output: &mut Output) -> Result<(), Failure> {
    output.integer((session.shared.gate.kv()?.saves().last_at.0 / 1_000) as i64);
    Ok(())
}

fn failure(error: Error, busy: Failure) -> Failure {
    if matches!(error, Error::Conflict(_)) { busy } else { error.into() }
}
