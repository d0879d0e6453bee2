//! `grpc.health.v1.Health`: the node's readiness, for callers without a login.

use std::sync::Arc;
use std::time::Duration;

use futures_util::stream;
use poem::Response;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::{HealthCheckRequest, HealthCheckResponse};

use super::call::{Call, PUBLIC_MESSAGE_BYTES};
use super::failure::Failure;
use super::response::{streaming, unary};
use crate::service::{Bodies, Code, Error, Gate};

/// The names that a caller may ask about. The empty one is the whole server.
const SERVICES: [&str; 2] = ["", "kvorum.v1.Kv"];

/// How often a watch looks at the readiness.
const INTERVAL: Duration = Duration::from_millis(250);

pub(super) struct Health {
    pub(super) gate: Arc<Gate>,
    pub(super) bodies: Bodies,
    /// An open stream keeps its connection from being evicted, so strangers may have only so many.
    pub(super) watches: Arc<Semaphore>,
}

impl Health {
    pub(super) async fn check(&self, mut call: Call) -> Result<Response, Failure> {
        match status(&self.gate, self.is_known(&mut call).await?) {
            ServingStatus::ServiceUnknown => Err(Failure::new(Code::NotFound, "unknown service")),
            status => Ok(unary(&HealthCheckResponse { status: status.into() })),
        }
    }

    /// Sends the status and each change of it. A stopping node sends `NOT_SERVING` before it ends the stream.
    pub(super) async fn watch(&self, mut call: Call) -> Result<Response, Failure> {
        let is_known = self.is_known(&mut call).await?;
        let full = |_| Failure::new(Code::Overloaded, "too many health watches are open");
        let permit = Arc::clone(&self.watches).try_acquire_owned().map_err(full)?;
        let changes =
            stream::unfold((Arc::clone(&self.gate), None, permit), move |(gate, sent, permit)| async move {
                let mut is_stopping = false;
                while Some(status(&gate, is_known)) == sent {
                    if is_stopping {
                        return Some((
                            Err(Error::Unavailable("the node is stopping").into()),
                            (gate, sent, permit),
                        ));
                    }
                    is_stopping = timeout(INTERVAL, gate.drained()).await.is_ok();
                }
                let status = status(&gate, is_known);
                Some((Ok(vec![HealthCheckResponse { status: status.into() }]), (gate, Some(status), permit)))
            });
        Ok(streaming(changes, call.deadline))
    }

    async fn is_known(&self, call: &mut Call) -> Result<bool, Failure> {
        let request: HealthCheckRequest = call.read_small(&self.bodies, PUBLIC_MESSAGE_BYTES).await?;
        Ok(SERVICES.contains(&request.service.as_str()))
    }
}

fn status(gate: &Gate, is_known: bool) -> ServingStatus {
    match gate.unready() {
        _ if !is_known => ServingStatus::ServiceUnknown,
        None => ServingStatus::Serving,
        Some(_) => ServingStatus::NotServing,
    }
}
