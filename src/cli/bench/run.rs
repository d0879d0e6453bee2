//! The phases of a run, one after the other.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::runtime::Builder;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval, sleep};
use tokio_util::sync::CancellationToken;

use super::plan::{End, Plan};
use super::progress::{Progress, REDRAW_INTERVAL};
use super::report::Report;
use super::schedule::Schedule;
use super::tally::{Gap, Tally};
use super::target::{Target, retry_lost};
use super::worker::{Phase, Source, Worker};
use crate::cli::arguments::root::Bench;
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::interrupt::Interrupt;
use crate::cli::terminal::output;
use crate::clock::Stopwatch;

/// How long the run waits for answers after its end.
const ANSWER_GRACE: Duration = Duration::from_secs(10);

/// How long the run waits for answers after Ctrl-C or SIGTERM.
const INTERRUPT_GRACE: Duration = Duration::from_secs(1);

const INTERRUPTED: &str = "interrupted";
const NO_SERVER: &str = "no server could be reached any more";

/// The results of a phase.
struct Measured {
    tally: Tally,
    elapsed: Duration,
    longest_gap: Duration,
    cut_short: Option<&'static str>,
}

/// Runs the load and prints the results.
pub(in crate::cli) fn run(bench: &Bench) -> Result<Exit, Failure> {
    let plan = Plan::new(bench)?;
    let runtime = Builder::new_multi_thread().worker_threads(plan.threads).enable_all().build();
    let runtime = runtime.map_err(|error| Failure::of(Exit::Io, &error))?;
    let measured = runtime.block_on(phases(&plan));
    runtime.shutdown_background();
    let measured = measured?;
    let ended = exit(&measured);
    let report = Report {
        what: described(bench, &plan),
        seed: bench.seed,
        connections: plan.connections,
        rate: plan.rate,
        elapsed: measured.elapsed,
        longest_gap: measured.longest_gap,
        down: urls(plan.targets.iter().filter(|target| target.is_down())),
        cut_short: measured.cut_short,
        tally: measured.tally,
    };
    if bench.server.json {
        output::line(&report.json().to_string())?;
    } else {
        output::print(&report.text())?;
    }
    ended
}

/// The exit code of the command.
fn exit(measured: &Measured) -> Result<Exit, Failure> {
    let tally = &measured.tally;
    if measured.cut_short == Some(NO_SERVER) {
        return Err(Failure::new(Exit::Unreachable, "no server was reachable within --max-outage"));
    }
    let most = tally.errors.iter().max_by_key(|(_, count)| **count);
    match most {
        Some((code, _)) if tally.succeeded() == 0 => {
            Err(Failure::new(Exit::Refused, format!("all requests failed, most with {code}")))
        }
        None if tally.requests() == 0 && measured.cut_short.is_none() => {
            Err(Failure::new(Exit::Refused, "no request received a response during the run"))
        }
        _ => Ok(Exit::Done),
    }
}

fn described(bench: &Bench, plan: &Plan) -> String {
    let rate = plan.rate.map(|rate| format!(", {rate} requests/s")).unwrap_or_default();
    let zipf = bench.zipf.map(|theta| format!(" (zipf {theta})")).unwrap_or_default();
    let pipeline = if plan.pipeline > 1 { format!(", {} at a time", plan.pipeline) } else { String::new() };
    format!(
        "{} connections to {}{pipeline}{rate}; {}; {} keys{zipf}; seed {}",
        plan.connections,
        urls(&*plan.targets).join(", "),
        bench.mix,
        bench.keys,
        bench.seed
    )
}

fn urls<'a>(targets: impl IntoIterator<Item = &'a Target>) -> Vec<&'a str> {
    targets.into_iter().map(|target| target.url.as_str()).collect()
}

async fn phases(plan: &Plan) -> Result<Measured, Failure> {
    let interrupt = &mut Interrupt::listen().map_err(|error| Failure::of(Exit::Io, &error))?;
    if plan.preload {
        let filling = End::Requests(plan.workload.keys());
        let measured = phase(plan, interrupt, "filling", Source::Filling, filling, None).await?;
        if measured.cut_short.is_some() {
            return Ok(measured);
        }
        if let Some((code, count)) = measured.tally.errors.iter().next() {
            let reason = format!("{count} writes of --preload failed with {code}");
            return Err(Failure::new(Exit::Refused, reason));
        }
    }
    if let Some(warmup) = plan.warmup {
        let measured = phase(plan, interrupt, "warm-up", Source::Mix, End::Time(warmup), plan.rate).await?;
        if measured.cut_short.is_some() {
            return Ok(measured);
        }
    }
    phase(plan, interrupt, "running", Source::Mix, plan.end, plan.rate).await
}

async fn phase(
    plan: &Plan,
    interrupt: &mut Interrupt,
    name: &'static str,
    source: Source,
    end: End,
    rate: Option<u64>,
) -> Result<Measured, Failure> {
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
        running.spawn(worker.run(started));
    });
    let mut progress = Progress::new(name, end.requests(rate), end.time());
    let mut cut_short = watch(&phase, &mut running, interrupt, &mut progress, end.time(), started).await;
    phase.end();
    let ended = started.elapsed();
    pacer.thread().unpark();
    let grace = if cut_short.is_some() { INTERRUPT_GRACE } else { ANSWER_GRACE };
    tokio::select! {
        () = all_of(&mut running) => {}
        () = sleep(grace) => {}
        () = interrupt.recv() => cut_short = cut_short.or(Some(INTERRUPTED)),
    }
    running.shutdown().await;
    let elapsed = started.elapsed();
    pacer.join().expect("the pacer does not panic");
    let mut tally = sum(&phase);
    phase.count_unsent(ended, &mut tally);
    Ok(Measured { tally, elapsed, longest_gap: phase.gap.longest(ended), cut_short })
}

/// Opens all connections in advance, so that this is not measured.
async fn open(phase: &Arc<Phase>, connections: usize) -> Result<Vec<Worker>, Failure> {
    let mut opening = JoinSet::new();
    for number in 0..connections {
        opening.spawn(Worker::open(Arc::clone(phase), number));
    }
    let mut workers = Vec::with_capacity(connections);
    while let Some(opened) = opening.join_next().await {
        match opened.expect("connecting does not panic") {
            Ok(worker) => workers.push(worker),
            Err(error) => {
                let urls = urls(&*phase.targets).join(" or ");
                let open = workers.len();
                let reason = format!(
                    "cannot reach {urls}: is the server running? ({error}; {open} of {connections} connections are open)"
                );
                return Err(Failure::new(Exit::Unreachable, reason));
            }
        }
    }
    Ok(workers)
}

/// Waits for the end of the phase. Returns the reason if it ends early.
async fn watch(
    phase: &Phase,
    running: &mut JoinSet<()>,
    interrupt: &mut Interrupt,
    progress: &mut Progress,
    lasts: Option<Duration>,
    started: Stopwatch,
) -> Option<&'static str> {
    let mut looks = interval(REDRAW_INTERVAL);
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
            () = interrupt.recv() => return Some(INTERRUPTED),
            () = phase.gave_up.cancelled() => return Some(NO_SERVER),
            () = all_of(running) => return None,
            never = &mut retrying => match never {},
            _ = looks.tick() => {
                let counts = phase.tallies.iter().map(|tally| {
                    let tally = tally.lock();
                    (tally.requests(), tally.failed)
                });
                let (requests, failed) = counts.fold((0, 0), |sum, part| (sum.0 + part.0, sum.1 + part.1));
                progress.show(started.elapsed(), requests, failed);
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
