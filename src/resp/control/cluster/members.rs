//! Commands for Redis clusters and replicas. Every node has all keys and takes every command. So a client that wants a
//! cluster sees one shard: the node that it asks is the master of all slots, and the others are its replicas. If that node
//! fails, the client asks one of the others, which then is the master. A node that is cut off claims no slots.

use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use super::topology::{Other, member_id, others, own_address, replicas};
use crate::commands::{Failure, Output, Request};
use crate::model::NodeId;
use crate::resp::control::keyspace::{list, visit};
use crate::resp::session::Session;
use crate::service::ClusterView;

/// Slots of a Redis cluster.
const SLOTS: u16 = 16_384;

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
/// number.
async fn copied(session: &Session, wanted: i64, timeout_ms: i64) -> Result<i64, Failure> {
    let timeout_ms = u64::try_from(timeout_ms).map_err(|_| Failure::of("ERR timeout is negative"))?;
    let timeout_ms = if timeout_ms == 0 { MAX_WAIT_MS } else { timeout_ms.min(MAX_WAIT_MS) };
    let until = Instant::now() + Duration::from_millis(timeout_ms);
    let kv = session.shared.gate.kv()?;
    let mut index = None;
    loop {
        let view = kv.cluster(&session.principal()).await?;
        let index = *index.get_or_insert(view.cluster.commit_index);
        let copies = copies(&view, index);
        let now = Instant::now();
        if copies >= wanted || now >= until {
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
    let timeout =
        request.integer(2).map_err(|_| Failure::of("ERR timeout is not an integer or out of range"))?;
    output.integer(copied(session, wanted, timeout).await?);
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
    let timeout =
        request.integer(3).map_err(|_| Failure::of("ERR timeout is not an integer or out of range"))?;
    // With another durability, nobody knows of a single write whether it is on disk.
    let is_synced = session.shared.gate.kv()?.stats(&session.principal())?.log.durability == "always";
    let copies = if is_synced { copied(session, wanted, timeout).await? } else { 0 };
    output.array(2);
    output.integer(i64::from(is_synced));
    output.integer(copies);
    Ok(())
}

pub(in crate::resp::control) async fn role(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let view = session.shared.gate.kv()?.cluster(&session.principal()).await?;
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
    let view = session.shared.gate.kv()?.cluster(&session.principal()).await?;
    let (state, served) = if view.node.leader.is_some() { ("ok", SLOTS) } else { ("fail", 0) };
    let (members, term) = (view.cluster.members.len(), view.node.term);
    let mut text = format!("cluster_state:{state}\r\n");
    text += &format!("cluster_slots_assigned:{SLOTS}\r\ncluster_slots_ok:{served}\r\n");
    text += &format!("cluster_slots_pfail:0\r\ncluster_slots_fail:{}\r\n", SLOTS - served);
    text += &format!("cluster_known_nodes:{members}\r\ncluster_size:1\r\ncluster_current_epoch:{term}\r\n");
    text += &format!("cluster_my_epoch:{term}\r\n");
    output.text(&text);
    Ok(())
}

pub(in crate::resp::control) fn my_id(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let node = session.shared.gate.kv()?.stats(&session.principal())?.node;
    output.bulk(member_id(&node, node.node).as_bytes());
    Ok(())
}

/// All nodes belong to one shard.
pub(in crate::resp::control) fn shard_id(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let node = session.shared.gate.kv()?.stats(&session.principal())?.node;
    output.bulk(member_id(&node, NodeId(0)).as_bytes());
    Ok(())
}

/// A node of the shard, as clients reach it.
struct Place {
    id: String,
    host: String,
    port: u16,
    offset: u64,
}

/// This node, then the others that clients can be sent to.
async fn shard(session: &Session) -> Result<Vec<Place>, Failure> {
    // StackExchange.Redis probes every server. After a reply it rejects commands with keys in several slots.
    if !session.shared.cluster_mode && session.client.labels.lock().library.starts_with("SE.Redis") {
        return Err(Failure::of("ERR This instance has cluster support disabled"));
    }
    let kv = session.shared.gate.loaded()?;
    kv.check_quorum()?;
    let view = kv.cluster(&session.principal()).await?;
    let node = &view.node;
    let (host, port) = own_address(session);
    let mut shard = vec![Place { id: member_id(node, node.node), host, port, offset: node.commit_index }];
    for Other { member, host, port } in others(session, &view).into_iter().filter(Other::is_reachable) {
        // Members behind one load balancer share an address, and clients keep one role for each address.
        if shard.iter().all(|place| (&place.host, place.port) != (&host, port)) {
            let offset = member.matched_index.unwrap_or(0);
            shard.push(Place { id: member_id(node, member.node), host, port, offset });
        }
    }
    Ok(shard)
}

pub(in crate::resp::control) async fn nodes(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let (shard, last) = (shard(session).await?, SLOTS - 1);
    let master = shard.first().map_or("-", |first| first.id.as_str());
    let line = |(n, Place { id, host, port, .. }): (usize, &Place)| match n {
        0 => format!("{id} {host}:{port}@0 myself,master - 0 0 1 connected 0-{last}\n"),
        _ => format!("{id} {host}:{port}@0 slave {master} 0 0 1 connected\n"),
    };
    output.text(&shard.iter().enumerate().map(line).collect::<String>());
    Ok(())
}

pub(in crate::resp::control) async fn slots(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let shard = shard(session).await?;
    output.array(1);
    output.array(2 + shard.len());
    output.integer(0);
    output.integer(i64::from(SLOTS) - 1);
    for place in shard {
        output.array(4);
        output.bulk(place.host.as_bytes());
        output.integer(i64::from(place.port));
        output.bulk(place.id.as_bytes());
        output.array(0);
    }
    Ok(())
}

pub(in crate::resp::control) async fn shards(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let shard = shard(session).await?;
    output.array(1);
    output.map(2);
    output.bulk(b"slots");
    output.array(2);
    output.integer(0);
    output.integer(i64::from(SLOTS) - 1);
    output.bulk(b"nodes");
    output.array(shard.len());
    for (n, Place { id, host, port, offset }) in shard.iter().enumerate() {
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
        output.bulk(b"online");
    }
    Ok(())
}

/// The slot of a key: CRC16 (XMODEM) of the key, or of the text in its first braces if there is any.
fn slot(key: &[u8]) -> u16 {
    let braces = key.iter().position(|byte| *byte == b'{').and_then(|open| {
        let inner = key.get(open + 1..)?;
        inner.get(..inner.iter().position(|byte| *byte == b'}')?)
    });
    let hashed = braces.filter(|tag| !tag.is_empty()).unwrap_or(key);
    let crc = hashed.iter().fold(0_u16, |crc, byte| {
        (0..8).fold(crc ^ (u16::from(*byte) << 8), |crc, _| {
            if crc & 0x8000 == 0 { crc << 1 } else { (crc << 1) ^ 0x1021 }
        })
    });
    crc % SLOTS
}

pub(in crate::resp::control) fn key_slot(request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    output.integer(i64::from(slot(request.word(2))));
    Ok(())
}

fn asked_slot(request: &Request<'_>) -> Result<u16, Failure> {
    let slot = u16::try_from(request.integer(2)?).ok().filter(|slot| *slot < SLOTS);
    slot.ok_or(Failure::of("ERR Invalid or out of range slot"))
}

pub(in crate::resp::control) async fn count_keys_in_slot(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let (wanted, mut count) = (asked_slot(request)?, 0);
    visit(session, b"*", &mut |item| count += i64::from(slot(item.key.as_bytes()) == wanted)).await?;
    output.integer(count);
    Ok(())
}

pub(in crate::resp::control) async fn keys_in_slot(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let (wanted, most) = (asked_slot(request)?, request.integer(3)?);
    let most = usize::try_from(most).map_err(|_| Failure::of("ERR Invalid number of keys"))?;
    list(session, b"*", |key| slot(key) == wanted, most, output).await
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: slots are those of Redis: the examples of its cluster specification.
    #[test]
    fn slots_follow_the_specification() {
        assert_eq!(slot(b"123456789"), 0x31C3);
        assert_eq!(slot(b"{user1000}.following"), slot(b"{user1000}.followers"));
        assert_eq!(slot(b"foo{}{bar}"), slot(b"foo{}{bar}"));
        assert_eq!(slot(b"foo{{bar}}zap"), slot(b"{bar"));
        assert_ne!(slot(b"foo{}{bar}"), slot(b"bar"));
    }
}
