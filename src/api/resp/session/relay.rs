//! Carries the invalidations of `CLIENT TRACKING REDIRECT` to a client of another member.
//!
//! ```text
//! source's mailbox -> relay's mailbox -> one request at a time, at least one a second -> target's mailbox
//! ```
//!
//! If Redis is lost, an application loses both connections, and drops its cache. So each node closes its own connection once it
//! has lost the other node: the source after a failed request, and the target when the requests stay away.

use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use futures_util::FutureExt;
use tokio::time::{Duration, Instant, sleep, sleep_until};
use tokio_util::sync::{CancellationToken, DropGuard};

use super::clients::{Client, Clients};
use crate::engine::commands::Failure;
use crate::service::{ClientsReply, ClientsRequest, Gate, Invalidations, Mailbox, Push};

const RENEWAL_INTERVAL: Duration = Duration::from_secs(1);

/// The target is closed after this time without a request. It exceeds the interval and the timeout of a request.
const LEASE: Duration = Duration::from_secs(4);

/// Bytes of invalidations that fill a request.
const REQUEST_BYTES: usize = 128 << 10;

/// The sending side of a redirection. Dropping it ends that.
pub(crate) struct Relay {
    link: Arc<Link>,
    _end: DropGuard,
}

struct Link {
    gate: Arc<Gate>,
    source: Arc<Client>,
    target: u64,
    /// The member of the target.
    node: u64,
    mailbox: Mailbox,
    /// Whether the target has gone.
    is_broken: AtomicBool,
}

impl Relay {
    /// Finds the target among the other members. `None` if none of those that respond has it.
    pub(crate) async fn open(
        gate: &Arc<Gate>,
        source: &Arc<Client>,
        target: u64,
    ) -> Result<Option<Relay>, Failure> {
        let invalidations = Some(Invalidations { source: source.id, target, ..Invalidations::default() });
        let request = ClientsRequest { invalidations, command: Vec::new() };
        let replies = gate.kv()?.members.ask_others(&request, Some(1)).await;
        let Some(&(node, _)) = replies.iter().flatten().find(|(_, reply)| reply.count > 0) else {
            return Ok(None);
        };
        let watch = Arc::clone(&source.watch);
        let (mailbox, is_broken) = (Mailbox::new(move || watch.close()), AtomicBool::new(false));
        let link = Arc::new(Link {
            gate: Arc::clone(gate),
            source: Arc::clone(source),
            target,
            node,
            mailbox,
            is_broken,
        });
        let end = CancellationToken::new();
        tokio::spawn(Arc::clone(&link).run(end.clone()).boxed());
        Ok(Some(Relay { link, _end: end.drop_guard() }))
    }

    pub(crate) fn is_broken(&self) -> bool {
        self.link.is_broken.load(Relaxed)
    }

    pub(super) fn push(&self, push: Push) {
        self.link.mailbox.push(push);
    }
}

impl Link {
    async fn run(self: Arc<Link>, end: CancellationToken) {
        let Ok(kv) = self.gate.kv() else { return };
        loop {
            tokio::select! {
                () = poll_fn(|context| self.mailbox.poll(context)) => {}
                () = end.cancelled() => {}
                () = sleep(RENEWAL_INTERVAL) => {}
            }
            let has_ended = end.is_cancelled();
            let pushes = self.mailbox.take(REQUEST_BYTES);
            let is_last = has_ended && self.mailbox.backlog() == 0;
            let is_closed_by_node = || {
                self.source.watch.ended().now_or_never().is_some()
                    || self.gate.sends_clients_away()
                    || !kv.failover.has_quorum()
            };
            let invalidations = Some(Invalidations {
                source: self.source.id,
                target: self.target,
                keys: pushes.iter().map(|push| push.bytes().clone()).collect(),
                is_last,
                is_lost: is_last && is_closed_by_node(),
            });
            match kv
                .members
                .ask_member(self.node, ClientsRequest { invalidations, command: Vec::new() })
                .await
            {
                Ok(reply) if reply.count > 0 && !is_last => continue,
                _ if is_last => {}
                Ok(_) => {
                    self.is_broken.store(true, Relaxed);
                    // Its session reports them as undeliverable.
                    pushes.into_iter().for_each(|push| _ = self.source.mailbox.push(push));
                }
                Err(_) => self.source.watch.close(),
            }
            return;
        }
    }
}

/// Queues the invalidations of another member for their target, and renews the lease of their source.
pub(crate) fn receive_invalidations(clients: &Arc<Clients>, invalidations: Invalidations) -> ClientsReply {
    let Invalidations { source, target, keys, is_last, is_lost } = invalidations;
    let Some(client) = clients.get(target) else { return ClientsReply::default() };
    keys.into_iter().for_each(|key| _ = client.mailbox.push(Push::redirected(&key)));
    if is_lost {
        client.watch.close();
    }
    if is_last {
        clients.leases.lock().remove(&(target, source));
    } else if clients.leases.lock().insert((target, source), Instant::now() + LEASE).is_none() {
        tokio::spawn(close_after_lease(Arc::clone(clients), client, source).boxed());
    }
    ClientsReply { count: 1, ..ClientsReply::default() }
}

async fn close_after_lease(clients: Arc<Clients>, target: Arc<Client>, source: u64) {
    let key = (target.id, source);
    loop {
        let Some(expiry) = clients.leases.lock().get(&key).copied() else { return };
        if expiry <= Instant::now() {
            clients.leases.lock().remove(&key);
            return target.watch.close();
        }
        sleep_until(expiry).await;
    }
}
