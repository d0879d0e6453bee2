//! Reads the commands in the body of a request. A number keeps its digits, whatever its size.

use std::fmt;

use poem::{Request, RequestBody};
use poem_openapi::registry::{MetaMediaType, MetaRequest};
use poem_openapi::types::Type;
use poem_openapi::{ApiExtractor, ApiExtractorType, ExtractParamOptions};
use serde::de::{self, DeserializeSeed, Deserializer, SeqAccess, Visitor};
use serde_json::Value;
use serde_json::value::RawValue;

use crate::commands::Requests;
use crate::http::codec::{Bodies, Incoming, JSON, Refusal, SMALL_BYTES, json_elements, json_word};
use crate::http::documents::MAX_BATCH_BYTES;
use crate::model::limits::MAX_ARGUMENTS;
use crate::service::{Error, Part, Reservation};

/// Maximum commands of a pipeline or a transaction.
const MAX_COMMANDS: usize = 100_000;

/// The memory of a word beside its bytes, while it is parsed and runs.
const WORD_BYTES: usize = 32;

/// A body that has not been read yet: a list of commands, or one command.
pub(crate) struct CommandBody<const IS_LIST: bool>(Incoming);

pub(crate) type Command = CommandBody<false>;
pub(crate) type Commands = CommandBody<true>;

impl<const IS_LIST: bool> CommandBody<IS_LIST> {
    /// The commands, and the room that they take in `bodies`.
    pub(crate) async fn read(self, bodies: &Bodies) -> Result<(Requests, Reservation<'_>), Refusal> {
        let share = self.0.share.clone();
        let too_large = Error::BodyTooLarge { limit_bytes: MAX_BATCH_BYTES };
        let (body, room) = self.0.read(MAX_BATCH_BYTES, too_large, bodies).await?;
        let words = json_elements(&body).min(MAX_ARGUMENTS + MAX_COMMANDS);
        bodies.reserve(share.as_deref(), Part::Parsed, body.len() + words * WORD_BYTES, true).await?;
        let mut parsed = Parsed { bytes: Vec::with_capacity(body.len()), requests: Requests::default() };
        parsed.requests.spans.reserve(words);
        let mut json = serde_json::Deserializer::from_slice(&body);
        let read = List { parsed: &mut parsed, has_commands: IS_LIST }.deserialize(&mut json);
        read.and_then(|()| json.end()).map_err(|error| Refusal::invalid(format!("invalid body: {error}")))?;
        Ok((Requests { bytes: parsed.bytes.into(), ..parsed.requests }, room))
    }
}

impl<'a, const IS_LIST: bool> ApiExtractor<'a> for CommandBody<IS_LIST> {
    const TYPES: &'static [ApiExtractorType] = &[ApiExtractorType::RequestObject];

    type ParamType = ();
    type ParamRawType = ();

    fn request_meta() -> Option<MetaRequest> {
        let schema = if IS_LIST { Vec::<Vec<Value>>::schema_ref() } else { Vec::<Value>::schema_ref() };
        Some(MetaRequest {
            description: None,
            content: vec![MetaMediaType { content_type: JSON, schema }],
            required: true,
        })
    }

    async fn from_request(
        request: &'a Request,
        body: &mut RequestBody,
        _: ExtractParamOptions<()>,
    ) -> poem::Result<Self> {
        Ok(CommandBody(Incoming::new(request, body)?))
    }
}

/// The body of a subscription. It is read, because hyper notices only then that the client has left.
pub(crate) struct UnusedBody(Incoming);

impl UnusedBody {
    pub(crate) async fn discard(self, bodies: &Bodies) -> Result<(), Refusal> {
        self.0.read(SMALL_BYTES, Error::BodyTooLarge { limit_bytes: SMALL_BYTES }, bodies).await.map(drop)
    }
}

impl<'a> ApiExtractor<'a> for UnusedBody {
    const TYPES: &'static [ApiExtractorType] = &[ApiExtractorType::RequestObject];

    type ParamType = ();
    type ParamRawType = ();

    async fn from_request(
        request: &'a Request,
        body: &mut RequestBody,
        _: ExtractParamOptions<()>,
    ) -> poem::Result<Self> {
        Ok(UnusedBody(Incoming::new(request, body)?))
    }
}

/// The commands so far. `bytes` has their words.
struct Parsed {
    bytes: Vec<u8>,
    requests: Requests,
}

/// Reads a list of commands, or of the words of one command.
struct List<'a> {
    parsed: &'a mut Parsed,
    has_commands: bool,
}

impl<'de> DeserializeSeed<'de> for List<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_seq(self)
    }
}

impl<'de> Visitor<'de> for List<'_> {
    type Value = ();

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(if self.has_commands {
            "a list of commands"
        } else {
            r#"a command such as ["GET","key"]"#
        })
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<(), A::Error> {
        let List { parsed, has_commands } = self;
        if has_commands {
            while elements.next_element_seed(List { parsed, has_commands: false })?.is_some() {}
            return Ok(());
        }
        let Parsed { bytes, requests: Requests { spans, ends, .. } } = parsed;
        let first = spans.len();
        while let Some(element) = elements.next_element::<&RawValue>()? {
            if spans.len() == MAX_ARGUMENTS {
                return Err(de::Error::custom(format!("more than {MAX_ARGUMENTS} names and arguments")));
            }
            let start = bytes.len() as u32;
            bytes.extend_from_slice(json_word(element).map_err(de::Error::custom)?.as_bytes());
            spans.push((start, bytes.len() as u32));
        }
        if spans.len() == first {
            return Err(de::Error::custom("an empty command"));
        }
        if ends.len() == MAX_COMMANDS {
            return Err(de::Error::custom(format!("more than {MAX_COMMANDS} commands")));
        }
        ends.push(spans.len() as u32);
        Ok(())
    }
}
