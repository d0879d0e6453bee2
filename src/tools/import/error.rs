//! Errors that end an import, and errors that concern one key.

use crate::storage::snapshot;
use crate::tools::client::{ErrorKind, InvalidTls};

pub(crate) const CANNOT_FOLLOW: &str = "--follow needs one server: for a file or a Redis Cluster, stop the writers and run the import without --follow";

pub(crate) const NAME_THE_PORT: &str = "give the address of resp.listen, as in --url redis://HOST:PORT";

/// The advice after an error that may pass.
const REPEAT: &str = "run the import again: it skips the keys that are copied";

/// The reason why an import ends.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    /// The options do not fit the source or the target.
    #[error("{0}")]
    Invalid(String),
    #[error(transparent)]
    Tls(#[from] InvalidTls),
    /// A retry cannot help until the user acts.
    #[error("{0}")]
    Rejected(String),
    /// The import needs a new connection.
    #[error("{0}")]
    Unreachable(String),
    /// A connection broke while replies were outstanding.
    #[error("{0}; {REPEAT}")]
    Disconnected(String),
    /// A server cannot serve at present.
    #[error("{0}; {REPEAT}")]
    Unavailable(String),
    #[error("{0}; {REPEAT}")]
    UnknownOutcome(String),
    /// The end was requested while a server was failing.
    #[error("{0}")]
    Interrupted(String),
    #[error("{0}")]
    Corrupt(String),
    #[error("{0}")]
    Io(String),
    #[error(transparent)]
    Backup(snapshot::Error),
    /// The connection to a guessed port of the target has failed.
    #[error("{0}; {NAME_THE_PORT}")]
    GuessedPort(Box<Error>),
    /// The caller's own error, from its lookup of the target.
    #[error(transparent)]
    Lookup(Box<dyn std::error::Error + Send + Sync>),
}

impl Error {
    pub(super) fn is_unreachable(&self) -> bool {
        match self {
            Error::GuessedPort(error) => error.is_unreachable(),
            error => matches!(error, Error::Unreachable(_) | Error::Disconnected(_)),
        }
    }

    /// The message for a caller that retries by itself. Fails if a retry cannot help.
    pub(super) fn into_transient(self) -> Result<String, Error> {
        match self {
            Error::Disconnected(text) | Error::Unavailable(text) | Error::UnknownOutcome(text) => Ok(text),
            error if error.is_unreachable() => Ok(error.to_string()),
            Error::GuessedPort(error) => {
                error.into_transient().map_err(|error| Error::GuessedPort(Box::new(error)))
            }
            error => Err(error),
        }
    }
}

/// The reason why the import omits a key.
pub(crate) struct Reason {
    /// `Other` unless a server has rejected a command.
    pub(super) kind: ErrorKind,
    pub(super) text: String,
}

impl From<String> for Reason {
    fn from(text: String) -> Reason {
        Reason { kind: ErrorKind::Other, text }
    }
}

/// Why a key was not read or written.
pub(crate) enum KeyError {
    /// The import lists the key, and continues.
    Omit(Reason),
    /// The import ends.
    Stop(Error),
}

impl KeyError {
    /// The reason to list, unless the import ends.
    pub(super) fn into_reason(self) -> Result<String, Error> {
        match self {
            KeyError::Omit(reason) => Ok(reason.text),
            KeyError::Stop(error) => Err(error),
        }
    }

    pub(super) fn into_fatal(self) -> Error {
        self.into_reason().map_or_else(|error| error, Error::Rejected)
    }
}

impl From<Error> for KeyError {
    fn from(error: Error) -> KeyError {
        KeyError::Stop(error)
    }
}

impl From<String> for KeyError {
    fn from(text: String) -> KeyError {
        KeyError::Omit(text.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a guessed port does not change whether an error is retried.
    #[test]
    fn a_guessed_port_keeps_an_error_transient() {
        let retry = |error| Error::GuessedPort(Box::new(error)).into_transient();
        assert_eq!(retry(Error::Unavailable("LOADING".to_owned())).unwrap(), "LOADING");
        assert!(
            retry(Error::Rejected("NOAUTH".to_owned())).unwrap_err().to_string().ends_with(NAME_THE_PORT)
        );
    }
}
