//! A Redis connection to a simulated host. Its bytes take no time, and it ends with the host's process.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use kvorum::platform::net::Stream;
use kvorum::service::{Config, Gate, Kv};
use tokio::io::{
    AsyncBufRead, AsyncBufReadExt, AsyncRead, AsyncWrite, AsyncWriteExt, BufReader, DuplexStream, ReadBuf,
    duplex,
};
use tokio_util::sync::CancellationToken;

use crate::harness::reply;
use crate::host::Host;

const BUFFER_BYTES: usize = 4 << 10;

/// The first words of errors after which a command has certainly not run.
const NOT_APPLIED: [&str; 6] = ["TRYAGAIN", "CLUSTERDOWN", "LOADING", "SKIPPED", "OOM", "MISCONF"];

/// The reply to a command on numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reply {
    /// An integer, a string, or the last string of an array.
    Number(u64),
    /// Null, or a status.
    Null,
    NotApplied,
    Unknown,
}

/// The client's end.
pub(crate) struct Connection {
    stream: BufReader<DuplexStream>,
    over: CancellationToken,
}

/// The server's end.
struct Socket(BufReader<DuplexStream>);

impl Connection {
    /// `None` if the host does not serve.
    pub(crate) fn open(host: &Host) -> Option<Connection> {
        let (node, over) = host.node()?;
        let gate = Arc::new(Gate::new());
        gate.open(Kv::new(node, Config { quorum_timeout: Duration::MAX, ..Config::default() }, None));
        Some(Connection::through(gate, over))
    }

    /// A connection to the service of a process.
    pub(crate) fn through(gate: Arc<Gate>, over: CancellationToken) -> Connection {
        let (near, far) = duplex(BUFFER_BYTES);
        let serving = kvorum::api::resp::serve_connection(Socket(BufReader::new(far)), gate);
        tokio::spawn(over.clone().run_until_cancelled_owned(serving));
        Connection { stream: BufReader::new(near), over }
    }

    pub(crate) fn is_over(&self) -> bool {
        self.over.is_cancelled()
    }

    /// Sends an inline command. The reply of a process that has just died is lost.
    pub(crate) async fn call(&mut self, command: &str) -> Reply {
        let reply = self.exchange(command).await;
        reply.filter(|_| !self.is_over()).unwrap_or(Reply::Unknown)
    }

    /// Sends inline commands, and reads no reply.
    pub(crate) async fn send_and_close(mut self, commands: &str) {
        self.stream.write_all(format!("{commands}\r\n").as_bytes()).await.expect("the host serves");
    }

    async fn exchange(&mut self, command: &str) -> Option<Reply> {
        self.stream.write_all(format!("{command}\r\n").as_bytes()).await.ok()?;
        let mut bytes = Vec::new();
        let tree = loop {
            self.stream.read_until(b'\n', &mut bytes).await.ok().filter(|length| *length > 0)?;
            if let Ok(tree) = reply::Reply::read(&mut bytes.as_slice(), &mut Vec::new()) {
                break tree;
            }
        };
        let last = tree.items().last().unwrap_or(&tree);
        let text = last.text();
        Some(match last.kind() {
            b'-' if NOT_APPLIED.iter().any(|word| text.starts_with(word)) => Reply::NotApplied,
            b'-' if text.starts_with("UNKNOWN") => Reply::Unknown,
            b'_' | b'+' => Reply::Null,
            _ => Reply::Number(text.parse().unwrap_or_else(|_| panic!("{command}: {tree:?}"))),
        })
    }
}

impl Stream for Socket {
    fn try_send(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match Pin::new(self).poll_write(&mut Context::from_waker(Waker::noop()), bytes) {
            Poll::Ready(sent) => sent,
            Poll::Pending => Err(io::ErrorKind::WouldBlock.into()),
        }
    }

    fn local(&self) -> Option<SocketAddr> {
        None
    }

    fn poll_readable(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_fill_buf(context).map_ok(drop)
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(context, buffer)
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(context)
    }
}
