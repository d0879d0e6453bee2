//! CLIENT LIST, CLIENT KILL and CLIENT UNBLOCK.
//!
//! They cover all members of the shard, because a client behind a load balancer cannot choose its node. [`covers_shard`] has
//! the exceptions.

use bytes::Bytes;

use super::filter::{Filters, Usage};
use super::pause;
use crate::api::resp::control::connection::ok;
use crate::api::resp::session::{Client, Session, Shared, Unblock};
use crate::engine::commands::{Failure, Output, Request, Requests};
use crate::platform::boxed::boxed;
use crate::service::{ClientsReply, ClientsRequest, NoReply};

/// The result of a command on one node or on several.
#[derive(Default)]
struct Outcome {
    reply: ClientsReply,
    /// The number of clients that it names by their ids, if it does.
    id_count: Option<usize>,
    /// Whether its filters leave out the clients of other nodes.
    is_for_one_node: bool,
    /// Whether it has killed its own client.
    has_killed_caller: bool,
    /// The members that may have further clients.
    missing: Vec<NoReply>,
}

impl Outcome {
    /// The number of ids that it names and has not found, if it names any.
    fn missing_ids(&self) -> Option<u64> {
        self.id_count.map(|count| (count as u64).saturating_sub(self.reply.count))
    }

    fn has_all_ids(&self) -> bool {
        self.missing_ids() == Some(0)
    }
}

pub(crate) async fn list(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let mut outcome = run(session, request).await?;
    // An error would take the list from operators and from the monitors of queues for as long as one member is down.
    for cause in &outcome.missing {
        outcome.reply.lines += &(Client::describe_remark(cause.to_string().replace(' ', "-")) + "\n");
    }
    output.text(&outcome.reply.lines);
    Ok(())
}

pub(crate) async fn unblock(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let outcome = run(session, request).await?;
    output.integer(outcome.reply.count as i64);
    Ok(())
}

pub(crate) async fn kill(
    session: &mut Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let Outcome { reply: ClientsReply { count, .. }, has_killed_caller, missing, .. } =
        run(session, request).await?;
    // This client still gets its reply.
    session.is_closing |= has_killed_caller;
    match (request.len() == 3, missing.first()) {
        (true, _) if count > 0 => ok(output),
        (_, Some(cause)) => {
            Err(Failure::new(format!("ERR {cause}, so its clients stay connected; clients killed: {count}")))
        }
        (true, None) => Err(Failure::of("ERR No such client")),
        (false, None) => {
            output.integer(count as i64);
            Ok(())
        }
    }
}

/// Runs the command of another member's client.
pub(crate) fn answer_member(shared: &Shared, command: &[Bytes]) -> Option<ClientsReply> {
    let requests = Requests::of(&command.iter().map(Bytes::as_ref).collect::<Vec<_>>());
    let request = requests.iter().next()?;
    if request.is(1, "PAUSE") || request.is(1, "UNPAUSE") {
        return pause::run_here(shared, &request).ok().map(|()| ClientsReply::default());
    }
    Some(run_here(shared, None, &request).ok()?.reply)
}

async fn run(session: &Session, request: &Request<'_>) -> Result<Outcome, Failure> {
    let mut outcome = run_here(&session.shared, Some(&session.client), request)?;
    if !covers_shard(session, &outcome) {
        return Ok(outcome);
    }
    let kv = session.shared.gate.kv()?;
    let command = (0..request.len()).map(|at| request.share(at)).collect();
    let asked = ClientsRequest { command, invalidations: None };
    for reply in boxed(kv.members.ask_others(&asked, outcome.missing_ids())).await {
        match reply {
            Ok((_, reply)) => {
                outcome.reply.count += reply.count;
                outcome.reply.lines += &reply.lines;
            }
            Err(cause) => outcome.missing.push(cause),
        }
    }
    if outcome.has_all_ids() {
        outcome.missing.clear();
    }
    Ok(outcome)
}

/// Whether the other members get the command too. A cluster client asks each node itself, unless it is behind the proxy.
fn covers_shard(session: &Session, here: &Outcome) -> bool {
    let has_chosen_node = session.is_cluster_mode() || here.is_for_one_node;
    let is_wanted = session.is_proxied || here.id_count.is_some() || !has_chosen_node;
    session.shared.has_peers && is_wanted && !here.has_all_ids()
}

/// `caller` is the client that has sent the command, if it is connected to this node.
fn run_here(shared: &Shared, caller: Option<&Client>, request: &Request<'_>) -> Result<Outcome, Failure> {
    if request.is(1, "UNBLOCK") {
        return unblock_here(shared, request);
    }
    let usage = if request.is(1, "KILL") { Usage::Kill } else { Usage::List };
    let has_only_address = usage == Usage::Kill && request.len() == 3;
    let filters = if has_only_address {
        Filters::of_address(request.word(2))
    } else {
        Filters::read(shared, request, usage)?
    };
    // Several nodes may have the same loopback address.
    let is_for_one_node = caller.is_some_and(|caller| filters.names_local_address(caller.local));
    let mut outcome = Outcome { id_count: filters.id_count(), is_for_one_node, ..Outcome::default() };
    let caller = caller.map(|caller| caller.id);
    for client in filters.select(shared, caller) {
        outcome.reply.count += 1;
        match usage {
            Usage::List => outcome.reply.lines += &(client.describe() + "\n"),
            Usage::Kill if Some(client.id) == caller => outcome.has_killed_caller = true,
            Usage::Kill => client.watch.close(),
        }
    }
    outcome.is_for_one_node |= has_only_address && outcome.reply.count > 0;
    Ok(outcome)
}

fn unblock_here(shared: &Shared, request: &Request<'_>) -> Result<Outcome, Failure> {
    let reason = match request.len() {
        3 => Unblock::Timeout,
        4 if request.is(3, "TIMEOUT") => Unblock::Timeout,
        4 if request.is(3, "ERROR") => Unblock::Error,
        4 => return Err(Failure::of("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")),
        _ => return Err(Failure::usage(request)),
    };
    let client = u64::try_from(request.integer(2)?).ok().and_then(|id| shared.clients.get(id));
    // No other member has a client of this node.
    let id_count = Some(usize::from(client.is_none()));
    let waiting = client.and_then(|client| client.unblock.lock().take());
    let count = u64::from(waiting.is_some_and(|waiting| waiting.send(reason).is_ok()));
    Ok(Outcome { reply: ClientsReply { count, lines: String::new() }, id_count, ..Outcome::default() })
}
