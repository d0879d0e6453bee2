//! [`Framed`]: one stream of messages in each direction, on a connection of its own. It carries entries,
//! heartbeats, reads, forwarded writes and the requests of other shards.
//!
//! ```text
//! client   0x89, frame(Opening), frame ..     0x89 never starts HTTP/2, so both share the peer port
//! server   frame(Opened), frame ..
//! frame    length u32 LE, message  |  0xFFFF_FFFE: a sign of life  |  0xFFFF_FFFF: the end
//! ```
//!
//! The runtime that opens a connection drives it, so a message passes no other thread.

use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;

use bytes::{Buf, Bytes, BytesMut};
use futures_util::future::poll_immediate;
use futures_util::stream::{self, BoxStream};
use futures_util::{Stream, StreamExt};
use prost::Message;
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::sync::Mutex;
use tokio::time::{Duration, Instant, Sleep, sleep, timeout};
use tokio_util::task::AbortOnDropHandle;
use tonic::Status;

use super::error::CallError;
use super::guard::Rejection;
use super::message::{Opened, Opening};
use super::transport::Connection;
use crate::platform::clock::ticks;

/// The first byte of a connection, after its challenge.
pub(crate) const FRAMED: u8 = 0x89;

/// Longest message: a transaction of the largest size, and its envelope.
pub(crate) const MAX_MESSAGE_BYTES: usize = 17 << 20;

const PING: u32 = u32::MAX - 1;
const END: u32 = u32::MAX;
const HEAD_BYTES: usize = 4;

/// The size of each buffer, and of the longest message from a host that has not shown the secret.
const BUFFER_BYTES: usize = 64 << 10;

/// Other tasks run after a message of this size. The budget of a task counts reads, however long they are.
const YIELD_BYTES: usize = 1 << 20;

const PING_INTERVAL: Duration = Duration::from_millis(500);

/// A client gives up an open connection that is silent for this long. A write then has time left to learn its outcome
/// over a new one.
pub(super) const SILENCE_TIMEOUT: Duration = Duration::from_millis(1_500);

/// The same for a server, and for the first response.
pub(super) const READ_TIMEOUT: Duration = Duration::from_secs(3);

/// It is long, because a follower stops reading while its disk is far behind.
const WRITE_TIMEOUT: Duration = Duration::from_secs(60);

/// The messages of a framed connection.
pub(crate) type Messages<T> = BoxStream<'static, Result<T, Status>>;

pub(crate) struct Framed {
    reader: Arc<Mutex<Reader>>,
    writer: Writer,
}

impl Framed {
    pub(crate) fn new(connection: Connection) -> Framed {
        let (input, output) = tokio::io::split(connection);
        let timer = Box::pin(sleep(READ_TIMEOUT));
        let reader =
            Arc::new(Mutex::new(Reader { input, buffer: BytesMut::new(), timeout: READ_TIMEOUT, timer }));
        Framed { reader, writer: Writer { output, buffer: Vec::new() } }
    }

    /// As the client: sends `requests` for as long as the result lives.
    pub(super) async fn open<T: Message + Default + 'static>(
        mut self,
        opening: &Opening,
        silence: Duration,
        requests: BoxStream<'static, impl Message + 'static>,
    ) -> Result<Messages<T>, CallError> {
        let failed = |error: io::Error| match error.kind() {
            io::ErrorKind::TimedOut => CallError::Lost(error.to_string()),
            _ => CallError::Unsent(error.to_string()),
        };
        self.writer.buffer.push(FRAMED);
        self.send(opening).await.map_err(failed)?;
        let opened: Opened = self.first().await.map_err(failed)?;
        if !opened.refused.is_empty() {
            return Err(Rejection::named(&opened.refused)
                .map_or(CallError::Unsent(opened.refused), CallError::Refused));
        }
        self.reader.lock().await.timeout = silence;
        let responses = self.messages();
        let sending = AbortOnDropHandle::new(tokio::spawn(self.writer.send_all(requests)));
        Ok(responses.inspect(move |_| _ = &sending).boxed())
    }

    /// Reads the first message.
    pub(crate) async fn first<T: Message + Default>(&mut self) -> io::Result<T> {
        self.reader.lock().await.next(BUFFER_BYTES).await?.ok_or(io::ErrorKind::UnexpectedEof.into())
    }

    /// The further messages.
    pub(crate) fn messages<T: Message + Default + 'static>(&self) -> Messages<T> {
        let next = |reader: Arc<Mutex<Reader>>| async move {
            let message = reader.lock().await.next(MAX_MESSAGE_BYTES).await;
            message
                .map(|message| message.zip(Some(reader)))
                .map_err(|error| Status::unavailable(error.to_string()))
        };
        stream::try_unfold(Arc::clone(&self.reader), next).boxed()
    }

    /// As the server: rejects the connection, or sends the responses up to their first error.
    pub(crate) async fn respond(
        mut self,
        responses: Result<Messages<impl Message>, Rejection>,
    ) -> io::Result<()> {
        let refused = responses.as_ref().err().map_or("", |rejection| rejection.name()).to_owned();
        self.send(&Opened { refused }).await?;
        let Ok(responses) = responses else { return Ok(()) };
        self.writer.send_all(responses.scan((), |(), response| std::future::ready(response.ok()))).await?;
        // A socket that closes with unread bytes is reset, and the client could miss the last responses.
        let drain =
            async { tokio::io::copy(&mut self.reader.lock().await.input, &mut tokio::io::sink()).await };
        timeout(READ_TIMEOUT, drain).await?.map(drop)
    }

    async fn send(&mut self, message: &impl Message) -> io::Result<()> {
        self.writer.push(message);
        self.writer.flush().await
    }
}

struct Reader {
    input: ReadHalf<Connection>,
    buffer: BytesMut,
    timeout: Duration,
    /// One timer serves all reads, because postponing it costs far less than a new one.
    timer: Pin<Box<Sleep>>,
}

impl Reader {
    async fn next<T: Message + Default>(&mut self, max_bytes: usize) -> io::Result<Option<T>> {
        let length = loop {
            self.fill(HEAD_BYTES).await?;
            match self.buffer.get_u32_le() {
                PING => {}
                END => return Ok(None),
                length if length as usize > max_bytes => {
                    return Err(io::Error::other("a message is too large"));
                }
                length => break length as usize,
            }
        };
        self.fill(length).await?;
        // A small message must not keep the buffer alive, nor the buffer a large message.
        let message = self.buffer.split_to(length);
        let bytes = if length > BUFFER_BYTES {
            self.buffer = BytesMut::from(&self.buffer[..]);
            message.freeze()
        } else {
            Bytes::copy_from_slice(&message)
        };
        if length >= YIELD_BYTES {
            tokio::task::yield_now().await;
        }
        T::decode(bytes).map(Some).map_err(io::Error::other)
    }

    async fn fill(&mut self, bytes: usize) -> io::Result<()> {
        while self.buffer.len() < bytes {
            self.buffer.reserve(bytes.max(BUFFER_BYTES) - self.buffer.len());
            self.timer.as_mut().reset(Instant::now() + self.timeout);
            let read = tokio::select! {
                biased;
                read = self.input.read_buf(&mut self.buffer) => read?,
                () = &mut self.timer => return Err(io::ErrorKind::TimedOut.into()),
            };
            if read == 0 {
                return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the connection was closed"));
            }
        }
        Ok(())
    }
}

struct Writer {
    output: WriteHalf<Connection>,
    buffer: Vec<u8>,
}

impl Writer {
    /// Messages that are ready together share a write.
    async fn send_all(mut self, messages: impl Stream<Item = impl Message>) -> io::Result<()> {
        let mut messages = pin!(messages);
        let mut pings = ticks(PING_INTERVAL);
        loop {
            let mut next = tokio::select! {
                biased;
                next = messages.next() => Some(next),
                _ = pings.tick() => None,
            };
            if next.is_none() {
                self.buffer.extend(PING.to_le_bytes());
            }
            while let Some(message) = next.take() {
                let Some(message) = message else {
                    self.buffer.extend(END.to_le_bytes());
                    return self.flush().await;
                };
                self.push(&message);
                if self.buffer.len() < BUFFER_BYTES {
                    next = poll_immediate(messages.next()).await;
                }
            }
            self.flush().await?;
        }
    }

    fn push(&mut self, message: &impl Message) {
        let length = message.encoded_len();
        self.buffer.reserve(HEAD_BYTES + length);
        self.buffer.extend((length as u32).to_le_bytes());
        message.encode(&mut self.buffer).expect("a vector grows");
    }

    async fn flush(&mut self) -> io::Result<()> {
        let write = async {
            self.output.write_all(&self.buffer).await?;
            self.output.flush().await
        };
        timeout(WRITE_TIMEOUT, write).await??;
        self.buffer.clear();
        self.buffer.shrink_to(2 * BUFFER_BYTES);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::duplex;

    use super::*;

    /// Goal: messages of any size arrive in order, also after a pause that is longer than the timeout.
    #[tokio::test(start_paused = true)]
    async fn an_idle_connection_stays_open() {
        let (near, mut far) = duplex(1_000);
        tokio::spawn(async move {
            assert_eq!(far.read_u8().await?, FRAMED);
            let mut server = Framed::new(Connection::new(far));
            server.first::<Opening>().await?;
            let echo = server.messages::<Vec<u8>>();
            server.respond(Ok(echo)).await
        });
        let sent = [0, 1, BUFFER_BYTES, 3 * BUFFER_BYTES, 2].map(|length| vec![7; length]);
        let late = stream::iter(sent.clone()).then(|message| async {
            sleep(2 * READ_TIMEOUT).await;
            message
        });
        let requests = stream::iter(sent.clone()).chain(late).boxed();
        let responses = Framed::new(Connection::new(near))
            .open(&Opening::default(), SILENCE_TIMEOUT, requests)
            .await
            .unwrap();
        let received: Vec<Vec<u8>> = responses.map(Result::unwrap).collect().await;
        assert!(received == [sent.clone(), sent].concat());
    }

    /// Goal: silence and a false length end a connection.
    #[tokio::test(start_paused = true)]
    async fn a_bad_peer_is_an_error() {
        for (length, expected) in [(1, "timed out"), (BUFFER_BYTES as u32 + 1, "a message is too large")] {
            let (near, mut far) = duplex(64);
            far.write_u32_le(length).await.unwrap();
            let error = Framed::new(Connection::new(near)).first::<Opened>().await.unwrap_err();
            assert_eq!(error.to_string(), expected);
        }
    }
}
