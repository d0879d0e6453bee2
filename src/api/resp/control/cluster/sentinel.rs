//! SENTINEL. The master is the node that a client asks, or [the leader](super::audience). The other members are sentinels.
//! Only the leader has replicas: some clients reject a replica that reports the role `master`.
//!
//! A node that starts or has no quorum names no master, and so the client asks the next one. It replies with null or an
//! empty list, because some clients give up after an error.
//!
//! Applications often have no password for their sentinels. So a client without a login learns the address of the master
//! and the configured names, but nothing about the cluster or its members. It may also subscribe to
//! `+switch-master`, and then gets only the messages that this node makes itself.

use super::audience::{Topology, detect_redisson};
use super::topology::{Other, common_address, member_id, others, own_address};
use crate::api::resp::session::{SWITCH_MASTER, Sentinel, Session};
use crate::engine::commands::{Call, Control, Failure, Output, Request};
use crate::model::{NodeId, Scope};
use crate::service::Kv;

/// The longest master name that a connection remembers for its `+switch-master` messages.
const MAX_NAME_BYTES: usize = 1_024;

const DISABLED: Failure = Failure::of("ERR SENTINEL is disabled: resp.sentinel_names is empty");

const NO_QUORUM: Failure = Failure::of("NOQUORUM this node cannot reach a majority of the voters");

/// Whether clients without a login may look for the master.
fn is_enabled(session: &Session) -> bool {
    !session.shared.sentinel_names.is_empty()
}

/// Whether clients send this command to a sentinel, so that it needs no login.
pub(in crate::api::resp::control) fn is_open(session: &Session, call: &Call<'_>) -> bool {
    match call.spec.control {
        // redis-py gives up if it gets NOAUTH.
        Some(Control::ClientSetinfo | Control::ClientSetname) => session.shared.anonymous_handshake,
        Some(Control::Subscribe(scope)) => is_subscription(session, scope, &call.request),
        Some(Control::Unsubscribe(_) | Control::Ping) => session.sentinel.is_some(),
        _ => false,
    }
}

/// Whether this is the subscription of a Sentinel client. Most of them ask for further channels of Sentinel with it.
/// Lettuce asks for `*`, as an application does that has forgotten its password and should get NOAUTH.
pub(in crate::api::resp::control) fn is_subscription(
    session: &Session,
    scope: Scope,
    request: &Request<'_>,
) -> bool {
    is_enabled(session)
        && match scope {
            Scope::Channel => request.words(1).any(|name| name == SWITCH_MASTER),
            Scope::Pattern => session.shared.anonymous_handshake && request.len() == 2 && request.is(1, "*"),
            Scope::Shard => false,
        }
}

/// Makes the connection a Sentinel subscriber if one of the new subscriptions covers `+switch-master`.
pub(in crate::api::resp::control) fn follow(session: &mut Session, scope: Scope, request: &Request<'_>) {
    if is_enabled(session) && request.words(1).any(|name| Sentinel::covers(scope, name)) {
        session.follow_sentinel();
    }
}

/// The cluster as a client may see it. It is empty for a client without a login.
#[derive(Default)]
struct Group {
    master_id: String,
    /// The ID, host and port of the other members that clients can reach.
    others: Vec<(String, String, u16)>,
    /// The same for the replicas of the master.
    replicas: Vec<(String, String, u16)>,
    majority: usize,
}

impl Group {
    async fn of(session: &Session, kv: &Kv) -> Group {
        let Ok(view) = kv.members.cluster(&session.principal()).await else { return Group::default() };
        let own = own_address(session);
        let mut listed: Vec<(String, String, u16)> = Vec::new();
        let mut serving = Vec::from_iter((!Topology::NeverMaster.applies(session)).then_some(view.node.node));
        for Other { member, host, port } in others(session, &view).into_iter().filter(Other::is_reachable) {
            serving.push(member.node);
            // Members behind one load balancer share an address.
            let is_listed = listed.iter().any(|other| (&other.1, other.2) == (&host, port));
            if !is_listed && (&own.0, own.1) != (&host, port) {
                listed.push((member_id(&view.node, member.node), host, port));
            }
        }
        let voters = view.cluster.members.iter().filter(|member| member.is_voter).count();
        let master = master_node(session, kv).unwrap_or(view.node.node);
        let master_address = master_address(session);
        let replica = |node| {
            let address = common_address(session, kv, node);
            let (host, port) = address.filter(|address| Some(address) != master_address.as_ref())?;
            Some((member_id(&view.node, node), host, port))
        };
        serving.retain(|_| Topology::LeaderIsMaster.applies(session));
        Group {
            master_id: member_id(&view.node, master),
            others: listed,
            replicas: serving.into_iter().filter_map(replica).collect(),
            majority: voters / 2 + 1,
        }
    }
}

/// The service, if this node can be the master. Fails if SENTINEL is disabled.
fn serving(session: &Session) -> Result<Option<&Kv>, Failure> {
    if !is_enabled(session) {
        return Err(DISABLED);
    }
    Ok(session.shared.gate.loaded().ok().filter(|kv| kv.failover.has_quorum()))
}

/// The member that is the master for this client. `None` while it would be a missing or stopping leader.
fn master_node(session: &Session, kv: &Kv) -> Option<NodeId> {
    let own = kv.members.own_id();
    if Topology::NeverMaster.applies(session) {
        kv.members.leader().filter(|leader| *leader != own)
    } else if Topology::LeaderIsMaster.applies(session) {
        kv.members.leader()
    } else {
        Some(own)
    }
}

/// Host and port at which the client reaches the master.
pub(crate) fn master_address(session: &Session) -> Option<(String, u16)> {
    let kv = session.shared.gate.kv().ok()?;
    let master = master_node(session, kv)?;
    if master == kv.members.own_id() && !Topology::LeaderIsMaster.applies(session) {
        return Some(own_address(session));
    }
    common_address(session, kv, master)
}

pub(in crate::api::resp::control) fn address(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    // Jedis subscribes on this connection next, and ignores the messages for other names.
    let name = str::from_utf8(request.word(2)).ok().filter(|name| name.len() <= MAX_NAME_BYTES);
    session.client.labels.lock().master = name.map(str::to_owned);
    detect_redisson(session, request);
    let Some((host, port)) = serving(session)?.and_then(|_| master_address(session)) else {
        output.null_array();
        return Ok(());
    };
    output.array(2);
    output.bulk(host.as_bytes());
    output.bulk(port.to_string().as_bytes());
    Ok(())
}

pub(in crate::api::resp::control) async fn master(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let group = Group::of(session, serving(session)?.ok_or(NO_QUORUM)?).await;
    let (host, port) = master_address(session).ok_or(NO_QUORUM)?;
    describe_master(&host, port, request.word(2), &group, output);
    Ok(())
}

pub(in crate::api::resp::control) async fn masters(
    session: &Session,
    output: &mut Output,
) -> Result<(), Failure> {
    let Some((kv, (host, port))) = serving(session)?.zip(master_address(session)) else {
        output.array(0);
        return Ok(());
    };
    let group = Group::of(session, kv).await;
    output.array(session.shared.sentinel_names.len());
    for name in &session.shared.sentinel_names {
        describe_master(&host, port, name.as_bytes(), &group, output);
    }
    Ok(())
}

pub(in crate::api::resp::control) async fn replicas(
    session: &Session,
    output: &mut Output,
) -> Result<(), Failure> {
    let kv = serving(session)?.filter(|_| Topology::LeaderIsMaster.applies(session));
    let Some((kv, (master_host, master_port))) = kv.zip(master_address(session)) else {
        output.array(0);
        return Ok(());
    };
    let replicas = Group::of(session, kv).await.replicas;
    output.array(replicas.len());
    for (id, host, port) in &replicas {
        let fields = [
            ("ip", host.as_str()),
            ("port", &port.to_string()),
            ("runid", id),
            ("flags", "slave"),
            ("role-reported", "slave"),
            ("master-link-status", "ok"),
            ("master-host", &master_host),
            ("master-port", &master_port.to_string()),
        ];
        describe(format!("{host}:{port}").as_bytes(), &fields, output);
    }
    Ok(())
}

pub(in crate::api::resp::control) async fn sentinels(
    session: &Session,
    output: &mut Output,
) -> Result<(), Failure> {
    let group = match serving(session)? {
        Some(kv) => Group::of(session, kv).await,
        None => Group::default(),
    };
    output.array(group.others.len());
    for (id, host, port) in &group.others {
        let fields =
            [("ip", host.as_str()), ("port", &port.to_string()), ("runid", id), ("flags", "sentinel")];
        describe(id.as_bytes(), &fields, output);
    }
    Ok(())
}

pub(in crate::api::resp::control) fn check_quorum(
    session: &Session,
    output: &mut Output,
) -> Result<(), Failure> {
    serving(session)?.ok_or(NO_QUORUM)?;
    output.simple("OK this node reaches a majority of the voters");
    Ok(())
}

fn describe_master(host: &str, port: u16, name: &[u8], group: &Group, output: &mut Output) {
    let fields = [
        ("ip", host),
        ("port", &port.to_string()),
        ("runid", &group.master_id),
        ("flags", "master"),
        ("role-reported", "master"),
        ("config-epoch", "0"),
        ("num-slaves", &group.replicas.len().to_string()),
        ("num-other-sentinels", &group.others.len().to_string()),
        ("quorum", &group.majority.max(1).to_string()),
    ];
    describe(name, &fields, output);
}

/// Sentinel sends all values as strings, numbers too.
fn describe(name: &[u8], fields: &[(&str, &str)], output: &mut Output) {
    output.map(1 + fields.len());
    output.bulk(b"name");
    output.bulk(name);
    for (field, value) in fields {
        output.bulk(field.as_bytes());
        output.bulk(value.as_bytes());
    }
}
