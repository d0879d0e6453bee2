//! The checked plan of a run, from the arguments of the command line.

use std::sync::Arc;
use std::time::Duration;

use crate::cli::arguments::keys::Consistency;
use crate::cli::arguments::root::{Bench, Protocol};
use crate::cli::client::tokens;
use crate::cli::exit::{Exit, Failure};
use crate::platform::auth::Hidden;
use crate::tools::bench::{self, Common, End, MAX_CONNECTIONS, Plan, Target, Workload};

/// Duration of a run without the option.
const DEFAULT_DURATION: Duration = Duration::from_secs(10);

/// Highest rate, in requests a second.
const MAX_RATE: u64 = 10_000_000;

/// Most concurrent requests on a connection.
const MAX_PIPELINE: usize = 1_000;

/// Maximum connections to the socket in a data directory. The rest of its 64 stay free for administration.
const MAX_SOCKET_CONNECTIONS: usize = 50;

/// Makes a plan from the arguments, or describes their fault.
pub(super) fn plan(bench: &Bench) -> Result<Plan, Failure> {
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
            key_prefix: bench.key_prefix.clone(),
            consistency: bench.consistency.map(Consistency::name),
            ttl_ms: bench.ttl.millis(),
        },
    })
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
    let protocol = match bench.protocol {
        Protocol::Http => bench::Protocol::Http,
        Protocol::Resp => bench::Protocol::Resp,
    };
    let targets = server.parse_urls(|url| Ok((Target::new(url, protocol)?, url.to_owned())))?;
    let with_credentials = |(target, url): (Target, String)| {
        let token = tokens::token(server, url.trim_end_matches('/'))?;
        Ok(target.with(&server.tls.files(), token.map(Hidden))?)
    };
    targets.into_iter().map(with_credentials).collect()
}
