//! The response of a call: headers, messages, and trailers with the status.

use std::future::pending;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::{BufMut, Bytes};
use futures_util::stream::{self, BoxStream};
use futures_util::{Stream, StreamExt};
use http_body_util::BodyExt;
use hyper::body::{Body, Frame, SizeHint};
use parking_lot::Mutex;
use poem::Response;
use poem::http::{HeaderMap, HeaderValue, header};
use prost::Message;
use tokio::time::{Instant, sleep_until};
use tonic::Status;

use super::call::PREFIX_BYTES;
use super::failure::Failure;
use crate::service::EventStream;

/// A successful response of one message.
pub(super) fn unary(message: &impl Message) -> Response {
    with_body(Unary { message: Some(encode(std::slice::from_ref(message))), has_ended: false })
}

/// A successful response of one message of `length` bytes. Each part is encoded only when the client reads it.
pub(super) fn in_parts(length: usize, parts: impl Iterator<Item = Bytes> + Send + 'static) -> Response {
    let data = [Bytes::copy_from_slice(&prefix(length))].into_iter().chain(parts);
    let frames = data.map(Frame::data).chain([Frame::trailers(success())]);
    with_body(Frames(Mutex::new(stream::iter(frames).boxed())))
}

/// A stream of messages that ends after the last one, with its first failure, or at the deadline. The messages of one item
/// share a frame, so the listener counts all of them in the memory budget at once.
pub(super) fn streaming<M: Message>(
    messages: impl Stream<Item = Result<Vec<M>, Failure>> + Send + 'static,
    deadline: Option<Instant>,
) -> Response {
    let frames = messages.map(|item| match item {
        Ok(messages) => Frame::data(encode(&messages)),
        Err(failure) => Frame::trailers(trailers(failure)),
    });
    until(frames.chain(stream::iter([Frame::trailers(success())])), async move {
        match deadline {
            Some(deadline) => sleep_until(deadline).await,
            None => pending().await,
        }
        Failure::late()
    })
}

/// A stream of frames that fails when `end` completes, unless it has had trailers by then.
pub(super) fn until(
    frames: impl Stream<Item = Frame<Bytes>> + Send + 'static,
    end: impl Future<Output = Failure> + Send + 'static,
) -> Response {
    let end = stream::once(async { Frame::trailers(trailers(end.await)) });
    // hyper drops the body after the first trailers.
    let mut response = with_body(Frames(Mutex::new(stream::select(frames, end).boxed())));
    response.extensions_mut().insert(EventStream);
    response
}

/// The response of a call that fails before its first message. It has headers only.
pub(super) fn failed(failure: Failure, is_write: bool) -> Response {
    let mut response = with_body(http_body_util::Empty::new().map_err(io::Error::other));
    response.headers_mut().insert("grpc-accept-encoding", HeaderValue::from_static("identity"));
    add_status(&failure.status(is_write), response.headers_mut());
    response
}

fn with_body(body: impl Body<Data = Bytes, Error = io::Error> + Send + Sync + 'static) -> Response {
    Response::builder()
        .header(header::CONTENT_TYPE, HeaderValue::from_static("application/grpc"))
        .body(body.boxed())
}

/// The prefix of a message of `length` bytes.
fn prefix(length: usize) -> [u8; PREFIX_BYTES] {
    let [a, b, c, d] = u32::try_from(length).expect("the limit on reads is far below 4 GiB").to_be_bytes();
    [0, a, b, c, d]
}

fn encode(messages: &[impl Message]) -> Bytes {
    let mut buffer =
        Vec::with_capacity(messages.iter().map(|message| PREFIX_BYTES + message.encoded_len()).sum());
    for message in messages {
        buffer.put_slice(&prefix(message.encoded_len()));
        message.encode(&mut buffer).expect("a vector grows");
    }
    buffer.into()
}

fn success() -> HeaderMap {
    HeaderMap::from_iter([(Status::GRPC_STATUS, HeaderValue::from_static("0"))])
}

fn trailers(failure: Failure) -> HeaderMap {
    let mut trailers = HeaderMap::new();
    add_status(&failure.status(false), &mut trailers);
    trailers
}

fn add_status(status: &Status, headers: &mut HeaderMap) {
    status.add_header(headers).expect("the message is percent-encoded, and the details are base64");
}

/// One message and the trailers. Its exact size lets the listener count it.
struct Unary {
    message: Option<Bytes>,
    has_ended: bool,
}

impl Body for Unary {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        Poll::Ready(match self.message.take() {
            Some(message) => Some(Ok(Frame::data(message))),
            None if std::mem::replace(&mut self.has_ended, true) => None,
            None => Some(Ok(Frame::trailers(success()))),
        })
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.message.as_ref().map_or(0, Bytes::len) as u64)
    }
}

/// A body of any frames. The mutex is never locked: it makes the stream `Sync`.
struct Frames(Mutex<BoxStream<'static, Frame<Bytes>>>);

impl Body for Frames {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        self.0.get_mut().poll_next_unpin(context).map(|frame| frame.map(Ok))
    }
}
