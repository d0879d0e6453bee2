//! The stable names of errors.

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
    /// An atomic request needs more than one hash slot.
    CrossSlot,
}

impl Code {
    /// Every code.
    pub const ALL: [Code; 28] = [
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
        Code::CrossSlot,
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
            Code::CrossSlot => "cross-slot",
        }
    }

    /// The code of an error reply that begins with `word`, where only its text is known.
    pub(crate) fn from_reply(word: &[u8]) -> Code {
        match word {
            b"OOM" => Code::OutOfMemory,
            b"TRYAGAIN" | b"CLUSTERDOWN" => Code::NoLeader,
            b"LOADING" => Code::Unavailable,
            b"MISCONF" => Code::OutOfDisk,
            b"UNKNOWN" => Code::UnknownOutcome,
            b"NOAUTH" | b"WRONGPASS" => Code::Unauthenticated,
            b"NOPERM" => Code::Forbidden,
            b"WRONGTYPE" => Code::WrongType,
            b"CROSSSLOT" => Code::CrossSlot,
            _ => Code::InvalidArgument,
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
            Code::CrossSlot => "Keys in different hash slots",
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
}
