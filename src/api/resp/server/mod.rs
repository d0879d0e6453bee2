//! The listener for Redis clients and its connections.

mod cluster_port;
mod config;
mod connection;
mod failover;
mod http;
mod listener;
mod loopback;
mod protocol;

pub(crate) use cluster_port::ClusterPort;
pub use config::Config;
pub use listener::{Server, serve_connection};
pub(crate) use loopback::Loopback;
