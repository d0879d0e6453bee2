//! [`Rounds`]: the leader evaluates the waiting batches of commands, and proposes their mutations.
//!
//! ```text
//! take the batches -> read the time -> evaluate on a view -+- mutations -> entry -> apply -> replies
//!                                                          '- none -> read barrier -> replies
//! ```
//!
//! Invariants:
//!
//! * A round begins when this leader has applied all that it proposed, or it [overlaps](super::pipeline) those entries.
//! * A round whose replies may depend on the entries in flight has an entry, even without mutations.
//! * Its time is read after its last batch has arrived.
//! * No reply leaves before the round's entry is applied or, if it has none, before a quorum confirms the leader.
//! * A long batch or a slow script has a round of its own, because earlier batches would time out behind it.
//! * A round that has seen a key expire has an entry, which makes the expiry final.
//! * The entry has the tag of each batch that has written, and its replies unless they are too long. Other batches may
//!   simply run again.
//! * Blocked clients are [served](super::serving) before the first batch and after each one. A parked attempt has shown its
//!   client nothing, so its response needs neither an entry nor a barrier.
//!
//! A round with a script runs on the [script thread](super::script_thread).

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;

use super::batcher::Batcher;
use super::plan::{Job, LONG_ROUND_WORDS, Outcome, Plan, Verdict, look_up};
use super::script_thread::{Lost, ScriptThread};
use super::serving::Serving;
use super::waiting::Waiting;
use crate::engine::commands::{
    Census, InfoSource, Replies, Report, ScriptConfig, ScriptLimits, ScriptStops, Stop, Tap, Watchdog,
};
use crate::engine::store::Unapplied;
use crate::model::{LogRoom, Parameter, Round, Timestamp, Touch};
use crate::platform::telemetry::trace::Stages;
use crate::raft::admission::{Disks, MemoryLimit};
use crate::raft::consensus::Core;
use crate::raft::consensus::outbound::Roster;
use crate::raft::pending::{Evaluated, Held, Lines};
use crate::raft::replica::Replica;
use crate::raft::time::ClusterTime;
use crate::raft::upcalls::Upcalls;
use crate::raft::{WriteError, run_long};

/// Runs rounds, and holds the state that commands have only at the leader.
pub(crate) struct Rounds {
    batcher: Arc<Batcher>,
    replica: Arc<Replica>,
    time: Arc<ClusterTime>,
    roster: Roster,
    memory: Arc<MemoryLimit>,
    thread: ScriptThread,
    script_config: Mutex<ScriptConfig>,
    info: InfoSource,
    tap: Arc<Tap>,
    /// The subscribers of all nodes, while this node leads.
    census: Arc<Census>,
}

/// An evaluated round.
pub(super) struct Evaluation {
    /// `None` if it needs no entry.
    pub(super) round: Option<Round>,
    pub(super) held: Vec<Held>,
    pub(super) stages: Vec<Option<Box<Stages>>>,
    pub(super) touches: Vec<Touch>,
    pub(super) has_scripts: bool,
    /// The batches that wait for the end of an offer.
    pub(super) delayed: Vec<Waiting>,
}

impl Rounds {
    pub(crate) fn new(
        core: &Core,
        batcher: Arc<Batcher>,
        memory: Arc<MemoryLimit>,
        upcalls: Arc<Upcalls>,
    ) -> Rounds {
        Rounds {
            batcher,
            replica: core.replica.clone(),
            time: core.time.clone(),
            roster: core.roster.clone(),
            memory,
            thread: ScriptThread::default(),
            script_config: Mutex::default(),
            info: Arc::new(move |request| upcalls.service()?.script_info(request)),
            tap: Arc::default(),
            census: Arc::default(),
        }
    }

    pub(crate) fn configure_scripts(&self, config: ScriptConfig) {
        *self.script_config.lock() = config;
    }

    pub(crate) fn script_config(&self) -> ScriptConfig {
        *self.script_config.lock()
    }

    /// The limits that a script gets if this node leads.
    pub(crate) fn script_limits(&self) -> ScriptLimits {
        self.script_config().with_millis(self.replica.readings.parameter(Parameter::ScriptMillis))
    }

    pub(crate) fn script_stops(&self) -> &ScriptStops {
        self.thread.stops()
    }

    /// Stops the script that runs on this node. Returns whether there is one.
    pub(crate) fn kill_script(&self) -> bool {
        self.thread.kill()
    }

    /// Passes on the commands of the scripts that this node runs.
    pub(crate) fn tap(&self) -> &Tap {
        &self.tap
    }

    /// Takes the subscriber counts of a node. Returns `false` if the node has to report all of them again.
    pub(crate) fn record_subscribers(&self, node: u64, report: &Report) -> bool {
        self.batcher.term().is_some() && self.census.record(node, report)
    }

    /// Call this when the lead ends. Otherwise a later lead would begin with old counts.
    pub(crate) fn forget_subscribers(&self) {
        self.census.clear();
    }

    pub(super) fn plan(&self, in_flight: Vec<Unapplied>, disks: Disks) -> Plan {
        let last_round = in_flight.iter().rev().find_map(|entry| entry.round);
        let memory = &self.memory;
        let added_bytes: u64 = in_flight.iter().map(|entry| entry.footprint.added_bytes()).sum();
        let at = in_flight.iter().map(|entry| entry.footprint.at).fold(self.time.now(), Ord::max);
        Plan {
            replica: Arc::clone(&self.replica),
            census: Arc::clone(&self.census),
            tap: Arc::clone(&self.tap),
            serving: self.serving(at),
            info: Arc::clone(&self.info),
            at,
            clock_offset: self.time.voters_offset(),
            free_bytes: memory.free_bytes().saturating_sub(added_bytes),
            ceiling: memory.effective_limits(),
            spare_bytes: memory.spare_bytes().saturating_sub(added_bytes),
            peer_spare_bytes: memory.peer_spare_bytes(),
            log_room: match disks {
                // Only batches that read run now, and a script among them must not be cached.
                Disks::MakeRoom => Some(LogRoom { bytes: None, reserve_bytes: 0 }),
                _ => disks.room(),
            },
            number: last_round.map_or_else(|| self.replica.read().registry().rounds, |last| last + 1),
            in_flight,
        }
    }

    pub(super) fn serving(&self, now: Timestamp) -> Serving {
        let lines = Arc::clone(&self.replica.lines);
        let generation = lines.lock().generation;
        Serving { lines, roster: self.roster.clone(), generation, now, replica: Arc::clone(&self.replica) }
    }

    /// Evaluates batches from the front of `waiting`, and leaves those that need the next round.
    pub(super) async fn run(&self, plan: Plan, waiting: &mut VecDeque<Waiting>) -> Evaluation {
        waiting.retain(|waiting| !waiting.sender.is_closed());
        let lines = Arc::clone(&plan.serving.lines);
        let jobs: Vec<_> = waiting.iter().map(Job::of).collect();
        let config = self.script_limits();
        let is_short = jobs.iter().map(Job::words).sum::<usize>() <= LONG_ROUND_WORDS;
        let calls = if is_short { look_up(&jobs) } else { run_long(|| look_up(&jobs)) };
        if calls.iter().flatten().flatten().all(|call| call.spec.scripting.is_none()) {
            let stays = is_short && plan.is_brief(&jobs, &calls);
            let work =
                || plan.evaluate((&jobs, &calls), (config, &Watchdog::default()), &AtomicUsize::new(0));
            return settle(if stays { work() } else { run_long(work) }, waiting, &lines);
        }
        drop(calls);
        let current = Arc::<AtomicUsize>::default();
        let progress = Arc::clone(&current);
        let work =
            move |watchdog: &Watchdog| plan.evaluate((&jobs, &look_up(&jobs)), (config, watchdog), &progress);
        match self.thread.run(work).await {
            Ok(outcome) => return Evaluation { has_scripts: true, ..settle(outcome, waiting, &lines) },
            Err(Lost::Abandoned) => {
                lines.lock().clear();
                abandon(waiting, current.load(Ordering::Acquire), config);
            }
            Err(Lost::NoThread) => {
                let (scripted, others): (VecDeque<_>, _) =
                    waiting.drain(..).partition(|next| next.batch.has_script());
                scripted.into_iter().for_each(|next| next.fail(WriteError::Overloaded));
                *waiting = others;
            }
        }
        settle(Outcome::default(), waiting, &lines)
    }
}

/// Takes the batches that have a result out of `waiting`.
fn settle(
    Outcome { round, results, touches }: Outcome,
    waiting: &mut VecDeque<Waiting>,
    lines: &Lines,
) -> Evaluation {
    let (mut held, mut stages, mut delayed) = (Vec::with_capacity(results.len()), Vec::new(), Vec::new());
    for (next, result) in waiting.drain(..results.len()).zip(results) {
        match result {
            Verdict::Replied(replies, has_written) => {
                let Waiting { tag, deadline, sender, budget, .. } = next;
                held.push(Held { replies, has_written, tag, deadline, sender, budget: Some(budget) });
                stages.extend(next.stages.map(Some));
            }
            Verdict::Parked(replies, later) => {
                // A caller that has gone away drops the way back, which ends its place.
                _ = next.sender.send(Ok(Evaluated { replies, unconfirmed_term: None, later: Some(later) }));
            }
            Verdict::Delayed(horizon) => delayed.push(Waiting { horizon, ..next }),
            Verdict::Failed(error) => next.fail(error),
        }
    }
    // In front, because a worker's job is more urgent than the reply to its producer.
    held.splice(..0, lines.lock().served.drain(..));
    debug_assert!(round.is_some() || !held.iter().any(|held| held.has_written), "a write has an entry");
    Evaluation { round, held, stages, touches, has_scripts: false, delayed }
}

/// Rejects the batch whose script is stuck. Those before it run again.
fn abandon(waiting: &mut VecDeque<Waiting>, stuck: usize, config: ScriptLimits) {
    waiting.iter().take(stuck).for_each(|earlier| earlier.is_claimed.store(false, Ordering::Release));
    if let Some(Waiting { batch, deadline, sender, budget, .. }) = waiting.remove(stuck) {
        let replies = Replies::rejected(&batch, &config.failure(Stop::Time));
        Held { replies, has_written: false, tag: None, deadline, sender, budget: Some(budget) }.release(None);
    }
}
