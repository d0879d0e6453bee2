//! Runs all requests of one read of the socket, in order.

use std::io;
use std::pin::pin;
use std::sync::Arc;

use tokio::task::coop::consume_budget;
use tokio::time::{Duration, Instant, sleep};

use super::batch::{self, Batch, Rest};
use super::blocking::{self, End};
use super::outlet::Outlet;
use super::{retries, transaction};
use crate::commands::{Call, Control, Failure, Output, Request, Requests, Spec, named};
use crate::resp::control;
use crate::resp::session::{Replies, Session, Watched};

/// Longest sleep in a pause, which another client may end.
const LOOK: Duration = Duration::from_millis(50);

/// Runs requests and sends their replies. Stops early if the connection is to end. Large replies leave before more
/// requests run, so a client that asks for much holds little memory.
pub(crate) async fn execute(
    session: &mut Session,
    requests: &Requests,
    output: &mut Output,
    outlet: &mut Outlet<'_>,
) -> io::Result<()> {
    let mut batch = Batch::new(session);
    batch.reserve(requests.iter().size_hint().0);
    let mut has_written = false;
    session.pipeline.is_running = true;
    for request in requests.iter() {
        let request = request.in_database(session.database);
        let found = session.lookup.find(&request);
        if let (Ok(spec), Some(_)) = (&found, &session.listening) {
            has_written |= spec.may_write() || spec.control == Some(Control::Exec);
            // EXEC tracks the reads of a transaction. CLIENT CACHING reaches across these commands.
            let is_transaction = session.queue.is_some() || spec.control == Some(Control::Multi);
            if !is_transaction && !spec.name.starts_with("client|") {
                session.track(&[Call { spec, request }]);
            }
        }
        match found {
            Err(failure) => {
                batch.finish(session, output, outlet).await?;
                refuse(session, &request, &failure, output);
            }
            Ok(spec) if runs_alone(session, spec) || spec.may_block(&request) => {
                batch.finish(session, output, outlet).await?;
                let blocks = spec.may_block(&request) && session.queue.is_none();
                if blocks {
                    outlet.send(session, output).await?;
                }
                let share = Arc::clone(&outlet.input.share);
                let command = Box::pin(single(session, Call { spec, request }, output, outlet));
                // The client chooses how long these take.
                if blocks || matches!(spec.control, Some(Control::Wait | Control::Waitaof)) {
                    share.unless_stalled(command).await?;
                } else {
                    command.await;
                }
                outlet.deliver_pop(session, output).await?;
                // The command may have changed the store's limits.
                batch = Batch::new(session);
            }
            Ok(spec) => match batch.add(session, Call { spec, request }) {
                Err(failure) => {
                    batch.finish(session, output, outlet).await?;
                    fail(session, spec, (&failure, Instant::now()), output);
                }
                Ok(()) if batch.is_full() => batch.finish(session, output, outlet).await?,
                Ok(()) => continue,
            },
        }
        if session.is_closing {
            break;
        }
        outlet.send_if_full(session, output).await?;
        consume_budget().await;
    }
    batch.finish(session, output, outlet).await?;
    session.pipeline.is_running = false;
    if session.listening.is_none() {
        return outlet.send(session, output).await;
    }
    if has_written {
        Box::pin(await_own_pushes(session)).await;
    }
    Box::pin(outlet.send_pushes(session, output)).await
}

/// Waits until the pushes that the client's own writes cause are queued. They then leave with the replies, so a client
/// does not find its old value in its cache.
async fn await_own_pushes(session: &Session) {
    let (Ok(kv), Some(own)) = (session.shared.gate.kv(), &session.listening) else { return };
    // After a failure they come later, or the hub closes the connection.
    if kv.prepare_listening(&session.principal()).await.is_ok() {
        own.listener.catch_up().await;
    }
}

/// Whether a command cannot join a batch.
fn runs_alone(session: &Session, spec: &Spec) -> bool {
    spec.control.is_some()
        || session.queue.is_some()
        || session.replies != Replies::On
        || session.is_subscriber()
        || control::is_local_pubsub(session, spec)
        || pause(session, spec).is_some()
}

impl Batch<'_> {
    /// Runs the commands: together, or else in parts.
    async fn finish(
        &mut self,
        session: &mut Session,
        output: &mut Output,
        outlet: &mut Outlet<'_>,
    ) -> io::Result<()> {
        if self.is_empty() {
            return Ok(());
        }
        let rest = outlet.attend(session.failover_deadline(), pin!(self.run(session, output))).await;
        match rest {
            Rest::None => {}
            rest => Box::pin(in_parts(rest, session, output, outlet)).await?,
        }
        // No further command runs on a connection that is to be closed, and no reply may pass a tail.
        if retries::unknown_outcome(session, output).is_some() || output.tail.is_some() {
            Box::pin(outlet.send(session, output)).await?;
        }
        Ok(())
    }
}

/// Runs the rest of a batch. Commands that were rejected together run in halves, which may be halved again. After a
/// partial reply, the next part is twice as long as the part that ran.
async fn in_parts(
    rest: Rest<'_>,
    session: &mut Session,
    output: &mut Output,
    outlet: &mut Outlet<'_>,
) -> io::Result<()> {
    let (calls, mut length) = match rest {
        Rest::None => return Ok(()),
        Rest::Rejected(calls) => {
            let half = calls.len().div_ceil(2);
            (calls, half)
        }
        Rest::Later(calls, done) => (calls, 2 * done),
    };
    let mut calls = calls.as_slice();
    while let Some(first) = calls.first() {
        outlet.send_if_full(session, output).await?;
        consume_budget().await;
        let mut batch = Batch::new(session);
        if let Err(failure) = batch.add(session, *first) {
            fail(session, first.spec, (&failure, Instant::now()), output);
            calls = calls.get(1..).unwrap_or_default();
            continue;
        }
        let taken = 1 + calls
            .iter()
            .take(length)
            .skip(1)
            .take_while(|call| batch.add(session, **call).is_ok())
            .count();
        let rest = outlet.attend(session.failover_deadline(), pin!(batch.run(session, output))).await;
        let done;
        (done, length) = match rest {
            Rest::None => (taken, 2 * taken),
            Rest::Rejected(_) => (0, taken.div_ceil(2)),
            Rest::Later(_, done) => (done, 2 * done),
        };
        calls = calls.get(done..).unwrap_or_default();
    }
    Ok(())
}

/// Refuses a request that is no command. Lines of HTTP end the connection: a page of another site may send them.
fn refuse(session: &mut Session, request: &Request<'_>, failure: &Failure, output: &mut Output) {
    let name = request.word(0);
    if name.eq_ignore_ascii_case(b"host:") || name.eq_ignore_ascii_case(b"post") {
        session.is_closing = true;
        return;
    }
    let aborted = name.eq_ignore_ascii_case(b"exec").then(|| transaction::abort(session, failure));
    if let Some(queue) = &mut session.queue {
        queue.is_broken = true;
    }
    let failure = aborted.as_ref().unwrap_or(failure);
    session.shared.figures.refused(named(name), failure);
    match session.replies {
        Replies::On => output.fail(failure),
        Replies::SkipNext => session.replies = Replies::On,
        _ => {}
    }
}

/// Ends a command that has run since `begun` with an error.
fn fail(
    session: &mut Session,
    spec: &'static Spec,
    (failure, begun): (&Failure, Instant),
    output: &mut Output,
) {
    session.called(&[(spec, Some(failure.word()))], begun);
    output.fail(failure);
}

/// How long a command has to wait (CLIENT PAUSE).
fn pause(session: &Session, spec: &Spec) -> Option<Duration> {
    session.shared.pause.left(|| match (&session.queue, spec.control) {
        (Some(queue), Some(Control::Exec)) => queue.specs.iter().any(|spec| spec.may_write()),
        _ => spec.may_write(),
    })
}

/// Runs one command by itself.
async fn single(session: &mut Session, call: Call<'_>, output: &mut Output, outlet: &mut Outlet<'_>) {
    let Call { spec, request } = call;
    while spec.control != Some(Control::ClientUnpause)
        && let Some(left) = pause(session, spec)
    {
        sleep(left.min(LOOK)).await;
    }
    let mut reply = Output::new(output.protocol);
    let replies = session.replies;
    if let Err(failure) = control::admit(session, &call) {
        if let Some(queue) = &mut session.queue {
            queue.is_broken = true;
        }
        session.shared.figures.refused(Some(spec), &failure);
        reply.fail(&failure);
    } else if session.queue.is_some() && !transaction::is_immediate(spec) {
        transaction::enqueue(session, spec, &request, &mut reply);
    } else {
        let begun = Instant::now();
        session.client.calls(spec, begun);
        match carry_out(session, call, &mut reply, outlet).await {
            Err(failure) => {
                reply.clear(0);
                fail(session, spec, (&failure, begun), &mut reply);
            }
            // Commands on keys are counted where they run.
            Ok(()) if spec.control.is_some() || control::is_local_pubsub(session, spec) => {
                session.shared.figures.called(&[(spec, None)], begun);
            }
            Ok(()) => {}
        }
    }
    if matches!(spec.control, Some(Control::Unsubscribe(_))) {
        // No message follows the acknowledgement.
        session.write_pushes(usize::MAX, output);
    }
    output.protocol = reply.protocol;
    if replies == Replies::SkipNext && session.replies == Replies::SkipNext {
        session.replies = Replies::On;
    } else if session.replies == Replies::On {
        output.append(reply);
    }
}

async fn carry_out(
    session: &mut Session,
    call: Call<'_>,
    output: &mut Output,
    outlet: &mut Outlet<'_>,
) -> Result<(), Failure> {
    let Call { spec, request } = call;
    if spec.may_block(&request) {
        let end = blocking::run(session, call, output, outlet).await?;
        // The wait is no latency of the node.
        let begun = Instant::now();
        match end {
            End::Reply(replies) => {
                batch::count(session, &[call], &replies, begun);
                replies.write(output);
            }
            End::Timeout => {
                session.shared.figures.called(&[(spec, None)], begun);
                output.null_array();
            }
            End::Close => session.is_closing = true,
        }
        return Ok(());
    }
    if control::is_local_pubsub(session, spec) {
        return control::local_pubsub(session, &request, output).await;
    }
    let Some(control) = spec.control else {
        let mut batch = Batch::new(session);
        batch.add(session, call)?;
        outlet.attend(session.failover_deadline(), pin!(batch.run(session, output))).await;
        return Ok(());
    };
    match control {
        Control::Multi => transaction::begin(session, output),
        Control::Exec => {
            outlet.attend(session.failover_deadline(), pin!(transaction::commit(session, output))).await
        }
        Control::Discard => transaction::discard(session, output),
        Control::Watch => transaction::watch(session, &request, output).await,
        Control::Unwatch => {
            session.watched = Watched::default();
            output.simple("OK");
            Ok(())
        }
        control => {
            outlet
                .attend(session.failover_deadline(), pin!(control::run(control, session, request, output)))
                .await
        }
    }
}
