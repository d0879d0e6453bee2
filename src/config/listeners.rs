//! Converts and checks the settings of the listeners for clients.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use super::error::{Invalid, invalid};
use super::raw::Raw;
use crate::net::TlsFiles;
use crate::service::Consistencies;
use crate::{http, raft, resp, ui};

pub(super) fn address_of(key: &'static str, text: &str) -> Result<SocketAddr, Invalid> {
    SocketAddr::from_str(text)
        .map_err(|_| invalid(key, "expected an IP address and a port, such as 127.0.0.1:8080 or [::1]:8080"))
}

pub(super) fn http_of(
    raw: &super::raw::Http,
    ops: &super::raw::Ops,
    advertise: &str,
) -> Result<http::Config, Invalid> {
    let listen = address_of("http.listen", &raw.listen)?;
    let ops_listen = if ops.listen.is_empty() { None } else { Some(address_of("ops.listen", &ops.listen)?) };
    let default_consistency = Consistencies::named(&raw.default_consistency)
        .ok_or_else(|| invalid("http.default_consistency", "expected linearizable, lease or stale"))?;
    let mut hosts = http::Hosts::parse(&raw.allowed_hosts).map_err(|entry| {
        invalid(
            "http.allowed_hosts",
            format!("{entry:?} is not a host name, such as kv.example.com or *.example.com"),
        )
    })?;
    // The name by which other members know this one; an address needs no place in the list.
    hosts.add(advertise.rsplit_once(':').map_or("", |(host, _)| host));
    let max_connections = usize::try_from(raw.max_connections).unwrap_or(usize::MAX);
    let proxies = http::Proxies::trusting(&raw.trusted_proxies)
        .map_err(|reason| invalid("http.trusted_proxies", reason))?
        .below(&raw.base_path, ui::Pages::has_root)
        .map_err(|reason| invalid("http.base_path", reason))?;
    Ok(http::Config {
        listen,
        hosts,
        proxies,
        ops_listen,
        default_consistency,
        max_connections,
        header_timeout: Duration::from_millis(raw.header_timeout_ms),
        body_timeout: Duration::from_millis(raw.body_timeout_ms),
        idle_timeout: Duration::from_millis(raw.idle_timeout_ms),
        tls: listener_tls_of(
            "http.tls_cert_file",
            [&raw.tls_cert_file, &raw.tls_key_file, &raw.tls_client_ca_file],
        )?,
    })
}

pub(super) fn resp_of(
    Raw { resp: raw, kubernetes, proxy_protocol, .. }: &Raw,
) -> Result<resp::Config, Invalid> {
    // A balancer spreads the clients of one host over all members, so that they look like one client.
    let has_balancer =
        kubernetes.leave || !kubernetes.leader_label.is_empty() || !proxy_protocol.from.is_empty();
    let defaults = resp::Config::default();
    let (listen, may_be_taken) = match raw.listen.as_str() {
        "" => (None, false),
        "auto" => (defaults.listen, true),
        address => (Some(address_of("resp.listen", address)?), false),
    };
    let default_consistency = Consistencies::named(&raw.default_consistency)
        .ok_or_else(|| invalid("resp.default_consistency", "expected linearizable, lease or stale"))?;
    let cluster_listen = match raw.cluster_listen.as_str() {
        "" => None,
        "auto" => listen.map(resp::Config::default_cluster_listen),
        address => listen.and(Some(address_of("resp.cluster_listen", address)?)),
    };
    let names = raw.sentinel_names.split(',').map(str::trim).filter(|name| !name.is_empty());
    Ok(resp::Config {
        listen,
        advertise: advertised_of("resp.advertise", &raw.advertise)?,
        cluster_listen,
        cluster_advertise: advertised_of("resp.cluster_advertise", &raw.cluster_advertise)?,
        cluster_mode: raw.cluster_mode,
        sentinel_names: names.map(str::to_owned).collect(),
        anonymous_handshake: raw.anonymous_handshake,
        may_be_taken,
        default_consistency,
        max_connections: usize::try_from(raw.max_connections).unwrap_or(usize::MAX),
        idle_timeout: Some(raw.idle_timeout_ms).filter(|ms| *ms > 0).map(Duration::from_millis),
        send_timeout: Duration::from_millis(raw.send_timeout_ms),
        tls: listener_tls_of(
            "resp.tls_cert_file",
            [&raw.tls_cert_file, &raw.tls_key_file, &raw.tls_client_ca_file],
        )?,
        unix_socket: path_of(&raw.unix_socket),
        unix_socket_mode: socket_mode_of(&raw.unix_socket_mode)?,
        close_on_unknown_outcome: raw.close_on_unknown_outcome,
        glide_replicas: raw.glide_replicas && !has_balancer,
        notifies_by_shard: match raw.cluster_notifications.as_str() {
            "all" => false,
            "shard" => true,
            _ => return Err(invalid("resp.cluster_notifications", "expected all or shard")),
        },
        has_shared_master: match raw.sentinel_master.as_str() {
            "self" => false,
            "shared" => true,
            _ => return Err(invalid("resp.sentinel_master", "expected self or shared")),
        },
        ..defaults
    })
}

fn advertised_of(key: &'static str, address: &str) -> Result<Option<String>, Invalid> {
    if address.is_empty() {
        return Ok(None);
    }
    raft::check_address(address).map_err(|what| invalid(key, format!("{address} {what}")))?;
    Ok(Some(address.to_owned()))
}

/// The files of a listener for clients: certificate, key, authorities of clients. `cert` is the setting for the first.
fn listener_tls_of(cert: &'static str, files: [&String; 3]) -> Result<Option<TlsFiles>, Invalid> {
    let files = files.map(|file| Some(PathBuf::from(file)).filter(|path| !path.as_os_str().is_empty()));
    match files {
        [Some(cert), Some(key), client_ca] => Ok(Some(TlsFiles { cert, key, client_ca })),
        [None, None, None] => Ok(None),
        _ => Err(invalid(cert, "TLS requires both a certificate and its key")),
    }
}

/// `None` for an empty setting.
pub(super) fn path_of(text: &str) -> Option<PathBuf> {
    (!text.is_empty()).then(|| PathBuf::from(text))
}

fn socket_mode_of(text: &str) -> Result<u16, Invalid> {
    let mode = match text {
        "" | "0" => Some(0o600),
        digits => u16::from_str_radix(digits, 8).ok().filter(|mode| *mode <= 0o777),
    };
    mode.ok_or_else(|| invalid("resp.unix_socket_mode", "expected octal digits, such as 660"))
}
