//! Errors of requests, named after what the caller can do.

use std::borrow::Cow;

use super::request::Removal;
use crate::engine::commands::Failure;
use crate::engine::store::Fault;
use crate::model::code::Code;
use crate::model::limits::MAX_VALUE_BYTES;
use crate::model::{Denial, InvalidDatabase, InvalidPosition, KeyError, PermissionError, Version};
use crate::raft::{self, AdminError};

/// The value is not a number.
pub(super) const NOT_AN_INTEGER: Error = Error::NotAnInteger("the value is not a 64-bit decimal integer");

/// The sum is too large.
pub(super) const OVERFLOW: Error = Error::NotAnInteger("the sum would overflow a 64-bit integer");

const NO_MEMORY: &str = "the store is full and its eviction policy cannot free enough memory for this write, or the \
                         container of a node is full";

/// Why a request was not served.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The request makes no sense. The text says why, without its data.
    #[error("{0}")]
    InvalidArgument(String),
    /// The key is too long.
    #[error("{}", KeyError::TooLarge(*.0))]
    KeyTooLarge(usize),
    /// The value is longer than the setting `max_value_bytes`.
    #[error("the value exceeds the maximum of {limit_bytes} bytes (max_value_bytes){}", value_advice(*limit_bytes))]
    ValueTooLarge {
        /// The setting.
        limit_bytes: u64,
    },
    /// The body is too long for this operation.
    #[error("the request body or batch exceeds the maximum of {limit_bytes} bytes")]
    BodyTooLarge {
        /// The limit.
        limit_bytes: u64,
    },
    /// There is no such key.
    #[error("key not found")]
    NotFound(Option<Box<Removal>>),
    /// The request's condition does not hold.
    #[error("precondition failed")]
    PreconditionFailed {
        /// The key's version; [`Version::ABSENT`] if there is none.
        version: Version,
    },
    /// The value or the sum is no integer of 64 bits.
    #[error("{0}")]
    NotAnInteger(&'static str),
    /// A step of a batch failed, so nothing of the batch was done.
    #[error("step {at} (counted from 0): {error}")]
    Step {
        /// Its number, from 0.
        at: usize,
        /// Its error.
        #[source]
        error: Box<Error>,
    },
    /// The user, session or token is unknown.
    #[error("user, session or token not found")]
    NoSuchAccount,
    /// Something else is under way that excludes this request.
    #[error("{0}")]
    Conflict(Cow<'static, str>),
    /// No member of the cluster has this id.
    #[error("member not found")]
    NoSuchMember,
    /// The request needs a login and has no valid one.
    #[error("log in first: the session or token is missing, unknown or expired")]
    Unauthenticated,
    /// The name or the password is wrong; nobody learns which.
    #[error("invalid name or password")]
    WrongPassword,
    /// The permissions forbid this.
    #[error("permission denied for this account, session or token")]
    Forbidden,
    /// A token may not manage its user's account.
    #[error(
        "a token cannot manage tokens or sessions: log in with the password (`kvorum token ... --login NAME`)"
    )]
    NeedsSession,
    /// Too many wrong passwords.
    #[error("too many failed attempts: try again in {retry_after_s} s")]
    RateLimited {
        /// Seconds after which to try again.
        retry_after_s: u32,
    },
    /// The store is full, and this is the advice for it. Without one, the container of a node may be the cause.
    #[error("{}", .0.as_ref().map_or_else(|| NO_MEMORY.to_owned(), |advice| format!("the {}{advice}", Failure::BEFORE_ADVICE)))]
    OutOfMemory(Option<String>),
    /// The log cannot grow: the disk is full.
    #[error("{}", Failure::FULL_DISK)]
    OutOfDisk,
    /// No leader is known.
    #[error("the cluster has no leader")]
    NoLeader,
    /// Too many requests wait.
    #[error("too many requests are waiting")]
    Overloaded,
    /// The write was proposed, and its outcome is unknown.
    #[error("timed out: the write may have been applied, or may still be")]
    UnknownOutcome,
    /// The node cannot serve this now: it starts, stops, or could not answer before the deadline.
    #[error("{0}")]
    Unavailable(&'static str),
    /// The node cannot serve this until a failover has ended.
    #[error(transparent)]
    Outage(#[from] Outage),
    /// Another node that must take part does not answer. The text says which.
    #[error("{0}")]
    Unreachable(String),
    /// A defect. The log says more.
    #[error("internal error: see the node's log")]
    Internal,
    /// The node does not have the events after a position.
    #[error(
        "the position is too old, precedes a swap of the database or belongs to another cluster: scan again, and watch from the scan's position; after `kvorum evict rule --prefix PREFIX never`, writes to other keys no longer end the positions of a prefix"
    )]
    Compacted,
    /// The operation does not work on the type that the key holds.
    #[error("the key holds another type of value than this operation needs")]
    WrongType,
    /// An atomic request needs more than one hash slot, and there are several shards.
    #[error("the keys of an atomic request must share a hash slot: give them one {{tag}}")]
    CrossSlot,
    /// No shard has served the key in time, because its hash slot is moving.
    #[error("the hash slot is moving to another shard: try again")]
    Misrouted,
    /// Another shard owns the key, and the client wants to be redirected.
    #[error("hash slot {slot} is served at {address}")]
    Moved {
        /// The hash slot.
        slot: u16,
        /// The address of the owner for Redis Cluster clients.
        address: String,
    },
    /// The shard with this id does not respond.
    #[error("shard {0} is not reachable or has no leader")]
    ShardDown(u8),
    /// Some shards have applied the write, and others may not have. The text names them.
    #[error("{0}")]
    Unconfirmed(String),
}

/// Why this node cannot serve a request that another node may serve. Nothing was changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Outage {
    /// The node has lost its majority as the leader, or has had no leader for the quorum timeout.
    #[error("this node cannot reach a majority of the cluster")]
    CutOff,
    #[error("the node is not accepting writes")]
    NoWrites,
    #[error("the node is not serving reads")]
    NoReads,
    #[error("the read timed out")]
    ReadTimeout,
}

/// An error of a request that did not reach the service. The HTTP listener attaches one to a gRPC call that it rejects.
#[derive(Clone, Debug)]
pub(crate) struct Rejection {
    pub(crate) code: Code,
    pub(crate) message: String,
}

/// Whether a write that failed may have happened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Applied {
    /// It did not and will not.
    No,
    /// It may have, or still may.
    Unknown,
}

impl Applied {
    /// The name in answers.
    pub fn name(self) -> &'static str {
        match self {
            Applied::No => "no",
            Applied::Unknown => "unknown",
        }
    }
}

impl Error {
    /// The stable name of this error.
    pub fn code(&self) -> Code {
        match self {
            Error::InvalidArgument(_) => Code::InvalidArgument,
            Error::KeyTooLarge(_) => Code::KeyTooLarge,
            Error::ValueTooLarge { .. } => Code::ValueTooLarge,
            Error::BodyTooLarge { .. } => Code::BodyTooLarge,
            Error::NotFound(_) | Error::NoSuchMember | Error::NoSuchAccount => Code::NotFound,
            Error::NotAnInteger(_) => Code::NotAnInteger,
            Error::Step { error, .. } => error.code(),
            Error::PreconditionFailed { .. } => Code::PreconditionFailed,
            Error::Conflict(_) => Code::Conflict,
            Error::Unauthenticated | Error::WrongPassword => Code::Unauthenticated,
            Error::Forbidden | Error::NeedsSession => Code::Forbidden,
            Error::RateLimited { .. } => Code::RateLimited,
            Error::OutOfMemory(_) => Code::OutOfMemory,
            Error::OutOfDisk => Code::OutOfDisk,
            Error::NoLeader => Code::NoLeader,
            Error::Overloaded => Code::Overloaded,
            Error::UnknownOutcome | Error::Unconfirmed(_) => Code::UnknownOutcome,
            Error::Unavailable(_)
            | Error::Outage(_)
            | Error::Unreachable(_)
            | Error::Misrouted
            | Error::Moved { .. }
            | Error::ShardDown(_) => Code::Unavailable,
            Error::CrossSlot => Code::CrossSlot,
            Error::Internal => Code::Internal,
            Error::Compacted => Code::Compacted,
            Error::WrongType => Code::WrongType,
        }
    }

    /// The error of a command or of another shard, which has this code and text. A code whose error needs more than a
    /// text, or that only a front-end has, gets the nearest one.
    pub(super) fn of(code: Code, text: String) -> Error {
        match code {
            Code::InvalidArgument
            | Code::KeyTooLarge
            | Code::ValueTooLarge
            | Code::BodyTooLarge
            | Code::HeadTooLarge
            | Code::MethodNotAllowed
            | Code::NotAcceptable
            | Code::UnsupportedMediaType
            | Code::RequestTimeout
            | Code::Misdirected
            | Code::NotImplemented => Error::InvalidArgument(text),
            Code::NotFound => Error::NotFound(None),
            Code::NotAnInteger => NOT_AN_INTEGER,
            Code::Conflict | Code::PreconditionFailed => Error::Conflict(text.into()),
            Code::Unavailable => Error::Unreachable(text),
            Code::Unauthenticated => Error::Unauthenticated,
            Code::Forbidden => Error::Forbidden,
            Code::OutOfMemory => Error::OutOfMemory(
                text.split_once(Failure::BEFORE_ADVICE).map(|(_, advice)| advice.to_owned()),
            ),
            Code::OutOfDisk => Error::OutOfDisk,
            Code::NoLeader => Error::NoLeader,
            Code::Overloaded | Code::RateLimited => Error::Overloaded,
            Code::Compacted => Error::Compacted,
            Code::WrongType => Error::WrongType,
            Code::CrossSlot => Error::CrossSlot,
            Code::Internal => Error::Internal,
            Code::UnknownOutcome => Error::UnknownOutcome,
        }
    }

    /// The node gave an answer of the wrong kind: a defect.
    pub(super) fn unexpected(what: &'static str) -> Error {
        tracing::error!(what, "unexpected response type from the node");
        Error::Internal
    }

    /// Whether the write that failed with this may have happened.
    pub fn applied(&self) -> Applied {
        match self {
            Error::UnknownOutcome | Error::Unconfirmed(_) | Error::Internal => Applied::Unknown,
            Error::Step { error, .. } => error.applied(),
            _ => Applied::No,
        }
    }
}

impl From<Error> for Failure {
    /// Uses the words on which clients retry (`TRYAGAIN`, `CLUSTERDOWN`, `LOADING`) only if nothing was changed.
    fn from(error: Error) -> Failure {
        if let Error::Moved { slot, address } = &error {
            // Redis sends an IPv6 address without brackets, and some clients would take them for a part of the host.
            return Failure::with_code(
                error.code(),
                format!("MOVED {slot} {}", address.replace(['[', ']'], "")),
            );
        }
        if let Error::OutOfMemory(advice) = error {
            return Failure::full_store(advice);
        }
        let word = match error.code() {
            _ if error == Error::WrongPassword => return Failure::WRONG_PASSWORD,
            _ if matches!(error, Error::Outage(Outage::CutOff) | Error::ShardDown(_)) => "CLUSTERDOWN",
            _ if error == Error::Misrouted => "TRYAGAIN",
            Code::CrossSlot => return Failure::CROSS_SLOT,
            Code::Unauthenticated => return Failure::NO_LOGIN,
            Code::Forbidden => return Failure::NO_ACCESS,
            Code::WrongType => return Failure::WRONG_TYPE,
            Code::ValueTooLarge => return Failure::TOO_LONG,
            Code::NoLeader | Code::Overloaded => "TRYAGAIN",
            Code::Unavailable => "LOADING",
            Code::OutOfDisk => "MISCONF",
            Code::UnknownOutcome => "UNKNOWN",
            _ => "ERR",
        };
        Failure::with_code(error.code(), format!("{word} {error}"))
    }
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Error {
        // The word stays where it says more than the code does, as NOSCRIPT does.
        let text = match failure.text().split_once(' ') {
            Some((word, rest)) if word == "ERR" || failure.code != Code::InvalidArgument => rest,
            _ => failure.text(),
        };
        Error::of(failure.code, text.to_owned())
    }
}

impl From<Fault> for Error {
    fn from(fault: Fault) -> Error {
        match fault {
            Fault::Misrouted(_) | Fault::Denied(Denial::Misrouted) => Error::Misrouted,
            _ => Failure::from(fault).into(),
        }
    }
}

/// Continues the text of [`Error::ValueTooLarge`] with the way to store such a value, if there is one.
fn value_advice(limit_bytes: u64) -> &'static str {
    match limit_bytes {
        ..MAX_VALUE_BYTES => "; `kvorum cluster settings --max-value-bytes` raises it",
        MAX_VALUE_BYTES => "; only Redis clients can write a longer one",
        _ => "",
    }
}

impl From<KeyError> for Error {
    fn from(error: KeyError) -> Error {
        match error {
            KeyError::Empty => Error::InvalidArgument(error.to_string()),
            KeyError::TooLarge(length) => Error::KeyTooLarge(length),
        }
    }
}

impl From<PermissionError> for Error {
    fn from(error: PermissionError) -> Error {
        match error {
            // Each part is good, only not with the other.
            PermissionError::OfAdmin => Error::Conflict(error.to_string().into()),
            PermissionError::TooMany | PermissionError::TooLong => Error::InvalidArgument(error.to_string()),
        }
    }
}

impl From<InvalidPosition> for Error {
    fn from(error: InvalidPosition) -> Error {
        Error::InvalidArgument(error.to_string())
    }
}

impl From<InvalidDatabase> for Error {
    fn from(error: InvalidDatabase) -> Error {
        Error::InvalidArgument(error.to_string())
    }
}

impl From<raft::Compacted> for Error {
    fn from(_: raft::Compacted) -> Error {
        Error::Compacted
    }
}

impl From<Denial> for Error {
    fn from(denial: Denial) -> Error {
        match denial {
            Denial::Unauthenticated => Error::Unauthenticated,
            Denial::Forbidden => Error::Forbidden,
            Denial::Misrouted => Error::Misrouted,
        }
    }
}

impl From<raft::WriteError> for Error {
    fn from(error: raft::WriteError) -> Error {
        match error {
            raft::WriteError::NoLeader => Error::NoLeader,
            raft::WriteError::Overloaded => Error::Overloaded,
            raft::WriteError::OutOfDisk => Error::OutOfDisk,
            raft::WriteError::TooLarge => Error::InvalidArgument(error.to_string()),
            raft::WriteError::Unavailable => Outage::NoWrites.into(),
            raft::WriteError::UnknownOutcome => Error::UnknownOutcome,
        }
    }
}

impl From<raft::ReadError> for Error {
    fn from(error: raft::ReadError) -> Error {
        match error {
            raft::ReadError::NoLeader => Error::NoLeader,
            raft::ReadError::Overloaded => Error::Overloaded,
            raft::ReadError::Unavailable => Outage::NoReads.into(),
            raft::ReadError::Timeout => Outage::ReadTimeout.into(),
        }
    }
}

impl From<raft::ClusterError> for Error {
    fn from(error: raft::ClusterError) -> Error {
        match error {
            raft::ClusterError::NoSuchMember => Error::NoSuchMember,
            raft::ClusterError::Refused(reason) => Error::Conflict(reason.into()),
            raft::ClusterError::Unreachable(reason) => Error::Unreachable(reason),
            raft::ClusterError::NoLeader => Error::NoLeader,
            raft::ClusterError::Unavailable => Error::Unavailable("the node is not available"),
            raft::ClusterError::Unknown(reason) => {
                tracing::warn!(reason, "the outcome of a cluster operation is unknown");
                Error::UnknownOutcome
            }
        }
    }
}

/// Maps the error of an admin task.
pub(super) fn administration(task: &'static str, error: AdminError) -> Error {
    match error {
        AdminError::Busy => Error::Conflict("a compaction or snapshot is already in progress".into()),
        AdminError::OutOfDisk => Error::OutOfDisk,
        AdminError::Outrun => Error::Unavailable("the node ran out of memory during the snapshot: try again"),
        AdminError::Unavailable => Error::Unavailable("the node is not available"),
        AdminError::Failed(reason) => {
            tracing::error!(task, reason, "an administrative task failed");
            Error::Internal
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::commands::Replies;

    /// Goal: an error of another shard keeps its code, and a rejection never becomes an unknown outcome.
    #[test]
    fn an_error_is_rebuilt_from_its_code() {
        let invalid = [
            Code::KeyTooLarge,
            Code::ValueTooLarge,
            Code::BodyTooLarge,
            Code::HeadTooLarge,
            Code::MethodNotAllowed,
            Code::NotAcceptable,
            Code::UnsupportedMediaType,
            Code::RequestTimeout,
            Code::Misdirected,
            Code::NotImplemented,
        ];
        for code in Code::ALL {
            let expected = match code {
                Code::PreconditionFailed => Code::Conflict,
                Code::RateLimited => Code::Overloaded,
                _ if invalid.contains(&code) => Code::InvalidArgument,
                _ => code,
            };
            assert_eq!(Error::of(code, "text".to_owned()).code(), expected, "{code:?}");
        }
    }

    #[test]
    fn only_a_node_that_is_cut_off_reports_the_cluster_as_down() {
        let cut_off = Failure::from(Error::from(Outage::CutOff));
        assert_eq!(cut_off.text(), "CLUSTERDOWN this node cannot reach a majority of the cluster");
        for outage in [Outage::NoWrites, Outage::NoReads, Outage::ReadTimeout] {
            assert_eq!(Failure::from(Error::from(outage)).word(), b"LOADING");
        }
    }

    /// Goal: an error that becomes a reply on its way to HTTP keeps its code, and never turns into `applied: no`.
    #[test]
    fn error_replies_keep_their_meaning() {
        let through_reply =
            |failure: Failure| Error::from(Replies::failed(&failure).failure().expect("an error"));
        for code in Code::ALL {
            let error = Error::of(code, "text".to_owned());
            assert_eq!(through_reply(error.clone().into()), error);
        }
        let down = Error::ShardDown(1);
        assert_eq!(through_reply(down.clone().into()), Error::Unreachable(down.to_string()));
        assert_eq!(through_reply(Failure::SYNTAX), Error::InvalidArgument("syntax error".to_owned()));
    }

    #[test]
    fn only_an_unknown_outcome_and_a_defect_may_have_been_applied() {
        assert_eq!(Error::UnknownOutcome.applied(), Applied::Unknown);
        assert_eq!(Error::Internal.applied(), Applied::Unknown);
        for error in [
            Error::NoLeader,
            Error::Overloaded,
            Error::OutOfDisk,
            Error::OutOfMemory(None),
            Error::NotFound(None),
        ] {
            assert_eq!(error.applied(), Applied::No, "{error}");
        }
    }
}
