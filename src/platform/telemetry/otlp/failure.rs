//! [`Failure`]: whether and when a rejected message is sent again (OTLP specification, "Failures" and "Throttling").

use std::time::{Duration, SystemTime};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use hyper::StatusCode;
use hyper::header::{HeaderMap, RETRY_AFTER};
use prost::Message;

/// Maximum delay that a receiver can ask for.
const MAX_DELAY: Duration = Duration::from_secs(300);

/// Maximum length of a receiver's text in the log.
const MAX_REASON_CHARS: usize = 256;

/// Retryable gRPC codes: CANCELLED, DEADLINE_EXCEEDED, ABORTED, OUT_OF_RANGE, UNAVAILABLE, DATA_LOSS.
const TRANSIENT_CODES: [u8; 6] = [1, 4, 10, 11, 14, 15];

/// Retryable only with a [`RetryInfo`]. Without one it may mean that the message is too large.
const RESOURCE_EXHAUSTED: u8 = 8;

/// The reason why a message was not accepted.
#[derive(Debug)]
pub(super) struct Failure {
    pub(super) reason: String,
    /// The minimum delay before the next attempt; `None` if the message can never succeed.
    pub(super) retry_after: Option<Duration>,
}

impl Failure {
    pub(super) fn transient(reason: String) -> Failure {
        Failure { reason, retry_after: Some(Duration::ZERO) }
    }

    fn new(reason: String, is_transient: bool, delay: Option<Duration>) -> Failure {
        Failure { reason, retry_after: is_transient.then(|| delay.unwrap_or_default().min(MAX_DELAY)) }
    }
}

/// Checks the status of an HTTP response.
pub(super) fn check_http(status: StatusCode, headers: &HeaderMap, now: SystemTime) -> Result<(), Failure> {
    if status.is_success() {
        return Ok(());
    }
    let delay = headers.get(RETRY_AFTER).and_then(|value| {
        let text = value.to_str().ok()?;
        let seconds = text.parse().ok().map(Duration::from_secs);
        seconds.or_else(|| httpdate::parse_http_date(text).ok()?.duration_since(now).ok())
    });
    Err(Failure::new(format!("HTTP status {status}"), matches!(status.as_u16(), 429 | 502..=504), delay))
}

/// Checks the gRPC status, which is in the trailers, or in the headers of an empty response.
pub(super) fn check_grpc(headers: &HeaderMap, trailers: &HeaderMap) -> Result<(), Failure> {
    let field = |name: &str| trailers.get(name).or(headers.get(name))?.to_str().ok();
    match field("grpc-status").and_then(|code| code.parse::<u8>().ok()) {
        None => Err(Failure::new("it does not speak gRPC".to_owned(), false, None)),
        Some(0) => Ok(()),
        Some(code) => {
            let delay = field("grpc-status-details-bin").and_then(retry_delay);
            let is_transient =
                TRANSIENT_CODES.contains(&code) || code == RESOURCE_EXHAUSTED && delay.is_some();
            let message = excerpt(field("grpc-message").unwrap_or("no message"));
            Err(Failure::new(format!("gRPC code {code}: {message}"), is_transient, delay))
        }
    }
}

/// The start of a receiver's text, for the log.
pub(super) fn excerpt(text: &str) -> String {
    text.chars().take(MAX_REASON_CHARS).collect()
}

fn retry_delay(details: &str) -> Option<Duration> {
    let bytes = STANDARD_NO_PAD.decode(details.trim_end_matches('=')).ok()?;
    let status = Status::decode(bytes.as_slice()).ok()?;
    let detail = status.details.iter().find(|detail| detail.type_url.ends_with("/google.rpc.RetryInfo"))?;
    let Delay { seconds, nanos } = RetryInfo::decode(detail.value.as_slice()).ok()?.delay;
    Some(Duration::new(seconds.try_into().ok()?, nanos.try_into().ok()?))
}

/// `google.rpc.Status`.
#[derive(Message)]
struct Status {
    #[prost(message, repeated, tag = "3")]
    details: Vec<Detail>,
}

/// `google.protobuf.Any`.
#[derive(Message)]
struct Detail {
    #[prost(string, tag = "1")]
    type_url: String,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

/// `google.rpc.RetryInfo`.
#[derive(Message)]
struct RetryInfo {
    #[prost(message, required, tag = "1")]
    delay: Delay,
}

/// `google.protobuf.Duration`.
#[derive(Message)]
struct Delay {
    #[prost(int64, tag = "1")]
    seconds: i64,
    #[prost(int32, tag = "2")]
    nanos: i32,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header(name: &str, value: &str) -> HeaderMap {
        HeaderMap::from_iter([(name.parse().unwrap(), value.parse().unwrap())])
    }

    /// Goal: both forms of Retry-After count, up to a limit, and only for retryable statuses.
    #[test]
    fn http_receivers_set_the_delay() {
        for (status, value, seconds) in [
            (429, "30", Some(30)),
            (503, "Thu, 01 Jan 1970 00:01:00 GMT", Some(60)),
            (503, "18446744073709551615", Some(300)),
            (502, "soon", Some(0)),
            (400, "30", None),
        ] {
            let status = StatusCode::from_u16(status).unwrap();
            let failure =
                check_http(status, &header("retry-after", value), SystemTime::UNIX_EPOCH).unwrap_err();
            assert_eq!(failure.retry_after, seconds.map(Duration::from_secs), "{value}");
        }
    }

    /// Goal: RESOURCE_EXHAUSTED is retried only if the receiver sends a delay.
    #[test]
    fn grpc_receivers_set_the_delay() {
        let delay =
            |code, trailers| check_grpc(&header("grpc-status", code), &trailers).unwrap_err().retry_after;
        let status =
            b"\x08\x08\x1a\x30\x0a\x28type.googleapis.com/google.rpc.RetryInfo\x12\x04\x0a\x02\x08\x07";
        let details = header("grpc-status-details-bin", &STANDARD_NO_PAD.encode(status));
        assert_eq!(delay("8", details), Some(Duration::from_secs(7)));
        assert_eq!(delay("8", HeaderMap::new()), None);
        assert_eq!(delay("14", HeaderMap::new()), Some(Duration::ZERO));
    }
}
