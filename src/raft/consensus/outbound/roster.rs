//! [`Roster`]: the members of the cluster, and the connections to each.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU16, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::model::Level;
use crate::model::member::Member;
use crate::raft::Transport;
use crate::raft::peer::message::{Envelope, PeerRequest, PeerResponse, Report};
use crate::raft::peer::{CallError, Guard, Link, LocalIdentity, PeerBackoff, Purpose, Secret};
use crate::raft::types::StoredMembership;

/// A member that lags counts as catching up for this long after it has stored further entries.
const PROGRESS_TIMEOUT: Duration = Duration::from_secs(5);

/// A member has missed a heartbeat if its response takes this much longer than the last one.
const LATE_RESPONSE: Duration = Duration::from_millis(100);

/// The members that this node knows: their addresses, connections and last reports. Clones are cheap and
/// share them.
#[derive(Clone)]
pub(crate) struct Roster(Arc<Inner>);

struct Inner {
    me: LocalIdentity,
    /// The highest level that this node supports.
    max_level: Level,
    /// The level in force.
    level: Arc<AtomicU16>,
    secret: Arc<Secret>,
    transport: Option<Arc<dyn Transport>>,
    guard: Arc<Guard>,
    members: Mutex<BTreeMap<u64, Known>>,
    /// The last report of each member, and when it answered.
    answers: Mutex<BTreeMap<u64, (Instant, Report)>>,
    /// When each member was sent the first heartbeat after its last answer.
    unanswered: Mutex<BTreeMap<u64, Instant>>,
    /// When each member last rejected a heartbeat because its disk hangs, unless it has answered one since.
    hung_rejections: Mutex<BTreeMap<u64, Instant>>,
    /// Whether each member's disk was full at its last answer to a heartbeat or to a request for its vote.
    disks: Mutex<BTreeMap<u64, (Instant, bool)>>,
    /// For each member the last heartbeat that it accepted from this node as leader.
    followed: Mutex<BTreeMap<u64, Heartbeat>>,
    /// For each member the last entry that it acknowledged to this node as leader, and the term.
    acknowledged: Mutex<BTreeMap<u64, Acknowledged>>,
    /// The members that catch up from a snapshot of this node, each with the last index of that snapshot.
    snapshots: Mutex<BTreeMap<u64, u64>>,
    /// The last entry that this node wants to purge.
    purge_index: watch::Sender<u64>,
    /// The present leader, this node or another one, has lost its quorum.
    quorum_lost: AtomicBool,
    are_heartbeats_paused: AtomicBool,
    /// The back-off of each connection.
    backoff: Mutex<BTreeMap<(u64, Purpose), Arc<PeerBackoff>>>,
}

/// The entries that a member acknowledged in one term. Another term says nothing: a leader in between may
/// have truncated them.
#[derive(Clone, Copy, Default)]
struct Acknowledged {
    term: u64,
    index: u64,
    is_rolled_back: bool,
    /// When `index` last rose.
    advanced: Option<Instant>,
}

/// A heartbeat that a member has accepted. A later one is greater.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Heartbeat {
    pub(super) term: u64,
    pub(super) sent: Instant,
    /// The same moment on the boot clock, which also runs while the machine sleeps.
    pub(super) sent_boot: Duration,
    pub(super) round_trip: Duration,
    /// The election timeout of the member, if it has reported one.
    pub(super) timeout: Option<Duration>,
}

struct Known {
    member: Member,
    /// The address at which it was found, if its record has another one.
    found: Option<String>,
    /// `None` if its address is invalid.
    link: Option<Link>,
}

/// The connection to one member.
#[derive(Clone)]
pub(crate) struct PeerHandle {
    /// Names the sender and the receiver.
    pub(crate) envelope: Envelope,
    link: Link,
}

impl PeerHandle {
    /// The connections.
    pub(crate) fn link(&self) -> &Link {
        &self.link
    }

    /// Sends a request and waits for the answer, at most for `patience`.
    ///
    /// # Errors
    /// See [`CallError`].
    pub(crate) async fn call(&self, ask: PeerRequest, patience: Duration) -> Result<PeerResponse, CallError> {
        self.link.call(&self.envelope, ask, patience).await
    }

    /// As [`PeerHandle::call`], but over a stream that stays open. For frequent requests.
    ///
    /// # Errors
    /// See [`CallError`].
    pub(crate) async fn ask(&self, ask: PeerRequest, patience: Duration) -> Result<PeerResponse, CallError> {
        self.link.ask(&self.envelope, ask, patience).await
    }
}

impl Roster {
    pub(crate) fn new(
        me: LocalIdentity,
        (max_level, level): (Level, Arc<AtomicU16>),
        (secret, transport): (Arc<Secret>, Option<Arc<dyn Transport>>),
        guard: Arc<Guard>,
    ) -> Roster {
        let (members, answers, disks, followed, acknowledged, backoff) = Default::default();
        Roster(Arc::new(Inner {
            me,
            max_level,
            level,
            secret,
            transport,
            guard,
            members,
            answers,
            disks,
            followed,
            acknowledged,
            unanswered: Mutex::default(),
            hung_rejections: Mutex::default(),
            snapshots: Mutex::default(),
            purge_index: watch::Sender::new(0),
            quorum_lost: AtomicBool::new(false),
            are_heartbeats_paused: AtomicBool::new(false),
            backoff,
        }))
    }

    /// Records whether the leader has lost its quorum. A leader finds out by itself, and tells the others
    /// with each heartbeat.
    pub(crate) fn set_quorum_lost(&self, is_lost: bool) {
        self.0.quorum_lost.store(is_lost, Ordering::Relaxed);
    }

    /// Whether the leader has lost its quorum.
    pub(crate) fn quorum_lost(&self) -> bool {
        self.0.quorum_lost.load(Ordering::Relaxed)
    }

    /// Holds back all heartbeats, so that the members can elect another leader.
    pub(crate) fn pause_heartbeats(&self, is_paused: bool) {
        self.0.are_heartbeats_paused.store(is_paused, Ordering::Relaxed);
    }

    pub(super) fn are_heartbeats_paused(&self) -> bool {
        self.0.are_heartbeats_paused.load(Ordering::Relaxed)
    }

    /// The identity of this node.
    pub(crate) fn me(&self) -> LocalIdentity {
        self.0.me
    }

    /// The highest level that this node supports.
    pub(crate) fn max_level(&self) -> Level {
        self.0.max_level
    }

    /// Checks the messages that arrive.
    pub(crate) fn guard(&self) -> &Guard {
        &self.0.guard
    }

    /// Records that a member is sent a heartbeat.
    pub(super) fn asked(&self, id: u64) {
        self.0.unanswered.lock().entry(id).or_insert_with(Instant::now);
    }

    /// When a member was sent the first heartbeat after its last answer, if it has been sent one.
    pub(crate) fn unanswered_since(&self, id: u64) -> Option<Instant> {
        self.0.unanswered.lock().get(&id).copied()
    }

    /// Records a member's answer to a heartbeat.
    pub(super) fn answered(&self, id: u64, report: Report) {
        self.0.guard.answered(id, report.boot.into());
        self.note_disk(id, report.out_of_disk);
        self.0.answers.lock().insert(id, (Instant::now(), report));
        self.0.unanswered.lock().remove(&id);
        self.0.hung_rejections.lock().remove(&id);
    }

    /// Records that a member has rejected a heartbeat because its disk hangs. That is no answer: it counts for no quorum.
    pub(super) fn note_hung_rejection(&self, id: u64) {
        self.0.hung_rejections.lock().insert(id, Instant::now());
    }

    /// The time since the last such rejection, if no answer has followed it.
    pub(crate) fn since_hung_rejection(&self, id: u64) -> Option<Duration> {
        self.0.hung_rejections.lock().get(&id).map(Instant::elapsed)
    }

    /// Records whether a member's disk is full.
    pub(super) fn note_disk(&self, id: u64, is_full: bool) {
        self.0.disks.lock().insert(id, (Instant::now(), is_full));
    }

    /// Whether a member's disk is full, if it has reported that within `lately`.
    pub(crate) fn has_full_disk(&self, id: u64, lately: Duration) -> Option<bool> {
        let disks = self.0.disks.lock();
        disks.get(&id).filter(|(at, _)| at.elapsed() < lately).map(|(_, is_full)| *is_full)
    }

    /// The last report of a member.
    pub(crate) fn report(&self, id: u64) -> Option<Report> {
        self.0.answers.lock().get(&id).map(|(_, report)| report.clone())
    }

    /// Whether a member has reported that no client waits for its entries.
    pub(super) fn is_unwatched(&self, id: u64) -> bool {
        self.0.answers.lock().get(&id).is_some_and(|(_, report)| report.is_unwatched)
    }

    /// Whether the process with this boot id is a member that has not missed a heartbeat.
    pub(crate) fn is_responsive(&self, boot: u64) -> bool {
        let answers = self.0.answers.lock();
        let found = answers.iter().find(|(_, (_, report))| u128::from(report.boot) as u64 == boot);
        let Some((id, answered)) = found.map(|(id, (at, _))| (*id, *at)) else { return false };
        drop(answers);
        let is_late =
            |since: Instant| since.elapsed() > LATE_RESPONSE + self.round_trip(id).unwrap_or_default();
        !(self.unanswered_since(id).is_some_and(is_late) && is_late(answered))
    }

    /// When a member last answered a heartbeat or acknowledged entries, if ever.
    pub(crate) fn last_answer(&self, id: u64) -> Option<Instant> {
        self.0.answers.lock().get(&id).map(|(at, _)| *at)
    }

    /// Records that a member has accepted a heartbeat of this node.
    pub(super) fn follows(&self, id: u64, heartbeat: Heartbeat) {
        let mut followed = self.0.followed.lock();
        let known = followed.entry(id).or_insert(heartbeat);
        *known = heartbeat.max(*known);
    }

    /// The members that have accepted a heartbeat of this node as the leader of `term`, sent less than `age`
    /// ago.
    pub(crate) fn followers(&self, term: u64, age: Duration) -> BTreeSet<u64> {
        let followed = self.0.followed.lock();
        let lately = followed.iter().filter(|(_, last)| last.term == term && last.sent.elapsed() < age);
        lately.map(|(id, _)| *id).collect()
    }

    /// The round trip of the last heartbeat that a member has accepted.
    pub(crate) fn round_trip(&self, id: u64) -> Option<Duration> {
        self.0.followed.lock().get(&id).map(|last| last.round_trip)
    }

    /// The time on the boot clock until which a quorum follows this node as the leader of `term`. `lease` tells how long a
    /// heartbeat binds a voter with that election timeout.
    pub(crate) fn followed_until(
        &self,
        term: u64,
        configs: &[BTreeSet<u64>],
        lease: impl Fn(Option<Duration>) -> Duration,
    ) -> Option<Duration> {
        let followed = self.0.followed.lock();
        let end = |id: &u64| match followed.get(id) {
            _ if *id == self.0.me.node => Some(Duration::MAX),
            last => last.filter(|last| last.term == term).map(|last| last.sent_boot + lease(last.timeout)),
        };
        let of_majority = |voters: &BTreeSet<u64>| {
            let mut times: Vec<_> = voters.iter().map(end).collect();
            times.sort_unstable();
            times.into_iter().nth_back(voters.len() / 2)?
        };
        configs.iter().map(of_majority).min()?
    }

    /// Records that a member has acknowledged the log up to `index` to this node as the leader of `term`.
    pub(super) fn acknowledged(&self, id: u64, term: u64, index: u64) {
        let mut acknowledged = self.0.acknowledged.lock();
        let known = acknowledged.entry(id).or_default();
        let now = Instant::now();
        if known.term < term {
            *known = Acknowledged { term, index, is_rolled_back: false, advanced: Some(now) };
        } else if known.term == term && known.index < index {
            (known.index, known.advanced) = (index, Some(now));
        }
        drop(acknowledged);
        // This counts as an answer, because a busy member may miss heartbeats.
        if let Some((at, _)) = self.0.answers.lock().get_mut(&id) {
            *at = now;
        }
    }

    /// Records that a member gets the snapshot that ends at `index`.
    pub(super) fn begin_catch_up(&self, id: u64, index: u64) {
        self.0.snapshots.lock().insert(id, index);
    }

    pub(super) fn abort_catch_up(&self, id: u64) {
        self.0.snapshots.lock().remove(&id);
    }

    /// The lowest index from which a member goes on that makes progress, or has got a snapshot. The latter counts until it has
    /// passed `newest`, or has not responded for `timeout`, and not while its disk takes nothing.
    pub(crate) fn catch_up_index(&self, newest: u64, timeout: Duration) -> Option<u64> {
        let mut snapshots = self.0.snapshots.lock();
        snapshots.retain(|id, index| {
            *index = self.0.acknowledged.lock().get(id).map_or(*index, |known| known.index.max(*index));
            self.last_answer(*id).is_some_and(|at| at.elapsed() < timeout) && *index <= newest
        });
        let has_disk =
            |id: u64| self.report(id).is_none_or(|report| !report.out_of_disk && !report.has_hung_disk);
        let of_snapshots = snapshots.iter().filter(|(id, _)| has_disk(**id)).map(|(_, index)| *index).min();
        let acknowledged = self.0.acknowledged.lock();
        let advancing = acknowledged
            .values()
            .filter(|known| known.advanced.is_some_and(|at| at.elapsed() < PROGRESS_TIMEOUT));
        advancing.map(|known| known.index).chain(of_snapshots).min()
    }

    /// Whether a member has failed to take its snapshot, or takes no entries because its disk is full.
    pub(crate) fn is_stuck(&self, id: u64) -> bool {
        self.trouble(id, Purpose::Snapshots).is_some()
            || self.report(id).is_some_and(|report| report.out_of_disk)
                && self.trouble(id, Purpose::Entries).is_some()
    }

    /// Notes that the log up to `index` is to be purged.
    pub(crate) fn announce_purge(&self, index: u64) {
        self.0.purge_index.send_modify(|announced| *announced = index.max(*announced));
    }

    pub(super) fn watch_purges(&self) -> watch::Receiver<u64> {
        self.0.purge_index.subscribe()
    }

    /// This node, and the members that have acknowledged the entry at `index` to it as the leader of `term`.
    pub(super) fn holders(&self, term: u64, index: u64) -> BTreeSet<u64> {
        let acknowledged = self.0.acknowledged.lock();
        let others = acknowledged.iter().filter(|(_, known)| known.term == term && known.index >= index);
        // `collect` would sort them in a vector first.
        let mut holders = BTreeSet::new();
        holders.extend(others.map(|(id, _)| *id).chain([self.0.me.node]));
        holders
    }

    /// Records that a member lacks the entry at `index`. If it had acknowledged that entry in `term`, its
    /// disk or its directory has lost it. Returns the last entry that it had acknowledged then.
    pub(super) fn lacks(&self, id: u64, term: u64, index: u64) -> Option<u64> {
        let mut acknowledged = self.0.acknowledged.lock();
        let known = acknowledged.get_mut(&id).filter(|known| known.term == term && index <= known.index)?;
        known.is_rolled_back = true;
        Some(known.index)
    }

    /// The last entry that a member had acknowledged, if it has lost acknowledged entries.
    pub(crate) fn rolled_back(&self, id: u64) -> Option<u64> {
        let acknowledged = self.0.acknowledged.lock();
        acknowledged.get(&id).filter(|known| known.is_rolled_back).map(|known| known.index)
    }

    /// Connections to an address, whichever node is there.
    ///
    /// # Errors
    /// The address is invalid.
    pub(crate) fn link_to(&self, address: &str) -> Result<Link, CallError> {
        Link::new(address, Arc::clone(&self.0.secret), self.0.transport.as_ref())
    }

    /// Connections to all other members. While no member is known, connections to the seeds, whichever nodes
    /// are there. (A founder that stopped before its first entry arrived knows no member.)
    pub(crate) fn others(&self, seeds: &[String]) -> Vec<PeerHandle> {
        let ids: Vec<u64> = self.0.members.lock().keys().copied().collect();
        if ids.is_empty() {
            let envelope = self.0.me.to(0, 0, self.0.level.load(Ordering::Acquire));
            let links = seeds.iter().filter_map(|seed| self.link_to(seed).ok());
            return links.map(|link| PeerHandle { envelope, link }).collect();
        }
        ids.into_iter().filter(|id| *id != self.0.me.node).filter_map(|id| self.handle(id)).collect()
    }

    /// When a member last sent a message or answered a heartbeat, if ever.
    pub(crate) fn last_heard(&self, id: u64) -> Option<Instant> {
        self.last_answer(id).max(self.0.guard.last_heard(id))
    }

    /// Takes the members of a membership.
    pub(crate) fn learn(&self, membership: &StoredMembership) {
        self.0.guard.learn(membership.nodes());
        let mut members = self.0.members.lock();
        members.retain(|id, _| membership.get_node(id).is_some());
        self.0.answers.lock().retain(|id, _| membership.get_node(id).is_some());
        self.0.unanswered.lock().retain(|id, _| membership.get_node(id).is_some());
        self.0.hung_rejections.lock().retain(|id, _| membership.get_node(id).is_some());
        self.0.disks.lock().retain(|id, _| membership.get_node(id).is_some());
        self.0.followed.lock().retain(|id, _| membership.get_node(id).is_some());
        self.0.backoff.lock().retain(|(id, _), _| membership.get_node(id).is_some());
        for (id, member) in membership.nodes() {
            self.note(&mut members, *id, member);
        }
    }

    fn note(&self, members: &mut BTreeMap<u64, Known>, id: u64, member: &Member) {
        if members.get(&id).is_some_and(|known| known.member == *member) {
            return;
        }
        let link = self.link_to(&member.advertise);
        let link = link.inspect_err(|error| {
            // A sole node needs no address, and its snapshots keep that record.
            if id != self.0.me.node && !member.advertise.is_empty() {
                tracing::warn!(node = id, %error, "a member has an invalid address");
            }
        });
        let link = link.ok();
        members.insert(id, Known { member: member.clone(), found: None, link });
        // Failures at the former address do not count for the new one.
        self.0.backoff.lock().retain(|(of, _), _| *of != id);
    }

    /// The member with this incarnation, if its known address is not `address`.
    pub(crate) fn moved(&self, incarnation: u128, address: &str) -> Option<u64> {
        let members = self.0.members.lock();
        let (id, known) = members.iter().find(|(_, known)| known.member.incarnation == incarnation)?;
        let at = known.found.as_deref().unwrap_or(&known.member.advertise);
        (*id != self.0.me.node && at != address).then_some(*id)
    }

    /// Uses `address` for a member until its record changes.
    pub(crate) fn found(&self, id: u64, address: &str) {
        let Ok(link) = self.link_to(address) else { return };
        if let Some(known) = self.0.members.lock().get_mut(&id) {
            (known.found, known.link) = (Some(address.to_owned()), Some(link));
        }
        self.0.backoff.lock().retain(|(of, _), _| *of != id);
    }

    /// Takes the record of one member.
    pub(super) fn note_member(&self, id: u64, member: &Member) {
        self.note(&mut self.0.members.lock(), id, member);
    }

    /// The connection to a member with this record.
    pub(crate) fn handle_to(&self, id: u64, member: &Member) -> Option<PeerHandle> {
        self.note_member(id, member);
        self.handle(id)
    }

    /// The back-off of the connection to a member for a purpose.
    pub(super) fn backoff(&self, id: u64, purpose: Purpose) -> Arc<PeerBackoff> {
        let mut backoff = self.0.backoff.lock();
        Arc::clone(backoff.entry((id, purpose)).or_insert_with(|| Arc::new(PeerBackoff::new(purpose))))
    }

    /// The reason why the last attempt to reach a member for a purpose failed, if it did.
    pub(crate) fn trouble(&self, id: u64, purpose: Purpose) -> Option<String> {
        self.0.backoff.lock().get(&(id, purpose))?.reason()
    }

    /// A reader on this member waits for a commit: send the next one at once.
    pub(crate) fn tell_commit(&self, id: u64) {
        let members = self.0.members.lock();
        if let Some(link) = members.get(&id).and_then(|known| known.link.as_ref()) {
            link.commit_wanted().notify_one();
        }
    }

    /// The connection to a member, if it is known and has a valid address.
    pub(crate) fn handle(&self, id: u64) -> Option<PeerHandle> {
        let members = self.0.members.lock();
        let known = members.get(&id)?;
        let link = known.link.clone()?;
        let envelope = self.0.me.to(id, known.member.incarnation, self.0.level.load(Ordering::Acquire));
        Some(PeerHandle { envelope, link })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::platform::disk::{Disk, Faulty};
    use crate::raft::types::GroupId;

    /// Goal: a lease starts when the heartbeat is sent, however late its answer comes, and holds only in its
    /// term.
    #[tokio::test(start_paused = true)]
    async fn a_member_follows_from_when_the_heartbeat_was_sent_and_in_its_term() {
        let me = LocalIdentity { cluster: 7, group: GroupId(0), node: 1, incarnation: 11, boot: 111 };
        let disk: Arc<dyn Disk> = Arc::new(Faulty::new());
        let secret = Arc::new(Secret::load(&disk, None).expect("none is asked for"));
        let guard = Guard::new(me, Duration::from_secs(1));
        let roster = Roster::new(me, (Level::LATEST, Arc::default()), (secret, None), guard);
        let (age, step) = (Duration::from_millis(100), Duration::from_millis(60));
        let heartbeat =
            |term, sent| Heartbeat { term, sent, sent_boot: Duration::ZERO, round_trip: step, timeout: None };
        let sent = Instant::now();
        tokio::time::advance(step).await;
        roster.follows(2, heartbeat(5, sent));
        assert_eq!(roster.followers(5, age), BTreeSet::from([2]));
        assert_eq!((roster.followers(4, age), roster.followers(6, age)), Default::default());
        tokio::time::advance(step).await;
        assert_eq!(roster.followers(5, age), BTreeSet::new(), "the answer was late, not the heartbeat");
        let later = Instant::now();
        roster.follows(2, heartbeat(6, later));
        roster.follows(2, heartbeat(5, later));
        roster.follows(2, heartbeat(6, sent));
        assert_eq!(roster.followers(6, age), BTreeSet::from([2]), "answers out of order take nothing back");
        assert_eq!(roster.followers(5, age), BTreeSet::new());
    }
}
