//! One connection: reads requests, runs them, sends the replies, and waits for more.
//!
//! ```text
//! wait (no buffers) -> read -> all whole requests -> one batch -> one write -> wait
//! ```
//!
//! The node runs no request of a client that does not take its replies, so none pile up. The watch ends it in time.

use std::future::poll_fn;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll};

use bytes::BytesMut;
use futures_util::StreamExt;
use futures_util::future::{BoxFuture, FutureExt};
use futures_util::stream::FuturesUnordered;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::net::{Stopping, Stream, Watch};
use crate::resp::execute::{Outlet, execute};
use crate::resp::session::Session;
use crate::resp::wire::{Output, Parser, Requests};

/// Room for one read of the socket.
const READ_BYTES: usize = 16 << 10;

/// The time at which a connection has to end.
#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    /// At once.
    Now,
    /// After its requests are answered.
    Soon,
}

/// Events that end the connection, beside its client. Each is polled only after it has woken the task.
struct Ends {
    waiting: FuturesUnordered<BoxFuture<'static, End>>,
    is_soon: bool,
}

impl Ends {
    /// Whether the connection is to end now that its requests are answered.
    fn poll(&mut self, context: &mut Context<'_>) -> bool {
        self.is_soon || matches!(self.waiting.poll_next_unpin(context), Poll::Ready(Some(_)))
    }

    /// Returns when the connection is to end at once.
    async fn now(&mut self) {
        while let Some(End::Soon) = self.waiting.next().await {
            self.is_soon = true;
        }
    }
}

/// A connection and its buffers.
pub(super) struct Connection<S: Stream> {
    stream: S,
    session: Session,
    watch: Arc<Watch>,
    buffer: BytesMut,
    parser: Parser,
    requests: Requests,
    output: Output,
}

impl<S: Stream> Connection<S> {
    pub(super) fn new(stream: S, session: Session, watch: Arc<Watch>) -> Connection<S> {
        let (buffer, parser, requests, output) = Default::default();
        Connection { stream, session, watch, buffer, parser, requests, output }
    }

    /// Serves the client until the connection ends.
    pub(super) async fn run(mut self, stopping: Stopping) -> io::Result<()> {
        let watch = Arc::clone(&self.watch);
        let now = {
            let (watch, stopping) = (Arc::clone(&watch), stopping.clone());
            async move {
                tokio::select! {
                    () = watch.ended() => {}
                    () = stopping.cut() => {}
                }
                End::Now
            }
        };
        let soon = async move {
            stopping.begun().await;
            End::Soon
        };
        let waiting = [now.boxed(), soon.boxed()].into_iter().collect();
        let mut ends = Ends { waiting, is_soon: false };
        loop {
            if !self.wait(&mut ends).await? || self.stream.read_buf(&mut self.buffer).await? == 0 {
                return Ok(());
            }
            let busy = watch.begin(false);
            let answered = tokio::select! {
                biased;
                answered = self.answer() => answered?,
                () = ends.now() => return Ok(()),
            };
            drop(busy);
            if !answered {
                return self.stream.shutdown().await;
            }
        }
    }

    /// Waits until something can be read. `false`: the connection is to end. While it waits, it holds no memory but
    /// that of an incomplete request.
    async fn wait(&mut self, ends: &mut Ends) -> io::Result<bool> {
        let Connection { stream, buffer, output, requests, .. } = self;
        let is_readable = poll_fn(|context| {
            let readable = stream.poll_readable(context);
            if readable.is_pending() {
                if buffer.is_empty() {
                    *buffer = BytesMut::new();
                    *requests = Requests::default();
                }
                output.clear(0);
                if ends.poll(context) {
                    return Poll::Ready(Ok(false));
                }
            }
            readable.map_ok(|()| true)
        })
        .await?;
        buffer.reserve(READ_BYTES.max(self.parser.wanted().saturating_sub(buffer.len())));
        Ok(is_readable)
    }

    /// Answers the requests that have arrived. `false`: the connection is to end.
    async fn answer(&mut self) -> io::Result<bool> {
        let Connection { stream, session, watch, buffer, parser, requests, output } = self;
        let result = loop {
            parser.is_strict = session.is_stranger();
            let before = buffer.len();
            let result = parser.advance(buffer);
            *requests = parser.take(buffer, std::mem::take(requests));
            session.shared.figures.received_bytes.fetch_add((before - buffer.len()) as u64, Relaxed);
            let mut outlet = Outlet { stream, watch, input: buffer };
            Box::pin(execute(session, requests, output, &mut outlet)).await?;
            if session.is_closing {
                break result;
            }
            // A request too large for a stranger may come right behind their login.
            let has_logged_in = parser.is_strict && !session.is_stranger();
            // The parser may have paused, and the outlet may have read ahead.
            let has_more =
                if result.is_ok() { !requests.is_empty() && !buffer.is_empty() } else { has_logged_in };
            if !has_more {
                break result;
            }
        };
        if let Err(violation) = result
            && !session.is_closing
        {
            session.is_closing = true;
            output.error(&format!("ERR Protocol error: {violation}"));
            Outlet { stream, watch, input: buffer }.send(session, output).await?;
        }
        Ok(!session.is_closing)
    }
}
