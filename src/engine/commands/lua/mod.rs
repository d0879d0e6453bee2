//! The interpreter of scripts and functions: Lua 5.1 with the libraries and conversions of Redis 7.2.
//!
//! ```text
//! run -> script -> library function -> context -> Host
//!          '-> reply -> Output
//! ```
//!
//! Invariants:
//! * Every loop reaches [`Host::check`]: Lua code through a hook, library functions by counting their steps.
//! * A [`Stop`] passes every `pcall`, `xpcall` and coroutine, and the Lua state is dropped after it.
//! * The Lua heap, the buffers of library functions and the reply each stay within the memory limit.
//! * A script changes nothing that a later script can read. A function changes only the local variables of its library.
//!
//! Lua's parser and a single instruction cannot be interrupted. Their time depends on the size of the source and on the
//! memory limit. The calling thread needs a stack of 64 MiB.

mod call;
mod context;
mod fault;
mod functions;
mod host;
mod interpreter;
mod library;
mod register;
mod reply;
mod sandbox;
mod settings;
mod source;
#[cfg(test)]
mod tests;

pub(crate) use functions::{FunctionCall, declarations, run_function};
pub(crate) use host::{Host, Stop};
pub(crate) use interpreter::{Invocation, compile, run};
pub(crate) use source::{Header, header, library_name, load_error};
