//! HTTP: translates requests into calls of [`service::Kv`](crate::service::Kv) and the results back, nothing else.
//!
//! ```text
//! socket - connection - hyper - router -----+- plain GET of a key ------------+- service::Kv
//!          (watch: time limits)             +- api (poem-openapi: routes,     |
//!                                           |  parameters, document) ---------+
//!                                           +- any error -> problem+json
//! ```
//!
//! Invariants: every answer that is not a success is `application/problem+json` with a stable `code`, also for
//! unknown paths and methods, but not in `upstash`; an error of a write says whether it may have been applied; a body is never held in
//! memory beyond the limits, and a write begins only when its body has arrived whole.
//!
//! One plain `GET` of a key allocates here: the key, the header map of the answer (two), ETag and version (one each),
//! the box of the body. `connection` answers clients that are too slow, and errors that hyper finds before a request
//! exists (a malformed head, one that is too large).
//!
//! It deliberately knows nothing of raft, the log or the store.

mod api;
mod codec;
mod documents;
mod openapi;
mod probe;
mod server;
mod upstash;

#[cfg(test)]
mod tests;

pub(crate) use codec::json;
pub(crate) use documents::AnalysisBody;
pub use openapi::document;
pub use probe::{Document, Head};
pub use server::Config;
pub(crate) use server::{AdminSocket, Hosts, Origins, Proxies, Server, TLS_PROTOCOLS};
