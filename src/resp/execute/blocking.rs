//! Blocking commands: BLPOP and its like, and reads of streams with BLOCK.
//!
//! The command runs in its non-blocking form whenever its waiter is due, until it has a reply other than null.
//!
//! Invariants: no attempt starts for a client that has gone. Only the wait is ever interrupted, so a timeout hides no
//! element that was popped. An attempt with an unknown outcome is not repeated. All attempts of an XREAD read from the
//! same id.

use std::future::{pending, poll_fn};
use std::pin::pin;
use std::sync::Arc;

use futures_util::FutureExt;
use tokio::sync::oneshot;
use tokio::time::{Duration, Instant, sleep, sleep_until};

use super::evaluate;
use super::outlet::Outlet;
use crate::commands::{Call, Failure, Output, Replies, Wait};
use crate::resp::session::{Session, Unblock};
use crate::service::{Consistency, Error, Waiter};

/// How often a waiter checks that its node has a quorum, and repeats an attempt that found no leader.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

const UNBLOCKED: Failure = Failure::of("UNBLOCKED client unblocked via CLIENT UNBLOCK");
const STOPPING: Failure = Failure::of("UNBLOCKED the node is stopping: connect to another one");

/// Runs a blocking command. Returns its reply; `None` if the wait ended without an element.
pub(super) async fn run(
    session: &mut Session,
    call: Call<'_>,
    output: &Output,
    outlet: &mut Outlet<'_>,
) -> Result<Option<Replies>, Failure> {
    let Some(mut wait) = call.spec.wait(&call.request) else {
        // The handler rejects the command, with the first of its errors.
        return Ok(Some(evaluate::pipeline(session, &[call], output.protocol).await?));
    };
    if wait.unresolved.is_empty() {
        return repeat(session, (call, wait), output, outlet).await;
    }
    let ids = session.shared.gate.kv()?.last_ids(&session.principal(), &wait.unresolved_keys()).await?;
    let resolved = wait.resolve(&call.request, &ids);
    let request = resolved.iter().next().ok_or(Failure::INTERNAL)?.in_database(call.request.database);
    repeat(session, (Call { request, ..call }, wait), output, outlet).await
}

async fn repeat(
    session: &mut Session,
    (call, Wait { timeout, demands, .. }): (Call<'_>, Wait),
    output: &Output,
    outlet: &mut Outlet<'_>,
) -> Result<Option<Replies>, Failure> {
    let (shared, stopping) = (Arc::clone(&session.shared), session.stopping.clone());
    let kv = shared.gate.kv()?;
    let mut waiter = kv.waiter(demands);
    let deadline = timeout.and_then(|timeout| Instant::now().checked_add(timeout));
    if waiter.has_predecessors() {
        // This node must know of every push that they may take.
        let principal = session.principal();
        let barrier = pin!(kv.settle(&principal, Consistency::Linearizable));
        kv.read_with_quorum(Instant::now(), Consistency::Linearizable, barrier).await?;
    }
    let (sender, mut unblocked) = oneshot::channel();
    let (mut sender, mut stopped) = (Some(sender), pin!(stopping.begun()));
    loop {
        if !waiter.is_due() {
            waiter.park();
        } else if shared.pause.left(|| call.spec.writes()).is_none() {
            let has_waited = sender.is_none();
            if has_waited && outlet.closed().now_or_never().is_some() {
                break;
            }
            let failover_deadline = session.failover_deadline();
            let attempt = pin!(attempt(session, call, output, &mut waiter, has_waited));
            if let Some(replies) = outlet.attend(failover_deadline, attempt).await? {
                return Ok(Some(replies));
            }
        }
        if let Some(sender) = sender.take() {
            *session.client.unblock.lock() = Some(sender);
        }
        if outlet.send_pushes(session, &mut Output::new(output.protocol)).await.is_err() {
            break;
        }
        let _blocked = kv.count_blocked();
        tokio::select! {
            biased;
            () = outlet.closed() => break,
            reason = &mut unblocked => return if reason == Ok(Unblock::Error) { Err(UNBLOCKED) } else { Ok(None) },
            () = expiry(deadline) => return Ok(None),
            () = &mut stopped => {
                session.is_closing = true;
                return Err(STOPPING);
            }
            () = waiter.changed() => {}
            () = poll_fn(|context| session.client.mailbox.poll(context)) => {}
            () = sleep(CHECK_INTERVAL) => kv.check_quorum()?,
        }
    }
    session.is_closing = true;
    Ok(None)
}

/// Runs the command once. A client that has waited goes on waiting through a change of leader.
async fn attempt(
    session: &mut Session,
    call: Call<'_>,
    output: &Output,
    waiter: &mut Waiter<'_>,
    has_waited: bool,
) -> Result<Option<Replies>, Error> {
    match evaluate::pipeline(session, &[call], output.protocol).await {
        Ok(replies) if replies.is_null() => waiter.park(),
        Err(Error::NoLeader | Error::Overloaded | Error::Misrouted) if has_waited => {}
        other => return other.map(Some),
    }
    Ok(None)
}

async fn expiry(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => sleep_until(deadline).await,
        None => pending().await,
    }
}
