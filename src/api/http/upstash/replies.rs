//! The responses to commands, and the headers that shape them.

use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use bytes::Bytes;
use poem::http::{HeaderName, HeaderValue, StatusCode, header};
use poem::{Body, IntoResponse, Request, Response};
use poem_openapi::registry::{MetaMediaType, MetaParamIn, MetaResponse, MetaResponses, MetaSchema, Registry};
use poem_openapi::types::{ToJSON, Type};
use poem_openapi::{ApiResponse, Object};
use serde_json::Value;

use crate::api::http::codec::{Dialect, Encoding, JSON, Parameter, Refusal, ReplyEncoder, status};
use crate::engine::commands::{Failure, Token, Tokens, error_code};
use crate::platform::clock::{Clock, SystemClock};
use crate::service::{Code, Error};

const SYNC_TOKEN: HeaderName = HeaderName::from_static("upstash-sync-token");

/// The token of the next response. Its value means nothing, but clients expect it to change.
static NEXT_SYNC_TOKEN: LazyLock<AtomicU64> = LazyLock::new(|| AtomicU64::new(SystemClock.wall().0 << 20));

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

fn json_response(body: Body) -> Response {
    Response::builder().header(header::CONTENT_TYPE, HeaderValue::from_static(JSON)).body(body)
}

fn replies_response(body: Body) -> Response {
    let mut response = json_response(body);
    response.headers_mut().insert(SYNC_TOKEN, NEXT_SYNC_TOKEN.fetch_add(1, Relaxed).into());
    response
}

/// A response with a list of replies, or with one.
pub(crate) struct ReplyResponse<const IS_LIST: bool>(Response);

pub(crate) type Reply = ReplyResponse<false>;
pub(crate) type Replies = ReplyResponse<true>;

impl Reply {
    /// An error reply sets the status. Clients take 400 for any error of the command itself.
    pub(crate) fn new(reply: Bytes, encoding: Encoding) -> Reply {
        let status = match error_code(&reply).map(Code::from_reply) {
            None if encoding.can_encode(&reply) => StatusCode::OK,
            Some(
                code @ (Code::Unauthenticated | Code::NoLeader | Code::Unavailable | Code::UnknownOutcome),
            ) => status(code),
            _ => StatusCode::BAD_REQUEST,
        };
        let mut response = replies_response(ReplyEncoder::one(Dialect::Upstash(encoding), &reply));
        response.set_status(status);
        if status == StatusCode::SERVICE_UNAVAILABLE {
            Refusal::Service(Error::NoLeader).mark(&mut response);
        }
        ReplyResponse(response)
    }
}

impl Replies {
    fn of_pipeline(replies: Bytes, count: usize, encoding: Encoding) -> Replies {
        ReplyResponse(replies_response(ReplyEncoder::list(Dialect::Upstash(encoding), replies, count)))
    }

    /// As [`Replies::of_pipeline`], with an error in the place of each rejected command.
    pub(crate) fn with_rejections(
        replies: Bytes,
        count: usize,
        rejected: &[(usize, &str)],
        encoding: Encoding,
    ) -> Replies {
        if rejected.is_empty() {
            return Replies::of_pipeline(replies, count, encoding);
        }
        let (mut all, mut tokens, mut next) = (Vec::with_capacity(replies.len()), Tokens(&replies), 0);
        for &(place, reason) in rejected {
            let before = tokens.0;
            let mut left = place - next;
            while left > 0
                && let Some(token) = tokens.next()
            {
                left = left - 1 + if let Token::Array(elements) = token { elements } else { 0 };
            }
            all.extend_from_slice(&before[..before.len() - tokens.0.len()]);
            all.extend_from_slice(format!("-ERR invalid command: {reason}\r\n").as_bytes());
            next = place + 1;
        }
        all.extend_from_slice(tokens.0);
        Replies::of_pipeline(all.into(), count + rejected.len(), encoding)
    }

    /// A transaction that has not run is one error.
    pub(crate) fn of_transaction(reply: Bytes, encoding: Encoding) -> Replies {
        let mut tokens = Tokens(&reply);
        match tokens.next() {
            Some(Token::Array(count)) => Replies::of_pipeline(reply.slice_ref(tokens.0), count, encoding),
            _ => ReplyResponse(Reply::new(reply, encoding).0),
        }
    }
}

impl<const IS_LIST: bool> IntoResponse for ReplyResponse<IS_LIST> {
    fn into_response(self) -> Response {
        self.0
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
