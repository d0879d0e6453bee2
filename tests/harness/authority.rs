//! An authority that gives certificates to nodes on loopback.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

/// An authority that issues certificates.
pub(crate) struct Authority {
    issuer: Issuer<'static, KeyPair>,
    /// Its own certificate.
    pub(crate) pem: String,
}

impl Authority {
    pub(crate) fn new() -> Authority {
        let key = KeyPair::generate().expect("a key");
        let mut params = CertificateParams::new(Vec::new()).expect("no names");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let pem = params.self_signed(&key).expect("a certificate").pem();
        Authority { issuer: Issuer::new(params, key), pem }
    }

    /// Writes a certificate and its key for a node on loopback.
    pub(crate) fn give(&self, cert: &Path, key: &Path) {
        let pair = KeyPair::generate().expect("a key");
        let mut params = CertificateParams::new(vec!["127.0.0.1".to_owned()]).expect("a name");
        // By its default name it would be the authority itself, which OpenSSL refuses.
        params.distinguished_name.push(DnType::CommonName, "a node");
        let signed = params.signed_by(&pair, &self.issuer).expect("a certificate");
        fs::write(cert, signed.pem()).expect("it can be written");
        fs::write(key, pair.serialize_pem()).expect("it can be written");
    }
}

/// TLS for a server of the test's own.
#[expect(deprecated, reason = "the tests share the node's cryptography, which is ring")]
pub(crate) fn server_config(certificate: &Path, key: &Path) -> Arc<ServerConfig> {
    let chain = CertificateDer::pem_file_iter(certificate).expect("a file");
    let chain = chain.collect::<Result<_, _>>().expect("certificates");
    let key = PrivateKeyDer::from_pem_file(key).expect("a key");
    let config = ServerConfig::builder().with_no_client_auth().with_single_cert(chain, key);
    Arc::new(config.expect("a certificate and its key"))
}
