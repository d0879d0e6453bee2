//! [`Transport`]: opens and accepts the connections between members. There is plain TCP, TLS over TCP, and
//! the network of a simulation.
//!
//! All layers above it are the same in each case: gRPC with its deadlines and keep-alives. So the simulation
//! in `tests/simulation` delays, cuts and breaks connections as a network would, and replaces nothing else.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;
use futures_util::{StreamExt, stream};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Duration, sleep};

use super::revocable::{ProvenSecret, Revocable};
use crate::platform::telemetry::network;

/// Delay after a failed accept. Without free file descriptors the next one would fail at once.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);

/// The stream of accepted connections.
pub type Incoming = BoxStream<'static, io::Result<Connection>>;

/// Opens and accepts connections in place of plain TCP.
pub trait Transport: Send + Sync + 'static {
    /// Connects to `address`, a host and a port.
    fn connect(&self, address: &str) -> BoxFuture<'static, io::Result<Connection>>;

    /// Accepts connections to `address` until the returned stream is dropped. Returns the bound address: for
    /// port 0 it has the port that was chosen.
    ///
    /// # Errors
    /// The address cannot be bound.
    fn listen(self: Arc<Self>, address: SocketAddr) -> io::Result<(SocketAddr, Incoming)>;
}

/// Bytes both ways, in order.
trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// A connection of a [`Transport`].
pub struct Connection(Box<dyn Stream>);

impl Connection {
    /// A connection over `stream`.
    pub fn new(stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static) -> Connection {
        Connection(Box::new(stream))
    }

    /// Makes this connection end when `secret` is withdrawn.
    pub(super) fn revocable(self, secret: ProvenSecret) -> Connection {
        Connection::new(Revocable::new(self.0, secret))
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let result = Pin::new(&mut self.0).poll_read(context, buffer);
        network::PEER.receive(buffer.filled().len() - before);
        result
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let length = ready!(Pin::new(&mut self.0).poll_write(context, bytes))?;
        network::PEER.send(length);
        Poll::Ready(Ok(length))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(context)
    }
}

/// Accepts connections. If one fails, for example for want of file descriptors, waits for the next.
pub(crate) fn accept(listener: TcpListener) -> BoxStream<'static, io::Result<TcpStream>> {
    let accepted = stream::unfold(listener, |listener| async move {
        loop {
            match listener.accept().await {
                Ok((stream, _)) => {
                    // If this fails, messages are only slower.
                    let _ = stream.set_nodelay(true);
                    return Some((Ok(stream), listener));
                }
                Err(error) => {
                    tracing::debug!(%error, "this node cannot accept a connection of a peer");
                    sleep(ACCEPT_RETRY_DELAY).await;
                }
            }
        }
    });
    accepted.boxed()
}
