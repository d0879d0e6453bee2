//! Many requests to one node over one stream that stays open. Thousands of requests a second do not pay
//! for a call each.
//!
//! ```text
//!  ask ----number, request----> stream ~~~~> dispatcher
//!  ask <------pending[number]------ reader <~~~~ number, part of the answer
//! ```
//!
//! The first request opens the stream. A later one opens it again if it broke, or if sender or receiver have
//! a new identity. A request is sent at most once. Answers come in any order; the parts of one answer come in
//! order.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};

use futures_util::future::BoxFuture;
use futures_util::stream::{BoxStream, Stream, StreamExt, poll_fn};
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

use super::error::CallError;
use super::framed::Messages;
use crate::boxed::boxed;
use crate::raft::peer::message::{Envelope, StreamedRequest, StreamedResponse};

/// Most requests that wait to be sent. Further callers wait.
const MAX_UNSENT: usize = 256;

/// The stream of requests to one node.
#[derive(Default)]
pub(super) struct MultiplexedStream {
    state: tokio::sync::Mutex<State>,
}

#[derive(Default)]
struct State {
    current: Option<Arc<Open>>,
    /// It outlives its caller, because a handshake can take longer than a heartbeat may.
    opening: Option<OpenTask>,
}

type OpenTask = JoinHandle<Result<Arc<Open>, CallError>>;
type Connecting = BoxFuture<'static, Result<Messages<StreamedResponse>, CallError>>;

/// An open stream.
struct Open {
    envelope: Envelope,
    requests: mpsc::Sender<StreamedRequest>,
    next: AtomicU64,
    pending: PendingResponses,
}

/// The receiver of each answer, by the number of its request; `None` once the stream has ended.
type PendingResponses = Arc<Mutex<Option<BTreeMap<u64, mpsc::UnboundedSender<StreamedResponse>>>>>;

/// The answer to one request, in parts.
pub(crate) struct Answers {
    number: u64,
    parts: mpsc::UnboundedReceiver<StreamedResponse>,
    pending: PendingResponses,
}

impl MultiplexedStream {
    /// Sends a request. `open` opens a stream for it, if there is none.
    ///
    /// # Errors
    /// [`CallError::Unsent`] if the request was certainly not sent, and the errors of `open`.
    pub(super) async fn ask(
        &self,
        envelope: &Envelope,
        open: impl FnOnce(BoxStream<'static, StreamedRequest>) -> Connecting,
        request: StreamedRequest,
    ) -> Result<Answers, CallError> {
        let stream = self.stream(envelope, open).await?;
        let number = stream.next.fetch_add(1, Ordering::Relaxed);
        let (sender, parts) = mpsc::unbounded_channel();
        let ended = || CallError::Unsent("the connection is closed".into());
        stream.pending.lock().as_mut().ok_or_else(ended)?.insert(number, sender);
        let answers = Answers { number, parts, pending: Arc::clone(&stream.pending) };
        let sent = stream.requests.send(StreamedRequest { number, ..request }).await;
        sent.map(|()| answers).map_err(|_| ended())
    }

    /// Opens a stream, if there is none.
    pub(super) async fn connect(
        &self,
        envelope: &Envelope,
        open: impl FnOnce(BoxStream<'static, StreamedRequest>) -> Connecting,
    ) -> Result<(), CallError> {
        self.stream(envelope, open).await.map(drop)
    }

    async fn stream(
        &self,
        envelope: &Envelope,
        open: impl FnOnce(BoxStream<'static, StreamedRequest>) -> Connecting,
    ) -> Result<Arc<Open>, CallError> {
        let State { current, opening } = &mut *self.state.lock().await;
        if let Some(task) = opening {
            // An old failure says nothing about now.
            let is_old = task.is_finished();
            let opened = finish(opening).await;
            *current = if is_old { opened.ok() } else { Some(opened?) };
        }
        current.take_if(|stream| stream.envelope != *envelope || stream.pending.lock().is_none());
        if let Some(stream) = current {
            return Ok(Arc::clone(stream));
        }
        let (requests, mut receiver) = mpsc::channel(MAX_UNSENT);
        let connecting = open(poll_fn(move |context| receiver.poll_recv(context)).boxed());
        let envelope = *envelope;
        *opening = Some(tokio::spawn(boxed(async move {
            let pending: PendingResponses = Arc::new(Mutex::new(Some(BTreeMap::new())));
            tokio::spawn(boxed(read(connecting.await?, Arc::clone(&pending))));
            Ok(Arc::new(Open { envelope, requests, next: AtomicU64::new(1), pending }))
        })));
        Ok(Arc::clone(current.insert(finish(opening).await?)))
    }
}

/// Waits for the stream that is being opened. Cancel safe.
async fn finish(opening: &mut Option<OpenTask>) -> Result<Arc<Open>, CallError> {
    let opened = opening.as_mut().expect("the caller has a task").await;
    *opening = None;
    opened.map_err(|error| CallError::Unsent(error.to_string()))?
}

/// Passes answers to their receivers until the stream ends.
async fn read(mut answers: Messages<StreamedResponse>, pending: PendingResponses) {
    while let Some(Ok(answer)) = answers.next().await {
        let mut pending = pending.lock();
        let Some(pending) = pending.as_mut() else { return };
        let asker = match answer.last {
            true => pending.remove(&answer.number),
            false => pending.get(&answer.number).cloned(),
        };
        if let Some(asker) = asker {
            // The caller may have gone away. It then needs no answer.
            let _ = asker.send(answer);
        }
    }
    // This closes the channels of all callers that still wait.
    pending.lock().take();
}

/// It ends early if the connection ends before the last part.
impl Stream for Answers {
    type Item = StreamedResponse;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<StreamedResponse>> {
        self.parts.poll_recv(context)
    }
}

impl Drop for Answers {
    fn drop(&mut self) {
        if let Some(pending) = self.pending.lock().as_mut() {
            pending.remove(&self.number);
        }
    }
}
