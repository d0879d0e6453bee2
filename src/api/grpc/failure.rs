//! Errors on the wire: a standard status code with `google.rpc.ErrorInfo`.

use std::collections::HashMap;
use std::fmt::Display;

use tonic::Status;
use tonic_types::{ErrorDetails, StatusExt};

use crate::service::{self, Applied, Code, Error, Rejection, Removal, TooSlow};

/// The `domain` of every `ErrorInfo`.
const DOMAIN: &str = "kvorum";

/// Why a call fails.
#[derive(Debug)]
pub(super) enum Failure {
    Service(Error),
    /// The call's deadline has passed, and the service has given up with this error.
    Late(Error),
    /// The call did not reach the service.
    Rejected(Rejection),
    /// The request is not one valid message. gRPC's statuscodes.md prescribes the status, but the error is the client's.
    Framing(tonic::Code, String),
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        Failure::Service(error)
    }
}

impl From<TooSlow> for Failure {
    fn from(_: TooSlow) -> Failure {
        Failure::new(Code::RequestTimeout, "timed out reading the request message")
    }
}

impl Failure {
    pub(super) fn new(code: Code, message: impl Into<String>) -> Failure {
        Failure::Rejected(Rejection { code, message: message.into() })
    }

    pub(super) fn invalid(message: impl Into<String>) -> Failure {
        Failure::new(Code::InvalidArgument, message)
    }

    /// The request message cannot be parsed.
    pub(super) fn malformed(reason: impl Display) -> Failure {
        Failure::Framing(tonic::Code::Internal, format!("malformed request message: {reason}"))
    }

    /// The request has no message, or several.
    pub(super) fn not_one_message() -> Failure {
        Failure::Framing(tonic::Code::Unimplemented, "the call takes exactly one message".to_owned())
    }

    /// The deadline has passed outside of the service.
    pub(super) fn late() -> Failure {
        Failure::new(Code::RequestTimeout, "the deadline of the call has passed")
    }

    /// The same failure of a call whose deadline has passed.
    pub(super) fn after_deadline(self) -> Failure {
        match self {
            Failure::Service(
                error @ (Error::NoLeader
                | Error::Overloaded
                | Error::Unavailable(_)
                | Error::Outage(_)
                | Error::UnknownOutcome),
            ) => Failure::Late(error),
            other => other,
        }
    }

    /// The failure that metrics count for it, if any.
    pub(super) fn counted(&self) -> Option<Code> {
        match self {
            Failure::Service(error) | Failure::Late(error) => service::failure(error),
            Failure::Rejected(rejection) => Some(rejection.code),
            Failure::Framing(..) => Some(Code::InvalidArgument),
        }
    }

    /// The status for the client. `is_write` says whether the call asked for a change.
    pub(super) fn status(self, is_write: bool) -> Status {
        let prescribed = match self {
            Failure::Late(_) => Some(tonic::Code::DeadlineExceeded),
            Failure::Framing(status, _) => Some(status),
            Failure::Service(_) | Failure::Rejected(_) => None,
        };
        let mut metadata = HashMap::new();
        let (code, message, applied) = match self {
            Failure::Service(error) | Failure::Late(error) => {
                describe(&error, &mut |name, value| drop(metadata.insert(name.to_owned(), value)));
                (error.code(), error.to_string(), error.applied())
            }
            Failure::Rejected(Rejection { code, message }) => (code, message, Applied::No),
            Failure::Framing(_, message) => (Code::InvalidArgument, message, Applied::No),
        };
        if is_write {
            metadata.insert("applied".to_owned(), applied.name().to_owned());
        }
        let status = prescribed.unwrap_or_else(|| status_code(code));
        Status::with_error_details(
            status,
            message,
            ErrorDetails::with_error_info(code.name(), DOMAIN, metadata),
        )
    }
}

/// Adds the metadata that only some errors have.
fn describe(error: &Error, add: &mut impl FnMut(&str, String)) {
    match error {
        Error::PreconditionFailed { version } => add("version", version.to_string()),
        Error::Step { at, error } => {
            add("step", at.to_string());
            describe(error, add);
        }
        Error::NotFound(Some(removal)) => {
            let Removal { gone, ago_ms } = &**removal;
            add("gone", gone.reason.name().to_owned());
            add("gone_at", gone.at.to_string());
            add("gone_ago_ms", ago_ms.to_string());
            add("gone_index", gone.index.to_string());
            gone.by.iter().for_each(|by| add("gone_by", by.to_string()));
        }
        _ => {}
    }
}

fn status_code(code: Code) -> tonic::Code {
    match code {
        Code::InvalidArgument | Code::KeyTooLarge | Code::CrossSlot => tonic::Code::InvalidArgument,
        Code::Unauthenticated => tonic::Code::Unauthenticated,
        Code::Forbidden | Code::Misdirected => tonic::Code::PermissionDenied,
        Code::NotFound => tonic::Code::NotFound,
        Code::PreconditionFailed | Code::NotAnInteger | Code::WrongType => tonic::Code::FailedPrecondition,
        Code::Conflict => tonic::Code::Aborted,
        Code::Compacted => tonic::Code::OutOfRange,
        Code::ValueTooLarge
        | Code::BodyTooLarge
        | Code::HeadTooLarge
        | Code::RateLimited
        | Code::OutOfMemory
        | Code::OutOfDisk => tonic::Code::ResourceExhausted,
        Code::MethodNotAllowed | Code::NotAcceptable | Code::UnsupportedMediaType | Code::NotImplemented => {
            tonic::Code::Unimplemented
        }
        Code::RequestTimeout => tonic::Code::DeadlineExceeded,
        Code::NoLeader | Code::Overloaded | Code::Unavailable => tonic::Code::Unavailable,
        // Clients and proxies retry UNAVAILABLE, and some RESOURCE_EXHAUSTED.
        Code::UnknownOutcome => tonic::Code::Unknown,
        Code::Internal => tonic::Code::Internal,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: no client retries a write by default that may have been applied.
    #[test]
    fn an_unknown_outcome_is_not_retryable() {
        let failures = [
            (Failure::from(Error::UnknownOutcome), tonic::Code::Unknown),
            (Failure::from(Error::UnknownOutcome).after_deadline(), tonic::Code::DeadlineExceeded),
            (Failure::from(Error::Internal).after_deadline(), tonic::Code::Internal),
        ];
        for (failure, code) in failures {
            let status = failure.status(true);
            let info = status.get_details_error_info().expect("every error has it");
            assert_eq!((status.code(), info.metadata["applied"].as_str()), (code, "unknown"));
        }
    }

    /// Goal: the manual's table has each error in the row of its status.
    #[test]
    #[expect(
        clippy::disallowed_methods,
        reason = "an included page would compile the crate again after each change"
    )]
    fn the_manual_lists_the_status_of_each_error() {
        let only_http = [Code::MethodNotAllowed, Code::NotAcceptable, Code::HeadTooLarge];
        let of_accounts = [Code::RateLimited];
        let page = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/api/grpc.md"))
            .expect("the page");
        for code in
            Code::ALL.into_iter().filter(|code| !only_http.contains(code) && !of_accounts.contains(code))
        {
            let start = format!("|`{:?}`|", status_code(code)).to_uppercase();
            let mut rows = page.lines();
            let row = rows.find(|row| row.replace([' ', '_'], "").starts_with(&start));
            assert!(row.is_some_and(|row| row.contains(&format!("`{}`", code.name()))), "{code:?}");
        }
    }
}
