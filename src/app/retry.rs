//! Repeats the steps by which a node stores its configuration in the cluster.

use std::time::Duration;

use tokio::time::sleep;

use crate::service::{Code, Error};

const RETRY_DELAY: Duration = Duration::from_millis(100);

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
