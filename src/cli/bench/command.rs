//! Runs the load generator, and derives the exit status from its results.

use tokio::runtime::Builder;

use super::plan::plan;
use super::progress;
use super::report::Report;
use crate::cli::arguments::root::Bench;
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::interrupt::Interrupt;
use crate::cli::terminal::output;
use crate::tools::bench::{self, EarlyEnd, Error, Measured, Plan, urls};

/// Runs the load and prints the results.
pub(in crate::cli) fn run(bench: &Bench) -> Result<Exit, Failure> {
    let plan = plan(bench)?;
    let runtime = Builder::new_multi_thread().worker_threads(plan.threads).enable_all().build();
    let runtime = runtime.map_err(|error| Failure::of(Exit::Io, &error))?;
    let measured = runtime.block_on(measure(&plan));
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
        cut_short: measured.cut_short.map(|end| match end {
            EarlyEnd::Interrupted => "interrupted",
            EarlyEnd::Outage => "no server could be reached any more",
        }),
        tally: measured.tally,
    };
    if bench.server.json {
        output::line(&report.json().to_string())?;
    } else {
        output::print(&report.text())?;
    }
    ended
}

async fn measure(plan: &Plan) -> Result<Measured, Failure> {
    let mut interrupt = Interrupt::listen().map_err(|error| Failure::of(Exit::Io, &error))?;
    bench::run(plan, &mut async || interrupt.recv().await, progress::bar).await.map_err(|error| match error {
        Error::Unreachable { .. } => Failure::of(Exit::Unreachable, &error),
        Error::Preload { .. } => Failure::of(Exit::Refused, &error),
    })
}

/// The exit code of the command.
fn exit(measured: &Measured) -> Result<Exit, Failure> {
    let tally = &measured.tally;
    if measured.cut_short == Some(EarlyEnd::Outage) {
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
