//! TLS for clients: versions 1.2 and 1.3. Clients need a certificate too if authorities for it are configured.
//!
//! The node reads the files again each second, also if they are symbolic links that now lead elsewhere. New
//! connections use the new files; existing ones stay. A certificate that is not valid now never replaces a valid one.

use std::future::Future;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::RwLock;
use rustls::ServerConfig;
use rustls::server::WebPkiClientVerifier;
use tokio::time::{MissedTickBehavior, interval};

use crate::model::Timestamp;
use crate::platform::boxed::spawn_blocking;
use crate::platform::certificate::{self, Certificate, Pem, date};
use crate::platform::clock::Clock;
use crate::platform::disk::Disk;

/// Time between two reloads of the files.
const RELOAD_INTERVAL: Duration = Duration::from_secs(1);

/// The log warns this long before a certificate expires.
const EXPIRY_NOTICE: Duration = Duration::from_secs(14 * 86_400);

/// Reloads between two warnings: a day.
const RELOADS_PER_WARNING: u32 = 86_400;

/// The files with a listener's certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsFiles {
    /// Its certificate as PEM, followed by the intermediate ones.
    pub cert: PathBuf,
    /// The private key of the certificate.
    pub key: PathBuf,
    /// The authorities whose certificates clients must show. `None`: clients need none.
    pub(crate) client_ca: Option<PathBuf>,
}

/// The certificate of a listener.
pub struct ServerTls {
    files: TlsFiles,
    /// The protocols to choose from (ALPN), best first.
    protocols: &'static [&'static str],
    disk: Arc<dyn Disk>,
    clock: Arc<dyn Clock>,
    loaded: RwLock<Loaded>,
}

struct Loaded {
    pems: Vec<Pem>,
    certificate: Certificate,
    config: Arc<ServerConfig>,
}

impl ServerTls {
    /// Reads the files.
    ///
    /// # Errors
    /// A description of the fault, which begins with the name of the file.
    pub fn load(
        files: TlsFiles,
        protocols: &'static [&'static str],
        disk: Arc<dyn Disk>,
        clock: Arc<dyn Clock>,
    ) -> Result<Arc<ServerTls>, String> {
        let loaded = Loaded::new(read(disk.as_ref(), &files)?, &files, protocols)?;
        let tls = ServerTls { files, protocols, disk, clock, loaded: RwLock::new(loaded) };
        tls.report("the certificate for clients");
        tls.warn();
        Ok(Arc::new(tls))
    }

    /// When the certificate in force expires.
    pub(crate) fn expires_at(&self) -> Timestamp {
        self.loaded.read().certificate.until
    }

    /// Reloads the files until `stop` ends. Logs a fault once.
    pub async fn follow(self: Arc<Self>, stop: impl Future<Output = ()>) {
        let mut stop = std::pin::pin!(stop);
        let mut ticks = interval(RELOAD_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut logged = None;
        for reload in 1_u32.. {
            tokio::select! {
                () = &mut stop => return,
                _ = ticks.tick() => {}
            }
            let tls = Arc::clone(&self);
            let reloaded = spawn_blocking(move || {
                if reload.is_multiple_of(RELOADS_PER_WARNING) {
                    tls.warn();
                }
                tls.reload()
            });
            // A reload that ends early leaves the former files in force.
            let fault = reloaded.await.unwrap_or(Ok(())).err();
            if let Some(error) = fault.as_ref().filter(|_| fault != logged) {
                tracing::error!(
                    error,
                    "the new certificate for clients is unusable; the previous one stays in use"
                );
            }
            logged = fault;
        }
    }

    /// The TLS settings for a new connection.
    pub(super) fn config(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.loaded.read().config)
    }

    fn reload(&self) -> Result<(), String> {
        let pems = read(self.disk.as_ref(), &self.files)?;
        if pems == self.loaded.read().pems {
            return Ok(());
        }
        let new = Loaded::new(pems, &self.files, self.protocols)?;
        let now = self.clock.wall();
        if let Some(fault) = new.certificate.fault(now)
            && self.loaded.read().certificate.fault(now).is_none()
        {
            return Err(format!("{}: it {fault}", self.files.cert.display()));
        }
        *self.loaded.write() = new;
        self.report("the certificate for clients was rotated");
        Ok(())
    }

    fn report(&self, what: &str) {
        let Certificate { names, until, .. } = self.loaded.read().certificate.clone();
        tracing::info!(file = %self.files.cert.display(), names, until = date(until), "{what}");
    }

    /// Warns of a certificate that clients refuse, or soon will.
    fn warn(&self) {
        let now = self.clock.wall();
        let certificate = self.loaded.read().certificate.clone();
        let file = self.files.cert.display();
        if let Some(fault) = certificate.fault(now) {
            tracing::error!(%file, fault, "clients reject the certificate of this listener");
        } else if now.0 + EXPIRY_NOTICE.as_millis() as u64 >= certificate.until.0 {
            tracing::warn!(%file, until = date(certificate.until), "the certificate for clients expires soon");
        }
    }
}

/// The content of the certificate, the key and, if there is one, the file of authorities.
fn read(disk: &dyn Disk, files: &TlsFiles) -> Result<Vec<Pem>, String> {
    let paths = [&files.cert, &files.key].into_iter().chain(&files.client_ca);
    paths.map(|path| Pem::read(disk, path)).collect()
}

impl Loaded {
    fn new(pems: Vec<Pem>, files: &TlsFiles, protocols: &[&str]) -> Result<Loaded, String> {
        let [cert, key, authorities @ ..] = pems.as_slice() else { return Err("no files".to_owned()) };
        let chain = cert.certificates()?;
        let certificate = Certificate::of_chain(&chain).map_err(|error| cert.error(error))?;
        let provider = certificate::provider();
        let builder = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .map_err(|error| error.to_string())?;
        let builder = match authorities.first() {
            None => builder.with_no_client_auth(),
            Some(ca) => {
                let verifier =
                    WebPkiClientVerifier::builder_with_provider(ca.roots()?.into(), provider).build();
                builder.with_client_cert_verifier(verifier.map_err(|error| ca.error(error))?)
            }
        };
        let mut config = builder.with_single_cert(chain, key.key()?).map_err(|error| match error {
            rustls::Error::InconsistentKeys(_) => {
                key.error(format!("the key does not match {}", files.cert.display()))
            }
            error => cert.error(error),
        })?;
        config.alpn_protocols = protocols.iter().map(|protocol| protocol.as_bytes().to_vec()).collect();
        Ok(Loaded { pems, certificate, config: Arc::new(config) })
    }
}
