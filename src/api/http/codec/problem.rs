//! Errors on the wire: RFC 9457 problem documents.

use poem::Response;
use poem::http::{HeaderName, HeaderValue, StatusCode, header};
use poem_openapi::Object;
use poem_openapi::types::ToJSON;

use crate::model::InvalidDatabase;
use crate::service::{Applied, Code, Error, Removal, failure};

/// Media type of every error.
pub(crate) const PROBLEM: &str = "application/problem+json";

/// The header that says why a key is gone.
pub(super) const GONE: HeaderName = HeaderName::from_static("kvorum-gone");

/// Seconds after which a client that got a 503 may try again.
const RETRY_AFTER_S: u32 = 1;

/// Why a request is refused.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Refusal {
    /// The service refuses.
    #[error(transparent)]
    Service(#[from] Error),
    /// The key of a read was evicted.
    #[error("{}", Error::NotFound(Some(.removal.clone())))]
    Evicted { removal: Box<Removal>, protect: Option<String> },
    /// No operation has this path. Released CLIs match the first words of the text (`WRONG_PATH`): keep them.
    #[error("{0}")]
    NoSuchPath(&'static str),
    /// The path has operations, but not with this method.
    #[error("allowed methods: {allow}")]
    MethodNotAllowed {
        /// The methods of the path, as in the header `Allow`.
        allow: String,
    },
    /// The client accepts none of the possible forms of the answer.
    #[error("{0}")]
    NotAcceptable(&'static str),
    /// A part of the request was sent too slowly.
    #[error("timed out reading {0}")]
    TooSlow(&'static str),
    /// The head of the request is too long.
    #[error("request headers exceed the maximum of 64 KiB or 100 headers")]
    HeadTooLarge,
    /// The type or the coding of the body is not supported.
    #[error("{0}")]
    UnsupportedMediaType(&'static str),
    /// A page of another site sends the request.
    #[error("cross-origin browser requests are not allowed: see http.allowed_origins")]
    ForeignSite,
    /// A page of an allowed origin sends no valid token.
    #[error("a cross-origin request needs a valid token, even if the cluster has no users")]
    TokenRequired,
    /// The request names another server.
    #[error("host name not allowed: add it to http.allowed_hosts")]
    ForeignName,
    /// The body has a transfer coding other than `chunked`.
    #[error("unsupported Transfer-Encoding: use chunked or Content-Length")]
    UnknownTransferCoding,
}

/// Error response (RFC 9457 problem details).
#[derive(Debug, Object)]
pub(crate) struct Problem {
    /// URN of the error type, ending in `code`.
    #[oai(rename = "type")]
    kind: String,
    /// Human-readable summary of the error type.
    title: String,
    /// HTTP status code.
    #[oai(validator(minimum(value = "400"), maximum(value = "599")))]
    status: u16,
    /// Human-readable description of this error.
    detail: String,
    /// Stable, machine-readable error code.
    code: String,
    /// Set for writes. `no`: the write was not and will not be applied. `unknown`: it may have been applied,
    /// or may still be.
    #[oai(skip_serializing_if_is_none)]
    applied: Option<String>,
    /// Set for `precondition-failed`: the key's current version, or 0 if it does not exist.
    #[oai(skip_serializing_if_is_none)]
    version: Option<u64>,
    /// Set for batches: zero-based index of the invalid or failed step.
    #[oai(skip_serializing_if_is_none)]
    step: Option<u64>,
    /// Set for `not-found` if this node has a record of the key's removal.
    #[oai(skip_serializing_if_is_none)]
    gone: Option<GoneBody>,
}

/// Reason and time of a key's removal.
#[derive(Debug, Object)]
#[oai(rename = "Gone", skip_serializing_if_is_none)]
pub(super) struct GoneBody {
    /// `deleted`, `expired`, `evicted` or `cleared`.
    reason: String,
    /// Time of the removal, in Unix milliseconds.
    at: u64,
    /// Milliseconds since the removal.
    ago_ms: u64,
    /// Index of the log entry that removed the key. `kvorum backup --before-index` rebuilds the store before it.
    index: u64,
    /// Set for `deleted` and `cleared`, if known, and only for admins: the user and the token that removed the key.
    by: Option<String>,
    /// Set for `evicted`, if known: the eviction class that the key had, `normal` or `last`.
    class: Option<String>,
    /// Set for `evicted`: a shell command that protects the key from eviction.
    protect: Option<String>,
}

impl From<&Removal> for GoneBody {
    fn from(Removal { gone, ago_ms }: &Removal) -> GoneBody {
        GoneBody {
            reason: gone.reason.name().to_owned(),
            at: gone.at.0,
            ago_ms: *ago_ms,
            index: gone.index,
            by: gone.by.as_deref().map(str::to_owned),
            class: gone.class.map(|class| class.name().to_owned()),
            protect: None,
        }
    }
}

impl From<InvalidDatabase> for Refusal {
    fn from(error: InvalidDatabase) -> Refusal {
        Refusal::Service(error.into())
    }
}

impl Refusal {
    /// A request that makes no sense.
    pub(crate) fn invalid(reason: impl Into<String>) -> Refusal {
        Refusal::Service(Error::InvalidArgument(reason.into()))
    }

    /// Converts an error of poem, or one that poem has wrapped.
    pub(crate) fn of_poem(error: poem::Error) -> Refusal {
        let error = match error.downcast::<Refusal>() {
            Ok(refusal) => return refusal,
            Err(error) => error,
        };
        let error = match error.downcast::<Error>() {
            Ok(error) => return error.into(),
            Err(error) => error,
        };
        if error.status().is_client_error() {
            return Refusal::invalid(error.to_string());
        }
        tracing::error!(%error, "a request failed inside the HTTP library");
        Refusal::Service(Error::Internal)
    }

    /// The same refusal, for a step of a batch.
    pub(crate) fn of_step(self, at: usize) -> Refusal {
        match self {
            Refusal::Service(error) => Refusal::Service(Error::Step { at, error: Box::new(error) }),
            other => other,
        }
    }

    /// The stable name.
    pub(crate) fn code(&self) -> Code {
        match self {
            Refusal::Service(error) => error.code(),
            Refusal::Evicted { .. } | Refusal::NoSuchPath(_) => Code::NotFound,
            Refusal::MethodNotAllowed { .. } => Code::MethodNotAllowed,
            Refusal::NotAcceptable(_) => Code::NotAcceptable,
            Refusal::UnsupportedMediaType(_) => Code::UnsupportedMediaType,
            Refusal::TooSlow(_) => Code::RequestTimeout,
            Refusal::HeadTooLarge => Code::HeadTooLarge,
            Refusal::ForeignSite => Code::Forbidden,
            Refusal::TokenRequired => Code::Unauthenticated,
            Refusal::ForeignName => Code::Misdirected,
            Refusal::UnknownTransferCoding => Code::NotImplemented,
        }
    }

    /// The failure that metrics count for it, if any.
    pub(crate) fn failure(&self) -> Option<Code> {
        match self {
            Refusal::Service(error) => failure(error),
            Refusal::Evicted { .. } => None,
            other => Some(other.code()),
        }
    }

    /// The answer as raw bytes, for a connection that ends without a valid request.
    pub(crate) fn farewell(&self) -> Vec<u8> {
        let status = status(self.code());
        let body = problem(self.code(), self.to_string(), None).to_json_string();
        let length = body.len();
        format!(
            "HTTP/1.1 {status}\r\nContent-Type: {PROBLEM}\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n{body}"
        )
        .into_bytes()
    }

    /// The answer to a request that was refused; `write` says whether it asked for a change.
    pub(crate) fn response(&self, write: bool) -> Response {
        let code = self.code();
        let applied = match self {
            Refusal::Service(error) => error.applied(),
            _ => Applied::No,
        };
        let mut problem = problem(code, self.to_string(), write.then_some(applied));
        let gone = match self {
            Refusal::Service(error) => problem.particulars(error),
            Refusal::Evicted { removal, protect } => {
                let header = problem.particulars(&Error::NotFound(Some(removal.clone())));
                problem.gone = Some(GoneBody { protect: protect.clone(), ..GoneBody::from(&**removal) });
                header
            }
            _ => None,
        };
        let mut response = Response::builder()
            .header(header::CONTENT_TYPE, HeaderValue::from_static(PROBLEM))
            .body(problem.to_json_string());
        self.mark(&mut response);
        if let Refusal::MethodNotAllowed { allow } = self
            && let Ok(allow) = HeaderValue::from_str(allow)
        {
            response.headers_mut().insert(header::ALLOW, allow);
        }
        if let Some(gone) = gone
            && let Ok(gone) = HeaderValue::from_str(&gone)
        {
            response.headers_mut().insert(GONE, gone);
        }
        response
    }

    /// Gives a response the status of this refusal, and the headers that go with the status.
    pub(crate) fn mark(&self, response: &mut Response) {
        let code = self.code();
        response.set_status(status(code));
        let retry_after_s = match self {
            Refusal::Service(Error::RateLimited { retry_after_s }) => Some(*retry_after_s),
            _ => (status(code) == StatusCode::SERVICE_UNAVAILABLE).then_some(RETRY_AFTER_S),
        };
        if let Some(retry_after_s) = retry_after_s {
            response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from(retry_after_s));
        }
        if code == Code::Unauthenticated {
            // With this scheme browsers do not show a password dialog of their own.
            response.headers_mut().insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
    }
}

impl poem::error::ResponseError for Refusal {
    fn status(&self) -> StatusCode {
        status(self.code())
    }
}

impl Problem {
    /// Adds the fields that only some errors have. Returns the text of the header that says why a key is gone.
    pub(crate) fn particulars(&mut self, error: &Error) -> Option<String> {
        match error {
            Error::PreconditionFailed { version } => self.version = Some(version.0),
            Error::Step { at, error } => {
                self.step = u64::try_from(*at).ok();
                return self.particulars(error);
            }
            Error::NotFound(Some(removal)) => {
                self.gone = Some(GoneBody::from(&**removal));
                let gone = &removal.gone;
                return Some(format!("{}; at={}; index={}", gone.reason.name(), gone.at, gone.index));
            }
            _ => {}
        }
        None
    }
}

/// The document of one problem.
pub(crate) fn problem(code: Code, detail: String, applied: Option<Applied>) -> Problem {
    Problem {
        kind: format!("urn:kvorum:error:{}", code.name()),
        title: code.summary().to_owned(),
        status: status(code).as_u16(),
        detail,
        code: code.name().to_owned(),
        applied: applied.map(|applied| applied.name().to_owned()),
        version: None,
        step: None,
        gone: None,
    }
}

/// The status that a code is sent with.
pub(crate) fn status(code: Code) -> StatusCode {
    match code {
        Code::InvalidArgument | Code::KeyTooLarge | Code::CrossSlot => StatusCode::BAD_REQUEST,
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::Forbidden => StatusCode::FORBIDDEN,
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::MethodNotAllowed => StatusCode::METHOD_NOT_ALLOWED,
        Code::NotAcceptable => StatusCode::NOT_ACCEPTABLE,
        Code::Conflict | Code::NotAnInteger | Code::WrongType => StatusCode::CONFLICT,
        Code::Compacted => StatusCode::GONE,
        Code::PreconditionFailed => StatusCode::PRECONDITION_FAILED,
        Code::ValueTooLarge | Code::BodyTooLarge => StatusCode::PAYLOAD_TOO_LARGE,
        Code::UnsupportedMediaType => StatusCode::UNSUPPORTED_MEDIA_TYPE,
        Code::RequestTimeout => StatusCode::REQUEST_TIMEOUT,
        Code::Misdirected => StatusCode::MISDIRECTED_REQUEST,
        Code::HeadTooLarge => StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE,
        Code::RateLimited => StatusCode::TOO_MANY_REQUESTS,
        Code::Internal => StatusCode::INTERNAL_SERVER_ERROR,
        Code::NotImplemented => StatusCode::NOT_IMPLEMENTED,
        Code::NoLeader | Code::Overloaded | Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        Code::UnknownOutcome => StatusCode::GATEWAY_TIMEOUT,
        Code::OutOfMemory | Code::OutOfDisk => StatusCode::INSUFFICIENT_STORAGE,
    }
}
