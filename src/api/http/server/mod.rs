//! HTTP connections: hyper on the shared listener, the checks that every request passes, and the endpoints.
//!
//! ```text
//! net::serve - connection - hyper - dispatch -+- router -+- plain GET of a key
//!                                             +- gRPC    +- api (poem-openapi)
//!                                                        +- upstash
//! probes and admin_socket are endpoints of listeners of their own
//! ```

mod admin_socket;
mod budget;
mod connection;
mod dispatch;
mod exposition;
mod hosts;
mod http2_body;
mod identification;
mod listener;
mod origins;
mod probes;
mod proxy;
mod response_body;
mod router;
mod routes;
mod site_policy;
mod span;
mod upstash;

pub(crate) use admin_socket::AdminSocket;
pub(crate) use hosts::Hosts;
pub use listener::Config;
pub(crate) use listener::{Server, TLS_PROTOCOLS};
pub(crate) use origins::Origins;
pub(crate) use proxy::Proxies;
#[cfg(test)]
pub(crate) use router::Router;
