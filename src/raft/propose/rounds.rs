//! Rounds: the leader evaluates the waiting batches of commands, and proposes their mutations.
//!
//! ```text
//! nothing in flight -> take the batches -> read the time -> evaluate on a view -+- mutations -> entry -> apply -> replies
//!                                                                               '- none -> read barrier -> replies
//! ```
//!
//! Invariants:
//!
//! * A round begins only when this leader has applied all that it proposed. So the store does not change under it.
//! * Its time is read after its last batch has arrived.
//! * No reply leaves before the round's entry is applied or, if it has none, before a quorum confirms the leader.
//! * A round that has seen a key expire has an entry, which makes the expiry final.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use tokio::time::{Duration, Instant};

use crate::commands::{Batch, Call, Pace, Terms, evaluate};
use crate::model::{Key, Level, Round, Timestamp, Touch, codec};
use crate::raft::apply::Replica;
use crate::raft::proposal::{BudgetShare, Held, RoundSender};
use crate::raft::{WriteError, run_long};
use crate::store::View;
use crate::telemetry::trace::Stages;

/// A round begins no further command after this time, or at one of these sizes.
const ROUND_TIME: Duration = Duration::from_millis(50);
const ROUND_MUTATIONS: usize = 4_096;
const ROUND_LOG_BYTES: usize = 1 << 20;
const ROUND_WORK_BYTES: u64 = 16 << 20;

/// Quick commands with more words than this may still delay other tasks.
const LONG_ROUND_WORDS: usize = 8_192;

/// A batch that waits for a round.
pub(super) struct Waiting {
    pub(super) batch: Arc<Batch>,
    pub(super) deadline: Instant,
    /// Set by whoever comes first: the round that evaluates the batch, or the caller that withdraws it.
    pub(super) is_claimed: Arc<AtomicBool>,
    pub(super) sender: RoundSender,
    pub(super) budget: BudgetShare,
    pub(super) stages: Option<Box<Stages>>,
}

/// An evaluated round.
pub(super) struct Evaluation {
    /// `None` if it needs no entry.
    pub(super) round: Option<Round>,
    pub(super) held: Vec<Held>,
    pub(super) stages: Vec<Option<Box<Stages>>>,
    pub(super) touches: Vec<Touch>,
}

impl Waiting {
    pub(super) fn fail(self, error: WriteError) {
        // The caller may have gone away.
        let _ = self.sender.send(Err(error));
    }
}

/// Evaluates batches from the front of `waiting` at the time `at`, and leaves those that need the next round.
/// `free_bytes` is the memory of this node.
pub(super) fn run(
    replica: &Replica,
    at: Timestamp,
    waiting: &mut VecDeque<Waiting>,
    free_bytes: u64,
) -> Evaluation {
    let batches: Vec<_> = waiting.iter().map(|waiting| Arc::clone(&waiting.batch)).collect();
    let is_short = batches.iter().map(|batch| batch.requests.spans.len()).sum::<usize>() <= LONG_ROUND_WORDS;
    let look_up = || batches.iter().map(|batch| batch.calls()).collect::<Vec<_>>();
    let calls = if is_short { look_up() } else { run_long(look_up) };
    let is_quick = is_short && calls.iter().flatten().flatten().all(Call::is_quick);
    let mut work = || evaluate_all(replica, at, waiting, &calls, free_bytes);
    if is_quick { work() } else { run_long(work) }
}

fn evaluate_all(
    replica: &Replica,
    at: Timestamp,
    waiting: &mut VecDeque<Waiting>,
    calls: &[Option<Vec<Call<'_>>>],
    free_bytes: u64,
) -> Evaluation {
    let source = |key: &Key| replica.store.read().fetch(key);
    let store = replica.store.read();
    let (mut view, base) = (store.round_view(at, &source), store.base());
    drop(store);
    let end = Instant::now() + ROUND_TIME;
    let (mut held, mut stages) = (Vec::with_capacity(calls.len()), Vec::new());
    for calls in calls {
        let Some(next) = waiting.pop_front_if(|_| held.is_empty() || !is_full(&view, end)) else { break };
        let Some(calls) = calls else {
            next.fail(WriteError::Unavailable);
            continue;
        };
        let is_late = Instant::now() >= next.deadline || next.sender.is_closed();
        if is_late || next.is_claimed.swap(true, Ordering::AcqRel) {
            next.fail(WriteError::Overloaded);
            continue;
        }
        let terms =
            Terms { free_bytes: free_bytes.min(next.batch.terms.free_bytes), ..next.batch.terms.clone() };
        view.act_as(replica.store.read().accounts().rights(&terms.principal, view.now()).permit());
        let mutations = view.mutations().len();
        let pace = |view: &View<'_>| match is_full(view, end.min(next.deadline)) {
            false => Pace::Go,
            true if Instant::now() < next.deadline => Pace::Yield,
            true => Pace::Stop,
        };
        let replies = evaluate(&mut view, calls, &terms, &pace);
        if replies.is_deferred() {
            next.is_claimed.store(false, Ordering::Release);
            waiting.push_front(next);
            break;
        }
        let has_written = view.mutations().len() > mutations;
        held.push(Held { replies, has_written, sender: next.sender, budget: next.budget });
        stages.extend(next.stages.map(Some));
    }
    let touches = view.take_touches();
    let needs_entry = !view.mutations().is_empty() || view.passed_deadline().is_some();
    let round = needs_entry.then(|| Round { base, mutations: view.into_mutations() });
    Evaluation { round, held, stages, touches }
}

/// Encodes the entry of a round.
pub(super) fn encode(level: Level, at: Timestamp, touches: &[Touch], round: Round) -> Bytes {
    // One transaction may be larger than a full round. Freeing its mutations takes long too.
    let is_long = round.mutations.len() > ROUND_MUTATIONS;
    let encode = move || codec::encode_round(level, at, touches, &round);
    if is_long { run_long(encode) } else { encode() }
}

fn is_full(view: &View<'_>, end: Instant) -> bool {
    view.mutations().len() >= ROUND_MUTATIONS
        || view.log_bytes() >= ROUND_LOG_BYTES
        || view.spent_bytes() >= ROUND_WORK_BYTES
        || Instant::now() >= end
}
