//! Encodes replies as JSON, piece by piece as the client reads.

use std::borrow::Cow;
use std::io::Write;
use std::iter;
use std::ops::Range;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use poem::http::{HeaderName, HeaderValue, StatusCode, header};
use poem::{Body, IntoResponse, Request, Response};
use poem_openapi::registry::{MetaMediaType, MetaParamIn, MetaResponse, MetaResponses, MetaSchema, Registry};
use poem_openapi::types::{ToJSON, Type};
use poem_openapi::{ApiResponse, Object};
use serde_json::Value;

use crate::clock::{Clock, SystemClock};
use crate::commands::{Failure, Token, Tokens, error_code};
use crate::http::codec::{JSON, Parameter, Refusal, status, streamed};
use crate::service::{Code, Error};

/// A piece of the response ends once it has this size.
const PIECE_BYTES: usize = 256 << 10;

/// Bytes of a string that are encoded at once. Base64 needs a multiple of three.
const TEXT_BYTES: usize = 48 << 10;

const SYNC_TOKEN: HeaderName = HeaderName::from_static("upstash-sync-token");

/// The token of the next response. Its value means nothing, but clients expect it to change.
static NEXT_SYNC_TOKEN: LazyLock<AtomicU64> = LazyLock::new(|| AtomicU64::new(SystemClock.wall().0 << 20));

const NOT_TEXT: &str =
    "ERR the command has run, but its reply is not valid UTF-8: send the header Upstash-Encoding: base64";

/// Reply to a Redis command. It has either `result` or `error`.
#[derive(Debug, Object)]
#[oai(rename = "UpstashReply")]
struct ReplyBody {
    /// The reply as in RESP2: null, an integer, a string or a list.
    result: Option<Value>,
    /// The error reply of the command.
    #[oai(skip_serializing_if_is_none)]
    error: Option<String>,
}

/// Error of a command or of the whole request.
#[derive(Debug, Object)]
#[oai(rename = "UpstashError")]
pub(crate) struct ErrorBody {
    /// The error as Redis words it. After `UNKNOWN`, a write may have been applied.
    error: String,
}

/// The header `Upstash-Encoding`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Encoding {
    Text,
    Base64,
}

impl Parameter for Encoding {
    const IN: MetaParamIn = MetaParamIn::Header;

    fn schema() -> MetaSchema {
        MetaSchema { enum_items: vec!["base64".into()], ..MetaSchema::new("string") }
    }

    fn parse(request: &Request, name: &str) -> Result<Encoding, Refusal> {
        match request.headers().get(name) {
            None => Ok(Encoding::Text),
            Some(value) if value.as_bytes().eq_ignore_ascii_case(b"base64") => Ok(Encoding::Base64),
            Some(_) => Err(Refusal::invalid(format!("{name} must be base64, or absent"))),
        }
    }
}

/// Whether the request has the header `Upstash-Sync-Token`, with which a client asks to read its own writes.
pub(crate) struct SyncToken(pub(crate) bool);

impl Parameter for SyncToken {
    const IN: MetaParamIn = MetaParamIn::Header;

    fn schema() -> MetaSchema {
        MetaSchema::new("string")
    }

    fn parse(request: &Request, _name: &str) -> Result<SyncToken, Refusal> {
        Ok(SyncToken(request.headers().contains_key(SYNC_TOKEN)))
    }
}

/// The response to a request that was rejected before its commands ran.
pub(crate) fn error_response(refusal: &Refusal) -> Response {
    let error = match refusal {
        Refusal::Service(error) => Failure::from(error.clone()).text().to_owned(),
        other => format!("ERR {other}"),
    };
    let mut response = json_response(ErrorBody { error }.to_json_string().into());
    refusal.mark(&mut response);
    response
}

/// The text of an error reply. Bytes that are not UTF-8 appear as `\xff`.
pub(super) fn error_text(text: &[u8]) -> Cow<'_, str> {
    str::from_utf8(text).map_or_else(|_| text.escape_ascii().to_string().into(), Cow::from)
}

fn json_response(body: Body) -> Response {
    Response::builder().header(header::CONTENT_TYPE, HeaderValue::from_static(JSON)).body(body)
}

/// A response with a list of replies, or with one.
pub(crate) struct ReplyResponse<const IS_LIST: bool>(Box<Encoder>);

pub(crate) type Reply = ReplyResponse<false>;
pub(crate) type Replies = ReplyResponse<true>;

impl Reply {
    pub(crate) fn new(reply: Bytes, encoding: Encoding) -> Reply {
        ReplyResponse(Encoder::of_one(reply, encoding))
    }
}

impl Replies {
    pub(crate) fn of_pipeline(replies: Bytes, count: usize, encoding: Encoding) -> Replies {
        let list = Container { length: count, written: 0, has_replies: true, end: b"]" };
        let (piece, open) = (b"[".to_vec(), vec![list]);
        ReplyResponse(Box::new(Encoder {
            replies,
            at: 0,
            text: None,
            encoding,
            open,
            piece,
            status: StatusCode::OK,
        }))
    }

    /// A transaction that has not run is one error.
    pub(crate) fn of_transaction(reply: Bytes, encoding: Encoding) -> Replies {
        let mut tokens = Tokens(&reply);
        match tokens.next() {
            Some(Token::Array(count)) => Replies::of_pipeline(reply.slice_ref(tokens.0), count, encoding),
            _ => ReplyResponse(Encoder::of_one(reply, encoding)),
        }
    }
}

impl<const IS_LIST: bool> IntoResponse for ReplyResponse<IS_LIST> {
    fn into_response(self) -> Response {
        let mut encoder = self.0;
        let (first, status) = (encoder.next().unwrap_or_default(), encoder.status);
        let is_whole = encoder.open.is_empty();
        let mut response =
            json_response(if is_whole { first.into() } else { streamed(iter::once(first).chain(encoder)) });
        response.set_status(status);
        response.headers_mut().insert(SYNC_TOKEN, NEXT_SYNC_TOKEN.fetch_add(1, Relaxed).into());
        if status == StatusCode::SERVICE_UNAVAILABLE {
            Refusal::Service(Error::NoLeader).mark(&mut response);
        }
        response
    }
}

impl<const IS_LIST: bool> ApiResponse for ReplyResponse<IS_LIST> {
    fn meta() -> MetaResponses {
        let (description, schema) = match IS_LIST {
            true => ("A reply for each command, in order.", Vec::<ReplyBody>::schema_ref()),
            false => ("The result of the command.", ReplyBody::schema_ref()),
        };
        let content = vec![MetaMediaType { content_type: JSON, schema }];
        let response =
            MetaResponse { description, status: Some(200), status_range: None, content, headers: Vec::new() };
        MetaResponses { responses: vec![response] }
    }

    fn register(registry: &mut Registry) {
        ReplyBody::register(registry);
    }
}

struct Encoder {
    /// In RESP2.
    replies: Bytes,
    /// The position of the next token.
    at: usize,
    /// The rest of a string that has been begun.
    text: Option<Range<usize>>,
    encoding: Encoding,
    /// The containers that are not complete, the innermost last.
    open: Vec<Container>,
    piece: Vec<u8>,
    status: StatusCode,
}

struct Container {
    length: usize,
    written: usize,
    /// Whether each element is an object with `result` or `error`.
    has_replies: bool,
    end: &'static [u8],
}

impl Encoder {
    /// An error reply sets the status. Clients take 400 for any error of the command itself.
    fn of_one(reply: Bytes, encoding: Encoding) -> Box<Encoder> {
        let status = match error_code(&reply).map(Code::from_reply) {
            None if encoding == Encoding::Text && !is_text(&reply) => StatusCode::BAD_REQUEST,
            None => StatusCode::OK,
            Some(
                code @ (Code::Unauthenticated | Code::NoLeader | Code::Unavailable | Code::UnknownOutcome),
            ) => status(code),
            Some(_) => StatusCode::BAD_REQUEST,
        };
        let open = vec![Container { length: 1, written: 0, has_replies: true, end: b"" }];
        Box::new(Encoder { replies: reply, at: 0, text: None, encoding, open, piece: Vec::new(), status })
    }

    fn step(&mut self) {
        if let Some(text) = self.text.take() {
            return self.write_text(text);
        }
        let Some(container) = self.open.last_mut() else { return };
        if container.written == container.length {
            self.piece.extend_from_slice(container.end);
            self.open.pop();
            return;
        }
        if container.written > 0 {
            self.piece.push(b',');
        }
        container.written += 1;
        if container.has_replies { self.begin_reply() } else { self.begin_value() }
    }

    fn begin_reply(&mut self) {
        let rest = &self.replies[self.at..];
        let error = match Tokens(rest).next() {
            // Clients expect this one status as it is. They decode every string inside a list.
            Some(Token::Status(b"OK")) => {
                self.at += "+OK\r\n".len();
                return self.piece.extend_from_slice(br#"{"result":"OK"}"#);
            }
            Some(Token::Error(text)) => error_text(text),
            _ if self.encoding == Encoding::Text && !is_text(rest) => NOT_TEXT.into(),
            _ => {
                self.piece.extend_from_slice(br#"{"result":"#);
                return self.open.push(Container { length: 1, written: 0, has_replies: false, end: b"}" });
            }
        };
        self.piece.extend(ErrorBody { error: error.into_owned() }.to_json_string().into_bytes());
        self.at += Tokens(rest).reply().map_or(0, <[u8]>::len);
    }

    /// An error inside a reply becomes a string, because clients reject objects there.
    fn begin_value(&mut self) {
        let mut tokens = Tokens(&self.replies[self.at..]);
        let token = tokens.next();
        self.at = self.replies.len() - tokens.0.len();
        match token {
            Some(Token::Integer(number)) => {
                write!(self.piece, "{number}").expect("a Vec takes all that is written")
            }
            Some(Token::Array(length)) => {
                self.piece.push(b'[');
                self.open.push(Container { length, written: 0, has_replies: false, end: b"]" });
            }
            Some(Token::String(text) | Token::Status(text) | Token::Error(text)) => {
                let end = self.at - "\r\n".len();
                self.piece.push(b'"');
                self.text = Some(end - text.len()..end);
            }
            _ => self.piece.extend_from_slice(b"null"),
        }
    }

    fn write_text(&mut self, text: Range<usize>) {
        let mut part = &self.replies[text.start..text.end.min(text.start + TEXT_BYTES)];
        let start = self.piece.len();
        if self.encoding == Encoding::Base64 {
            self.piece.resize(start + part.len().div_ceil(3) * 4, 0);
            STANDARD.encode_slice(part, &mut self.piece[start..]).expect("the piece has room");
        } else {
            // The whole string is valid, but a part may end inside a character.
            let valid = part.utf8_chunks().next().map_or("", |chunk| chunk.valid());
            serde_json::to_writer(&mut self.piece, valid).expect("a Vec takes all that is written");
            // Without the quotes.
            self.piece.remove(start);
            self.piece.pop();
            part = valid.as_bytes();
        }
        self.text = Some(text.start + part.len()..text.end).filter(|rest| !rest.is_empty());
        if self.text.is_none() {
            self.piece.push(b'"');
        }
    }
}

impl Iterator for Encoder {
    type Item = Bytes;

    fn next(&mut self) -> Option<Bytes> {
        if self.open.is_empty() {
            return None;
        }
        self.piece.reserve(PIECE_BYTES.min(2 * (self.replies.len() - self.at)));
        while self.piece.len() < PIECE_BYTES && !self.open.is_empty() {
            self.step();
        }
        Some(std::mem::take(&mut self.piece).into())
    }
}

/// Whether all strings of the first reply are UTF-8. The bytes between them are ASCII.
fn is_text(replies: &[u8]) -> bool {
    str::from_utf8(Tokens(replies).reply().unwrap_or_default()).is_ok()
}
