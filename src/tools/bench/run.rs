//! The phases of a run, one after the other.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval, sleep};
use tokio_util::sync::CancellationToken;

use super::plan::{End, Plan};
use super::schedule::Schedule;
use super::tally::{Gap, Tally};
use super::target::{retry_lost, urls};
use super::worker::{Phase, Source, Worker};
use crate::platform::boxed::boxed;
use crate::platform::clock::Stopwatch;

/// How long the run waits for answers after its end.
const ANSWER_GRACE: Duration = Duration::from_secs(10);

/// How long the run waits for answers after an interrupt.
const INTERRUPT_GRACE: Duration = Duration::from_secs(1);

/// Time between two calls of [`Progress`].
pub(crate) const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

/// Receives the elapsed time of a phase, its completed requests, and the failed ones among them. It is dropped at the end.
pub(crate) type Progress = Box<dyn FnMut(Duration, u64, u64)>;

/// The reason why a run has no results.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error(
        "cannot reach {urls}: is the server running? ({error}; {open} of {connections} connections are open)"
    )]
    Unreachable { urls: String, error: std::io::Error, open: usize, connections: usize },
    #[error("{count} writes of --preload failed with {code}")]
    Preload { code: String, count: u64 },
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum EarlyEnd {
    Interrupted,
    /// No server was reachable for [`Plan::max_outage`].
    Outage,
}

/// The results of a phase.
pub(crate) struct Measured {
    pub(crate) tally: Tally,
    pub(crate) elapsed: Duration,
    pub(crate) longest_gap: Duration,
    pub(crate) cut_short: Option<EarlyEnd>,
}

/// Returns the results of the last phase that ran. `interrupt` waits for a request to stop, and must be cancel-safe.
/// `progress` is called with the name of each phase at its start.
pub(crate) async fn run(
    plan: &Plan,
    interrupt: &mut impl AsyncFnMut(),
    progress: fn(&'static str, End) -> Progress,
) -> Result<Measured, Error> {
    let mut measure = async |name, source, end, rate| {
        phase(plan, interrupt, || progress(name, end), source, end, rate).await
    };
    if plan.preload {
        let measured = measure("filling", Source::Filling, End::Requests(plan.workload.keys()), None).await?;
        if measured.cut_short.is_some() {
            return Ok(measured);
        }
        if let Some((code, count)) = measured.tally.errors.into_iter().next() {
            return Err(Error::Preload { code, count });
        }
    }
    if let Some(warmup) = plan.warmup {
        let measured = measure("warm-up", Source::Mix, End::Time(warmup), plan.rate).await?;
        if measured.cut_short.is_some() {
            return Ok(measured);
        }
    }
    measure("running", Source::Mix, plan.end, plan.rate).await
}

async fn phase(
    plan: &Plan,
    interrupt: &mut impl AsyncFnMut(),
    start_progress: impl FnOnce() -> Progress,
    source: Source,
    end: End,
    rate: Option<u64>,
) -> Result<Measured, Error> {
    let phase = Arc::new(Phase {
        source,
        workload: Arc::clone(&plan.workload),
        schedule: Schedule::new(end.requests(rate), rate),
        targets: Arc::clone(&plan.targets),
        common: plan.common.clone(),
        pipeline: plan.pipeline,
        tallies: (0..plan.threads).map(|_| Mutex::new(Tally::new())).collect(),
        gap: Gap::default(),
        max_outage: plan.max_outage,
        stop: CancellationToken::new(),
        gave_up: CancellationToken::new(),
    });
    let workers = open(&phase, plan.connections).await?;
    let started = Stopwatch::start();
    let pacing = Arc::clone(&phase);
    // The runtime's timers have a resolution of a millisecond, so a request would be late by that. A thread
    // wakes within 0.1 ms.
    let pacer = std::thread::spawn(move || {
        while let Some(wait) = pacing.schedule.release(started.elapsed()) {
            std::thread::park_timeout(wait);
        }
    });
    let mut running = JoinSet::new();
    workers.into_iter().for_each(|worker| {
        running.spawn(boxed(worker.run(started)));
    });
    let mut progress = start_progress();
    let mut cut_short = watch(&phase, &mut running, interrupt, &mut progress, end.time(), started).await;
    phase.end();
    let ended = started.elapsed();
    pacer.thread().unpark();
    let grace = if cut_short.is_some() { INTERRUPT_GRACE } else { ANSWER_GRACE };
    tokio::select! {
        () = all_of(&mut running) => {}
        () = sleep(grace) => {}
        () = interrupt() => cut_short = cut_short.or(Some(EarlyEnd::Interrupted)),
    }
    running.shutdown().await;
    let elapsed = started.elapsed();
    pacer.join().expect("the pacer does not panic");
    let mut tally = sum(&phase);
    phase.count_unsent(ended, &mut tally);
    Ok(Measured { tally, elapsed, longest_gap: phase.gap.longest(ended), cut_short })
}

/// Opens all connections in advance, so that this is not measured.
async fn open(phase: &Arc<Phase>, connections: usize) -> Result<Vec<Worker>, Error> {
    let mut opening = JoinSet::new();
    for number in 0..connections {
        opening.spawn(boxed(Worker::open(Arc::clone(phase), number)));
    }
    let mut workers = Vec::with_capacity(connections);
    while let Some(opened) = opening.join_next().await {
        match opened.expect("connecting does not panic") {
            Ok(worker) => workers.push(worker),
            Err(error) => {
                let urls = urls(&*phase.targets).join(" or ");
                return Err(Error::Unreachable { urls, error, open: workers.len(), connections });
            }
        }
    }
    Ok(workers)
}

/// Waits for the end of the phase. Returns the reason if it ends early.
async fn watch(
    phase: &Phase,
    running: &mut JoinSet<()>,
    interrupt: &mut impl AsyncFnMut(),
    progress: &mut Progress,
    lasts: Option<Duration>,
    started: Stopwatch,
) -> Option<EarlyEnd> {
    let mut looks = interval(PROGRESS_INTERVAL);
    looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let over = async {
        match lasts {
            Some(lasts) => sleep(lasts.saturating_sub(started.elapsed())).await,
            None => std::future::pending().await,
        }
    };
    let retrying = retry_lost(&phase.targets);
    tokio::pin!(over, retrying);
    loop {
        tokio::select! {
            () = &mut over => return None,
            () = interrupt() => return Some(EarlyEnd::Interrupted),
            () = phase.gave_up.cancelled() => return Some(EarlyEnd::Outage),
            () = all_of(running) => return None,
            never = &mut retrying => match never {},
            _ = looks.tick() => {
                let counts = phase.tallies.iter().map(|tally| {
                    let tally = tally.lock();
                    (tally.requests(), tally.failed)
                });
                let (requests, failed) = counts.fold((0, 0), |sum, part| (sum.0 + part.0, sum.1 + part.1));
                progress(started.elapsed(), requests, failed);
            }
        }
    }
}

/// Waits until all connections have ended.
async fn all_of(running: &mut JoinSet<()>) {
    while let Some(ended) = running.join_next().await {
        ended.expect("a connection's task does not panic");
    }
}

fn sum(phase: &Phase) -> Tally {
    let mut sum = Tally::new();
    phase.tallies.iter().for_each(|tally| sum.add(&tally.lock()));
    sum
}
