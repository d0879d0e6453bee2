//! Counts each request and its response in the node's memory budget.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http_body_util::BodyExt;
use hyper::body::{Body, Frame, SizeHint};
use poem::http::Version;
use poem::{Endpoint, Request, Response};
use tokio_util::task::AbortOnDropHandle;

use super::response_body::{Content, size_with};
use crate::platform::boxed::boxed;
use crate::platform::net::Watch;
use crate::service::{EventStream, FREE_BYTES, FREE_STREAM_BYTES, MemoryBudget, Part, Share};

/// A counted response leaves in pieces of this size, which show the progress of its client.
const PIECE_BYTES: usize = 256 << 10;

/// Gives each request of an endpoint a share of the budget.
pub(super) struct Budgeted<E>(pub(super) E, pub(super) MemoryBudget);

/// The share of a large response. `None` if the budget has no memory for it.
#[derive(Clone)]
struct Large(Option<Arc<Share>>);

impl<E: Endpoint<Output = Response>> Endpoint for Budgeted<E> {
    type Output = Response;

    async fn call(&self, mut request: Request) -> poem::Result<Response> {
        let share = Share::new(&self.1);
        let is_multiplexed = request.version() == Version::HTTP_2;
        request.extensions_mut().insert(Arc::clone(&share));
        let mut response = self.0.call(request).await?;
        if response.extensions_mut().remove::<EventStream>().is_some() {
            response.extensions_mut().insert(self.1.clone());
            return Ok(response);
        }
        let content = Content::from(response.take_body());
        let length = content.size_hint().exact();
        response.set_body(content);
        // An HTTP/2 connection has many responses at once, so each gives up most of its free bytes.
        let forfeited = if is_multiplexed { FREE_BYTES - FREE_STREAM_BYTES } else { 0 };
        let done = [(Part::Request, 0), (Part::Parsed, 0)];
        let recorded = share.record(&done).and_then(|()| match length {
            Some(length) => {
                share.record(&[(Part::Values, 0), (Part::Reply, length as usize), (Part::Session, forfeited)])
            }
            // A stream holds the values that it has yet to encode.
            None => Ok(()),
        });
        if recorded.is_err() || share.is_counted() {
            response.extensions_mut().insert(Large(recorded.ok().map(|()| share)));
        }
        Ok(response)
    }
}

/// Keeps a large response counted until it is sent, and closes the connection if its client stalls.
pub(super) fn keep_counted(response: &mut hyper::Response<Content>, watch: &Arc<Watch>) {
    if let Some(budget) = response.extensions_mut().remove::<MemoryBudget>() {
        let (content, watch) = (std::mem::take(response.body_mut()), Arc::clone(watch));
        *response.body_mut() =
            Frames { content, budget, watch, rest: Bytes::new(), share: Weak::new() }.boxed();
        return;
    }
    let Some(Large(share)) = response.extensions_mut().remove() else { return };
    let Some(share) = share else { return watch.close() };
    let watcher = close_on_stall(Arc::clone(&share), Arc::clone(watch));
    let content = std::mem::take(response.body_mut());
    *response.body_mut() = Counted { content, rest: Bytes::new(), share, watcher }.boxed();
}

/// Closes the connection if its client stalls. The task keeps `share` counted until its handle is dropped.
fn close_on_stall(share: Arc<Share>, watch: Arc<Watch>) -> Arc<AbortOnDropHandle<()>> {
    // hyper does not poll the body of a stalled client, so this needs a task.
    Arc::new(AbortOnDropHandle::new(tokio::spawn(boxed(async move {
        share.stalled().await;
        watch.close();
    }))))
}

/// The body of an [`EventStream`]. Each frame has a share of its own, so an idle stream holds no memory.
struct Frames {
    content: Content,
    budget: MemoryBudget,
    watch: Arc<Watch>,
    rest: Bytes,
    /// The share of `rest`.
    share: Weak<Share>,
}

impl Body for Frames {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        if self.rest.is_empty() {
            let data = match ready!(Pin::new(&mut self.content).poll_frame(context)?).map(Frame::into_data) {
                Some(Ok(data)) if data.len() > FREE_STREAM_BYTES => data,
                other => {
                    return Poll::Ready(other.map(|frame| Ok(frame.map_or_else(|other| other, Frame::data))));
                }
            };
            let share = Share::new(&self.budget);
            share.record(&[(Part::Reply, data.len()), (Part::Session, FREE_BYTES - FREE_STREAM_BYTES)])?;
            self.share = Arc::downgrade(&share);
            self.rest = Bytes::from_owner(Buffered {
                data,
                _watcher: close_on_stall(share, Arc::clone(&self.watch)),
            });
        }
        let length = self.rest.len().min(PIECE_BYTES);
        self.share.upgrade().inspect(|share| share.progress(length));
        Poll::Ready(Some(Ok(Frame::data(self.rest.split_to(length)))))
    }
}

/// The body of a large response.
struct Counted {
    content: Content,
    rest: Bytes,
    share: Arc<Share>,
    watcher: Arc<AbortOnDropHandle<()>>,
}

/// Bytes in the buffers of hyper. They outlive the body, and keep the watcher and its share alive.
struct Buffered {
    data: Bytes,
    _watcher: Arc<AbortOnDropHandle<()>>,
}

impl AsRef<[u8]> for Buffered {
    fn as_ref(&self) -> &[u8] {
        &self.data
    }
}

impl Body for Counted {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        if self.rest.is_empty() {
            let frame = ready!(Pin::new(&mut self.content).poll_frame(context)?);
            let data = match frame.map(Frame::into_data) {
                Some(Ok(data)) => data,
                other => return Poll::Ready(other.and_then(Result::err).map(Ok)),
            };
            self.share.record(&[(Part::Reply, data.len())])?;
            self.rest = Bytes::from_owner(Buffered { data, _watcher: Arc::clone(&self.watcher) });
        }
        let length = self.rest.len().min(PIECE_BYTES);
        self.share.progress(length);
        Poll::Ready(Some(Ok(Frame::data(self.rest.split_to(length)))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty() && self.content.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        size_with(&self.content, &self.rest)
    }
}
