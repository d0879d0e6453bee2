//! The context of a request. Every step from a front-end to raft takes it as an argument.
//!
//! A front-end fills in a [`Requester`]. An operation adds its start and its deadline, which makes a [`Context`]. So a
//! request of many operations, such as KEYS, has the request timeout for each, and no step can lack a deadline.

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::caller::{Caller, Origin};
use super::error::Error;
use super::memory::{Part, Share};
use crate::engine::commands::Spec;
use crate::model::{CredentialId, Principal, Tag};
use crate::raft::{Liveness, Parked, WriteOptions};

/// A request that is to be sent again checks its client once it is this old.
const CLIENT_CHECK_AFTER: Duration = Duration::from_millis(50);

static NODE: LazyLock<Requester> = LazyLock::new(|| Principal::Node.into());

/// Takes the wait of a parked attempt back to its connection.
pub(crate) type Seat = Arc<Mutex<Option<Parked>>>;

/// Who asks, and within which limits. The default is an anonymous caller without a connection.
#[derive(Clone, Default)]
pub(crate) struct Requester {
    pub(crate) principal: Principal,
    /// For the audit trail and the slow log.
    pub(crate) origin: Origin,
    /// The time after which the client no longer waits, if it has sent one.
    pub(crate) deadline: Option<Instant>,
    /// The time until which a Redis command waits for a failover.
    pub(crate) failover_deadline: Option<Instant>,
    pub(crate) liveness: Option<Arc<Liveness>>,
    /// Set during an attempt of a blocked client that the leader of this shard may park.
    pub(crate) seat: Option<Seat>,
    /// The client's share of the memory budget. Without one, nothing is charged.
    pub(crate) share: Option<Arc<Share>>,
    /// The tag of another shard's write. That write gets one attempt here, because its sender settles it.
    pub(crate) tag: Option<Tag>,
    /// Whether the client knows the shard map. Its requests cover this shard, and other keys get [`Error::Moved`].
    pub(crate) is_own_shard_only: bool,
    /// The Redis command that asks for the work of an admin. ACL rules may give it to a user who is no admin.
    pub(crate) command: Option<&'static Spec>,
}

impl Requester {
    /// The requester of an HTTP request, from the extensions that its listener has attached.
    pub(crate) fn of(caller: Option<&Caller>, share: Option<&Arc<Share>>) -> Requester {
        Requester { share: share.cloned(), ..caller.map(Requester::from).unwrap_or_default() }
    }

    /// The session or token of the caller, if any.
    pub(crate) fn credential(&self) -> Option<CredentialId> {
        Caller::from(self.principal).credential()
    }
}

impl From<Principal> for Requester {
    fn from(principal: Principal) -> Requester {
        Requester { principal, ..Requester::default() }
    }
}

impl From<&Principal> for Requester {
    fn from(principal: &Principal) -> Requester {
        Requester::from(*principal)
    }
}

impl From<&Caller> for Requester {
    fn from(caller: &Caller) -> Requester {
        Requester { origin: caller.origin.clone(), ..caller.principal.into() }
    }
}

/// One operation of a requester.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    pub(crate) requester: &'a Requester,
    /// Reads have its rights. A transaction or a batch names its principal itself.
    pub(crate) principal: &'a Principal,
    pub(crate) started: Instant,
    pub(crate) deadline: Instant,
    /// The part of the time until the deadline that is for the operation's own work.
    work_time: Duration,
}

impl<'a> Context<'a> {
    /// An operation that starts now and ends after `timeout`, or earlier if the client says so.
    pub(super) fn new(requester: &'a Requester, timeout: Duration) -> Context<'a> {
        Context::since(Instant::now(), requester, timeout)
    }

    /// As [`Context::new`], for a caller that has just read the clock.
    pub(super) fn since(started: Instant, requester: &'a Requester, timeout: Duration) -> Context<'a> {
        let own = started + timeout;
        let deadline = requester.deadline.map_or(own, |deadline| deadline.min(own));
        Context { requester, principal: &requester.principal, started, deadline, work_time: Duration::ZERO }
    }

    /// An operation of the node itself.
    pub(super) fn of_node(deadline: Instant) -> Context<'static> {
        Context {
            requester: &NODE,
            principal: &NODE.principal,
            started: Instant::now(),
            deadline,
            work_time: Duration::ZERO,
        }
    }

    /// Moves the deadline by the time for long work. Without a leader, the operation still ends at the old one.
    pub(super) fn allow_work(&mut self, time: Duration) {
        self.deadline += time;
        self.work_time += time;
    }

    /// The same operation with the rights of the principal that a batch or another shard's message names.
    pub(super) fn acting_as(&self, principal: &'a Principal) -> Context<'a> {
        Context { principal, ..*self }
    }

    pub(super) fn write_options(&self) -> WriteOptions<'a> {
        let without_work = || (!self.work_time.is_zero()).then(|| self.deadline - self.work_time);
        WriteOptions {
            deadline: self.deadline,
            failover_deadline: self.requester.failover_deadline.or_else(without_work),
            liveness: self.requester.liveness.as_deref(),
            tag: self.requester.tag,
        }
    }

    /// Whether the client has gone while its request has waited. One that closes at once only wants no reply.
    pub(super) async fn has_client_left(&self) -> bool {
        self.started.elapsed() >= CLIENT_CHECK_AFTER && self.write_options().has_client_gone().await
    }

    /// Charges `bytes` for the values that the operation reads, unless it would have to wait.
    pub(super) fn try_reserve(&self, bytes: usize) -> bool {
        self.requester.share.as_ref().is_none_or(|share| share.try_grow(Part::Values, bytes))
    }

    /// As [`Context::try_reserve`], but waits. Fails with [`Error::Overloaded`] at the deadline.
    pub(super) async fn reserve(&self, bytes: usize) -> Result<(), Error> {
        match &self.requester.share {
            Some(share) => share.grow(Part::Values, bytes, self.deadline).await,
            None => Ok(()),
        }
    }
}
