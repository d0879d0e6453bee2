//! The sessions of HTTP requests. They run as a connection does, and write their replies to memory.

use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use futures_util::future::{BoxFuture, FutureExt};
use futures_util::stream::{self, BoxStream, StreamExt};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::loopback::Loopback;
use crate::commands::{Output, Requests, Tokens, error_code};
use crate::model::Database;
use crate::model::limits::MAX_READ_BYTES;
use crate::net::Stream;
use crate::resp::control;
use crate::resp::execute::{Input, Outlet, execute};
use crate::resp::session::{Session, receive_invalidations};
use crate::service::{
    ClientsReply, ClientsRequest, Convert, Part, Push, PushKind, RedisSessions, Requester, SessionCommands,
    Share,
};

/// The name of these sessions in CLIENT LIST.
const NAME: &str = "http";

/// Maximum size of the replies to one request: the longest read, and room for its framing.
const MAX_REPLY_BYTES: usize = 2 * MAX_READ_BYTES as usize;

/// Bytes of messages in one item of a subscription.
const MESSAGE_BYTES: usize = 128 << 10;

impl RedisSessions for Loopback {
    fn run_commands(&self, commands: SessionCommands) -> BoxFuture<'_, Bytes> {
        let SessionCommands { caller, requests, consistency, is_atomic } = commands;
        let mut http = HttpSession::new(self, &caller);
        http.session.consistency = consistency;
        async move { if is_atomic { http.transaction(&requests).await } else { http.pipeline(&requests).await } }.boxed()
    }

    fn subscribe(
        &self,
        caller: &Requester,
        request: Requests,
        convert: Convert,
    ) -> BoxStream<'static, Bytes> {
        let start = (HttpSession::new(self, caller), convert, Some(request));
        let items = stream::unfold(Some(start), |state| async move {
            let (mut http, convert, request) = state?;
            let (item, is_last) = match request {
                Some(request) => {
                    let reply = http.run(&request).await;
                    let is_error = error_code(&reply).is_some();
                    (reply, is_error)
                }
                None => match http.wait_for_messages().await {
                    Ok(()) => (http.take_messages(&convert), false),
                    Err(error) => (convert(format!("-{error}\r\n").as_bytes()), true),
                },
            };
            Some((item, (!is_last).then_some((http, convert, None))))
        });
        items.boxed()
    }

    fn answer_member(&self, request: ClientsRequest) -> ClientsReply {
        match request.invalidations {
            Some(invalidations) => receive_invalidations(&self.shared().clients, invalidations),
            None => control::answer_member(self.shared(), &request.command).unwrap_or_default(),
        }
    }
}

struct HttpSession {
    session: Session,
    input: Input,
}

impl HttpSession {
    fn new(loopback: &Loopback, caller: &Requester) -> HttpSession {
        let mut session = loopback.session(NAME, caller, Database::DEFAULT);
        session.is_http = true;
        let share = session.requester.share.get_or_insert_with(|| Share::new(session.shared.gate.memory()));
        HttpSession { input: Input::new(Arc::clone(share)), session }
    }

    /// Runs the commands that the client has sent.
    async fn pipeline(&mut self, requests: &Requests) -> Bytes {
        self.session.rejects_connection_commands = true;
        let replies = self.run(requests).await;
        self.session.rejects_connection_commands = false;
        replies
    }

    async fn transaction(&mut self, requests: &Requests) -> Bytes {
        let begun = self.run(&Requests::of(&[b"multi"])).await;
        if error_code(&begun).is_some() {
            return begun;
        }
        let queued = self.pipeline(requests).await;
        let mut tokens = Tokens(&queued);
        // EXECABORT would not name the cause.
        match std::iter::from_fn(|| tokens.reply()).find(|reply| error_code(reply).is_some()) {
            Some(error) => queued.slice_ref(error),
            None => self.run(&Requests::of(&[b"exec"])).await,
        }
    }

    /// Returns a reply for each request, also where a connection would have been closed.
    async fn run(&mut self, requests: &Requests) -> Bytes {
        let mut buffer = ReplyBuffer { bytes: Vec::new(), share: Arc::clone(&self.input.share) };
        let watch = Arc::clone(&self.session.client.watch);
        let outlet = &mut Outlet { stream: &mut buffer, watch: &watch, input: &mut self.input };
        let cause = match execute(&mut self.session, requests, &mut Output::default(), outlet).await {
            Ok(()) if !self.session.is_closing => return buffer.bytes.into(),
            Err(error) if error.kind() == io::ErrorKind::FileTooLarge => {
                format!("ERR the replies exceed the maximum of {MAX_REPLY_BYTES} bytes")
            }
            Err(error) if error.kind() == io::ErrorKind::OutOfMemory => {
                "ERR the node has no memory for the replies".to_owned()
            }
            _ => "UNKNOWN the session has ended early".to_owned(),
        };
        buffer.complete(requests.ends.len(), &format!("{cause}: the outcome of this command is unknown"))
    }

    /// Waits for messages, or for the error that ends the subscription.
    async fn wait_for_messages(&self) -> Result<(), &'static str> {
        let Session { client, shared, .. } = &self.session;
        tokio::select! {
            biased;
            () = client.watch.ended() => Err("ERR the node has ended the subscription"),
            () = client.dismissal.notified() => Err("CLUSTERDOWN the node has lost its quorum"),
            () = shared.gate.drained() => Err("LOADING the node is stopping"),
            () = poll_fn(|context| client.mailbox.poll(context)) => Ok(()),
        }
    }

    /// The oldest messages that wait. Each is converted once for all its subscribers.
    fn take_messages(&self, convert: &Convert) -> Bytes {
        let converted = |push: &Push| {
            let mut output = Output::default();
            self.session.write_push(push.clone(), &mut output);
            convert(&output.pieces().collect::<Vec<_>>().concat())
        };
        let pushes = self.session.client.mailbox.take(MESSAGE_BYTES);
        let messages = pushes.iter().map(|push| match push.kind {
            PushKind::Message(_) => push.converted(|| converted(push)),
            // The text of any other push depends on the session.
            _ => converted(push),
        });
        match Vec::from_iter(messages).as_slice() {
            [message] => message.clone(),
            messages => messages.concat().into(),
        }
    }
}

/// Takes the place of a socket whose client sends nothing more. hyper drops a request if its real client leaves.
struct ReplyBuffer {
    bytes: Vec<u8>,
    share: Arc<Share>,
}

impl ReplyBuffer {
    /// The replies that are whole, and `error` for each of the others.
    fn complete(mut self, count: usize, error: &str) -> Bytes {
        let mut tokens = Tokens(&self.bytes);
        let lengths: Vec<_> = std::iter::from_fn(|| tokens.reply()).map(<[u8]>::len).collect();
        self.bytes.truncate(lengths.iter().sum());
        self.bytes.extend(format!("-{error}\r\n").repeat(count.saturating_sub(lengths.len())).into_bytes());
        self.bytes.into()
    }
}

impl Stream for ReplyBuffer {
    fn try_send(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let length = self.bytes.len() + bytes.len();
        if length > MAX_REPLY_BYTES {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        if length > self.bytes.capacity() {
            let capacity = length.max(self.bytes.len() + self.bytes.len() / 2).min(MAX_REPLY_BYTES);
            // The outlet uses `Part::Reply` for the replies that it has yet to write.
            self.share.record(&[(Part::Session, capacity)])?;
            self.bytes.reserve_exact(capacity - self.bytes.len());
        }
        self.bytes.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn local(&self) -> Option<SocketAddr> {
        None
    }

    fn has_hung_up(&self) -> Option<bool> {
        Some(false)
    }

    fn poll_readable(&mut self, _context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Pending
    }
}

impl AsyncRead for ReplyBuffer {
    fn poll_read(self: Pin<&mut Self>, _: &mut Context<'_>, _: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Poll::Pending
    }
}

impl AsyncWrite for ReplyBuffer {
    fn poll_write(mut self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Poll::Ready(self.try_send(bytes))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}
