//! CLIENT PAUSE and CLIENT UNPAUSE. They cover the shard, because an admin who pauses writes relies on a store that stands still.

use std::time::Duration;

use crate::api::resp::control::connection::ok;
use crate::api::resp::session::{Session, Shared};
use crate::engine::commands::{Failure, Output, Request};
use crate::platform::boxed::boxed;
use crate::service::{ClientsRequest, NoReply};

pub(crate) async fn run(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    run_here(&session.shared, request)?;
    if !session.shared.has_peers {
        return ok(output);
    }
    let kv = session.shared.gate.kv()?;
    let command = (0..request.len()).map(|at| request.share(at)).collect();
    let replies = boxed(kv.members.ask_others(&ClientsRequest { command, invalidations: None }, None)).await;
    match replies.into_iter().find_map(Result::err) {
        Some(NoReply(node)) => Err(Failure::new(format!(
            "ERR node {node} has not confirmed the command, so it may hold only for the clients of the other nodes"
        ))),
        None => ok(output),
    }
}

pub(super) fn run_here(shared: &Shared, request: &Request<'_>) -> Result<(), Failure> {
    if request.is(1, "UNPAUSE") {
        shared.pause.end();
        return Ok(());
    }
    let only_writes = match request.len() {
        3 => false,
        4 if request.is(3, "WRITE") => true,
        4 if request.is(3, "ALL") => false,
        4 => return Err(Failure::of("ERR CLIENT PAUSE mode must be WRITE or ALL")),
        _ => return Err(Failure::usage(request)),
    };
    let timeout =
        request.integer(2).map_err(|_| Failure::of("ERR timeout is not an integer or out of range"))?;
    let millis = u64::try_from(timeout).map_err(|_| Failure::of("ERR timeout is negative"))?;
    shared.pause.begin(Duration::from_millis(millis.min(u64::from(u32::MAX))), only_writes);
    Ok(())
}
