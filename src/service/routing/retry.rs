//! The one loop that sends a request again while its hash slots move.
//!
//! Each kind of request implements [`Routed`], and keeps the parts that are done. The loop alone decides when to stop, and
//! what an error may claim.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::route::Route;
use crate::service::error::Error;

const MIN_PAUSE: Duration = Duration::from_millis(2);
const MAX_PAUSE: Duration = Duration::from_millis(32);

/// A request that may need several attempts.
pub(super) trait Routed {
    type Output;

    /// Runs the parts that have not run, by the present map.
    async fn attempt(&mut self, route: &Route<'_>) -> Result<Attempt<Self::Output>, Error>;

    /// Whether a shard has applied its part of a write.
    fn is_partly_applied(&self) -> bool {
        false
    }
}

/// The result of one attempt.
pub(super) enum Attempt<T> {
    Done(T),
    /// The request has made progress, and the rest can follow at once.
    Unfinished,
    /// A shard has rejected its part unrun, so the rest needs a newer map or the end of a move.
    Misrouted,
}

impl<T> Attempt<T> {
    /// The attempt of a request that has only one part.
    pub(super) fn of(result: Result<T, Error>) -> Result<Attempt<T>, Error> {
        match result {
            Err(Error::Misrouted) => Ok(Attempt::Misrouted),
            result => result.map(Attempt::Done),
        }
    }
}

impl Route<'_> {
    /// Makes attempts until the request is done, its time is up or its client has gone.
    pub(super) async fn run<R: Routed>(&mut self, request: &mut R) -> Result<R::Output, Error> {
        let mut pause = MIN_PAUSE;
        let error = loop {
            match request.attempt(self).await {
                Ok(Attempt::Done(output)) => return Ok(output),
                Ok(Attempt::Unfinished) => continue,
                Ok(Attempt::Misrouted) => {}
                Err(error) => break error,
            }
            // The rejection may have brought a newer map. Otherwise the hash slot is frozen for the end of its move.
            if self.router.shards.map().is_ok_and(|map| map.version() == self.map.version()) {
                sleep(pause).await;
                pause = MAX_PAUSE.min(2 * pause);
            }
            match self.router.shards.map() {
                Ok(map) => self.map = map,
                Err(error) => break error,
            }
            let is_over = Instant::now() >= self.give_up || self.context.has_client_left().await;
            if is_over {
                break Error::Misrouted;
            }
        };
        Err(failure(error, request.is_partly_applied()))
    }
}

/// An error must not claim that nothing was changed if some shards have applied the write.
pub(super) fn failure(error: Error, is_partly_applied: bool) -> Error {
    match is_partly_applied {
        true => Error::Unconfirmed(format!("the command was applied on some shards only: {error}")),
        false => error,
    }
}
