//! The front-ends. Each translates one protocol into calls of the service, and knows no other front-end.

pub(crate) mod grpc;
pub mod http;
pub mod resp;
pub(crate) mod ui;
