//! gRPC: translates calls of `openapi/kvorum/v1/kv.proto` into calls of [`service::Kv`](crate::service::Kv), and the
//! results back. It also serves the standard services for health and reflection.
//!
//! ```text
//! HTTP listener -- endpoint --+- operations -- service::Kv
//! (TLS, Host, proxies,        +- health
//!  memory budget)             +- reflection
//!                             +- any error -> status with ErrorInfo
//! ```
//!
//! Invariants:
//!
//! * A write that may have been applied never gets a status that clients retry by default.
//! * A stranger's message is read only by health and reflection, which accept about 1 KiB.
//! * Every stream ends at its deadline, and when the node stops.
//!
//! tonic provides statuses, health messages and reflection. Its codec is deliberately not used for the store: it
//! allocates an announced message outside the memory budget, and keeps its largest buffer for the life of a stream.

mod call;
mod endpoint;
mod failure;
mod health;
#[rustfmt::skip]
mod messages;
mod operations;
mod reflection;
mod replies;
mod requests;
mod response;
mod span;
#[rustfmt::skip]
mod stats;

pub(crate) use endpoint::{Config, Grpc};
