//! A load generator that speaks HTTP or RESP, the protocol of Redis.
//!
//! ```text
//!   schedule --ticket--> worker --request--> http --bytes--> link ==> server
//!                          |   <--answer--- answer <-bytes--
//!                          +--ending, latency--> tally --> report
//! ```
//!
//! A run has up to three phases: filling (each key is written once), warm-up (not counted) and the run
//! itself. Request `n` is the same in each run with the same seed, whichever connection sends it: see
//! `load`. With a rate, latencies are measured from the moment at which a request was due: see
//! `schedule`. Only `http` and `answer` know HTTP, and only `redis` knows the protocol of Redis.
//!
//! There is no pipelining over HTTP (servers and proxies differ in it) and no retry.

mod answer;
mod http;
mod link;
mod load;
mod plan;
mod redis;
mod run;
mod schedule;
mod tally;
mod target;
mod worker;

pub(crate) use link::Protocol;
pub(crate) use load::{Mix, Operation, Workload};
pub(crate) use plan::{Common, End, Plan};
pub(crate) use run::{EarlyEnd, Error, Measured, PROGRESS_INTERVAL, Progress, run};
pub(crate) use schedule::MAX_CONNECTIONS;
#[cfg(test)]
pub(crate) use tally::Ending;
pub(crate) use tally::{Latencies, Tally};
pub(crate) use target::{Target, urls};
