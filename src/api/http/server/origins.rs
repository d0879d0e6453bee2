//! The origins whose pages may call the API (CORS).
//!
//! Such a page has only the rights of the token that it sends. No response allows credentials, so a browser shows the
//! page no response to a request with a cookie. The router ignores cookies too, because a simple request is sent anyway.

use poem::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use poem::{Request, Response};

use super::hosts::Authority;

/// Seconds for which a browser may keep the response to a preflight. Each request is checked again.
const PREFLIGHT_MAX_AGE_S: u32 = 7_200;

/// The value of `http.allowed_origins`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Origins(Vec<String>);

impl Origins {
    /// Reads origins with commas between them. `*` stands for all.
    pub(crate) fn parse(list: &str) -> Result<Origins, String> {
        let entries = list.split(',').map(str::trim).filter(|entry| !entry.is_empty());
        let origins = entries.map(|entry| {
            canonical(entry).ok_or_else(|| {
                format!("{entry:?} is not an origin, such as https://shop.example or http://localhost:3000")
            })
        });
        origins.collect::<Result<_, _>>().map(Origins)
    }

    /// The `Origin` of a request, if it is allowed.
    pub(super) fn allowed(&self, request: &Request) -> Option<HeaderValue> {
        if self.0.is_empty() {
            return None;
        }
        let origin = request.headers().get(header::ORIGIN)?;
        self.0.iter().any(|allowed| allowed == "*" || origin == allowed).then(|| origin.clone())
    }
}

/// The origin as a browser writes it: in lower case, and without a final slash or a default port.
fn canonical(entry: &str) -> Option<String> {
    if entry == "*" {
        return Some(entry.to_owned());
    }
    let entry = entry.strip_suffix('/').unwrap_or(entry).to_ascii_lowercase();
    let (scheme, authority) = entry.split_once("://")?;
    let is_scheme =
        !scheme.is_empty() && scheme.bytes().all(|c| c.is_ascii_alphanumeric() || b"+-.".contains(&c));
    let host = Authority::parse(authority).filter(|_| is_scheme)?.host;
    let port = match (scheme, &authority[host.len()..]) {
        ("http", ":80") | ("https", ":443") | (_, ":") => "",
        (_, port) => port,
    };
    Some(format!("{scheme}://{host}{port}"))
}

/// The response to a browser that asks whether its page may send a request. `None` for any other request.
pub(super) fn preflight(request: &Request) -> Option<Response> {
    let asked = request.headers();
    let method =
        asked.get(header::ACCESS_CONTROL_REQUEST_METHOD).filter(|_| request.method() == Method::OPTIONS)?;
    let mut response = Response::builder()
        .status(StatusCode::NO_CONTENT)
        .header(header::ACCESS_CONTROL_ALLOW_METHODS, method)
        .header(header::ACCESS_CONTROL_MAX_AGE, PREFLIGHT_MAX_AGE_S);
    if let Some(headers) = asked.get(header::ACCESS_CONTROL_REQUEST_HEADERS) {
        response = response.header(header::ACCESS_CONTROL_ALLOW_HEADERS, headers);
    }
    Some(response.finish())
}

/// Lets a page of `origin` read a response with all its headers.
pub(super) fn expose(headers: &mut HeaderMap, origin: HeaderValue) {
    headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
    headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static("*"));
    headers.append(header::VARY, HeaderValue::from_static("Origin"));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn allows(list: &str, origin: &str) -> bool {
        let request = Request::builder().header(header::ORIGIN, origin).finish();
        Origins::parse(list).expect(list).allowed(&request).is_some()
    }

    /// Goal: an origin matches however people copy it from the address bar, and no similar origin does.
    #[test]
    fn only_the_listed_origins_match() {
        let list = "HTTPS://Shop.example:443/, http://localhost:3000 ,capacitor://localhost,http://[::1]:80,";
        for origin in
            ["https://shop.example", "http://localhost:3000", "capacitor://localhost", "http://[::1]"]
        {
            assert!(allows(list, origin), "{origin}");
        }
        for origin in ["http://shop.example", "https://shop.example:8443", "https://shop.example.org", "null"]
        {
            assert!(!allows(list, origin) && !allows("", origin) && allows("*", origin), "{origin}");
        }
        for entry in [
            "shop.example",
            "https://shop.example/cart",
            "https://*.example",
            "null",
            "https://",
            "'http://a'",
        ] {
            assert!(Origins::parse(entry).is_err(), "{entry}");
        }
    }
}
