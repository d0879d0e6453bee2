//! The Redis serialization protocol: bytes to requests. No I/O, and no command is known here.

mod line;
mod request;
mod skip;
mod violation;

pub use request::Parser;
pub(crate) use request::{MAX_REQUEST_BYTES, WORD_BYTES};
pub(crate) use skip::Skip;
pub use violation::Violation;
