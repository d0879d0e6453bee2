//! Errors and consistencies in the messages between shards.

use crate::model::code::Code;
use crate::raft::Consistency;
use crate::raft::message::ErrorReply;
use crate::service::error::Error;
use crate::service::request::Consistencies;

/// Nothing of such a request has run.
pub(in crate::service) const MALFORMED: Error =
    Error::Unavailable("another shard sent a request that this version does not know");

/// The code of [`Error::Misrouted`], which clients see as `unavailable`.
const MISROUTED: &str = "misrouted";

/// The content of a reply of the expected kind.
macro_rules! reply_of {
    ($reply:expr, $kind:ident) => {
        match $reply {
            $crate::raft::message::ShardReply::$kind(content) => Ok(content),
            _ => Err($crate::service::Error::unexpected("the reply of another shard")),
        }
    };
}
pub(in crate::service) use reply_of;

pub(in crate::service) fn encode_error(error: &Error) -> ErrorReply {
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

pub(in crate::service) fn consistency_code(consistency: Consistency) -> u32 {
    Consistencies::ALL.iter().take_while(|(_, known)| *known != consistency).count() as u32
}

pub(in crate::service) fn consistency_of(code: u32) -> Consistency {
    Consistencies::ALL.get(code as usize).map_or(Consistency::Linearizable, |(_, consistency)| *consistency)
}
