//! [`Queued`]: runs the commands of a transaction in their order.
//!
//! The commands on keys are one atomic step, so each other command runs early, before that step, or late, after it.
//!
//! | lane | a command runs early if a command on keys follows, and |
//! |---|---|
//! | connection | always. The commands on keys get the database, the protocol and the tracking of their place |
//! | subscriptions | no PUBLISH precedes; SUBSCRIBE also if another PUBLISH follows |
//! | node | no command on keys precedes. KEYS and its like: if no write precedes and one follows |
//!
//! Invariants:
//!
//! * The commands of one lane keep their order.
//! * If EXEC returns null or an error, no command has had an effect. The connection goes back to a [`Savepoint`].
//!   Commands for admins cannot be undone: under WATCH they run late, and otherwise EXEC returns the error for each
//!   command on keys.

use tokio::time::Instant;

use super::batch::count;
use super::evaluate;
use super::savepoint::Savepoint;
use crate::api::resp::control;
use crate::api::resp::session::Session;
use crate::engine::commands::{Call, Control, Failure, Flags, Output, Protocol, Replies, Terms, error_code};
use crate::model::{Database, Principal};
use crate::platform::boxed::boxed;

/// Bytes of replies to commands that are not on keys, after which a transaction runs no more of those.
const MAX_CONTROL_REPLY_BYTES: usize = 32 << 20;

/// A transaction whose early commands have run.
pub(super) struct Queued<'a> {
    /// The commands of the atomic step.
    pub(super) on_keys: Vec<Call<'a>>,
    /// The terms at the first of them.
    pub(super) terms: Terms,
    /// Whether [`Queued::undo`] takes back all that has run.
    pub(super) can_undo: bool,
    /// One for each command; none if all are on keys.
    steps: Vec<Step<'a>>,
    savepoint: Option<Savepoint>,
    /// The protocol after the commands that have run.
    protocol: Protocol,
    control_bytes: usize,
}

enum Step<'a> {
    OnKeys,
    /// A HELLO that `is_shared` is among the commands on keys too.
    Done {
        reply: Box<Output>,
        is_shared: bool,
    },
    /// It has a place if commands on the connection that follow it may have run.
    Late(Call<'a>, Option<Place>),
}

/// The state of the connection at a command.
#[derive(Clone, Copy)]
struct Place {
    database: Database,
    login: Option<Principal>,
    protocol: Protocol,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Lane {
    Connection,
    Subscriptions,
    Node,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Timing {
    Early,
    Atomic,
    Late,
}

/// The first and the last position of some commands.
#[derive(Clone, Copy)]
struct Extent(Option<(usize, usize)>);

/// Decides when each command runs.
struct Schedule {
    on_keys: Extent,
    writes: Extent,
    messages: Extent,
    is_watching: bool,
    /// Whether the atomic step can search all keys.
    can_search: bool,
    /// For each lane, whether a command runs late.
    is_late: [bool; 3],
}

impl<'a> Queued<'a> {
    /// Runs the early commands, tracks the keys of the reads, and gives each of `calls` the database after it.
    pub(super) async fn begin(
        session: &mut Session,
        calls: &mut [Call<'a>],
        protocol: Protocol,
        is_watching: bool,
    ) -> Queued<'a> {
        let mut queued = Queued {
            on_keys: Vec::with_capacity(calls.len()),
            terms: evaluate::terms(session, protocol),
            can_undo: true,
            steps: Vec::new(),
            savepoint: None,
            protocol,
            control_bytes: 0,
        };
        let has_controls = calls.iter().any(|call| call.spec.control.is_some());
        let mut schedule = Schedule::new(session, calls, is_watching);
        for (at, placed) in calls.iter_mut().enumerate() {
            let call = Call { request: placed.request.in_database(session.database), ..*placed };
            let step = match schedule.timing(at, &call) {
                Timing::Atomic => {
                    session.track(&call);
                    queued.on_keys.push(call);
                    Step::OnKeys
                }
                Timing::Early => queued.run_early(session, call).await,
                Timing::Late => {
                    let (database, login, protocol) = (session.database, session.login, queued.protocol);
                    Step::Late(
                        call,
                        schedule.on_keys.follows(at).then_some(Place { database, login, protocol }),
                    )
                }
            };
            placed.request.database = session.database;
            queued.steps.extend(has_controls.then_some(step));
        }
        queued
    }

    /// Takes back the early commands.
    pub(super) async fn undo(self, session: &mut Session) {
        if let Some(savepoint) = self.savepoint {
            savepoint.restore(session).await;
        }
    }

    /// Runs the late commands, and writes the reply to EXEC. `result` is that of the atomic step, which had `begun` then.
    pub(super) async fn finish(
        mut self,
        session: &mut Session,
        result: Result<Replies, Failure>,
        begun: Instant,
        output: &mut Output,
    ) {
        let result = match result {
            Ok(replies) if self.steps.is_empty() => {
                count(session, &self.on_keys, &replies, begun);
                output.array(self.on_keys.len());
                return replies.write(output);
            }
            result => result,
        };
        let replies: Vec<_> =
            result.iter().flat_map(|all| all.iter().map(|one| all.bytes.slice_ref(one))).collect();
        let error = |n: usize| {
            result.as_ref().map_or_else(|failure| Some(failure.word()), |_| error_code(replies.get(n)?))
        };
        let counted =
            self.on_keys.iter().enumerate().filter(|(_, call)| call.spec.control != Some(Control::Hello));
        session.called(&counted.map(|(n, call)| (call.spec, error(n))).collect::<Vec<_>>(), begun);
        let key_bytes = result.as_ref().map_or(0, |replies| replies.bytes.len());
        let mut replies = replies.into_iter();
        session.pipeline.has_written |= result.as_ref().is_ok_and(|all| all.has_written);
        output.array(self.steps.len());
        for step in std::mem::take(&mut self.steps) {
            match (step, &result) {
                (Step::OnKeys, Ok(_)) => output.encoded(replies.next().unwrap_or_default()),
                (Step::OnKeys, Err(failure)) => output.fail(failure),
                (Step::Done { reply, is_shared }, _) => {
                    if is_shared {
                        replies.next();
                    }
                    output.append(*reply);
                }
                (Step::Late(call, place), _) => {
                    output.append(self.run_late(session, call, place, key_bytes).await);
                }
            }
        }
        output.protocol = self.protocol;
    }

    async fn run_early(&mut self, session: &mut Session, call: Call<'a>) -> Step<'a> {
        let before = self.protocol;
        self.savepoint.get_or_insert_with(|| Savepoint::new(session, before)).cover(session, &call);
        let reply = self.run(session, call, before, 0).await;
        self.protocol = reply.protocol;
        self.can_undo &= !call.spec.flags.has(Flags::ADMIN) || !reply.failures().is_empty();
        let is_shared = !self.on_keys.is_empty() && self.protocol != before;
        if is_shared {
            self.on_keys.push(call);
        } else if self.on_keys.is_empty() {
            self.terms = evaluate::terms(session, self.protocol);
        }
        Step::Done { reply: Box::new(reply), is_shared }
    }

    async fn run_late(
        &mut self,
        session: &mut Session,
        call: Call<'_>,
        place: Option<Place>,
        key_bytes: usize,
    ) -> Output {
        let Some(Place { database, login, protocol }) = place else {
            let call = Call { request: call.request.in_database(session.database), ..call };
            let reply = self.run(session, call, self.protocol, key_bytes).await;
            self.protocol = reply.protocol;
            return reply;
        };
        let current = (session.database, session.login);
        (session.database, session.login) = (database, login);
        let reply = self.run(session, call, protocol, key_bytes).await;
        (session.database, session.login) = current;
        reply
    }

    /// Runs a command that is not on keys, and returns its reply. The replies of the atomic step hold `key_bytes`.
    async fn run(
        &mut self,
        session: &mut Session,
        call: Call<'_>,
        protocol: Protocol,
        key_bytes: usize,
    ) -> Output {
        let (begun, mut reply, control_bytes) = (Instant::now(), Output::new(protocol), self.control_bytes);
        let done = async {
            if session.is_closing {
                return Err(Failure::of("SKIPPED the connection is closing"));
            }
            // The user may have lost a role since the command was queued.
            control::authorize(session, &call)?;
            if control_bytes > MAX_CONTROL_REPLY_BYTES {
                return Err(Failure::of("ERR the replies of the transaction are too large"));
            }
            session
                .shared
                .gate
                .kv()?
                .keys
                .reserve_reply(&session.requester, key_bytes + control_bytes)
                .await?;
            control::run(call.spec.control.ok_or(Failure::NOT_HERE)?, session, call.request, &mut reply).await
        };
        let done = boxed(done).await;
        session.shared.figures.called(&[(call.spec, done.as_ref().err().map(Failure::word))], begun);
        session.note_slow(call.spec.name, &[call], begun);
        match done {
            Err(failure) => {
                reply.clear(0);
                session.note_failure(call.spec, &failure);
                reply.fail(&failure);
            }
            // CLIENT REPLY OFF has no reply, but EXEC has announced one.
            Ok(()) if reply.is_empty() => reply.simple("OK"),
            Ok(()) => {}
        }
        self.control_bytes += reply.len();
        reply
    }
}

impl Schedule {
    fn new(session: &Session, calls: &[Call<'_>], is_watching: bool) -> Schedule {
        let kv = session.shared.gate.kv();
        Schedule {
            on_keys: Extent::of(calls, |call| call.spec.control.is_none()),
            writes: Extent::of(calls, |call| call.spec.may_write()),
            messages: Extent::of(calls, |call| call.spec.flags.has(Flags::PUBLISHES)),
            is_watching,
            can_search: kv.is_ok_and(|kv| !kv.shards.is_split()),
            is_late: [false; 3],
        }
    }

    /// Call it for each command in turn.
    fn timing(&mut self, at: usize, Call { spec, .. }: &Call<'_>) -> Timing {
        let Some(control) = spec.control else { return Timing::Atomic };
        if spec.flags.has(Flags::READ_ONLY) {
            // It only reads keys, so it needs no order with other commands of the node.
            return match (self.writes.precedes(at), self.writes.follows(at)) {
                (false, true) => Timing::Early,
                (true, true) if self.can_search && spec.leader_handler.is_some() => Timing::Atomic,
                _ => Timing::Late,
            };
        }
        let lane = Lane::of(control);
        let is_early = match (lane, control) {
            (Lane::Subscriptions, Control::Subscribe(_)) => {
                !self.messages.precedes(at) || self.messages.follows(at)
            }
            (Lane::Subscriptions, Control::Unsubscribe(_)) => !self.messages.precedes(at),
            (Lane::Connection | Lane::Subscriptions, _) => true,
            (Lane::Node, _) => {
                !(self.on_keys.precedes(at) || self.is_watching && spec.flags.has(Flags::ADMIN))
            }
        };
        let Some(is_late) = self.is_late.get_mut(lane as usize) else { return Timing::Late };
        *is_late |= !(is_early && self.on_keys.follows(at));
        if *is_late { Timing::Late } else { Timing::Early }
    }
}

impl Lane {
    fn of(control: Control) -> Lane {
        match control {
            Control::AclWhoami
            | Control::Auth
            | Control::ClientCaching
            | Control::ClientCapa
            | Control::ClientGetname
            | Control::ClientGetredir
            | Control::ClientInfo
            | Control::ClientConsistency
            | Control::ClientEviction
            | Control::ClientNoTouch
            | Control::ClientReply
            | Control::ClientSetinfo
            | Control::ClientSetname
            | Control::ClientTracking
            | Control::ClientTrackinginfo
            | Control::Hello
            | Control::Readonly
            | Control::Readwrite
            | Control::Select => Lane::Connection,
            // A subscriber gets another reply to PING.
            Control::Subscribe(_) | Control::Unsubscribe(_) | Control::Ping => Lane::Subscriptions,
            _ => Lane::Node,
        }
    }
}

impl Extent {
    fn of(calls: &[Call<'_>], is_wanted: impl Fn(&Call<'_>) -> bool) -> Extent {
        Extent(calls.iter().position(&is_wanted).zip(calls.iter().rposition(&is_wanted)))
    }

    fn precedes(self, at: usize) -> bool {
        self.0.is_some_and(|(first, _)| first < at)
    }

    fn follows(self, at: usize) -> bool {
        self.0.is_some_and(|(_, last)| last > at)
    }
}
