//! [`Sink`]: the place that replies go to, and what it allows a session to do.

use std::io;

use bytes::Bytes;

use super::input::YIELD_BYTES;
use crate::api::resp::session::Session;
use crate::engine::commands::{Call, Control, Failure, Output, Tokens};
use crate::model::limits::MAX_READ_BYTES;
use crate::platform::net::Stream;
use crate::service::{Part, Share};

/// Maximum size of the replies in a buffer: the longest read, and room for its framing.
const MAX_REPLY_BYTES: usize = 2 * MAX_READ_BYTES as usize;

pub(crate) enum Sink<'a> {
    /// A connection. Its client may send more requests or leave at any time.
    Socket(&'a mut dyn Stream),
    /// The response to one HTTP request. No further input comes, and hyper drops the request if its client leaves.
    Buffer(&'a mut ReplyBuffer),
}

/// The commands that may reply to a sink.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Allowed {
    All,
    /// Those that neither block nor change the state of a connection.
    Stateless,
}

impl Sink<'_> {
    pub(super) fn allowed(&self) -> Allowed {
        match self {
            Sink::Socket(_) => Allowed::All,
            Sink::Buffer(buffer) => buffer.allowed,
        }
    }

    /// Whether the client may get a closed connection in place of a reply.
    pub(super) fn allows_close(&self) -> bool {
        matches!(self, Sink::Socket(_))
    }

    /// Rejects a command that is not [allowed](Sink::allowed).
    #[inline]
    pub(super) fn check<'a>(&self, session: &Session, call: Call<'a>) -> Result<Call<'a>, Failure> {
        match self.allowed() {
            Allowed::All => Ok(call),
            Allowed::Stateless => check_stateless(session, call),
        }
    }
}

/// Replies in memory.
pub(crate) struct ReplyBuffer {
    bytes: Vec<u8>,
    allowed: Allowed,
}

impl ReplyBuffer {
    pub(crate) fn new(allowed: Allowed) -> ReplyBuffer {
        ReplyBuffer { bytes: Vec::new(), allowed }
    }

    pub(crate) fn into_bytes(self) -> Bytes {
        self.bytes.into()
    }

    /// `count` replies of a session that has ended early: those that are whole, and an error for each of the others.
    pub(crate) fn complete(mut self, count: usize, error: Option<io::Error>) -> Bytes {
        let cause = match error.map(|error| error.kind()) {
            Some(io::ErrorKind::FileTooLarge) => {
                &format!("ERR the replies exceed the maximum of {MAX_REPLY_BYTES} bytes")
            }
            Some(io::ErrorKind::OutOfMemory) => "ERR the node has no memory for the replies",
            _ => "UNKNOWN the session has ended early",
        };
        let reply = format!("-{cause}: the outcome of this command is unknown\r\n");
        let mut tokens = Tokens(&self.bytes);
        let lengths: Vec<_> = std::iter::from_fn(|| tokens.reply()).map(<[u8]>::len).collect();
        self.bytes.truncate(lengths.iter().sum());
        self.bytes.extend(reply.repeat(count.saturating_sub(lengths.len())).into_bytes());
        self.into_bytes()
    }

    /// Appends replies, and counts their memory in `share`.
    pub(super) async fn write(&mut self, output: &Output, share: &Share) -> io::Result<()> {
        for piece in Vec::from_iter(output.pieces()) {
            let length = self.bytes.len() + piece.len();
            if length > MAX_REPLY_BYTES {
                return Err(io::ErrorKind::FileTooLarge.into());
            }
            if length > self.bytes.capacity() {
                let capacity = length.max(self.bytes.len() + self.bytes.len() / 2).min(MAX_REPLY_BYTES);
                // The outlet uses `Part::Reply` for the replies that it has yet to write.
                share.record(&[(Part::Session, capacity)])?;
                self.bytes.reserve_exact(capacity - self.bytes.len());
            }
            self.bytes.extend_from_slice(piece);
            share.progress(piece.len());
            if piece.len() >= YIELD_BYTES {
                tokio::task::yield_now().await;
            }
        }
        Ok(())
    }
}

/// Rejects a command that blocks or changes a connection.
fn check_stateless<'a>(session: &Session, call: Call<'a>) -> Result<Call<'a>, Failure> {
    use Control::{ClientSetinfo, Discard, Exec, Multi, Select, Subscribe, Unwatch, Watch};
    let reason = match call.spec.control {
        None if session.queue.is_none() && call.spec.may_block(&call.request) => {
            "it blocks; use its non-blocking form, or a Redis client"
        }
        // Upstash's clients offer it, and no later command depends on it.
        Some(ClientSetinfo) => return Ok(call),
        Some(Multi | Exec | Discard) => "send a transaction to /multi-exec",
        Some(Watch | Unwatch) => "it needs a Redis connection; EVAL can check a key and write it atomically",
        Some(Subscribe(_)) => "use /subscribe/CHANNEL or /psubscribe/PATTERN",
        Some(Select) => "this protocol has only database 0",
        Some(control) if control.needs_connection() => "it needs a Redis connection",
        _ => return Ok(call),
    };
    Err(Failure::new(format!("ERR cannot run '{}' over HTTP: {reason}", call.spec.name)))
}
