//! One connection: reads requests, runs them, sends the replies, and waits for more.
//!
//! ```text
//! wait (no buffers) -> read -> all whole requests -> one batch -> one write -> wait
//! ```
//!
//! The node runs no request of a client that does not take its replies, so none pile up. The watch ends it in time.

use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures_util::StreamExt;
use futures_util::future::{BoxFuture, FutureExt};
use futures_util::stream::FuturesUnordered;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::time::{Duration, timeout};

use crate::api::resp::execute::{Input, Outlet, Sink, YIELD_BYTES, execute, reject, session_bytes};
use crate::api::resp::session::Session;
use crate::api::resp::wire::{Parser, Skip, Violation};
use crate::engine::commands::{Failure, Output, Requests};
use crate::model::limits::MAX_VALUE_BYTES;
use crate::platform::boxed::boxed;
use crate::platform::net::{Stopping, Stream, Watch};
use crate::service::{Fault, Part, Share};

/// Limits of the input that the node reads and drops after a protocol error.
const MAX_DRAIN_BYTES: u64 = 1 << 30;
const MAX_DRAIN_TIME: Duration = Duration::from_secs(30);

/// A client that sends nothing for this long has finished its rejected request.
const DRAIN_SILENCE: Duration = Duration::from_secs(2);

/// Space for one read of dropped input.
const DRAIN_READ_BYTES: usize = 16 << 10;

/// The memory for replies that a connection keeps while it waits.
const IDLE_OUTPUT_BYTES: usize = 256;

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
    /// Ready if the connection is to end now that its requests are answered.
    fn poll(&mut self, context: &mut Context<'_>) -> Poll<()> {
        if self.is_soon { Poll::Ready(()) } else { self.waiting.poll_next_unpin(context).map(drop) }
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
    input: Input,
    parser: Parser,
    /// Empty. The parser reuses its memory.
    used: Requests,
    output: Output,
    /// Whether the client has got a protocol error, and may still be sending the request.
    is_rejected: bool,
    /// The rest of a request that was too large.
    skip: Option<Skip>,
}

impl<S: Stream> Connection<S> {
    pub(super) fn new(stream: S, mut session: Session, watch: Arc<Watch>) -> Connection<S> {
        let input = Input::new(Share::new(session.shared.gate.memory()));
        session.requester.share = Some(Arc::clone(&input.share));
        Connection {
            stream,
            session,
            watch,
            input,
            parser: Parser::default(),
            used: Requests::default(),
            output: Output::default(),
            is_rejected: false,
            skip: None,
        }
    }

    /// Serves the client until the connection ends.
    pub(super) async fn run(&mut self, stopping: Stopping) -> io::Result<()> {
        self.session.stopping = stopping.clone();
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
        let client = Arc::clone(&self.session.client);
        let soon = async move {
            tokio::select! {
                () = stopping.begun() => {}
                () = client.dismissal.notified() => {}
            }
            End::Soon
        };
        let waiting = [now.boxed(), soon.boxed()].into_iter().collect();
        let mut ends = Ends { waiting, is_soon: false };
        let mailbox = Arc::clone(&self.session.client.mailbox);
        loop {
            let is_open = tokio::select! {
                biased;
                is_open = self.read() => Some(is_open?),
                () = poll_fn(|context| ends.poll(context)) => Some(false),
                () = poll_fn(|context| mailbox.poll(context)) => None,
            };
            match is_open {
                Some(true) => {}
                Some(false) => return Ok(()),
                None => {
                    tokio::select! {
                        biased;
                        sent = boxed(self.push()) => sent?,
                        () = ends.now() => return Ok(()),
                    }
                    // Requests that arrived while the pushes waited are no longer in the socket.
                    if !self.input.has_ahead() {
                        continue;
                    }
                }
            }
            let busy = watch.begin(false);
            let answered = tokio::select! {
                biased;
                answered = self.answer() => answered?,
                () = ends.now() => return Ok(()),
            };
            drop(busy);
            if !answered {
                return boxed(self.close(ends)).await;
            }
        }
    }

    /// Closes the socket. That of SHUTDOWN stays open until the process ends, because its client then takes the files for final.
    pub(super) fn release(self) {
        if self.session.awaits_exit {
            std::mem::forget(self.stream);
        }
    }

    /// Ends the connection. A socket that closes with unread bytes is reset, and most clients read no reply before they
    /// have sent the whole request. So the rest of a rejected request is drained first.
    async fn close(&mut self, mut ends: Ends) -> io::Result<()> {
        if self.session.awaits_exit {
            return Ok(());
        }
        self.stream.shutdown().await?;
        if self.is_rejected {
            let _busy = self.watch.begin(false);
            self.parser = Parser::default();
            self.input.discard()?;
            tokio::select! {
                () = drain(&mut self.stream) => {}
                () = poll_fn(|context| ends.poll(context)) => {}
            }
        }
        Ok(())
    }

    /// Reads more input. `false`: the connection is to end. While it waits, it holds no buffer for input but
    /// that of an incomplete request.
    async fn read(&mut self) -> io::Result<bool> {
        let Connection { stream, session, input, parser, output, watch, .. } = self;
        let readable = poll_fn(|context| {
            let readable = stream.poll_readable(context);
            if readable.is_pending() {
                output.clear(IDLE_OUTPUT_BYTES);
                input.presence.note_idle();
            }
            readable
        });
        input.share.unless_stalled(readable).await??;
        input.widen(session.pipeline.has_written);
        input.reserve(parser.wanted(), watch).await;
        let read = poll_fn(|context| {
            let read = pin!(stream.read_buf(&mut input.buffer)).poll(context);
            // A socket can count as readable although it is empty.
            if read.is_pending() {
                input.presence.note_idle();
            }
            read
        });
        let read = input.share.unless_stalled(read).await??;
        input.share.progress(read);
        Ok(read > 0)
    }

    /// Sends the pushes that wait.
    async fn push(&mut self) -> io::Result<()> {
        let Connection { stream, session, watch, input, output, .. } = self;
        Outlet { sink: Sink::Socket(stream), watch, input }.send_pushes(session, output).await
    }

    /// Answers the requests that have arrived, and those that are read ahead meanwhile. `false`: the connection is to end.
    async fn answer(&mut self) -> io::Result<bool> {
        while self.answer_buffer().await? {
            if self.input.buffer.len() >= YIELD_BYTES {
                tokio::task::yield_now().await;
            }
            if !self.input.has_ahead() {
                return Ok(true);
            }
            self.input.reserve(self.parser.wanted(), &self.watch).await;
            self.input.take_ahead()?;
        }
        Ok(false)
    }

    /// Answers the complete requests in the buffer. `false`: the connection is to end.
    async fn answer_buffer(&mut self) -> io::Result<bool> {
        loop {
            let result = match self.drop_skipped()? {
                Ok(true) => self.answer_requests().await?,
                Ok(false) => return Ok(true),
                Err(violation) => return boxed(self.fail(violation.to_string())).await,
            };
            let Connection { session, parser, input, .. } = self;
            let failure = match result {
                _ if session.is_closing => return Ok(false),
                Ok(()) if has_memory(session, parser, input).await => {
                    return Ok(true);
                }
                Ok(()) => Fault::NoSpareMemory.into(),
                Err(violation) => {
                    let text = parser.explain(&violation, &input.buffer);
                    if !parser.is_only_too_large(&violation, &input.buffer) {
                        return boxed(self.fail(text)).await;
                    }
                    Failure::new(format!("ERR {text}"))
                }
            };
            self.skip = Some(self.parser.skip(&mut self.input.buffer));
            reject(&mut self.session, None, &failure, &mut self.output);
            boxed(self.send()).await?;
        }
    }

    /// Drops the bytes of a request that was too large. Returns whether the buffer begins with a new one.
    fn drop_skipped(&mut self) -> io::Result<Result<bool, Violation>> {
        let Some(skip) = &mut self.skip else { return Ok(Ok(true)) };
        let has_ended = skip.advance(&mut self.input.buffer);
        self.skip.take_if(|_| has_ended != Ok(false));
        self.input.release(session_bytes(&self.session))?;
        Ok(has_ended)
    }

    /// Sends a protocol error. Returns `false`, because the connection is to end.
    async fn fail(&mut self, text: String) -> io::Result<bool> {
        self.session.is_closing = true;
        self.is_rejected = true;
        self.output.error(&format!("ERR Protocol error: {text}"));
        self.send().await.map(|()| false)
    }

    async fn send(&mut self) -> io::Result<()> {
        let Connection { stream, session, watch, input, output, .. } = self;
        Outlet { sink: Sink::Socket(stream), watch, input }.send(session, output).await
    }

    /// Runs the complete requests in the buffer, and returns the violation that follows them.
    async fn answer_requests(&mut self) -> io::Result<Result<(), Violation>> {
        let Connection { stream, session, watch, input, parser, used, output, .. } = self;
        let result = loop {
            parser.is_strict = session.is_stranger();
            let before = input.buffer.len();
            let result = parser.advance(&mut input.buffer);
            input.hold(Part::Parsed, parser.parsed_bytes()).await;
            if !parser.has_whole() {
                break result;
            }
            let requests = parser.take(&mut input.buffer, std::mem::take(used));
            session.shared.figures.receive(before - input.buffer.len());
            input.last_request_bytes = requests.bytes.len() / requests.ends.len().max(1);
            execute(session, &requests, output, &mut Outlet { sink: Sink::Socket(stream), watch, input })
                .await?;
            *used = requests.recycled();
            input.release(session_bytes(session))?;
            if session.is_closing {
                break result;
            }
            // A request too large for a stranger may come right behind their login.
            let has_logged_in = parser.is_strict && !session.is_stranger();
            // The parser may have paused.
            let has_more = if result.is_ok() { !input.buffer.is_empty() } else { has_logged_in };
            if !has_more {
                break result;
            }
        };
        Ok(result)
    }
}

/// Whether the node has the memory for the request under way. A long one is checked whenever its buffer has to grow.
async fn has_memory(session: &Session, parser: &Parser, input: &Input) -> bool {
    let length = input.buffer.len();
    let bytes = parser.expected_bytes(length);
    if bytes as u64 <= MAX_VALUE_BYTES || length < input.buffer.capacity() {
        return true;
    }
    let Ok(kv) = session.shared.gate.kv() else { return true };
    boxed(kv.has_memory_to_receive(bytes)).await
}

/// Reads and drops input until it ends, pauses or reaches a limit.
async fn drain(stream: impl AsyncRead + Unpin) {
    let mut rest = stream.take(MAX_DRAIN_BYTES);
    let mut bytes = vec![0; DRAIN_READ_BYTES];
    let all = async { while let Ok(Ok(1..)) = timeout(DRAIN_SILENCE, rest.read(&mut bytes)).await {} };
    _ = timeout(MAX_DRAIN_TIME, all).await;
}

#[cfg(test)]
mod tests {
    use tokio::io::duplex;
    use tokio::time::sleep;

    use super::*;

    /// Goal: neither a silent client nor one that keeps sending holds a rejected connection open.
    #[tokio::test(start_paused = true)]
    async fn a_drain_ends() {
        let (near, _silent) = duplex(64);
        timeout(2 * DRAIN_SILENCE, drain(near)).await.expect("silence ends it");
        let (near, mut far) = duplex(64);
        tokio::spawn(async move {
            while far.write_all(b"x").await.is_ok() {
                sleep(DRAIN_SILENCE / 2).await;
            }
        });
        timeout(2 * MAX_DRAIN_TIME, drain(near)).await.expect("the time limit ends it");
    }
}
