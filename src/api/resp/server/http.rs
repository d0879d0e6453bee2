//! The sessions of HTTP requests. They run the commands of a connection, and write their replies to memory.

use std::future::poll_fn;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::{BoxFuture, FutureExt};
use futures_util::stream::{self, BoxStream, StreamExt};

use super::loopback::Loopback;
use crate::api::resp::control;
use crate::api::resp::execute::{Allowed, Input, Outlet, ReplyBuffer, Sink, execute};
use crate::api::resp::session::{Session, receive_invalidations};
use crate::engine::commands::{Output, Request, Requests, Tokens, error_code};
use crate::model::Database;
use crate::service::{
    ClientsReply, ClientsRequest, Convert, Push, PushKind, RedisSessions, Requester, SessionCommands, Share,
};

/// The name of a subscription in CLIENT LIST.
const NAME: &str = "http";

/// Bytes of messages in one item of a subscription.
const MESSAGE_BYTES: usize = 128 << 10;

impl RedisSessions for Loopback {
    fn run_commands(&self, commands: SessionCommands) -> BoxFuture<'_, Bytes> {
        let SessionCommands { name, caller, database, requests, consistency, is_atomic, ignores_pause } =
            commands;
        let mut http = HttpSession::new(self.session(name, &caller, database));
        http.session.consistency = consistency;
        http.session.ignores_pause = ignores_pause;
        async move {
            if is_atomic {
                http.transaction(&requests).await
            } else {
                http.run(&requests, Allowed::Stateless).await
            }
        }
        .boxed()
    }

    fn subscribe(
        &self,
        caller: &Requester,
        request: Requests,
        convert: Convert,
    ) -> BoxStream<'static, Bytes> {
        let start = (HttpSession::new(self.session(NAME, caller, Database::DEFAULT)), convert, Some(request));
        let items = stream::unfold(Some(start), |state| async move {
            let (mut http, convert, request) = state?;
            let (item, is_last) = match request {
                Some(request) => {
                    let reply = http.run(&request, Allowed::All).await;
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

    fn script_info(&self, request: &Request<'_>) -> Option<String> {
        control::info_for_script(self.shared(), request)
    }
}

struct HttpSession {
    session: Session,
    input: Input,
}

impl HttpSession {
    fn new(mut session: Session) -> HttpSession {
        session.starts_traces = false;
        let share = session.requester.share.get_or_insert_with(|| Share::new(session.shared.gate.memory()));
        HttpSession { input: Input::new(Arc::clone(share)), session }
    }

    async fn transaction(&mut self, requests: &Requests) -> Bytes {
        let begun = self.run(&Requests::of(&[b"multi"]), Allowed::All).await;
        if error_code(&begun).is_some() {
            return begun;
        }
        let queued = self.run(requests, Allowed::Stateless).await;
        let mut tokens = Tokens(&queued);
        // EXECABORT would not name the cause.
        match std::iter::from_fn(|| tokens.reply()).find(|reply| error_code(reply).is_some()) {
            Some(error) => queued.slice_ref(error),
            None => self.run(&Requests::of(&[b"exec"]), Allowed::All).await,
        }
    }

    /// Returns a reply for each request, also where a connection would have been closed.
    async fn run(&mut self, requests: &Requests, allowed: Allowed) -> Bytes {
        let mut buffer = ReplyBuffer::new(allowed);
        let watch = Arc::clone(&self.session.client.watch);
        let outlet = &mut Outlet { sink: Sink::Buffer(&mut buffer), watch: &watch, input: &mut self.input };
        match execute(&mut self.session, requests, &mut Output::default(), outlet).await {
            Ok(()) if !self.session.is_closing => buffer.into_bytes(),
            ended => buffer.complete(requests.ends.len(), ended.err()),
        }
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
