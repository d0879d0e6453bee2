//! `generate certificates`: an authority of the cluster's own, and a certificate of it for all of its nodes.

use std::path::Path;
use std::time::Duration;

use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, date_time_ymd,
};

use crate::cli::arguments::generate::Certificates;
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::output;
use crate::platform::certificate::{Certificate, Pem, date};
use crate::platform::clock::{Clock, SystemClock};
use crate::platform::disk::{self, Disk, Real};

/// How long a node's certificate holds.
const CERTIFICATE_TIME: Duration = Duration::from_secs(365 * 86_400);

/// How long the authority's own certificate holds.
const AUTHORITY_TIME: Duration = Duration::from_secs(10 * 365 * 86_400);

/// A certificate that holds for less than this is made anew.
const RENEWAL: Duration = Duration::from_secs(60 * 86_400);

/// Certificates begin this long before now, for machines whose clocks are behind.
const TOLERANCE: Duration = Duration::from_secs(3_600);

const AUTHORITY: &str = "ca.pem";
const AUTHORITY_KEY: &str = "ca-key.pem";
const CERTIFICATE: &str = "cert.pem";
const KEY: &str = "key.pem";

/// Makes the certificates that are missing or end soon. Others stay, because nodes use them.
pub(crate) fn generate(certificates: &Certificates) -> Result<Exit, Failure> {
    let dir = &certificates.dir;
    let failed =
        |error: &dyn std::fmt::Display| Failure::new(Exit::Io, format!("{}: {error}", dir.display()));
    if let Some(until) = holds(dir).filter(|_| !certificates.renew) {
        let text = format!(
            "{}: the certificate holds until {until} and stays; --renew makes another",
            dir.display()
        );
        return output::line(&text);
    }
    Real.create_dir_all(dir).map_err(|error| failed(&error))?;
    let write = |name: &str, text: &str| disk::replace(&Real, dir, name, text.as_bytes());
    // A key that cannot be read must not be replaced.
    let path = dir.join(AUTHORITY_KEY);
    let known = Real.exists(&path).map_err(|error| failed(&error))?.then(|| Pem::read(&Real, &path));
    let known = known.transpose().map_err(|reason| Failure::new(Exit::Io, reason))?;
    let known = known.and_then(|pem| KeyPair::from_pem(std::str::from_utf8(pem.as_bytes()).ok()?).ok());
    let authority = match known {
        Some(key) => Issuer::new(authority(), key),
        None => {
            let key = KeyPair::generate().map_err(|error| failed(&error))?;
            let own = authority().self_signed(&key).map_err(|error| failed(&error))?;
            write(AUTHORITY_KEY, &key.serialize_pem()).map_err(|error| failed(&error))?;
            write(AUTHORITY, &own.pem()).map_err(|error| failed(&error))?;
            Issuer::new(authority(), key)
        }
    };
    let key = KeyPair::generate().map_err(|error| failed(&error))?;
    let mut params = CertificateParams::new(certificates.host.clone())
        .map_err(|error| Failure::new(Exit::Usage, format!("--host: {error}")))?;
    params.distinguished_name.push(DnType::CommonName, "Kvorum");
    params.extended_key_usages =
        vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    // Strict verifiers, such as that of Python 3.13, reject a certificate without it.
    params.use_authority_key_identifier_extension = true;
    holding_for(&mut params, CERTIFICATE_TIME);
    let own = params.signed_by(&key, &authority).map_err(|error| failed(&error))?;
    // A node that reads between these writes finds that the files do not fit, and keeps the old pair until they do.
    write(KEY, &key.serialize_pem()).map_err(|error| failed(&error))?;
    write(CERTIFICATE, &own.pem()).map_err(|error| failed(&error))?;
    output::line(&format!("{}: a new certificate for {}", dir.display(), certificates.host.join(", ")))
}

/// The end of the existing certificate, if that is far enough away.
fn holds(dir: &Path) -> Option<String> {
    let chain = Pem::read(&Real, &dir.join(CERTIFICATE)).ok()?.certificates().ok()?;
    let until = Certificate::of_chain(&chain).ok()?.until;
    let left = Duration::from_millis(until.millis_since(SystemClock.wall()));
    (left > RENEWAL).then(|| date(until))
}

/// The parameters of the authority. They are the same each time, so that its key is enough to sign again.
fn authority() -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = rcgen::DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, "Kvorum's own authority");
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    holding_for(&mut params, AUTHORITY_TIME);
    params
}

fn holding_for(params: &mut CertificateParams, time: Duration) {
    let now = date_time_ymd(1970, 1, 1) + Duration::from_millis(SystemClock.wall().0);
    params.not_before = now - TOLERANCE;
    params.not_after = now + time;
}
