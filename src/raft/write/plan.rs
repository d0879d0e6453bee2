//! [`Plan`]: evaluates the batches of one [round](super::rounds) on a view of the store, and encodes its entry.

use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use bytes::Bytes;
use tokio::time::{Duration, Instant};

use super::brief::is_brief;
use super::serving::{self, Admission, Serving};
use super::waiting::Waiting;
use crate::engine::commands::{
    Batch, Call, Census, InfoSource, Leader, Pace, Precedence, Replies, ScriptCalls, ScriptLimits, Status,
    Tap, Terms, Watchdog, evaluate,
};
use crate::engine::store::{Forecaster, KeyScan, Store, Unapplied, View};
use crate::model::limits::MAX_ROUND_BYTES;
use crate::model::{
    Base, Ceiling, ClockOffset, Key, Level, Listing, LogRoom, Mutation, Principal, Round, Tag, Tags,
    Timestamp, Touch, Victims, codec,
};
use crate::raft::peer::message::encode_replies;
use crate::raft::pending::{Held, RoundReceiver};
use crate::raft::replica::Replica;
use crate::raft::{WriteError, run_long};

/// A round begins no further command after this time, or at one of these sizes.
const ROUND_TIME: Duration = Duration::from_millis(50);
const ROUND_MUTATIONS: usize = 4_096;
const ROUND_LOG_BYTES: usize = 1 << 20;
const ROUND_WORK_BYTES: u64 = 16 << 20;

/// Longer replies to a batch are not written to the log. They are lost if the leader's response is.
const MAX_LOGGED_REPLY_BYTES: usize = 4 << 20;

/// Quick commands with more words than this may still delay other tasks. Each [`WORD_BYTES`] of a request count as one.
pub(super) const LONG_ROUND_WORDS: usize = 8_192;
const WORD_BYTES: usize = 2 << 10;

/// A round looks ahead at the keys of so many commands. The records of more would not stay in the CPU's cache.
const MAX_WARMED_KEYS: usize = 1_024;

/// Among quick commands, only one in so many reads the clock.
const COMMANDS_PER_CLOCK_READ: usize = 16;

/// The input of a round. It has no way to answer a caller, so the thread that runs it can be abandoned.
pub(super) struct Plan {
    pub(super) replica: Arc<Replica>,
    pub(super) census: Arc<Census>,
    pub(super) tap: Arc<Tap>,
    pub(super) serving: Serving,
    pub(super) info: InfoSource,
    pub(super) at: Timestamp,
    pub(super) clock_offset: ClockOffset,
    /// The memory of this node, without the growth of the entries in flight.
    pub(super) free_bytes: u64,
    /// The sizes at which a cache evicts for its containers.
    pub(super) ceiling: Option<Ceiling>,
    /// The memory that the view may take.
    pub(super) spare_bytes: u64,
    /// The memory that each other voter can spare for the mutations.
    pub(super) peer_spare_bytes: u64,
    /// Set while the disks take no new data.
    pub(super) log_room: Option<LogRoom>,
    /// The entries that it overlaps.
    pub(super) in_flight: Vec<Unapplied>,
    /// The number of rounds that apply before it.
    pub(super) number: u64,
}

/// The parts of a [`Waiting`] that its evaluation needs.
pub(super) struct Job {
    batch: Arc<Batch>,
    tag: Option<Tag>,
    deadline: Instant,
    is_claimed: Arc<AtomicBool>,
    horizon: u64,
}

/// The result of a [`Job`].
pub(super) enum Verdict {
    /// With whether it has written.
    Replied(Replies, bool),
    Parked(Replies, RoundReceiver),
    /// It runs again when an offer has ended, and then waits for those up to this number.
    Delayed(u64),
    Failed(WriteError),
}

/// The state of a round between two batches.
struct Progress<'a> {
    scripts: ScriptLimits,
    watchdog: &'a Watchdog,
    called: ScriptCalls,
    /// The time from which it begins no further command.
    end: Instant,
    reply_bytes: Cell<usize>,
    /// Whether replies wait for its end.
    has_replies: Cell<bool>,
}

/// The result of a [`Plan`].
#[derive(Default)]
pub(super) struct Outcome {
    pub(super) round: Option<Round>,
    /// One for each of the first jobs.
    pub(super) results: Vec<Verdict>,
    pub(super) touches: Vec<Touch>,
}

impl Job {
    pub(super) fn of(waiting: &Waiting) -> Job {
        Job {
            batch: Arc::clone(&waiting.batch),
            tag: waiting.tag,
            horizon: waiting.horizon,
            deadline: waiting.deadline,
            is_claimed: Arc::clone(&waiting.is_claimed),
        }
    }

    pub(super) fn words(&self) -> usize {
        self.batch.requests.spans.len() + self.batch.requests.bytes.len() / WORD_BYTES
    }
}

impl Progress<'_> {
    /// Notes the replies to a batch. With `is_counted`, their size counts toward that of the round.
    fn note(&self, replies: &Replies, is_counted: bool) {
        self.has_replies.set(true);
        self.reply_bytes.update(|bytes| bytes + if is_counted { replies.bytes.len() } else { 0 });
    }

    fn is_full(&self, view: &View<'_>) -> bool {
        is_full(view) || self.reply_bytes.get() >= ROUND_LOG_BYTES
    }
}

pub(super) fn look_up(jobs: &[Job]) -> Vec<Option<Vec<Call<'_>>>> {
    jobs.iter().map(|job| job.batch.calls()).collect()
}

fn list_keys(store: &Store, scan: &KeyScan) -> Listing {
    store.list(&Principal::Node, store.now(), scan).unwrap_or_default()
}

impl Plan {
    pub(super) fn is_brief(&self, jobs: &[Job], calls: &[Option<Vec<Call<'_>>>]) -> bool {
        // An entry in flight may add any number of elements.
        let size_of_key = |database, key: &[u8]| {
            self.in_flight.is_empty().then(|| self.replica.store.read().size_of(database, key))
        };
        let calls = jobs
            .iter()
            .zip(calls)
            .flat_map(|(job, calls)| calls.iter().flatten().map(|call| (call, &job.batch.terms)));
        jobs.iter().map(|job| job.batch.terms.reply_bytes / WORD_BYTES).sum::<usize>() <= LONG_ROUND_WORDS
            && is_brief(calls, size_of_key)
    }

    /// `current` is set to the number of the job that runs.
    pub(super) fn evaluate(
        &self,
        (jobs, calls): (&[Job], &[Option<Vec<Call<'_>>>]),
        (scripts, watchdog): (ScriptLimits, &Watchdog),
        current: &AtomicUsize,
    ) -> Outcome {
        let Plan { replica, at, in_flight, .. } = self;
        let source = |key: &Key| replica.store.read().fetch(key);
        let forecaster = |key: &Key| replica.store.read().forecast(key, in_flight, replica.now().max(*at));
        let store = replica.store.read();
        let mut view = store.round_view(*at, &source);
        let base = self.prepare(&mut view, &store, &forecaster);
        warm(&store, calls);
        drop(store);
        let (called, reply_bytes, has_replies) = Default::default();
        let end = Instant::now() + ROUND_TIME;
        let progress = Progress { scripts, watchdog, called, end, reply_bytes, has_replies };
        let mut results = Vec::with_capacity(jobs.len());
        let mut is_served = self.serve(&mut view, 0, &progress);
        for (next, calls) in jobs.iter().zip(calls) {
            let (now, mutations) = (Instant::now(), view.mutations().len());
            let is_over = (!results.is_empty() || progress.has_replies.get())
                && (progress.is_full(&view) || now >= end || next.words() > LONG_ROUND_WORDS);
            if !is_served || is_over || !in_flight.is_empty() && !may_overlap(&next.batch.terms) {
                break;
            }
            current.store(results.len(), Ordering::Release);
            let verdict = match calls {
                None => Verdict::Failed(WriteError::Unavailable),
                Some(_) if now >= next.deadline || next.is_claimed.swap(true, Ordering::AcqRel) => {
                    Verdict::Failed(WriteError::Overloaded)
                }
                Some(calls) => match self.run_job(&mut view, next, calls, &progress) {
                    Some(verdict) => verdict,
                    None => break,
                },
            };
            results.push(verdict);
            is_served = self.serve(&mut view, mutations, &progress);
        }
        let touches = view.take_touches();
        Outcome { round: self.round(&mut view, base, progress.has_replies.get()), touches, results }
    }

    /// Evaluates a claimed batch. `None` if it needs the next round.
    fn run_job(
        &self,
        view: &mut View<'_>,
        job: &Job,
        calls: &[Call<'_>],
        progress: &Progress<'_>,
    ) -> Option<Verdict> {
        let (Job { batch, .. }, mutations) = (job, view.mutations().len());
        let demands = batch.terms.turn.map(|_| serving::demands(calls)).unwrap_or_default();
        let is_delayed = Cell::new(false);
        let precedence =
            |key: &Key, own: &[Mutation]| self.serving.precedes(key, own, job.horizon, &is_delayed);
        let terms = self.terms(view, batch.terms.clone());
        let mut replies = match self.serving.admit(view, &terms, &demands) {
            Admission::Run => self.run_calls(view, (calls, &terms), (job.deadline, &precedence), progress),
            Admission::Yield => Replies { has_yielded: true, ..Replies::null() },
            Admission::Delay => {
                is_delayed.set(true);
                Replies { status: Status::Partial, ..Replies::default() }
            }
        };
        if replies.is_deferred() {
            job.is_claimed.store(false, Ordering::Release);
            return is_delayed.get().then(|| Verdict::Delayed(job.horizon.min(self.serving.horizon())));
        }
        let has_written = view.mutations().len() > mutations;
        if let Some(later) = self.serving.conclude((batch, job.tag), demands, &mut replies, has_written) {
            return Some(Verdict::Parked(replies, later));
        }
        // The reply of a script may exceed the memory that its client has set aside.
        progress.note(&replies, has_written || replies.bytes.len() > terms.reply_bytes);
        Some(Verdict::Replied(replies, has_written))
    }

    /// As [`Serving::serve`].
    fn serve(&self, view: &mut View<'_>, first_mutation: usize, progress: &Progress<'_>) -> bool {
        let run = |view: &mut View<'_>, calls: &[Call<'_>], terms| {
            let terms = self.terms(view, terms);
            let replies = self.run_calls(view, (calls, &terms), (progress.end, &|_, _| false), progress);
            progress.note(&replies, true);
            replies
        };
        self.serving.serve(view, first_mutation, |view| progress.is_full(view), run)
    }

    /// Completes the terms of a batch, and gives the view its rights.
    fn terms(&self, view: &mut View<'_>, mut terms: Terms) -> Terms {
        terms.free_bytes = terms.free_bytes.min(self.free_bytes);
        terms.check_absences(0, |key, absence| self.replica.removals.has_left(key, absence.index));
        view.act_as(self.replica.store.read().accounts().rights(&terms.principal, view.now()).permit());
        terms
    }

    fn run_calls(
        &self,
        view: &mut View<'_>,
        (calls, terms): (&[Call<'_>], &Terms),
        (deadline, precedence): (Instant, Precedence<'_>),
        progress: &Progress<'_>,
    ) -> Replies {
        let leader = Leader {
            list: &|scan: &KeyScan| list_keys(&self.replica.store.read(), scan),
            copies: &|| self.replica.applied.lock().membership.voter_ids().count() / 2,
            census: &self.census,
            tap: &self.tap,
            precedence,
            watchdog: progress.watchdog,
            scripts: progress.scripts,
            info: Some(&self.info),
            called: &progress.called,
            deadline,
            shares_round: progress.has_replies.get(),
        };
        evaluate(view, Some(&leader), calls, terms, &pacer(calls, progress.end, deadline))
    }

    /// Sets the limits of a new view. Returns its base, which counts unless it overlaps.
    fn prepare<'a>(&self, view: &mut View<'a>, store: &Store, forecaster: Forecaster<'a>) -> Base {
        view.clock_offset = self.clock_offset;
        view.spare_bytes = self.spare_bytes;
        view.peer_spare_bytes = self.peer_spare_bytes;
        view.log_room = self.log_room;
        if let Some(ceiling) = self.ceiling {
            view.lower_limit(store.settings().max_bytes, ceiling);
        }
        if !self.in_flight.is_empty() {
            view.overlap(forecaster, self.in_flight.iter().any(|entry| entry.footprint.holds_pop));
        }
        store.base()
    }

    /// The result of a view; `None` if it needs no entry.
    fn round(&self, view: &mut View<'_>, base: Base, has_replies: bool) -> Option<Round> {
        let premises = view.take_premises(self.number);
        let is_unconfirmed = |premises| !self.replica.store.read().confirms(premises, &self.in_flight);
        let needs_entry = !view.mutations().is_empty()
            || has_replies
                && (view.passed_deadline().is_some() || premises.as_ref().is_some_and(is_unconfirmed));
        needs_entry
            .then(|| Round { base: premises.map_or(base, Base::Premises), mutations: view.take_mutations() })
    }
}

/// A view that overlaps knows neither the versions of keys nor the victims of evictions.
fn may_overlap(terms: &Terms) -> bool {
    terms.watched.is_empty() && terms.victims == Victims::Any
}

/// Encodes the entry of a round. Without `has_space` it leaves the replies out.
pub(super) fn encode(
    (level, at): (Level, Timestamp),
    touches: &[Touch],
    round: Round,
    held: &[Held],
    has_space: bool,
) -> Bytes {
    // One transaction may be larger than a full round. Freeing its mutations takes long too.
    let bytes = round.size();
    let is_long = round.mutations.len() > ROUND_MUTATIONS || bytes > MAX_ROUND_BYTES;
    // A round that exceeds one entry is staged, and has room for more.
    let free_bytes =
        if has_space { MAX_ROUND_BYTES.checked_sub(bytes).unwrap_or(MAX_LOGGED_REPLY_BYTES) } else { 0 };
    let encode = move || codec::encode_round(&tags(free_bytes, held), level, at, touches, &round);
    if is_long { run_long(encode) } else { encode() }
}

/// The tags of the batches that have written, and those of their replies that fit into `free_bytes`.
fn tags(mut free_bytes: usize, held: &[Held]) -> Tags {
    let mut tags = Tags::default();
    for (tag, replies) in
        held.iter().filter(|held| held.has_written).filter_map(|held| Some((held.tag?, &held.replies)))
    {
        let encoded = (replies.bytes.len() <= MAX_LOGGED_REPLY_BYTES).then(|| encode_replies(replies));
        let encoded = encoded.filter(|encoded| encoded.len() <= free_bytes).unwrap_or_default();
        free_bytes -= encoded.len();
        tags.push(tag, tags.replies.len());
        tags.replies.push(encoded);
    }
    tags
}

/// Looks ahead at the first key of each command, if there are several.
fn warm(store: &Store, batches: &[Option<Vec<Call<'_>>>]) {
    let calls = batches.iter().flatten().flatten().take(MAX_WARMED_KEYS);
    if calls.clone().nth(1).is_some() {
        store.warm_fetches(calls.filter_map(|call| call.placed_keys().next()));
    }
}

/// Tells whether a batch whose client waits until `deadline` may go on in a round that is over at `end`.
fn pacer(calls: &[Call<'_>], end: Instant, deadline: Instant) -> impl Fn(&View<'_>) -> Pace {
    let done = Cell::new(0);
    move |view| {
        let was_quick = calls.get(done.replace(done.get() + 1)).is_some_and(Call::is_quick);
        if was_quick && !done.get().is_multiple_of(COMMANDS_PER_CLOCK_READ) && !is_full(view) {
            return Pace::Go;
        }
        match Instant::now() {
            now if now >= deadline => Pace::Stop,
            now if now >= end || is_full(view) => Pace::Yield,
            _ => Pace::Go,
        }
    }
}

fn is_full(view: &View<'_>) -> bool {
    view.mutations().len() >= ROUND_MUTATIONS
        || view.log_bytes() >= ROUND_LOG_BYTES
        || view.spent_bytes() >= ROUND_WORK_BYTES
}
