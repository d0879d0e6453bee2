//! The input and the output of a command.

mod args;
mod double;
mod failure;
mod full_store;
mod output;
mod request;
mod tokens;
mod words;

pub use args::integer;
pub(crate) use args::{Args, float, lenient_float};
pub(crate) use double::Double;
pub(crate) use failure::Failure;
pub(crate) use output::{Output, Protocol, Tail, WriteElement, error_code};
pub(crate) use request::Span;
pub use request::{Request, Requests};
pub(crate) use tokens::{Token, Tokens};
pub(crate) use words::split_words;
