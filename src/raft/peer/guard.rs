//! [`Guard`]: checks whether a message is meant for this node and comes from a member.
//!
//! It refuses messages of another cluster, messages to a former node at this address, and messages of a
//! removed member or of one with another data directory. It accepts an unknown sender, because this node may
//! not have read the entry that admitted it yet.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::time::{Duration, Instant};

use crate::model::Level;
use crate::model::member::Member;
use crate::raft::peer::message::{Envelope, MemberId};
use crate::raft::types::GroupId;

/// The identity with which a node signs its messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LocalIdentity {
    /// 0 before the node has a cluster.
    pub(crate) cluster: u128,
    /// The raft group of the message.
    pub(crate) group: GroupId,
    /// 0 before the node has an id.
    pub(crate) node: u64,
    pub(crate) incarnation: u128,
    /// A random number that names the process.
    pub(crate) boot: u128,
}

impl LocalIdentity {
    /// The envelope of a message to `(node, incarnation)`, at `level`.
    pub(crate) fn to(&self, node: u64, incarnation: u128, level: u16) -> Envelope {
        Envelope {
            cluster: self.cluster.into(),
            group: u32::from(self.group.0),
            // A member that does not support the floor must give this node no vote.
            level: u32::from(level.max(Level::FLOOR.0)),
            from: MemberId { node: self.node, incarnation: self.incarnation.into() },
            to: MemberId { node, incarnation: incarnation.into() },
            boot: self.boot.into(),
        }
    }
}

/// The reason why a message is refused unread. The names are values of the metric label `reason`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Rejection {
    #[error("wrong or missing secret")]
    Secret,
    #[error("the message has no envelope")]
    Malformed,
    #[error("the sender belongs to another cluster")]
    Cluster,
    #[error("unknown raft group")]
    Group,
    #[error("the message was meant for another node")]
    Receiver,
    #[error("the sender is registered with another data directory")]
    Sender,
    #[error("the sender is no longer a member")]
    Removed,
    #[error("another process with the same data directory is active")]
    Copy,
    #[error("the sender uses a newer feature level")]
    Level,
    #[error("the node is not a member of a cluster yet")]
    Forming,
    #[error("the node is starting")]
    Starting,
    #[error("the node is stopping")]
    Stopping,
    #[error("the member has lost acknowledged entries")]
    RolledBack,
    #[error("the node has too little free memory for the request")]
    Memory,
    #[error("the request arrives too slowly for its timeout")]
    Slow,
    #[error("its disk hangs")]
    HungDisk,
    /// Only the caller gives this reason, so it is in no message and no metric.
    #[error("the node runs version 0.6 or earlier: upgrade all nodes to 0.7 first")]
    Outdated,
}

impl Rejection {
    /// All reasons that a receiver sends.
    const ALL: [Rejection; 16] = [
        Rejection::Secret,
        Rejection::Malformed,
        Rejection::Cluster,
        Rejection::Group,
        Rejection::Receiver,
        Rejection::Sender,
        Rejection::Removed,
        Rejection::Copy,
        Rejection::Level,
        Rejection::Forming,
        Rejection::Starting,
        Rejection::Stopping,
        Rejection::RolledBack,
        Rejection::Memory,
        Rejection::Slow,
        Rejection::HungDisk,
    ];

    /// The name in messages and metrics.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Rejection::Secret => "secret",
            Rejection::Malformed => "malformed",
            Rejection::Cluster => "cluster",
            Rejection::Group => "group",
            Rejection::Receiver => "receiver",
            Rejection::Sender => "sender",
            Rejection::Removed => "removed",
            Rejection::Copy => "copy",
            Rejection::Level => "level",
            Rejection::Forming => "forming",
            Rejection::Starting => "starting",
            Rejection::Stopping => "stopping",
            Rejection::RolledBack => "rolled-back",
            Rejection::Memory => "memory",
            Rejection::Slow => "slow",
            Rejection::HungDisk => "hung-disk",
            Rejection::Outdated => "outdated",
        }
    }

    /// The reason with this name.
    pub(crate) fn named(name: &str) -> Option<Rejection> {
        Rejection::ALL.into_iter().find(|refusal| refusal.name() == name)
    }
}

/// Decides which messages may reach raft.
pub(crate) struct Guard {
    me: LocalIdentity,
    /// A process counts as running for this time after its last message.
    heard_for: Duration,
    known: Mutex<Known>,
}

#[derive(Default)]
struct Known {
    /// The incarnation of every member that this process has read of; `None` if the member was removed since.
    members: BTreeMap<u64, Option<u128>>,
    /// The process of each member, and when its last message came.
    processes: BTreeMap<u64, (u128, Instant)>,
}

impl Guard {
    /// `heard_for` is one election timeout.
    pub(crate) fn new(me: LocalIdentity, heard_for: Duration) -> Arc<Guard> {
        Arc::new(Guard { me, heard_for, known: Mutex::default() })
    }

    /// Takes a membership. A member that is missing from it was removed for good, because ids are never used
    /// again.
    pub(crate) fn learn<'a>(&self, members: impl Iterator<Item = (&'a u64, &'a Member)>) {
        let mut known = self.known.lock();
        let present: BTreeMap<u64, u128> = members.map(|(id, member)| (*id, member.incarnation)).collect();
        for (id, incarnation) in &mut known.members {
            if !present.contains_key(id) {
                *incarnation = None;
            }
        }
        known.members.extend(present.into_iter().map(|(id, incarnation)| (id, Some(incarnation))));
    }

    /// Checks the envelope of a message.
    pub(crate) fn check(&self, envelope: &Envelope, level: u16) -> Result<(), Rejection> {
        if u128::from(envelope.cluster) != self.me.cluster {
            return Err(Rejection::Cluster);
        }
        if envelope.group != u32::from(self.me.group.0) {
            return Err(Rejection::Group);
        }
        if envelope.to.node != self.me.node || u128::from(envelope.to.incarnation) != self.me.incarnation {
            return Err(Rejection::Receiver);
        }
        if envelope.level > u32::from(level) {
            return Err(Rejection::Level);
        }
        let node = envelope.from.node;
        let incarnation = u128::from(envelope.from.incarnation);
        if node == self.me.node {
            return Err(Rejection::Sender);
        }
        let mut known = self.known.lock();
        match known.members.get(&node) {
            Some(None) => return Err(Rejection::Removed),
            Some(Some(known)) if *known != incarnation => return Err(Rejection::Sender),
            Some(Some(_)) | None => {}
        }
        let now = Instant::now();
        let boot = u128::from(envelope.boot);
        match known.processes.get(&node) {
            Some((heard, at)) if *heard != boot && now.duration_since(*at) < self.heard_for => {
                Err(Rejection::Copy)
            }
            _ => {
                known.processes.insert(node, (boot, now));
                Ok(())
            }
        }
    }

    /// Records the process that answered at the address of a member. This process counts.
    pub(crate) fn answered(&self, node: u64, boot: u128) {
        self.known.lock().processes.insert(node, (boot, Instant::now()));
    }

    /// When the last message of a member came, if ever.
    pub(crate) fn last_heard(&self, node: u64) -> Option<Instant> {
        self.known.lock().processes.get(&node).map(|(_, at)| *at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FLOOR: u16 = Level::FLOOR.0;
    const ME: LocalIdentity =
        LocalIdentity { cluster: 7, group: GroupId(0), node: 1, incarnation: 11, boot: 111 };
    const PEER: LocalIdentity =
        LocalIdentity { cluster: 7, group: GroupId(0), node: 2, incarnation: 22, boot: 222 };

    fn guard() -> Arc<Guard> {
        let guard = Guard::new(ME, Duration::from_millis(500));
        let members = [(1, ME.incarnation), (2, PEER.incarnation)]
            .map(|(id, incarnation)| (id, Member { incarnation, ..Member::default() }));
        guard.learn(members.iter().map(|(id, member)| (id, member)));
        guard
    }

    #[tokio::test(start_paused = true)]
    async fn what_is_not_meant_for_this_node_or_not_of_a_member_is_refused() {
        let guard = guard();
        let good = PEER.to(1, 11, 1);
        assert_eq!(guard.check(&good, FLOOR), Ok(()));
        let other = LocalIdentity { cluster: 8, ..PEER };
        assert_eq!(guard.check(&other.to(1, 11, 1), FLOOR), Err(Rejection::Cluster));
        assert_eq!(guard.check(&PEER.to(3, 11, 1), FLOOR), Err(Rejection::Receiver));
        assert_eq!(guard.check(&PEER.to(1, 12, 1), FLOOR), Err(Rejection::Receiver), "who was here before");
        assert_eq!(guard.check(&PEER.to(1, 11, FLOOR + 1), FLOOR), Err(Rejection::Level));
        assert_eq!(guard.check(&good, FLOOR - 1), Err(Rejection::Level), "every envelope names the floor");
        let elsewhere = LocalIdentity { group: GroupId(1), ..PEER };
        assert_eq!(guard.check(&elsewhere.to(1, 11, 1), FLOOR), Err(Rejection::Group));
        let wiped = LocalIdentity { incarnation: 23, ..PEER };
        assert_eq!(guard.check(&wiped.to(1, 11, 1), FLOOR), Err(Rejection::Sender));
        let unknown = LocalIdentity { node: 9, incarnation: 99, ..PEER };
        assert_eq!(
            guard.check(&unknown.to(1, 11, 1), FLOOR),
            Ok(()),
            "its admission may not have been read yet"
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_removed_member_is_refused_for_good() {
        let guard = guard();
        guard.learn([(1, Member { incarnation: 11, ..Member::default() })].iter().map(|(id, m)| (id, m)));
        assert_eq!(guard.check(&PEER.to(1, 11, 1), FLOOR), Err(Rejection::Removed));
    }

    #[tokio::test(start_paused = true)]
    async fn a_second_process_of_a_member_is_refused_while_the_first_is_heard() {
        let guard = guard();
        assert_eq!(guard.check(&PEER.to(1, 11, 1), FLOOR), Ok(()));
        let copy = LocalIdentity { boot: 333, ..PEER };
        assert_eq!(guard.check(&copy.to(1, 11, 1), FLOOR), Err(Rejection::Copy));
        tokio::time::advance(Duration::from_millis(499)).await;
        assert_eq!(guard.check(&copy.to(1, 11, 1), FLOOR), Err(Rejection::Copy));
        tokio::time::advance(Duration::from_millis(2)).await;
        assert_eq!(guard.check(&copy.to(1, 11, 1), FLOOR), Ok(()), "a restart");
    }
}
