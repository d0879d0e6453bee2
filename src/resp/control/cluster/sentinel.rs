//! SENTINEL. The node that a client asks is the master, and the other members are sentinels. There are no replicas:
//! clients reject a replica that reports the role `master`.
//!
//! A node that starts or has no quorum names no master, and so the client asks the next one. It replies with null or an
//! empty list, because some clients give up after an error.
//!
//! Applications often have no password for their sentinels. So a client without a login learns the address of this node
//! and the configured names, but nothing about the cluster or its members.

use super::topology::{Other, member_id, others, own_address};
use crate::commands::{Control, Failure, Output, Request, Spec};
use crate::resp::session::Session;
use crate::service::Kv;

const DISABLED: Failure = Failure::of("ERR SENTINEL is disabled: resp.sentinel_names is empty");

const NO_QUORUM: Failure = Failure::of("NOQUORUM this node cannot reach a majority of the voters");

/// Whether clients without a login may look for the master.
fn is_enabled(session: &Session) -> bool {
    !session.shared.sentinel_names.is_empty()
}

/// Whether clients send this command when they connect to a sentinel. redis-py gives up if it gets NOAUTH.
pub(in crate::resp::control) fn is_handshake(session: &Session, spec: &Spec) -> bool {
    matches!(spec.control, Some(Control::ClientSetinfo | Control::ClientSetname))
        && session.shared.anonymous_handshake
}

/// The cluster as a client may see it. It is empty for a client without a login.
#[derive(Default)]
struct Group {
    own_id: String,
    /// The ID, host and port of the other members that clients can reach.
    others: Vec<(String, String, u16)>,
    majority: usize,
}

impl Group {
    async fn of(session: &Session, kv: &Kv) -> Group {
        let Ok(view) = kv.cluster(&session.principal()).await else { return Group::default() };
        let own = own_address(session);
        let mut listed: Vec<(String, String, u16)> = Vec::new();
        for Other { member, host, port } in others(session, &view).into_iter().filter(Other::is_reachable) {
            // Members behind one load balancer share an address.
            let is_listed = listed.iter().any(|other| (&other.1, other.2) == (&host, port));
            if !is_listed && (&own.0, own.1) != (&host, port) {
                listed.push((member_id(&view.node, member.node), host, port));
            }
        }
        let voters = view.cluster.members.iter().filter(|member| member.is_voter).count();
        Group { own_id: member_id(&view.node, view.node.node), others: listed, majority: voters / 2 + 1 }
    }
}

/// The service, if this node can be the master. Fails if SENTINEL is disabled.
fn serving(session: &Session) -> Result<Option<&Kv>, Failure> {
    if !is_enabled(session) {
        return Err(DISABLED);
    }
    Ok(session.shared.gate.loaded().ok().filter(|kv| kv.check_quorum().is_ok()))
}

pub(in crate::resp::control) fn address(session: &Session, output: &mut Output) -> Result<(), Failure> {
    if serving(session)?.is_none() {
        output.null_array();
        return Ok(());
    }
    let (host, port) = own_address(session);
    output.array(2);
    output.bulk(host.as_bytes());
    output.bulk(port.to_string().as_bytes());
    Ok(())
}

pub(in crate::resp::control) async fn master(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let group = Group::of(session, serving(session)?.ok_or(NO_QUORUM)?).await;
    describe_master(session, request.word(2), &group, output);
    Ok(())
}

pub(in crate::resp::control) async fn masters(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let Some(kv) = serving(session)? else {
        output.array(0);
        return Ok(());
    };
    let group = Group::of(session, kv).await;
    output.array(session.shared.sentinel_names.len());
    for name in &session.shared.sentinel_names {
        describe_master(session, name.as_bytes(), &group, output);
    }
    Ok(())
}

pub(in crate::resp::control) fn replicas(session: &Session, output: &mut Output) -> Result<(), Failure> {
    serving(session)?;
    output.array(0);
    Ok(())
}

pub(in crate::resp::control) async fn sentinels(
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

pub(in crate::resp::control) fn check_quorum(session: &Session, output: &mut Output) -> Result<(), Failure> {
    serving(session)?.ok_or(NO_QUORUM)?;
    output.simple("OK this node reaches a majority of the voters");
    Ok(())
}

fn describe_master(session: &Session, name: &[u8], group: &Group, output: &mut Output) {
    let (host, port) = own_address(session);
    let fields = [
        ("ip", host.as_str()),
        ("port", &port.to_string()),
        ("runid", &group.own_id),
        ("flags", "master"),
        ("role-reported", "master"),
        ("config-epoch", "0"),
        ("num-slaves", "0"),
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
