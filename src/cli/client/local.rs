//! A client of the socket in a data directory.
//!
//! Each request has a connection of its own and uses HTTP/1.0, so that no response is chunked.

use std::io::{self, BufRead, BufReader, ErrorKind, Write};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::Duration;

use httparse::EMPTY_HEADER;
use ureq::Body;
use ureq::http::Response;

use super::exchange::Call;
use crate::cli::exit::{Exit, Failure};
use crate::disk::connect_at;
use crate::raft::ADMIN_SOCKET;

/// Maximum length of the head of a response.
const MAX_HEAD_BYTES: u64 = 64 << 10;

/// Most headers of an answer.
const MAX_HEADERS: usize = 32;

/// Whether a node listens to the socket in `directory`.
pub(crate) fn is_there(directory: &Path) -> bool {
    connect(directory).is_ok()
}

/// Connects to the node that runs in `directory`. Returns the name of the socket too.
pub(super) fn connect(directory: &Path) -> Result<(String, UnixStream), Failure> {
    let name = directory.join(ADMIN_SOCKET).display().to_string();
    match connect_at(directory, ADMIN_SOCKET) {
        Ok(stream) => Ok((name, stream)),
        Err(error) => Err(Failure::new(Exit::Unreachable, format!("cannot connect to {name}: {error}"))),
    }
}

/// Sends a request and waits for the head of the response. The node may be silent for `timeout`.
pub(super) fn send(mut stream: UnixStream, call: &Call<'_>, timeout: Duration) -> io::Result<Response<Body>> {
    stream.set_read_timeout(call.read_timeout.or((!call.patient).then_some(timeout)))?;
    stream.set_write_timeout(Some(timeout))?;
    let headers = call.headers.iter().filter(|(name, _)| *name != "Expect");
    let headers: String = headers.map(|(name, value)| format!("{name}: {value}\r\n")).collect();
    let head = format!(
        "{} {} HTTP/1.0\r\nHost: localhost\r\nContent-Length: {}\r\nUser-Agent: kvorum/{}\r\n{headers}\r\n",
        call.method,
        call.target(),
        call.body.len(),
        env!("CARGO_PKG_VERSION")
    );
    let sent = stream.write_all(head.as_bytes()).and_then(|()| stream.write_all(call.body));
    // A node rejects an oversized body without reading it. Its response explains the failed write.
    receive(BufReader::new(stream)).or_else(|error| sent.and(Err(error)))
}

/// The `Content-Length` of a response.
pub(super) fn length<T>(response: &Response<T>) -> Option<u64> {
    response.headers().get("Content-Length")?.to_str().ok()?.parse().ok()
}

fn receive(stream: impl BufRead + Send + Sync + 'static) -> io::Result<Response<Body>> {
    let mut stream = stream.take(MAX_HEAD_BYTES);
    let mut bytes = Vec::new();
    while !bytes.ends_with(b"\r\n\r\n") {
        if stream.read_until(b'\n', &mut bytes)? == 0 {
            return Err(ErrorKind::UnexpectedEof.into());
        }
    }
    let mut headers = [EMPTY_HEADER; MAX_HEADERS];
    let mut head = httparse::Response::new(&mut headers);
    head.parse(&bytes).map_err(io::Error::other)?;
    let response = Response::builder().status(head.code.unwrap_or(0));
    let response =
        head.headers.iter().fold(response, |response, field| response.header(field.name, field.value));
    let response = response.body(()).map_err(io::Error::other)?;
    stream.set_limit(length(&response).unwrap_or(u64::MAX));
    Ok(response.map(|()| Body::builder().reader(stream)))
}
