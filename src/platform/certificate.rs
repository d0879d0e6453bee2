//! Reads PEM files, and describes certificates and failed TLS handshakes in words that an operator can act on.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::{AlertDescription, CertificateError, ClientConfig, ConfigBuilder, RootCertStore, WantsVerifier};
use x509_cert::der::{DateTime, Decode, ErrorKind, Tag};
use x509_cert::ext::pkix::SubjectAltName;
use x509_cert::ext::pkix::name::GeneralName;

use crate::model::Timestamp;
use crate::platform::disk::Disk;
use crate::platform::text;

/// The cryptography of every TLS connection.
#[expect(deprecated, reason = "ring lacks post-quantum key exchange, but its successor is a large C library")]
pub(crate) fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

pub(crate) fn client_builder() -> Result<ConfigBuilder<ClientConfig, WantsVerifier>, String> {
    let builder = ClientConfig::builder_with_provider(provider());
    builder.with_safe_default_protocol_versions().map_err(|error| error.to_string())
}

/// A PEM file. Its errors begin with its path, and never contain its content.
#[derive(PartialEq, Eq)]
pub(crate) struct Pem {
    path: PathBuf,
    bytes: Vec<u8>,
}

impl Pem {
    /// Reads the file. Its lines may be indented, as after a copy from YAML.
    pub(crate) fn read(disk: &dyn Disk, path: &Path) -> Result<Pem, String> {
        if path.to_string_lossy().contains("-----BEGIN") {
            return Err("expected the path of a PEM file, not its content".to_owned());
        }
        // The notes between the sections may have any encoding.
        let text = text::read_lossy(disk, path).map_err(|error| format!("{}: {error}", path.display()))?;
        let lines: Vec<_> = text.lines().map(str::trim_ascii).collect();
        Ok(Pem { path: path.to_owned(), bytes: lines.join("\n").into_bytes() })
    }

    /// The content, for libraries that parse it themselves.
    pub(crate) fn as_bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// All certificates: at least one.
    pub(crate) fn certificates(&self) -> Result<Vec<CertificateDer<'static>>, String> {
        let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&self.bytes).collect();
        let all = all.and_then(|all| if all.is_empty() { Err(pem::Error::NoItemsFound) } else { Ok(all) });
        all.map_err(|error| self.malformed(&error, "certificate"))
    }

    /// The first private key.
    pub(crate) fn key(&self) -> Result<PrivateKeyDer<'static>, String> {
        PrivateKeyDer::from_pem_slice(&self.bytes)
            .map_err(|error| self.malformed(&error, "unencrypted private key"))
    }

    /// All certificates, as trusted CAs.
    pub(crate) fn roots(&self) -> Result<RootCertStore, String> {
        let mut roots = RootCertStore::empty();
        for certificate in self.certificates()? {
            roots.add(certificate).map_err(|error| self.error(error))?;
        }
        Ok(roots)
    }

    /// An error about this file.
    pub(crate) fn error(&self, reason: impl fmt::Display) -> String {
        format!("{}: {reason}", self.path.display())
    }

    /// The parser's own messages quote a line, which is the whole key if the file has lost its line breaks.
    fn malformed(&self, error: &pem::Error, wanted: &str) -> String {
        match error {
            pem::Error::NoItemsFound => self.error(format!("it contains no {wanted} in PEM format")),
            pem::Error::Base64Decode(_) => self.error("a PEM section is encrypted, or not valid base64"),
            _ => self.error("a PEM section needs its BEGIN and END markers, each on a line of its own"),
        }
    }
}

/// The parts of a certificate that matter to an operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Certificate {
    /// The hosts that it names, or its subject if it names none.
    pub(crate) names: String,
    /// Start of its validity.
    pub(crate) from: Timestamp,
    /// End of its validity.
    pub(crate) until: Timestamp,
}

impl Certificate {
    /// The first certificate of a chain, with the time in which all of them are valid.
    ///
    /// # Errors
    /// The chain is empty, or one of its certificates is malformed.
    pub(crate) fn of_chain(chain: &[CertificateDer<'_>]) -> Result<Certificate, String> {
        let mut parsed = chain.iter().map(Certificate::parse);
        let mut own = parsed.next().ok_or("it contains no certificate")??;
        for other in parsed {
            let other = other?;
            own.from = own.from.max(other.from);
            own.until = own.until.min(other.until);
        }
        Ok(own)
    }

    /// The fault of the certificate at a time, as the end of a sentence about it.
    pub(crate) fn fault(&self, now: Timestamp) -> Option<String> {
        if now >= self.until {
            Some(format!("expired on {}", date(self.until)))
        } else if now < self.from {
            Some(format!("is not valid before {}", date(self.from)))
        } else {
            None
        }
    }

    /// Reads a certificate.
    ///
    /// # Errors
    /// The bytes are no certificate.
    pub(crate) fn parse(certificate: &CertificateDer<'_>) -> Result<Certificate, String> {
        let parsed = x509_cert::Certificate::from_der(certificate).map_err(unreadable)?;
        let body = parsed.tbs_certificate();
        let hosts = body
            .get_extension::<SubjectAltName>()
            .ok()
            .flatten()
            .map(|(_, names)| names.0)
            .unwrap_or_default();
        let hosts: Vec<String> = hosts.iter().filter_map(host).collect();
        let names = if hosts.is_empty() { body.subject().to_string() } else { hosts.join(", ") };
        let (from, until) = (body.validity().not_before, body.validity().not_after);
        Ok(Certificate {
            names,
            from: moment(from.to_unix_duration()),
            until: moment(until.to_unix_duration()),
        })
    }
}

/// Describes why a certificate cannot be read. rustls counts time from 1970, so no TLS handshake accepts an
/// earlier date either.
fn unreadable(error: x509_cert::der::Error) -> String {
    match error.kind() {
        ErrorKind::Value { tag: Tag::UtcTime | Tag::GeneralizedTime } => {
            "one of its dates is before 1970 or malformed: such a certificate cannot be used for TLS".into()
        }
        _ => error.to_string(),
    }
}

fn host(name: &GeneralName) -> Option<String> {
    match name {
        GeneralName::DnsName(name) => Some(name.to_string()),
        GeneralName::IpAddress(bytes) => {
            let bytes = bytes.as_bytes();
            let four = <[u8; 4]>::try_from(bytes).map(std::net::IpAddr::from);
            let address = four.or_else(|_| <[u8; 16]>::try_from(bytes).map(std::net::IpAddr::from));
            address.ok().map(|address| address.to_string())
        }
        _ => None,
    }
}

fn moment(since_epoch: Duration) -> Timestamp {
    Timestamp(u64::try_from(since_epoch.as_millis()).unwrap_or(u64::MAX))
}

/// A time in the form that certificates use: `2026-11-30T22:00:00Z`.
pub(crate) fn date(at: Timestamp) -> String {
    let date = DateTime::from_unix_duration(Duration::from_secs(at.0 / 1_000));
    date.map_or_else(|_| format!("{} ms after 1970", at.0), |date| date.to_string())
}

fn date_of(time: UnixTime) -> String {
    date(moment(Duration::from_secs(time.as_secs())))
}

/// A failed handshake, with a text for operators.
#[derive(Debug)]
pub(crate) struct Handshake(pub(crate) io::Error);

impl fmt::Display for Handshake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match handshake_failure(&self.0) {
            Some(words) => f.write_str(&words),
            None if self.0.kind() == io::ErrorKind::UnexpectedEof => {
                f.write_str("it closed the connection during the TLS handshake")
            }
            None => write!(f, "TLS handshake failed: {}", self.0),
        }
    }
}

impl Error for Handshake {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        Some(&self.0)
    }
}

/// Describes why a TLS connection failed, in words about the other side: `its certificate expired on ..`.
/// `None` if the error has no TLS cause.
pub(crate) fn handshake_failure(error: &(dyn Error + 'static)) -> Option<String> {
    let mut at = Some(error);
    while let Some(error) = at {
        if let Some(error) = error.downcast_ref::<rustls::Error>() {
            return Some(words(error));
        }
        // An `io::Error` that wraps another error returns the source of that one as its own, so look inside
        // first.
        let inner = error.downcast_ref::<io::Error>().and_then(io::Error::get_ref);
        at = match inner {
            Some(inner) => Some(inner),
            None => error.source(),
        };
    }
    None
}

fn words(error: &rustls::Error) -> String {
    match error {
        rustls::Error::InvalidCertificate(wrong) => format!("its certificate {}", wrong_with(wrong)),
        rustls::Error::NoCertificatesPresented => "it presented no certificate".into(),
        rustls::Error::InvalidMessage(_) => "it does not speak TLS".into(),
        rustls::Error::AlertReceived(alert) => match alert {
            AlertDescription::CertificateExpired => {
                "it reports this node's certificate as expired or not yet valid".into()
            }
            AlertDescription::UnknownCA => "it does not trust the CA of this node's certificate".into(),
            AlertDescription::CertificateRequired => {
                "it requires a client certificate and received none".into()
            }
            AlertDescription::BadCertificate
            | AlertDescription::CertificateUnknown
            | AlertDescription::UnsupportedCertificate
            | AlertDescription::AccessDenied => "it rejects this node's certificate".into(),
            AlertDescription::ProtocolVersion => "it uses an incompatible TLS version".into(),
            other => format!("it aborted the TLS handshake with {other:?}"),
        },
        other => format!("TLS handshake failed: {other}"),
    }
}

/// Describes the fault of a certificate, as the end of a sentence about it.
pub(crate) fn wrong_with(error: &CertificateError) -> String {
    match error {
        CertificateError::ExpiredContext { not_after, .. } => format!("expired on {}", date_of(*not_after)),
        CertificateError::Expired => "expired".into(),
        CertificateError::NotValidYetContext { not_before, .. } => {
            format!("is not valid before {}", date_of(*not_before))
        }
        CertificateError::NotValidYet => "is not valid yet".into(),
        // An authority that was created again under the same name signs with another key.
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            "is not signed by a CA in peer.tls_ca_file".into()
        }
        CertificateError::NotValidForNameContext { expected, presented } => {
            format!("is valid for {}, not for {}", presented.join(", "), expected.to_str())
        }
        CertificateError::NotValidForName => "is not valid for the host of its address".into(),
        CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => {
            "does not allow both server and client authentication".into()
        }
        other => format!("does not verify: {other}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the error names the date before 1970.
    #[test]
    fn a_date_before_1970_is_named() {
        let key = rcgen::KeyPair::generate().expect("a key");
        let mut params = rcgen::CertificateParams::new(["a".to_owned()]).expect("a name");
        params.not_before = rcgen::date_time_ymd(1960, 1, 1);
        let certificate = params.self_signed(&key).expect("a certificate");
        let refused = Certificate::parse(certificate.der()).expect_err("it cannot be used");
        assert!(refused.contains("before 1970"), "{refused}");
    }

    /// Goal: the reason is found behind all wrapping errors, and says what an operator has to change.
    #[test]
    fn a_failed_handshake_is_told_in_words() {
        let not_after = UnixTime::since_unix_epoch(Duration::from_secs(1_700_000_000));
        let expired = CertificateError::ExpiredContext { time: not_after, not_after };
        for (error, told) in [
            (rustls::Error::InvalidCertificate(expired), "its certificate expired on 2023-11-14T22:13:20Z"),
            (
                rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer),
                "its certificate is not signed by a CA in peer.tls_ca_file",
            ),
            (
                rustls::Error::AlertReceived(AlertDescription::UnknownCA),
                "it does not trust the CA of this node's certificate",
            ),
        ] {
            let wrapped = Handshake(io::Error::new(io::ErrorKind::InvalidData, error));
            assert_eq!(wrapped.to_string(), told);
            let twice = io::Error::other(wrapped);
            assert_eq!(handshake_failure(&twice).as_deref(), Some(told));
        }
        assert_eq!(handshake_failure(&io::Error::from(io::ErrorKind::ConnectionRefused)), None);
    }
}
