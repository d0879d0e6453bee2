//! Reads the bodies of HTTP requests and gRPC calls, within the memory budget and a time limit.

use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::{FutureExt, Stream, StreamExt};
use tokio::time::Instant;

use super::phase::Gate;
use crate::service::error::Error;
use crate::service::memory::{FREE_BYTES, FREE_STREAM_BYTES, Part, Reservation, Share};

/// Each time this many bytes of a body arrive, it gets a second more than `http.body_timeout_ms`.
const PACE_BYTES: u64 = 16 << 10;

/// Bytes of a body that must arrive before its announced length is reserved.
const UNANNOUNCED_BYTES: usize = 16 << 10;

/// Time that a body still has once the node stops.
const STOPPING: Duration = Duration::from_millis(500);

/// The next bytes of a body.
pub(crate) struct Chunk {
    pub(crate) data: Bytes,
    /// The length of the whole body, if the client has announced it.
    pub(crate) announced: Option<usize>,
}

/// A body did not arrive in time.
pub(crate) struct TooSlow;

/// Bounds the time that bodies take to arrive.
pub(crate) struct Bodies {
    timeout: Duration,
    gate: Arc<Gate>,
    /// Whether the bodies count in the budget for logins, and not in the share of their request.
    are_logins: bool,
}

impl Bodies {
    /// A body must arrive within `timeout` and a second for each [`PACE_BYTES`] of it, and soon after `gate` drains.
    pub(crate) fn new(timeout: Duration, gate: Arc<Gate>) -> Bodies {
        Bodies { timeout, gate, are_logins: false }
    }

    /// The same for clients that have not logged in.
    pub(crate) fn of_logins(&self) -> Bodies {
        Bodies { timeout: self.timeout, gate: Arc::clone(&self.gate), are_logins: true }
    }

    /// Reads a whole body, whose size `chunks` must limit. Over HTTP/2 it may not wait for memory: it would fill the
    /// window that all requests of the connection share.
    pub(crate) async fn read<E: From<Error> + From<TooSlow>>(
        &self,
        share: Option<&Share>,
        chunks: impl Stream<Item = Result<Chunk, E>>,
        may_wait: bool,
    ) -> Result<(Bytes, Reservation<'_>), E> {
        let mut stream = pin!(chunks);
        let mut reservation = Reservation::default();
        let mut started = Instant::now();
        // A body of one chunk, as most are, is handed on without a copy.
        let mut first = Bytes::new();
        let mut rest = BytesMut::new();
        let mut received = 0;
        loop {
            let chunk = match stream.next().now_or_never() {
                Some(chunk) => chunk,
                None => self.wait::<_, E>(share, stream.next(), started, received as u64).await?,
            };
            let Some(chunk) = chunk else { break };
            let Chunk { data: chunk, announced } = chunk?;
            received += chunk.len();
            if self.are_logins {
                self.gate.login_memory().reserve(&mut reservation, chunk.len() as u64)?;
            } else if !may_wait && received > FREE_STREAM_BYTES {
                // An HTTP/2 connection has many requests at once, so the free bytes of their shares count too.
                let uncounted = received.min(FREE_BYTES) as u64 - reservation.bytes();
                self.gate.memory().reserve(&mut reservation, uncounted)?;
            }
            let capacity = match announced {
                Some(length) if received > UNANNOUNCED_BYTES => received.max(length),
                _ => received.next_power_of_two(),
            };
            started += self.reserve(share, Part::Request, capacity, may_wait).await?;
            if received == chunk.len() {
                first = chunk;
                continue;
            }
            if let Some(share) = share {
                share.progress(chunk.len());
            }
            rest.reserve(capacity - rest.len());
            rest.extend_from_slice(&std::mem::take(&mut first));
            rest.extend_from_slice(&chunk);
        }
        Ok((if rest.is_empty() { first } else { rest.freeze() }, reservation))
    }

    /// Reserves memory in the share of the request. Returns how long it has waited.
    pub(crate) async fn reserve(
        &self,
        share: Option<&Share>,
        part: Part,
        bytes: usize,
        may_wait: bool,
    ) -> Result<Duration, Error> {
        let Some(share) = share.filter(|share| !self.are_logins && !share.try_grow(part, bytes)) else {
            return Ok(Duration::ZERO);
        };
        let since = Instant::now();
        share.grow(part, bytes, if may_wait { since + self.timeout } else { since }).await?;
        Ok(since.elapsed())
    }

    /// Waits for the next chunk, as long as the body keeps its pace.
    async fn wait<T, E: From<Error> + From<TooSlow>>(
        &self,
        share: Option<&Share>,
        next: impl Future<Output = T>,
        started: Instant,
        received_bytes: u64,
    ) -> Result<T, E> {
        let pace = Duration::from_millis(received_bytes * 1_000 / PACE_BYTES);
        let stopping = async {
            self.gate.drained().await;
            tokio::time::sleep(STOPPING).await;
        };
        let timeout = tokio::time::sleep_until(started + self.timeout + pace);
        let too_slow = async {
            match share {
                Some(share) => drop(share.unless_stalled(timeout).await),
                None => timeout.await,
            }
        };
        tokio::select! {
            next = next => Ok(next),
            () = too_slow => Err(TooSlow.into()),
            () = stopping => Err(Error::Unavailable("the node is stopping").into()),
        }
    }
}
