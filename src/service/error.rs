//! Errors of requests, named after what the caller can do.

use std::borrow::Cow;

use super::request::Removal;
use crate::model::limits::MAX_KEY_BYTES;
use crate::model::{Denial, InvalidDatabase, InvalidPosition, KeyError, PermissionError, Version};
use crate::raft;

/// Why a request was not served.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The request makes no sense. The text says why, without its data.
    #[error("{0}")]
    InvalidArgument(String),
    /// The key is too long.
    #[error("the key has {0} bytes; the maximum is {MAX_KEY_BYTES}")]
    KeyTooLarge(usize),
    /// The value is longer than the setting `max_value_bytes`.
    #[error("the value exceeds the maximum of {limit_bytes} bytes (max_value_bytes)")]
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
    NotFound(Option<Removal>),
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
    /// The store is full and its eviction policy makes no room.
    #[error("the store is full and its eviction policy cannot free enough memory for this write")]
    OutOfMemory,
    /// The log cannot grow: the disk is full.
    #[error("the disk is full: writes are rejected until there is free space")]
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
    /// Another node that must take part does not answer. The text says which.
    #[error("{0}")]
    Unreachable(String),
    /// A defect. The log says more.
    #[error("internal error: see the node's log")]
    Internal,
    /// The node does not have the events after a position.
    #[error(
        "the position is too old or belongs to another cluster: scan again, and watch from the scan's position"
    )]
    Compacted,
    /// The operation does not work on the type that the key holds.
    #[error("the key holds another type of value than this operation needs")]
    WrongType,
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
            Error::OutOfMemory => Code::OutOfMemory,
            Error::OutOfDisk => Code::OutOfDisk,
            Error::NoLeader => Code::NoLeader,
            Error::Overloaded => Code::Overloaded,
            Error::UnknownOutcome => Code::UnknownOutcome,
            Error::Unavailable(_) | Error::Unreachable(_) => Code::Unavailable,
            Error::Internal => Code::Internal,
            Error::Compacted => Code::Compacted,
            Error::WrongType => Code::WrongType,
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
            Error::UnknownOutcome | Error::Internal => Applied::Unknown,
            Error::Step { error, .. } => error.applied(),
            _ => Applied::No,
        }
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
            raft::WriteError::Unavailable => Error::Unavailable("the node is not accepting writes"),
            raft::WriteError::UnknownOutcome => Error::UnknownOutcome,
        }
    }
}

impl From<raft::ReadError> for Error {
    fn from(error: raft::ReadError) -> Error {
        match error {
            raft::ReadError::NoLeader => Error::NoLeader,
            raft::ReadError::Overloaded => Error::Overloaded,
            raft::ReadError::Unavailable => Error::Unavailable("the node is not serving reads"),
            raft::ReadError::Timeout => Error::Unavailable("the read timed out"),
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

/// The stable name of an error: one list for problem documents, RESP, metrics and documentation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Code {
    /// The request makes no sense.
    InvalidArgument,
    /// No such key, or no such path.
    NotFound,
    /// The path exists, but not with this method.
    MethodNotAllowed,
    /// The client accepts no format that the node has.
    NotAcceptable,
    /// The body has a coding that is not understood.
    UnsupportedMediaType,
    /// A part of the request did not arrive in time.
    RequestTimeout,
    /// The head of the request is too long.
    HeadTooLarge,
    /// A login is needed.
    Unauthenticated,
    /// No permission, or a request from another site's page.
    Forbidden,
    /// The request names another server.
    Misdirected,
    /// The node does not know the transfer coding.
    NotImplemented,
    /// The request's condition does not hold.
    PreconditionFailed,
    /// Something else excludes this request.
    Conflict,
    /// The key is too long.
    KeyTooLarge,
    /// The value is too long.
    ValueTooLarge,
    /// The body is too long.
    BodyTooLarge,
    /// The value is no integer.
    NotAnInteger,
    /// The store is full.
    OutOfMemory,
    /// The disk is full.
    OutOfDisk,
    /// No leader is known.
    NoLeader,
    /// Too many wrong passwords.
    RateLimited,
    /// Too many requests wait.
    Overloaded,
    /// The outcome of a write is not known.
    UnknownOutcome,
    /// The node cannot serve this now.
    Unavailable,
    /// A defect.
    Internal,
    /// The events after a position are gone.
    Compacted,
    /// The key holds another type.
    WrongType,
}

impl Code {
    /// Every code.
    pub const ALL: [Code; 27] = [
        Code::InvalidArgument,
        Code::NotFound,
        Code::MethodNotAllowed,
        Code::NotAcceptable,
        Code::UnsupportedMediaType,
        Code::RequestTimeout,
        Code::HeadTooLarge,
        Code::Unauthenticated,
        Code::Forbidden,
        Code::Misdirected,
        Code::NotImplemented,
        Code::PreconditionFailed,
        Code::Conflict,
        Code::KeyTooLarge,
        Code::ValueTooLarge,
        Code::BodyTooLarge,
        Code::NotAnInteger,
        Code::OutOfMemory,
        Code::OutOfDisk,
        Code::NoLeader,
        Code::RateLimited,
        Code::Overloaded,
        Code::UnknownOutcome,
        Code::Unavailable,
        Code::Internal,
        Code::Compacted,
        Code::WrongType,
    ];

    /// The name that clients see. Never changes.
    pub fn name(self) -> &'static str {
        match self {
            Code::InvalidArgument => "invalid-argument",
            Code::NotFound => "not-found",
            Code::MethodNotAllowed => "method-not-allowed",
            Code::NotAcceptable => "not-acceptable",
            Code::UnsupportedMediaType => "unsupported-media-type",
            Code::RequestTimeout => "request-timeout",
            Code::HeadTooLarge => "head-too-large",
            Code::Unauthenticated => "unauthenticated",
            Code::Forbidden => "forbidden",
            Code::Misdirected => "misdirected",
            Code::NotImplemented => "not-implemented",
            Code::PreconditionFailed => "precondition-failed",
            Code::Conflict => "conflict",
            Code::KeyTooLarge => "key-too-large",
            Code::ValueTooLarge => "value-too-large",
            Code::BodyTooLarge => "body-too-large",
            Code::NotAnInteger => "not-an-integer",
            Code::OutOfMemory => "out-of-memory",
            Code::OutOfDisk => "out-of-disk",
            Code::NoLeader => "no-leader",
            Code::RateLimited => "rate-limited",
            Code::Overloaded => "overloaded",
            Code::UnknownOutcome => "timeout-unknown-outcome",
            Code::Unavailable => "unavailable",
            Code::Internal => "internal",
            Code::Compacted => "compacted",
            Code::WrongType => "wrong-type",
        }
    }

    /// A one-line explanation, for titles and tables.
    pub fn summary(self) -> &'static str {
        match self {
            Code::InvalidArgument => "Invalid argument",
            Code::NotFound => "Not found",
            Code::MethodNotAllowed => "Method not allowed",
            Code::NotAcceptable => "No acceptable response format",
            Code::UnsupportedMediaType => "Unsupported media type or content encoding",
            Code::RequestTimeout => "Request timeout",
            Code::HeadTooLarge => "Request headers too large",
            Code::Unauthenticated => "Authentication required",
            Code::Forbidden => "Permission denied, or cross-site request",
            Code::Misdirected => "Host name not allowed",
            Code::NotImplemented => "Unsupported transfer encoding",
            Code::Compacted => "Position compacted",
            Code::WrongType => "Wrong type of value",
            Code::PreconditionFailed => "Precondition failed",
            Code::Conflict => "Conflict with the current state",
            Code::KeyTooLarge => "Key too large",
            Code::ValueTooLarge => "Value too large",
            Code::BodyTooLarge => "Request body too large",
            Code::NotAnInteger => "Not a 64-bit integer, or overflow",
            Code::OutOfMemory => "The store is full",
            Code::OutOfDisk => "The disk is full",
            Code::NoLeader => "The cluster has no leader",
            Code::RateLimited => "Too many failed logins",
            Code::Overloaded => "Too many requests are waiting",
            Code::UnknownOutcome => "The outcome of the write is unknown",
            Code::Unavailable => "Service unavailable",
            Code::Internal => "Internal error",
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn codes_have_distinct_names() {
        let names: BTreeSet<_> = Code::ALL.into_iter().map(Code::name).collect();
        assert_eq!(names.len(), Code::ALL.len());
    }

    #[test]
    fn only_an_unknown_outcome_and_a_defect_may_have_been_applied() {
        assert_eq!(Error::UnknownOutcome.applied(), Applied::Unknown);
        assert_eq!(Error::Internal.applied(), Applied::Unknown);
        for error in
            [Error::NoLeader, Error::Overloaded, Error::OutOfDisk, Error::OutOfMemory, Error::NotFound(None)]
        {
            assert_eq!(error.applied(), Applied::No, "{error}");
        }
    }
}
