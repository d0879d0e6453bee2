//! TLS of a client: the authorities that it trusts, and its own certificate.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore};

use super::pinned::Pinned;
use crate::platform::certificate::{self, Pem};
use crate::platform::disk::Real;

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

impl TlsFiles {
    /// Reads the files.
    pub(crate) fn config(&self) -> Result<ClientConfig, InvalidTls> {
        let authorities = match &self.ca {
            Some(path) => self.certificates("ca", path)?,
            None => rustls_native_certs::load_native_certs().certs,
        };
        let mut roots = RootCertStore::empty();
        // The system may have certificates that this library does not take.
        roots.add_parsable_certificates(authorities.iter().cloned());
        let provider = certificate::provider();
        let pinned = self.ca.as_ref().and_then(|_| Pinned::new(authorities, roots.clone(), &provider));
        let builder = certificate::client_builder().map_err(InvalidTls)?.with_root_certificates(roots);
        let mut config = match (&self.cert, &self.key) {
            (Some(cert), Some(key)) => builder
                .with_client_auth_cert(self.certificates("cert", cert)?, self.private_key(key)?)
                .map_err(|error| InvalidTls(format!("{}cert, --key: {error}", self.prefix)))?,
            _ => builder.with_no_client_auth(),
        };
        if let Some(pinned) = pinned {
            config.dangerous().set_certificate_verifier(Arc::new(pinned));
        }
        Ok(config)
    }

    fn certificates(&self, field: &str, path: &Path) -> Result<Vec<CertificateDer<'static>>, InvalidTls> {
        Pem::read(&Real, path).and_then(|pem| pem.certificates()).map_err(|error| self.invalid(field, &error))
    }

    fn private_key(&self, path: &Path) -> Result<PrivateKeyDer<'static>, InvalidTls> {
        Pem::read(&Real, path).and_then(|pem| pem.key()).map_err(|error| self.invalid("key", &error))
    }

    fn invalid(&self, field: &str, error: &str) -> InvalidTls {
        InvalidTls(format!("{}{field} {error}", self.prefix))
    }
}
