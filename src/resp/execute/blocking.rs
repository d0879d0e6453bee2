//! Blocking commands: BLPOP and its like, and reads of streams with BLOCK.
//!
//! The command runs in its non-blocking form whenever its waiter is due, until it has a reply other than null.
//!
//! Invariants:
//!
//! * No attempt starts for a client that has gone. An attempt with an unknown outcome is repeated only if the store
//!   holds its elements, and so returns them.
//! * Only the wait is ever interrupted, so a timeout hides no element that was popped.
//! * A timeout ends the wait only after the command has found its keys without an element for it.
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
use crate::boxed::boxed;
use crate::commands::{Call, Failure, Output, Protocol, Replies, Requests, Terms, Turn, Wait};
use crate::resp::session::{Session, Unblock};
use crate::service::{Consistency, Error, Executed, Kv, Waiter};

/// How often the first waiter of a line checks its keys, its rights and the quorum.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The same for the waiters behind it. The node's patrol wakes them for every change but the expiry of a login.
const DORMANT_CHECK_INTERVAL: Duration = Duration::from_secs(60);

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
    /// Whether the client caches the reply.
    is_tracked: bool,
    poll_interval: Option<Duration>,
    last_attempt: Option<Instant>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Progress {
    New,
    /// Its attempts so far have failed or yielded, so its keys may have had elements all the time.
    Unanswered,
    /// It has found no element.
    Waiting,
}

/// The step after an attempt.
enum Next {
    End(End),
    /// Wait for a change of the keys, at most for this time.
    Wait(Duration),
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
    let (shared, stopping) = (Arc::clone(&session.shared), session.stopping.clone());
    let kv = shared.gate.kv()?;
    session.delivered_pop.take().into_iter().for_each(|id| kv.blocked.confirm_pop(id));
    let mut lookout = kv.blocked.lookout();
    let mut blocked = Blocked::new(kv, session, call, wait, output.protocol);
    blocked.catch_up(session).await?;
    let (sender, mut unblocked) = oneshot::channel();
    let (mut sender, mut stopped) = (Some(sender), pin!(stopping.begun()));
    loop {
        let mut delay = None;
        if blocked.is_due() && shared.pause.left(|| call.spec.writes()).is_none() {
            let has_waited = sender.is_none();
            if has_waited && outlet.has_gone() || outlet.has_given_up(Instant::now()) {
                break;
            }
            match blocked.attend(session, outlet).await? {
                Next::End(end) => return Ok(end),
                Next::Wait(time) => delay = Some(time),
            }
        }
        match blocked.check_rights(session).await {
            Err(Error::Forbidden) => return Err(Failure::NO_ACCESS),
            Err(_) => break,
            Ok(()) => {}
        }
        let delay = delay.unwrap_or_else(|| blocked.check_interval());
        let delay = blocked.poll_interval.map_or(delay, |interval| interval.min(delay));
        if let Some(sender) = sender.take() {
            *session.client.unblock.lock() = Some(sender);
        }
        if outlet.send_pushes(session, &mut Output::new(output.protocol)).await.is_err() {
            break;
        }
        let _blocked = kv.blocked.count_blocked();
        let is_waiting = blocked.progress == Progress::Waiting;
        let deadline = blocked.deadline.filter(|_| is_waiting || !blocked.is_late());
        let may_end_early = is_waiting && deadline.is_some();
        tokio::select! {
            biased;
            () = outlet.closed() => break,
            reason = &mut unblocked => match reason {
                Ok(Unblock::Error) => return Err(UNBLOCKED),
                Ok(Unblock::Close) => break,
                _ => return Ok(End::Timeout),
            },
            () = expiry(deadline) => if is_waiting { return Ok(End::Timeout) },
            () = &mut stopped => match may_end_early && handover::is_due(session) {
                true => return Ok(End::Timeout),
                false => break,
            },
            () = handover::due(session), if may_end_early => return Ok(End::Timeout),
            () = blocked.waiter.changed() => {}
            () = poll_fn(|context| session.client.mailbox.poll(context)) => {}
            () = lookout.changed() => if kv.failover.check_quorum().is_err() { break },
            () = sleep(delay) => if kv.failover.check_quorum().is_err() { break },
        }
    }
    Ok(End::Close)
}

impl<'a> Blocked<'a> {
    fn new(kv: &'a Kv, session: &mut Session, call: Call<'a>, wait: Wait, protocol: Protocol) -> Blocked<'a> {
        session.client.blocking_keys.store(wait.demands.len(), Relaxed);
        session.client.has_timeout.store(wait.timeout.is_some(), Relaxed);
        Blocked {
            kv,
            call,
            protocol,
            waiter: kv.blocked.waiter(wait.demands, session.client.id, wait.timeout),
            deadline: wait.timeout.and_then(|timeout| Instant::now().checked_add(timeout)),
            progress: Progress::New,
            is_tracked: session.track(&call),
            poll_interval: wait.poll_interval,
            last_attempt: None,
        }
    }

    /// Lets this node apply every push that the earlier waiters of the keys may take.
    async fn catch_up(&mut self, session: &Session) -> Result<(), Error> {
        if !self.waiter.has_predecessors() {
            return Ok(());
        }
        let principal = session.principal();
        let barrier = pin!(self.kv.access.settle(&principal, Consistency::Linearizable));
        match self.kv.failover.read_with_quorum(Instant::now(), Consistency::Linearizable, barrier).await {
            Err(error) if self.kv.failover.is_outage(&error) => self.progress = Progress::Unanswered,
            other => other?,
        }
        Ok(())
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

    fn check_interval(&self) -> Duration {
        let is_dormant = self.progress == Progress::Waiting && self.waiter.is_dormant();
        if is_dormant { DORMANT_CHECK_INTERVAL } else { CHECK_INTERVAL }
    }

    fn is_late(&self) -> bool {
        self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }

    /// Whether the next attempt decides between an element and the timeout.
    fn is_last_attempt(&self) -> bool {
        self.progress == Progress::Unanswered && self.is_late()
    }

    /// Whether the command should run now. Otherwise it takes its place in the lines.
    fn is_due(&mut self) -> bool {
        let must_poll = self
            .poll_interval
            .is_some_and(|interval| self.last_attempt.is_none_or(|last| last.elapsed() >= interval));
        if self.waiter.is_due() || self.is_last_attempt() || must_poll {
            return true;
        }
        self.waiter.park();
        if self.progress == Progress::New {
            self.progress = Progress::Waiting;
        }
        false
    }

    /// Runs the command once, or once for each key if they belong to several shards.
    async fn try_keys(&mut self, session: &mut Session) -> Result<Replies, Error> {
        let turn = self.waiter.begin_attempt();
        let turn = (self.call.spec.writes() && !self.is_last_attempt()).then_some(turn);
        let (Call { spec, request }, mut has_yielded) = (self.call, false);
        let parts = self.kv.blocked.divide_pop(&self.call);
        let mut calls = Vec::new();
        for part in parts.iter().flat_map(Requests::iter) {
            calls.push(Call { spec, request: part.in_database(request.database) });
        }
        let last = calls.pop().unwrap_or(self.call);
        for call in calls {
            let replies = self.try_call(session, call, turn).await?;
            if !replies.is_null() {
                return Ok(replies);
            }
            has_yielded |= replies.has_yielded;
        }
        let mut replies = self.try_call(session, last, turn).await?;
        replies.has_yielded |= has_yielded && replies.is_null();
        Ok(replies)
    }

    async fn try_call(
        &self,
        session: &mut Session,
        call: Call<'_>,
        turn: Option<Turn>,
    ) -> Result<Replies, Error> {
        // The invalidation for the change that has ended the wait may have left already.
        if self.is_tracked {
            session.listening.iter().for_each(|own| own.listener.track(call.key_names()));
        }
        let pop = self.kv.blocked.begin_pop(&call);
        let terms =
            Terms { turn, pop_id: pop.as_ref().map(|pop| pop.id), ..evaluate::terms(session, self.protocol) };
        let result =
            boxed(evaluate::pipeline_with(session, &[call], terms)).await.map(Executed::into_replies);
        match (pop, result) {
            (Some(pop), Ok(replies)) if !replies.is_null() => {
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

    /// Makes an attempt for as long as the client waits.
    async fn attend(&mut self, session: &mut Session, outlet: &mut Outlet<'_>) -> Result<Next, Error> {
        let liveness = session.begin_command(Instant::now());
        liveness.set_needs_reply(true);
        let next = outlet.attend(liveness, pin!(self.attempt(session))).await?;
        // Dropping the pop of a client that has gone returns its elements.
        let lost = session.open_pop.take_if(|_| outlet.closed().now_or_never().is_some());
        Ok(if lost.is_some() { Next::End(End::Close) } else { next })
    }

    async fn attempt(&mut self, session: &mut Session) -> Result<Next, Error> {
        self.last_attempt = Some(Instant::now());
        let result = self.try_keys(session).await;
        let delay = match result {
            Ok(replies) if replies.has_yielded => {
                self.waiter.note_yield();
                YIELD_DELAY
            }
            Ok(replies) if replies.is_null() => {
                self.waiter.park();
                self.progress = Progress::Waiting;
                CHECK_INTERVAL
            }
            Ok(replies) => return Ok(Next::End(End::Reply(replies.into()))),
            Err(error) if self.must_close(&error, session) => return Ok(Next::End(End::Close)),

            // The outcome stays unknown only if the failover has not ended in time.
            Err(Error::UnknownOutcome) => return Ok(Next::End(End::Close)),
            Err(Error::Overloaded) if self.progress == Progress::Waiting => RETRY_DELAY,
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
