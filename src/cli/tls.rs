//! TLS of a client: the authorities that it trusts, and its own certificate.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::{Args, ValueHint};
use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, RootCertStore};
use ureq::tls::{Certificate, ClientCert, PrivateKey, RootCerts, TlsConfig};

use super::exit::{Exit, Failure};
use super::pinned::Pinned;
use crate::certificate::Pem;
use crate::disk::Real;

/// Certificates of a client, for URLs that begin with `https://` or `rediss://`.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct Tls {
    /// CA certificates (PEM) to verify the server (default: the system's CAs)
    #[arg(long, env = "KVORUM_CA", value_name = "FILE", value_hint = ValueHint::FilePath)]
    ca: Option<PathBuf>,
    /// Client certificate (PEM) for mutual TLS
    #[arg(long, env = "KVORUM_CERT", value_name = "FILE", value_hint = ValueHint::FilePath, requires = "tls_key")]
    cert: Option<PathBuf>,
    /// Private key (PEM) of the client certificate
    #[arg(id = "tls_key", long = "key", env = "KVORUM_KEY", value_name = "FILE", value_hint = ValueHint::FilePath, requires = "cert")]
    key: Option<PathBuf>,
}

/// The content of the files.
struct Material {
    authorities: Vec<CertificateDer<'static>>,
    /// The certificate with its intermediate certificates, and the key as PEM.
    own: Option<(Vec<CertificateDer<'static>>, Pem)>,
}

impl Tls {
    /// The files of a second server, which has options of its own.
    pub(crate) fn new(ca: Option<PathBuf>, cert: Option<PathBuf>, key: Option<PathBuf>) -> Tls {
        Tls { ca, cert, key }
    }

    /// The options, by name.
    pub(crate) fn options(&self) -> [(&'static str, &Option<PathBuf>); 3] {
        [("ca", &self.ca), ("cert", &self.cert), ("key", &self.key)]
    }

    /// TLS settings for single requests.
    pub(crate) fn for_requests(&self) -> Result<TlsConfig, Failure> {
        let Material { authorities, own } = self.read()?;
        let certificates = |chain: &[CertificateDer<'static>]| -> Vec<Certificate<'static>> {
            chain.iter().map(|one| Certificate::from_der(one).to_owned()).collect()
        };
        let own = match own {
            None => None,
            Some((chain, key)) => {
                let key = PrivateKey::from_pem(key.as_bytes()).map_err(|error| unusable(&error))?;
                Some(ClientCert::new_with_certs(&certificates(&chain), key))
            }
        };
        Ok(TlsConfig::builder()
            .root_certs(RootCerts::new_with_certs(&certificates(&authorities)))
            .client_cert(own)
            .unversioned_rustls_crypto_provider(Arc::new(rustls::crypto::ring::default_provider()))
            .build())
    }

    /// TLS settings for connections that are kept.
    pub(crate) fn for_connections(&self) -> Result<Arc<ClientConfig>, Failure> {
        let Material { authorities, own } = self.read()?;
        let mut roots = RootCertStore::empty();
        // The system may have certificates that this library does not take.
        roots.add_parsable_certificates(authorities.iter().cloned());
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let pinned = self.ca.as_ref().and_then(|_| Pinned::new(authorities, roots.clone(), &provider));
        let builder = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(|error| unusable(&error))?
            .with_root_certificates(roots);
        let mut config = match own {
            Some((chain, key)) => {
                let key = key.key().map_err(|error| unusable(&error))?;
                builder.with_client_auth_cert(chain, key).map_err(|error| unusable(&error))?
            }
            None => builder.with_no_client_auth(),
        };
        if let Some(pinned) = pinned {
            config.dangerous().set_certificate_verifier(Arc::new(pinned));
        }
        Ok(Arc::new(config))
    }

    fn read(&self) -> Result<Material, Failure> {
        let authorities = match &self.ca {
            Some(path) => certificates("--ca", path)?,
            None => rustls_native_certs::load_native_certs().certs,
        };
        let own = match (&self.cert, &self.key) {
            (Some(cert), Some(key)) => Some((certificates("--cert", cert)?, private_key(key)?)),
            _ => None,
        };
        Ok(Material { authorities, own })
    }
}

fn certificates(option: &str, path: &Path) -> Result<Vec<CertificateDer<'static>>, Failure> {
    Pem::read(&Real, path).and_then(|pem| pem.certificates()).map_err(|error| wrong(option, &error))
}

fn private_key(path: &Path) -> Result<Pem, Failure> {
    Pem::read(&Real, path).and_then(|pem| pem.key().map(|_| pem)).map_err(|error| wrong("--key", &error))
}

fn unusable(error: &dyn std::fmt::Display) -> Failure {
    Failure::new(Exit::Usage, format!("--cert, --key: {error}"))
}

fn wrong(option: &str, error: &str) -> Failure {
    Failure::new(Exit::Usage, format!("{option} {error}"))
}
