//! TLS of a client: the authorities that it trusts, and its own certificate.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, RootCertStore};
use ureq::tls::{Certificate, ClientCert, PrivateKey, RootCerts, TlsConfig};

use super::pinned::Pinned;
use crate::certificate::{self, Pem};
use crate::disk::Real;

/// The PEM files of a client. They are read at each use, so a long run picks up renewed certificates.
#[derive(Clone)]
pub(crate) struct TlsFiles {
    /// Without it, the authorities of the system apply.
    pub(crate) ca: Option<PathBuf>,
    pub(crate) cert: Option<PathBuf>,
    pub(crate) key: Option<PathBuf>,
    /// Errors name a file by this prefix and its field, as in `--source-ca`.
    pub(crate) prefix: &'static str,
}

/// A file is unreadable or invalid.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct InvalidTls(String);

/// The content of the files.
struct Material {
    authorities: Vec<CertificateDer<'static>>,
    /// The certificate with its intermediate certificates, and the key as PEM.
    own: Option<(Vec<CertificateDer<'static>>, Pem)>,
}

impl TlsFiles {
    /// TLS settings for single requests.
    pub(crate) fn for_requests(&self) -> Result<TlsConfig, InvalidTls> {
        let Material { authorities, own } = self.read()?;
        let certificates = |chain: &[CertificateDer<'static>]| -> Vec<Certificate<'static>> {
            chain.iter().map(|one| Certificate::from_der(one).to_owned()).collect()
        };
        let own = match own {
            None => None,
            Some((chain, key)) => {
                let key = PrivateKey::from_pem(key.as_bytes()).map_err(|error| self.unusable(&error))?;
                Some(ClientCert::new_with_certs(&certificates(&chain), key))
            }
        };
        Ok(TlsConfig::builder()
            .root_certs(RootCerts::new_with_certs(&certificates(&authorities)))
            .client_cert(own)
            .unversioned_rustls_crypto_provider(certificate::provider())
            .build())
    }

    /// TLS settings for connections that are kept.
    pub(crate) fn for_connections(&self) -> Result<Arc<ClientConfig>, InvalidTls> {
        let Material { authorities, own } = self.read()?;
        let mut roots = RootCertStore::empty();
        // The system may have certificates that this library does not take.
        roots.add_parsable_certificates(authorities.iter().cloned());
        let provider = certificate::provider();
        let pinned = self.ca.as_ref().and_then(|_| Pinned::new(authorities, roots.clone(), &provider));
        let builder = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(|error| self.unusable(&error))?
            .with_root_certificates(roots);
        let mut config = match own {
            Some((chain, key)) => {
                let key = key.key().map_err(|error| self.unusable(&error))?;
                builder.with_client_auth_cert(chain, key).map_err(|error| self.unusable(&error))?
            }
            None => builder.with_no_client_auth(),
        };
        if let Some(pinned) = pinned {
            config.dangerous().set_certificate_verifier(Arc::new(pinned));
        }
        Ok(Arc::new(config))
    }

    fn read(&self) -> Result<Material, InvalidTls> {
        let authorities = match &self.ca {
            Some(path) => self.certificates("ca", path)?,
            None => rustls_native_certs::load_native_certs().certs,
        };
        let own = match (&self.cert, &self.key) {
            (Some(cert), Some(key)) => Some((self.certificates("cert", cert)?, self.private_key(key)?)),
            _ => None,
        };
        Ok(Material { authorities, own })
    }

    fn certificates(&self, field: &str, path: &Path) -> Result<Vec<CertificateDer<'static>>, InvalidTls> {
        Pem::read(&Real, path).and_then(|pem| pem.certificates()).map_err(|error| self.invalid(field, &error))
    }

    fn private_key(&self, path: &Path) -> Result<Pem, InvalidTls> {
        let pem = Pem::read(&Real, path).and_then(|pem| pem.key().map(|_| pem));
        pem.map_err(|error| self.invalid("key", &error))
    }

    fn unusable(&self, error: &dyn std::fmt::Display) -> InvalidTls {
        InvalidTls(format!("{}cert, --key: {error}", self.prefix))
    }

    fn invalid(&self, field: &str, error: &str) -> InvalidTls {
        InvalidTls(format!("{}{field} {error}", self.prefix))
    }
}
