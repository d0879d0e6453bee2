//! The request of a call: its metadata and its one message.
//!
//! ```text
//! | compressed: 1 byte | length: 4 bytes, big-endian | message |
//! ```

use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf, Bytes};
use futures_util::StreamExt;
use poem::Request;
use poem::http::{Version, header};
use prost::Message;
use tokio::time::{Instant, timeout_at};

use super::failure::Failure;
use crate::model::Principal;
use crate::platform::auth::Presented;
use crate::service::{
    Bodies, Chunk, Code, Error, Forwarded, Kv, Origin, Rejection, Requester, Reservation, Share,
};

/// The bytes before each message.
pub(super) const PREFIX_BYTES: usize = 5;

/// Maximum size of a message that needs no login. So few bytes do not count in the memory budget.
pub(super) const PUBLIC_MESSAGE_BYTES: usize = 1_000;

/// A call whose metadata is valid.
pub(super) struct Call {
    pub(super) request: Request,
    pub(super) deadline: Option<Instant>,
}

impl Call {
    /// Checks the metadata of a request that arrived at `begun`.
    pub(super) fn new(mut request: Request, begun: Instant) -> Result<Call, Failure> {
        if let Some(rejection) = request.extensions_mut().remove::<Rejection>() {
            return Err(Failure::Rejected(rejection));
        }
        if request.version() != Version::HTTP_2 {
            return Err(Failure::new(
                Code::NotImplemented,
                "gRPC requires HTTP/2, also from a proxy to the node",
            ));
        }
        if !matches!(request.content_type(), Some("application/grpc" | "application/grpc+proto")) {
            let message = "the content type must be application/grpc or application/grpc+proto";
            return Err(Failure::new(Code::UnsupportedMediaType, message));
        }
        if request.headers().get("grpc-encoding").is_some_and(|coding| coding != "identity") {
            return Err(compressed());
        }
        let timeout = request.headers().get("grpc-timeout").map(|timeout| {
            let malformed = || Failure::invalid("grpc-timeout must be at most 8 digits and a unit");
            timeout.to_str().ok().and_then(parse_timeout).ok_or_else(malformed)
        });
        let deadline = timeout.transpose()?.and_then(|timeout| begun.checked_add(timeout));
        Ok(Call { request, deadline })
    }

    /// The caller, with the deadline and the memory share of the call. Rejects a stranger.
    pub(super) async fn requester(&self, kv: &Kv) -> Result<Requester, Failure> {
        let forwarded = self.request.extensions().get::<Forwarded>().and_then(|proxy| proxy.client);
        let address = forwarded.or_else(|| self.request.remote_addr().as_socket_addr().map(|peer| peer.ip()));
        let principal = self.in_time(pin!(self.authenticate(kv, address))).await??;
        Ok(Requester {
            origin: Origin { address, ..Origin::default() },
            deadline: self.deadline,
            share: self.request.extensions().get().cloned(),
            ..principal.into()
        })
    }

    async fn in_time<T>(&self, work: impl Future<Output = T>) -> Result<T, Failure> {
        match self.deadline {
            None => Ok(work.await),
            Some(deadline) => timeout_at(deadline, work).await.map_err(|_| Failure::late()),
        }
    }

    /// Identifies the caller by the bearer token.
    async fn authenticate(&self, kv: &Kv, address: Option<IpAddr>) -> Result<Principal, Error> {
        let mut lines = self.request.headers().get_all(header::AUTHORIZATION).into_iter();
        let token = lines.find_map(|line| {
            let (scheme, token) = line.to_str().ok()?.split_once(' ')?;
            scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
        });
        let principal = match token {
            Some(token) if kv.accounts.checks_token(token).await => {
                let presented = Presented::parse(token).ok_or(Error::Unauthenticated)?;
                kv.accounts.identify(&presented, address).await?.principal
            }
            _ => kv.nobody(),
        };
        kv.admits(&principal)?;
        Ok(principal)
    }

    /// Reads the message within the memory budget. One that announces more than `limit_bytes` is not read.
    pub(super) async fn read<'a>(
        &mut self,
        bodies: &'a Bodies,
        limit_bytes: usize,
        too_large: Error,
    ) -> Result<(Bytes, Reservation<'a>), Failure> {
        let mut progress = Progress { prefix: [0; PREFIX_BYTES], received: 0, limit_bytes, too_large };
        let chunks = self.request.take_body().into_bytes_stream().map(|data| {
            let data = data.map_err(|_| incomplete())?;
            Ok::<_, Failure>(Chunk { announced: progress.add(&data)?, data })
        });
        let share = self.request.extensions().get::<Arc<Share>>().map(Arc::as_ref);
        let (mut message, reservation) = self.in_time(pin!(bodies.read(share, chunks, false))).await??;
        if message.is_empty() {
            return Err(Failure::not_one_message());
        }
        if progress.announced() != Some(message.len()) {
            return Err(incomplete());
        }
        if self.deadline.is_some_and(|deadline| deadline <= Instant::now()) {
            return Err(Failure::late());
        }
        message.advance(PREFIX_BYTES);
        Ok((message, reservation))
    }

    /// Reads and decodes a message that has no values.
    pub(super) async fn read_small<M: Message + Default>(
        &mut self,
        bodies: &Bodies,
        limit_bytes: usize,
    ) -> Result<M, Failure> {
        let too_large = Error::BodyTooLarge { limit_bytes: limit_bytes as u64 };
        let (message, _reservation) = self.read(bodies, limit_bytes, too_large).await?;
        // Decoding a slice copies the fields, so that they do not keep the connection's buffer alive.
        decode(&message[..])
    }
}

pub(super) fn decode<M: Message + Default>(message: impl Buf) -> Result<M, Failure> {
    M::decode(message).map_err(Failure::malformed)
}

/// Checks the framing of a request while it arrives.
struct Progress {
    prefix: [u8; PREFIX_BYTES],
    received: usize,
    limit_bytes: usize,
    too_large: Error,
}

impl Progress {
    /// Notes the next bytes. Returns the length of prefix and message, once it is known.
    fn add(&mut self, data: &[u8]) -> Result<Option<usize>, Failure> {
        self.prefix.iter_mut().skip(self.received).zip(data).for_each(|(place, byte)| *place = *byte);
        self.received += data.len();
        match self.announced() {
            Some(_) if self.prefix[0] != 0 => Err(compressed()),
            Some(bytes) if bytes - PREFIX_BYTES > self.limit_bytes => Err(self.too_large.clone().into()),
            Some(bytes) if self.received > bytes => Err(Failure::not_one_message()),
            announced => Ok(announced),
        }
    }

    fn announced(&self) -> Option<usize> {
        let [_, length @ ..] = self.prefix;
        (self.received >= PREFIX_BYTES)
            .then(|| PREFIX_BYTES.saturating_add(u32::from_be_bytes(length) as usize))
    }
}

fn compressed() -> Failure {
    Failure::new(Code::UnsupportedMediaType, "compressed messages are not supported")
}

fn incomplete() -> Failure {
    Failure::malformed("it is incomplete")
}

/// Parses the header `grpc-timeout`, as gRPC's PROTOCOL-HTTP2.md defines it.
fn parse_timeout(text: &str) -> Option<Duration> {
    let (digits, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    let unit = match unit {
        "H" => Duration::from_secs(3_600),
        "M" => Duration::from_secs(60),
        "S" => Duration::from_secs(1),
        "m" => Duration::from_millis(1),
        "u" => Duration::from_micros(1),
        "n" => Duration::from_nanos(1),
        _ => return None,
    };
    let is_plain = digits.len() <= 8 && digits.bytes().all(|byte| byte.is_ascii_digit());
    digits.parse().ok().filter(|_| is_plain).map(|count: u32| unit * count)
}
