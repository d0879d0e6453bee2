//! Errors of calls to peers, and how a refusal travels.

use std::error::Error;

use tonic::metadata::MetadataValue;
use tonic::{Code, ConnectError, Status};

use super::guard::Rejection;

/// The header that carries the name of a refusal.
const REFUSED: &str = "kvorum-refused";

/// The text of the status for a call that a node cannot decode. All versions send it.
pub(crate) const UNKNOWN_REQUEST: &str = "unknown request from a newer version";

/// The reason why a call has no answer.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum CallError {
    /// There was no connection, so nothing was sent.
    #[error("not reachable: {0}")]
    Unsent(String),
    /// The other side refused the message unread.
    #[error("rejected: {0}")]
    Refused(Rejection),
    /// The message was sent, and its result is not known.
    #[error("no response: {0}")]
    Lost(String),
}

impl CallError {
    pub(crate) fn of(status: &Status) -> CallError {
        let refused = status.metadata().get(REFUSED).and_then(|name| name.to_str().ok());
        if let Some(refusal) = refused.and_then(Rejection::named) {
            return CallError::Refused(refusal);
        }
        // On a stream, the node rejects such a request with this reason.
        if status.code() == Code::Unimplemented && status.message() == UNKNOWN_REQUEST {
            return CallError::Refused(Rejection::Malformed);
        }
        let mut cause: Option<&(dyn Error + 'static)> = Some(status);
        while let Some(error) = cause {
            if error.is::<ConnectError>() {
                let cause = root_cause(error);
                return cause.downcast_ref().cloned().unwrap_or_else(|| CallError::Unsent(cause.to_string()));
            }
            cause = error.source();
        }
        let what = if status.message().is_empty() { "no reason given" } else { status.message() };
        CallError::Lost(format!("{}: {what}", status.code().description()))
    }
}

/// The innermost cause. The errors around it only say that a call failed.
fn root_cause<'a>(mut error: &'a (dyn Error + 'static)) -> &'a (dyn Error + 'static) {
    while let Some(cause) = error.source() {
        error = cause;
    }
    error
}

/// The gRPC status of a refused message.
pub(crate) fn refused(refusal: Rejection) -> Status {
    let code = match refusal {
        Rejection::Secret => Code::Unauthenticated,
        Rejection::Forming | Rejection::Starting | Rejection::Stopping => Code::Unavailable,
        _ => Code::FailedPrecondition,
    };
    let mut status = Status::new(code, refusal.to_string());
    status.metadata_mut().insert(REFUSED, MetadataValue::from_static(refusal.name()));
    status
}
