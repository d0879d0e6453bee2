//! The first step of a start: the node listens to other members, even before it has a cluster.

use std::sync::Arc;

use tokio::time::{Duration, sleep};

use crate::platform::boxed::spawn_blocking;
use crate::platform::shutdown::Tasks;
use crate::platform::system::random_id;
use crate::raft::inbound::{Dispatcher, Listener};
use crate::raft::membership::{BootstrapState, PeerName};
use crate::raft::peer::{Secret, Tls};
use crate::raft::recovery::Claimed;
use crate::raft::upcalls::Upcalls;
use crate::raft::{OpenError, Options, Transport};

/// The time between two reads of the secret and the certificates.
const RELOAD_INTERVAL: Duration = Duration::from_secs(1);

/// The listener for other members, and the parts that connections to them need.
pub(super) struct PeerSetup {
    pub(super) secret: Arc<Secret>,
    pub(super) tls: Option<Arc<Tls>>,
    /// Carries connections; `None` for plain TCP.
    pub(super) transport: Option<Arc<dyn Transport>>,
    /// Responds to other members. It gets the parts of the node once raft has started.
    pub(super) dispatcher: Arc<Dispatcher>,
    pub(super) upcalls: Arc<Upcalls>,
    pub(super) bootstrap: Arc<BootstrapState>,
    /// A random number that names this process.
    pub(super) boot: u128,
    /// The address at which other members reach this node; empty if it listens to none.
    pub(super) advertise: String,
    pub(super) tasks: Tasks,
}

impl PeerSetup {
    /// Starts to listen to other members. `transport` carries connections if no certificates are configured.
    pub(super) async fn listen(
        options: &Options,
        claimed: &Claimed,
        transport: Option<Arc<dyn Transport>>,
    ) -> Result<PeerSetup, OpenError> {
        let config = &options.peer;
        let secret = Secret::load(&options.disk, config.secret_file.clone()).map_err(OpenError::Secret)?;
        let secret = Arc::new(secret);
        let tls = load_tls(options)?;
        let transport = tls.clone().map(|tls| -> Arc<dyn Transport> { tls }).or(transport);
        let listener = match config.listen {
            Some(address) => {
                let bound = Listener::bind(address, transport.as_ref()).await;
                Some(bound.map_err(|source| OpenError::Listen { address, source })?)
            }
            None => None,
        };
        let bound = listener.as_ref().map(|listener| listener.address().to_string());
        let advertise = config.advertise.clone().or(bound).unwrap_or_default();
        let bootstrap = bootstrap(options, claimed, &advertise)?;
        let upcalls = Arc::<Upcalls>::default();
        let dispatcher = Arc::new(Dispatcher::new(Arc::clone(&bootstrap), Arc::clone(&upcalls)));
        let tasks = Tasks::new();
        if let Some(listener) = listener {
            tracing::info!(address = %listener.address(), advertise, "listens to peers");
            let stopped = tasks.stopped();
            tasks.spawn("peers", listener.serve(Arc::clone(&dispatcher), Arc::clone(&secret), stopped));
        }
        if config.secret_file.is_some() || tls.is_some() {
            tasks.spawn("peer-files", reload_files(Arc::clone(&secret), tls.clone(), tasks.clone()));
        }
        Ok(PeerSetup {
            secret,
            tls,
            transport,
            dispatcher,
            upcalls,
            bootstrap,
            boot: random_id(),
            advertise,
            tasks,
        })
    }
}

/// Reloads the secret and the certificates until the node stops. This does not wait for raft, so a withdrawal also takes
/// effect while the node starts or its log hangs.
async fn reload_files(secret: Arc<Secret>, tls: Option<Arc<Tls>>, tasks: Tasks) {
    let mut logged = None;
    loop {
        tokio::select! {
            () = tasks.stopped() => return,
            () = sleep(RELOAD_INTERVAL) => {}
        }
        let secret = Arc::clone(&secret);
        let tls = tls.clone();
        // Both files are tried: a wrong secret does not keep new certificates from being used.
        let reloaded = spawn_blocking(move || secret.reload().and(tls.map_or(Ok(()), |tls| tls.reload())));
        let Ok(reloaded) = reloaded.await else { continue };
        let failure = reloaded.err();
        if let Some(error) = failure.as_ref().filter(|_| failure != logged) {
            tracing::warn!(
                error,
                "cannot reload the secret or certificate files; the previous ones stay in use"
            );
        }
        logged = failure;
    }
}

fn load_tls(options: &Options) -> Result<Option<Arc<Tls>>, OpenError> {
    let Some(files) = &options.peer.tls else { return Ok(None) };
    let tls = Tls::load(&options.disk, files.clone(), Arc::clone(&options.clock));
    tls.map(Some).map_err(OpenError::Tls)
}

/// The state that this node shows to others before it has a cluster.
fn bootstrap(
    options: &Options,
    claimed: &Claimed,
    advertise: &str,
) -> Result<Arc<BootstrapState>, OpenError> {
    let incarnation = match &claimed.known {
        Some(identity) => identity.incarnation,
        None if claimed.unclean.is_some() => claimed.directory.new_incarnation()?,
        None => claimed.directory.first_identity()?.incarnation,
    };
    let name = PeerName {
        advertise: advertise.to_owned(),
        seeds: options.peer.seeds.clone(),
        learner: options.peer.learner,
        max_level: options.max_level,
    };
    let may_promise = claimed.unclean.is_none();
    let bootstrap = BootstrapState::new(name, incarnation, claimed.directory.clone(), may_promise);
    if let Some(identity) = claimed.known {
        bootstrap.entered(identity.cluster);
    }
    Ok(bootstrap)
}
