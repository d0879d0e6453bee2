//! Commands for Redis clusters and replicas. A node that is cut off claims no slots.

use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use super::map::{Map, Place, Shard};
use super::topology::{member_id, replicas};
use crate::commands::{Failure, Output, Request, wait_timeout};
use crate::model::{HashSlot, NodeId, SlotRange};
use crate::resp::control::keyspace::{count, list};
use crate::resp::session::Session;
use crate::service::ClusterView;

/// Slots of a Redis cluster.
const SLOTS: u16 = HashSlot::COUNT;

/// Longest wait. Meanwhile the node does not notice that the client has gone.
const MAX_WAIT_MS: u64 = 60_000;

/// Time between two looks of WAIT.
const LOOK: Duration = Duration::from_millis(20);

/// The number of members beside the leader that have all entries up to `index`.
fn copies(view: &ClusterView, index: u64) -> i64 {
    let leader = view.node.leader;
    let others = view.cluster.members.iter().filter(|member| Some(member.node) != leader);
    others.filter(|member| member.matched_index.is_some_and(|matched| matched >= index)).count() as i64
}

/// Waits up to `timeout_ms` (0: as long as possible) until `wanted` members have all entries committed now. Returns their
/// number. A transaction does not wait.
async fn copied(session: &Session, wanted: i64, timeout_ms: u64) -> Result<i64, Failure> {
    let timeout_ms = if timeout_ms == 0 { MAX_WAIT_MS } else { timeout_ms.min(MAX_WAIT_MS) };
    let until = Instant::now() + Duration::from_millis(timeout_ms);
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

pub(in crate::resp::control) async fn wait(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let wanted = request.integer(1)?;
    output.integer(copied(session, wanted, wait_timeout(request)?).await?);
    Ok(())
}

pub(in crate::resp::control) async fn wait_for_disks(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let (local, wanted) = (request.integer(1)?, request.integer(2)?);
    if !(0..=1).contains(&local) || wanted < 0 {
        return Err(Failure::of("ERR value is out of range, must be positive"));
    }
    let timeout = wait_timeout(request)?;
    // With another durability, nobody knows of a single write whether it is on disk.
    let is_synced = session.shared.gate.kv()?.stats(&session.principal())?.log.durability == "always";
    let copies = if is_synced { copied(session, wanted, timeout).await? } else { 0 };
    output.array(2);
    output.integer(i64::from(is_synced));
    output.integer(copies);
    Ok(())
}

pub(in crate::resp::control) async fn role(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let view = session.shared.gate.kv()?.members.cluster(&session.principal()).await?;
    let others = replicas(session, &view);
    output.array(3);
    output.bulk(b"master");
    output.integer(view.node.commit_index as i64);
    output.array(others.len());
    for other in others {
        output.array(3);
        output.bulk(other.host.as_bytes());
        output.bulk(other.port.to_string().as_bytes());
        output.bulk(other.member.matched_index.unwrap_or(0).to_string().as_bytes());
    }
    Ok(())
}

pub(in crate::resp::control) async fn cluster_info(
    session: &Session,
    output: &mut Output,
) -> Result<(), Failure> {
    let kv = session.shared.gate.kv()?;
    let (is_ok, served, members, size, epoch) = match Map::sharded(session, kv)? {
        Some(Map { shards, epoch, .. }) => {
            let served = shards.iter().filter(|shard| !shard.is_down).flat_map(|shard| &shard.slots);
            let served = served.map(|range| range.end - range.start).sum();
            let size = shards.iter().filter(|shard| !shard.slots.is_empty()).count();
            // Clients wait for the state `ok`. A shard that is down must not keep them from the others.
            (
                kv.failover.check_quorum().is_ok(),
                served,
                shards.iter().flat_map(Shard::places).count(),
                size,
                epoch,
            )
        }
        None => {
            let view = kv.members.cluster(&session.principal()).await?;
            let is_ok = view.node.leader.is_some();
            (is_ok, if is_ok { SLOTS } else { 0 }, view.cluster.members.len(), 1, view.node.term)
        }
    };
    let mut text = format!("cluster_state:{}\r\n", if is_ok { "ok" } else { "fail" });
    text += &format!("cluster_slots_assigned:{SLOTS}\r\ncluster_slots_ok:{served}\r\n");
    text += &format!("cluster_slots_pfail:0\r\ncluster_slots_fail:{}\r\n", SLOTS - served);
    text += &format!("cluster_known_nodes:{members}\r\ncluster_size:{size}\r\n");
    text += &format!("cluster_current_epoch:{epoch}\r\ncluster_my_epoch:{epoch}\r\n");
    output.text(&text);
    Ok(())
}

pub(in crate::resp::control) fn my_id(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let node = session.shared.gate.kv()?.stats(&session.principal())?.node;
    output.bulk(member_id(&node, node.node).as_bytes());
    Ok(())
}

pub(in crate::resp::control) fn shard_id(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let node = session.shared.gate.kv()?.stats(&session.principal())?.node;
    output.bulk(member_id(&node, NodeId(0)).as_bytes());
    Ok(())
}

pub(in crate::resp::control) async fn nodes(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let mut map = Map::read(session).await?;
    map.include_own_node(session);
    let range = |range: &SlotRange| match range.len() {
        1 => format!(" {}", range.start),
        _ => format!(" {}-{}", range.start, range.end - 1),
    };
    let mut text = String::new();
    for shard in &map.shards {
        let link = if shard.is_down { "disconnected" } else { "connected" };
        for (n, Place { id, host, port, .. }) in shard.places().enumerate() {
            let myself = if *id == map.own_id { "myself," } else { "" };
            let (role, master, slots) = match n {
                0 => ("master", "-", shard.slots.iter().map(range).collect()),
                _ => ("slave", shard.master.id.as_str(), String::new()),
            };
            text +=
                &format!("{id} {host}:{port}@0 {myself}{role} {master} 0 0 {} {link}{slots}\n", map.epoch);
        }
    }
    output.text(&text);
    Ok(())
}

pub(in crate::resp::control) async fn slots(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let map = Map::read(session).await?;
    let mut ranges: Vec<_> =
        map.shards.iter().flat_map(|shard| shard.slots.iter().map(move |range| (range, shard))).collect();
    ranges.sort_by_key(|(range, _)| range.start);
    output.array(ranges.len());
    for (range, shard) in ranges {
        output.array(2 + shard.places().count());
        write_range(range, output);
        for place in shard.places() {
            output.array(4);
            output.bulk(place.host.as_bytes());
            output.integer(i64::from(place.port));
            output.bulk(place.id.as_bytes());
            output.array(0);
        }
    }
    Ok(())
}

pub(in crate::resp::control) async fn shards(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let map = Map::read(session).await?;
    output.array(map.shards.len());
    for shard in &map.shards {
        output.map(2);
        output.bulk(b"slots");
        output.array(2 * shard.slots.len());
        shard.slots.iter().for_each(|range| write_range(range, output));
        output.bulk(b"nodes");
        output.array(shard.places().count());
        for (n, Place { id, host, port, offset }) in shard.places().enumerate() {
            let role = if n == 0 { "master" } else { "replica" };
            output.map(7);
            for (name, text) in [("id", id), ("ip", host), ("endpoint", host), ("role", &role.to_owned())] {
                output.bulk(name.as_bytes());
                output.bulk(text.as_bytes());
            }
            output.bulk(b"port");
            output.integer(i64::from(*port));
            output.bulk(b"replication-offset");
            output.integer(*offset as i64);
            output.bulk(b"health");
            output.bulk(if shard.is_down { "fail" } else { "online" }.as_bytes());
        }
    }
    Ok(())
}

/// Writes the first and the last hash slot.
fn write_range(range: &SlotRange, output: &mut Output) {
    output.integer(i64::from(range.start));
    output.integer(i64::from(range.end) - 1);
}

pub(in crate::resp::control) fn key_slot(request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    output.integer(i64::from(HashSlot::of(request.word(2)).number()));
    Ok(())
}

fn asked_slot(request: &Request<'_>) -> Result<HashSlot, Failure> {
    HashSlot::new(request.integer(2)?).ok_or(Failure::of("ERR Invalid or out of range slot"))
}

pub(in crate::resp::control) async fn count_keys_in_slot(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let wanted = asked_slot(request)?;
    match session.shared.gate.kv()?.keys.count_in_slot(&session.principal(), request.database, wanted).await?
    {
        Some(keys) => output.integer(keys.into()),
        None => output.count(count(session, |key| HashSlot::of(key) == wanted).await?),
    }
    Ok(())
}

pub(in crate::resp::control) async fn keys_in_slot(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let (wanted, most) = (asked_slot(request)?, request.integer(3)?);
    let most = usize::try_from(most).map_err(|_| Failure::of("ERR Invalid number of keys"))?;
    list(session, b"*", |key| HashSlot::of(key) == wanted, most, output).await
}
