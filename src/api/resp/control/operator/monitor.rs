//! MONITOR: shows the commands of this node's Redis clients.
//!
//! The client joins the hub as a subscriber does. So the hub closes it when it reads too slowly, when it loses its
//! right, or when the node can no longer learn of that.

use std::sync::atomic::Ordering::Relaxed;

use crate::api::resp::control::connection::ok;
use crate::api::resp::session::Session;
use crate::engine::commands::{Call, Control, Failure, Flags, Output, named};

pub(crate) async fn start(session: &mut Session, output: &mut Output) -> Result<(), Failure> {
    session.shared.gate.kv()?.access.administers_by(&session.principal(), named(b"monitor")).await?;
    session.join_hub()?.listener.start_monitor();
    session.client.is_monitor.store(true, Relaxed);
    ok(output)
}

pub(crate) fn is_monitored(session: &Session) -> bool {
    session.shared.gate.kv().is_ok_and(|kv| kv.subscriptions.is_monitored())
}

/// Shows commands of a connection. As in Redis, denied commands and those for admins are left out; the second rule
/// hides the passwords of ACL SETUSER and CONFIG SET.
pub(crate) fn show(session: &Session, calls: &[Call<'_>]) {
    let Some(kv) = session.shared.gate.kv().ok().filter(|kv| kv.subscriptions.is_monitored()) else { return };
    let (source, principal) = (session.client.address(), session.principal());
    for call in calls {
        if !call.spec.flags.has(Flags::ADMIN) && kv.access.command_refusal(&principal, call).is_none() {
            kv.subscriptions.show_monitors(&source, &call.request, |at| is_secret(call, at));
        }
    }
}

/// Whether a word may be a credential, also in a command with wrong syntax.
fn is_secret(Call { spec, request }: &Call<'_>, at: usize) -> bool {
    match spec.control {
        Some(Control::Auth) => at > 0,
        Some(Control::Hello) => {
            let follows_auth = |distance| at > distance && request.is(at - distance, "AUTH");
            let is_option = request.is(at, "AUTH") || request.is(at, "SETNAME");
            match at {
                0 => false,
                1 => !matches!(request.word(1), b"2" | b"3"),
                _ => follows_auth(1) || follows_auth(2) || !(is_option || request.is(at - 1, "SETNAME")),
            }
        }
        _ => false,
    }
}
