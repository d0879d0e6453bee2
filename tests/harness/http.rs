//! A minimal HTTP/1.1 client, so that tests see every header and can send invalid requests.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use serde_json::Value;

/// Limit for each wait for bytes.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(60);

/// A connection that is kept alive between requests.
pub struct Connection {
    stream: BufReader<TcpStream>,
    /// Sent with every request, unless that has its own.
    authorization: Option<String>,
}

/// An answer.
#[derive(Debug)]
pub struct Response {
    /// Its status.
    pub status: u16,
    /// Its headers, names in lower case.
    pub headers: Vec<(String, String)>,
    /// Its body.
    pub body: Vec<u8>,
}

impl Connection {
    /// Connects.
    pub fn open(address: SocketAddr) -> Connection {
        Connection::try_open(address).expect("the node accepts")
    }

    /// Connects; `None` if no process accepts.
    pub fn try_open(address: SocketAddr) -> Option<Connection> {
        Connection::try_open_for(address, ANSWER_TIMEOUT)
    }

    /// Connects with a limit for the wait for answers; `None` if no process accepts.
    pub fn try_open_for(address: SocketAddr, patience: Duration) -> Option<Connection> {
        let stream = TcpStream::connect_timeout(&address, patience).ok()?;
        stream.set_read_timeout(Some(patience)).expect("a socket takes a timeout");
        stream.set_nodelay(true).expect("a socket takes TCP_NODELAY");
        Some(Connection { stream: BufReader::new(stream), authorization: None })
    }

    /// Shows this token with every request from now on.
    pub fn log_in(&mut self, token: &str) {
        self.authorization = Some(format!("Bearer {token}"));
    }

    /// Sends a request and reads the answer.
    pub fn send(&mut self, method: &str, path: &str, headers: &[(&str, &str)], body: &[u8]) -> Response {
        self.try_send(method, path, headers, body).expect("an answer")
    }

    /// As [`Connection::send`]; `None` if the connection ends first.
    pub fn try_send(
        &mut self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: &[u8],
    ) -> Option<Response> {
        self.request(method, path, headers, body)?;
        self.read(method == "HEAD")
    }

    /// Sends a request without reading the answer.
    pub fn request(&mut self, method: &str, path: &str, headers: &[(&str, &str)], body: &[u8]) -> Option<()> {
        let is_given = |wanted: &str| headers.iter().any(|(name, _)| name.eq_ignore_ascii_case(wanted));
        let mut head = format!("{method} {path} HTTP/1.1\r\n");
        if !is_given("Host") {
            head += "Host: localhost\r\n";
        }
        if let Some(shown) = self.authorization.as_ref().filter(|_| !is_given("Authorization")) {
            head += &format!("Authorization: {shown}\r\n");
        }
        for (name, value) in headers {
            head += &format!("{name}: {value}\r\n");
        }
        if matches!(method, "PUT" | "POST") && !headers.iter().any(|(name, _)| *name == "Transfer-Encoding") {
            head += &format!("Content-Length: {}\r\n", body.len());
        }
        let mut request = (head + "\r\n").into_bytes();
        request.extend_from_slice(body);
        self.write(&request)
    }

    /// Sends bytes as they are.
    pub fn write(&mut self, bytes: &[u8]) -> Option<()> {
        self.stream.get_mut().write_all(bytes).ok()
    }

    /// Closes the sending side.
    pub fn finish(&mut self) {
        let _ = self.stream.get_mut().shutdown(std::net::Shutdown::Write);
    }

    /// Reads one answer and skips those with status 100; `None` if the connection ends first.
    pub fn read(&mut self, bodiless: bool) -> Option<Response> {
        let head = self.head()?;
        self.with_body(head, bodiless)
    }

    pub(super) fn head(&mut self) -> Option<Response> {
        let status = self.line()?.split(' ').nth(1)?.parse().ok()?;
        let mut headers = Vec::new();
        loop {
            let line = self.line()?;
            if line.is_empty() {
                break;
            }
            let (name, value) = line.split_once(':')?;
            headers.push((name.to_lowercase(), value.trim().to_owned()));
        }
        if status == 100 {
            return self.head();
        }
        Some(Response { status, headers, body: Vec::new() })
    }

    pub(super) fn with_body(&mut self, mut response: Response, bodiless: bool) -> Option<Response> {
        if response.header("transfer-encoding") == Some("chunked") {
            response.body = self.chunks()?;
        } else if !bodiless && !matches!(response.status, 204 | 304) {
            let length =
                response.header("content-length").map_or(0, |length| length.parse().expect("a length"));
            response.body = vec![0; length];
            self.stream.read_exact(&mut response.body).ok()?;
        }
        Some(response)
    }

    fn chunks(&mut self) -> Option<Vec<u8>> {
        let mut body = Vec::new();
        loop {
            let chunk = self.chunk()?;
            if chunk.is_empty() {
                return Some(body);
            }
            body.extend(chunk);
        }
    }

    /// Reads one chunk of a body. The last chunk is empty.
    pub(super) fn chunk(&mut self) -> Option<Vec<u8>> {
        let mut chunk = vec![0; usize::from_str_radix(&self.line()?, 16).expect("a length")];
        self.stream.read_exact(&mut chunk).ok()?;
        assert_eq!(self.line()?, "", "a chunk ends with its line");
        Some(chunk)
    }

    fn line(&mut self) -> Option<String> {
        let mut line = String::new();
        self.stream.read_line(&mut line).ok().filter(|length| *length > 0)?;
        Some(line.trim_end().to_owned())
    }
}

impl Response {
    /// The value of a header.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// The body as JSON.
    pub fn json(&self) -> Value {
        serde_json::from_slice(&self.body).expect("JSON")
    }

    /// Checks that this is a problem document with this status and code, and returns it.
    #[track_caller]
    pub fn problem(&self, status: u16, code: &str) -> Value {
        assert_eq!(self.status, status, "{self:?}");
        assert_eq!(self.header("content-type"), Some("application/problem+json"));
        let problem = self.json();
        assert_eq!(problem["code"], code, "{problem}");
        assert_eq!(problem["status"], status, "{problem}");
        assert_eq!(problem["type"], format!("urn:kvorum:error:{code}"));
        for field in ["title", "detail"] {
            assert!(problem[field].as_str().is_some_and(|text| !text.is_empty()), "{problem}");
        }
        problem
    }
}
