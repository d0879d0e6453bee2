//! [`Waiter`]: a blocked client, whose keys may belong to another shard.
//!
//! The other shard only reports that a key has elements. The client's own node then runs the command, so no pop starts
//! for a client that has gone.

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::commands::Turn;
use crate::model::{Access, Demand, HashSlot, Key, Principal, Shard, Timestamp};
use crate::raft;
use crate::raft::message::{AwaitRequest, DemandMessage, ShardCall, ShardReply};
use crate::service::error::Error;
use crate::service::kv::Kv;
use crate::service::shards::{MALFORMED, Shards};
use crate::service::watchers::Conditions;

/// How long a request waits in the other shard.
const AWAIT_TIME: Duration = Duration::from_secs(30);

/// How much longer its sender waits for the response.
const AWAIT_GRACE: Duration = Duration::from_secs(5);

/// A waiter that was told of elements keeps its place until the key changes, at most for this time. Otherwise one element
/// would wake the whole line.
const TURN_TIME: Duration = Duration::from_millis(100);

const RETRY_DELAY: Duration = Duration::from_secs(1);

/// A waiter that sees others take the elements makes an attempt this often, because the leader may not know of it.
const REMINDER_INTERVAL: Duration = Duration::from_millis(100);

/// A place in the lines of some keys.
pub(crate) struct Waiter<'a> {
    kv: &'a Kv,
    demands: Vec<(Key, Demand)>,
    place: Place,
    turn: Turn,
    last_attempt: Instant,
}

enum Place {
    Here(raft::Waiter),
    There { shard: Shard, is_due: bool, request: Option<BoxFuture<'static, bool>> },
}

/// A blocked client's link to the patrol of its node.
pub(crate) struct Lookout<'a> {
    kv: &'a Kv,
    seen: watch::Receiver<Conditions>,
}

impl Lookout<'_> {
    /// Waits until the accounts, the shard map or the quorum change. Misses no change since its creation. Cancel safe.
    pub(crate) async fn changed(&mut self) {
        let kv = self.kv;
        let check = || Conditions {
            accounts: kv.node.known_accounts(|accounts, _| accounts.totals()),
            map: kv.shards.known().map(|map| map.version()),
            is_cut_off: kv.check_quorum().is_err(),
        };
        kv.patrol.changed(&mut self.seen, check).await;
    }
}

impl Kv {
    pub(crate) fn lookout(&self) -> Lookout<'_> {
        Lookout { kv: self, seen: self.patrol.subscribe() }
    }

    /// Checks the right of a blocked client to its keys, by the accounts that this node has.
    pub(crate) fn may_wait<'k>(
        &self,
        principal: &Principal,
        access: Access,
        mut keys: impl Iterator<Item = &'k [u8]>,
    ) -> Result<(), Error> {
        if *principal == Principal::Anonymous && !self.node.has_users() {
            return Ok(());
        }
        self.node.known_accounts(|accounts, now| {
            let rights = accounts.rights(principal, now);
            Ok(keys.try_for_each(|key| rights.on_key(access, key))?)
        })
    }

    /// Lines `client` up for elements of these keys, behind the clients that already wait for them.
    pub(crate) fn waiter(
        &self,
        demands: Vec<(Key, Demand)>,
        client: u64,
        timeout: Option<Duration>,
    ) -> Waiter<'_> {
        let since = self.node.arrival();
        let timeout_ms = timeout.map_or(u64::MAX, |timeout| timeout.as_millis() as u64);
        let until = Timestamp(since.0.saturating_add(timeout_ms));
        let turn = Turn { since, boot: self.node.boot_id(), client, until };
        Waiter { kv: self, place: self.place(&demands, since), demands, turn, last_attempt: Instant::now() }
    }

    /// The shard of the first key, unless it is this one.
    fn other_owner(&self, demands: &[(Key, Demand)]) -> Option<Shard> {
        let (key, _) = demands.first().filter(|_| self.node.is_sharded())?;
        let map = self.shards.known()?;
        Some(map.owner(HashSlot::of(key.as_bytes()))).filter(|owner| !self.shards.is_own(owner)).cloned()
    }

    fn place(&self, demands: &[(Key, Demand)], since: Timestamp) -> Place {
        match self.other_owner(demands) {
            Some(shard) => Place::There { shard, is_due: true, request: None },
            None => Place::Here(self.node.waiter(demands.to_vec(), since)),
        }
    }

    /// Waits for the client of another shard. Returns whether it should run its command.
    pub(super) async fn answer_await(&self, request: AwaitRequest, deadline: Instant) -> Result<bool, Error> {
        let demands = request.demands.into_iter().map(DemandMessage::decode).collect::<Option<_>>();
        let since = if request.since == 0 { self.node.arrival() } else { Timestamp(request.since) };
        let mut waiter = self.node.waiter(demands.ok_or(MALFORMED)?, since);
        waiter.park();
        let deadline = deadline.min(Instant::now() + AWAIT_TIME);
        while timeout_at(deadline, waiter.changed()).await.is_ok() {
            if waiter.is_due() {
                tokio::spawn(async move { timeout(TURN_TIME, waiter.changed()).await });
                return Ok(true);
            }
        }
        Ok(false)
    }
}

impl Waiter<'_> {
    /// Whether earlier clients wait in this node for one of its keys.
    pub(crate) fn has_predecessors(&self) -> bool {
        matches!(&self.place, Place::Here(waiter) if waiter.has_predecessors())
    }

    /// Whether its command should run now. It follows its keys to another shard.
    pub(crate) fn is_due(&mut self) -> bool {
        let known = if let Place::There { shard, .. } = &self.place { Some(shard.cluster) } else { None };
        if self.kv.other_owner(&self.demands).map(|owner| owner.cluster) != known {
            self.place = self.kv.place(&self.demands, self.turn.since);
        }
        match &self.place {
            Place::Here(waiter) => {
                let saw_change = waiter.take_change();
                waiter.is_due() || saw_change && self.needs_reminder()
            }
            Place::There { is_due, .. } => *is_due,
        }
    }

    /// Whether only [`Waiter::changed`] or a new shard map can make it due.
    pub(crate) fn is_dormant(&self) -> bool {
        match &self.place {
            Place::Here(waiter) => waiter.is_behind(),
            Place::There { is_due, .. } => !is_due,
        }
    }

    fn needs_reminder(&self) -> bool {
        let competes = !matches!(self.demands.first(), Some((_, Demand::After(_))));
        competes && self.last_attempt.elapsed() >= REMINDER_INTERVAL
    }

    /// Returns the turn that the attempt carries to the leader.
    pub(crate) fn begin_attempt(&mut self) -> Turn {
        self.last_attempt = Instant::now();
        self.turn
    }

    /// Keeps its place after an attempt that has yielded. It stays due while its keys have elements.
    pub(crate) fn note_yield(&mut self) {
        if let Place::Here(waiter) = &mut self.place {
            waiter.park();
        }
    }

    /// Takes its place in the lines, after its command has found nothing or was not due.
    pub(crate) fn park(&mut self) {
        match &mut self.place {
            Place::Here(waiter) => waiter.park(),
            Place::There { is_due, .. } => *is_due = false,
        }
    }

    /// Waits until [`Waiter::is_due`] may have changed. Cancel safe.
    pub(crate) async fn changed(&mut self) {
        let (shard, is_due, request) = match &mut self.place {
            Place::Here(waiter) => return waiter.changed().await,
            // A request cannot be cancelled, and would keep its place after the next attempt has succeeded.
            Place::There { is_due: true, .. } => return std::future::pending().await,
            Place::There { shard, is_due, request } => (shard, is_due, request),
        };
        let open = || {
            // The members of the shard may have changed.
            let shard = self.kv.other_owner(&self.demands).unwrap_or_else(|| shard.clone());
            let demands = self.demands.iter().map(DemandMessage::encode).collect();
            ask(Arc::clone(&self.kv.shards), shard, AwaitRequest { demands, since: self.turn.since.0 })
                .boxed()
        };
        *is_due |= request.get_or_insert_with(open).await;
        *request = None;
    }
}

/// After an error the command runs too, and reports it if it lasts.
async fn ask(shards: Arc<Shards>, shard: Shard, request: AwaitRequest) -> bool {
    match shards.call(&shard, ShardCall::Await(request), Instant::now() + AWAIT_TIME + AWAIT_GRACE).await {
        Ok(reply) => reply == ShardReply::Flag(true),
        Err(_) => {
            sleep(RETRY_DELAY).await;
            true
        }
    }
}
