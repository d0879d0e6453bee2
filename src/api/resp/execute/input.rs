//! The bytes that a client has sent and the node has not run yet. Memory is granted before it is allocated.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;

use bytes::{Buf, BytesMut};
use tokio::time::Instant;

use super::presence::Presence;
use crate::api::resp::wire::MAX_REQUEST_BYTES;
use crate::model::limits::MAX_UNCHECKED_DELAY;
use crate::platform::net::Watch;
use crate::service::{Part, Share};

/// Space for one read of the socket.
const READ_BYTES: usize = 16 << 10;

/// The same within a long pipeline of writes. For larger requests it holds [`WIDE_READ_REQUESTS`], up to a maximum.
const WIDE_READ_BYTES: usize = 128 << 10;
const WIDE_READ_REQUESTS: usize = 16;
const MAX_WIDE_READ_BYTES: usize = 1 << 20;

/// Other connections run after a read or a write of this size. The budget of a task counts calls, however long they take.
pub(crate) const YIELD_BYTES: usize = 256 << 10;

/// Size of a chunk of read-ahead.
const CHUNK_BYTES: usize = 64 << 10;

/// Bytes of requests after which the node stops reading from a client that takes no replies.
const MAX_READ_AHEAD_BYTES: usize = 64 << 20;

/// The input of a connection.
pub(crate) struct Input {
    /// The memory of the connection.
    pub(crate) share: Arc<Share>,
    /// The bytes that the parser sees.
    pub(crate) buffer: BytesMut,
    /// The bytes after those, which arrived while a reply waited.
    ahead: VecDeque<BytesMut>,
    pub(crate) presence: Presence,
    /// The mean size of the requests that ran last. The next ones tend to be alike.
    pub(crate) last_request_bytes: usize,
}

impl Input {
    pub(crate) fn new(share: Arc<Share>) -> Input {
        Input {
            share,
            buffer: BytesMut::new(),
            ahead: VecDeque::new(),
            presence: Presence::default(),
            last_request_bytes: 0,
        }
    }

    /// Waits until the budget grants memory for a request.
    pub(crate) async fn hold(&mut self, part: Part, bytes: usize) {
        if self.share.try_hold(part, bytes) {
            return;
        }
        let since = Instant::now();
        self.share.hold(part, bytes).await;
        if since.elapsed() >= MAX_UNCHECKED_DELAY {
            self.presence.note_delay();
        }
    }

    /// Waits until the buffer has free space. The parser needs a length of `wanted` to go on.
    pub(crate) async fn reserve(&mut self, wanted: usize, watch: &Arc<Watch>) {
        let length = self.buffer.len();
        if length < self.buffer.capacity() {
            return;
        }
        // An announced length alone takes no memory.
        let needed = if length < READ_BYTES { 0 } else { wanted.max(2 * length).min(MAX_REQUEST_BYTES) };
        let capacity = needed.max(length) + if self.has_ahead() { CHUNK_BYTES } else { READ_BYTES };
        if !self.share.try_hold(Part::Request, capacity) {
            // A client that waits for the node is not idle.
            let _busy = watch.begin(false);
            self.hold(Part::Request, capacity).await;
        }
        let old = std::mem::replace(&mut self.buffer, BytesMut::with_capacity(capacity));
        self.buffer.extend_from_slice(&old);
    }

    /// Makes the next read larger if the budget allows it: within a pipeline, because the writes of one read share a sync, and
    /// after a large request, so that the next one needs no second read and no copy.
    pub(crate) fn widen(&mut self, is_writing_pipeline: bool) {
        let (length, last) = (self.buffer.len(), self.last_request_bytes);
        let bytes = match last {
            _ if is_writing_pipeline => {
                (WIDE_READ_REQUESTS * last).clamp(WIDE_READ_BYTES, MAX_WIDE_READ_BYTES)
            }
            READ_BYTES..WIDE_READ_BYTES => last + last / 8,
            _ => return,
        };
        let is_due = length == self.buffer.capacity() && length < bytes / 2;
        if is_due && self.share.try_hold(Part::Request, bytes) {
            let old = std::mem::replace(&mut self.buffer, BytesMut::with_capacity(bytes));
            self.buffer.extend_from_slice(&old);
        }
    }

    /// Frees the memory of the requests that have run. The session keeps `session_bytes` of them.
    pub(crate) fn release(&mut self, session_bytes: usize) -> io::Result<()> {
        self.buffer = BytesMut::from(self.buffer.as_ref());
        let rest = self.buffer.len();
        self.share.record(&[(Part::Request, rest), (Part::Parsed, 0), (Part::Session, session_bytes)])
    }

    /// Drops all bytes, and frees their memory.
    pub(crate) fn discard(&mut self) -> io::Result<()> {
        (self.buffer, self.ahead) = Default::default();
        self.share.record(&[(Part::Request, 0), (Part::Parsed, 0), (Part::ReadAhead, 0)])
    }

    /// Whether there is read-ahead. It comes before the bytes in the socket.
    pub(crate) fn has_ahead(&self) -> bool {
        !self.ahead.is_empty()
    }

    /// Whether any bytes wait, if only a part of a request.
    pub(super) fn has_more(&self) -> bool {
        !self.buffer.is_empty() || self.ahead.iter().any(|chunk| !chunk.is_empty())
    }

    /// Moves read-ahead into the free space of the buffer.
    pub(crate) fn take_ahead(&mut self) -> io::Result<()> {
        while let Some(chunk) = self.ahead.front_mut() {
            let length = chunk.len().min(self.buffer.capacity() - self.buffer.len());
            self.buffer.extend_from_slice(chunk.get(..length).unwrap_or_default());
            chunk.advance(length);
            if !chunk.is_empty() {
                break;
            }
            self.ahead.pop_front();
        }
        self.ahead.shrink_to(2 * self.ahead.len());
        self.share.record(&[(Part::ReadAhead, self.ahead.len() * CHUNK_BYTES)])
    }

    /// Whether the connection may read no further ahead.
    pub(super) fn is_far_ahead(&self) -> bool {
        self.ahead.len() * CHUNK_BYTES >= MAX_READ_AHEAD_BYTES
    }

    /// Adds a few bytes that were read already to the read-ahead.
    pub(super) fn push_ahead(&mut self, bytes: &[u8]) -> io::Result<()> {
        match self.ahead.back_mut().filter(|chunk| chunk.capacity() - chunk.len() >= bytes.len()) {
            Some(chunk) => chunk.extend_from_slice(bytes),
            None => {
                let mut chunk =
                    BytesMut::with_capacity(if self.has_ahead() { CHUNK_BYTES } else { READ_BYTES });
                chunk.extend_from_slice(bytes);
                self.ahead.push_back(chunk);
            }
        }
        self.share.record(&[(Part::ReadAhead, self.ahead.iter().map(BytesMut::capacity).sum())])
    }

    /// Waits for a chunk of read-ahead with free space. `None` at the limit of the connection.
    pub(super) async fn reserve_ahead(&mut self) -> Option<&mut BytesMut> {
        if self.ahead.back().is_none_or(|chunk| chunk.len() == chunk.capacity()) {
            let bytes = self.ahead.len() * CHUNK_BYTES;
            if self.is_far_ahead() {
                return None;
            }
            self.share.hold(Part::ReadAhead, bytes + CHUNK_BYTES).await;
            self.ahead.push_back(BytesMut::with_capacity(CHUNK_BYTES));
        }
        self.ahead.back_mut()
    }
}
