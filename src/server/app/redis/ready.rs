//! Tells test fixtures and systemd that the server is ready, in the ways of Redis.

use std::ffi::OsStr;
use std::io::{self, Write};
use std::os::unix::net::{SocketAddr, UnixDatagram};

use time::macros::format_description;

use crate::platform::clock::{Clock, SystemClock};
use crate::platform::text::date;
use crate::server::config::RedisServer;

/// As in the log of Redis.
const TIME: date::Format =
    format_description!("[day] [month repr:short] [year] [hour]:[minute]:[second].[subsecond digits:3]");

pub(crate) fn announce_ready(server: &RedisServer) {
    tracing::info!("Ready to accept connections");
    let time = date::format(SystemClock.wall().0, TIME);
    let listener = if server.endpoints.is_empty() { "unix" } else { "tcp" };
    // Standard output may be closed.
    _ = writeln!(io::stdout(), "{}:M {time} * Ready to accept connections {listener}", std::process::id());
    notify(server, "STATUS=Ready to accept connections\nREADY=1\n");
}

/// Sends a message of `sd_notify`, if the server is supervised.
pub(super) fn notify(server: &RedisServer, message: &str) {
    let Some(name) = &server.notify_socket else { return };
    let send = || UnixDatagram::unbound()?.send_to_addr(message.as_bytes(), &address(name)?);
    if let Err(error) = send() {
        tracing::warn!(%error, "cannot notify systemd at NOTIFY_SOCKET");
    }
}

fn address(name: &OsStr) -> io::Result<SocketAddr> {
    #[cfg(target_os = "linux")]
    if let Some(name) = name.as_encoded_bytes().strip_prefix(b"@") {
        use std::os::linux::net::SocketAddrExt;
        return SocketAddr::from_abstract_name(name);
    }
    SocketAddr::from_pathname(name)
}
