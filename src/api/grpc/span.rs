//! The span of a gRPC call, by OpenTelemetry's semantic conventions.

use poem::{Request, Response};
use tonic::{Code, Status};

use crate::platform::telemetry::trace::{Parent, Sampled, Span};

/// The name of each status, by its number.
const STATUSES: [&str; 17] = [
    "OK",
    "CANCELLED",
    "UNKNOWN",
    "INVALID_ARGUMENT",
    "DEADLINE_EXCEEDED",
    "NOT_FOUND",
    "ALREADY_EXISTS",
    "PERMISSION_DENIED",
    "RESOURCE_EXHAUSTED",
    "FAILED_PRECONDITION",
    "ABORTED",
    "OUT_OF_RANGE",
    "UNIMPLEMENTED",
    "INTERNAL",
    "UNAVAILABLE",
    "DATA_LOSS",
    "UNAUTHENTICATED",
];

/// The statuses that are an error of the server.
const ERRORS: [Code; 6] = [
    Code::Unknown,
    Code::DeadlineExceeded,
    Code::Unimplemented,
    Code::Internal,
    Code::Unavailable,
    Code::DataLoss,
];

/// Begins the span, if the call is traced. The path of an unknown method is a client's own text, and stays out of it.
pub(super) fn begin(request: &Request, is_known: bool) -> Option<Span> {
    let header = |name| request.header(name);
    let sampled =
        Sampled::request(|| Parent { traceparent: header("traceparent"), tracestate: header("tracestate") })?;
    let method = request.uri().path().strip_prefix('/').filter(|_| is_known);
    let mut span = sampled.begin(method.unwrap_or("grpc"))?;
    span.note("rpc.system.name", "grpc");
    span.note("rpc.method", method.unwrap_or("_OTHER").to_owned());
    Some(span)
}

/// Ends the span. The headers of a response have a status only if the call has failed.
pub(super) fn end(mut span: Span, response: &Response) {
    let code = Status::from_header_map(response.headers()).map_or(Code::Ok, |status| status.code());
    let name = STATUSES.get(code as usize).unwrap_or(&"UNKNOWN");
    span.note("rpc.response.status_code", *name);
    if ERRORS.contains(&code) {
        span.fail(name);
    }
}
