//! The listener for Redis clients and its connections.

mod config;
mod connection;
mod listener;

pub use config::Config;
pub use listener::{Server, serve_connection};
