//! The Redis serialization protocol: bytes to requests. No I/O, and no command is known here.

mod request;

pub(crate) use request::{MAX_REQUEST_BYTES, WORD_BYTES};
pub use request::{Parser, Violation};
