//! The rules of hosted providers, applied by a proxy in front of SeaweedFS, which still checks signatures and conditions.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::rig::Bucket;
use crate::harness::http::Connection;

/// A whole HTTP response. `None` passes the request on.
pub(super) type Reply = Option<Vec<u8>>;

pub(super) struct Request {
    pub(super) method: String,
    pub(super) target: String,
    headers: Vec<String>,
    body: Vec<u8>,
    upstream: String,
}

impl Request {
    fn read(client: &TcpStream, upstream: String) -> Option<Request> {
        let mut reader = BufReader::new(client);
        let mut lines = (&mut reader).lines().map_while(Result::ok).take_while(|line| !line.is_empty());
        let first = lines.next()?;
        let mut words = first.split(' ').map(str::to_owned);
        let headers = lines.collect();
        let mut request =
            Request { method: words.next()?, target: words.next()?, headers, body: Vec::new(), upstream };
        request.body = vec![0; request.header("content-length").map_or(0, |length| length.parse().unwrap())];
        reader.read_exact(&mut request.body).ok()?;
        Some(request)
    }

    pub(super) fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }

    pub(super) fn is_part(&self) -> bool {
        self.target.contains("partNumber=")
    }

    fn forward(&self) -> Reply {
        let Request { method, target, headers, body, upstream } = self;
        let head =
            format!("{method} {target} HTTP/1.1\r\nconnection: close\r\n{}\r\n\r\n", headers.join("\r\n"));
        let mut server = Connection::try_open(upstream.parse().unwrap())?;
        server.write(&[head.as_bytes(), body].concat())?;
        // SeaweedFS sometimes closes a connection half a minute after its response.
        let response = server.read(method == "HEAD")?;
        let mut head = format!("HTTP/1.1 {} X\r\n", response.status);
        for (name, value) in response.headers.iter().filter(|(name, _)| name != "transfer-encoding") {
            head += &format!("{name}: {value}\r\n");
        }
        Some([head.as_bytes(), b"\r\n", &response.body].concat())
    }
}

impl Bucket {
    /// The same prefix behind a further proxy.
    pub(super) fn behind(&self, rule: impl Fn(&Request) -> Reply + Send + Sync + 'static) -> Bucket {
        let (_, endpoint) = self.variables.iter().rfind(|(name, _)| *name == "AWS_ENDPOINT_URL").unwrap();
        let upstream = endpoint.replace("http://", "");
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut bucket = self.clone();
        bucket.variables.push(("AWS_ENDPOINT_URL", format!("http://{}", listener.local_addr().unwrap())));
        let rule = Arc::new(rule);
        std::thread::spawn(move || {
            for mut client in listener.incoming().flatten() {
                let rule = Arc::clone(&rule);
                let upstream = upstream.clone();
                std::thread::spawn(move || {
                    let request = Request::read(&client, upstream)?;
                    client.write_all(&rule(&request).or_else(|| request.forward())?).ok()
                });
            }
        });
        bucket
    }
}

pub(super) fn error(status: u16, code: &str, message: &str) -> Vec<u8> {
    let body = format!("<Error><Code>{code}</Code><Message>{message}</Message></Error>");
    format!("HTTP/1.1 {status} X\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}", body.len()).into()
}

pub(super) fn with_header(response: &[u8], header: &str) -> Reply {
    let (status, rest) = response.split_at(response.iter().position(|byte| *byte == b'\n')? + 1);
    Some([status, header.as_bytes(), b"\r\n", rest].concat())
}

/// Every put and part needs a checksum, which a multipart upload must have declared.
pub(super) fn object_lock() -> impl Fn(&Request) -> Reply {
    const DEMAND: &str =
        "Content-MD5 OR x-amz-checksum- HTTP header is required for requests with Object Lock parameters";
    let is_declared = Mutex::new(BTreeMap::new());
    move |request| {
        let (path, query) = request.target.split_once('?').unwrap_or_default();
        if query.starts_with("uploads") {
            is_declared.lock().insert(path.to_owned(), request.header("x-amz-checksum-algorithm").is_some());
        }
        if request.method == "PUT" && request.header("x-amz-checksum-sha256").is_none() {
            return Some(error(400, "InvalidRequest", DEMAND));
        }
        (request.is_part() && !is_declared.lock()[path])
            .then(|| error(400, "InvalidRequest", "Checksum Type mismatch"))
    }
}

/// It has no conditional writes, and keeps versions.
pub(super) fn backblaze(request: &Request) -> Reply {
    match request.header("if-match").or(request.header("if-none-match")) {
        Some(_) => {
            Some(error(501, "NotImplemented", "A header implies functionality that is not implemented"))
        }
        None => with_header(&request.forward()?, "x-amz-version-id: 4_z27"),
    }
}

/// Ceph and DigitalOcean Spaces compare `If-Match` with the bare tag.
pub(super) fn ceph(request: &Request) -> Reply {
    request.header("if-match")?.contains('"').then(|| error(412, "PreconditionFailed", ""))
}

pub(super) fn no_tag_matches(request: &Request) -> Reply {
    request.header("if-match").map(|_| error(412, "PreconditionFailed", ""))
}

/// It demands the quotes of a tag. Like Google Cloud Storage, it allows one write a second to a name.
pub(super) fn r2() -> impl Fn(&Request) -> Reply {
    let written_at = Mutex::new(BTreeMap::<String, Instant>::new());
    move |request| {
        if request.header("if-match").is_some_and(|tag| !tag.starts_with('"')) {
            return Some(error(400, "InvalidArgument", "each ETag must be surrounded by double quotes"));
        }
        let (path, query) = request.target.split_once('?').unwrap_or((&request.target, ""));
        if request.method == "PUT" && !request.is_part()
            || request.method == "POST" && query.contains("uploadId")
        {
            let mut written_at = written_at.lock();
            if written_at.get(path).is_some_and(|at| at.elapsed() < Duration::from_secs(1)) {
                return Some(error(429, "TooManyRequests", "Reduce the rate for this object"));
            }
            written_at.insert(path.to_owned(), Instant::now());
        }
        None
    }
}
