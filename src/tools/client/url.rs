//! Parses Redis URLs, and encodes the parts of HTTP URLs.

use std::ffi::OsStr;
use std::net::Ipv6Addr;
use std::os::unix::ffi::OsStrExt;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, percent_encode};

/// The default port for Redis clients.
pub(crate) const REDIS_PORT: u16 = 6379;

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'~');

/// The parts of a Redis URL.
#[derive(Clone, Default)]
pub(crate) struct Address {
    /// An IPv6 address has no brackets.
    pub(crate) host: String,
    pub(crate) port: u16,
    pub(crate) is_encrypted: bool,
    pub(crate) user: Option<String>,
    pub(crate) password: Option<String>,
    pub(crate) database: Option<u32>,
}

impl Address {
    /// Parses `redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE]`.
    pub(crate) fn parse(url: &str) -> Option<Address> {
        // The URL standard ignores these characters.
        let url = url.replace(['\t', '\r', '\n'], "");
        // One of these in a password would turn its beginning into the port.
        let (scheme, rest) = url.split_once("://").filter(|_| !url.contains(['?', '#']))?;
        let is_encrypted = match scheme.to_ascii_lowercase().as_str() {
            "redis" | "valkey" => false,
            "rediss" | "valkeys" => true,
            _ => return None,
        };
        let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
        let (login, socket) = authority.rsplit_once('@').unwrap_or(("", authority));
        let (user, password) = login.split_once(':').unwrap_or((login, ""));
        let (host, port) = socket.rsplit_once(':').filter(|_| !socket.ends_with(']')).unwrap_or((socket, ""));
        let decode = |text| percent_decode_str(text).decode_utf8().map(String::from);
        Some(Address {
            host: parse_host(host).filter(|host| !["", "0.0.0.0", "::"].contains(&host.as_str()))?,
            port: non_empty(port)
                .map_or(Ok(REDIS_PORT), str::parse)
                .ok()
                .filter(|_| !port.starts_with('+'))?,
            is_encrypted,
            user: non_empty(user).map(decode).transpose().ok()?,
            password: non_empty(password).map(decode).transpose().ok()?,
            database: non_empty(path.trim_matches('/')).map(str::parse).transpose().ok()?,
        })
    }
}

/// Bytes, percent-encoded.
pub(crate) fn encoded(bytes: &OsStr) -> String {
    percent_encode(bytes.as_bytes(), ESCAPED).to_string()
}

fn parse_host(host: &str) -> Option<String> {
    match host.strip_prefix('[') {
        Some(rest) => Some(rest.strip_suffix(']')?.parse::<Ipv6Addr>().ok()?.to_string()),
        None => (!host.contains([' ', ':', '<', '>', '[', '\\', ']', '^', '|'])).then(|| host.to_owned()),
    }
}

fn non_empty(text: &str) -> Option<&str> {
    (!text.is_empty()).then_some(text)
}

#[cfg(test)]
mod tests {
    use redis::{ConnectionAddr, IntoConnectionInfo};

    use super::*;

    /// Goal: a URL means the same as in the `redis` crate.
    #[test]
    fn urls_are_parsed_as_by_a_redis_client() {
        for start in ["redis://", "REDISS://", "valkey://", "valkeys://", "http://"] {
            for login in ["", "@", "a@", "a:@", ":b@", "a%40:b:c@ é%2F%@", ":%FF@", ":b/c@"] {
                for end in
                    ",H,h:,h:1/,h//2/,h/x,h:+1,h:65536,:1,a b,[0::1],[::1]:2/3,[::],::1,0.0.0.0".split(',')
                {
                    let url = format!("{start}{login}{end}");
                    let info = url.as_str().into_connection_info().ok();
                    assert_eq!(Address::parse(&url).is_some(), info.is_some(), "{url}");
                    let Some((own, info)) = Address::parse(&url).zip(info) else { continue };
                    assert_eq!(format!("{}:{}", own.host, own.port), info.addr().to_string(), "{url}");
                    assert_eq!(own.is_encrypted, matches!(info.addr(), ConnectionAddr::TcpTls { .. }));
                    assert_eq!(own.user.as_deref(), info.redis_settings().username(), "{url}");
                    assert_eq!(own.password.as_deref(), info.redis_settings().password(), "{url}");
                    assert_eq!(i64::from(own.database.unwrap_or(0)), info.redis_settings().db(), "{url}");
                }
            }
        }
    }
}
