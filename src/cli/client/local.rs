//! The socket in a data directory.

use std::os::unix::net::UnixStream;
use std::path::Path;

use crate::cli::exit::{Exit, Failure};
use crate::platform::disk::connect_at;
use crate::storage::directory::ADMIN_SOCKET;

/// Whether a node listens to the socket in `directory`.
pub(crate) fn is_there(directory: &Path) -> bool {
    connect(directory).is_ok()
}

/// The name of the socket, for errors, and a connection to it.
pub(super) fn connect(directory: &Path) -> Result<(String, UnixStream), Failure> {
    let name = directory.join(ADMIN_SOCKET).display().to_string();
    let socket = connect_at(directory, ADMIN_SOCKET)
        .map_err(|error| Failure::new(Exit::Unreachable, format!("cannot connect to {name}: {error}")))?;
    Ok((name, socket))
}
