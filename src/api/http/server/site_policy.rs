//! Admission of requests: the checks that every request passes before anything else looks at it.
//!
//! A browser sends requests on behalf of any page that it shows, also to loopback and into private networks. So:
//!
//! * Requests of pages of other sites are refused, reads included. Browsers mark them by `Sec-Fetch-Site`, or by
//!   `Origin` where they do not send that (over plain HTTP to anything but loopback). Pages can set neither. Another
//!   port of the same host is another site. A person may follow a link: the other page cannot read the page that opens.
//! * A page that makes its own name point here counts as the same site, so `Host` must be a name of this server. Once
//!   everybody has to log in, any name will do: such a page has no session here.
//! * A browser's documents need a media type, and forms are refused
//!   ([`Operation::check`](super::routes::Operation::check)). For other requests the browser asks first (CORS), and
//!   the answer allows nothing. The router makes one exception, for [allowed origins](super::origins).
//!
//! The framing is checked too: exactly one `Host`, and no transfer coding but `chunked` (RFC 9112, 3.2 and 6.1). If
//! this server and a proxy before it read a request differently, one client may get what another has sent.

use poem::Request;
use poem::http::uri::Scheme;
use poem::http::{HeaderMap, HeaderName, HeaderValue, Method, Version, header};

use super::hosts::{Authority, Hosts};
use super::proxy::forwarded;
use crate::api::http::codec::Refusal;

const FETCH_SITE: HeaderName = HeaderName::from_static("sec-fetch-site");
const FETCH_MODE: HeaderName = HeaderName::from_static("sec-fetch-mode");
const FETCH_DEST: HeaderName = HeaderName::from_static("sec-fetch-dest");

/// The checks of one listener.
pub(super) struct SitePolicy {
    refuses_pages: bool,
    /// The names that are allowed in `Host`, if they are checked.
    hosts: Option<Hosts>,
}

impl SitePolicy {
    /// For the API. As long as nobody needs to log in, only the name in `Host` gives away a page that makes its own
    /// name point here.
    pub(super) fn of_api(hosts: Hosts) -> SitePolicy {
        SitePolicy { refuses_pages: true, hosts: Some(hosts) }
    }

    /// For probes, which orchestrators call by any name. Probes have nothing that a page could use.
    pub(super) fn of_probes() -> SitePolicy {
        SitePolicy { refuses_pages: true, hosts: None }
    }

    /// For a socket in the file system, which no browser opens.
    pub(super) fn of_socket() -> SitePolicy {
        SitePolicy { refuses_pages: false, hosts: None }
    }

    /// Refuses a request that must not be served. `is_open`: nobody needs to log in.
    pub(super) fn check(&self, request: &Request, is_open: bool) -> Result<(), Refusal> {
        let said = RequestOrigin::of(request.headers());
        said.check_coding()?;
        let called = said.called(request)?;
        let public = forwarded(request).host.as_deref().and_then(Authority::parse);
        let is_foreign = said.is_of_another_site(called) && said.is_of_another_site(public);
        if self.refuses_pages && is_foreign && !said.is_visit(request.method()) {
            return Err(Refusal::ForeignSite);
        }
        // No browser leaves the name out. Both names are checked: a proxy may pass on a page's own X-Forwarded-Host.
        let mut names = called.into_iter().chain(public);
        match &self.hosts {
            Some(hosts) if is_open && !names.all(|name| hosts.know(name.host)) => Err(Refusal::ForeignName),
            _ => Ok(()),
        }
    }
}

/// The headers that these checks need, found in one pass.
#[derive(Default)]
struct RequestOrigin<'a> {
    hosts: usize,
    host: Option<&'a HeaderValue>,
    coding: Vec<&'a HeaderValue>,
    origin: Option<&'a HeaderValue>,
    fetch_site: Option<&'a HeaderValue>,
    fetch_mode: Option<&'a HeaderValue>,
    fetch_dest: Option<&'a HeaderValue>,
}

impl<'a> RequestOrigin<'a> {
    fn of(headers: &'a HeaderMap) -> RequestOrigin<'a> {
        let mut said = RequestOrigin::default();
        for (name, value) in headers {
            match name {
                name if name == header::HOST => {
                    said.hosts += 1;
                    said.host = Some(value);
                }
                name if name == header::TRANSFER_ENCODING => said.coding.push(value),
                name if name == header::ORIGIN => said.origin = Some(value),
                name if name == FETCH_SITE => said.fetch_site = Some(value),
                name if name == FETCH_MODE => said.fetch_mode = Some(value),
                name if name == FETCH_DEST => said.fetch_dest = Some(value),
                _ => {}
            }
        }
        said
    }

    fn check_coding(&self) -> Result<(), Refusal> {
        let mut chunked = 0;
        for value in &self.coding {
            for coding in value.as_bytes().split(|byte| *byte == b',').map(<[u8]>::trim_ascii) {
                match coding {
                    b"" => {}
                    coding if coding.eq_ignore_ascii_case(b"chunked") => chunked += 1,
                    _ => return Err(Refusal::UnknownTransferCoding),
                }
            }
        }
        if chunked > 1 {
            Err(Refusal::invalid("Transfer-Encoding lists chunked more than once"))
        } else {
            Ok(())
        }
    }

    /// The name by which the client calls this server; `None` where HTTP/1.0 lets it say none.
    fn called(&self, request: &'a Request) -> Result<Option<Authority<'a>>, Refusal> {
        let parse = |text: &'a str| {
            let malformed = || Refusal::invalid("malformed host in the request");
            Authority::parse(text).ok_or_else(malformed)
        };
        if self.hosts > 1 {
            return Err(Refusal::invalid("duplicate Host header"));
        }
        let host = match self.host {
            Some(value) => Some(parse(value.to_str().unwrap_or_default())?),
            None => None,
        };
        let target = match request.uri().authority() {
            Some(authority) => Some(parse(authority.as_str())?),
            None => None,
        };
        let port = if *request.scheme() == Scheme::HTTPS { 443 } else { 80 };
        match (request.version(), target, host) {
            (Version::HTTP_2, Some(target), Some(host)) if !target.equals(host, port) => {
                Err(Refusal::invalid("Host and :authority do not match"))
            }
            (Version::HTTP_2, None, None) => Err(Refusal::invalid("missing :authority header")),
            (Version::HTTP_11, _, None) => Err(Refusal::invalid("missing Host header")),
            // A target that names a host goes before the header (RFC 9112, 3.2.2).
            (_, target, host) => Ok(target.or(host)),
        }
    }

    /// Whether the browser says that a page of another site sends the request.
    fn is_of_another_site(&self, called: Option<Authority<'_>>) -> bool {
        match (self.fetch_site, self.origin) {
            (Some(site), _) => site != "same-origin" && site != "none",
            (None, Some(origin)) => !is_same(origin, called),
            (None, None) => false,
        }
    }

    /// Whether a person opens this as a page of its own.
    fn is_visit(&self, method: &Method) -> bool {
        let is_read = matches!(*method, Method::GET | Method::HEAD);
        is_read
            && self.fetch_mode.is_some_and(|mode| mode == "navigate")
            && self.fetch_dest.is_some_and(|dest| dest == "document")
    }
}

/// Whether an origin is this server, as the client calls it. Behind a proxy that does TLS, its scheme may differ.
fn is_same(origin: &HeaderValue, called: Option<Authority<'_>>) -> bool {
    let text = origin.to_str().unwrap_or_default();
    let plain = text.strip_prefix("http://").map(|rest| (rest, 80));
    let Some((rest, port)) = plain.or_else(|| text.strip_prefix("https://").map(|rest| (rest, 443))) else {
        return false;
    };
    match (Authority::parse(rest), called) {
        (Some(origin), Some(called)) => origin.equals(called, port),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use poem::http::Uri;

    use super::*;
    use crate::service::Code;

    fn checked(admission: &SitePolicy, method: Method, headers: &[(&str, &str)]) -> Option<Code> {
        let mut request = Request::builder().method(method).uri(Uri::from_static("/v1/kv/k")).finish();
        for (name, value) in headers {
            let name = HeaderName::from_bytes(name.as_bytes()).expect("a name");
            request.headers_mut().append(name, HeaderValue::from_str(value).expect("a value"));
        }
        admission.check(&request, true).err().map(|refusal| refusal.code())
    }

    fn api() -> SitePolicy {
        SitePolicy::of_api(Hosts::parse("kv.example.com").expect("a name"))
    }

    /// Goal: every request that a page of another site can make its browser send is refused, whatever the method.
    /// Requests of people, of the server's own page and of programs are served.
    #[test]
    fn pages_of_other_sites_are_refused() {
        let refused: [&[(&str, &str)]; 9] = [
            &[("origin", "https://evil.example")],
            &[("origin", "null")],
            &[("origin", "http://kv.example.com:81")],
            &[("origin", "https://kv.example.com.evil.example")],
            &[("origin", "ftp://kv.example.com")],
            &[("sec-fetch-site", "cross-site")],
            &[("sec-fetch-site", "same-site")],
            &[("sec-fetch-site", "cross-site"), ("sec-fetch-mode", "navigate"), ("sec-fetch-dest", "iframe")],
            &[("sec-fetch-site", "cross-site"), ("origin", "http://kv.example.com")],
        ];
        let taken: [&[(&str, &str)]; 6] = [
            &[],
            &[("origin", "http://kv.example.com")],
            &[("origin", "https://KV.example.com")],
            &[("origin", "http://kv.example.com:80"), ("sec-fetch-site", "same-origin")],
            &[("sec-fetch-site", "none"), ("sec-fetch-mode", "navigate")],
            &[("origin", "https://proxy.example.com"), ("sec-fetch-site", "same-origin")],
        ];
        let host = ("host", "kv.example.com");
        for method in [Method::GET, Method::HEAD, Method::POST, Method::PUT, Method::DELETE, Method::OPTIONS]
        {
            for headers in refused {
                let headers = [&[host], headers].concat();
                assert_eq!(checked(&api(), method.clone(), &headers), Some(Code::Forbidden), "{headers:?}");
                let probed = checked(&SitePolicy::of_probes(), method.clone(), &headers);
                assert_eq!(probed, Some(Code::Forbidden), "{headers:?}");
                assert_eq!(checked(&SitePolicy::of_socket(), method.clone(), &headers), None);
            }
            for headers in taken {
                let headers = [&[host], headers].concat();
                assert_eq!(checked(&api(), method.clone(), &headers), None, "{headers:?}");
            }
            let visit = [
                host,
                ("sec-fetch-site", "cross-site"),
                ("sec-fetch-mode", "navigate"),
                ("sec-fetch-dest", "document"),
            ];
            let is_read = matches!(method, Method::GET | Method::HEAD);
            assert_eq!(checked(&api(), method, &visit).is_none(), is_read, "a link may be followed");
        }
    }

    /// Goal: one `Host`, by a name that no page of another site can have; one coding of the transfer.
    #[test]
    fn the_frame_of_a_request_is_checked() {
        type Case = (&'static [(&'static str, &'static str)], Option<Code>);
        let cases: [Case; 12] = [
            (&[], Some(Code::InvalidArgument)),
            (&[("host", "localhost"), ("host", "localhost")], Some(Code::InvalidArgument)),
            (&[("host", "")], Some(Code::InvalidArgument)),
            (&[("host", "a@b")], Some(Code::InvalidArgument)),
            (&[("host", "evil.example")], Some(Code::Misdirected)),
            (&[("host", "evil.example:8080")], Some(Code::Misdirected)),
            (&[("host", "[::1]:8080")], None),
            (&[("host", "localhost"), ("transfer-encoding", "Chunked")], None),
            (&[("host", "localhost"), ("transfer-encoding", "gzip, chunked")], Some(Code::NotImplemented)),
            (&[("host", "localhost"), ("transfer-encoding", "identity")], Some(Code::NotImplemented)),
            (
                &[("host", "localhost"), ("transfer-encoding", "chunked, chunked")],
                Some(Code::InvalidArgument),
            ),
            (
                &[("host", "localhost"), ("transfer-encoding", "chunked"), ("transfer-encoding", "chunked")],
                Some(Code::InvalidArgument),
            ),
        ];
        for (headers, code) in cases {
            assert_eq!(checked(&api(), Method::GET, headers), code, "{headers:?}");
        }
        let foreign = [("host", "pod-7.monitoring")];
        assert_eq!(checked(&SitePolicy::of_probes(), Method::GET, &foreign), None);
        let mut old = Request::builder().version(Version::HTTP_10).uri(Uri::from_static("/")).finish();
        assert!(api().check(&old, true).is_ok(), "HTTP/1.0 knows no Host");
        old.headers_mut().append(header::HOST, HeaderValue::from_static("evil.example"));
        assert!(api().check(&old, true).is_err());
        assert!(api().check(&old, false).is_ok(), "its page has no session here");
    }

    /// Goal: the target of the request and, over HTTP/2, `:authority` are names of the server too.
    #[test]
    fn a_name_in_the_target_counts() {
        let of = |version: Version, uri: &'static str, host: Option<&'static str>| {
            let mut request = Request::builder().version(version).uri(Uri::from_static(uri)).finish();
            if let Some(host) = host {
                request.headers_mut().insert(header::HOST, HeaderValue::from_static(host));
            }
            api().check(&request, true).err().map(|refusal| refusal.code())
        };
        let (one, two) = (Version::HTTP_11, Version::HTTP_2);
        assert_eq!(of(one, "http://evil.example/", Some("localhost")), Some(Code::Misdirected));
        assert_eq!(of(one, "http://localhost/", Some("evil.example")), None);
        assert_eq!(of(one, "http://localhost/", None), Some(Code::InvalidArgument));
        assert_eq!(of(two, "http://evil.example/", None), Some(Code::Misdirected));
        assert_eq!(of(two, "http://localhost/", None), None);
        assert_eq!(of(two, "http://localhost/", Some("localhost:80")), None);
        assert_eq!(of(two, "http://localhost/", Some("evil.example")), Some(Code::InvalidArgument));
        assert_eq!(of(two, "/", Some("localhost")), None);
        assert_eq!(of(two, "/", None), Some(Code::InvalidArgument));
    }
}
