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
//!
//! When this node begins to prove another secret, a new stream takes over the requests, and the old one only delivers its
//! last responses. So the withdrawal of the old secret, which comes next, cuts off no request.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::{Context, Poll};

use futures_util::future::BoxFuture;
use futures_util::stream::{BoxStream, Stream, StreamExt, poll_fn};
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::Duration;

use super::error::CallError;
use super::framed::Messages;
use super::revocable::ProvenSecret;
use crate::platform::boxed::boxed;
use crate::raft::peer::message::{Envelope, StreamedRequest, StreamedResponse};

/// Most requests that wait to be sent. Further callers wait.
const MAX_UNSENT: usize = 256;

/// A stream with a replaced secret takes requests for this long while its successor opens. On a slow link, a pause of the
/// heartbeats for that handshake would cause an election.
const SUCCESSOR_TIMEOUT: Duration = Duration::from_secs(2);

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

/// Opens a stream. Returns its responses, and the secret of its connection.
pub(super) type Connecting<T = StreamedResponse> =
    BoxFuture<'static, Result<(Messages<T>, ProvenSecret), CallError>>;

/// An open stream.
struct Open {
    envelope: Envelope,
    requests: mpsc::Sender<StreamedRequest>,
    next: AtomicU64,
    pending: PendingResponses,
    secret: ProvenSecret,
    has_successor: AtomicBool,
}

impl Open {
    fn takes_requests(&self, envelope: &Envelope) -> bool {
        self.envelope == *envelope
            && self.pending.lock().is_some()
            && self.secret.replaced_at().is_none_or(|at| at.elapsed() < SUCCESSOR_TIMEOUT)
    }

    /// Whether the caller must open a successor. That holds for the first call after the secret was replaced.
    fn claim_successor(&self) -> bool {
        self.secret.replaced_at().is_some() && !self.has_successor.swap(true, Ordering::Relaxed)
    }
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
        current.take_if(|stream| !stream.takes_requests(envelope));
        if let Some(task) = opening
            && (current.is_none() || task.is_finished())
        {
            // An old failure says nothing about now.
            let is_old = task.is_finished();
            match finish(opening).await {
                Ok(stream) => *current = stream.takes_requests(envelope).then_some(stream),
                Err(_) if is_old => {}
                Err(error) => return Err(error),
            }
        }
        if opening.is_none() && current.as_ref().is_none_or(|stream| stream.claim_successor()) {
            *opening = Some(begin(*envelope, open));
        }
        if let Some(stream) = current {
            return Ok(Arc::clone(stream));
        }
        Ok(Arc::clone(current.insert(finish(opening).await?)))
    }
}

/// Begins to open a stream.
fn begin(
    envelope: Envelope,
    open: impl FnOnce(BoxStream<'static, StreamedRequest>) -> Connecting,
) -> OpenTask {
    let (requests, mut receiver) = mpsc::channel(MAX_UNSENT);
    let connecting = open(poll_fn(move |context| receiver.poll_recv(context)).boxed());
    tokio::spawn(boxed(async move {
        let (responses, secret) = connecting.await?;
        let pending: PendingResponses = Arc::new(Mutex::new(Some(BTreeMap::new())));
        tokio::spawn(boxed(read(responses, Arc::clone(&pending))));
        let has_successor = AtomicBool::new(false);
        Ok(Arc::new(Open { envelope, requests, next: AtomicU64::new(1), pending, secret, has_successor }))
    }))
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
