//! Shared by all front-ends: the node's phase (starting, serving, draining), the service, the memory of requests, and
//! the metrics.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::sessions::RedisSessions;
use crate::model::{NodeId, Timestamp};
use crate::platform::boxed::boxed;
use crate::platform::telemetry::metrics::{
    BUILD, CERTIFICATE_EXPIRY, CLIENT_MEMORY, CLIENT_MEMORY_WAITING, DEPLOYMENT, Sheet, TELEMETRY_DROPPED,
    UPTIME,
};
use crate::platform::telemetry::{Deployment, Signal, dropped, network};
use crate::service::caller::Caller;
use crate::service::client_options::ClientOptions;
use crate::service::context::Requester;
use crate::service::error::Error;
use crate::service::kv::Kv;
use crate::service::memory::MemoryBudget;
use crate::service::stats::Traffic;
use crate::storage::history::{Durations, Sample};

const NOT_READY: Error = Error::Unavailable("the node is not ready to serve");

const DISK_FULL: Error = Error::Unavailable("the node is not ready to serve, and its disk is full");

/// Reads a certificate's expiry.
pub(crate) type ReadExpiry = Box<dyn Fn() -> Timestamp + Send + Sync>;

/// Holds the service once the node has recovered, so that the listeners can answer from the start.
pub struct Gate {
    kv: OnceLock<Kv>,
    /// Why the gate is closed, if it is.
    closed: &'static str,
    /// It replaces that reason once the start waits for an operator.
    obstacle: Arc<OnceLock<&'static str>>,
    pub(super) draining: CancellationToken,
    /// The state of `draining`, for readers that cannot afford its lock.
    is_draining: AtomicBool,
    /// Whether the node is leaving its cluster.
    leaving: AtomicBool,
    /// Whether users or settings of the configuration are still to be stored.
    preparing: AtomicBool,
    /// The result of [`Gate::has_started`], once it is true.
    pub(super) started: AtomicBool,
    dismissal: Arc<Notify>,
    memory: MemoryBudget,
    login_memory: MemoryBudget,
    pub(super) traffic: Mutex<Vec<Arc<Traffic>>>,
    certificates: Mutex<Vec<(&'static str, ReadExpiry)>>,
    sessions: OnceLock<Weak<dyn RedisSessions>>,
    pub(super) client_options: Mutex<ClientOptions>,
    /// The memory that a raised limit for subscribers may take beside the budget of clients.
    pub(super) backlog_bytes: AtomicU64,
    deployment: OnceLock<Deployment>,
    since: Instant,
}

impl Default for Gate {
    fn default() -> Gate {
        Gate::new()
    }
}

impl Gate {
    /// A gate that is closed: the node starts.
    pub fn new() -> Gate {
        Gate::closed("the node is starting and recovering its data")
    }

    /// As [`Gate::new`], for a start that may report an obstacle.
    pub(crate) fn starting(obstacle: Arc<OnceLock<&'static str>>) -> Gate {
        Gate { obstacle, ..Gate::new() }
    }

    /// A gate that is closed for another reason.
    pub fn closed(reason: &'static str) -> Gate {
        Gate {
            kv: OnceLock::new(),
            closed: reason,
            obstacle: Arc::default(),
            draining: CancellationToken::new(),
            is_draining: AtomicBool::new(false),
            leaving: AtomicBool::new(false),
            preparing: AtomicBool::new(false),
            started: AtomicBool::new(false),
            dismissal: Arc::default(),
            memory: MemoryBudget::default(),
            login_memory: MemoryBudget::of_logins(),
            traffic: Mutex::default(),
            certificates: Mutex::default(),
            sessions: OnceLock::new(),
            client_options: Mutex::default(),
            backlog_bytes: AtomicU64::new(0),
            deployment: OnceLock::new(),
            since: Instant::now(),
        }
    }

    /// Begins to count the traffic of a protocol with these commands. Each protocol has one count.
    pub fn count_traffic(&self, protocol: &'static str, commands: &[&'static str]) -> Arc<Traffic> {
        let traffic = Arc::new(Traffic::new(protocol, commands));
        self.traffic.lock().push(Arc::clone(&traffic));
        traffic
    }

    /// Begins to show when the certificate of a listener expires.
    pub(crate) fn show_expiry(&self, listener: &'static str, read: ReadExpiry) {
        self.certificates.lock().push((listener, read));
    }

    /// Begins to show where the node runs.
    pub(crate) fn show_deployment(&self, deployment: &Deployment) {
        self.deployment.get_or_init(|| deployment.clone());
    }

    /// Everything that the node counts and measures. Asks the file system, so it may block.
    pub fn metrics(&self) -> Sheet {
        let mut sheet = Sheet::new();
        if let Ok(kv) = self.kv() {
            kv.write_figures(&mut sheet);
        }
        self.traffic.lock().iter().for_each(|traffic| traffic.write(&mut sheet));
        network::write(&mut sheet);
        if let Some(Deployment { name, machine }) = self.deployment.get() {
            sheet.count(&DEPLOYMENT, &[name, machine], 1);
        }
        for signal in Signal::ALL {
            sheet.count(&TELEMETRY_DROPPED, &[signal.name()], dropped(signal));
        }
        for (listener, read) in self.certificates.lock().iter() {
            sheet.add(&CERTIFICATE_EXPIRY, &[listener], read().0 as f64 / 1_000.0);
        }
        sheet.count(&CLIENT_MEMORY, &[], self.memory.held_bytes());
        sheet.count(&CLIENT_MEMORY_WAITING, &[], self.memory.waiting());
        sheet.add(&UPTIME, &[], self.since.elapsed().as_secs_f64());
        sheet.count(&BUILD, &[env!("CARGO_PKG_VERSION")], 1);
        sheet.add_process();
        sheet
    }

    /// Measures the node.
    ///
    /// # Errors
    /// [`Error::Unavailable`] while the gate is closed, or if the node keeps no history.
    pub fn measure(&self) -> Result<Sample, Error> {
        let mut requests = Durations::default();
        self.traffic.lock().iter().for_each(|traffic| traffic.add_durations(&mut requests));
        self.kv()?.measure(requests, self.errors_by_code().values().sum())
    }

    /// Adds the current figures to the node's history.
    pub fn sample(&self) {
        if let (Ok(sample), Ok(kv)) = (self.measure(), self.kv())
            && let Some(past) = kv.past()
        {
            past.note(sample);
        }
    }

    /// Call this once. The reference is weak, because the sessions hold the gate.
    pub(crate) fn set_redis_sessions(&self, sessions: Weak<dyn RedisSessions>) {
        _ = self.sessions.set(sessions);
    }

    pub(crate) fn redis_sessions(&self) -> Result<Arc<dyn RedisSessions>, Error> {
        self.sessions
            .get()
            .and_then(Weak::upgrade)
            .ok_or(Error::Unavailable("this server runs no Redis sessions"))
    }

    /// The last step of [`Gate::open`].
    pub(super) fn set_kv(&self, kv: Kv) {
        kv.subscriptions.hub.set_output_limits(self.client_options.lock().output);
        kv.subscriptions.hub.set_room(self.backlog_bytes.load(Ordering::Relaxed));
        let _ = self.kv.set(kv);
    }

    /// Keeps the node unready, or ends that.
    pub(crate) fn set_preparing(&self, is_preparing: bool) {
        self.preparing.store(is_preparing, Ordering::Relaxed);
    }

    /// Turns readiness off; requests are still served.
    pub fn drain(&self) {
        self.is_draining.store(true, Ordering::Relaxed);
        self.draining.cancel();
    }

    pub(super) fn is_draining(&self) -> bool {
        self.is_draining.load(Ordering::Relaxed)
    }

    /// Whether the node stops or leaves, and has other members that can take its clients.
    pub(crate) fn sends_clients_away(&self) -> bool {
        (self.is_draining() || self.leaving.load(Ordering::Relaxed))
            && self.kv().is_ok_and(|kv| kv.members.peer_addresses().len() > 1)
    }

    /// Waits until the node drains.
    pub(crate) async fn drained(&self) {
        self.draining.cancelled().await;
    }

    /// Tells the connections of clients to end: see [`Gate::leave`].
    pub(crate) fn dismissal(&self) -> Arc<Notify> {
        Arc::clone(&self.dismissal)
    }

    /// Takes the node out of its cluster for good, which ends it. Its clients go elsewhere first: the node turns
    /// unready, serves for the time of a drain, and ends their connections. If it cannot leave, it is ready again.
    pub async fn leave(self: &Arc<Gate>, caller: Caller) -> Result<NodeId, Error> {
        self.kv()?.access.administers(&caller.principal).await?;
        let gate = Arc::clone(self);
        // A task of its own: a caller that goes away must not leave it half done.
        let leaving = tokio::spawn(boxed(async move {
            let kv = gate.kv()?;
            gate.leaving.store(true, Ordering::Relaxed);
            kv.node.drain(kv.config.drain).await;
            gate.dismissal.notify_waiters();
            kv.blocked.report_last_pops().await;
            let left = kv.members.leave(&Requester::from(&caller)).await;
            gate.leaving.store(left.is_ok(), Ordering::Relaxed);
            left
        }));
        leaving.await.unwrap_or_else(|_| Err(Error::unexpected("the end of a task")))
    }

    /// The memory that requests may hold.
    pub(crate) fn memory(&self) -> &MemoryBudget {
        &self.memory
    }

    /// The memory for requests of clients that have not logged in. It is apart, so that they cannot hold up users.
    pub(crate) fn login_memory(&self) -> &MemoryBudget {
        &self.login_memory
    }

    /// The service, or [`Error::Unavailable`] while the gate is closed.
    pub fn kv(&self) -> Result<&Kv, Error> {
        match self.kv.get() {
            Some(kv) => Ok(kv),
            None => Err(Error::Unavailable(self.obstacle.get().unwrap_or(&self.closed))),
        }
    }

    /// Whether the disk takes writes: `ok` or `full`. With a full disk the node stays ready while it serves reads.
    pub fn disk(&self) -> &'static str {
        if self.kv().is_ok_and(|kv| kv.is_out_of_disk()) { "full" } else { "ok" }
    }

    /// Why the node is not ready, if it is not.
    pub(crate) fn unready(&self) -> Option<Error> {
        match self.kv() {
            Err(closed) => Some(closed),
            Ok(_) if self.draining.is_cancelled() => Some(Error::Unavailable("the node is stopping")),
            Ok(_) if self.leaving.load(Ordering::Relaxed) => {
                Some(Error::Unavailable("the node is leaving its cluster"))
            }
            Ok(kv) if kv.node.awaits_replacement() => Some(Error::Unavailable(
                "the node does not vote until it has replaced the lost member of its name",
            )),
            Ok(kv) if !kv.node.status().ready => Some(match kv.node.floor_obstacle() {
                Some(obstacle) => Error::Unreachable(obstacle),
                None if kv.is_out_of_disk() => DISK_FULL,
                None => NOT_READY,
            }),
            Ok(kv) => (!kv.is_ready() || self.preparing.load(Ordering::Relaxed)).then_some(NOT_READY),
        }
    }
}
