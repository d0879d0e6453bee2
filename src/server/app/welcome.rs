//! The last lines of a start on a terminal, which tell a person where to go on.

use std::io::{self, IsTerminal, Write};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{self, Path};

use crate::api::ui;
use crate::platform::telemetry::Format;
use crate::platform::text::shell_quoted;
use crate::server::config::Config;

/// The bound addresses of a node.
pub(super) struct Welcome {
    pub(super) http: Option<SocketAddr>,
    pub(super) redis: Option<ui::Redis>,
}

impl Welcome {
    /// Prints nothing where a program may read the log. There is a `user` if clients must log in.
    pub(super) fn print(&self, config: &Config, user: Option<&str>) {
        if config.telemetry.format != Format::Text || !io::stderr().is_terminal() {
            return;
        }
        let mut text =
            format!("\nKvorum {} is running. Press Ctrl+C to stop it.\n\n", env!("CARGO_PKG_VERSION"));
        if let Some(address) = self.http {
            let scheme = if config.http.tls.is_some() { "https" } else { "http" };
            let url = format!("{scheme}://{}", reachable(address));
            text += &format!("  Web UI       {url}\n  Swagger UI   {url}/docs\n");
        }
        match (self.redis, config.resp.listen) {
            (Some(redis), _) => text += &format!("  Redis        {}\n", redis_cli(redis, user)),
            (None, Some(taken)) => {
                text += &format!(
                    "  Redis        off, because port {} is in use: add --set resp.listen=127.0.0.1:PORT\n",
                    taken.port()
                );
            }
            (None, None) => {}
        }
        text += &format!("  Data         {}\n\n", absolute(&config.data_dir));
        // One write, so that no log line comes between. The terminal may be gone.
        _ = io::stderr().write_all(text.as_bytes());
    }
}

fn redis_cli(redis: ui::Redis, user: Option<&str>) -> String {
    let address = reachable(redis.address);
    let host =
        if address.ip() == Ipv4Addr::LOCALHOST { String::new() } else { format!(" -h {}", address.ip()) };
    let tls = if redis.is_encrypted { " --tls" } else { "" };
    let login = user.map(|user| format!(" --user {} --askpass", shell_quoted(user))).unwrap_or_default();
    format!("redis-cli{host} -p {}{tls}{login}", address.port())
}

/// Browsers reject a wildcard address.
fn reachable(mut address: SocketAddr) -> SocketAddr {
    if address.ip().is_unspecified() {
        address.set_ip(if address.is_ipv4() {
            Ipv4Addr::LOCALHOST.into()
        } else {
            Ipv6Addr::LOCALHOST.into()
        });
    }
    address
}

fn absolute(directory: &Path) -> String {
    path::absolute(directory).as_deref().unwrap_or(directory).display().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_has_the_options_that_the_port_needs() {
        let port =
            |address: &str, is_encrypted| ui::Redis { address: address.parse().unwrap(), is_encrypted };
        assert_eq!(redis_cli(port("0.0.0.0:6379", false), None), "redis-cli -p 6379");
        assert_eq!(redis_cli(port("[::]:7", true), None), "redis-cli -h ::1 -p 7 --tls");
        assert_eq!(
            redis_cli(port("10.0.0.5:7", false), Some("admin")),
            "redis-cli -h 10.0.0.5 -p 7 --user admin --askpass"
        );
    }
}
