//! The state that a node and a connection keep between two commands.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::AtomicI64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio::time::Instant;

use super::clients::{Client, Clients, Listed};
use super::figures::Figures;
use super::listening::Listening;
use super::pause::Pause;
use super::pipeline::Pipeline;
use super::replies::Replies;
use super::sentinel::Sentinel;
use super::slow_log::SlowLog;
use super::subscribing::Subscribing;
use crate::engine::commands::{Absence, Call, Lookup, Output, Protocol, Request, Requests, Span, Spec};
use crate::model::{Database, Key, PopId, Principal, Version, Victims};
use crate::platform::net::{Neighbours, ProxyProtocol, Stopping, Watch};
use crate::service::{Connected, Consistency, Gate, Kv, Liveness, OpenPop, Origin, Requester, Sighting};

/// The state that all connections of both ports share.
pub(crate) struct Shared {
    /// The service, once the node has started.
    pub(crate) gate: Arc<Gate>,
    /// The address of the plain port.
    pub(crate) address: SocketAddr,
    /// The address of the cluster port, once it is open.
    pub(crate) cluster_address: OnceLock<SocketAddr>,
    /// Host and port at which cluster clients reach this node, if configured.
    pub(crate) advertise: Option<String>,
    /// The clients that cannot reach an advertised loopback address.
    pub(crate) neighbours: Neighbours,
    pub(crate) proxies: ProxyProtocol,
    /// The setting `resp.cluster_mode`.
    pub(crate) cluster_mode: bool,
    /// The master names in SENTINEL MASTERS. Without any, SENTINEL is disabled.
    pub(crate) sentinel_names: Vec<String>,
    /// Whether HELLO, CLIENT SETINFO and CLIENT SETNAME need no login.
    pub(crate) anonymous_handshake: bool,
    /// Whether a connection is closed in place of the reply UNKNOWN.
    pub(crate) closes_on_unknown_outcome: bool,
    /// Whether a follower is a replica for a GLIDE client that connects to all members.
    pub(crate) has_glide_replicas: bool,
    /// Whether SENTINEL names the leader as the master, and not this node.
    pub(crate) has_shared_master: bool,
    /// Whether the cluster port sends only the keyspace notifications of its own shard.
    pub(crate) notifies_by_shard: bool,
    pub(crate) is_protected: bool,
    /// Whether the configuration has a password. This decides until the accounts are known.
    pub(crate) starts_with_login: bool,
    /// Whether the node listens for other members.
    pub(crate) has_peers: bool,
    /// Whether the process reports to systemd.
    pub(crate) is_supervised: bool,
    /// The memory of the machine.
    pub(crate) system_bytes: u64,
    /// Finds the host and the port of that master for a client.
    pub(crate) master_address: fn(&Session) -> Option<(String, u16)>,
    /// Consistency of reads, unless a client sends READONLY.
    pub(crate) consistency: Consistency,
    /// Most connections at a time.
    pub(crate) max_connections: usize,
    /// A connection ends if its client sends nothing for this long, unless CONFIG SET has changed that. `None`: never.
    pub(crate) idle_timeout: Option<Duration>,
    /// The connections.
    pub(crate) clients: Arc<Clients>,
    /// Counts for INFO and metrics.
    pub(crate) figures: Figures,
    /// The pause of commands.
    pub(crate) pause: Pause,
    pub(crate) slow_log: SlowLog,
    pub(crate) subscribing: Subscribing,
    /// The resident memory of the process before it loaded its data.
    pub(crate) startup_bytes: u64,
    /// Reads the resources that the process uses.
    pub(crate) usage: ReadUsage,
}

impl Shared {
    pub(crate) fn needs_login(&self) -> bool {
        self.gate.kv().map_or(self.starts_with_login, |kv| kv.door().must_log_in)
    }

    /// Whether the plain port serves CLUSTER.
    pub(crate) fn announces_cluster(&self) -> bool {
        self.gate.kv().ok().is_none_or(|kv| kv.settings.announces_cluster())
    }

    /// Whether the plain port reports cluster mode.
    pub(crate) fn is_cluster_mode(&self) -> bool {
        self.cluster_mode && self.announces_cluster()
    }
}

/// Resources that the process uses.
#[derive(Clone, Copy, Debug, Default)]
pub struct Usage {
    /// Resident memory.
    pub resident_bytes: u64,
    /// The most resident memory so far.
    pub peak_bytes: u64,
    /// Processor time in the kernel.
    pub system: Duration,
    /// Processor time outside the kernel.
    pub user: Duration,
}

/// Reads the resources that the process uses.
pub(crate) type ReadUsage = Box<dyn Fn() -> Usage + Send + Sync>;

/// A transaction between MULTI and EXEC.
#[derive(Debug, Default)]
pub(crate) struct Queue {
    /// Its commands.
    pub(crate) specs: Vec<&'static Spec>,
    /// Their words, in the form of [`Requests`].
    words: Vec<u8>,
    spans: Vec<Span>,
    ends: Vec<u32>,
    /// The memory that they take, and will take when they run.
    pub(crate) bytes: usize,
    /// Whether a command was refused. Then EXEC fails too.
    pub(crate) is_broken: bool,
}

impl Queue {
    pub(crate) fn push(&mut self, spec: &'static Spec, request: &Request<'_>) {
        for word in request.words(0) {
            let start = self.words.len() as u32;
            self.words.extend_from_slice(word);
            self.spans.push((start, self.words.len() as u32));
        }
        self.ends.push(self.spans.len() as u32);
        self.specs.push(spec);
    }

    pub(crate) fn word_bytes(&self) -> usize {
        self.words.len()
    }

    pub(crate) fn into_parts(self) -> (Vec<&'static Spec>, Requests) {
        (self.specs, Requests { bytes: self.words.into(), spans: self.spans, ends: self.ends })
    }
}

/// The keys that guard the next transaction.
#[derive(Debug, Default)]
pub(crate) struct Watched {
    /// Each key as WATCH saw it first.
    pub(crate) versions: BTreeMap<Key, Sighting>,
    /// The length of all their names.
    pub(crate) name_bytes: usize,
    /// Whether a WATCH failed. Then EXEC runs nothing: a client that pipelines has not seen the error yet.
    pub(crate) is_broken: bool,
    /// Whether one of them can change and have its version again, because another shard can swap it.
    pub(crate) can_return: bool,
    /// Whether a later command has seen one at another version.
    pub(crate) has_changed: bool,
    /// The last swap of each database that this node had applied at its first WATCH.
    pub(crate) swaps: BTreeMap<Database, u64>,
}

impl Watched {
    /// The [versions](crate::engine::commands::Terms::watched) that must hold.
    pub(crate) fn expected(&self) -> Vec<(Key, Version)> {
        self.versions.iter().map(|(key, seen)| (key.clone(), seen.version)).collect()
    }

    /// The [absences](crate::engine::commands::Terms::absences) that must hold.
    pub(crate) fn absences(&self) -> Vec<Option<Absence>> {
        let absences = self.versions.values().map(|seen| seen.absence);
        if absences.clone().any(|absence| absence.is_some()) { absences.collect() } else { Vec::new() }
    }

    /// Whether a present key has left its database by a swap. A second swap brings it back with its version.
    pub(crate) fn is_swapped(&self, kv: &Kv) -> bool {
        let is_swapped = |database: Database| self.swaps.get(&database) != Some(&kv.last_swap(database));
        self.versions.iter().any(|(key, seen)| seen.version != Version::ABSENT && is_swapped(key.database()))
    }
}

/// One connection.
pub(crate) struct Session {
    /// The state that it shares with others.
    pub(crate) shared: Arc<Shared>,
    /// The state that others can see.
    pub(crate) client: Arc<Client>,
    _listed: Listed,
    _connected: Connected,
    /// The user or token that has logged in, if any.
    pub(crate) login: Option<Principal>,
    /// The connection as the service sees it, without rights. [`Session::caller`] adds those.
    pub(crate) requester: Requester,
    /// Consistency of its reads.
    pub(crate) consistency: Consistency,
    pub(crate) database: Database,
    pub(crate) victims: Victims,
    /// The keys that UNDO has brought back.
    pub(super) undone_keys: usize,
    /// The memory that its next replies are expected to need.
    pub(crate) reply_bytes: usize,
    /// Ends a blocking command.
    pub(crate) stopping: Stopping,
    /// The transaction since MULTI.
    pub(crate) queue: Option<Queue>,
    /// The keys of WATCH.
    pub(crate) watched: Watched,
    /// Set while it subscribes or tracks keys.
    pub(crate) listening: Option<Box<Listening>>,
    /// Set while it subscribes to `+switch-master`.
    pub(crate) sentinel: Option<Box<Sentinel>>,
    pub(crate) pipeline: Pipeline,
    /// The replies that it wants.
    pub(crate) replies: Replies,
    /// Whether it ends after the replies so far.
    pub(crate) is_closing: bool,
    /// Whether it has stopped the server with SHUTDOWN.
    pub(crate) awaits_exit: bool,
    /// Whether it has sent `REPLCONF rdb-only 1`.
    pub(crate) wants_rdb: bool,
    pub(crate) has_pinged: bool,
    /// Whether it has come through a proxy of `proxy_protocol.from`.
    pub(crate) is_proxied: bool,
    /// Whether a command may start a trace. Otherwise it joins the trace of its HTTP request.
    pub(crate) starts_traces: bool,
    /// Whether its commands run during CLIENT PAUSE.
    pub(crate) ignores_pause: bool,
    /// The held pop whose reply is the next to be written.
    pub(crate) open_pop: Option<OpenPop>,
    /// The held pop whose reply was the last to be written.
    pub(crate) delivered_pop: Option<PopId>,
    /// Finds commands.
    pub(crate) lookup: Lookup,
}

impl Session {
    /// A new connection.
    pub(crate) fn new(
        shared: Arc<Shared>,
        ends: (Option<SocketAddr>, SocketAddr),
        watch: Arc<Watch>,
    ) -> Session {
        shared.figures.connections.fetch_add(1, Relaxed);
        let origin = Origin { address: ends.0.map(|remote| remote.ip()), ..Origin::default() };
        let listed = shared.clients.add(ends, watch);
        Session {
            client: Arc::clone(&listed.client),
            _listed: listed,
            _connected: shared.figures.traffic.connect(),
            login: None,
            requester: Requester { origin, ..Principal::STRANGER.into() },
            consistency: shared.consistency,
            shared,
            database: Database::DEFAULT,
            victims: Victims::Any,
            undone_keys: 0,
            reply_bytes: 0,
            stopping: Stopping::default(),
            open_pop: None,
            delivered_pop: None,
            queue: None,
            watched: Watched::default(),
            listening: None,
            sentinel: None,
            pipeline: Pipeline::default(),
            replies: Replies::On,
            is_closing: false,
            awaits_exit: false,
            wants_rdb: false,
            has_pinged: false,
            is_proxied: false,
            starts_traces: true,
            ignores_pause: false,
            lookup: Lookup::default(),
        }
    }

    /// Whether it belongs to the cluster port.
    pub(crate) fn is_on_cluster_port(&self) -> bool {
        self.requester.is_own_shard_only
    }

    /// The address of its listener.
    pub(crate) fn listener_address(&self) -> SocketAddr {
        let cluster = self.shared.cluster_address.get().filter(|_| self.is_on_cluster_port());
        cluster.copied().unwrap_or(self.shared.address)
    }

    /// Whether its port reports cluster mode.
    pub(crate) fn is_cluster_mode(&self) -> bool {
        self.shared.is_cluster_mode() || self.is_on_cluster_port()
    }

    /// The server mode in INFO and HELLO.
    pub(crate) fn mode(&self) -> &'static str {
        if self.is_cluster_mode() { "cluster" } else { "standalone" }
    }

    /// The principal of its commands.
    pub(crate) fn principal(&self) -> Principal {
        self.login
            .unwrap_or_else(|| self.shared.gate.kv().map_or(Principal::STRANGER, |kv| kv.access.nobody()))
    }

    /// Runs its further commands as `principal`.
    pub(crate) fn log_in(&mut self, principal: Principal) {
        let name = self.shared.gate.kv().ok().and_then(|kv| kv.name_of(&principal));
        self.client.labels.lock().user = name;
        self.login = Some(principal);
        self.listening.iter().for_each(|own| own.listener.act_as(principal));
    }

    /// Starts the time for which a command waits for a failover. The command asks the result whether the client has gone.
    pub(crate) fn begin_command(&mut self, now: Instant) -> Arc<Liveness> {
        self.requester.failover_deadline =
            self.shared.gate.kv().ok().and_then(|kv| kv.failover.failover_deadline(now));
        let liveness = Arc::clone(self.requester.liveness.get_or_insert_default());
        liveness.set_needs_reply(false);
        liveness
    }

    /// The caller of its commands.
    pub(crate) fn caller(&self) -> Requester {
        Requester { principal: self.principal(), ..self.requester.clone() }
    }

    /// The origin of its commands.
    pub(crate) fn origin(&self) -> Origin {
        let agent = self.client.labels.lock().library.clone();
        Origin { address: self.client.remote.map(|remote| remote.ip()), agent }
    }

    /// Whether its reads count as uses of the keys (CLIENT NO-TOUCH).
    pub(crate) fn uses_keys(&self) -> bool {
        !self.client.no_touch.load(Relaxed)
    }

    /// Whether the client has to log in and has not.
    pub(crate) fn is_stranger(&self) -> bool {
        self.login.is_none() && self.shared.needs_login()
    }

    /// Whether this is a connection of `kvorum undo`: one to the admin socket that limits its evictions.
    pub(crate) fn is_undo(&self) -> bool {
        self.victims != Victims::Any && self.login == Some(Principal::Node)
    }

    /// Records commands that ran together since `begun`, each with the first word of its error if it failed.
    pub(crate) fn called(&mut self, commands: &[(&'static Spec, Option<&[u8]>)], begun: Instant) {
        self.pipeline.record(commands);
        if self.is_undo() {
            // An undo writes until the store is full, and reports the keys that are left.
            let counted = commands.iter().map(|(spec, error)| (*spec, error.filter(|code| *code != b"OOM")));
            return self.shared.figures.called(&Vec::from_iter(counted), begun);
        }
        self.shared.figures.called(commands, begun);
    }

    /// Adds commands that ran together since `begun` to the slow log, if they were slow. `group` is their common name.
    pub(crate) fn note_slow(&self, group: &str, calls: &[Call<'_>], begun: Instant) {
        if let Ok(kv) = self.shared.gate.kv() {
            self.shared.slow_log.record(kv, &self.client, group, calls, begun);
        }
    }

    pub(crate) fn unwatch(&mut self) {
        self.watched = Watched::default();
        self.client.watched_keys.store(0, Relaxed);
    }

    /// Forgets the transaction and the watched keys.
    pub(crate) fn end_transaction(&mut self) -> Option<Queue> {
        self.unwatch();
        self.client.queued.store(-1, Relaxed);
        self.queue.take()
    }

    /// Resets the session, as RESET does.
    pub(crate) fn reset(&mut self, output: &mut Output) {
        self.end_transaction();
        self.listening = None;
        self.client.is_monitor.store(false, Relaxed);
        self.sentinel = None;
        self.note_listening();
        drop(self.client.mailbox.take(usize::MAX));
        self.set_readonly(false);
        self.replies = Replies::On;
        self.client.no_touch.store(false, Relaxed);
        self.client.no_evict.store(false, Relaxed);
        self.login = None;
        self.victims = Victims::Any;
        self.select(Database::DEFAULT);
        let mut labels = self.client.labels.lock();
        labels.name.clear();
        labels.user = None;
        drop(labels);
        self.speak(Protocol::Two, output);
    }

    /// After READONLY, reads see this node's own state. READWRITE restores the listener's consistency.
    pub(crate) fn set_readonly(&mut self, is_readonly: bool) {
        self.consistency = if is_readonly { Consistency::Stale } else { self.shared.consistency };
        self.client.is_readonly.store(is_readonly, Relaxed);
    }

    pub(crate) fn select(&mut self, database: Database) {
        self.database = database;
        self.client.database.store(database.number(), Relaxed);
    }

    /// Changes the protocol.
    pub(crate) fn speak(&self, protocol: Protocol, output: &mut Output) {
        output.protocol = protocol;
        self.client.protocol.store(if protocol == Protocol::Two { 2 } else { 3 }, Relaxed);
    }
}

/// Sets a count that others read.
pub(crate) fn note(count: &AtomicI64, value: usize) {
    count.store(value as i64, Relaxed);
}
