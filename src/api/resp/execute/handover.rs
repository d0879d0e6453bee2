//! Moves the busy clients of a stopping node to other nodes, without an error.
//!
//! A close in place of a reply leaves the outcome unknown, and workers then sleep or strand a job. So the close arrives
//! together with a reply. A pool finds it before it uses the connection again, and opens a new one.
//!
//! That works only where the client returns the connection to its pool. All others close at the end of the drain.

use super::outlet::Outlet;
use super::sink::Sink;
use crate::api::resp::session::Session;
use crate::engine::commands::{Control, Spec};

/// Ends the connection with the replies that are about to be sent, if the node stops and the client has finished a step
/// of its work with the command `last`.
pub(super) async fn close_behind_reply(session: &mut Session, last: &Spec, outlet: &mut Outlet<'_>) {
    if !is_due(session) || !ends_step(last) {
        return;
    }
    // The rest of a pipeline may be on its way. A held pop does not wait for it, because its client could leave unnoticed.
    let has_more =
        if session.open_pop.is_some() { outlet.has_input() } else { outlet.has_more_input().await };
    if !has_more && let Sink::Socket(stream) = &outlet.sink {
        stream.cork();
        session.is_closing = true;
    }
}

/// Whether the client should go to another node, and would lose nothing. One on a Unix socket knows no other node.
pub(super) fn is_due(session: &Session) -> bool {
    session.shared.gate.sends_clients_away()
        && session.client.remote.is_some()
        && session.queue.is_none()
        && session.watched.versions.is_empty()
        && !session.client.is_subscribed()
}

/// Waits until the node stops and the handover [is due](is_due).
pub(super) async fn due(session: &Session) {
    session.shared.gate.drained().await;
    if !is_due(session) {
        std::future::pending::<()>().await;
    }
}

/// Clients send their next command unchecked after a handshake, a PING or the loading of a script.
fn ends_step(spec: &Spec) -> bool {
    matches!(spec.control, None | Some(Control::Exec)) && !spec.name.starts_with("script|")
}
