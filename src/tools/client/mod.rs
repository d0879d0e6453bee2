//! The client side of a connection: URLs, TLS, and the commands and replies of RESP2.
//!
//! `header` is the only parser of RESP here. `reader` builds values and commands on it from a blocking source, and
//! [`Scanner`] finds the ends of replies without I/O or allocation. This layer opens no socket: its users differ in
//! timeouts and in blocking.

mod command;
mod header;
mod pinned;
mod reader;
mod tls;
mod url;

pub(crate) use command::{Cmd, cmd};
pub(crate) use header::{ErrorKind, ErrorReply, Header, Malformed, Scanner};
pub(crate) use reader::{Value, read_command, read_line, read_value};
pub(crate) use tls::{InvalidTls, TlsFiles};
pub(crate) use url::{Address, REDIS_PORT, encoded};
