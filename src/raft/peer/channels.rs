//! [`Channels`]: the gRPC connections to one address.
//!
//! A call gets its headers before its channel connects, and only some connections need the secret in them. So a channel has
//! one [`Credential`] for all its connections, and is replaced when the secret, the level or the other side's version changes.

use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::BoxFuture;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use prost::Message;
use tokio::runtime::Handle;
use tonic::codegen::Service;
use tonic::codegen::http::uri::Uri;
use tonic::metadata::MetadataValue;
use tonic::transport::{Channel, Endpoint};

use super::dialer::{Credential, Dialed, Dialer};
use super::error::CallError;
use super::message::Envelope;
use super::transport::Connection;

/// A connection is closed if the other side answers no ping for this time.
pub(crate) const KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(2);

/// Flow-control window of a stream.
const STREAM_WINDOW_BYTES: u32 = 4 << 20;

/// Flow-control window of a connection.
const CONNECTION_WINDOW_BYTES: u32 = 16 << 20;

/// Headers for the envelope and the secret.
pub(crate) const ENVELOPE_HEADER: &str = "kvorum-envelope-bin";
pub(crate) const SECRET_HEADER: &str = "kvorum-secret-bin";

/// The channels to one address.
pub(super) struct Channels {
    endpoint: Endpoint,
    dialer: Arc<Dialer>,
    /// It drives the connections, whichever runtime calls.
    runtime: Handle,
    current: Mutex<Arc<Pair>>,
}

/// The channels that have one credential. Snapshots have their own, so that they delay no call.
pub(super) struct Pair {
    pub(super) quick: Channel,
    pub(super) snapshots: Channel,
    credential: Credential,
}

impl Channels {
    /// No connection is open yet.
    ///
    /// # Errors
    /// The address is invalid.
    pub(super) fn new(address: &str, dialer: Arc<Dialer>) -> Result<Channels, CallError> {
        let endpoint = Endpoint::from_shared(format!("http://{address}"))
            .map_err(|error| CallError::Unsent(format!("{address}: {error}")))?
            .http2_keep_alive_interval(KEEP_ALIVE_TIMEOUT / 2)
            .keep_alive_timeout(KEEP_ALIVE_TIMEOUT)
            .keep_alive_while_idle(true)
            .initial_stream_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES);
        let current = Mutex::new(Pair::new(&endpoint, &dialer, dialer.credential()));
        Ok(Channels { endpoint, dialer, runtime: Handle::current(), current })
    }

    /// The channels for the next call. Calls in flight keep the former ones.
    pub(super) fn current(&self) -> Arc<Pair> {
        let mut current = self.current.lock();
        let credential = self.dialer.credential();
        if current.credential != credential {
            let _runtime = self.runtime.enter();
            *current = Pair::new(&self.endpoint, &self.dialer, credential);
        }
        Arc::clone(&current)
    }
}

impl Pair {
    fn new(endpoint: &Endpoint, dialer: &Arc<Dialer>, credential: Credential) -> Arc<Pair> {
        let connector = || Connector { dialer: Arc::clone(dialer), credential: credential.clone() };
        let quick = endpoint.connect_with_connector_lazy(connector());
        let snapshots = endpoint.connect_with_connector_lazy(connector());
        Arc::new(Pair { quick, snapshots, credential })
    }

    /// A request for one of these channels.
    pub(super) fn request<T>(&self, envelope: &Envelope, message: T) -> tonic::Request<T> {
        let mut request = tonic::Request::new(message);
        let metadata = request.metadata_mut();
        metadata.insert_bin(ENVELOPE_HEADER, MetadataValue::from_bytes(&envelope.encode_to_vec()));
        if let Some(secret) = self.credential.sent() {
            let mut secret = MetadataValue::from_bytes(secret);
            secret.set_sensitive(true);
            metadata.insert_bin(SECRET_HEADER, secret);
        }
        request
    }
}

/// Opens the connections of a channel.
struct Connector {
    dialer: Arc<Dialer>,
    credential: Credential,
}

impl Service<Uri> for Connector {
    type Response = TokioIo<Connection>;
    type Error = CallError;
    type Future = BoxFuture<'static, Result<Self::Response, CallError>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), CallError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        let dialing = Arc::clone(&self.dialer).dial();
        let expected = self.credential.clone();
        Box::pin(async move {
            let Dialed { connection, credential, .. } = dialing.await?;
            if credential != expected {
                return Err(CallError::Unsent("its version or the secret has just changed".into()));
            }
            Ok(TokioIo::new(connection))
        })
    }
}
