//! The Redis serialization protocol: requests in, replies out. Bytes only: no I/O, and no command is known here.

mod output;
mod request;
mod words;

pub(crate) use output::{Output, Protocol};
pub(crate) use request::{MAX_BULK_BYTES, MAX_REQUEST_BYTES, WORD_BYTES};
pub use request::{Parser, Request, Requests, Violation};
