//! Reverse proxies: the path prefix, and the headers that describe the client's own request.
//!
//! Any client can send these headers, so they count only on connections from a trusted proxy. Each proxy appends the
//! address of its peer to the list that it received. So the client is the last address that is no trusted proxy, and
//! everything before it may be forged.

use std::net::{IpAddr, SocketAddr};

use ipnet::IpNet;
use poem::Request;
use poem::http::{HeaderMap, HeaderValue, Uri, header};

use super::hosts::Authority;
use crate::api::http::codec::Refusal;
use crate::platform::net::parse_network;
use crate::service::Forwarded;

/// Maximum length of a base path.
const MAX_BASE_PATH_BYTES: usize = 200;

/// Maximum number of forwarded addresses that are read.
const MAX_HOPS: usize = 16;

/// The first segments of the API's paths.
const API_ROOTS: [&str; 6] = ["v1", "docs", "openapi.json", "metrics", "healthz", "readyz"];

/// The reverse proxies in front of a listener. The default is none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Proxies {
    trusted: Vec<IpNet>,
    base_path: String,
}

impl Proxies {
    /// Trusts a comma-separated list of addresses and networks.
    pub(crate) fn trusting(list: &str) -> Result<Proxies, String> {
        let network = |entry: &str| {
            parse_network(entry).ok_or_else(|| {
                format!("{entry:?} is not an IP address or network, such as 10.0.0.7 or 10.0.0.0/8")
            })
        };
        let entries = list.split(',').map(str::trim).filter(|entry| !entry.is_empty());
        Ok(Proxies { trusted: entries.map(network).collect::<Result<_, _>>()?, base_path: String::new() })
    }

    /// Sets the base path. Requests arrive with it or without, so its first segment must not be one of the API's, nor
    /// one that `is_taken`.
    pub(crate) fn below(self, path: &str, is_taken: fn(&str) -> bool) -> Result<Proxies, String> {
        let base_path = parse_base_path(path)?;
        match base_path.split('/').nth(1) {
            Some(root) if API_ROOTS.contains(&root) || is_taken(root) => {
                Err(format!("Kvorum uses /{root} itself; choose another path, such as /kv"))
            }
            _ => Ok(Proxies { base_path, ..self }),
        }
    }

    /// Removes the base path from a request, and attaches a [`Forwarded`] if a proxy is involved.
    pub(super) fn resolve(&self, request: &mut Request) -> Result<(), Refusal> {
        let mut forwarded = match peer(request) {
            Some(peer) if self.trusts(peer) => self.read(request.headers())?,
            _ if self.base_path.is_empty() => return Ok(()),
            _ => Forwarded::default(),
        };
        if !self.base_path.is_empty() {
            forwarded.base_path.clone_from(&self.base_path);
            if let Some(uri) = strip(request.uri(), &self.base_path) {
                *request.uri_mut() = uri;
            }
        }
        request.extensions_mut().insert(forwarded);
        Ok(())
    }

    fn trusts(&self, address: IpAddr) -> bool {
        self.trusted.iter().any(|network| network.contains(&address.to_canonical()))
    }

    fn read(&self, headers: &HeaderMap) -> Result<Forwarded, Refusal> {
        let first = |name| elements(headers, name).next();
        let standard = |name| parameter(first("forwarded")?, name);
        let host = first("x-forwarded-host").or_else(|| standard("host"));
        if host.is_some_and(|host| Authority::parse(host).is_none()) {
            return Err(Refusal::invalid("the host in X-Forwarded-Host or Forwarded is malformed"));
        }
        let scheme = first("x-forwarded-proto").or_else(|| standard("proto"));
        let prefix = first("x-forwarded-prefix").filter(|_| self.base_path.is_empty());
        let base_path = parse_base_path(prefix.unwrap_or_default())
            .map_err(|reason| Refusal::invalid(format!("X-Forwarded-Prefix: {reason}")))?;
        Ok(Forwarded {
            client: self.client(headers),
            host: host.map(str::to_owned),
            is_https: scheme.is_some_and(|scheme| scheme.eq_ignore_ascii_case("https")),
            base_path,
        })
    }

    fn client(&self, headers: &HeaderMap) -> Option<IpAddr> {
        let standard =
            elements(headers, "forwarded").map(|element| parameter(element, "for").unwrap_or_default());
        match (self.last_untrusted(elements(headers, "x-forwarded-for")), self.last_untrusted(standard)) {
            // A proxy that writes one header passes the other on from the client. Either may be the forged one.
            (Some(one), Some(other)) if one != other => None,
            (one, other) => one.or(other),
        }
    }

    /// Follows `hops` backwards through trusted proxies. Stops at an entry that is no address, such as `unknown`.
    fn last_untrusted<'a>(&self, hops: impl DoubleEndedIterator<Item = &'a str>) -> Option<IpAddr> {
        let mut client = None;
        for address in hops.rev().take(MAX_HOPS).map_while(parse_address) {
            client = Some(address);
            if !self.trusts(address) {
                break;
            }
        }
        client
    }
}

/// What proxies report about a resolved request.
pub(super) fn forwarded(request: &Request) -> &Forwarded {
    static DIRECT: Forwarded =
        Forwarded { client: None, host: None, is_https: false, base_path: String::new() };
    request.extensions().get().unwrap_or(&DIRECT)
}

/// The address of the client of a resolved request.
pub(super) fn client_address(request: &Request) -> Option<IpAddr> {
    forwarded(request).client.or_else(|| peer(request))
}

/// Moves the target of a redirect below `base_path`. All redirects lead to paths of this server.
pub(super) fn relocate(headers: &mut HeaderMap, base_path: &str) {
    if !base_path.is_empty()
        && let Some(location) = headers.get_mut(header::LOCATION)
        && let Ok(below) = HeaderValue::from_bytes(&[base_path.as_bytes(), location.as_bytes()].concat())
    {
        *location = below;
    }
}

fn peer(request: &Request) -> Option<IpAddr> {
    request.remote_addr().as_socket_addr().map(SocketAddr::ip)
}

/// The comma-separated elements of all lines of a header. Neither an open quote nor invalid UTF-8 from a client hides
/// the element that a proxy appends.
fn elements<'a>(headers: &'a HeaderMap, name: &'static str) -> impl DoubleEndedIterator<Item = &'a str> {
    let elements =
        headers.get_all(name).into_iter().flat_map(|line| line.as_bytes().split(|byte| *byte == b','));
    elements
        .map(|element| str::from_utf8(element).unwrap_or("?").trim())
        .filter(|element| !element.is_empty())
}

/// A parameter of an element of `Forwarded` (RFC 7239).
fn parameter<'a>(element: &'a str, name: &str) -> Option<&'a str> {
    let mut pairs = element.split(';').filter_map(|pair| pair.trim().split_once('='));
    pairs.find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value.trim_matches('"'))
}

/// Parses an address with or without brackets and port.
fn parse_address(text: &str) -> Option<IpAddr> {
    let with_port = text.parse().map(|address: SocketAddr| address.ip());
    let address = with_port.or_else(|_| text.trim_matches(['[', ']']).parse());
    address.ok().map(|address| address.to_canonical())
}

/// Validates a base path, and drops its trailing slash.
fn parse_base_path(text: &str) -> Result<String, String> {
    let path = text.strip_suffix('/').unwrap_or(text);
    let is_segment = |segment: &str| {
        !matches!(segment, "" | "." | "..")
            && segment.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte))
    };
    let mut segments = path.split('/');
    if path.len() <= MAX_BASE_PATH_BYTES && segments.next() == Some("") && segments.all(is_segment) {
        return Ok(path.to_owned());
    }
    Err(format!(
        "expected a path such as /kv, of at most {MAX_BASE_PATH_BYTES} bytes, with letters, digits and -._~ after each slash"
    ))
}

/// `uri` without `base_path`; `None` if it is not below that path.
fn strip(uri: &Uri, base_path: &str) -> Option<Uri> {
    let rest = uri.path_and_query()?.as_str().strip_prefix(base_path)?;
    let target = match rest.bytes().next() {
        Some(b'/') => rest.parse(),
        Some(b'?') | None => format!("/{rest}").parse(),
        Some(_) => return None,
    };
    let mut parts = uri.clone().into_parts();
    parts.path_and_query = Some(target.ok()?);
    Uri::from_parts(parts).ok()
}
