//! Commands for Redis clusters and replicas. A node that is cut off claims no slots.

use super::map::{Map, Place, Shard};
use super::topology::{member_id, replicas};
use crate::api::resp::control::keyspace::{count, list};
use crate::api::resp::session::Session;
use crate::engine::commands::{Failure, Output, Request};
use crate::model::{HashSlot, NodeId, SlotRange};

/// Slots of a Redis cluster.
const SLOTS: u16 = HashSlot::COUNT;

pub(in crate::api::resp::control) async fn role(
    session: &Session,
    output: &mut Output,
) -> Result<(), Failure> {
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

pub(in crate::api::resp::control) async fn cluster_info(
    session: &Session,
    output: &mut Output,
) -> Result<(), Failure> {
    let kv = session.shared.gate.loaded()?;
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

pub(in crate::api::resp::control) fn my_id(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let node = session.shared.gate.kv()?.stats(&session.principal())?.node;
    output.bulk(member_id(&node, node.node).as_bytes());
    Ok(())
}

pub(in crate::api::resp::control) fn shard_id(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let node = session.shared.gate.kv()?.stats(&session.principal())?.node;
    output.bulk(member_id(&node, NodeId(0)).as_bytes());
    Ok(())
}

pub(in crate::api::resp::control) async fn nodes(
    session: &Session,
    output: &mut Output,
) -> Result<(), Failure> {
    let mut map = Map::read(session).await?;
    map.include_own_node(session);
    let lines = map.shards.iter().flat_map(|shard| node_lines(&map, shard));
    output.text(&lines.map(|line| line + "\n").collect::<String>());
    Ok(())
}

pub(in crate::api::resp::control) async fn replicas_of(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let mut map = Map::read(session).await?;
    map.include_own_node(session);
    let id = String::from_utf8_lossy(request.word(2));
    let shard = map.shards.iter().find(|shard| shard.places().any(|place| place.id == id));
    let shard = shard.ok_or_else(|| Failure::new(format!("ERR Unknown node {id:.128}")))?;
    if shard.master.id != id {
        return Err(Failure::of("ERR The specified node is not a master"));
    }
    output.array(shard.replicas.len());
    node_lines(&map, shard).skip(1).for_each(|line| output.bulk(line.as_bytes()));
    Ok(())
}

/// The lines of CLUSTER NODES for a shard: the master, then the replicas.
fn node_lines(map: &Map, shard: &Shard) -> impl Iterator<Item = String> {
    let range = |range: &SlotRange| match range.len() {
        1 => format!(" {}", range.start),
        _ => format!(" {}-{}", range.start, range.end - 1),
    };
    let link = if shard.is_down { "disconnected" } else { "connected" };
    shard.places().enumerate().map(move |(n, Place { id, host, port, .. })| {
        let myself = if *id == map.own_id { "myself," } else { "" };
        let (role, master, slots) = match n {
            0 => ("master", "-", shard.slots.iter().map(range).collect()),
            _ => ("slave", shard.master.id.as_str(), String::new()),
        };
        format!("{id} {host}:{port}@0 {myself}{role} {master} 0 0 {} {link}{slots}", map.epoch)
    })
}

pub(in crate::api::resp::control) async fn slots(
    session: &mut Session,
    output: &mut Output,
) -> Result<(), Failure> {
    let map = Map::read_slots(session).await?;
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

pub(in crate::api::resp::control) async fn shards(
    session: &mut Session,
    output: &mut Output,
) -> Result<(), Failure> {
    let map = Map::read_slots(session).await?;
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

pub(in crate::api::resp::control) fn key_slot(
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    output.integer(i64::from(HashSlot::of(request.word(2)).number()));
    Ok(())
}

fn asked_slot(request: &Request<'_>) -> Result<HashSlot, Failure> {
    HashSlot::new(request.integer(2)?).ok_or(Failure::of("ERR Invalid or out of range slot"))
}

pub(in crate::api::resp::control) async fn count_keys_in_slot(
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

pub(in crate::api::resp::control) async fn keys_in_slot(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let (wanted, most) = (asked_slot(request)?, request.integer(3)?);
    let most = usize::try_from(most).map_err(|_| Failure::of("ERR Invalid number of keys"))?;
    list(session, b"*", |key| HashSlot::of(key) == wanted, most, output).await
}
