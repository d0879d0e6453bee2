//! Connections of clients, for all protocols: accepting, limits, time limits, draining.
//!
//! ```text
//! Listener -> serve: accept (with back-off), one place for each connection -> PROXY header and TLS, if any -> Protocol::converse
//!                    connection_watch: ends idle and slow connections, and makes room for new ones
//!             stop:  idle connections end, busy ones after their request, the rest after `patience`
//! ```
//!
//! This floor serves no protocol itself.

mod connection_watch;
mod listener;
mod neighbours;
mod port;
mod proxy_protocol;
mod serve;
mod server_event;
mod stalls;
mod tls;

pub(crate) use connection_watch::{Busy, Timeouts, Watch};
pub use listener::Stream;
pub(crate) use neighbours::Neighbours;
pub(crate) use port::{KEEP_ALIVE, Port};
pub(crate) use proxy_protocol::{ProxyProtocol, parse_network};
pub(crate) use serve::{Limits, Protocol, Stopping, serve};
pub(crate) use server_event::server_event;
pub(crate) use tls::{ServerTls, TlsFiles};
