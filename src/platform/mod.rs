//! The resources of a process: files, sockets, clocks, threads and telemetry. Nothing here knows the store.

pub(crate) mod allocator;
pub(crate) mod auth;
pub(crate) mod boxed;
pub(crate) mod certificate;
pub mod clock;
pub mod disk;
pub(crate) mod http_client;
pub mod net;
pub mod shutdown;
pub(crate) mod system;
pub mod telemetry;
pub(crate) mod text;
