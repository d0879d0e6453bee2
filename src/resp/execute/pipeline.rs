//! Runs all requests of one read of the socket, in order.

use std::io;

use tokio::task::coop::consume_budget;
use tokio::time::{Duration, Instant, sleep};

use super::batch::{Batch, Step};
use super::outlet::Outlet;
use super::transaction;
use crate::resp::control;
use crate::resp::data::Failure;
use crate::resp::session::{Replies, Session, Watched};
use crate::resp::table::{Control, Flags, Run, Spec, named};
use crate::resp::wire::{Output, Request, Requests};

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
    for request in requests.iter() {
        match session.lookup.find(&request) {
            Err(failure) => {
                batch.finish(session, output, outlet).await?;
                refuse(session, &request, &failure, output);
            }
            Ok(spec) if runs_alone(session, spec) => {
                batch.finish(session, output, outlet).await?;
                let command = Box::pin(single(session, spec, request, output));
                match spec.run {
                    // The client chooses how long this takes.
                    Run::Control(Control::Wait | Control::Waitaof) => {
                        outlet.input.share.unless_stalled(command).await?
                    }
                    _ => command.await,
                }
                // The command may have changed the store's limits.
                batch = Batch::new(session);
            }
            Ok(spec) => match batch.add(spec, request) {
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
    outlet.send(session, output).await
}

/// Whether a command cannot join a batch.
fn runs_alone(session: &Session, spec: &Spec) -> bool {
    matches!(spec.run, Run::Control(_))
        || session.queue.is_some()
        || session.replies != Replies::On
        || pause(session, spec).is_some()
}

impl Batch<'_> {
    /// Runs the commands: together, or else in parts.
    async fn finish(
        &mut self,
        session: &Session,
        output: &mut Output,
        outlet: &mut Outlet<'_>,
    ) -> io::Result<()> {
        if self.is_empty() {
            return Ok(());
        }
        let refused = self.run(session, output).await;
        if refused.is_empty() { Ok(()) } else { Box::pin(in_halves(&refused, session, output, outlet)).await }
    }
}

/// Runs commands that were refused together. A half that is refused again is halved again.
async fn in_halves(
    steps: &[Step<'_>],
    session: &Session,
    output: &mut Output,
    outlet: &mut Outlet<'_>,
) -> io::Result<()> {
    for half in steps.chunks(steps.len().div_ceil(2)) {
        let mut batch = Batch::new(session);
        for Step { spec, request, .. } in half {
            if let Err(failure) = batch.add(spec, *request) {
                batch.finish(session, output, outlet).await?;
                fail(session, spec, (&failure, Instant::now()), output);
            }
        }
        batch.finish(session, output, outlet).await?;
        outlet.send_if_full(session, output).await?;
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
        Replies::On => output.error(failure.text()),
        Replies::SkipNext => session.replies = Replies::On,
        _ => {}
    }
}

/// Ends a command that has run since `begun` with an error.
fn fail(session: &Session, spec: &'static Spec, (failure, begun): (&Failure, Instant), output: &mut Output) {
    session.shared.figures.called(&[(spec, Some(failure.word()))], begun);
    output.error(failure.text());
}

/// How long a command has to wait (CLIENT PAUSE).
fn pause(session: &Session, spec: &Spec) -> Option<Duration> {
    let writes = |spec: &Spec| spec.flags.has(Flags::WRITE);
    session.shared.pause.left(|| match (&session.queue, spec.run) {
        (Some(queue), Run::Control(Control::Exec)) => queue.commands.iter().any(|(spec, _)| writes(spec)),
        _ => writes(spec),
    })
}

/// Runs one command by itself.
async fn single(session: &mut Session, spec: &'static Spec, request: Request<'_>, output: &mut Output) {
    while !matches!(spec.run, Run::Control(Control::ClientUnpause))
        && let Some(left) = pause(session, spec)
    {
        sleep(left.min(LOOK)).await;
    }
    let mut reply = Output::new(output.protocol);
    let replies = session.replies;
    if let Err(failure) = control::admit(session, spec) {
        if let Some(queue) = &mut session.queue {
            queue.is_broken = true;
        }
        session.shared.figures.refused(Some(spec), &failure);
        reply.error(failure.text());
    } else if session.queue.is_some() && !transaction::is_immediate(spec) {
        transaction::enqueue(session, spec, &request, &mut reply);
    } else {
        let begun = Instant::now();
        session.client.calls(spec, begun);
        match carry_out(session, spec, request, &mut reply).await {
            Err(failure) => {
                reply.clear(0);
                fail(session, spec, (&failure, begun), &mut reply);
            }
            // A batch counts its commands itself.
            Ok(()) if matches!(spec.run, Run::Control(_)) => {
                session.shared.figures.called(&[(spec, None)], begun);
            }
            Ok(()) => {}
        }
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
    spec: &'static Spec,
    request: Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let Run::Control(control) = spec.run else {
        let mut batch = Batch::new(session);
        batch.add(spec, request)?;
        batch.run(session, output).await;
        return Ok(());
    };
    match control {
        Control::Multi => transaction::begin(session, output),
        Control::Exec => transaction::commit(session, output).await,
        Control::Discard => transaction::discard(session, output),
        Control::Watch => transaction::watch(session, &request, output).await,
        Control::Unwatch => {
            session.watched = Watched::default();
            output.simple("OK");
            Ok(())
        }
        control => control::run(control, session, request, output).await,
    }
}
