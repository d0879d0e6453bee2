//! `grpc.reflection.v1` and `v1alpha`. Like the OpenAPI document, they need no login.

use std::convert::Infallible;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures_util::future::{BoxFuture, ready};
use futures_util::{FutureExt, StreamExt};
use http_body_util::{BodyStream, StreamBody};
use poem::Response;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;
use tonic::body::Body;
use tonic::codegen::Service;
use tonic_reflection::server::Builder;

use super::call::{Call, PUBLIC_MESSAGE_BYTES};
use super::failure::Failure;
use super::response::until;
use crate::service::{Code, Error, Gate};

/// `openapi/kvorum/v1/kv.proto` with its comments. `tests/grpc/run write` generates it.
const DESCRIPTOR: &[u8] = include_bytes!("descriptor.binpb");

/// Maximum number of open streams. tonic's buffers for them do not count in the memory budget.
const MAX_STREAMS: usize = 64;

/// A stream ends after this time, so that idle tools do not keep the others out.
const LIFETIME: Duration = Duration::from_secs(10);

type HttpRequest = hyper::Request<Body>;
type HttpResponse = hyper::Response<Body>;
type Server = Box<dyn Fn(HttpRequest) -> BoxFuture<'static, Result<HttpResponse, Infallible>> + Send + Sync>;

#[derive(Clone, Copy)]
pub(super) enum Version {
    V1,
    V1Alpha,
}

pub(super) struct Reflection {
    gate: Arc<Gate>,
    streams: Arc<Semaphore>,
    /// One for each version, made at its first use.
    servers: [OnceLock<Server>; 2],
}

impl Reflection {
    /// Serves at most `max_streams` at a time, if that is below [`MAX_STREAMS`].
    pub(super) fn new(gate: Arc<Gate>, max_streams: usize) -> Reflection {
        let streams = Arc::new(Semaphore::new(max_streams.min(MAX_STREAMS)));
        Reflection { gate, streams, servers: Default::default() }
    }

    pub(super) async fn serve(&self, version: Version, call: Call) -> Result<Response, Failure> {
        let full = |_| Failure::new(Code::Overloaded, "too many reflection streams are open");
        let permit = Arc::clone(&self.streams).try_acquire_owned().map_err(full)?;
        let server = self.servers[version as usize].get_or_init(|| server(version));
        // tonic reads the request in a task, which must end with the response.
        let responding = CancellationToken::new();
        let request = hyper::Request::from(call.request).map(|body| {
            Body::new(StreamBody::new(BodyStream::new(body).take_until(responding.clone().cancelled_owned())))
        });
        let held = (permit, responding.drop_guard());
        let Ok(response) = server(request).await;
        // tonic sends its errors as trailers.
        let frames = BodyStream::new(response.into_body()).filter_map(|frame| ready(frame.ok()));
        let (gate, limit) = (Arc::clone(&self.gate), Instant::now() + LIFETIME);
        let end = call.deadline.map_or(limit, |deadline| deadline.min(limit));
        Ok(until(frames, async move {
            let _held = held;
            match timeout_at(end, gate.drained()).await {
                Ok(()) => Error::Unavailable("the node is stopping").into(),
                Err(_) if end < limit => Failure::late(),
                // Clients open a new stream after UNAVAILABLE.
                Err(_) => Error::Unavailable("the reflection stream has reached its time limit").into(),
            }
        }))
    }
}

fn server(version: Version) -> Server {
    const VALID: &str = "protoc has made the descriptors";
    let builder = Builder::configure()
        .register_encoded_file_descriptor_set(DESCRIPTOR)
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
        .register_encoded_file_descriptor_set(tonic_types::pb::FILE_DESCRIPTOR_SET);
    match version {
        Version::V1 => {
            boxed(builder.build_v1().expect(VALID).max_decoding_message_size(PUBLIC_MESSAGE_BYTES))
        }
        Version::V1Alpha => {
            boxed(builder.build_v1alpha().expect(VALID).max_decoding_message_size(PUBLIC_MESSAGE_BYTES))
        }
    }
}

fn boxed<S>(service: S) -> Server
where
    S: Service<HttpRequest, Response = HttpResponse, Error = Infallible> + Clone + Send + Sync + 'static,
    S::Future: Send,
{
    Box::new(move |request| service.clone().call(request).boxed())
}
