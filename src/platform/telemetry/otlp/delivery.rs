//! [`Delivery`]: sends one message to a receiver and reads the answer.
//!
//! gRPC needs only a frame around the message (a compression flag, the length, the message) and a status after the
//! answer. So both protocols share one client.

use std::io::Read;
use std::time::Duration;

use bytes::Bytes;
use flate2::Compression;
use flate2::read::{GzDecoder, GzEncoder};
use http_body_util::Full;
use hyper::header::{CONTENT_TYPE, HeaderValue, TE, USER_AGENT};
use hyper::http::request::Request;
use hyper::{Method, Version};
use opentelemetry::time::now;
use prost::Message;

use super::failure::{Failure, check_grpc, check_http};
use super::settings::{Protocol, Target};
use crate::platform::disk::Real;
use crate::platform::http_client::{HttpClient, Options, Tls};

/// Longest answer that is read.
const MAX_ANSWER_BYTES: usize = 64 << 10;

/// Bytes before a message of gRPC.
const FRAME_HEAD_BYTES: usize = 5;

/// The User-Agent, unless the configured headers have one.
const AGENT: &str = concat!("kvorum/", env!("CARGO_PKG_VERSION"), " (OTLP exporter; Rust)");

/// Longer than the default interval of metrics, so that they reuse their connection.
const IDLE_TIMEOUT: Duration = Duration::from_secs(90);

/// The connection to a receiver.
pub(super) struct Delivery {
    /// `None` at first and after a connection error, so that renewed certificates are read.
    client: Option<HttpClient>,
    target: Target,
}

impl Delivery {
    /// It connects with the first message.
    pub(super) fn new(target: Target) -> Delivery {
        Delivery { client: None, target }
    }

    /// Sends a message. The answer is that of its kind.
    pub(super) async fn send<A: Message + Default>(&mut self, message: &impl Message) -> Result<A, Failure> {
        let client =
            self.client.take().map_or_else(|| client(&self.target), Ok).map_err(Failure::transient)?;
        let response = client.send(self.request(message)).await;
        let (head, body) = response.map_err(|error| Failure::transient(error.to_string()))?.into_parts();
        self.client = Some(client);
        check_http(head.status, &head.headers, now())?;
        let trailers = body.trailers().cloned().unwrap_or_default();
        let mut bytes = body.to_bytes();
        if self.target.protocol == Protocol::Grpc {
            check_grpc(&head.headers, &trailers)?;
            bytes = unframe(&bytes).unwrap_or_default();
        }
        // The receiver has accepted the message. An answer that cannot be decoded does not change that.
        Ok(A::decode(bytes).unwrap_or_default())
    }

    fn request(&self, message: &impl Message) -> Request<Full<Bytes>> {
        let Target { protocol, uri, headers, gzip, .. } = &self.target;
        let mut body = message.encode_to_vec();
        if *gzip {
            body = compress(&body);
        }
        let mut request = Request::new(());
        *request.method_mut() = Method::POST;
        *request.uri_mut() = uri.clone();
        *request.headers_mut() = headers.clone();
        let (kind, encoding) = match protocol {
            Protocol::Http => ("application/x-protobuf", "content-encoding"),
            Protocol::Grpc => {
                let length = u32::try_from(body.len()).unwrap_or(u32::MAX).to_be_bytes();
                body = [&[u8::from(*gzip)][..], &length, &body].concat();
                *request.version_mut() = Version::HTTP_2;
                request.headers_mut().insert(TE, HeaderValue::from_static("trailers"));
                ("application/grpc", "grpc-encoding")
            }
        };
        let headers = request.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static(kind));
        headers.entry(USER_AGENT).or_insert(HeaderValue::from_static(AGENT));
        if *gzip {
            headers.insert(encoding, HeaderValue::from_static("gzip"));
        }
        request.map(|()| Full::new(body.into()))
    }
}

/// Reads the certificates for a receiver. This blocks only the exporter's own thread.
fn client(target: &Target) -> Result<HttpClient, String> {
    let identity =
        target.client_files.as_ref().map(|(certificate, key)| (certificate.as_path(), key.as_path()));
    let tls = Tls { disk: &Real, ca_file: target.ca_file.as_deref(), identity };
    HttpClient::new(&Options {
        tls: (target.uri.scheme_str() == Some("https")).then_some(tls),
        is_http2: target.protocol == Protocol::Grpc,
        timeout: target.timeout,
        idle_timeout: IDLE_TIMEOUT,
        max_response_bytes: MAX_ANSWER_BYTES,
    })
}

fn compress(bytes: &[u8]) -> Vec<u8> {
    let mut compressed = Vec::new();
    GzEncoder::new(bytes, Compression::fast()).read_to_end(&mut compressed).expect("a slice can be read");
    compressed
}

/// The message in a gRPC frame. A receiver may compress its response to a compressed request.
fn unframe(frame: &Bytes) -> Option<Bytes> {
    let (head, message) = frame.split_first_chunk::<FRAME_HEAD_BYTES>()?;
    if head[0] == 0 {
        return Some(frame.slice_ref(message));
    }
    let mut plain = Vec::new();
    GzDecoder::new(message).take(MAX_ANSWER_BYTES as u64).read_to_end(&mut plain).ok()?;
    Some(plain.into())
}
