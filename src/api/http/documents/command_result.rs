//! The reply to a Redis command as a document.

use bytes::Bytes;
use poem::http::{HeaderValue, header};
use poem::{IntoResponse, Response};
use poem_openapi::registry::{MetaResponses, Registry};
use poem_openapi::{ApiResponse, Object};
use serde_json::Value;

use crate::api::http::codec::{Coding, Dialect, Encoded, ReplyEncoder};

/// Reply to a command.
#[derive(Debug, Object)]
#[oai(rename = "CommandResult")]
struct ResultBody {
    /// The reply as in RESP3: null, a number, a string, a list, or an object for a map. An infinite score is
    /// the string `inf` or `-inf`. Bytes that are not valid UTF-8 are `{"value_base64": "..."}` in JSON and
    /// `bin` in MessagePack. An error inside the reply of a script is `{"error_reply": "..."}`. A map with a key
    /// that is not valid UTF-8, or with the only key `value_base64` or `error_reply`, is a list of `[key, value]`
    /// pairs.
    #[oai(nullable)]
    result: Value,
}

/// The reply to a command on its way to the client.
pub(crate) struct CommandResult {
    coding: Coding,
    /// In RESP3.
    reply: Bytes,
}

impl CommandResult {
    pub(crate) fn new(coding: Coding, reply: Bytes) -> CommandResult {
        CommandResult { coding, reply }
    }
}

impl IntoResponse for CommandResult {
    fn into_response(self) -> Response {
        Response::builder()
            .header(header::CONTENT_TYPE, HeaderValue::from_static(self.coding.media_type()))
            .body(ReplyEncoder::one(Dialect::Native(self.coding), &self.reply))
    }
}

impl ApiResponse for CommandResult {
    fn meta() -> MetaResponses {
        Encoded::<ResultBody>::meta()
    }

    fn register(registry: &mut Registry) {
        Encoded::<ResultBody>::register(registry);
    }
}
