//! Streams over gRPC: for members below the level of framed links, and for other shards, whose level a link does not know.

use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;
use prost::Message;
use tonic::Status;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::Channel;
use tonic_prost::ProstCodec;

use super::error::CallError;
use super::framed::Messages;
use super::message::Envelope;
use crate::model::Feature;

pub(super) fn is_framed(envelope: &Envelope) -> bool {
    Feature::FramedLinks.is_in(envelope.level)
}

pub(super) fn stream<T: Message + 'static, U: Message + Default + 'static>(
    client: impl Future<Output = Result<Grpc<Channel>, Status>> + Send + 'static,
    method: &'static str,
    request: tonic::Request<BoxStream<'static, T>>,
) -> BoxFuture<'static, Result<Messages<U>, CallError>> {
    Box::pin(async move {
        let mut grpc = client.await.map_err(|status| CallError::of(&status))?;
        let opened =
            grpc.streaming(request, PathAndQuery::from_static(method), ProstCodec::<T, U>::default()).await;
        opened.map(|response| response.into_inner().boxed()).map_err(|status| CallError::of(&status))
    })
}
