//! [`Violation`]: the errors of the protocol, which begin with the texts of Redis.

/// Bytes that are no request. The client gets the error, and the connection ends.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Violation {
    /// The number of arguments is invalid or too large.
    #[error("invalid multibulk length")]
    ArrayLength,
    /// The length of an argument is invalid, too large, or not that of its bytes.
    #[error("invalid bulk length")]
    BulkLength,
    /// A client that has to log in first sends too many arguments.
    #[error("unauthenticated multibulk length")]
    StrangerArrayLength,
    /// A client that has to log in first sends an argument that is too long.
    #[error("unauthenticated bulk length")]
    StrangerBulkLength,
    /// An argument does not begin with `$`.
    #[error("expected '$', got '{}'", char::from(*.0))]
    NoBulk(u8),
    /// The head of an array does not end.
    #[error("too big mbulk count string")]
    LongArrayHead,
    /// The head of an argument does not end.
    #[error("too big bulk count string")]
    LongBulkHead,
    /// A line does not end.
    #[error("too big inline request")]
    LongLine,
    /// A quoted word does not end, or something follows its end.
    #[error("unbalanced quotes in request")]
    Quotes,
    /// The arguments together are too long.
    #[error("too big request")]
    TooLarge,
}
