//! Errors, consistencies and values in the messages between shards.

use crate::engine::store::{Assembler, Value, parts};
use crate::model::code::Code;
use crate::model::{Import, Imported, Key, Version};
use crate::raft::Consistency;
use crate::service::error::Error;
use crate::service::message::ErrorReply;
use crate::service::request::Consistencies;

/// Nothing of such a request has run.
pub(crate) const MALFORMED: Error =
    Error::Unavailable("another shard sent a request that this version does not know");

/// The code of [`Error::Misrouted`], which clients see as `unavailable`.
const MISROUTED: &str = "misrouted";

/// The content of a reply of the expected kind.
macro_rules! reply_of {
    ($reply:expr, $kind:ident) => {
        match $reply {
            $crate::service::message::ShardReply::$kind(content) => Ok(content),
            _ => Err($crate::service::Error::unexpected("the reply of another shard")),
        }
    };
}
pub(crate) use reply_of;

pub(crate) fn encode_error(error: &Error) -> ErrorReply {
    let code = if *error == Error::Misrouted { MISROUTED } else { error.code().name() };
    ErrorReply { code: code.to_owned(), text: error.to_string() }
}

pub(super) fn decode_error(ErrorReply { code, text }: ErrorReply) -> Error {
    match Code::ALL.into_iter().find(|known| known.name() == code) {
        None if code == MISROUTED => Error::Misrouted,
        None => Error::UnknownOutcome,
        Some(code) => Error::of(code, text),
    }
}

pub(crate) fn consistency_code(consistency: Consistency) -> u32 {
    Consistencies::ALL.iter().take_while(|(_, known)| *known != consistency).count() as u32
}

pub(crate) fn consistency_of(code: u32) -> Consistency {
    Consistencies::ALL.get(code as usize).map_or(Consistency::Linearizable, |(_, consistency)| *consistency)
}

/// A value in parts that each fit into a message. The caller turns the deadlines of fields into times to live.
pub(crate) fn imports<'a>(
    key: &'a Key,
    value: &'a Value,
    version: Version,
    ttl_ms: Option<u64>,
) -> impl Iterator<Item = Import> + Send {
    let (string, collection) = match value {
        Value::String(string) => (Some(Imported::String(string.clone())), None),
        Value::Collection(collection) => (None, Some(collection)),
    };
    let parts = collection.into_iter().flat_map(parts).enumerate().map(|(number, part)| {
        let (kind, _, elements) = Assembler::decode(&part).expect("a part decodes");
        match kind {
            Some(kind) => Imported::Part { kind, is_first: number == 0, elements },
            None => Imported::FieldTtls(elements),
        }
    });
    string.into_iter().chain(parts).map(move |content| Import { key: key.clone(), version, ttl_ms, content })
}
