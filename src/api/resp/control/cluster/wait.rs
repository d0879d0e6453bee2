//! WAIT and WAITAOF. The leader counts as the local server, and the other members as its replicas.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::time::{Instant, sleep_until, timeout_at};

use crate::api::resp::session::Session;
use crate::engine::commands::{Failure, Output, Request, wait_timeout};
use crate::platform::boxed::boxed;
use crate::service::{ClusterView, Kv};

/// Longest wait. Meanwhile the node does not notice that the client has gone.
const MAX_WAIT_MS: u64 = 60_000;

/// Time between two looks of WAIT.
const LOOK: Duration = Duration::from_millis(20);

/// The numbers of members that have a write on disk.
struct Synced {
    local: i64,
    replicas: i64,
}

/// The end of a wait. A timeout of 0 waits as long as possible.
fn deadline(timeout_ms: u64) -> Instant {
    let timeout_ms = if timeout_ms == 0 { MAX_WAIT_MS } else { timeout_ms.min(MAX_WAIT_MS) };
    Instant::now() + Duration::from_millis(timeout_ms)
}

/// The number of members beside the leader that have all entries up to `index`.
fn copies(view: &ClusterView, index: u64) -> i64 {
    let leader = view.node.leader;
    let others = view.cluster.members.iter().filter(|member| Some(member.node) != leader);
    others.filter(|member| member.matched_index.is_some_and(|matched| matched >= index)).count() as i64
}

/// Waits up to `timeout_ms` (0: as long as possible) until `wanted` members have all entries committed now. Returns their
/// number. A transaction does not wait.
async fn copied(session: &Session, wanted: i64, timeout_ms: u64) -> Result<i64, Failure> {
    let until = deadline(timeout_ms);
    let kv = session.shared.gate.kv()?;
    let mut index = None;
    loop {
        let view = kv.members.cluster(&session.principal()).await?;
        let index = *index.get_or_insert(view.cluster.commit_index);
        let copies = copies(&view, index);
        let now = Instant::now();
        if copies >= wanted || now >= until || session.pipeline.is_in_exec {
            return Ok(copies);
        }
        sleep_until(until.min(now + LOOK)).await;
    }
}

pub(in crate::api::resp::control) async fn wait(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let wanted = request.integer(1)?;
    output.integer(copied(session, wanted, wait_timeout(request)?).await?);
    Ok(())
}

pub(in crate::api::resp::control) async fn wait_for_disks(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let (local, wanted) = (request.integer(1)?, request.integer(2)?);
    if !(0..=1).contains(&local) || wanted < 0 {
        return Err(Failure::of("ERR value is out of range, must be positive"));
    }
    let timeout = wait_timeout(request)?;
    let kv = session.shared.gate.kv()?;
    let is_synced = kv.stats(&session.principal())?.log.durability == "always";
    let synced = if is_synced {
        Synced { local: 1, replicas: copied(session, wanted, timeout).await? }
    } else if !can_sync(session, kv) {
        Synced { local: 0, replicas: 0 }
    } else {
        boxed(sync(session, Synced { local, replicas: wanted }, deadline(timeout))).await?
    };
    output.array(2);
    output.integer(synced.local);
    output.integer(synced.replicas);
    Ok(())
}

/// Whether the client's writes are in this shard.
fn can_sync(session: &Session, kv: &Kv) -> bool {
    !kv.shards.is_split() || session.is_on_cluster_port()
}

/// Asks each member to sync its log once it has the leader's present entries, until enough have done so.
async fn sync(session: &Session, wanted: Synced, until: Instant) -> Result<Synced, Failure> {
    let kv = session.shared.gate.kv()?;
    let mut index = u64::MAX;
    let mut asked = BTreeSet::new();
    let mut done = BTreeSet::new();
    let mut syncs = FuturesUnordered::new();
    loop {
        let view = kv.members.cluster(&session.principal()).await?;
        if view.cluster.is_of_leader {
            // A new leader may lack entries that were not committed.
            index = index.min(view.cluster.last_log_index);
            let current = view.cluster.members.iter().filter(|member| member.matched_index >= Some(index));
            for node in current.map(|member| member.node).filter(|node| asked.insert(*node)) {
                syncs.push(async move { (node, kv.members.sync_log(node, until).await) });
            }
        }
        let next_check = until.min(Instant::now() + LOOK);
        while let Ok(Some((node, is_synced))) = timeout_at(next_check, syncs.next()).await {
            if is_synced {
                done.insert(node);
            } else {
                asked.remove(&node);
            }
        }
        let local = i64::from(view.node.leader.is_some_and(|leader| done.contains(&leader)));
        let synced = Synced { local, replicas: done.len() as i64 - local };
        let is_enough = synced.local >= wanted.local && synced.replicas >= wanted.replicas;
        if is_enough || Instant::now() >= until || session.pipeline.is_in_exec {
            return Ok(synced);
        }
        sleep_until(next_check).await;
    }
}
