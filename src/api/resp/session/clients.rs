//! The connections of a node, as CLIENT LIST shows them.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU8, AtomicU64, AtomicUsize, Ordering::Relaxed};

use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use tokio::time::Instant;

use super::denials::Denials;
use crate::engine::commands::{Spec, all};
use crate::platform::net::Watch;
use crate::service::Mailbox;

/// The name that Redis gives to clients without a login.
pub(crate) const DEFAULT_USER: &str = "default";

/// The first id of a process. Its later ones stay exact in a double.
const FIRST_IDS: Range<u64> = 1 << 40..1 << 52;

/// The state of a connection that others can see.
pub(crate) struct Client {
    /// Its number, which no other connection of any node has.
    pub(crate) id: u64,
    /// The other end, if it has an address.
    pub(crate) remote: Option<SocketAddr>,
    /// This end.
    pub(crate) local: SocketAddr,
    /// When it was accepted.
    pub(crate) since: Instant,
    /// Names of the client.
    pub(crate) labels: Mutex<Labels>,
    /// Seconds from `since` to the last command.
    pub(crate) active_s: AtomicU64,
    /// Number of the last command in the table.
    command: AtomicUsize,
    /// Version of RESP: 2 or 3.
    pub(crate) protocol: AtomicU8,
    /// Commands that wait for EXEC; -1 outside of a transaction.
    pub(crate) queued: AtomicI64,
    /// The number of keys of WATCH.
    pub(crate) watched_keys: AtomicUsize,
    /// The number of keys of its last blocking command, and whether that has a timeout.
    pub(crate) blocking_keys: AtomicUsize,
    pub(crate) has_timeout: AtomicBool,
    /// Whether its reads stay out of the order of use.
    pub(crate) no_touch: AtomicBool,
    /// CLIENT NO-EVICT, which is only shown.
    pub(crate) no_evict: AtomicBool,
    /// Whether it has sent MONITOR.
    pub(crate) is_monitor: AtomicBool,
    /// Whether it has sent READONLY.
    pub(crate) is_readonly: AtomicBool,
    /// Whether it subscribes to `+switch-master`.
    pub(crate) follows_sentinel: AtomicBool,
    /// Ends the connection once its requests have their replies.
    pub(crate) dismissal: Notify,
    /// The number of its database.
    pub(crate) database: AtomicU8,
    /// Ends its wait, while it is blocked.
    pub(crate) unblock: Mutex<Option<oneshot::Sender<Unblock>>>,
    /// The number of its subscriptions, by [`Scope`](crate::model::Scope).
    pub(super) subscriptions: [AtomicUsize; 3],
    /// The connection that gets its invalidations: 0 for itself, and -1 without tracking.
    pub(crate) redirect: AtomicI64,
    pub(crate) mailbox: Arc<Mailbox>,
    /// Ends the connection.
    pub(crate) watch: Arc<Watch>,
}

/// How another task ends a wait: CLIENT UNBLOCK with a reply, or the loss of the quorum without one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unblock {
    Timeout,
    Error,
    Close,
}

/// Names that a client has sent, and its user.
#[derive(Clone, Debug, Default)]
pub(crate) struct Labels {
    /// CLIENT SETNAME.
    pub(crate) name: String,
    /// CLIENT SETINFO LIB-NAME.
    pub(crate) library: String,
    /// CLIENT SETINFO LIB-VER.
    pub(crate) version: String,
    /// CLIENT CAPA REDIRECT.
    pub(crate) can_redirect: bool,
    /// The name in its last SENTINEL GET-MASTER-ADDR-BY-NAME.
    pub(crate) master: Option<String>,
    /// Whether that request had the marks of Redisson.
    pub(crate) is_redisson: bool,
    /// The user who has logged in.
    pub(crate) user: Option<String>,
}

impl Client {
    fn new(id: u64, remote: Option<SocketAddr>, local: SocketAddr, watch: Arc<Watch>) -> Client {
        let ending = Arc::clone(&watch);
        Client {
            id,
            remote,
            local,
            since: Instant::now(),
            labels: Mutex::default(),
            active_s: AtomicU64::new(0),
            command: AtomicUsize::new(usize::MAX),
            protocol: AtomicU8::new(2),
            queued: AtomicI64::new(-1),
            watched_keys: AtomicUsize::new(0),
            blocking_keys: AtomicUsize::new(0),
            has_timeout: AtomicBool::new(false),
            no_touch: AtomicBool::new(false),
            no_evict: AtomicBool::new(false),
            is_monitor: AtomicBool::new(false),
            is_readonly: AtomicBool::new(false),
            follows_sentinel: AtomicBool::new(false),
            dismissal: Notify::new(),
            database: AtomicU8::new(0),
            unblock: Mutex::new(None),
            subscriptions: Default::default(),
            redirect: AtomicI64::new(-1),
            mailbox: Arc::new(Mailbox::new(move || ending.close())),
            watch,
        }
    }

    /// A line of CLIENT LIST that stands for no connection. It has all fields, so every library parses it.
    pub(crate) fn describe_remark(name: String) -> String {
        let nowhere = SocketAddr::from(([0, 0, 0, 0], 0));
        let remark = Client::new(0, Some(nowhere), nowhere, Arc::new(Watch::new(Arc::default())));
        remark.labels.lock().name = name;
        remark.describe()
    }

    /// Notes the called command.
    pub(crate) fn calls(&self, spec: &Spec, now: Instant) {
        self.command.store(spec.number, Relaxed);
        self.active_s.store(now.duration_since(self.since).as_secs(), Relaxed);
    }

    /// Whether it waits for elements.
    pub(crate) fn is_blocked(&self) -> bool {
        self.unblock.lock().as_ref().is_some_and(|waiting| !waiting.is_closed())
    }

    pub(crate) fn is_subscribed(&self) -> bool {
        self.subscriptions.iter().any(|count| count.load(Relaxed) > 0)
    }

    /// The other end, as clients see it.
    pub(crate) fn address(&self) -> String {
        self.remote.map_or_else(|| "?:0".to_owned(), |remote| remote.to_string())
    }

    pub(crate) fn age_s(&self) -> u64 {
        self.since.elapsed().as_secs()
    }

    pub(crate) fn idle_s(&self) -> u64 {
        self.age_s().saturating_sub(self.active_s.load(Relaxed))
    }

    /// Its flags in CLIENT LIST. `N` stands for none.
    pub(crate) fn flags(&self) -> String {
        let states = [
            ('O', self.is_monitor.load(Relaxed)),
            ('P', self.is_subscribed()),
            ('x', self.queued.load(Relaxed) >= 0),
            ('b', self.is_blocked()),
            ('t', self.redirect.load(Relaxed) >= 0),
            ('r', self.is_readonly.load(Relaxed)),
            ('e', self.no_evict.load(Relaxed)),
            ('T', self.no_touch.load(Relaxed)),
        ];
        let flags: String = states.into_iter().filter_map(|(flag, is_set)| is_set.then_some(flag)).collect();
        if flags.is_empty() { "N".to_owned() } else { flags }
    }

    /// The line of CLIENT LIST. Buffer sizes are not tracked, but client libraries require their fields.
    pub(crate) fn describe(&self) -> String {
        let Labels { name, library, version, user, .. } = self.labels.lock().clone();
        let user = user.as_deref().unwrap_or(DEFAULT_USER);
        let remote = self.address();
        let (age, idle) = (self.age_s(), self.idle_s());
        let queued = self.queued.load(Relaxed);
        let redirect = self.redirect.load(Relaxed);
        let flags = self.flags();
        let [channels, patterns, shards] = self.subscriptions.each_ref().map(|count| count.load(Relaxed));
        let database = self.database.load(Relaxed);
        let command = all().get(self.command.load(Relaxed)).map_or("NULL", |spec| spec.name);
        let protocol = self.protocol.load(Relaxed);
        format!(
            "id={} addr={remote} laddr={} fd=-1 name={name} age={age} idle={idle} flags={flags} db={database} \
             sub={channels} psub={patterns} ssub={shards} multi={queued} qbuf=0 qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 \
             rbp=0 obl=0 oll=0 omem=0 tot-mem=0 events=r cmd={command} user={user} redir={redirect} resp={protocol} \
             lib-name={library} lib-ver={version}",
            self.id, self.local
        )
    }
}

/// All connections.
pub(crate) struct Clients {
    next: AtomicU64,
    all: Mutex<BTreeMap<u64, Arc<Client>>>,
    /// The entries of ACL LOG.
    pub(crate) denials: Denials,
    /// When the redirections from other members end unless they are renewed, by the ids of target and source.
    pub(super) leases: Mutex<BTreeMap<(u64, u64), Instant>>,
}

impl Clients {
    /// Each process counts from a random id, because it accepts clients before it knows its cluster.
    pub(crate) fn new() -> Clients {
        let random = getrandom::u64().expect("the system has random numbers");
        let next = AtomicU64::new(FIRST_IDS.start + random % (FIRST_IDS.end - FIRST_IDS.start));
        Clients { next, all: Mutex::default(), denials: Denials::default(), leases: Mutex::default() }
    }

    /// Adds a connection until the guard is dropped.
    pub(crate) fn add(
        self: &Arc<Clients>,
        (remote, local): (Option<SocketAddr>, SocketAddr),
        watch: Arc<Watch>,
    ) -> Listed {
        let client = Arc::new(Client::new(self.next.fetch_add(1, Relaxed) + 1, remote, local, watch));
        self.all.lock().insert(client.id, Arc::clone(&client));
        Listed { client, clients: Arc::clone(self) }
    }

    pub(crate) fn get(&self, id: u64) -> Option<Arc<Client>> {
        self.all.lock().get(&id).cloned()
    }

    /// The connections, oldest first.
    pub(crate) fn list(&self) -> Vec<Arc<Client>> {
        self.all.lock().values().cloned().collect()
    }

    /// The connections that subscribe to `+switch-master`.
    pub(crate) fn sentinel_subscribers(&self) -> Vec<Arc<Client>> {
        self.all.lock().values().filter(|client| client.follows_sentinel.load(Relaxed)).cloned().collect()
    }

    /// The number of connections.
    pub(crate) fn len(&self) -> usize {
        self.all.lock().len()
    }
}

/// A connection in the list. Dropping this removes it.
pub(crate) struct Listed {
    /// The connection.
    pub(crate) client: Arc<Client>,
    clients: Arc<Clients>,
}

impl Drop for Listed {
    fn drop(&mut self) {
        self.clients.all.lock().remove(&self.client.id);
    }
}
