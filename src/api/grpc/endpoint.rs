//! The outermost endpoint: routing, deadlines, metrics and traces.

use std::sync::Arc;
use std::time::Duration;

use poem::endpoint::BoxEndpoint;
use poem::{Endpoint, EndpointExt, Request, Response};
use tokio::sync::Semaphore;
use tokio::time::Instant;

use super::call::Call;
use super::failure::Failure;
use super::health::Health;
use super::operations::{Operation, Operations};
use super::reflection::{Reflection, Version};
use super::response::failed;
use super::span;
use crate::platform::boxed::boxed;
use crate::service::{Bodies, Code, Consistency, Gate, Traffic};

/// The names of commands in metrics, in the order of [`Operation`]. They are those of HTTP.
const COMMANDS: [&str; 9] = ["get", "set", "delete", "incr", "expire", "batch", "scan", "watch", "other"];

/// The place of all calls that do not involve keys.
const OTHER: usize = Operation::Stats as usize;

/// The settings that gRPC shares with the HTTP listener.
pub(crate) struct Config {
    pub(crate) default_consistency: Consistency,
    pub(crate) body_timeout: Duration,
    pub(crate) max_connections: usize,
}

/// Answers all gRPC calls of a node.
pub(crate) struct Grpc {
    operations: Operations,
    health: Health,
    reflection: Reflection,
    traffic: Arc<Traffic>,
}

#[derive(Clone, Copy)]
enum Method {
    Kv(Operation),
    HealthCheck,
    HealthWatch,
    Reflection(Version),
    Unknown,
}

impl Grpc {
    /// The endpoint for the service behind `gate`.
    pub(crate) fn endpoint(gate: &Arc<Gate>, config: &Config) -> BoxEndpoint<'static> {
        let Config { default_consistency, body_timeout, max_connections } = *config;
        let bodies = || Bodies::new(body_timeout, Arc::clone(gate));
        let public_streams = max_connections.div_ceil(4);
        let watches = Arc::new(Semaphore::new(public_streams));
        let grpc = Grpc {
            operations: Operations { gate: Arc::clone(gate), bodies: bodies(), default_consistency },
            health: Health { gate: Arc::clone(gate), bodies: bodies(), watches },
            reflection: Reflection::new(Arc::clone(gate), public_streams),
            traffic: gate.count_traffic("grpc", &COMMANDS),
        };
        grpc.boxed()
    }

    async fn serve(&self, method: Method, request: Request, begun: Instant) -> Result<Response, Failure> {
        let call = Call::new(request, begun)?;
        let deadline = call.deadline;
        let result = match method {
            Method::Kv(operation) => self.operations.serve(operation, call).await,
            Method::HealthCheck => self.health.check(call).await,
            Method::HealthWatch => self.health.watch(call).await,
            Method::Reflection(version) => self.reflection.serve(version, call).await,
            Method::Unknown => Err(Failure::new(Code::NotImplemented, "unknown service or method")),
        };
        result.map_err(|failure| match deadline {
            Some(deadline) if deadline <= Instant::now() => failure.after_deadline(),
            _ => failure,
        })
    }
}

impl Endpoint for Grpc {
    type Output = Response;

    async fn call(&self, request: Request) -> poem::Result<Response> {
        let begun = Instant::now();
        let method = Method::of(request.uri().path());
        let command = if let Method::Kv(operation) = method { operation as usize } else { OTHER };
        let span = span::begin(&request, !matches!(method, Method::Unknown));
        let result = match &span {
            None => self.serve(method, request, begun).await,
            Some(span) => boxed(span.cover(self.serve(method, request, begun))).await,
        };
        let failure = result.as_ref().err().and_then(Failure::counted);
        self.traffic.count(command, failure, begun.elapsed());
        let response = result.unwrap_or_else(|failure| failed(failure, method.is_write()));
        if let Some(span) = span {
            span::end(span, &response);
        }
        Ok(response)
    }
}

impl Method {
    fn of(path: &str) -> Method {
        match path {
            "/kvorum.v1.Kv/Get" => Method::Kv(Operation::Get),
            "/kvorum.v1.Kv/Put" => Method::Kv(Operation::Put),
            "/kvorum.v1.Kv/Delete" => Method::Kv(Operation::Delete),
            "/kvorum.v1.Kv/Increment" => Method::Kv(Operation::Increment),
            "/kvorum.v1.Kv/Expire" => Method::Kv(Operation::Expire),
            "/kvorum.v1.Kv/Batch" => Method::Kv(Operation::Batch),
            "/kvorum.v1.Kv/Scan" => Method::Kv(Operation::Scan),
            "/kvorum.v1.Kv/Watch" => Method::Kv(Operation::Watch),
            "/kvorum.v1.Kv/Stats" => Method::Kv(Operation::Stats),
            "/grpc.health.v1.Health/Check" => Method::HealthCheck,
            "/grpc.health.v1.Health/Watch" => Method::HealthWatch,
            "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo" => Method::Reflection(Version::V1),
            "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo" => {
                Method::Reflection(Version::V1Alpha)
            }
            _ => Method::Unknown,
        }
    }

    fn is_write(self) -> bool {
        use Operation::{Batch, Delete, Expire, Increment, Put};
        matches!(self, Method::Kv(Put | Delete | Increment | Expire | Batch))
    }
}
