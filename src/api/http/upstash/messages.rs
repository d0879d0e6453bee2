//! A subscription as server-sent events.
//!
//! ```text
//! data: subscribe,CHANNEL,1     data: message,CHANNEL,TEXT               data: error,CHANNEL,TEXT
//! data: psubscribe,PATTERN,1    data: pmessage,PATTERN,CHANNEL,TEXT
//! ```
//!
//! Clients take each line for an event, and decode no base64 here. So a message with a line break is sent as a JSON string,
//! which they parse. A message that is not UTF-8 becomes an `error` event with its bytes in base64.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use futures_util::stream::{self, StreamExt};
use poem::{IntoResponse, Request, Response};
use poem_openapi::ApiResponse;
use poem_openapi::registry::{MetaParamIn, MetaResponses, MetaSchema, Registry};
use serde_json::Value;
use tokio::time::timeout;

use super::replies::Reply;
use crate::api::http::codec::{Encoding, Parameter, Refusal, error_text};
use crate::api::http::documents::{event_stream, event_stream_meta};
use crate::engine::commands::{Requests, Token, Tokens, error_code};
use crate::platform::net::server_event;
use crate::platform::text::percent;
use crate::service::{RedisSessions, Requester};

/// A silent subscription sends a comment this often, because proxies and clients close idle responses.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(15);

const COMMENT: &[u8] = b":\n\n";

const LINE_BREAKS: [char; 2] = ['\r', '\n'];

/// The channel or the pattern in the path.
pub(crate) struct Channel(pub(crate) Vec<u8>);

impl Parameter for Channel {
    const IN: MetaParamIn = MetaParamIn::Path;
    const REQUIRED: bool = true;

    fn schema() -> MetaSchema {
        MetaSchema { min_length: Some(1), ..MetaSchema::new("string") }
    }

    fn parse(request: &Request, name: &str) -> Result<Channel, Refusal> {
        let segment = request.uri().path().rsplit('/').next().unwrap_or_default();
        let text = percent::decode_text(segment).filter(|text| !text.contains(LINE_BREAKS));
        let invalid =
            || Refusal::invalid(format!("the {name} must be percent-encoded UTF-8 without a line break"));
        text.map(|text| Channel(text.into_bytes())).ok_or_else(invalid)
    }
}

/// The response to a subscription.
pub(crate) struct Messages(Response);

impl Messages {
    /// Subscribes with `command`, and waits for the reply. The response ends after `duration`.
    pub(crate) async fn subscribe(
        sessions: &dyn RedisSessions,
        caller: &Requester,
        (command, Channel(channel)): (&str, Channel),
        duration: Option<Duration>,
    ) -> Messages {
        let (request, name) = (Requests::of(&[command.as_bytes(), &channel]), channel.clone());
        let mut items = sessions.subscribe(caller, request, Box::new(move |replies| frame(&name, replies)));
        let first = items.next().await.unwrap_or_default();
        if error_code(&first).is_some() {
            return Messages(Reply::new(first, Encoding::Text).into_response());
        }
        let later = stream::unfold(items, |mut items| async move {
            let item = timeout(KEEP_ALIVE_INTERVAL, items.next()).await.unwrap_or(Some(Bytes::new()))?;
            Some((if item.is_empty() { Bytes::from_static(COMMENT) } else { item }, items))
        });
        Messages(event_stream(stream::iter([frame(&channel, &first)]).chain(later), duration))
    }
}

impl IntoResponse for Messages {
    fn into_response(self) -> Response {
        self.0
    }
}

impl ApiResponse for Messages {
    fn meta() -> MetaResponses {
        event_stream_meta(
            "A stream of server-sent events. The `data` of each has its fields, separated by commas.",
        )
    }

    fn register(_: &mut Registry) {}
}

/// The events for the replies and messages of the subscription `name`.
fn frame(name: &[u8], replies: &[u8]) -> Bytes {
    let name = String::from_utf8_lossy(name);
    let mut frame = String::new();
    let mut tokens = Tokens(replies);
    while let Some(reply) = tokens.reply() {
        let data = event(reply).unwrap_or_else(|error| format!("error,{name},{error}"));
        frame += &server_event(&[("data", &data)]);
    }
    // The memory budget counts the length of a frame, so it must have no spare capacity.
    Bytes::from(frame.into_bytes().into_boxed_slice())
}

/// The data of an event, or the text of an error. Neither has a line break.
fn event(reply: &[u8]) -> Result<String, String> {
    let mut fields = Vec::new();
    let mut count = None;
    for token in Tokens(reply) {
        match token {
            Token::Error(text) => return Err(error_text(text).into_owned()),
            Token::String(field) => fields.push(field),
            Token::Integer(number) => count = Some(number.to_string()),
            _ => {}
        }
    }
    fields.extend(count.as_deref().map(str::as_bytes));
    let message = fields.pop().unwrap_or_default();
    let head = fields.join(&b',');
    match (str::from_utf8(&head), str::from_utf8(message)) {
        (Ok(head), Ok(text)) if !head.contains(LINE_BREAKS) => Ok(match text.contains(LINE_BREAKS) {
            true => format!("{head},{}", Value::from(text)),
            false => format!("{head},{text}"),
        }),
        _ => Err(format!(
            "ERR a message to {} cannot be sent as text; in base64 it is {}",
            fields.last().copied().unwrap_or_default().escape_ascii(),
            STANDARD.encode(message)
        )),
    }
}
