//! A minimal client of server-sent events, for the tests of watch.

use std::io;
use std::net::SocketAddr;

use serde_json::Value;

use super::http::{Connection, Response};

/// An open event stream. It reads from its socket only in [`Events::next`].
pub struct Events {
    /// `None` once the stream has ended.
    connection: Option<Connection>,
    /// The head of the response.
    pub head: Response,
    /// Received bytes of events that have not been returned.
    pending: Vec<u8>,
    /// How many chunks of the body have been read. The node sends an update of up to 256 KiB as one chunk.
    pub chunks: usize,
}

/// One event of a stream.
#[derive(Clone, Debug, PartialEq)]
pub struct Event {
    /// `message` for an unnamed event, as in a browser.
    pub name: String,
    /// The `id` field of this event, if it has one.
    pub id: Option<String>,
    /// Its data. Text that is not JSON becomes a JSON string.
    pub data: Value,
}

impl Events {
    /// Sends the request. The error is a response whose status is not 200.
    pub fn open(address: SocketAddr, path: &str, headers: &[(&str, &str)]) -> Result<Events, Response> {
        Events::try_open(address, path, headers).expect("the node responds")
    }

    /// As [`Events::open`]; an I/O error if no process accepts or responds.
    pub fn try_open(
        address: SocketAddr,
        path: &str,
        headers: &[(&str, &str)],
    ) -> io::Result<Result<Events, Response>> {
        Events::request(address, "GET", path, headers)
    }

    /// As [`Events::try_open`], with any method.
    pub fn request(
        address: SocketAddr,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
    ) -> io::Result<Result<Events, Response>> {
        let mut connection = Connection::try_open(address).ok_or(io::ErrorKind::ConnectionRefused)?;
        connection.request(method, path, headers, b"").ok_or(io::ErrorKind::BrokenPipe)?;
        let head = connection.head().ok_or(io::ErrorKind::UnexpectedEof)?;
        if head.status != 200 {
            return Ok(Err(connection.with_body(head, false).ok_or(io::ErrorKind::UnexpectedEof)?));
        }
        Ok(Ok(Events { connection: Some(connection), head, pending: Vec::new(), chunks: 0 }))
    }

    /// Waits for the next event; `None` when the stream ends or breaks.
    #[allow(clippy::should_implement_trait, reason = "callers need no iterator")]
    pub fn next(&mut self) -> Option<Event> {
        let mut searched = 0;
        loop {
            while let Some(end) = self.pending[searched..].windows(2).position(|pair| pair == b"\n\n") {
                let block: Vec<u8> = self.pending.drain(..std::mem::take(&mut searched) + end + 2).collect();
                if let Some(event) = parse(str::from_utf8(&block).expect("events are UTF-8")) {
                    return Some(event);
                }
            }
            searched = self.pending.len().saturating_sub(1);
            match self.connection.as_mut()?.chunk() {
                Some(chunk) if !chunk.is_empty() => self.pending.extend(chunk),
                _ => self.connection = None,
            }
            self.chunks += 1;
        }
    }
}

/// A block without data, such as a comment, is not an event.
fn parse(block: &str) -> Option<Event> {
    let values = |field: &'static str| {
        let values = block.lines().filter_map(move |line| line.strip_prefix(field));
        values.map(|value| value.strip_prefix(' ').unwrap_or(value).to_owned())
    };
    let text = values("data:").reduce(|text, line| text + "\n" + &line)?;
    Some(Event {
        name: values("event:").next().unwrap_or_else(|| "message".to_owned()),
        id: values("id:").next(),
        data: serde_json::from_str(&text).unwrap_or(Value::String(text)),
    })
}
