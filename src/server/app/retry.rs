//! Repeats the steps by which a node stores its configuration in the cluster.

use std::time::Duration;

use tokio::time::{sleep, timeout};

use crate::model::Principal;
use crate::service::{Code, Consistency, Error, Kv};

const RETRY_DELAY: Duration = Duration::from_millis(100);

const BRIEF_TIMEOUT: Duration = Duration::from_secs(10);

/// A conflict that outlasts so many retries is no race with another member.
const MAX_CONFLICTS: usize = 2;

/// Repeats an idempotent step through elections, and through races with other members.
pub(super) async fn settle<T, F: Future<Output = Result<T, Error>>>(
    step: impl Fn() -> F,
) -> Result<T, String> {
    let mut conflicts = 0;
    loop {
        let error = match step().await {
            Ok(done) => return Ok(done),
            Err(error) => error,
        };
        match error.code() {
            Code::NoLeader | Code::Unavailable | Code::Overloaded | Code::UnknownOutcome => {}
            Code::Conflict if conflicts < MAX_CONFLICTS => conflicts += 1,
            _ => return Err(error.to_string()),
        }
        sleep(RETRY_DELAY).await;
    }
}

/// As [`settle`], for a step that must not keep the node unready while another shard is down.
pub(super) async fn settle_briefly<T, F: Future<Output = Result<T, Error>>>(
    step: impl Fn() -> F,
) -> Result<T, String> {
    let late = |_| Err("the cluster, or one of its shards, has not responded in time".to_owned());
    timeout(BRIEF_TIMEOUT, settle(step)).await.unwrap_or_else(late)
}

/// Waits until this node has all that its cluster has acknowledged.
pub(super) async fn await_quorum(kv: &Kv) -> Result<(), String> {
    settle(|| kv.access.settle(&Principal::Node, Consistency::Linearizable)).await.map(drop)
}
