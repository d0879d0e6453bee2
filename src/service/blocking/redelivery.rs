//! Redelivery: a node reports the fate of its clients' blocking pops to the shards that hold them.
//!
//! ```text
//! attempt with an id --> the store holds the elements --+-- reply written ----------------------> confirm
//!                                                       +-- client gone, or outcome unknown ----> return
//!                                                       +-- still on the way after a second ----> renew
//!                                                       '-- no report within the lease ---------> the leader returns
//! ```
//!
//! Only a written reply leads to a confirmation. Every other path ends in a return, so a lost report can run a job
//! twice but cannot lose it.
//!
//! The confirmation waits a moment, or until the client blocks again. A node that is cut off by then returns the pop,
//! because the client's own record of the job may have failed.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::time::{Duration, Instant, sleep};

use super::clients::{BlockedClients, send};
use super::own_pops::{Fate, MAX_REPORTED, OpenPop};
use crate::engine::commands::{Call, Terms};
use crate::model::{HeldPop, PopId, Principal, Receipts, Shard};
use crate::platform::boxed::join_all;
use crate::platform::clock::ticks;
use crate::service::error::Error;

/// The leader returns a pop that its node has neither confirmed nor renewed for this long.
const LEASE_MS: u64 = 5_000;

/// A new leader leaves the nodes this time for the reports that they could not send without one.
const GRACE: Duration = Duration::from_secs(2);

/// How often a node looks for pops to renew or to return.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// How often a report that waits checks whether the node is cut off.
const QUORUM_CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// The pause after a report, so that a busy queue needs few log entries for them.
const REPORT_PAUSE: Duration = Duration::from_millis(10);

/// A report is a write, which waits for several syncs. After a lost one, the lease leaves time for another.
const REPORT_TIMEOUT: Duration = Duration::from_secs(3);

impl BlockedClients {
    /// Reports this node's pops, and returns those of silent nodes. Never returns.
    pub(crate) async fn settle_pops(&self) {
        tokio::join!(self.keep_reporting(), self.keep_returning());
    }

    /// Whether redelivery is on for a key, as this node has it.
    fn redelivers(&self, key: &[u8]) -> bool {
        self.node
            .inspect(|store| store.registry().holds_pops_of(key))
            .unwrap_or_else(|| self.node.registry().holds_pops_of(key))
    }

    /// The number of pops that this node's store holds.
    pub(crate) fn held_pops(&self) -> usize {
        self.node.inspect(|store| store.pops().len()).unwrap_or(0)
    }

    /// Begins the attempt of a blocking pop. `None` for other commands, and if redelivery is off for all its keys.
    pub(crate) fn begin_pop(&self, call: &Call<'_>) -> Option<OpenPop> {
        let key = call.keys().find(|key| call.spec.is_blocking_pop() && self.redelivers(key.as_bytes()))?;
        Some(self.own_pops.begin(
            self.pop_node(),
            self.node.boot_id(),
            self.shards.rules().slot(key.database(), key.as_bytes()),
        ))
    }

    /// Confirms a pop whose client asks for the next one.
    pub(crate) fn confirm_pop(&self, id: PopId) {
        self.own_pops.confirm(id);
    }

    /// A node that stops calls this last, so that no delivered job returns.
    pub(crate) async fn report_last_pops(&self) {
        self.own_pops.end_delivered(Fate::Confirmed);
        self.report_pops().await;
    }

    /// Sends each shard the receipts that are due. Returns whether there were any.
    async fn report_pops(&self) -> bool {
        let mut reports = BTreeMap::<_, (Option<Shard>, Receipts)>::new();
        let map = self.shards.known();
        for (id, slot, fate) in self.own_pops.due() {
            // A hash slot does not move while it has held pops.
            let owner = map.as_ref().map(|map| map.owner(slot)).filter(|owner| !self.shards.is_own(owner));
            let new = || (owner.cloned(), Receipts::default());
            let (_, receipts) = reports.entry(owner.map(|owner| owner.id)).or_insert_with(new);
            match fate {
                Fate::Open(_) => receipts.renewed.push(id),
                Fate::Delivered(_) | Fate::Confirmed => receipts.confirmed.push(id),
                Fate::Returned => receipts.returned.push(id),
            }
        }
        let report = reports.values().map(|(shard, receipts)| async move {
            if self.send_receipts(shard.as_ref(), receipts.clone()).await.is_ok() {
                self.own_pops.note_reported(receipts);
            }
        });
        !join_all(report).await.is_empty()
    }

    async fn keep_reporting(&self) {
        let mut ticks = ticks(CHECK_INTERVAL);
        loop {
            // A confirmation that still waits for a leader must end when the client's own write fails.
            let has_reported = tokio::select! {
                biased;
                () = self.return_when_cut_off() => true,
                has_reported = self.report_pops() => has_reported,
            };
            if has_reported {
                sleep(REPORT_PAUSE).await;
            }
            tokio::select! {
                _ = ticks.tick() => {}
                () = self.own_pops.has_report.notified() => {}
            }
        }
    }

    /// Waits until this node is cut off while it has delivered pops, and marks them as returned.
    async fn return_when_cut_off(&self) {
        while self.failover.check_quorum().is_ok() || !self.own_pops.has_delivered() {
            sleep(QUORUM_CHECK_INTERVAL).await;
        }
        self.own_pops.end_delivered(Fate::Returned);
    }

    /// Returns the pops of this node's earlier processes and, as the leader, those whose lease has run out.
    async fn keep_returning(&self) {
        let mut lead = (None, Instant::now());
        let mut ticks = ticks(CHECK_INTERVAL);
        loop {
            ticks.tick().await;
            if lead.0 != self.node.leading_term() {
                lead = (self.node.leading_term(), Instant::now());
            }
            let is_judge = lead.0.is_some() && lead.1.elapsed() >= GRACE;
            let (node, boot, now) = (self.pop_node(), self.node.boot_id(), self.node.now());
            let is_lost = |pop: &&HeldPop| {
                pop.id.node == node && pop.id.boot != boot
                    || is_judge && now.millis_since(pop.renewed) >= LEASE_MS
            };
            let returned = self.node.inspect(|store| {
                let lost = store.pops().iter().rev().filter(is_lost).filter(|pop| store.can_return(pop));
                lost.take(MAX_REPORTED).map(|pop| pop.id).collect::<Vec<_>>()
            });
            if let Some(returned) = returned.filter(|returned| !returned.is_empty()) {
                // After a failure the next check finds them again.
                _ = self.send_receipts(None, Receipts { returned, ..Receipts::default() }).await;
            }
        }
    }

    /// `None` stands for this node's shard. Receipts may be sent any number of times.
    async fn send_receipts(&self, shard: Option<&Shard>, receipts: Receipts) -> Result<(), Error> {
        let terms =
            Terms { principal: Principal::Node, receipts: Some(Arc::new(receipts)), ..Terms::default() };
        send(&self.node, &self.shards, shard, terms, REPORT_TIMEOUT).await.map(drop)
    }

    /// Node ids repeat in other shards, so the number includes the random id of the cluster.
    fn pop_node(&self) -> u64 {
        let (cluster, node) = self.node.identity();
        (cluster as u64).wrapping_add(node)
    }
}
