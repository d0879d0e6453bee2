//! Follows a source for one viewer: collects its events in batches, and opens it again after an error.

use std::sync::Arc;
use std::time::Duration;

use tokio::task::yield_now;
use tokio::time::{Instant, sleep, timeout_at};

use super::row::Batch;
use super::source::{Filter, Source};
use crate::model::{Bookmark, Principal};
use crate::platform::boxed::boxed;
use crate::service::{Error, Gate};

/// Longest time without a batch. `assets/events.js` takes a much longer silence for a lost connection.
pub(super) const HEARTBEAT: Duration = Duration::from_secs(5);

/// Delay before a source is opened again: after an error, and after a gap.
const RETRY_DELAY: Duration = Duration::from_secs(1);
const GAP_DELAY: Duration = Duration::from_millis(100);

/// The events of one view.
pub(super) struct Follower {
    gate: Arc<Gate>,
    principal: Principal,
    filter: Filter,
    source: Option<Source>,
    /// Delay before the source is opened.
    delay: Duration,
    /// The position after the last change of a key.
    pub(super) position: Option<Bookmark>,
    /// Why the source is not open.
    pub(super) error: Option<Error>,
}

impl Follower {
    pub(super) fn new(
        gate: Arc<Gate>,
        principal: Principal,
        filter: Filter,
        position: Option<Bookmark>,
    ) -> Follower {
        Follower { gate, principal, filter, source: None, delay: Duration::ZERO, position, error: None }
    }

    pub(super) fn is_open(&self) -> bool {
        self.source.is_some()
    }

    /// The events that arrive within `window` of the first one. Returns at once when the source has opened or failed,
    /// and at the latest after [`HEARTBEAT`].
    pub(super) async fn next(&mut self, window: Duration) -> Batch {
        let mut batch = Batch::default();
        let result = match self.source.take() {
            Some(source) => self.collect(source, window, &mut batch).await,
            None => self.open().await,
        };
        match result {
            Ok(source) => (self.source, self.error) = (Some(source), None),
            Err(Error::Compacted) => (self.position, batch.has_gap, self.delay) = (None, true, GAP_DELAY),
            Err(error) => (self.error, self.delay) = (Some(error), RETRY_DELAY),
        }
        batch
    }

    async fn open(&mut self) -> Result<Source, Error> {
        boxed(async move {
            sleep(self.delay).await;
            let mut source =
                Source::open(&self.gate, self.principal, &self.filter, self.position.clone()).await?;
            if let Source::Keys(_) = source {
                // The first update has no events, but the position from which a lost stream resumes.
                self.position = source.next().await?.1;
            }
            Ok(source)
        })
        .await
    }

    async fn collect(
        &mut self,
        mut source: Source,
        window: Duration,
        batch: &mut Batch,
    ) -> Result<Source, Error> {
        let mut end = Instant::now() + HEARTBEAT;
        while Instant::now() < end
            && let Ok(update) = timeout_at(end, source.next()).await
        {
            let (items, position) = update?;
            self.position = position;
            batch.add(items);
            if !batch.is_empty() {
                end = end.min(Instant::now() + window);
            }
            yield_now().await;
        }
        Ok(source)
    }
}
