//! [`Channels`]: the gRPC connections to one address.
//!
//! When this node begins to prove another secret, new channels take over the calls. So the withdrawal of the old secret, which
//! comes next, cuts off no new call.

use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::BoxFuture;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tonic::codegen::Service;
use tonic::codegen::http::uri::Uri;
use tonic::transport::{Channel, Endpoint};

use super::dialer::Dialer;
use super::error::CallError;
use super::transport::Connection;

/// A connection is closed if the other side answers no ping for this time.
pub(crate) const KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(2);

/// Flow-control window of a stream.
const STREAM_WINDOW_BYTES: u32 = 4 << 20;

/// Flow-control window of a connection.
const CONNECTION_WINDOW_BYTES: u32 = 16 << 20;

/// The header for the envelope.
pub(crate) const ENVELOPE_HEADER: &str = "kvorum-envelope-bin";

/// The channels to one address.
pub(super) struct Channels {
    endpoint: Endpoint,
    dialer: Arc<Dialer>,
    /// It drives the connections, whichever runtime calls.
    runtime: Handle,
    current: Mutex<Arc<Pair>>,
}

/// The channels that were opened for one secret. Snapshots have their own, so that they delay no call.
pub(super) struct Pair {
    pub(super) quick: Channel,
    pub(super) snapshots: Channel,
    secret: Option<Vec<u8>>,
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
        let current = Mutex::new(Pair::new(&endpoint, &dialer, dialer.secret()));
        Ok(Channels { endpoint, dialer, runtime: Handle::current(), current })
    }

    /// The channels for the next call. Calls in flight keep the former ones.
    pub(super) fn current(&self) -> Arc<Pair> {
        let mut current = self.current.lock();
        let secret = self.dialer.secret();
        if current.secret != secret {
            let _runtime = self.runtime.enter();
            *current = Pair::new(&self.endpoint, &self.dialer, secret);
        }
        Arc::clone(&current)
    }
}

impl Pair {
    fn new(endpoint: &Endpoint, dialer: &Arc<Dialer>, secret: Option<Vec<u8>>) -> Arc<Pair> {
        let channel = || endpoint.connect_with_connector_lazy(Connector(Arc::clone(dialer)));
        Arc::new(Pair { quick: channel(), snapshots: channel(), secret })
    }
}

/// Opens the connections of a channel.
struct Connector(Arc<Dialer>);

impl Service<Uri> for Connector {
    type Response = TokioIo<Connection>;
    type Error = CallError;
    type Future = BoxFuture<'static, Result<Self::Response, CallError>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), CallError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        let dialing = Arc::clone(&self.0).dial();
        Box::pin(async move { Ok(TokioIo::new(dialing.await?.connection)) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::platform::disk::{Real, replace};
    use crate::raft::peer::Secret;

    /// Goal: calls leave the connections of a secret as soon as it is no longer the first.
    #[tokio::test]
    async fn a_new_first_secret_replaces_the_channels() {
        let directory = tempfile::tempdir().expect("a directory");
        let write =
            |text: &str| replace(&Real, directory.path(), "secret", text.as_bytes()).expect("written");
        write("the-old-secret-of-us");
        let secret = Secret::load(&(Arc::new(Real) as _), Some(directory.path().join("secret")));
        let secret = Arc::new(secret.expect("a secret"));
        let dialer = Arc::new(Dialer::new("127.0.0.1:0", Arc::clone(&secret), None));
        let channels = Channels::new("127.0.0.1:0", dialer).expect("an address");
        let first = channels.current();
        for (text, stays) in [
            ("the-old-secret-of-us\nthe-new-secret-of-us", true),
            ("the-new-secret-of-us\nthe-old-secret-of-us", false),
        ] {
            write(text);
            secret.reload().expect("two secrets");
            assert_eq!(Arc::ptr_eq(&first, &channels.current()), stays, "{text}");
        }
    }
}
