//! An authority that gives certificates to nodes on loopback.

use std::fs;
use std::path::Path;

use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};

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
