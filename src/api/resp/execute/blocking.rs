//! Blocking commands: BLPOP and its like, and reads of streams with BLOCK.
//!
//! The command runs in its non-blocking form whenever its waiter is due, until it has a reply other than null. The leader may
//! park such an attempt, and run it again when elements arrive.
//!
//! Invariants:
//!
//! * No attempt starts for a client that has gone. An attempt with an unknown outcome is repeated only if the store
//!   holds its elements, and so returns them.
//! * Only the wait is ever interrupted, so a timeout hides no element that was popped.
//! * A timeout ends the wait only after the command has found its keys without an element for it. No quorum has confirmed that
//!   for a parked attempt, so a last one follows.
//! * Workers exit on error replies, but reconnect after a lost connection. So a missing leader is only a delay, and a
//!   node that stops or has lost its quorum closes the connection.
//! * A node that [hands its clients over](handover) ends each wait that has a timeout early, with null.
//! * A wait ends with the login of its client, or with the grant for one of its keys.
//! * All attempts of an XREAD read from the same id.

use std::future::{pending, poll_fn};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use futures_util::FutureExt;
use tokio::sync::oneshot;
use tokio::time::{Duration, Instant, sleep, sleep_until};

use super::outlet::Outlet;
use super::{evaluate, handover};
use crate::api::resp::session::{Session, Unblock};
use crate::engine::commands::{Call, Failure, Output, Protocol, Replies, Requests, Terms, Wait};
use crate::platform::boxed::boxed;
use crate::service::{Consistency, Error, Executed, Kv, Waiter, Woken};

/// How often a waiter that is due looks for the end of CLIENT PAUSE.
const PAUSE_CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// The delay after an attempt that found no leader.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// The delay after an attempt that yielded to a waiter of another node, which may never come.
const YIELD_DELAY: Duration = Duration::from_millis(10);

const UNBLOCKED: Failure = Failure::of("UNBLOCKED client unblocked via CLIENT UNBLOCK");

/// How a blocking command ends, unless it fails.
pub(super) enum End {
    Reply(Box<Replies>),
    /// The wait has ended without an element.
    Timeout,
    /// The connection closes without a reply.
    Close,
}

/// A command that waits.
struct Blocked<'a> {
    kv: &'a Kv,
    call: Call<'a>,
    protocol: Protocol,
    waiter: Waiter<'a>,
    deadline: Option<Instant>,
    progress: Progress,
    /// Whether it has found no element at some time.
    has_waited: bool,
    /// Whether the client caches the reply.
    is_tracked: bool,
    poll_interval: Option<Duration>,
    last_attempt: Option<Instant>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Progress {
    New,
    /// Its attempts so far have failed, yielded or been unparked, so its keys may have had elements all the time.
    Unanswered,
    /// It has found no element.
    Waiting,
}

/// The step after an attempt.
enum Next {
    End(End),
    /// Wait for a change of the keys, at most for this time.
    Wait(Duration),
    Again,
}

/// Runs a blocking command.
pub(super) async fn run(
    session: &mut Session,
    call: Call<'_>,
    output: &Output,
    outlet: &mut Outlet<'_>,
) -> Result<End, Failure> {
    let Some(mut wait) = call.spec.wait(&call.request) else {
        // The handler rejects the command, with the first of its errors.
        let liveness = session.begin_command(Instant::now());
        let executed =
            outlet.attend(liveness, pin!(evaluate::pipeline(session, &[call], output.protocol))).await?;
        return Ok(End::Reply(executed.into_replies().into()));
    };
    if wait.unresolved.is_empty() {
        return repeat(session, call, wait, output, outlet).await;
    }
    let kv = session.shared.gate.kv()?;
    let ids = match kv.keys.last_ids(&session.caller(), &wait.unresolved_keys()).await {
        Ok(ids) => ids,
        // A second try would read the ids of a later time.
        Err(error) if kv.failover.is_outage(&error) => return Ok(End::Close),
        Err(error) => return Err(error.into()),
    };
    let resolved = wait.resolve(&call.request, &ids);
    let request = resolved.iter().next().ok_or(Failure::INTERNAL)?.in_database(call.request.database);
    repeat(session, Call { request, ..call }, wait, output, outlet).await
}

async fn repeat(
    session: &mut Session,
    call: Call<'_>,
    wait: Wait,
    output: &Output,
    outlet: &mut Outlet<'_>,
) -> Result<End, Failure> {
    let shared = Arc::clone(&session.shared);
    let kv = shared.gate.kv()?;
    session.delivered_pop.take().into_iter().for_each(|id| kv.blocked.confirm_pop(id));
    let mut blocked = Blocked::new(kv, session, call, wait, output.protocol);
    let end = blocked.wait(session, outlet).await;
    if matches!(end, Ok(End::Reply(_))) {
        return end;
    }
    // The leader may have served the client meanwhile.
    let woken = boxed(blocked.waiter.leave()).await;
    deliver(woken, session, outlet).map_or(end, Ok)
}

/// The end of a wait whose attempt the leader has run, or may have.
fn deliver(woken: Woken, session: &mut Session, outlet: &mut Outlet<'_>) -> Option<End> {
    match woken {
        Woken::Served(replies, pop) => {
            session.open_pop = pop;
            Some(if has_lost_pop(session, outlet) { End::Close } else { End::Reply(replies) })
        }
        Woken::Lost => Some(End::Close),
        Woken::Changed => None,
    }
}

/// Drops the held pop of a client that has gone, which returns its elements.
fn has_lost_pop(session: &mut Session, outlet: &mut Outlet<'_>) -> bool {
    session.open_pop.take_if(|_| outlet.closed().now_or_never().is_some()).is_some()
}

impl<'a> Blocked<'a> {
    fn new(kv: &'a Kv, session: &mut Session, call: Call<'a>, wait: Wait, protocol: Protocol) -> Blocked<'a> {
        session.client.blocking_keys.store(wait.demands.len(), Relaxed);
        session.client.has_timeout.store(wait.timeout.is_some(), Relaxed);
        Blocked {
            kv,
            call,
            protocol,
            deadline: wait.timeout.and_then(|timeout| Instant::now().checked_add(timeout)),
            poll_interval: wait.poll_interval,
            waiter: Waiter::new(&kv.blocked, wait, call.spec.writes()),
            progress: Progress::New,
            has_waited: false,
            is_tracked: session.track(&call),
            last_attempt: None,
        }
    }

    /// Makes attempts, and waits between them. An attempt may still be parked at the end.
    async fn wait(&mut self, session: &mut Session, outlet: &mut Outlet<'_>) -> Result<End, Failure> {
        let (kv, stopping) = (self.kv, session.stopping.clone());
        let mut lookout = kv.blocked.lookout();
        let (sender, mut unblocked) = oneshot::channel();
        let (mut sender, mut stopped) = (Some(sender), pin!(stopping.begun()));
        loop {
            let delay =
                match self.step(session, outlet, sender.is_none() || self.last_attempt.is_some()).await? {
                    Next::End(end) => return Ok(end),
                    Next::Wait(delay) => self.poll_interval.map_or(delay, |interval| interval.min(delay)),
                    Next::Again => continue,
                };
            match self.check_rights(session).await {
                Err(Error::Forbidden) => return Err(Failure::NO_ACCESS),
                Err(_) => break,
                Ok(()) => {}
            }
            if let Some(sender) = sender.take() {
                *session.client.unblock.lock() = Some(sender);
            }
            if outlet.send_pushes(session, &mut Output::new(self.protocol)).await.is_err() {
                break;
            }
            let _blocked = kv.blocked.count_blocked();
            let is_waiting = self.progress == Progress::Waiting;
            let deadline = self.deadline.filter(|_| is_waiting || !self.is_late());
            let may_end_early = is_waiting && deadline.is_some();
            let was_parked = self.waiter.is_parked();
            let woken = tokio::select! {
                biased;
                () = outlet.closed() => break,
                reason = &mut unblocked => match reason {
                    Ok(Unblock::Error) => return Err(UNBLOCKED),
                    Ok(Unblock::Close) => break,
                    _ => return Ok(End::Timeout),
                },
                () = expiry(deadline) => match is_waiting && (!was_parked || self.is_paused(session)) {
                    true => return Ok(End::Timeout),
                    false => boxed(self.waiter.unpark()).await,
                },
                () = &mut stopped => match may_end_early && handover::is_due(session) {
                    true => return Ok(End::Timeout),
                    false => break,
                },
                () = handover::due(session), if may_end_early => return Ok(End::Timeout),
                woken = self.waiter.woken() => woken,
                () = poll_fn(|context| session.client.mailbox.poll(context)) => continue,
                () = lookout.changed() => if kv.failover.check_quorum().is_err() { break } else { continue },
                () = sleep(delay) => if kv.failover.check_quorum().is_err() { break } else { continue },
            };
            if let Some(end) = deliver(woken, session, outlet) {
                return Ok(end);
            }
            if was_parked {
                self.progress = Progress::Unanswered;
            }
        }
        Ok(End::Close)
    }

    /// Makes an attempt if one is due.
    async fn step(
        &mut self,
        session: &mut Session,
        outlet: &mut Outlet<'_>,
        has_slept: bool,
    ) -> Result<Next, Error> {
        if self.waiter.has_moved() {
            let woken = boxed(self.waiter.leave()).await;
            if let Some(end) = deliver(woken, session, outlet) {
                return Ok(Next::End(end));
            }
            self.waiter.find_shards();
            self.progress = Progress::Unanswered;
        }
        if !self.is_due() {
            return Ok(Next::Wait(self.kv.blocked.check_interval()));
        }
        if self.is_paused(session) {
            return Ok(Next::Wait(PAUSE_CHECK_INTERVAL));
        }
        if has_slept && outlet.has_gone() || outlet.has_given_up(Instant::now()) {
            return Ok(Next::End(End::Close));
        }
        let liveness = session.begin_command(Instant::now());
        liveness.set_needs_reply(true);
        let next = outlet.attend(liveness, pin!(self.attempt(session))).await?;
        Ok(if has_lost_pop(session, outlet) { Next::End(End::Close) } else { next })
    }

    fn is_paused(&self, session: &Session) -> bool {
        session.shared.pause.left(|| self.call.spec.writes()).is_some()
    }

    /// Checks that the client may still use its keys.
    async fn check_rights(&mut self, session: &Session) -> Result<(), Error> {
        let (kv, call) = (self.kv, self.call);
        let check = || kv.access.may_wait(&session.principal(), &call);
        if check().is_ok() {
            return Ok(());
        }
        // This node may not have applied a new grant yet. Without a leader, its own accounts decide.
        _ = boxed(kv.access.settle(&session.principal(), Consistency::Linearizable)).await;
        check()
    }

    fn is_late(&self) -> bool {
        self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }

    /// Whether the next attempt decides between an element and the timeout.
    fn is_last_attempt(&self) -> bool {
        self.progress == Progress::Unanswered && self.is_late()
    }

    /// Whether the command should run now.
    fn is_due(&mut self) -> bool {
        let must_poll = self
            .poll_interval
            .is_some_and(|interval| self.last_attempt.is_none_or(|last| last.elapsed() >= interval));
        self.waiter.is_due() || self.is_last_attempt() || must_poll
    }

    /// Runs the command once, or once for each key if they belong to several shards.
    async fn try_keys(&mut self, session: &mut Session, is_last: bool) -> Result<Replies, Error> {
        let (Call { spec, request }, mut has_yielded) = (self.call, false);
        let parts = self.kv.blocked.divide_pop(&self.call);
        let mut calls = Vec::new();
        for part in parts.iter().flat_map(Requests::iter) {
            calls.push(Call { spec, request: part.in_database(request.database) });
        }
        let last = calls.pop().unwrap_or(self.call);
        for call in calls {
            let replies = self.try_call(session, call, (is_last, false)).await?;
            if !replies.is_null() {
                return Ok(replies);
            }
            has_yielded |= replies.has_yielded;
        }
        let mut replies = self.try_call(session, last, (is_last, parts.is_empty())).await?;
        replies.has_yielded |= has_yielded && replies.is_null();
        Ok(replies)
    }

    async fn try_call(
        &mut self,
        session: &mut Session,
        call: Call<'_>,
        (is_last, is_whole): (bool, bool),
    ) -> Result<Replies, Error> {
        // The invalidation for the change that has ended the wait may have left already.
        if self.is_tracked {
            session.listening.iter().for_each(|own| own.listener.track(call.key_names()));
        }
        let mut pop = self.kv.blocked.begin_pop(&call);
        let mut terms =
            Terms { pop_id: pop.as_ref().map(|pop| pop.id), ..evaluate::terms(session, self.protocol) };
        session.requester.seat = self.waiter.begin_attempt(&mut terms, is_last, is_whole);
        let result =
            boxed(evaluate::pipeline_with(session, &[call], terms)).await.map(Executed::into_replies);
        let seat = session.requester.seat.take();
        if let Ok(replies) = &result {
            self.waiter.end_attempt(replies, is_last, seat, &mut pop);
        }
        match (pop, result) {
            (Some(pop), Ok(replies)) if replies.len() > 0 && !replies.is_null() => {
                session.open_pop = Some(pop);
                Ok(replies)
            }
            // Dropping the pop returns its elements, so the command may run again.
            (Some(_), Err(Error::UnknownOutcome)) if !self.must_close(&Error::UnknownOutcome, session) => {
                Err(Error::NoLeader)
            }
            (Some(pop), result) if !matches!(result, Err(Error::UnknownOutcome)) => {
                pop.cancel();
                result
            }
            (_, result) => result,
        }
    }

    async fn attempt(&mut self, session: &mut Session) -> Result<Next, Error> {
        self.last_attempt = Some(Instant::now());
        let is_last = self.is_last_attempt();
        let delay = match self.try_keys(session, is_last).await {
            // The leader's call has overtaken its response.
            Ok(replies) if replies.len() == 0 => return Ok(Next::Again),
            Ok(replies) if replies.has_yielded => YIELD_DELAY,
            Ok(replies) if replies.is_null() => {
                (self.progress, self.has_waited) = (Progress::Waiting, true);
                if is_last || !replies.is_parked && self.is_late() {
                    return Ok(Next::End(End::Timeout));
                }
                self.waiter.rest();
                self.kv.blocked.check_interval()
            }
            Ok(replies) => return Ok(Next::End(End::Reply(replies.into()))),
            Err(error) if self.must_close(&error, session) => return Ok(Next::End(End::Close)),

            // The outcome stays unknown only if the failover has not ended in time.
            Err(Error::UnknownOutcome) => return Ok(Next::End(End::Close)),
            Err(Error::Overloaded) if self.has_waited => RETRY_DELAY,
            Err(Error::NoLeader | Error::Misrouted) => RETRY_DELAY,
            Err(error) => return Err(error),
        };
        if self.progress == Progress::New {
            self.progress = Progress::Unanswered;
        }
        Ok(Next::Wait(delay))
    }

    fn must_close(&self, error: &Error, session: &Session) -> bool {
        match error {
            Error::NoLeader | Error::Misrouted => {
                self.is_last_attempt() || self.kv.failover.check_quorum().is_err()
            }
            // The node may have stopped waiting for the outcome only because it stops or has no leader.
            Error::UnknownOutcome => {
                !self.kv.failover.has_leader() || session.stopping.begun().now_or_never().is_some()
            }
            _ => self.kv.failover.is_outage(error),
        }
    }
}

async fn expiry(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => sleep_until(deadline).await,
        None => pending().await,
    }
}
