//! Errors of a configuration.

use std::path::PathBuf;

use super::origin::Origin;

/// Why a configuration cannot be used. The text names the key and its source.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The file cannot be read.
    #[error("cannot read {path}")]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// The system's error.
        #[source]
        source: std::io::Error,
    },
    /// The file is no TOML.
    #[error("{path}: {reason}")]
    Malformed {
        /// The file.
        path: PathBuf,
        /// The parser's message, with the line.
        reason: String,
    },
    /// No setting has this name.
    #[error("unknown key `{key}` {origin}{}", nearest.as_ref().map(|known| format!("; did you mean `{known}`?")).unwrap_or_default())]
    UnknownKey {
        /// The name.
        key: String,
        /// Its source.
        origin: Origin,
        /// The most similar name.
        nearest: Option<&'static str>,
    },
    /// The value of a setting is invalid.
    #[error("`{key}` {origin}: {reason}")]
    BadValue {
        /// The name.
        key: String,
        /// Its source.
        origin: Origin,
        /// The reason.
        reason: String,
    },
    /// Settings that contradict each other.
    #[error("{0}")]
    Invalid(String),
}

/// An invalid setting: the reason, and the key if a single one is to blame.
#[derive(Debug)]
pub(super) struct Invalid {
    pub(super) key: Option<&'static str>,
    pub(super) reason: String,
}

impl From<String> for Invalid {
    fn from(reason: String) -> Invalid {
        Invalid { key: None, reason }
    }
}

pub(super) fn invalid(key: &'static str, reason: impl Into<String>) -> Invalid {
    Invalid { key: Some(key), reason: reason.into() }
}
