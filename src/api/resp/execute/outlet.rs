//! Sends replies to a client.

use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll, ready};

use futures_util::FutureExt;
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadBuf};
use tokio::time::{Instant, timeout};

use super::input::{Input, YIELD_BYTES};
use super::retries;
use super::sink::Sink;
use crate::api::resp::session::Session;
use crate::engine::commands::Output;
use crate::platform::boxed::boxed;
use crate::platform::net::{Stream, Watch};
use crate::service::{Liveness, Part};

/// Bytes of replies after which they are sent before more requests run.
const MAX_OUTPUT_BYTES: usize = 128 << 10;

/// Memory for replies that is kept while requests follow each other.
const KEPT_BYTES: usize = 4 << 10;

/// Maximum pieces in one write.
const MAX_PIECES: usize = 512;

/// The sending side of a session.
pub(crate) struct Outlet<'a> {
    pub(crate) sink: Sink<'a>,
    pub(crate) watch: &'a Watch,
    /// Takes the requests that arrive while a reply waits.
    pub(crate) input: &'a mut Input,
}

impl Outlet<'_> {
    /// Sends all replies. Fails after closing the connection in place of one.
    pub(crate) async fn send(&mut self, session: &mut Session, output: &mut Output) -> io::Result<()> {
        let unknown = retries::unknown_outcome(session, &self.sink, output);
        if let Some(at) = unknown {
            output.cut(at);
        }
        if !output.failures().is_empty() {
            boxed(retries::guard(session, output, self.has_more_input())).await;
        }
        session.pipeline.has_written &= session.pipeline.is_running || self.input.has_more();
        if !output.is_empty() {
            self.send_written(session, output).await?;
            if output.tail.is_some() {
                boxed(self.send_tail(session, output)).await?;
            }
            output.clear(KEPT_BYTES);
        }
        if unknown.is_some()
            && let Sink::Socket(stream) = &mut self.sink
        {
            stream.shutdown().await?;
            return Err(io::ErrorKind::ConnectionAborted.into());
        }
        self.count(output)
    }

    async fn send_written(&mut self, session: &Session, output: &Output) -> io::Result<()> {
        self.count(output)?;
        let stream = match &mut self.sink {
            Sink::Socket(stream) => &mut **stream,
            Sink::Buffer(buffer) => return boxed(buffer.write(output, &self.input.share)).await,
        };
        if output.len() > KEPT_BYTES
            && !session.client.is_subscribed()
            && session.shared.gate.client_options().output.normal.is_above_hard(output.len())
        {
            session.shared.figures.overflows.fetch_add(1, Relaxed);
            return Err(io::ErrorKind::ConnectionAborted.into());
        }
        session.shared.figures.send(output.len());
        Socket { stream, watch: self.watch, input: self.input }.write(output, !session.is_stranger()).await
    }

    /// Writes and sends the rest of a long reply in parts. Other connections run between them.
    async fn send_tail(&mut self, session: &Session, output: &mut Output) -> io::Result<()> {
        let Some(tail) = &output.tail else { return Ok(()) };
        let reader = session.shared.gate.memory().streams().begin(tail);
        while output.tail.is_some() {
            output.clear(2 * MAX_OUTPUT_BYTES);
            output.write_tail(MAX_OUTPUT_BYTES);
            // A client that keeps up with the node is soon done.
            tokio::select! {
                biased;
                sent = self.send_written(session, output) => sent?,
                () = reader.evicted.cancelled() => return Err(io::ErrorKind::OutOfMemory.into()),
            }
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    /// Sends the replies if the last one has the elements of a held pop, and then notes its delivery.
    pub(super) async fn deliver_pop(&mut self, session: &mut Session, output: &mut Output) -> io::Result<()> {
        if let Some(pop) = session.open_pop.take() {
            self.send(session, output).await?;
            session.delivered_pop = Some(pop.id);
            pop.note_delivery();
        }
        Ok(())
    }

    /// Sends the replies if they hold much memory, or if no further command may run.
    pub(super) async fn send_if_full(
        &mut self,
        session: &mut Session,
        output: &mut Output,
    ) -> io::Result<()> {
        let may_wait = output.len() < MAX_OUTPUT_BYTES
            && output.tail.is_none()
            && retries::unknown_outcome(session, &self.sink, output).is_none();
        if may_wait { self.count(output) } else { boxed(self.send(session, output)).await }
    }

    /// Sends the replies, and the pushes that wait now.
    pub(crate) async fn send_pushes(&mut self, session: &mut Session, output: &mut Output) -> io::Result<()> {
        if session.tracking().is_some_and(|tracking| tracking.redirect.is_some()) {
            // An invalidation on the other connection must not overtake the reply to its read.
            self.send(session, output).await?;
        }
        for _ in 0..session.client.mailbox.backlog().div_ceil(MAX_OUTPUT_BYTES).max(1) {
            session.write_pushes(MAX_OUTPUT_BYTES, output);
            self.send(session, output).await?;
        }
        Ok(())
    }

    /// Returns when the client has gone. Requests that arrive meanwhile become read-ahead. Cancel safe.
    pub(super) async fn closed(&mut self) {
        while !self.input.is_far_ahead() {
            if self.read_some().await.is_err() {
                return;
            }
        }
        std::future::pending().await
    }

    /// Whether the client has sent more than has been parsed, or does so in a moment.
    pub(super) async fn has_more_input(&mut self) -> bool {
        let Sink::Socket(_) = self.sink else { return false };
        self.input.has_more() || matches!(timeout(retries::LINGER, self.read_some()).await, Ok(Ok(())))
    }

    /// Whether the client has sent more than has been parsed.
    pub(super) fn has_input(&mut self) -> bool {
        self.input.has_more() || matches!(self.read_some().now_or_never(), Some(Ok(())))
    }

    /// Adds a few bytes to the read-ahead. Fails if the client has gone. Cancel safe.
    async fn read_some(&mut self) -> io::Result<()> {
        poll_fn(|context| {
            let Sink::Socket(stream) = &mut self.sink else { return Poll::Pending };
            let mut bytes = [0; KEPT_BYTES];
            let mut bytes = ReadBuf::new(&mut bytes);
            ready!(Pin::new(&mut **stream).poll_read(context, &mut bytes))?;
            Poll::Ready(match bytes.filled() {
                [] => Err(io::ErrorKind::UnexpectedEof.into()),
                filled => self.input.push_ahead(filled),
            })
        })
        .await
    }

    /// Runs commands of this client. A delayed write goes on only while the client waits.
    pub(super) fn attend<F: Future>(
        &mut self,
        liveness: Arc<Liveness>,
        commands: Pin<&mut F>,
    ) -> impl Future<Output = F::Output> {
        liveness.attend(|| self.has_gone(), commands)
    }

    /// Whether the client has closed the connection. Call this only after a wait: it then counts as having given up.
    pub(super) fn has_gone(&mut self) -> bool {
        let Sink::Socket(stream) = &self.sink else { return false };
        let has_gone = stream.has_hung_up().unwrap_or_else(|| self.closed().now_or_never().is_some());
        self.input.presence.has_given_up |= has_gone;
        has_gone
    }

    /// Whether the client has [given up](super::presence). Call this before each command or batch.
    pub(super) fn has_given_up(&mut self, now: Instant) -> bool {
        let is_delayed = self.input.presence.begin_step(now) || self.watch.is_after_stall(now);
        self.input.presence.has_given_up || is_delayed && self.has_gone()
    }

    /// Sends the replies so far, and fails so that the connection ends.
    pub(super) async fn abort(&mut self, session: &mut Session, output: &mut Output) -> io::Result<()> {
        self.send(session, output).await?;
        Err(io::ErrorKind::ConnectionAborted.into())
    }

    /// Counts the replies in the budget, in place of the values that they were made from.
    fn count(&self, output: &Output) -> io::Result<()> {
        self.input.share.record(&[(Part::Values, 0), (Part::Reply, output.len())])
    }
}

/// An outlet whose sink is a socket.
struct Socket<'a> {
    stream: &'a mut dyn Stream,
    watch: &'a Watch,
    input: &'a mut Input,
}

impl Socket<'_> {
    async fn write(&mut self, output: &Output, may_read: bool) -> io::Result<()> {
        if let Some(bytes) = output.contiguous() {
            self.write_all(&mut [IoSlice::new(bytes)], may_read).await?;
        } else {
            let mut pieces: Vec<_> = output.pieces().map(IoSlice::new).collect();
            pieces.retain(|piece| !piece.is_empty());
            for pieces in pieces.chunks_mut(MAX_PIECES) {
                self.write_all(pieces, may_read).await?;
            }
        }
        // TLS accepts bytes that the socket has no room for yet.
        self.wait(may_read, |stream, context| stream.poll_flush(context)).await
    }

    async fn write_all(&mut self, mut pieces: &mut [IoSlice<'_>], may_read: bool) -> io::Result<()> {
        while !pieces.is_empty() {
            let write = self.wait(may_read, |stream, context| match &*pieces {
                [piece] => stream.poll_write(context, piece),
                pieces => stream.poll_write_vectored(context, pieces),
            });
            let sent = write.await?;
            if sent == 0 {
                return Err(io::ErrorKind::WriteZero.into());
            }
            self.input.share.progress(sent);
            IoSlice::advance_slices(&mut pieces, sent);
            if sent >= YIELD_BYTES && !pieces.is_empty() {
                tokio::task::yield_now().await;
            }
        }
        Ok(())
    }

    /// Waits until `write` makes progress. The watch ends a connection that stalls.
    async fn wait<T>(
        &mut self,
        may_read: bool,
        mut write: impl FnMut(Pin<&mut dyn Stream>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> io::Result<T> {
        let watch = self.watch;
        let mut write = |stream: &mut dyn Stream, context: &mut Context<'_>| {
            let written = write(Pin::new(stream), context);
            watch.sent(written.is_ready());
            written
        };
        if let Poll::Ready(written) = poll_fn(|context| Poll::Ready(write(self.stream, context))).await {
            return written;
        }
        Box::pin(self.read_ahead(may_read, write)).await
    }

    /// Reads requests until `write` makes progress. Many clients write a whole pipeline before they read a reply, so
    /// both sides would wait for each other otherwise.
    async fn read_ahead<T>(
        &mut self,
        mut may_read: bool,
        mut write: impl FnMut(&mut dyn Stream, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> io::Result<T> {
        let share = Arc::clone(&self.input.share);
        let stream = &mut *self.stream;
        loop {
            let written_or_readable = poll_fn(|context| match write(stream, context) {
                Poll::Pending if may_read => stream.poll_readable(context).map(|_| None),
                written => written.map(Some),
            });
            if let Some(written) = share.unless_stalled(written_or_readable).await? {
                return written;
            }
            // A client that waits for the budget does not stall.
            let chunk = tokio::select! {
                biased;
                chunk = self.input.reserve_ahead() => chunk,
                written = poll_fn(|context| write(stream, context)) => return written,
            };
            match chunk.map(|chunk| (*stream).read_buf(chunk).now_or_never()) {
                Some(Some(Ok(read @ 1..))) => share.progress(read),
                Some(None) => {}
                // After the end of the input, or an error, the client may still take its replies.
                _ => may_read = false,
            }
            tokio::task::coop::consume_budget().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use tokio::io::{BufWriter, DuplexStream, duplex};

    use super::*;

    /// Keeps bytes back until it is flushed, as TLS does on a full socket.
    impl Stream for BufWriter<DuplexStream> {
        fn try_send(&mut self, _bytes: &[u8]) -> io::Result<usize> {
            Err(io::ErrorKind::WouldBlock.into())
        }

        fn local(&self) -> Option<SocketAddr> {
            None
        }

        fn poll_readable(&mut self, _context: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Ready(Ok(()))
        }
    }

    #[tokio::test]
    async fn the_end_of_a_reply_does_not_stay_in_the_stream() {
        let (near, mut far) = duplex(64);
        let mut stream = BufWriter::new(near);
        let mut output = Output::default();
        output.simple("OK");
        let mut socket = Socket {
            stream: &mut stream,
            watch: &Watch::new(Default::default()),
            input: &mut Input::new(crate::service::Share::new(&Default::default())),
        };
        socket.write(&output, true).await.expect("it is sent");
        drop(stream);
        let mut received = String::new();
        far.read_to_string(&mut received).await.expect("it is text");
        assert_eq!(received, "+OK\r\n");
    }
}
