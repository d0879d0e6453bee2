//! ACL LOG, and the recording of its entries.

use crate::api::resp::control::connection::ok;
use crate::api::resp::session::{DEFAULT_USER, Denied, REDACTED, Session};
use crate::engine::commands::{Call, Failure, Output, Refusal, Request, Terms};
use crate::model::limits::MAX_PATTERN_BYTES;
use crate::platform::clock::{Clock, SystemClock};
use crate::service::{Code, Error, Executed};

const DEFAULT_COUNT: usize = 10;

pub(crate) fn list(session: &Session, request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    let denials = &session.shared.clients.denials;
    let count = match request.len() {
        2 => DEFAULT_COUNT,
        3 if request.is(2, "RESET") => {
            denials.clear();
            return ok(output);
        }
        3 => usize::try_from(request.integer(2)?).unwrap_or(0),
        _ => return Err(Failure::usage(request)),
    };
    let (entries, now) = (denials.latest(count), SystemClock.wall());
    let shows_names = session.shared.gate.kv()?.access.reads_all_keys(&session.principal());
    output.array(entries.len());
    for entry in entries {
        let Denied { reason, context, object, user } = &entry.denied;
        let is_hidden = !shows_names && ["key", "channel"].contains(reason);
        output.map(10);
        output.bulk(b"count");
        output.integer(entry.count as i64);
        let texts = [
            ("reason", reason.as_bytes()),
            ("context", context.as_bytes()),
            ("object", if is_hidden { REDACTED } else { object.as_slice() }),
            ("username", user.as_bytes()),
        ];
        for (name, text) in texts {
            output.bulk(name.as_bytes());
            output.bulk(text);
        }
        output.bulk(b"age-seconds");
        output.double(now.millis_since(entry.updated_at) as f64 / 1e3);
        output.bulk(b"client-info");
        output.bulk(entry.client.as_bytes());
        let numbers = [
            ("entry-id", entry.id),
            ("timestamp-created", entry.created_at.0),
            ("timestamp-last-updated", entry.updated_at.0),
        ];
        for (name, number) in numbers {
            output.bulk(name.as_bytes());
            output.integer(number as i64);
        }
    }
    Ok(())
}

/// Records the commands on keys that the service has denied.
pub(crate) fn note_denials(
    session: &Session,
    calls: &[Call<'_>],
    terms: &Terms,
    result: &Result<Executed, Error>,
) {
    let is_denial = |(_, code): (usize, Code)| code == Code::Forbidden;
    match result {
        Ok(Executed::Evaluated(replies)) if replies.failures.iter().copied().any(is_denial) => {
            let is_denied =
                |n: &usize| *n < replies.len() && replies.failures_in(replies.range(*n)).any(is_denial);
            for unit in terms.units(calls.len()) {
                for n in unit.range.clone().filter(is_denied) {
                    match replies.abortion(&unit) {
                        Some(_) => {
                            note_first(session, calls.get(unit.range.clone()).unwrap_or_default(), true)
                        }
                        None => calls.get(n).into_iter().for_each(|call| note(session, call, unit.is_atomic)),
                    }
                }
            }
        }
        // A pipeline that is denied as a whole runs again in parts.
        Err(Error::Forbidden) if terms.is_atomic || calls.len() == 1 => {
            note_first(session, calls, terms.is_atomic)
        }
        _ => {}
    }
}

/// Records the command for which all of `calls` were denied.
fn note_first(session: &Session, calls: &[Call<'_>], is_atomic: bool) {
    let Ok(kv) = session.shared.gate.kv() else { return };
    let denied = calls.iter().find(|call| kv.access.command_refusal(&session.principal(), call).is_some());
    if let Some(call) = denied.or_else(|| calls.iter().find(|call| call.spec.scripting.is_some())) {
        note(session, call, is_atomic);
    }
}

/// Records a denied command.
pub(crate) fn note(session: &Session, call: &Call<'_>, is_in_multi: bool) {
    let Ok(kv) = session.shared.gate.kv() else { return };
    let (name, context) = (call.spec.name.as_bytes(), if is_in_multi { "multi" } else { "toplevel" });
    let (reason, context, object) = match kv.access.command_refusal(&session.principal(), call) {
        Some(Refusal::Command) => ("command", context, name),
        Some(Refusal::Key(key)) => ("key", context, key),
        Some(Refusal::Channel(channel)) => ("channel", context, channel),
        // The command has opened a key that it does not declare. The reply does not name that key.
        None => ("key", if call.spec.scripting.is_some() { "lua" } else { context }, name),
    };
    let object = object.get(..MAX_PATTERN_BYTES).unwrap_or(object).to_vec();
    let user = session.client.labels.lock().user.clone().unwrap_or_else(|| DEFAULT_USER.to_owned());
    add(session, Denied { reason, context, object, user });
}

/// Records a failed login. An unknown name is hidden, because it may be a password in the wrong place.
pub(crate) fn note_login(session: &Session, name: Option<&[u8]>) {
    let name = name.map_or(DEFAULT_USER.into(), String::from_utf8_lossy);
    let is_known = name == DEFAULT_USER || session.shared.gate.kv().is_ok_and(|kv| kv.has_user(&name));
    let user = if is_known { name.to_lowercase() } else { "(unknown)".to_owned() };
    add(session, Denied { reason: "auth", context: "toplevel", object: b"AUTH".to_vec(), user });
}

fn add(session: &Session, denied: Denied) {
    session.shared.clients.denials.add(denied, session.client.describe(), SystemClock.wall());
}
