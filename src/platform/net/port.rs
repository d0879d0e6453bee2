//! Connections to a port, by TCP or by TLS over it.

use std::future::{Ready, ready};
use std::io::{self, Write};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::{BoxFuture, Either};
use rustix::net::sockopt::{set_ipv6_v6only, set_tcp_keepidle};
use tokio::io::{AsyncBufRead, AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

use super::listener::{Arrival, Listener, Stream, has_hung_up};
use super::proxy_protocol::{ProxyProtocol, read_header};
use super::tls::ServerTls;

/// Most connections that wait to be accepted. The system may allow fewer (`net.core.somaxconn`).
const BACKLOG: u32 = 4_096;

/// After this time without a packet, the system asks the client's machine whether the connection still exists. Otherwise
/// clients that vanished without a word would keep their places for ever. The same time as in Redis.
pub(crate) const KEEP_ALIVE: Duration = Duration::from_secs(300);

/// The longest such time that Linux takes.
const MAX_KEEP_ALIVE: Duration = Duration::from_secs(32_767);

/// Longest TLS handshake of a client.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// A bound port.
pub(crate) struct Port {
    listener: TcpListener,
    address: SocketAddr,
    tls: Option<Arc<ServerTls>>,
    proxies: ProxyProtocol,
}

impl Port {
    /// Binds a port. With `tls`, it speaks nothing else. Fails if the address is in use or not this machine's.
    pub(crate) fn bind(address: SocketAddr, tls: Option<Arc<ServerTls>>) -> io::Result<Port> {
        Port::bind_with(address, tls, false)
    }

    /// With `is_one_family`, an IPv6 address takes no IPv4 clients.
    pub(crate) fn bind_with(
        address: SocketAddr,
        tls: Option<Arc<ServerTls>>,
        is_one_family: bool,
    ) -> io::Result<Port> {
        let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
        if is_one_family && address.is_ipv6() {
            set_ipv6_v6only(&socket, true)?;
        }
        // Old connections of a killed node must not prevent a start.
        socket.set_reuseaddr(true)?;
        // Accepted connections inherit these two options.
        socket.set_keepalive(true)?;
        set_tcp_keepidle(&socket, KEEP_ALIVE)?;
        socket.bind(address)?;
        let listener = socket.listen(BACKLOG)?;
        Ok(Port { address: listener.local_addr()?, listener, tls, proxies: ProxyProtocol::default() })
    }

    /// Lets `proxies` name the clients of their connections.
    pub(crate) fn behind(self, proxies: ProxyProtocol) -> Port {
        Port { proxies, ..self }
    }

    /// The address with the real port, also if port 0 was asked for.
    pub(crate) fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Listener for Port {
    type Stream = Socket;
    type Opening = Either<Ready<io::Result<Socket>>, BoxFuture<'static, io::Result<Socket>>>;

    async fn accept(&self) -> io::Result<(Self::Opening, Option<SocketAddr>)> {
        let (stream, remote) = self.listener.accept().await?;
        Ok((open(stream, self.tls.as_deref()), Some(remote)))
    }

    async fn accept_client(&self) -> io::Result<Arrival<Socket>> {
        let (mut stream, remote) = self.listener.accept().await?;
        let is_proxy = self.proxies.trusts(remote.ip());
        let tls = self.tls.clone();
        Ok(Box::pin(async move {
            let client = if is_proxy { read_header(&mut stream).await? } else { None };
            Ok((open(stream, tls.as_deref()).await?, client.or(Some(remote))))
        }))
    }
}

fn open(stream: TcpStream, tls: Option<&ServerTls>) -> <Port as Listener>::Opening {
    // If the client is gone already, the first read reports it.
    let _ = stream.set_nodelay(true);
    match tls {
        None => Either::Left(ready(Ok(Socket::Tcp(stream)))),
        Some(tls) => {
            let handshake = timeout(HANDSHAKE_TIMEOUT, TlsAcceptor::from(tls.config()).accept(stream));
            Either::Right(Box::pin(async { Ok(Socket::Tls(Box::new(handshake.await??))) }))
        }
    }
}

/// A connection to a port. One type for both kinds, so that the code above it is compiled once.
pub(crate) enum Socket {
    /// Plain.
    Tcp(TcpStream),
    /// Encrypted.
    Tls(Box<TlsStream<TcpStream>>),
}

impl Socket {
    fn tcp(&self) -> &TcpStream {
        match self {
            Socket::Tcp(stream) => stream,
            Socket::Tls(stream) => stream.get_ref().0,
        }
    }
}

impl Stream for Socket {
    fn try_send(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Socket::Tcp(stream) => stream.try_write(bytes),
            Socket::Tls(stream) => {
                let (stream, session) = stream.get_mut();
                let length = session.writer().write(bytes)?;
                session.write_tls(&mut TryWrite(stream))?;
                Ok(length)
            }
        }
    }

    fn local(&self) -> Option<SocketAddr> {
        self.tcp().local_addr().ok()
    }

    fn peer(&self) -> Option<SocketAddr> {
        self.tcp().peer_addr().ok()
    }

    #[cfg(target_os = "linux")]
    fn cork(&self) {
        // After a failure the close has a packet of its own.
        _ = rustix::net::sockopt::set_tcp_cork(self.tcp(), true);
    }

    fn set_keep_alive(&self, idle: Duration) {
        // After a failure the time of the listener stays.
        _ = match idle {
            Duration::ZERO => rustix::net::sockopt::set_socket_keepalive(self.tcp(), false),
            _ => set_tcp_keepidle(self.tcp(), idle.min(MAX_KEEP_ALIVE)),
        };
    }

    fn is_encrypted(&self) -> bool {
        matches!(self, Socket::Tls(_))
    }

    fn has_hung_up(&self) -> Option<bool> {
        has_hung_up(self.tcp())
    }

    fn poll_readable(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self {
            Socket::Tcp(stream) => stream.poll_read_ready(context),
            // The bytes may be only a part of a record, or belong to the TLS session alone.
            Socket::Tls(stream) => Pin::new(stream.as_mut()).poll_fill_buf(context).map_ok(|_| ()),
        }
    }
}

/// Writes as many bytes as the system accepts at once.
struct TryWrite<'a>(&'a TcpStream);

impl Write for TryWrite<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.try_write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match &mut *self {
            Socket::Tcp(stream) => Pin::new(stream).poll_read(context, buffer),
            Socket::Tls(stream) => Pin::new(stream.as_mut()).poll_read(context, buffer),
        }
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        match &mut *self {
            Socket::Tcp(stream) => Pin::new(stream).poll_write(context, bytes),
            Socket::Tls(stream) => Pin::new(stream.as_mut()).poll_write(context, bytes),
        }
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match &mut *self {
            Socket::Tcp(stream) => Pin::new(stream).poll_write_vectored(context, slices),
            Socket::Tls(stream) => Pin::new(stream.as_mut()).poll_write_vectored(context, slices),
        }
    }

    fn is_write_vectored(&self) -> bool {
        match self {
            Socket::Tcp(stream) => stream.is_write_vectored(),
            Socket::Tls(stream) => stream.is_write_vectored(),
        }
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut *self {
            Socket::Tcp(stream) => Pin::new(stream).poll_flush(context),
            Socket::Tls(stream) => Pin::new(stream.as_mut()).poll_flush(context),
        }
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut *self {
            Socket::Tcp(stream) => Pin::new(stream).poll_shutdown(context),
            Socket::Tls(stream) => Pin::new(stream.as_mut()).poll_shutdown(context),
        }
    }
}
