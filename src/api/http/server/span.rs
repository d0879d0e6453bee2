//! The span of an HTTP request, by OpenTelemetry's semantic conventions.
//!
//! It lacks `url.path` and `url.query`, which hold keys.

use poem::http::Method;
use poem::{Request, Response};

use super::routes::{Routes, command_name};
use crate::api::http::codec::pairs;
use crate::platform::telemetry::trace::{Parent, Sampled, Span};
use crate::service::Code;

/// Any other method is a client's own text, and has no place in a name.
const METHODS: [Method; 9] = [
    Method::GET,
    Method::PUT,
    Method::POST,
    Method::DELETE,
    Method::HEAD,
    Method::OPTIONS,
    Method::PATCH,
    Method::CONNECT,
    Method::TRACE,
];

/// Begins the span, if the request is traced.
pub(super) fn begin(request: &Request, routes: &Routes) -> Option<Span> {
    let header = |name| request.header(name);
    let parent = || Parent { traceparent: header("traceparent"), tracestate: header("tracestate") };
    describe(Sampled::request(parent)?, request, routes)
}

#[cold]
fn describe(sampled: Sampled, request: &Request, routes: &Routes) -> Option<Span> {
    let method = METHODS.contains(request.method()).then(|| request.method().as_str());
    let operation = routes.operation(request);
    let route = operation.map_or("", |operation| &operation.route);
    let mut span = sampled.begin(format!("{} {route}", method.unwrap_or("HTTP")).trim_end())?;
    span.note("http.request.method", method.unwrap_or("_OTHER").to_owned());
    span.note("url.scheme", request.scheme().to_string());
    let Some(operation) = operation else { return Some(span) };
    span.note("http.route", route.to_owned());
    if let Some(command) = command_name(operation.command) {
        span.note("db.system.name", "kvorum");
        span.note("db.operation.name", command);
    }
    // The other operations may name their database in the body.
    if let Some(database) = database(request).filter(|_| route.contains("{key}")) {
        span.note("db.namespace", database.to_string());
    }
    Some(span)
}

fn database(request: &Request) -> Option<u8> {
    let named = pairs(request.uri().query().unwrap_or_default()).find(|(name, _)| *name == "database");
    named.map_or(Some(0), |(_, number)| number.parse().ok())
}

/// Ends the span. Only a failure of the server is an error.
pub(super) fn end(mut span: Span, response: &Response, failure: Option<Code>) {
    let status = response.status();
    span.note("http.response.status_code", i64::from(status.as_u16()));
    if status.is_server_error() {
        span.fail(failure.unwrap_or(Code::Internal).name());
    }
}
