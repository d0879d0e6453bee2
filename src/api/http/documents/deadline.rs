//! A deadline in a document.

use poem_openapi::Object;

use crate::api::http::codec::Refusal;
use crate::model::limits::MAX_DEADLINE_MS;
use crate::model::{Expiry, Timestamp, Ttl};

/// New TTL of a key. Exactly one field is required.
#[derive(Debug, Object)]
#[oai(rename = "Deadline", deny_unknown_fields)]
pub(crate) struct DeadlineBody {
    /// TTL in milliseconds.
    #[oai(validator(minimum(value = "1"), maximum(value = "9007199254740991")))]
    ttl_ms: Option<u64>,
    /// Expiration time in Unix milliseconds. A time in the past removes the key.
    #[oai(validator(minimum(value = "0"), maximum(value = "9007199254740991")))]
    expires_at: Option<u64>,
}

impl DeadlineBody {
    pub(crate) fn expiry(self) -> Result<Expiry, Refusal> {
        let expiry = expiry(self.ttl_ms, self.expires_at)?;
        expiry.ok_or_else(|| Refusal::invalid("ttl_ms or expires_at is required"))
    }
}

/// A time to live, if there is one.
pub(crate) fn ttl(ttl_ms: Option<u64>) -> Result<Option<Ttl>, Refusal> {
    ttl_ms.map(Ttl::from_millis).transpose().map_err(|error| Refusal::invalid(error.to_string()))
}

/// The expiry in one of the two fields; `None` if neither is there.
pub(super) fn expiry(ttl_ms: Option<u64>, expires_at: Option<u64>) -> Result<Option<Expiry>, Refusal> {
    match (ttl_ms, expires_at) {
        (None, None) => Ok(None),
        (Some(_), None) => Ok(ttl(ttl_ms)?.map(Expiry::After)),
        (None, Some(at)) if at <= MAX_DEADLINE_MS => Ok(Some(Expiry::At(Timestamp(at)))),
        (None, Some(_)) => Err(Refusal::invalid(format!("expires_at must be at most {MAX_DEADLINE_MS}"))),
        (Some(_), Some(_)) => Err(Refusal::invalid("ttl_ms and expires_at are mutually exclusive")),
    }
}
