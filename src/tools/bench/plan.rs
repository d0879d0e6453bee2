//! The options of a run.

use std::sync::Arc;
use std::time::Duration;

use super::load::Workload;
use super::target::Target;

/// A run. It needs a target, and no count may be 0.
pub(crate) struct Plan {
    pub(crate) targets: Arc<[Target]>,
    pub(crate) connections: usize,
    pub(crate) pipeline: usize,
    pub(crate) threads: usize,
    pub(crate) end: End,
    pub(crate) rate: Option<u64>,
    pub(crate) warmup: Option<Duration>,
    pub(crate) preload: bool,
    pub(crate) max_outage: Duration,
    pub(crate) workload: Arc<Workload>,
    pub(crate) common: Common,
}

/// The common parts of all requests.
#[derive(Clone, Debug)]
pub(crate) struct Common {
    pub(crate) key_prefix: String,
    /// The name in the HTTP API.
    pub(crate) consistency: Option<&'static str>,
    pub(crate) ttl_ms: Option<u64>,
}

/// The end of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End {
    /// After this many requests.
    Requests(u64),
    /// After this time.
    Time(Duration),
}

impl End {
    /// The number of requests, if it is limited.
    pub(crate) fn requests(self, rate: Option<u64>) -> Option<u64> {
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
    pub(crate) fn time(self) -> Option<Duration> {
        match self {
            End::Requests(_) => None,
            End::Time(time) => Some(time),
        }
    }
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
