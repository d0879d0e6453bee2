//! Puts together the settings of the listeners for clients.

use std::path::PathBuf;

use super::error::{Invalid, invalid};
use super::read::{self, Listen};
use super::table::Sections;
use crate::api::{http, resp, ui};
use crate::platform::net::TlsFiles;

pub(super) fn http_of(Sections { http, ops, peer, .. }: &Sections) -> Result<http::Config, Invalid> {
    let mut hosts = http.allowed_hosts.clone();
    // The name by which other members know this one; an address needs no place in the list.
    hosts.add(peer.advertised_host());
    let proxies = http.trusted_proxies.clone().below(&http.base_path, ui::Pages::has_root);
    Ok(http::Config {
        listen: http.listen,
        hosts,
        proxies: read::at("http.base_path", proxies)?,
        ops_listen: ops.listen,
        default_consistency: http.default_consistency,
        max_connections: http.max_connections,
        header_timeout: http.header_timeout_ms,
        body_timeout: http.body_timeout_ms,
        idle_timeout: http.idle_timeout_ms,
        tls: tls_of(
            "http.tls_cert_file",
            [&http.tls_cert_file, &http.tls_key_file, &http.tls_client_ca_file],
        )?,
    })
}

pub(super) fn resp_of(
    Sections { resp, kubernetes, proxy_protocol, .. }: &Sections,
) -> Result<resp::Config, Invalid> {
    // A balancer spreads the clients of one host over all members, so that they look like one client.
    let has_balancer =
        kubernetes.leave || kubernetes.leader_label.is_some() || !proxy_protocol.from.is_empty();
    let defaults = resp::Config::default();
    let listen = match resp.listen {
        Listen::Off => None,
        Listen::Auto => defaults.listen,
        Listen::At(address) => Some(address),
    };
    let cluster_listen = match resp.cluster_listen {
        Listen::Off => None,
        Listen::Auto => listen.map(resp::Config::default_cluster_listen),
        Listen::At(address) => listen.and(Some(address)),
    };
    Ok(resp::Config {
        listen,
        may_be_taken: resp.listen == Listen::Auto,
        advertise: resp.advertise.clone(),
        cluster_listen,
        cluster_advertise: resp.cluster_advertise.clone(),
        cluster_mode: resp.cluster_mode,
        sentinel_names: resp.sentinel_names.clone(),
        anonymous_handshake: resp.anonymous_handshake,
        default_consistency: resp.default_consistency,
        max_connections: resp.max_connections,
        idle_timeout: resp.idle_timeout_ms,
        send_timeout: resp.send_timeout_ms,
        tls: tls_of(
            "resp.tls_cert_file",
            [&resp.tls_cert_file, &resp.tls_key_file, &resp.tls_client_ca_file],
        )?,
        unix_socket: resp.unix_socket.clone(),
        unix_socket_mode: resp.unix_socket_mode,
        close_on_unknown_outcome: resp.close_on_unknown_outcome,
        glide_replicas: resp.glide_replicas && !has_balancer,
        notifies_by_shard: resp.cluster_notifications == "shard",
        has_shared_master: resp.sentinel_master == "shared",
        ..defaults
    })
}

/// The files of a listener: certificate, key, authorities of clients. `cert` is the setting for the first.
fn tls_of(cert: &'static str, files: [&Option<PathBuf>; 3]) -> Result<Option<TlsFiles>, Invalid> {
    match files.map(Option::clone) {
        [Some(cert), Some(key), client_ca] => Ok(Some(TlsFiles { cert, key, client_ca })),
        [None, None, None] => Ok(None),
        _ => Err(invalid(cert, "TLS requires both a certificate and its key")),
    }
}
