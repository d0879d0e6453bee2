//! [`Upcalls`]: the only way from raft up to the service.
//!
//! The service is built on a running node, so it connects later. Until then, other nodes learn that this one is starting.

use std::sync::OnceLock;

use bytes::Bytes;
use futures_util::future::BoxFuture;

use crate::engine::commands::Request;
use crate::raft::peer::message::Topic;

/// The encoded response of the service. It is empty if the service has failed.
pub(crate) type Response = BoxFuture<'static, Bytes>;

/// The service, as raft calls it. Each method returns `None` while the service does not run.
pub(crate) trait Service: Send + Sync {
    /// Responds to a member of this shard.
    fn handle_member(&self, topic: Topic, request: Bytes) -> Option<Response>;

    /// Responds to a node of another shard.
    fn handle_shard(&self, request: Bytes) -> Option<Response>;

    /// The text of INFO for a script.
    fn script_info(&self, request: &Request<'_>) -> Option<String>;
}

/// Holds the service once it has connected.
#[derive(Default)]
pub(crate) struct Upcalls(OnceLock<Box<dyn Service>>);

impl Upcalls {
    /// Only the first call counts.
    pub(crate) fn connect(&self, service: Box<dyn Service>) {
        _ = self.0.set(service);
    }

    pub(crate) fn service(&self) -> Option<&dyn Service> {
        self.0.get().map(Box::as_ref)
    }
}
