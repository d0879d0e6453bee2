//! TLS between members over TCP, with a certificate on both sides (mTLS).
//!
//! The node reads certificate, key and trusted authorities again each second, also if they are symbolic links
//! that now lead elsewhere. New connections use the new files; existing connections stay. To replace an
//! authority without a stop, first put both into the bundle. Only TLS 1.3 is accepted, because all peers are
//! Kvorum.
//!
//! New files replace the present ones only if they are not worse. A certificate that other members would
//! refuse (expired, not valid yet, or from no authority in this node's own bundle) never replaces one that
//! they accept. The log names the certificate and its end at the start, at each exchange, and once a day from
//! [`EXPIRY_NOTICE`] before the end.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::StreamExt;
use parking_lot::{Mutex, RwLock};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::{TlsAcceptor, TlsConnector};

use super::transport::{Connection, Incoming, Transport, accept};
use super::unproven::{MAX_UNPROVEN, UnprovenLimit};
use crate::model::Timestamp;
use crate::platform::certificate::{self, Certificate, Handshake, Pem, date, wrong_with};
use crate::platform::clock::Clock;
use crate::platform::disk::Disk;
use crate::raft::TlsFiles;

/// Most concurrent handshakes. [`UnprovenLimit`] closes the oldest connection before there are so many.
const MAX_HANDSHAKES: usize = 2 * MAX_UNPROVEN;

/// How long a handshake with a called member may take.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);

/// The log warns this long before a certificate expires.
const EXPIRY_NOTICE: Duration = Duration::from_secs(14 * 86_400);

/// Time between two such warnings.
const DAY: Duration = Duration::from_secs(86_400);

/// Shortest time between two log lines about refused connections.
const REFUSED_LOG_INTERVAL: Duration = Duration::from_secs(60);

/// The loaded files, and the TLS settings made from them.
struct Loaded {
    pems: [Pem; 3],
    /// The certificate of this node. Its validity is the time in which the intermediate certificates are
    /// valid too.
    own: Certificate,
    /// A fault that members would find in it at any time.
    foreign: Option<String>,
    client: Arc<ClientConfig>,
    server: Arc<ServerConfig>,
}

/// The transport that opens and accepts TLS connections.
pub(crate) struct Tls {
    disk: Arc<dyn Disk>,
    files: TlsFiles,
    clock: Arc<dyn Clock>,
    loaded: RwLock<Loaded>,
    /// When the log last warned about the certificate in force, on the boot clock.
    warned: Mutex<Option<Duration>>,
    /// When the log last reported a refused connection, on the boot clock.
    refused: Mutex<Option<Duration>>,
}

impl Tls {
    /// Reads the files.
    ///
    /// # Errors
    /// A description of the fault in the files.
    pub(crate) fn load(
        disk: &Arc<dyn Disk>,
        files: TlsFiles,
        clock: Arc<dyn Clock>,
    ) -> Result<Arc<Tls>, String> {
        let loaded = Loaded::of(read(disk.as_ref(), &files)?)?;
        let Certificate { names, until, .. } = &loaded.own;
        tracing::info!(names, until = date(*until), "this node uses a certificate for peers");
        let disk = Arc::clone(disk);
        let loaded = RwLock::new(loaded);
        let (warned, refused) = Default::default();
        let tls = Arc::new(Tls { disk, files, clock, loaded, warned, refused });
        tls.warn();
        Ok(tls)
    }

    /// Reads the files again. Call this on a thread for blocking work. After an error the former files stay
    /// in force.
    ///
    /// # Errors
    /// A description of the fault in the files.
    pub(crate) fn reload(&self) -> Result<(), String> {
        self.warn();
        let pems = read(self.disk.as_ref(), &self.files)?;
        if pems == self.loaded.read().pems {
            return Ok(());
        }
        let new = Loaded::of(pems)?;
        let now = self.clock.wall();
        if let Some(fault) = new.fault(now)
            && self.loaded.read().fault(now).is_none()
        {
            return Err(format!(
                "{}: the certificate of {} {fault}",
                self.files.cert.display(),
                new.own.names
            ));
        }
        let Certificate { names, until, .. } = new.own.clone();
        *self.loaded.write() = new;
        *self.warned.lock() = None;
        tracing::info!(names, until = date(until), "the certificates for peers were rotated");
        self.warn();
        Ok(())
    }

    /// When the certificate in force expires.
    pub(crate) fn expires_at(&self) -> Timestamp {
        self.loaded.read().own.until
    }

    /// Logs a warning once a day if members refuse the certificate, or soon will.
    fn warn(&self) {
        let (now, boot) = (self.clock.wall(), self.clock.boot());
        let mut warned = self.warned.lock();
        if warned.is_some_and(|at| boot < at + DAY) {
            return;
        }
        let loaded = self.loaded.read();
        let Certificate { names, until, .. } = &loaded.own;
        if let Some(fault) = loaded.fault(now) {
            let file = self.files.cert.display();
            tracing::error!(%file, names, fault, "other members reject the certificate of this node");
        } else if now.0 + EXPIRY_NOTICE.as_millis() as u64 >= until.0 {
            let days = until.millis_since(now) / DAY.as_millis() as u64;
            let file = self.files.cert.display();
            tracing::warn!(%file, names, until = date(*until), days, "the certificate for peers expires soon");
        } else {
            return;
        }
        *warned = Some(boot);
    }

    /// Logs a failed handshake, with a limit: any host may try again and again.
    fn note_refused(&self, from: SocketAddr, error: &io::Error) {
        let boot = self.clock.boot();
        let mut refused = self.refused.lock();
        if refused.is_none_or(|at| boot >= at + REFUSED_LOG_INTERVAL) {
            *refused = Some(boot);
            tracing::warn!(%from, %error, "a connection to peer.listen was rejected; further ones are not logged for a minute");
        }
    }
}

fn read(disk: &dyn Disk, files: &TlsFiles) -> Result<[Pem; 3], String> {
    Ok([Pem::read(disk, &files.cert)?, Pem::read(disk, &files.key)?, Pem::read(disk, &files.ca)?])
}

impl Loaded {
    fn of(pems: [Pem; 3]) -> Result<Loaded, String> {
        let [cert, key, ca] = &pems;
        let (chain, key, roots) = (cert.certificates()?, key.key()?, ca.roots()?);
        let own = Certificate::of_chain(&chain).map_err(|error| cert.error(error))?;
        let roots = Arc::new(roots);
        let provider = certificate::provider();
        let versions: &[&rustls::SupportedProtocolVersion] = &[&rustls::version::TLS13];
        let verifier =
            WebPkiClientVerifier::builder_with_provider(Arc::clone(&roots), Arc::clone(&provider)).build();
        let verifier = verifier.map_err(|error| ca.error(error))?;
        let foreign = foreign(&chain, &own, &roots, (verifier.as_ref(), &provider));
        let server = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_protocol_versions(versions)
            .and_then(|builder| {
                builder.with_client_cert_verifier(verifier).with_single_cert(chain.clone(), key.clone_key())
            });
        let mut server = server.map_err(|error| cert.error(error))?;
        let client = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(versions)
            .and_then(|builder| builder.with_root_certificates(roots).with_client_auth_cert(chain, key));
        let mut client = client.map_err(|error| cert.error(error))?;
        server.alpn_protocols = vec![b"h2".to_vec()];
        client.alpn_protocols = vec![b"h2".to_vec()];
        Ok(Loaded { pems, own, foreign, client: Arc::new(client), server: Arc::new(server) })
    }

    /// The fault that members find in this node's certificate at a time, as the end of a sentence about it.
    fn fault(&self, now: Timestamp) -> Option<String> {
        self.own.fault(now).or_else(|| self.foreign.clone())
    }
}

/// The fault that members would find in a chain while it is valid, if they trust the same authorities as this
/// node. Checks it as the certificate of a server and of a client.
fn foreign(
    chain: &[CertificateDer<'_>],
    own: &Certificate,
    roots: &RootCertStore,
    (verifier, provider): (&dyn ClientCertVerifier, &rustls::crypto::CryptoProvider),
) -> Option<String> {
    let (first, between) = chain.split_first()?;
    let now = UnixTime::since_unix_epoch(Duration::from_millis(own.from.0));
    let algorithms = provider.signature_verification_algorithms.all;
    let as_server = ParsedCertificate::try_from(first)
        .and_then(|first| verify_server_cert_signed_by_trust_anchor(&first, roots, between, now, algorithms));
    let as_client = || verifier.verify_client_cert(first, between, now).map(|_| ());
    match as_server.and_then(|()| as_client()) {
        Ok(()) => None,
        Err(rustls::Error::InvalidCertificate(error)) => Some(wrong_with(&error)),
        Err(error) => Some(format!("does not verify: {error}")),
    }
}

impl Transport for Tls {
    fn connect(&self, address: &str) -> BoxFuture<'static, io::Result<Connection>> {
        let (connector, address) =
            (TlsConnector::from(Arc::clone(&self.loaded.read().client)), address.to_owned());
        Box::pin(async move {
            let host = address.rsplit_once(':').map_or(address.as_str(), |(host, _)| host);
            let host = host.trim_start_matches('[').trim_end_matches(']').to_owned();
            let name = ServerName::try_from(host)
                .map_err(|error| io::Error::new(io::ErrorKind::InvalidInput, error))?;
            let stream = TcpStream::connect(&address).await?;
            stream.set_nodelay(true)?;
            let stream = tokio::time::timeout(HANDSHAKE_TIMEOUT, connector.connect(name, stream)).await;
            Ok(Connection::new(stream.map_err(|_| io::ErrorKind::TimedOut)?.map_err(handshake_error)?))
        })
    }

    fn listen(self: Arc<Self>, address: SocketAddr) -> io::Result<(SocketAddr, Incoming)> {
        let listener = std::net::TcpListener::bind(address)?;
        listener.set_nonblocking(true)?;
        let listener = TcpListener::from_std(listener)?;
        let address = listener.local_addr()?;
        let admission = UnprovenLimit::default();
        let connections = accept(listener)
            .map(move |accepted| {
                let acceptor = TlsAcceptor::from(Arc::clone(&self.loaded.read().server));
                let (tls, held) =
                    (Arc::clone(&self), accepted.map(|stream| (stream.peer_addr(), admission.hold(stream))));
                async move {
                    let (from, stream) = held?;
                    let from = from?;
                    let proof = stream.proof();
                    let stream = acceptor.accept(stream).await.map_err(handshake_error);
                    let stream = stream.inspect_err(|error| tls.note_refused(from, error))?;
                    // The certificate belongs to a member. The check of the secret follows.
                    if proof.prove() {
                        Ok(Connection::new(stream))
                    } else {
                        Err(io::ErrorKind::QuotaExceeded.into())
                    }
                }
            })
            // A slow handshake delays no other connection.
            .buffer_unordered(MAX_HANDSHAKES)
            .filter_map(|connection: io::Result<Connection>| async move {
                if let Err(error) = &connection {
                    tracing::debug!(%error, "the handshake of a peer failed");
                }
                connection.ok().map(Ok)
            });
        Ok((address, connections.boxed()))
    }
}

/// The same error, with a text for operators.
fn handshake_error(error: io::Error) -> io::Error {
    io::Error::new(error.kind(), Handshake(error))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair, date_time_ymd};

    use super::*;
    use crate::platform::clock::ManualClock;
    use crate::platform::disk::{Faulty, replace};

    const DIRECTORY: &str = "/tls";
    const DAY_MS: u64 = 86_400_000;
    /// 2030-06-01, at midnight.
    const JUNE: Timestamp = Timestamp(1_906_502_400_000);

    struct Authority(Issuer<'static, KeyPair>, String);

    impl Authority {
        fn new() -> Authority {
            let key = KeyPair::generate().unwrap();
            let mut params = CertificateParams::new(Vec::new()).unwrap();
            params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            let pem = params.self_signed(&key).unwrap().pem();
            Authority(Issuer::new(params, key), pem)
        }

        /// Writes a certificate that holds between two days of June 2030, and its key.
        fn give(&self, disk: &Faulty, from: u8, until: u8) {
            let key = KeyPair::generate().unwrap();
            let mut params = CertificateParams::new(vec!["kvorum-0".to_owned()]).unwrap();
            params.not_before = date_time_ymd(2030, 6, from);
            params.not_after = date_time_ymd(2030, 6, until);
            write(disk, "cert", &params.signed_by(&key, &self.0).unwrap().pem());
            write(disk, "key", &key.serialize_pem());
        }
    }

    fn write(disk: &Faulty, name: &str, text: &str) {
        replace(disk, Path::new(DIRECTORY), name, text.as_bytes()).unwrap();
    }

    fn day(day: u64) -> Timestamp {
        Timestamp(JUNE.0 + (day - 1) * DAY_MS)
    }

    fn begun() -> (Faulty, Authority, Arc<ManualClock>, Arc<Tls>) {
        let (disk, ours) = (Faulty::new(), Authority::new());
        disk.create_dir_all(Path::new(DIRECTORY)).unwrap();
        ours.give(&disk, 1, 20);
        write(&disk, "ca", &ours.1);
        let [cert, key, ca] = ["cert", "key", "ca"].map(|name| Path::new(DIRECTORY).join(name));
        let clock = Arc::new(ManualClock::new(day(2)));
        let of_tls: Arc<dyn Disk> = Arc::new(disk.clone());
        let tls = Tls::load(&of_tls, TlsFiles { cert, key, ca }, clock.clone()).unwrap();
        (disk, ours, clock, tls)
    }

    fn until(tls: &Tls) -> Timestamp {
        tls.loaded.read().own.until
    }

    /// Goal: a certificate that members would refuse never replaces one that they accept, and the error names
    /// the certificate and its date. Of two refused ones the newer counts.
    #[test]
    fn only_a_certificate_that_members_accept_replaces_one_that_they_accept() {
        let (disk, ours, clock, tls) = begun();
        assert_eq!((until(&tls), tls.loaded.read().fault(day(2))), (day(20), None));
        let refused = |words: &str| {
            let error = tls.reload().unwrap_err();
            assert!(error.contains("kvorum-0") && error.contains(words), "{error}");
            assert_eq!(until(&tls), day(20), "the former holds");
        };
        clock.set_wall(day(10));
        ours.give(&disk, 1, 9);
        refused("expired on 2030-06-09T00:00:00Z");
        ours.give(&disk, 11, 30);
        refused("is not valid before 2030-06-11T00:00:00Z");
        Authority::new().give(&disk, 1, 30);
        refused("is not signed by a CA in peer.tls_ca_file");
        let other = KeyPair::generate().unwrap();
        ours.give(&disk, 1, 30);
        write(&disk, "key", &other.serialize_pem());
        assert!(tls.reload().is_err(), "the key does not fit");
        assert_eq!(until(&tls), day(20));
        ours.give(&disk, 1, 25);
        tls.reload().unwrap();
        assert_eq!(until(&tls), day(25));
        clock.set_wall(day(26));
        ours.give(&disk, 1, 24);
        tls.reload().unwrap();
        assert_eq!(until(&tls), day(24), "neither is any better");
    }

    /// Goal: the log warns from two weeks before the end of a certificate, once a day, and at once when
    /// members refuse it.
    #[test]
    fn an_end_is_warned_of_once_a_day() {
        let (_, _, clock, tls) = begun();
        let mut warned = Vec::new();
        // In steps of a quarter of a day from the second of June on, so that the date of the wall clock does
        // not matter.
        for quarter in 0..80_u64 {
            let before = *tls.warned.lock();
            tls.reload().unwrap();
            if *tls.warned.lock() != before {
                warned.push(2 + quarter / 4);
            }
            clock.advance(Duration::from_millis(DAY_MS / 4));
        }
        assert_eq!(warned, (6..=21).collect::<Vec<_>>());
    }
}
