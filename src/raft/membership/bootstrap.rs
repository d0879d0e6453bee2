//! How a new node gets into a cluster: it joins the cluster of its seeds, or creates one with them.
//!
//! ```text
//!  no seeds                                   the node creates a cluster of its own, but see `founder`
//!  a seed is a member                         the node asks it to join
//!  every seed is new and has the same list    the first seed by name creates the cluster: every other
//!                                             seed promises, on disk, to let no other one do so; then
//!                                             all of them are voters
//! ```
//!
//! A cluster that begins with a backup (`cluster.restore_from`) is created in the same way. Only the creator
//! reads the backup, after all others have promised. The content is on its disk before it tells any node that
//! it is in a cluster.
//!
//! A node that is not among its own seeds only joins. The nodes may start in any order and restart at any
//! time: `join.json` has every promise and every decision before another node learns of it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio::sync::OnceCell;
use tokio::time::{Instant, sleep};

use crate::model::Level;
use crate::model::member::Member;
use crate::platform::boxed::join_all;
use crate::raft::Transport;
use crate::raft::error::ClusterError;
use crate::raft::membership::NO_QUORUM_ADVICE;
use crate::raft::options::off_runtime;
use crate::raft::peer::message::{
    Hello, HelloReply, Join, Joined, PeerRequest, PeerResponse, Promise, Promised,
};
use crate::raft::peer::{CallError, Link, LocalIdentity, Rejection, Secret};
use crate::raft::recovery::Beginning;
use crate::raft::types::GroupId;
use crate::storage::directory::{Directory, GivenPromise, OpenError};
use crate::storage::wal;

/// How often the node asks its seeds.
const SEED_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// How long a seed may take to answer.
const SEED_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a request to join may take. The cluster may have to elect a leader first.
const JOIN_TIMEOUT: Duration = Duration::from_secs(10);

/// How often the log says what the node is waiting for.
const REPORT_INTERVAL: Duration = Duration::from_secs(10);

const WRONG_SECRET: &str =
    "it rejects the secret of this node; cluster.secret_file must match on all members";

/// A node's introduction to its peers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PeerName {
    /// The address at which peers reach it: host and port.
    pub(crate) advertise: String,
    /// The addresses that it asks: hosts and ports.
    pub(crate) seeds: Vec<String>,
    /// Whether its configuration says that it never votes.
    pub(crate) learner: bool,
    /// The highest level that it supports.
    pub(crate) max_level: Level,
}

/// The state of a node before it has a cluster. It answers the seeds from the start on.
pub(crate) struct BootstrapState {
    name: PeerName,
    incarnation: u128,
    directory: Directory,
    /// Whether the node may help to create a cluster. A node that waits to rejoin its cluster as a new member
    /// may not.
    may_promise: bool,
    cluster: OnceLock<u128>,
    /// The address of a member that has invited this node.
    invited_by: parking_lot::Mutex<Option<String>>,
    /// Held while a promise is made.
    promise_lock: parking_lot::Mutex<()>,
}

/// The identity of a node that has joined or created a cluster.
pub(crate) struct NewMember {
    pub(crate) identity: wal::Identity,
}

impl BootstrapState {
    /// The order of the seeds in `name` does not matter.
    pub(crate) fn new(
        mut name: PeerName,
        incarnation: u128,
        directory: Directory,
        may_promise: bool,
    ) -> Arc<BootstrapState> {
        name.seeds.sort();
        name.seeds.dedup();
        Arc::new(BootstrapState {
            name,
            incarnation,
            directory,
            may_promise,
            cluster: OnceLock::new(),
            invited_by: Default::default(),
            promise_lock: Default::default(),
        })
    }

    /// Records that this node is a member of `cluster`.
    pub(crate) fn entered(&self, cluster: u128) {
        // The cluster of a node never changes.
        let _ = self.cluster.set(cluster);
    }

    /// Whether this node is a member of a cluster.
    pub(crate) fn is_member(&self) -> bool {
        self.cluster.get().is_some()
    }

    /// The address at which peers reach this node.
    pub(crate) fn advertise(&self) -> &str {
        &self.name.advertise
    }

    /// This node's introduction.
    pub(crate) fn hello(&self) -> HelloReply {
        HelloReply {
            name: self.name.advertise.clone(),
            seeds: self.name.seeds.clone(),
            cluster: self.cluster.get().map(|cluster| (*cluster).into()),
            incarnation: self.incarnation.into(),
            learner: self.name.learner,
            max_level: u32::from(self.name.max_level.0),
            redis_address: None,
        }
    }

    /// Records the invitation of a member.
    pub(crate) fn invited(&self, member: String) {
        *self.invited_by.lock() = Some(member);
    }

    /// Answers a seed that wants to create a cluster and asks for this node's promise. Blocks.
    pub(crate) fn promise(&self, asked: &Promise) -> Promised {
        let answer = |granted, reason: &str| Promised {
            granted,
            incarnation: self.incarnation.into(),
            reason: reason.to_owned(),
        };
        let _turn = self.promise_lock.lock();
        if self.cluster.get().is_some() {
            return answer(false, "it is already a member of a cluster");
        }
        if !self.may_promise {
            return answer(false, "it is waiting to rejoin its previous cluster");
        }
        if asked.seeds != self.name.seeds {
            return answer(false, "it has a different seed list");
        }
        let level = u16::try_from(asked.level).map_or(Level(u16::MAX), Level);
        if level > self.name.max_level {
            return answer(false, "it does not support the feature level of the new cluster");
        }
        let wanted = GivenPromise {
            cluster: asked.cluster.into(),
            creator: asked.creator.clone(),
            seeds: asked.seeds.clone(),
            level,
        };
        match self.directory.given_promise() {
            Ok(Some(given)) if given == wanted => return answer(true, ""),
            // A promise for another list of seeds does not count.
            Ok(Some(given)) if given.seeds == wanted.seeds && given.cluster != wanted.cluster => {
                return answer(false, "it has already agreed to another node's bootstrap");
            }
            Ok(_) => {}
            Err(error) => return answer(false, &error.to_string()),
        }
        match self.directory.save_promise(&wanted) {
            Ok(()) => answer(true, ""),
            Err(error) => answer(false, &error.to_string()),
        }
    }
}

/// Brings a new node into a cluster, however long that takes.
pub(crate) struct Formation {
    pub(crate) bootstrap: Arc<BootstrapState>,
    pub(crate) secret: Arc<Secret>,
    pub(crate) boot: u128,
    pub(crate) transport: Option<Arc<dyn Transport>>,
    /// The backup from which a cluster begins that this node creates, if any.
    pub(crate) beginning: Option<Beginning>,
    /// That backup and its level, once this node is known to be the creator.
    pub(crate) resolved: OnceCell<Option<(Beginning, Level)>>,
}

/// A seed that answered.
struct Seed {
    link: Link,
    hello: HelloReply,
}

/// The result of greeting the seeds.
struct Greetings<'a> {
    seeds: BTreeMap<&'a String, Seed>,
    /// The errors of those that did not respond, as one line.
    errors: Option<String>,
    has_wrong_secret: bool,
}

impl Formation {
    /// Joins or creates a cluster, and returns this node's identity in it.
    pub(crate) async fn run(&self) -> Result<NewMember, OpenError> {
        let name = &self.bootstrap.name;
        if name.seeds.is_empty() {
            let level = self.level(name.max_level).await?;
            return self.create(&BTreeMap::new(), level).await;
        }
        let links = self.links();
        let (mut report, mut reported) = (Instant::now(), (String::new(), false));
        loop {
            let Greetings { seeds: hello, errors, has_wrong_secret } = self.hello(&links).await;
            let missing = match self.try_form(&hello).await? {
                Ok(formed) => return Ok(formed),
                Err(missing) => missing,
            };
            // The text of a connection error may differ with each attempt, so it does not count as a change.
            let state = (missing, has_wrong_secret);
            if report <= Instant::now() || state != reported {
                let lacks_quorum =
                    state == reported && state.0.ends_with(&ClusterError::NoLeader.to_string());
                let advice = lacks_quorum.then_some(NO_QUORUM_ADVICE);
                tracing::info!(
                    waiting = state.0,
                    errors,
                    advice,
                    "this node is not a member of a cluster yet"
                );
                (report, reported) = (Instant::now() + REPORT_INTERVAL, state);
            }
            sleep(SEED_POLL_INTERVAL).await;
        }
    }

    /// Waits until the members accept this node as a new one in place of `old`, which may have lost
    /// acknowledged writes. A quorum of them decides.
    pub(crate) async fn replace(&self, old: wal::Identity) -> NewMember {
        let links = self.links();
        let mut report = Instant::now();
        loop {
            let mut missing = "a response from a member".to_owned();
            let Greetings { seeds: hello, errors, .. } = self.hello(&links).await;
            for seed in hello.into_values() {
                if seed.hello.cluster.map(u128::from) != Some(old.cluster) {
                    continue;
                }
                match self.join(&seed.link).await {
                    Ok(identity) => return NewMember { identity },
                    Err(reason) => missing = format!("admission by a quorum of the others: {reason}"),
                }
            }
            if report <= Instant::now() {
                tracing::warn!(
                    old = old.node,
                    waiting = missing,
                    errors,
                    "the machine restarted without a clean shutdown while wal.durability was \"interval\": \
                     this node may have lost acknowledged writes, and waits to be admitted as a new \
                     member; its directory is untouched. If no quorum of the others is left, stop this \
                     node and use `kvorum recover --data-dir DIR`"
                );
                report = Instant::now() + REPORT_INTERVAL;
            }
            sleep(SEED_POLL_INTERVAL).await;
        }
    }

    /// Links to all seeds but this node.
    fn links(&self) -> BTreeMap<&String, Link> {
        let name = &self.bootstrap.name;
        let others = name.seeds.iter().filter(|seed| **seed != name.advertise);
        others.filter_map(|seed| Some((seed, self.link(seed)?))).collect()
    }

    fn link(&self, address: &str) -> Option<Link> {
        Link::new(address, Arc::clone(&self.secret), self.transport.as_ref()).ok()
    }

    /// One attempt to join through the member that has invited this node, if one has.
    pub(in crate::raft) async fn accept_invitation(&self) -> Option<NewMember> {
        let member = self.bootstrap.invited_by.lock().clone()?;
        let log = |reason: &String| tracing::debug!(reason, "the inviting member does not admit this node");
        self.join(&self.link(&member)?).await.inspect_err(log).ok().map(|identity| NewMember { identity })
    }

    /// One attempt to get into a cluster. The inner error says what the node is waiting for.
    async fn try_form(
        &self,
        hello: &BTreeMap<&String, Seed>,
    ) -> Result<Result<NewMember, String>, OpenError> {
        let name = &self.bootstrap.name;
        if let Some(member) = self.accept_invitation().await {
            return Ok(Ok(member));
        }
        let mut refusal = None;
        for seed in hello.values().filter(|seed| seed.hello.cluster.is_some()) {
            match self.join(&seed.link).await {
                Ok(identity) => return Ok(Ok(NewMember { identity })),
                Err(reason) => refusal = Some(format!("admission by {}: {reason}", seed.hello.name)),
            }
        }
        if let Some(refusal) = refusal {
            return Ok(Err(refusal));
        }
        if !name.seeds.contains(&name.advertise) {
            return Ok(Err("a seed that is in a cluster; this node is not among the seeds".to_owned()));
        }
        let silent = name.seeds.iter().filter(|seed| **seed != name.advertise).find(|seed| {
            // A node that answers under another name is not this seed.
            hello.get(seed).is_none_or(|found| found.hello.name != **seed)
        });
        if let Some(seed) = silent {
            return Ok(Err(format!("the seed {seed}")));
        }
        if let Some((seed, _)) = hello.iter().find(|(_, seed)| seed.hello.seeds != name.seeds) {
            return Ok(Err(format!("the seed {seed} to have the same seed list")));
        }
        if name.seeds.first() != Some(&name.advertise) {
            return Ok(Err(format!("the seed {} to create the cluster", name.seeds[0])));
        }
        let levels = hello.values().filter_map(|seed| u16::try_from(seed.hello.max_level).ok()).map(Level);
        let known = levels.chain([name.max_level]).min().unwrap_or(name.max_level);
        let level = self.level(known).await?.max(Level::FLOOR);
        if level > known {
            return Ok(Err(format!("every seed to support feature level {level}")));
        }
        match self.promises(hello, level).await? {
            Ok(incarnations) => self.create(&incarnations, level).await.map(Ok),
            Err(reason) => Ok(Err(reason)),
        }
    }

    /// The backup with which this node would create a cluster, and its level.
    pub(in crate::raft) async fn backup(&self) -> Result<Option<(Beginning, Level)>, OpenError> {
        let Some(beginning) = self.beginning.clone() else { return Ok(None) };
        let directory = self.bootstrap.directory.clone();
        self.resolved.get_or_try_init(|| off_runtime(move || beginning.resolve(&directory))).await.cloned()
    }

    /// The first level of a new cluster: that of the backup, or else `known`, which all seeds support.
    async fn level(&self, known: Level) -> Result<Level, OpenError> {
        let Some((beginning, level)) = self.backup().await? else { return Ok(known) };
        let max_level = self.bootstrap.name.max_level;
        if level > max_level {
            let file = beginning.what.file.display();
            let what =
                format!("{file} is at feature level {level}, but this node supports only up to {max_level}");
            return Err(OpenError::LevelTooHigh(what));
        }
        Ok(level)
    }

    /// Greets the seeds.
    async fn hello<'a>(&self, links: &BTreeMap<&'a String, Link>) -> Greetings<'a> {
        let meeting = links.values().map(|link| {
            let ask = PeerRequest::Hello(Hello {
                name: self.bootstrap.name.advertise.clone(),
                seeds: self.bootstrap.name.seeds.clone(),
                redis_address: None,
            });
            self.call(link, ask, SEED_TIMEOUT)
        });
        let results = join_all(meeting).await;
        let has_wrong_secret =
            results.iter().any(|result| matches!(result, Err(CallError::Refused(Rejection::Secret))));
        let mut seeds = BTreeMap::new();
        let mut errors = Vec::new();
        for ((seed, link), result) in links.iter().zip(results) {
            match result {
                Ok(PeerResponse::HelloReply(hello)) => {
                    _ = seeds.insert(*seed, Seed { link: link.clone(), hello })
                }
                Ok(_) => errors.push(format!("{seed}: unexpected response")),
                Err(CallError::Refused(Rejection::Secret)) => errors.push(format!("{seed}: {WRONG_SECRET}")),
                Err(error) => errors.push(format!("{seed}: {error}")),
            }
        }
        Greetings { seeds, errors: (!errors.is_empty()).then(|| errors.join(", ")), has_wrong_secret }
    }

    /// Asks every other seed for its promise. Returns the incarnation of each seed.
    async fn promises(
        &self,
        hello: &BTreeMap<&String, Seed>,
        level: Level,
    ) -> Result<Result<BTreeMap<String, u128>, String>, OpenError> {
        let identity = self.bootstrap.directory.first_identity()?;
        let name = &self.bootstrap.name;
        let asked = Promise {
            cluster: identity.cluster.into(),
            creator: name.advertise.clone(),
            seeds: name.seeds.clone(),
            level: u32::from(level.0),
        };
        // The creator promises the same as the others.
        let own = self.bootstrap.promise(&asked);
        if !own.granted {
            return Ok(Err(format!("this node: {}", own.reason)));
        }
        let mut incarnations = BTreeMap::new();
        for (seed, found) in hello {
            match self.call(&found.link, PeerRequest::Promise(asked.clone()), SEED_TIMEOUT).await {
                Ok(PeerResponse::Promised(promised)) if promised.granted => {
                    incarnations.insert((*seed).clone(), promised.incarnation.into());
                }
                Ok(PeerResponse::Promised(promised)) => {
                    return Ok(Err(format!("the agreement of {seed}: {}", promised.reason)));
                }
                Ok(_) => return Ok(Err(format!("a valid response from {seed}"))),
                Err(error) => return Ok(Err(format!("the agreement of {seed}: {error}"))),
            }
        }
        Ok(Ok(incarnations))
    }

    /// Creates a cluster with the seeds that have these incarnations. Without any, this node is alone.
    async fn create(
        &self,
        incarnations: &BTreeMap<String, u128>,
        level: Level,
    ) -> Result<NewMember, OpenError> {
        let identity = self.bootstrap.directory.first_identity()?;
        let name = &self.bootstrap.name;
        let own = Member {
            incarnation: identity.incarnation,
            advertise: name.advertise.as_str().into(),
            learner: false,
        };
        let others = incarnations.iter().map(|(seed, incarnation)| Member {
            incarnation: *incarnation,
            advertise: seed.as_str().into(),
            learner: false,
        });
        // The largest odd number of seeds are the first voters. The others join later.
        let voters = (incarnations.len() + 1).div_ceil(2) * 2 - 1;
        let founders: BTreeMap<u64, Member> =
            (identity.node..).zip([own].into_iter().chain(others).take(voters)).collect();
        self.bootstrap.directory.save_founders(&founders, level)?;
        let names: BTreeSet<_> = founders.values().map(|member| member.advertise.to_string()).collect();
        tracing::info!(cluster = format!("{:032x}", identity.cluster), ?names, "this node creates a cluster");
        if let Some((beginning, _)) = self.resolved.get().cloned().flatten() {
            let directory = self.bootstrap.directory.clone();
            off_runtime(move || beginning.create(&directory, &founders)).await?;
        }
        Ok(NewMember { identity })
    }

    async fn join(&self, link: &Link) -> Result<wal::Identity, String> {
        let ask = Join {
            name: self.bootstrap.name.advertise.clone(),
            incarnation: self.bootstrap.incarnation.into(),
            learner: self.bootstrap.name.learner,
            relayed: false,
            max_level: u32::from(self.bootstrap.name.max_level.0),
            known: false,
        };
        match self.call(link, PeerRequest::Join(ask), JOIN_TIMEOUT).await {
            Ok(PeerResponse::Joined(Joined { cluster: Some(cluster), node, .. })) => {
                let cluster = cluster.into();
                let incarnation = self.bootstrap.incarnation;
                tracing::info!(cluster = format!("{cluster:032x}"), node, "this node has joined a cluster");
                if self.beginning.is_some() {
                    tracing::info!(
                        "not restored: cluster.restore_from is for a new cluster, and this cluster already exists"
                    );
                }
                Ok(wal::Identity { cluster, node, incarnation })
            }
            Ok(PeerResponse::Joined(Joined { reason, .. })) => Err(reason),
            Ok(_) => Err("unexpected response".to_owned()),
            Err(error) => Err(error.to_string()),
        }
    }

    async fn call(
        &self,
        link: &Link,
        ask: PeerRequest,
        patience: Duration,
    ) -> Result<PeerResponse, CallError> {
        let me = LocalIdentity {
            cluster: 0,
            group: GroupId::default(),
            node: 0,
            incarnation: self.bootstrap.incarnation,
            boot: self.boot,
        };
        link.call(&me.to(0, 0, Level::FLOOR.0), ask, patience).await
    }
}
