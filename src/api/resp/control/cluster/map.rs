//! [`Map`]: the shards, their hash slots and their nodes, as Redis Cluster clients get them.
//!
//! There are two maps:
//!
//! * The sharded map lists the cluster ports of all shards. The leader of a shard is its master, so all nodes agree.
//! * The plain map lists the plain ports of this shard. They serve every key, so the node that the client asks is the
//!   master of all hash slots. If it fails, the client asks another member, which then is the master.
//!
//! The plain map also replaces a sharded map that would leave hash slots without an address of their own.

use std::collections::BTreeSet;

use super::audience::{Topology, detect_proxy};
use super::topology::{
    Other, common_address, is_silent, member_id, node_id, others, own_address, split, usable,
};
use crate::api::resp::session::Session;
use crate::engine::commands::Failure;
use crate::model::{Address, HashSlot, NodeId, Phase, SlotRange};
use crate::service::{ClusterView, Error, Kv, MemberStatus, ShardView};

const ALL_SLOTS: SlotRange = 0..HashSlot::COUNT;

pub(in crate::api::resp::control) const DISABLED: Failure =
    Failure::of("ERR This instance has cluster support disabled");

/// The shards that a client can reach.
pub(in crate::api::resp::control) struct Map {
    /// The ID of this node.
    pub(super) own_id: String,
    pub(super) epoch: u64,
    pub(super) shards: Vec<Shard>,
}

pub(super) struct Shard {
    pub(super) slots: Vec<SlotRange>,
    pub(super) master: Place,
    pub(super) replicas: Vec<Place>,
    pub(super) is_down: bool,
    is_own: bool,
}

/// A node, as clients reach it.
pub(super) struct Place {
    pub(super) id: String,
    pub(super) host: String,
    pub(super) port: u16,
    /// Its position in the log; 0 if this node does not know it.
    pub(super) offset: u64,
}

impl Map {
    /// The map for this client. Fails if the node is cut off, so that the client asks another one.
    pub(super) async fn read(session: &Session) -> Result<Map, Failure> {
        if Topology::NoCluster.applies(session) {
            return Err(DISABLED);
        }
        let kv = session.shared.gate.loaded()?;
        kv.failover.check_quorum()?;
        match Map::sharded(session, kv)? {
            Some(map) => Ok(map),
            None => Map::plain(session, kv).await,
        }
    }

    /// As [`Map::read`], for CLUSTER SLOTS and CLUSTER SHARDS.
    pub(super) async fn read_slots(session: &mut Session) -> Result<Map, Failure> {
        detect_proxy(session).await;
        if Topology::NoSlots.applies(session) {
            return Err(DISABLED);
        }
        Map::read(session).await
    }

    /// The sharded map; `None` if the client gets the plain one. It asks no other node.
    pub(in crate::api::resp::control) fn sharded(session: &Session, kv: &Kv) -> Result<Option<Map>, Failure> {
        if !kv.shards.is_split() && !session.is_on_cluster_port() {
            return Ok(None);
        }
        let (node, view) = (kv.stats(&session.principal())?.node, kv.resharding.known_shards());
        let (mut shards, mut taken) = (Vec::new(), BTreeSet::new());
        for shard in view.shards.iter().filter(|shard| shard.phase != Phase::Joining) {
            let mut places = places(session, shard);
            // Shards that share an address would redirect a client in a circle.
            if places.iter().any(|place| taken.contains(&(place.host.clone(), place.port))) {
                return Ok(None);
            }
            // Members behind one load balancer share an address, and clients keep one role for each address.
            places.retain(|place| taken.insert((place.host.clone(), place.port)));
            let mut places = places.into_iter();
            match places.next() {
                Some(master) => shards.push(Shard {
                    slots: shard.slots.clone(),
                    master,
                    replicas: places.collect(),
                    is_down: shard.status.is_none_or(|status| status.is_detached),
                    is_own: shard.is_own,
                }),
                None if shard.slots.is_empty() => {}
                None => return Ok(None),
            }
        }
        Ok(Some(Map { own_id: member_id(&node, node.node), epoch: view.epoch, shards }))
    }

    async fn plain(session: &Session, kv: &Kv) -> Result<Map, Failure> {
        let view = kv.members.cluster(&session.principal()).await?;
        let (node, (host, port)) = (&view.node, own_address(session));
        let own_id = member_id(node, node.node);
        if Topology::CommonMap.applies(session)
            && let Some(shard) = Shard::common(session, kv, &view)
        {
            return Ok(Map { own_id, epoch: 1, shards: vec![shard] });
        }
        let master = Place { id: own_id.clone(), host, port, offset: node.commit_index };
        let mut shard =
            Shard { slots: vec![ALL_SLOTS], master, replicas: Vec::new(), is_down: false, is_own: true };
        for Other { member, host, port } in others(session, &view).into_iter().filter(Other::is_reachable) {
            let offset = member.matched_index.unwrap_or(0);
            shard.add_replica(Place { id: member_id(node, member.node), host, port, offset });
        }
        let heir =
            node.leader.filter(|_| Topology::NeverMaster.applies(session)).map(|id| member_id(node, id));
        if let Some(heir) = shard.replicas.iter_mut().find(|place| Some(&place.id) == heir.as_ref()) {
            std::mem::swap(&mut shard.master, heir);
        }
        Ok(Map { own_id, epoch: 1, shards: vec![shard] })
    }

    /// Adds this node if it has announced no address, or its shard is joining or removed. Clients need a line `myself`.
    pub(super) fn include_own_node(&mut self, session: &Session) {
        if self.shards.iter().flat_map(Shard::places).any(|place| place.id == self.own_id) {
            return;
        }
        let local = session.client.local;
        let host = local.ip().to_canonical().to_string();
        let own = Place { id: self.own_id.clone(), host, port: local.port(), offset: 0 };
        match self.shards.iter_mut().find(|shard| shard.is_own) {
            Some(shard) => shard.replicas.push(own),
            None => self.shards.push(Shard {
                slots: Vec::new(),
                master: own,
                replicas: Vec::new(),
                is_down: false,
                is_own: true,
            }),
        }
    }

    /// Fails with `MOVED` if another shard owns the hash slot.
    pub(in crate::api::resp::control) fn check_owner(&self, slot: HashSlot) -> Result<(), Error> {
        let owner = self.shards.iter().find(|shard| shard.slots.iter().any(|range| slot.is_in(range)));
        match owner.filter(|owner| !owner.is_own).map(|owner| &owner.master) {
            Some(Place { host, port, .. }) => {
                Err(Error::Moved { slot: slot.number(), address: format!("{host}:{port}") })
            }
            None => Ok(()),
        }
    }
}

impl Shard {
    /// This shard as all its members describe it. `None` without a leader that clients can reach.
    fn common(session: &Session, kv: &Kv, view: &ClusterView) -> Option<Shard> {
        let place = |member: &MemberStatus| {
            let (host, port) = common_address(session, kv, member.node)?;
            Some(Place {
                id: member_id(&view.node, member.node),
                host,
                port,
                offset: member.matched_index.unwrap_or(0),
            })
        };
        let members = &view.cluster.members;
        let master = place(members.iter().find(|member| Some(member.node) == view.node.leader)?)?;
        let mut shard =
            Shard { slots: vec![ALL_SLOTS], master, replicas: Vec::new(), is_down: false, is_own: true };
        for replica in members.iter().filter(|member| !is_silent(member)).filter_map(place) {
            shard.add_replica(replica);
        }
        Some(shard)
    }

    /// Members behind one load balancer share an address, and clients keep one role for each address.
    fn add_replica(&mut self, replica: Place) {
        if self.places().all(|place| (&place.host, place.port) != (&replica.host, replica.port)) {
            self.replicas.push(replica);
        }
    }

    /// The master, then the replicas.
    pub(super) fn places(&self) -> impl Iterator<Item = &Place> {
        std::iter::once(&self.master).chain(&self.replicas)
    }
}

/// The members that have a cluster port: the leader, then the others by ID.
fn places(session: &Session, shard: &ShardView) -> Vec<Place> {
    let leader = shard.status.map(|status| status.leader);
    let mut members: Vec<_> = shard.members.iter().filter(|member| !member.redis.is_empty()).collect();
    members.sort_by_key(|member| Some(NodeId(member.node)) != leader);
    let place = |member: &Address| {
        // Containers on one network listen on the same port.
        let inside = || Some((split(&member.peer).0, session.shared.cluster_address.get()?.port()));
        let (host, port) = usable(session, &member.redis).or_else(inside)?;
        Some(Place {
            id: node_id(shard.cluster, NodeId(member.node)),
            host: host.to_owned(),
            port,
            offset: 0,
        })
    };
    members.into_iter().filter_map(place).collect()
}
