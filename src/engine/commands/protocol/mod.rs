//! The input and the output of a command.

mod args;
mod double;
mod failure;
mod full_store;
mod output;
mod request;
mod tokens;
mod words;

pub(crate) use args::{Args, float, integer, lenient_float};
pub(crate) use double::Double;
pub(crate) use failure::Failure;
pub(crate) use output::{Output, Protocol, Tail, WriteElement, error_code};
pub(crate) use request::Request;
pub use request::Requests;
pub(crate) use request::Span;
pub(crate) use tokens::{Token, Tokens};
pub(crate) use words::split_words;
