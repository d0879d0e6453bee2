//! Sends replies to a client.

use std::future::poll_fn;
use std::io;
use std::pin::{Pin, pin};
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll};

use bytes::BytesMut;
use tokio::io::AsyncReadExt;

use crate::net::{Stream, Watch};
use crate::resp::session::Session;
use crate::resp::wire::Output;

/// Bytes of replies after which they are sent before more requests run.
pub(super) const MAX_OUTPUT_BYTES: usize = 32 << 20;

/// Bytes of requests after which the node stops reading from a client that takes no replies.
const MAX_READ_AHEAD_BYTES: usize = 64 << 20;

/// Memory for replies that is kept while requests follow each other.
const KEPT_BYTES: usize = 64 << 10;

/// The sending side of a connection.
pub(crate) struct Outlet<'a> {
    pub(crate) stream: &'a mut dyn Stream,
    pub(crate) watch: &'a Watch,
    /// Takes the requests that arrive while a reply waits.
    pub(crate) input: &'a mut BytesMut,
}

impl Outlet<'_> {
    /// Sends all replies.
    pub(crate) async fn send(&mut self, session: &Session, output: &mut Output) -> io::Result<()> {
        if output.is_empty() {
            return Ok(());
        }
        session.shared.figures.sent_bytes.fetch_add(output.len() as u64, Relaxed);
        self.write(output, !session.is_stranger()).await?;
        output.clear(KEPT_BYTES);
        Ok(())
    }

    async fn write(&mut self, output: &Output, may_read: bool) -> io::Result<()> {
        for mut piece in output.pieces() {
            while !piece.is_empty() {
                let sent = self.wait(may_read, |stream, context| stream.poll_write(context, piece)).await?;
                if sent == 0 {
                    return Err(io::ErrorKind::WriteZero.into());
                }
                piece = piece.get(sent..).unwrap_or_default();
            }
        }
        // TLS accepts bytes that the socket has no room for yet.
        self.wait(may_read, |stream, context| stream.poll_flush(context)).await
    }

    /// Sends the replies if they hold much memory.
    pub(super) async fn send_if_full(&mut self, session: &Session, output: &mut Output) -> io::Result<()> {
        if output.len() < MAX_OUTPUT_BYTES { Ok(()) } else { self.send(session, output).await }
    }

    /// Waits until `write` makes progress. The watch ends a connection that stalls.
    async fn wait<T>(
        &mut self,
        may_read: bool,
        mut write: impl FnMut(Pin<&mut dyn Stream>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> io::Result<T> {
        poll_fn(|context| {
            let written = write(Pin::new(&mut *self.stream), context);
            self.watch.sent(written.is_ready());
            if written.is_pending() && may_read {
                self.read_ahead(context);
            }
            written
        })
        .await
    }

    /// Reads the requests that have arrived. Many clients write a whole pipeline before they read a reply, so both
    /// sides would wait for each other otherwise.
    fn read_ahead(&mut self, context: &mut Context<'_>) {
        while self.input.len() < MAX_READ_AHEAD_BYTES {
            let read = pin!((&mut self.stream).read_buf(self.input)).poll(context);
            // After the end of the input, or an error, the client may still take its replies.
            if !matches!(read, Poll::Ready(Ok(1..))) {
                break;
            }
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
        let mut outlet = Outlet {
            stream: &mut stream,
            watch: &Watch::new(Default::default()),
            input: &mut BytesMut::new(),
        };
        outlet.write(&output, true).await.expect("it is sent");
        drop(stream);
        let mut received = String::new();
        far.read_to_string(&mut received).await.expect("it is text");
        assert_eq!(received, "+OK\r\n");
    }
}
