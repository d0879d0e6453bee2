//! Runs all requests of one read of the socket, in order.

use std::io;
use std::pin::pin;
use std::sync::Arc;

use futures_util::FutureExt;
use tokio::task::coop::consume_budget;
use tokio::time::{Duration, Instant, sleep};

use super::batch::{self, Batch, Rest};
use super::blocking::{self, End};
use super::outlet::Outlet;
use super::sink::{Allowed, Sink};
use super::{exec_reply, handover, retries, subscriptions, sync, transaction};
use crate::api::resp::control;
use crate::api::resp::session::{Replies, Session};
use crate::engine::commands::{
    Call, Control, Failure, Flags, Output, Request, Requests, Spec, named, renames,
};
use crate::model::Principal;
use crate::platform::boxed::boxed;
use crate::service::Error;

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
    // The admin socket serves Kvorum's own tools, which know only the original names.
    let has_renames = renames::exist() && session.login != Some(Principal::Node);
    let restored = if has_renames { renames::restore(requests).map(Box::new) } else { None };
    let mut typed = has_renames.then(|| requests.iter());
    let requests = restored.as_deref().unwrap_or(requests);
    let mut batch = Batch::new(requests.iter().size_hint().0);
    let mut has_written = false;
    let mut last = None;
    let is_monitored = control::is_monitored(session);
    session.pipeline.begin();
    let mut requests = requests.iter();
    while let Some(request) = requests.next() {
        if session.open_pop.is_some() {
            boxed(outlet.deliver_pop(session, output)).await?;
        }
        let request = request.in_database(session.database);
        let checked = typed.as_mut().and_then(Iterator::next).map_or(Ok(()), |typed| renames::check(&typed));
        let found = checked.and_then(|()| find(session, &outlet.sink, request));
        if let Ok(call @ Call { spec, .. }) = &found {
            if subscriptions::affect(session, spec) || has_written && session.tracking().is_some() {
                boxed(keep_order_of_pushes(session, spec)).await;
            }
            has_written |= spec.may_write() || spec.control == Some(Control::Exec);
            if is_monitored {
                show(session, *call);
            }
        }
        last = found.as_ref().ok().map(|call| call.spec);
        let whole = match &found {
            Ok(call) if call.spec.control == Some(Control::Multi) && !has_renames && !is_monitored => {
                whole_transaction(session, &outlet.sink, call, &mut requests)
            }
            _ => None,
        };
        match found {
            _ if let Some(calls) = whole => {
                (has_written, last) = (true, Some(*exec_reply::EXEC));
                boxed(batch.join(calls, session, output, outlet)).await?;
            }
            Err(failure) => {
                batch.finish_early(session, output, outlet).await?;
                refuse(session, &outlet.sink, &request, &failure, output);
            }
            Ok(call) if runs_alone(session, call.spec) || call.spec.may_block(&request) => {
                batch.finish_early(session, output, outlet).await?;
                boxed(alone(session, call, output, outlet)).await?;
            }
            Ok(call) => {
                session.track(&call);
                session.end_caching();
                batch.add(call);
                if !batch.is_full() {
                    continue;
                }
                batch.finish_early(session, output, outlet).await?;
            }
        }
        if session.is_closing {
            break;
        }
        outlet.send_if_full(session, output).await?;
        consume_budget().await;
    }
    batch.finish(session, output, outlet).await?;
    (session.pipeline.is_running, session.pipeline.tracks_other_keys) = (false, false);
    if has_only_replies(session) {
        return outlet.send(session, output).await;
    }
    boxed(conclude(session, last, has_written, output, outlet)).await
}

/// The command of a request, if the session can run it.
#[inline]
fn find<'a>(session: &mut Session, sink: &Sink<'_>, request: Request<'a>) -> Result<Call<'a>, Failure> {
    let call = Call { spec: session.lookup.find(&request)?, request };
    sink.check(session, call)
}

/// The commands of the transaction that `multi` begins, if it can join a batch.
fn whole_transaction<'a>(
    session: &mut Session,
    sink: &Sink<'_>,
    multi: &Call<'_>,
    requests: &mut (impl Iterator<Item = Request<'a>> + Clone),
) -> Option<Vec<Call<'a>>> {
    transaction::whole(session, multi, requests, |session, request| {
        let call @ Call { spec, .. } = find(session, sink, request.in_database(session.database)).ok()?;
        let is_exec = spec.control == Some(Control::Exec) && !session.is_before_start(spec);
        (is_exec || !runs_alone(session, spec) && !spec.may_block(&request)).then_some(call)
    })
}

/// Finishes the work on subscriptions and invalidations that must precede a command.
async fn keep_order_of_pushes(session: &mut Session, spec: &Spec) {
    if subscriptions::affect(session, spec) {
        subscriptions::keep_order(session, spec).await;
    }
    if session.tracking().is_some() {
        session.queue_invalidations().await;
    }
}

/// Whether [`conclude`] would only send the replies.
fn has_only_replies(session: &Session) -> bool {
    session.listening.is_none()
        && session.pipeline.subscribing.is_none()
        && session.open_pop.is_none()
        && !session.shared.gate.sends_clients_away()
}

/// Sends the replies, and does the work that goes with them. `last` is the last command.
async fn conclude(
    session: &mut Session,
    last: Option<&Spec>,
    has_written: bool,
    output: &mut Output,
    outlet: &mut Outlet<'_>,
) -> io::Result<()> {
    session.report_subscriptions().await;
    session.pipeline.subscribing.take_if(|_| !outlet.has_input());
    // A held pop leaves at once, because its client could go unnoticed during a wait.
    if has_written && session.open_pop.is_none() {
        session.await_own_pushes().await;
    }
    if let Some(last) = last.filter(|_| !output.is_empty()) {
        handover::close_behind_reply(session, last, outlet).await;
    }
    outlet.deliver_pop(session, output).await?;
    outlet.send_pushes(session, output).await
}

/// Shows a command to MONITOR. EXEC shows the commands of a transaction, and itself after them.
fn show(session: &Session, call @ Call { spec, .. }: Call<'_>) {
    if session.queue.is_none() || (transaction::is_immediate(spec) && spec.control != Some(Control::Exec)) {
        control::show(session, &[call]);
    }
}

/// Runs a command outside a batch.
async fn alone(
    session: &mut Session,
    call @ Call { spec, request }: Call<'_>,
    output: &mut Output,
    outlet: &mut Outlet<'_>,
) -> io::Result<()> {
    // EXEC tracks the reads of a transaction.
    let is_queued = session.queue.is_some();
    if !is_queued {
        session.track(&call);
    }
    let blocks = spec.may_block(&request) && !is_queued;
    if blocks || spec.control == Some(Control::Sync) {
        outlet.send(session, output).await?;
    }
    let share = Arc::clone(&outlet.input.share);
    // Without its type, or the future of a connection nests deeper than the compiler allows.
    let command = single(session, call, output, outlet).boxed();
    // The client chooses how long these take.
    if blocks || matches!(spec.control, Some(Control::Wait | Control::Waitaof)) {
        share.unless_stalled(command).await?;
    } else {
        command.await;
    }
    if session.queue.is_none() && !spec.flags.has(Flags::KEEPS_CACHING) {
        session.end_caching();
    }
    Ok(())
}

/// Whether a command cannot join a batch.
fn runs_alone(session: &Session, spec: &Spec) -> bool {
    spec.control.is_some()
        || session.queue.is_some()
        || session.replies != Replies::On
        || session.is_subscriber()
        || session.is_before_start(spec)
        || control::is_local_pubsub(session, spec)
        || pause(session, spec).is_some()
}

impl<'a> Batch<'a> {
    /// Adds a transaction. One that may belong to another shard runs by itself.
    async fn join(
        &mut self,
        calls: Vec<Call<'a>>,
        session: &mut Session,
        output: &mut Output,
        outlet: &mut Outlet<'_>,
    ) -> io::Result<()> {
        for Call { spec, .. } in &calls {
            if subscriptions::affect(session, spec) {
                boxed(keep_order_of_pushes(session, spec)).await;
            }
        }
        let is_apart =
            !session.is_on_cluster_port() && session.shared.gate.kv().is_ok_and(|kv| kv.shards.is_split());
        if is_apart {
            self.finish_early(session, output, outlet).await?;
        }
        self.add_transaction(calls);
        if is_apart || self.is_full() { self.finish_early(session, output, outlet).await } else { Ok(()) }
    }

    /// As [`Batch::finish`], within a pipeline. It is boxed, so that the code of a batch exists only twice.
    async fn finish_early(
        &mut self,
        session: &mut Session,
        output: &mut Output,
        outlet: &mut Outlet<'_>,
    ) -> io::Result<()> {
        if self.is_empty() { Ok(()) } else { boxed(self.finish(session, output, outlet)).await }
    }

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
        let now = Instant::now();
        if outlet.has_given_up(now) && self.may_write() {
            return boxed(outlet.abort(session, output)).await;
        }
        let rest = outlet.attend(session.begin_command(now), pin!(self.run(session, output, now))).await;
        match rest {
            Rest::None => {}
            rest => boxed(in_parts(rest, session, output, outlet)).await?,
        }
        // No further command runs on a connection that is to be closed, and no reply may pass a tail.
        if retries::unknown_outcome(session, &outlet.sink, output).is_some() || output.tail.is_some() {
            boxed(outlet.send(session, output)).await?;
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
    let (mut length, rest) = match rest {
        Rest::None => return Ok(()),
        Rest::Rejected(rest) => (rest.len().div_ceil(2), rest),
        Rest::Later(rest, done) => (2 * done, rest),
    };
    let mut start = 0;
    while start < rest.len() {
        outlet.send_if_full(session, output).await?;
        consume_budget().await;
        let mut batch = rest.part(start, length);
        let taken = batch.len();
        let now = Instant::now();
        if outlet.has_given_up(now) && batch.may_write() {
            return boxed(outlet.abort(session, output)).await;
        }
        let rest = outlet.attend(session.begin_command(now), pin!(batch.run(session, output, now))).await;
        let done;
        (done, length) = match rest {
            Rest::None => (taken, 2 * taken),
            Rest::Rejected(_) => (0, taken.div_ceil(2)),
            Rest::Later(_, done) => (done, 2 * done),
        };
        start += done;
    }
    Ok(())
}

/// Refuses a request that is no command. Lines of HTTP end the connection: a page of another site may send them.
fn refuse(
    session: &mut Session,
    sink: &Sink<'_>,
    request: &Request<'_>,
    failure: &Failure,
    output: &mut Output,
) {
    let name = request.word(0);
    if sink.allows_close() && (name.eq_ignore_ascii_case(b"host:") || name.eq_ignore_ascii_case(b"post")) {
        session.is_closing = true;
        return;
    }
    let is_exec = name.eq_ignore_ascii_case(b"exec") && sink.allowed() == Allowed::All;
    let aborted = is_exec.then(|| transaction::abort(session, failure));
    reject(session, named(name), aborted.as_ref().unwrap_or(failure), output);
}

/// Replies to a request that does not run. It makes an open transaction fail.
pub(crate) fn reject(
    session: &mut Session,
    spec: Option<&'static Spec>,
    failure: &Failure,
    output: &mut Output,
) {
    match &mut session.queue {
        Some(queue) => queue.is_broken = true,
        None => session.end_caching(),
    }
    session.shared.figures.refused(spec, failure);
    match session.replies {
        Replies::On => output.fail(failure),
        Replies::SkipNext => session.replies = Replies::On,
        _ => {}
    }
}

/// How long a command has to wait (CLIENT PAUSE).
fn pause(session: &Session, spec: &Spec) -> Option<Duration> {
    let left = session.shared.pause.left(|| match (&session.queue, spec.control) {
        (Some(queue), Some(Control::Exec)) => queue.specs.iter().any(|spec| spec.may_write()),
        _ => spec.may_write(),
    });
    left.filter(|_| !session.ignores_pause)
}

/// Runs one command by itself.
async fn single(session: &mut Session, call: Call<'_>, output: &mut Output, outlet: &mut Outlet<'_>) {
    let Call { spec, request } = call;
    while spec.control != Some(Control::ClientUnpause)
        && let Some(left) = pause(session, spec)
    {
        sleep(left.min(LOOK)).await;
        outlet.input.presence.note_delay();
    }
    let mut started = Ok(());
    if control::waits_for_start(session, &call) {
        started = boxed(wait_for_start(session, outlet)).await;
    }
    if outlet.has_given_up(Instant::now()) && (spec.may_write() || spec.control.is_some()) {
        session.is_closing = true;
        return;
    }
    let mut reply = Output::new(output.protocol);
    let replies = session.replies;
    if let Err(failure) = started.and_then(|()| control::admit(session, &call)) {
        session.note_failure(spec, &failure);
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
                session.note_failure(spec, &failure);
                session.called(&[(spec, Some(failure.word()))], begun);
                reply.fail(&failure);
            }
            // Commands on keys are counted where they run.
            Ok(()) if spec.control.is_some() || control::is_local_pubsub(session, spec) => {
                session.shared.figures.called(&[(spec, None)], begun);
            }
            Ok(()) => {}
        }
        // EXEC has recorded its commands, and the client chooses how long a wait takes.
        if !matches!(spec.control, None | Some(Control::Exec | Control::Wait | Control::Waitaof)) {
            session.note_slow(spec.name, &[call], begun);
        }
    }
    if matches!(spec.control, Some(Control::Unsubscribe(_))) {
        // No message follows the acknowledgement.
        session.write_pushes(usize::MAX, output);
    }
    output.protocol = reply.protocol;
    // The confirmation of a subscription is a push, which CLIENT REPLY does not silence.
    let is_push = matches!(spec.control, Some(Control::Subscribe(_) | Control::Unsubscribe(_)))
        && session.queue.is_none()
        && reply.failures().is_empty();
    if session.replies == Replies::On || is_push {
        output.append(reply);
    }
    if replies == Replies::SkipNext && session.replies == Replies::SkipNext {
        session.replies = Replies::On;
    }
}

/// Ends the connection if its client goes or the node stops meanwhile.
async fn wait_for_start(session: &mut Session, outlet: &mut Outlet<'_>) -> Result<(), Failure> {
    outlet.input.presence.note_delay();
    let stopping = session.stopping.clone();
    tokio::select! {
        started = session.wait_for_start() => return Ok(started?),
        () = outlet.closed() => {}
        () = stopping.begun() => {}
    }
    session.is_closing = true;
    Err(Error::Unavailable("the node is stopping").into())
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
    let now = Instant::now();
    let Some(control) = spec.control else {
        let mut batch = Batch::of(&[call]);
        outlet.attend(session.begin_command(now), pin!(batch.run(session, output, now))).await;
        return Ok(());
    };
    match control {
        Control::Multi => transaction::begin(session, output),
        Control::Exec => {
            let is_open = session.queue.is_some();
            let result =
                outlet.attend(session.begin_command(now), pin!(transaction::commit(session, output))).await;
            if is_open {
                control::show(session, &[call]);
            }
            result
        }
        Control::Sync => sync::run(session, outlet).boxed().await,
        Control::Discard => transaction::discard(session, output),
        Control::Watch => transaction::watch(session, &request, output).await,
        Control::Unwatch => {
            session.unwatch();
            output.simple("OK");
            Ok(())
        }
        control => {
            outlet
                .attend(session.begin_command(now), pin!(control::run(control, session, request, output)))
                .await
        }
    }
}
