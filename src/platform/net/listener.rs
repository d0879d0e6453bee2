//! Sources of connections: any listener, and the simplest one, a Unix socket in a directory.

use std::future::{Future, Ready, ready};
use std::io;
use std::net::SocketAddr;
use std::os::fd::AsFd;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::{BoxFuture, FutureExt, TryFutureExt};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::net::{RecvFlags, recv};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{UnixListener, UnixStream};

/// The event of a socket whose peer sends nothing more.
#[cfg(target_os = "linux")]
const HANG_UP: PollFlags = PollFlags::RDHUP;
#[cfg(not(target_os = "linux"))]
const HANG_UP: PollFlags = PollFlags::HUP;

/// Accepts connections.
pub(crate) trait Listener: Send + Sync + 'static {
    /// The type of its connections.
    type Stream: Stream;

    /// Prepares a connection for its protocol.
    type Opening: Future<Output = io::Result<Self::Stream>> + Send + 'static;

    /// Waits for the next connection. Returns the address of the client too, if it has one. A client that is
    /// slow to open its connection delays no other.
    fn accept(&self) -> impl Future<Output = io::Result<(Self::Opening, Option<SocketAddr>)>> + Send;

    /// Like [`Listener::accept`], but the opening returns the address. A proxy sends it only after the accept.
    fn accept_client(&self) -> impl Future<Output = io::Result<Arrival<Self::Stream>>> + Send {
        async {
            let (opening, remote) = self.accept().await?;
            Ok(opening.map_ok(move |stream| (stream, remote)).boxed())
        }
    }
}

/// Prepares a connection, and returns it with the address of its client.
pub(crate) type Arrival<S> = BoxFuture<'static, io::Result<(S, Option<SocketAddr>)>>;

/// A connection that carries bytes both ways.
pub trait Stream: AsyncRead + AsyncWrite + Unpin + Send + Sync + 'static {
    /// Sends as many bytes as the system accepts at once.
    fn try_send(&mut self, bytes: &[u8]) -> io::Result<usize>;

    /// The address at which the client reached this end, if it has one.
    fn local(&self) -> Option<SocketAddr>;

    /// Whether the connection is encrypted, so that nobody in between can read it.
    fn is_encrypted(&self) -> bool {
        false
    }

    /// Whether the client has closed its side, even if bytes are left to read. `None` if only a read can tell.
    fn has_hung_up(&self) -> Option<bool> {
        None
    }

    /// The other end of the socket, which may be a proxy.
    fn peer(&self) -> Option<SocketAddr> {
        None
    }

    /// Holds back the last bytes until the shutdown, so that the client gets both in one packet.
    fn cork(&self) {}

    /// Sets the idle time before the first keepalive. Zero turns them off.
    fn set_keep_alive(&self, _idle: Duration) {}

    /// The next byte, which stays in the stream. `None` if there is none, or if only a read can tell.
    fn peek_byte(&self) -> Option<u8> {
        None
    }

    /// Waits until there may be something to read, without a buffer.
    fn poll_readable(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>>;
}

impl Listener for UnixListener {
    type Stream = UnixStream;
    type Opening = Ready<io::Result<UnixStream>>;

    async fn accept(&self) -> io::Result<(Self::Opening, Option<SocketAddr>)> {
        UnixListener::accept(self).await.map(|(stream, _)| (ready(Ok(stream)), None))
    }
}

impl Stream for UnixStream {
    fn try_send(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.try_write(bytes)
    }

    fn local(&self) -> Option<SocketAddr> {
        None
    }

    fn has_hung_up(&self) -> Option<bool> {
        has_hung_up(self)
    }

    fn peek_byte(&self) -> Option<u8> {
        let mut byte = [0];
        let (length, _) = recv(self, &mut byte, RecvFlags::PEEK).ok()?;
        (length > 0).then_some(byte[0])
    }

    fn poll_readable(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_read_ready(context)
    }
}

/// Asks the kernel, because the runtime learns of a close only at its next turn.
pub(super) fn has_hung_up(socket: &impl AsFd) -> Option<bool> {
    poll(&mut [PollFd::new(socket, HANG_UP)], Some(&Timespec::default())).ok().map(|events| events > 0)
}
