//! A client of the server-sent events of a watch.

use std::io::{self, BufRead, BufReader, Read};

use hyper::header::HeaderValue;
use serde_json::Value;

use super::blocking::Body;
use super::exchange::{Answer, Call};
use super::http::{answer, send};
use crate::cli::arguments::server::Server;
use crate::cli::exit::{Exit, Failure};
use crate::model::limits::MAX_VALUE_BYTES;

/// Maximum length of a line. JSON takes up to six bytes for each byte of a key or value.
const MAX_LINE_BYTES: u64 = 7 * MAX_VALUE_BYTES;

/// An open stream.
pub(crate) struct Events {
    url: String,
    body: BufReader<Body>,
}

/// A change or a progress mark.
pub(crate) struct Event {
    pub(crate) position: String,
    /// `None` for a progress mark.
    pub(crate) change: Option<Value>,
}

/// Why a stream did not start, or has ended.
pub(crate) struct Ended {
    pub(crate) failure: Failure,
    /// Whether the same request may succeed later.
    pub(crate) is_transient: bool,
}

impl From<Failure> for Ended {
    fn from(failure: Failure) -> Ended {
        Ended { is_transient: failure.exit == Exit::Unreachable, failure }
    }
}

impl From<Answer> for Ended {
    fn from(answer: Answer) -> Ended {
        let is_transient = matches!(answer.status, 408 | 429 | 500..);
        let unexpected = || Failure::new(Exit::Refused, "the response is not an event stream: check the URL");
        Ended { failure: answer.success().err().unwrap_or_else(unexpected), is_transient }
    }
}

impl Events {
    /// Sends the request to the first server that can serve it.
    pub(crate) fn open(server: &Server, call: &Call<'_>) -> Result<Events, Ended> {
        let (url, response) = send(server, call)?;
        if response.status() != 200 || response.headers().get("Content-Type").is_none_or(is_other_type) {
            return Err(answer(&url, call, response)?.into());
        }
        Ok(Events { url, body: BufReader::new(response.into_body()) })
    }

    /// Waits for the next event. Skips comments, and events of kinds that a later version adds.
    pub(crate) fn next(&mut self) -> Result<Event, Ended> {
        loop {
            let Fields { name, id, data } = Fields::read(&mut self.body).map_err(|error| {
                Failure::new(Exit::Unreachable, format!("lost the connection to {}: {error}", self.url))
            })?;
            let response = Answer { status: 200, body: data.into_bytes(), cookie: None };
            match (name.as_deref(), id) {
                (None, Some(position)) => return Ok(Event { position, change: Some(response.json()?) }),
                (Some("progress"), Some(position)) => return Ok(Event { position, change: None }),
                (Some("error"), _) => {
                    let status = response.json()?["status"].as_u64().and_then(|code| code.try_into().ok());
                    return Err(Answer { status: status.unwrap_or(500), ..response }.into());
                }
                _ => {}
            }
        }
    }
}

fn is_other_type(content_type: &HeaderValue) -> bool {
    !content_type.as_bytes().starts_with(b"text/event-stream")
}

/// The fields of one event. Kvorum sends each on one line.
#[derive(Debug, Default, PartialEq, Eq)]
struct Fields {
    name: Option<String>,
    id: Option<String>,
    data: String,
}

impl Fields {
    /// Reads up to an empty line. An event that is cut off is an error, so its position is never used.
    fn read(body: &mut impl BufRead) -> io::Result<Fields> {
        let mut fields = Fields::default();
        loop {
            let mut line = String::new();
            body.by_ref().take(MAX_LINE_BYTES).read_line(&mut line)?;
            let line = line.strip_suffix('\n').ok_or(io::ErrorKind::UnexpectedEof)?;
            match line.split_once(": ") {
                Some(("event", name)) => fields.name = Some(name.to_owned()),
                Some(("id", id)) => fields.id = Some(id.to_owned()),
                Some(("data", data)) => data.clone_into(&mut fields.data),
                None if line.is_empty() => return Ok(fields),
                _ => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: an event counts only when it has arrived whole.
    #[test]
    fn an_event_that_is_cut_off_is_an_error() {
        let text = b": comment\nid: 7\ndata: {\"key\": \"a\"}\n\n";
        let whole = Fields { name: None, id: Some("7".to_owned()), data: "{\"key\": \"a\"}".to_owned() };
        assert_eq!(Fields::read(&mut &text[..]).expect("an event"), whole);
        for length in 0..text.len() {
            assert!(Fields::read(&mut &text[..length]).is_err(), "{length}");
        }
    }
}
