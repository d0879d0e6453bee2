//! Reads the commands in the body of a request. A number keeps its digits, whatever its size.

use std::fmt;

use poem::{Request, RequestBody};
use poem_openapi::registry::{MetaMediaType, MetaRequest};
use poem_openapi::types::Type;
use poem_openapi::{ApiExtractor, ApiExtractorType, ExtractParamOptions};
use serde::de::{self, DeserializeSeed, Deserializer, SeqAccess, Visitor};
use serde_json::Value;
use serde_json::value::RawValue;

use super::paths::PathCommand;
use crate::api::http::codec::{Bodies, Incoming, JSON, Refusal, SMALL_BYTES, json_elements, json_word};
use crate::api::http::documents::MAX_BATCH_BYTES;
use crate::engine::commands::Requests;
use crate::model::limits::MAX_ARGUMENTS;
use crate::service::{Error, Part, Reservation};

/// Maximum commands of a pipeline or a transaction.
const MAX_COMMANDS: usize = 100_000;

/// The memory of a word beside its bytes, while it is parsed and runs.
const WORD_BYTES: usize = 32;

/// A body that has not been read yet: a list of commands, or one command. That command may begin in the path.
pub(crate) struct CommandBody<const IS_LIST: bool>(Incoming, Option<PathCommand>);

pub(crate) type Command = CommandBody<false>;
pub(crate) type Commands = CommandBody<true>;

/// The commands of a request.
pub(crate) struct Received<'a> {
    /// Those that can run.
    pub(crate) requests: Requests,
    /// The others, each with its place among all commands and the reason.
    pub(crate) rejected: Vec<(usize, &'static str)>,
    /// The memory of the body.
    pub(crate) room: Reservation<'a>,
}

impl<const IS_LIST: bool> CommandBody<IS_LIST> {
    /// The commands, and the room that they take in `bodies`. One invalid command fails them all.
    pub(crate) async fn read_all(self, bodies: &Bodies) -> Result<(Requests, Reservation<'_>), Refusal> {
        let Received { requests, rejected, room } = self.read(bodies).await?;
        match rejected.first() {
            Some((_, reason)) => Err(Refusal::invalid(format!("invalid body: {reason}"))),
            None => Ok((requests, room)),
        }
    }

    pub(crate) async fn read(self, bodies: &Bodies) -> Result<Received<'_>, Refusal> {
        let share = self.0.share.clone();
        let too_large = Error::BodyTooLarge { limit_bytes: MAX_BATCH_BYTES };
        let (body, room) = self.0.read(MAX_BATCH_BYTES, too_large, bodies).await?;
        let words = if self.1.is_some() { 0 } else { json_elements(&body).min(MAX_ARGUMENTS + MAX_COMMANDS) };
        bodies.reserve(share.as_deref(), Part::Parsed, body.len() + words * WORD_BYTES, true).await?;
        if let Some(command) = self.1 {
            return Ok(Received { requests: command.with_body(&body)?, rejected: Vec::new(), room });
        }
        let mut parsed = Parsed { bytes: Vec::with_capacity(body.len()), ..Parsed::default() };
        parsed.requests.spans.reserve(words);
        let mut json = serde_json::Deserializer::from_slice(&body);
        let read = List { parsed: &mut parsed, has_commands: IS_LIST }.deserialize(&mut json);
        read.and_then(|()| json.end()).map_err(|error| Refusal::invalid(format!("invalid body: {error}")))?;
        let Parsed { bytes, requests, rejected } = parsed;
        Ok(Received { requests: Requests { bytes: bytes.into(), ..requests }, rejected, room })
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
        Ok(CommandBody(Incoming::new(request, body)?, request.extensions().get().cloned()))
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
#[derive(Default)]
struct Parsed {
    bytes: Vec<u8>,
    requests: Requests,
    rejected: Vec<(usize, &'static str)>,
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
        let Parsed { bytes, requests: Requests { spans, ends, .. }, rejected } = parsed;
        let (first, mut fault) = (spans.len(), None);
        while let Some(element) = elements.next_element::<&RawValue>()? {
            if spans.len() == MAX_ARGUMENTS {
                return Err(de::Error::custom(format!("more than {MAX_ARGUMENTS} names and arguments")));
            }
            let start = bytes.len() as u32;
            match json_word(element) {
                Ok(word) => bytes.extend_from_slice(word.as_bytes()),
                Err(reason) => fault = fault.or(Some(reason)),
            }
            spans.push((start, bytes.len() as u32));
        }
        let place = ends.len() + rejected.len();
        if place == MAX_COMMANDS {
            return Err(de::Error::custom(format!("more than {MAX_COMMANDS} commands")));
        }
        match fault.or((spans.len() == first).then_some("an empty command")) {
            Some(reason) => {
                spans.truncate(first);
                rejected.push((place, reason));
            }
            None => ends.push(spans.len() as u32),
        }
        Ok(())
    }
}
