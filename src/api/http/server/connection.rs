//! An accepted connection: passes bytes on, and answers clients that send no valid request.
//!
//! If hyper cannot read a head, it answers by itself with a bare status. No other answer is written before a request
//! was seen, so the connection recognizes this one, and sends a problem document instead.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::Instant;

use crate::api::http::codec::Refusal;
use crate::platform::net::{Stopping, Stream, Watch};
use crate::platform::telemetry::network;
use crate::service::Error;

/// Most bytes of an unwanted body that are read and dropped, so that its sender can read the answer. A socket that is
/// closed with unread bytes in it is reset, and the answer is lost.
const LINGER_BYTES: usize = 64 << 20;

/// A connection.
pub(super) struct Connection<S: Stream> {
    stream: S,
    watch: Arc<Watch>,
    /// The unsent rest of the answer that replaces hyper's own.
    instead: Vec<u8>,
    /// Bytes that may still be read and dropped before the connection ends.
    linger_bytes: usize,
    /// Tells whether the node stops: then the connection does not linger.
    stopping: Stopping,
    /// Whether its bytes count as traffic of clients.
    is_counted: bool,
}

impl<S: Stream> Connection<S> {
    pub(super) fn new(stream: S, watch: Arc<Watch>, stopping: Stopping, is_counted: bool) -> Connection<S> {
        Connection { stream, watch, instead: Vec::new(), linger_bytes: LINGER_BYTES, stopping, is_counted }
    }

    /// Whether the client has closed the connection while the node stalled. hyper would notice that only after the last
    /// request in the socket.
    fn is_abandoned(&self) -> bool {
        self.watch.is_after_stall(Instant::now()) && self.stream.has_hung_up() == Some(true)
    }

    /// Reports the result of a write to the watch.
    fn written(&self, result: Poll<io::Result<usize>>) -> Poll<io::Result<usize>> {
        self.watch.sent(result.is_ready());
        if let (Poll::Ready(Ok(length)), true) = (&result, self.is_counted) {
            network::HTTP.send(*length);
        }
        result
    }

    /// Reads and drops what the client still sends, up to `linger_bytes`. The watch limits the time.
    fn poll_linger(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut scratch = [0; 8 << 10];
        while self.linger_bytes > 0 && !self.stopping.has_begun() {
            let mut buffer = ReadBuf::new(&mut scratch);
            std::task::ready!(Pin::new(&mut self.stream).poll_read(context, &mut buffer))?;
            if buffer.filled().is_empty() {
                break;
            }
            self.linger_bytes = self.linger_bytes.saturating_sub(buffer.filled().len());
        }
        Poll::Ready(Ok(()))
    }

    fn poll_instead(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.instead.is_empty() {
            let written = Pin::new(&mut self.stream).poll_write(context, &self.instead);
            let length = std::task::ready!(self.written(written))?;
            self.instead.drain(..length);
        }
        Poll::Ready(Ok(()))
    }
}

/// The answer to a head that hyper refuses with this status line.
fn answer_to(status_line: &[u8]) -> Vec<u8> {
    let status = status_line.get(9..12).and_then(|digits| str::from_utf8(digits).ok()).unwrap_or_default();
    let refusal = match status {
        "431" => Refusal::HeadTooLarge,
        "414" => Refusal::Service(Error::InvalidArgument("the request target is too long".to_owned())),
        _ => Refusal::Service(Error::InvalidArgument("malformed request line or headers".to_owned())),
    };
    refusal.farewell()
}

impl<S: Stream> AsyncRead for Connection<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let result = Pin::new(&mut self.stream).poll_read(context, buffer);
        if self.is_counted {
            network::HTTP.receive(buffer.filled().len() - before);
        }
        match buffer.filled().get(before..) {
            Some([_, ..]) if self.is_abandoned() => {
                return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
            }
            // How HTTP/2 begins.
            Some(received) if received.starts_with(b"PRI ") && self.watch.is_fresh() => {
                self.watch.multiplexes()
            }
            Some(received) if !received.is_empty() => self.watch.received(),
            _ => {}
        }
        result
    }
}

impl<S: Stream> AsyncWrite for Connection<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        if self.watch.is_before_request() && bytes.starts_with(b"HTTP/1.") {
            self.instead = answer_to(bytes);
            return Poll::Ready(Ok(bytes.len()));
        }
        let written = Pin::new(&mut self.stream).poll_write(context, bytes);
        self.written(written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if self.watch.is_before_request()
            && let Some(first) = slices.iter().find(|slice| !slice.is_empty())
        {
            return self.poll_write(context, first);
        }
        let written = Pin::new(&mut self.stream).poll_write_vectored(context, slices);
        self.written(written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        std::task::ready!(self.poll_instead(context))?;
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        std::task::ready!(self.poll_instead(context))?;
        std::task::ready!(Pin::new(&mut self.stream).poll_shutdown(context))?;
        if self.watch.has_unread() { self.poll_linger(context) } else { Poll::Ready(Ok(())) }
    }
}

impl<S: Stream> Drop for Connection<S> {
    fn drop(&mut self) {
        if self.watch.was_slow() {
            // If the socket does not take the answer at once, the client only sees that the connection ends.
            let _ = self.stream.try_send(&Refusal::TooSlow("the request headers").farewell());
        }
    }
}
