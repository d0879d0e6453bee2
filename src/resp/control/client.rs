//! CLIENT: the list of connections, and their settings.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use super::connection::{checked, ok};
use crate::commands::{Failure, Output, Request};
use crate::resp::session::{Client, DEFAULT_USER, Replies, Session, Unblock};

pub(super) fn id(session: &Session, output: &mut Output) -> Result<(), Failure> {
    output.integer(session.client.id as i64);
    Ok(())
}

pub(super) fn name(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let name = session.client.labels.lock().name.clone();
    if name.is_empty() {
        output.null();
    } else {
        output.bulk(name.as_bytes());
    }
    Ok(())
}

pub(super) fn set_name(session: &Session, request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    session.client.labels.lock().name = checked(request.word(2), "Client names")?;
    ok(output)
}

pub(super) fn set_info(session: &Session, request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    let option = String::from_utf8_lossy(request.word(2)).to_lowercase();
    let mut labels = session.client.labels.lock();
    let place = match option.as_str() {
        "lib-name" => &mut labels.library,
        "lib-ver" => &mut labels.version,
        _ => return Err(Failure::new(format!("ERR Unrecognized option '{option}'"))),
    };
    *place = checked(request.word(3), &option)?;
    drop(labels);
    ok(output)
}

pub(super) fn info(session: &Session, output: &mut Output) -> Result<(), Failure> {
    output.text(&format!("{}\n", session.client.describe()));
    Ok(())
}

/// Reads `ON` or `OFF`.
fn switch(request: &Request<'_>) -> Result<bool, Failure> {
    let is_on = request.is(2, "ON");
    if is_on || request.is(2, "OFF") { Ok(is_on) } else { Err(Failure::SYNTAX) }
}

/// Nothing depends on it: the memory budget treats all connections alike.
pub(super) fn no_evict(request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    switch(request)?;
    ok(output)
}

pub(super) fn no_touch(session: &Session, request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    session.client.no_touch.store(switch(request)?, Relaxed);
    ok(output)
}

pub(super) fn reply(
    session: &mut Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    session.replies = match () {
        () if request.is(2, "ON") => {
            session.replies = Replies::On;
            return ok(output);
        }
        () if request.is(2, "OFF") => Replies::Off,
        // Without replies there is none to skip.
        () if request.is(2, "SKIP") && session.replies == Replies::Off => Replies::Off,
        () if request.is(2, "SKIP") => Replies::SkipNext,
        () => return Err(Failure::SYNTAX),
    };
    Ok(())
}

pub(super) fn pause(session: &Session, request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    let only_writes = match request.len() {
        3 => false,
        4 if request.is(3, "WRITE") => true,
        4 if request.is(3, "ALL") => false,
        4 => return Err(Failure::of("ERR CLIENT PAUSE mode must be WRITE or ALL")),
        _ => return Err(Failure::usage(request)),
    };
    let timeout =
        request.integer(2).map_err(|_| Failure::of("ERR timeout is not an integer or out of range"))?;
    let millis = u64::try_from(timeout).map_err(|_| Failure::of("ERR timeout is negative"))?;
    session.shared.pause.begin(Duration::from_millis(millis.min(u64::from(u32::MAX))), only_writes);
    ok(output)
}

pub(super) fn unpause(session: &Session, output: &mut Output) -> Result<(), Failure> {
    session.shared.pause.end();
    ok(output)
}

pub(super) fn unblock(session: &Session, request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    let reason = match request.len() {
        3 => Unblock::Timeout,
        4 if request.is(3, "TIMEOUT") => Unblock::Timeout,
        4 if request.is(3, "ERROR") => Unblock::Error,
        4 => return Err(Failure::of("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")),
        _ => return Err(Failure::usage(request)),
    };
    let client = u64::try_from(request.integer(2)?).ok().and_then(|id| session.shared.clients.get(id));
    let waiting = client.and_then(|client| client.unblock.lock().take());
    output.integer(i64::from(waiting.is_some_and(|waiting| waiting.send(reason).is_ok())));
    Ok(())
}

pub(super) fn list(session: &Session, request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    let mut clients = session.shared.clients.list();
    match request.len() {
        2 => {}
        4 if request.is(2, "TYPE") => {
            let is_of_type = client_type(request.word(3))?;
            clients.retain(|client| is_of_type(client));
        }
        4.. if request.is(2, "ID") => {
            let ids = (3..request.len())
                .map(|at| request.integer(at).map_err(|_| Failure::of("ERR Invalid client ID")))
                .collect::<Result<Vec<_>, _>>()?;
            clients.retain(|client| ids.contains(&(client.id as i64)));
        }
        _ => return Err(Failure::SYNTAX),
    }
    let lines: String = clients.iter().map(|client| format!("{}\n", client.describe())).collect();
    output.text(&lines);
    Ok(())
}

/// The test for a type of connections.
fn client_type(kind: &[u8]) -> Result<fn(&Client) -> bool, Failure> {
    let kind = String::from_utf8_lossy(kind).to_lowercase();
    match kind.as_str() {
        "normal" => Ok(|client| !client.is_subscribed()),
        "pubsub" => Ok(Client::is_subscribed),
        "master" | "replica" | "slave" => Ok(|_| false),
        _ => Err(Failure::new(format!("ERR Unknown client type '{kind}'"))),
    }
}

/// Selects the connections to end.
#[derive(Default)]
struct Choice {
    id: Option<u64>,
    remote: Option<String>,
    local: Option<String>,
    user: Option<String>,
    is_of_type: Option<fn(&Client) -> bool>,
    with_me: bool,
}

impl Choice {
    fn read(request: &Request<'_>) -> Result<Choice, Failure> {
        let mut choice = Choice::default();
        for at in (2..request.len()).step_by(2) {
            if at + 1 == request.len() {
                return Err(Failure::SYNTAX);
            }
            choice.add(request, at)?;
        }
        Ok(choice)
    }

    fn add(&mut self, request: &Request<'_>, at: usize) -> Result<(), Failure> {
        let value = request.word(at + 1);
        let text = || Some(String::from_utf8_lossy(value).into_owned());
        match () {
            () if request.is(at, "ID") => {
                let id = request.integer(at + 1).ok().filter(|id| *id > 0);
                let id = id.ok_or(Failure::of("ERR client-id should be greater than 0"))?;
                self.id = Some(id as u64);
            }
            () if request.is(at, "ADDR") => self.remote = text(),
            () if request.is(at, "LADDR") => self.local = text(),
            () if request.is(at, "TYPE") => self.is_of_type = Some(client_type(value)?),
            () if request.is(at, "USER") => self.user = text(),
            () if request.is(at, "SKIPME") && request.is(at + 1, "YES") => self.with_me = false,
            () if request.is(at, "SKIPME") && request.is(at + 1, "NO") => self.with_me = true,
            () => return Err(Failure::SYNTAX),
        }
        Ok(())
    }

    fn has(&self, client: &Client) -> bool {
        let is = |wanted: &Option<String>, address: Option<SocketAddr>| {
            wanted.as_ref().is_none_or(|wanted| address.is_some_and(|address| address.to_string() == *wanted))
        };
        let user = client.labels.lock().user.clone();
        self.is_of_type.is_none_or(|is_of_type| is_of_type(client))
            && self.user.as_deref().is_none_or(|wanted| wanted == user.as_deref().unwrap_or(DEFAULT_USER))
            && self.id.is_none_or(|id| id == client.id)
            && is(&self.remote, client.remote)
            && is(&self.local, Some(client.local))
    }
}

pub(super) fn kill(session: &mut Session, request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    let is_old_form = request.len() == 3;
    let choice = match is_old_form {
        true => {
            let remote = Some(String::from_utf8_lossy(request.word(2)).into_owned());
            Choice { remote, with_me: true, ..Choice::default() }
        }
        false => Choice::read(request)?,
    };
    if let Some(user) = &choice.user
        && user != DEFAULT_USER
        && !session.shared.gate.kv()?.has_user(user)
    {
        return Err(Failure::new(format!("ERR No such user '{user}'")));
    }
    let me = Arc::clone(&session.client);
    let clients = session.shared.clients.list();
    let chosen: Vec<_> = clients
        .into_iter()
        .filter(|client| choice.has(client) && (choice.with_me || client.id != me.id))
        .collect();
    for client in &chosen {
        if client.id == me.id {
            // This client still gets its reply.
            session.is_closing = true;
        } else {
            client.watch.close();
        }
    }
    match (is_old_form, chosen.len()) {
        (true, 0) => Err(Failure::of("ERR No such client")),
        (true, _) => ok(output),
        (false, count) => {
            output.count(count);
            Ok(())
        }
    }
}
