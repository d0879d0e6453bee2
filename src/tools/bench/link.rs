//! One connection: sends a request and waits for its answer.

use std::io;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, UnixStream};
use tokio::time::{Instant, Sleep, sleep, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::answer::{Answer, MAX_HEAD_BYTES, Malformed, Parser};
use super::redis;
use crate::platform::boxed::spawn_blocking;
use crate::platform::disk::connect_at;
use crate::storage::directory::ADMIN_SOCKET;
use crate::tools::client::Scanner;

/// How long a connection may take to open.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// How long an answer may take. The server gives up earlier.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug)]
pub(crate) enum Protocol {
    Http,
    Resp,
}

/// The reason why a request has no answer. The connection cannot be used any more.
#[derive(Debug, thiserror::Error)]
pub(super) enum Broken {
    /// The connection ended.
    #[error("connection-lost")]
    Lost(#[from] io::Error),
    /// No answer came in time.
    #[error("answer-timeout")]
    Timeout,
    /// The answer is invalid.
    #[error("malformed-answer: {0}")]
    Malformed(#[from] Malformed),
}

/// Reads answers of a protocol.
enum Reader {
    Http(Box<Parser>),
    Resp(Scanner),
}

impl Reader {
    fn advance(&mut self, input: &[u8]) -> Result<(usize, Option<Answer>), Malformed> {
        match self {
            Reader::Http(parser) => parser.advance(input),
            Reader::Resp(scanner) => redis::advance(scanner, input),
        }
    }
}

/// A connection.
pub(super) struct Link {
    stream: Wire,
    parser: Reader,
    input: Box<[u8]>,
    /// End of the unparsed bytes in `input`.
    filled: usize,
    /// A timer that ends some time after the answer is due. Moving it for each request would cost more than
    /// the request. So it is checked, and moved, only when it ends.
    alarm: Pin<Box<Sleep>>,
}

impl Link {
    /// Connects to `authority`, a host with a port. Uses TLS if there are settings for it.
    pub(super) async fn open(
        authority: &str,
        protocol: Protocol,
        tls: Option<&Arc<ClientConfig>>,
    ) -> io::Result<Link> {
        let stream =
            timeout(CONNECT_TIMEOUT, Wire::open(authority, tls)).await.map_err(io::Error::from)??;
        Ok(Link::new(stream, protocol))
    }

    /// Connects to the socket in a data directory.
    pub(super) async fn local(directory: &Path) -> io::Result<Link> {
        let directory = directory.to_owned();
        let connecting = spawn_blocking(move || connect_at(&directory, ADMIN_SOCKET));
        let stream = timeout(CONNECT_TIMEOUT, connecting).await???;
        stream.set_nonblocking(true)?;
        Ok(Link::new(Wire::Unix(UnixStream::from_std(stream)?), Protocol::Http))
    }

    fn new(stream: Wire, protocol: Protocol) -> Link {
        Link {
            stream,
            parser: match protocol {
                Protocol::Http => Reader::Http(Box::new(Parser::new())),
                Protocol::Resp => Reader::Resp(Scanner::default()),
            },
            input: vec![0; MAX_HEAD_BYTES].into_boxed_slice(),
            filled: 0,
            alarm: Box::pin(sleep(ANSWER_TIMEOUT)),
        }
    }

    /// Whether the server has closed the connection, as it may do with an idle one. Costs no system call if
    /// it has not.
    pub(super) fn is_closed(&self) -> bool {
        let read = match &self.stream {
            Wire::Tcp(stream) => stream.try_read(&mut [0]),
            Wire::Unix(stream) => stream.try_read(&mut [0]),
            // Reading here would take a byte out of a TLS record. The next request notices a close.
            Wire::Tls(_) => return false,
        };
        !read.is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
    }

    /// Sends `count` requests and waits for their answers. Returns the number of received bytes too.
    pub(super) async fn exchange(
        &mut self,
        requests: &[u8],
        count: usize,
    ) -> Result<(Vec<Answer>, u64), Broken> {
        let due = Instant::now() + ANSWER_TIMEOUT;
        let Link { stream, parser, input, filled, alarm } = self;
        let exchange = async {
            stream.write_all(requests).await?;
            receive(stream, parser, input, filled, count).await
        };
        let mut exchange = std::pin::pin!(exchange);
        loop {
            tokio::select! {
                biased;
                answer = &mut exchange => return answer,
                () = alarm.as_mut() => {
                    if Instant::now() >= due {
                        return Err(Broken::Timeout);
                    }
                    alarm.as_mut().reset(due);
                }
            }
        }
    }
}

/// The connection below the protocol: TCP, TLS or a Unix socket.
enum Wire {
    Tcp(TcpStream),
    Unix(UnixStream),
    Tls(Box<TlsStream<TcpStream>>),
}

impl Wire {
    async fn open(authority: &str, tls: Option<&Arc<ClientConfig>>) -> io::Result<Wire> {
        let stream = TcpStream::connect(authority).await?;
        stream.set_nodelay(true)?;
        let Some(tls) = tls else { return Ok(Wire::Tcp(stream)) };
        let host = authority.rsplit_once(':').map_or(authority, |(host, _)| host);
        let host = host.trim_start_matches('[').trim_end_matches(']').to_owned();
        let name = ServerName::try_from(host).map_err(io::Error::other)?;
        let stream = TlsConnector::from(Arc::clone(tls)).connect(name, stream).await?;
        Ok(Wire::Tls(Box::new(stream)))
    }

    async fn write_all(&mut self, bytes: &[u8]) -> io::Result<()> {
        match self {
            Wire::Tcp(stream) => stream.write_all(bytes).await,
            Wire::Unix(stream) => stream.write_all(bytes).await,
            Wire::Tls(stream) => {
                stream.write_all(bytes).await?;
                stream.flush().await
            }
        }
    }

    async fn read(&mut self, room: &mut [u8]) -> io::Result<usize> {
        match self {
            Wire::Tcp(stream) => stream.read(room).await,
            Wire::Unix(stream) => stream.read(room).await,
            Wire::Tls(stream) => stream.read(room).await,
        }
    }
}

async fn receive(
    stream: &mut Wire,
    parser: &mut Reader,
    input: &mut [u8],
    filled: &mut usize,
    count: usize,
) -> Result<(Vec<Answer>, u64), Broken> {
    let mut received = 0;
    let mut answers = Vec::with_capacity(count);
    loop {
        let room = input.get_mut(*filled..).unwrap_or_default();
        let read = stream.read(room).await?;
        if read == 0 {
            return Err(Broken::Lost(io::ErrorKind::UnexpectedEof.into()));
        }
        received += read as u64;
        *filled += read;
        let mut start = 0;
        while answers.len() < count {
            let (used, answer) = parser.advance(input.get(start..*filled).unwrap_or_default())?;
            start += used;
            let Some(answer) = answer else { break };
            answers.push(answer);
        }
        input.copy_within(start..*filled, 0);
        *filled -= start;
        if answers.len() == count {
            return if *filled > 0 { Err(Malformed::Unasked.into()) } else { Ok((answers, received)) };
        }
    }
}
