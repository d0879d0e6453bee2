//! Cuts a request that exceeds a message into pieces, and joins them again.
//!
//! ```text
//! request without its long field + piece | piece | .. | piece        on a connection of its own
//! ```
//!
//! The long field is the words of a forwarded batch, or the request of another shard. A request that the receiver rejects
//! on the way has no effect.

use std::mem::take;

use bytes::Bytes;
use futures_util::stream::{self, BoxStream, StreamExt};
use prost::Message;
use tokio::time::{Duration, Instant};

use super::framed::MAX_MESSAGE_BYTES;
use super::guard::Rejection;
use super::message::{Piece, StreamedRequest};
use crate::model::limits::MAX_BATCH_BYTES;

const PIECE_BYTES: usize = 1 << 20;

/// The messages of a request that must arrive within `timeout`. `None` if it is too large even without its long field.
pub(super) fn cut(
    mut request: StreamedRequest,
    timeout: Duration,
) -> Option<BoxStream<'static, StreamedRequest>> {
    let mut rest = take(long_field(&mut request)?);
    if request.encoded_len() + 2 * PIECE_BYTES > MAX_MESSAGE_BYTES {
        return None;
    }
    let total_bytes = rest.len() as u64;
    let messages = (0..rest.len().div_ceil(PIECE_BYTES).max(1)).map(move |_| {
        let bytes = rest.split_to(PIECE_BYTES.min(rest.len()));
        let piece = Piece { total_bytes, timeout_ms: timeout.as_millis() as u64, bytes };
        StreamedRequest { piece: Some(Box::new(piece)), ..take(&mut request) }
    });
    let yielding = |message| async {
        // A receiver that keeps up would leave this thread no time for other tasks.
        tokio::task::yield_now().await;
        message
    };
    Some(stream::iter(messages).then(yielding).boxed())
}

/// Joins the pieces that arrive on one connection. `R` holds their memory.
pub(crate) struct Joiner<R>(Option<Box<Open<R>>>);

struct Open<R> {
    request: StreamedRequest,
    buffer: Buffer<R>,
    total_bytes: usize,
    began: Instant,
}

struct Buffer<R> {
    bytes: Vec<u8>,
    _reservation: R,
}

impl<R> AsRef<[u8]> for Buffer<R> {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl<R: Send + 'static> Joiner<R> {
    pub(crate) fn new() -> Joiner<R> {
        Joiner(None)
    }

    /// Takes a message with a piece, and returns the request once it is whole. `reserve` gets the length of the first.
    pub(crate) fn push(
        &mut self,
        mut message: StreamedRequest,
        reserve: impl FnOnce(usize) -> Result<R, Rejection>,
    ) -> Result<Option<StreamedRequest>, Rejection> {
        let piece = message.piece.take().ok_or(Rejection::Malformed)?;
        let mut open = match self.0.take() {
            _ if long_field(&mut message).is_some() => {
                let total_bytes =
                    usize::try_from(piece.total_bytes).ok().filter(|bytes| *bytes <= MAX_BATCH_BYTES);
                let total_bytes = total_bytes.ok_or(Rejection::Malformed)?;
                let buffer =
                    Buffer { _reservation: reserve(total_bytes)?, bytes: Vec::with_capacity(total_bytes) };
                Box::new(Open { request: message, buffer, total_bytes, began: Instant::now() })
            }
            Some(open) => open,
            // It follows a rejection.
            None => return Ok(None),
        };
        let elapsed_ms = open.began.elapsed().as_millis() as u64;
        if elapsed_ms > piece.timeout_ms {
            return Err(Rejection::Slow);
        }
        open.buffer.bytes.extend_from_slice(&piece.bytes);
        if open.buffer.bytes.len() < open.total_bytes {
            self.0 = Some(open);
            return Ok(None);
        }
        let Open { mut request, buffer, .. } = *open;
        *long_field(&mut request).ok_or(Rejection::Malformed)? = Bytes::from_owner(buffer);
        for left_ms in request.forward.iter_mut().flat_map(|forward| &mut forward.left_ms) {
            *left_ms = left_ms.saturating_sub(elapsed_ms);
        }
        Ok(Some(request))
    }
}

fn long_field(request: &mut StreamedRequest) -> Option<&mut Bytes> {
    match &mut request.forward {
        Some(forward) => Some(&mut forward.batches.first_mut()?.words),
        None => request.shard.as_mut(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(bytes: usize) -> StreamedRequest {
        let shard = (0..bytes).map(|at| (at % 251) as u8).collect::<Bytes>();
        StreamedRequest { shard: Some(shard), ..StreamedRequest::default() }
    }

    async fn messages(bytes: usize) -> Vec<StreamedRequest> {
        cut(request(bytes), Duration::from_secs(1)).unwrap().collect().await
    }

    /// A request appears with its last piece, whatever its length.
    #[tokio::test(start_paused = true)]
    async fn pieces_give_the_whole_request() {
        for bytes in [0, 1, PIECE_BYTES, PIECE_BYTES + 1, 3 * PIECE_BYTES] {
            let mut joiner = Joiner::new();
            let results =
                messages(bytes).await.into_iter().map(|message| joiner.push(message, |_| Ok(())).unwrap());
            let mut results = Vec::from_iter(results);
            assert!(results.pop().unwrap() == Some(request(bytes)), "{bytes}");
            assert!(results.iter().all(Option::is_none));
        }
    }

    /// The rest of a rejected request gives nothing.
    #[tokio::test(start_paused = true)]
    async fn a_slow_request_or_one_without_memory_is_rejected() {
        for reason in [Rejection::Memory, Rejection::Slow] {
            let mut joiner = Joiner::new();
            let mut rejections = Vec::new();
            for message in messages(3 * PIECE_BYTES).await {
                let reserve = |_| if reason == Rejection::Memory { Err(reason) } else { Ok(()) };
                match joiner.push(message, reserve) {
                    Ok(request) => assert!(request.is_none()),
                    Err(rejection) => rejections.push(rejection),
                }
                tokio::time::advance(Duration::from_secs(2)).await;
            }
            assert_eq!(rejections, [reason]);
        }
    }
}
