//! PING and other commands on the connection itself.

use crate::api::resp::session::Session;
use crate::engine::commands::{Failure, Output, Request, pong};

/// Longest name that a client may give itself.
const MAX_NAME_BYTES: usize = 1_024;

/// A name without spaces and control characters: it stands in lines of CLIENT LIST.
pub(super) fn checked(name: &[u8], what: &str) -> Result<String, Failure> {
    let is_plain = name.len() <= MAX_NAME_BYTES && name.iter().all(|byte| (b'!'..=b'~').contains(byte));
    if !is_plain {
        let text = format!("ERR {what} cannot contain spaces, newlines or special characters.");
        return Err(Failure::new(text));
    }
    Ok(String::from_utf8_lossy(name).into_owned())
}

pub(super) fn ok(output: &mut Output) -> Result<(), Failure> {
    output.simple("OK");
    Ok(())
}

pub(super) fn ping(session: &mut Session, request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    session.has_pinged = true;
    session.shared.gate.loaded()?;
    if !session.is_subscriber() || request.len() > 2 {
        return pong(request, output);
    }
    output.array(2);
    output.bulk(b"pong");
    output.bulk(request.word(1));
    Ok(())
}

pub(super) fn echo(request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    output.value(&request.share(1));
    Ok(())
}

pub(super) fn select(
    session: &mut Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    session.select(request.args(1).database()?);
    ok(output)
}

pub(super) fn quit(session: &mut Session, output: &mut Output) -> Result<(), Failure> {
    session.is_closing = true;
    ok(output)
}

pub(super) fn reset(session: &mut Session, output: &mut Output) -> Result<(), Failure> {
    session.reset(output);
    output.simple("RESET");
    Ok(())
}

/// READONLY and READWRITE.
pub(super) fn choose_consistency(
    session: &mut Session,
    is_readonly: bool,
    output: &mut Output,
) -> Result<(), Failure> {
    session.set_readonly(is_readonly);
    ok(output)
}
