//! The checked plan of a run, from the arguments of the command line.

use std::ffi::OsString;
use std::sync::Arc;
use std::time::Duration;

use super::schedule::MAX_CONNECTIONS;
use super::target::Target;
use super::worker::Common;
use super::workload::Workload;
use crate::auth::Hidden;
use crate::cli::arguments::root::{Bench, Protocol};
use crate::cli::client::tokens;
use crate::cli::exit::{Exit, Failure};

/// Duration of a run without the option.
const DEFAULT_DURATION: Duration = Duration::from_secs(10);

/// Highest rate, in requests a second.
const MAX_RATE: u64 = 10_000_000;

/// Most concurrent requests on a connection.
const MAX_PIPELINE: usize = 1_000;

/// Maximum connections to the socket in a data directory. The rest of its 64 stay free for administration.
const MAX_SOCKET_CONNECTIONS: usize = 50;

/// A run.
pub(super) struct Plan {
    pub(super) targets: Arc<[Target]>,
    pub(super) connections: usize,
    pub(super) pipeline: usize,
    pub(super) threads: usize,
    pub(super) end: End,
    pub(super) rate: Option<u64>,
    pub(super) warmup: Option<Duration>,
    pub(super) preload: bool,
    pub(super) max_outage: Duration,
    pub(super) workload: Arc<Workload>,
    pub(super) common: Common,
}

/// The end of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    /// After this many requests.
    Requests(u64),
    /// After this time.
    Time(Duration),
}

impl End {
    /// The number of requests, if it is limited.
    pub(super) fn requests(self, rate: Option<u64>) -> Option<u64> {
        match (self, rate) {
            (End::Requests(requests), _) => Some(requests),
            (End::Time(time), Some(rate)) => {
                let requests = (time.as_nanos() * u128::from(rate)).div_ceil(1_000_000_000);
                Some(u64::try_from(requests).unwrap_or(u64::MAX))
            }
            (End::Time(_), None) => None,
        }
    }

    /// The duration, if time ends the run.
    pub(super) fn time(self) -> Option<Duration> {
        match self {
            End::Requests(_) => None,
            End::Time(time) => Some(time),
        }
    }
}

impl Plan {
    /// Makes a plan from the arguments, or describes their fault.
    pub(super) fn new(bench: &Bench) -> Result<Plan, Failure> {
        let usage = |reason: String| Err(Failure::new(Exit::Usage, reason));
        let targets = targets(bench)?;
        if bench.zipf.is_some_and(|theta| !(theta > 0.0 && theta < 1.0)) {
            return usage("--zipf: THETA must be between 0 and 1, exclusive; YCSB uses 0.99".to_owned());
        }
        if !(1..=MAX_CONNECTIONS).contains(&bench.connections) {
            return usage(format!("--connections: must be 1 to {MAX_CONNECTIONS}"));
        }
        let is_resp = bench.protocol == Protocol::Resp;
        if !(1..=MAX_PIPELINE).contains(&bench.pipeline) || bench.pipeline > 1 && !is_resp {
            return usage(format!("--pipeline: must be 1 to {MAX_PIPELINE}, and requires --protocol resp"));
        }
        if is_resp && bench.consistency.is_some() {
            return usage(
                "--consistency: not supported with --protocol resp; set resp.default_consistency on the node"
                    .to_owned(),
            );
        }
        if bench.rate.is_some_and(|rate| !(1..=MAX_RATE).contains(&rate)) {
            return usage(format!("--rate: must be 1 to {MAX_RATE} requests per second"));
        }
        if bench.requests == Some(0) || bench.keys == 0 {
            return usage("--requests and --keys must be at least 1".to_owned());
        }
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let end = match (bench.requests, bench.duration) {
            (Some(requests), _) => End::Requests(requests),
            (None, duration) => End::Time(duration.map_or(DEFAULT_DURATION, |duration| duration.0)),
        };
        Ok(Plan {
            targets,
            connections: bench.connections,
            pipeline: bench.pipeline,
            // The server often runs on the same machine, and gets the other half of the cores.
            threads: bench.threads.unwrap_or(cores / 2).clamp(1, 64),
            end,
            rate: bench.rate,
            warmup: bench.warmup.map(|warmup| warmup.0),
            preload: bench.preload,
            max_outage: bench.max_outage.0,
            workload: Arc::new(Workload::new(
                bench.seed,
                bench.keys,
                bench.zipf,
                bench.mix.clone(),
                bench.value_size.0.clone(),
            )),
            common: Common {
                key_prefix: OsString::from(&bench.key_prefix),
                consistency: bench.consistency,
                ttl_ms: bench.ttl.millis(),
            },
        })
    }
}

fn targets(bench: &Bench) -> Result<Arc<[Target]>, Failure> {
    let server = &bench.server;
    if let Some(directory) = &server.data_dir {
        if bench.protocol != Protocol::Http || bench.connections > MAX_SOCKET_CONNECTIONS {
            let limits =
                format!("--data-dir: supports only HTTP and at most {MAX_SOCKET_CONNECTIONS} connections");
            return Err(Failure::new(Exit::Usage, limits));
        }
        return Ok([Target::local(directory)].into());
    }
    let targets = server.parse_urls(|url| Ok((Target::new(url, bench.protocol)?, url.to_owned())))?;
    let with_credentials = |(target, url): (Target, String)| {
        let token = tokens::token(server, url.trim_end_matches('/'))?;
        target.with(&server.tls, token.map(Hidden))
    };
    targets.into_iter().map(with_credentials).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: rate and duration give the number of requests: those that are due before the end.
    #[test]
    fn ends() {
        let time = |ms| End::Time(Duration::from_millis(ms));
        assert_eq!(time(1_000).requests(Some(100)), Some(100));
        assert_eq!(time(1_001).requests(Some(100)), Some(101));
        assert_eq!(time(1_000).requests(None), None);
        assert_eq!(End::Requests(7).requests(Some(100)), Some(7));
    }
}
