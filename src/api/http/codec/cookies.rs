//! The session cookie of a browser.
//!
//! | attribute | keeps out |
//! |---|---|
//! | `HttpOnly` | scripts |
//! | `SameSite=Strict` | requests that pages of other sites ask for |
//! | `Secure` and the prefix `__Host-`, over HTTPS | plain connections, and other hosts of the domain that would set one |
//!
//! Below a base path the cookie is limited to that path, so other applications on the host do not receive it.
//!
//! Behind a proxy that speaks HTTPS, the browser's `Origin` and the proxy's `X-Forwarded-Proto` show the scheme. A
//! client that forges them only gets a stricter cookie.

use cookie::{Cookie, SameSite, time};
use poem::http::{HeaderMap, HeaderName, HeaderValue, header};

use crate::service::SessionChange;

/// The name over plain HTTP.
pub(crate) const SESSION: &str = "kvorum_session";

/// The name over HTTPS.
const SECURE_SESSION: &str = "__Host-kvorum_session";

/// The name over HTTPS below a base path. Browsers accept `__Host-` only with `Path=/`.
const SCOPED_SESSION: &str = "__Secure-kvorum_session";

const FORWARDED_PROTO: HeaderName = HeaderName::from_static("x-forwarded-proto");

/// The session cookie of a request. The one for HTTPS goes first, because it is harder for others to set.
pub(crate) fn session<'a>(headers: &'a HeaderMap, base_path: &str) -> Option<&'a str> {
    find(headers, secure_name(base_path)).or_else(|| find(headers, SESSION))
}

fn secure_name(base_path: &str) -> &'static str {
    if base_path.is_empty() { SECURE_SESSION } else { SCOPED_SESSION }
}

/// The value of a cookie. Cookies of other programs on the same host may hold any bytes.
fn find<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    let lines = headers.get_all(header::COOKIE).into_iter();
    let pairs = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    let mut cookies = pairs.filter_map(|pair| Cookie::parse(str::from_utf8(pair).ok()?).ok());
    cookies.find(|cookie| cookie.name() == name)?.value_raw()
}

/// Whether the client of a request sees HTTPS.
pub(crate) fn is_secure(headers: &HeaderMap) -> bool {
    let begins = |name, start: &[u8]| {
        headers.get(name).is_some_and(|value| value.as_bytes().to_ascii_lowercase().starts_with(start))
    };
    // A browser sends these cookies only over HTTPS, even if the request names no origin.
    let shows_secure = || [SECURE_SESSION, SCOPED_SESSION].iter().any(|name| find(headers, name).is_some());
    begins(header::ORIGIN, b"https://") || begins(FORWARDED_PROTO, b"https") || shows_secure()
}

/// Sets or deletes the session cookie of a browser.
pub(crate) fn set_session(headers: &mut HeaderMap, change: &SessionChange, is_secure: bool, base_path: &str) {
    let path = if base_path.is_empty() { "/" } else { base_path };
    let name = if is_secure { secure_name(base_path) } else { SESSION };
    let (value, age_s) = match change {
        SessionChange::Begin { token, keep, .. } => (token.0.as_str(), keep.map(|keep| keep.as_secs())),
        SessionChange::End => ("", Some(0)),
    };
    let mut cookie = Cookie::build((name, value))
        .path(path)
        .http_only(true)
        .same_site(SameSite::Strict)
        .secure(is_secure)
        .build();
    cookie.set_max_age(age_s.map(|age_s| time::Duration::seconds(i64::try_from(age_s).unwrap_or(i64::MAX))));
    if let Ok(mut cookie) = HeaderValue::try_from(cookie.to_string()) {
        cookie.set_sensitive(true);
        headers.append(header::SET_COOKIE, cookie);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn headers(pairs: &[(HeaderName, &'static str)]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for (name, value) in pairs {
            headers.append(name, HeaderValue::from_static(value));
        }
        headers
    }

    #[test]
    fn the_session_is_found_among_cookies() {
        let cookies = |values: &[&'static str]| {
            headers(&values.iter().map(|v| (header::COOKIE, *v)).collect::<Vec<_>>())
        };
        let found = |values: &[&'static str]| session(&cookies(values), "").map(str::to_owned);
        assert_eq!(found(&["a=1; kvorum_session=x; b=2"]).as_deref(), Some("x"));
        assert_eq!(found(&["a=1", "kvorum_session=x=y"]).as_deref(), Some("x=y"));
        assert_eq!(found(&["kvorum_session=x; __Host-kvorum_session=y"]).as_deref(), Some("y"));
        for none in [&[][..], &["a=1"], &["kvorum_sessions=x"], &["kvorum_session"], &["x_kvorum_session=1"]]
        {
            assert_eq!(found(none), None, "{none:?}");
        }
    }

    #[test]
    fn a_cookie_is_for_this_host_and_no_script() {
        let set = |change: &SessionChange, is_secure| {
            let mut headers = HeaderMap::new();
            set_session(&mut headers, change, is_secure, "");
            headers[header::SET_COOKIE].to_str().expect("ASCII").to_owned()
        };
        let session = crate::model::CredentialId(7);
        let begin = |keep| SessionChange::Begin { session, token: "t".into(), keep };
        assert_eq!(set(&begin(None), false), "kvorum_session=t; HttpOnly; SameSite=Strict; Path=/");
        assert_eq!(
            set(&begin(Some(Duration::from_secs(60))), true),
            "__Host-kvorum_session=t; HttpOnly; SameSite=Strict; Secure; Path=/; Max-Age=60"
        );
        assert_eq!(
            set(&SessionChange::End, false),
            "kvorum_session=; HttpOnly; SameSite=Strict; Path=/; Max-Age=0"
        );
        assert!(is_secure(&headers(&[(header::ORIGIN, "https://kv.example.com")])));
        assert!(is_secure(&headers(&[(FORWARDED_PROTO, "https")])));
        assert!(!is_secure(&headers(&[(header::ORIGIN, "http://https.example.com")])));
        assert!(is_secure(&headers(&[(header::COOKIE, "a=1; __Host-kvorum_session=x")])));
        assert!(!is_secure(&headers(&[(header::COOKIE, "a=__Host-kvorum_session")])));
    }
}
