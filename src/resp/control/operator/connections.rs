//! CLIENT LIST and CLIENT KILL.

use super::filter::{Filters, Usage};
use crate::commands::{Failure, Output, Request};
use crate::resp::control::connection::ok;
use crate::resp::session::Session;

pub(crate) fn list(session: &Session, request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    let clients = Filters::read(session, request, Usage::List)?.select(session);
    let lines: String = clients.iter().map(|client| client.describe() + "\n").collect();
    output.text(&lines);
    Ok(())
}

pub(crate) fn kill(session: &mut Session, request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    let is_old_form = request.len() == 3;
    let filters = if is_old_form {
        Filters::of_address(request.word(2))
    } else {
        Filters::read(session, request, Usage::Kill)?
    };
    let chosen = filters.select(session);
    for client in &chosen {
        if client.id == session.client.id {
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
