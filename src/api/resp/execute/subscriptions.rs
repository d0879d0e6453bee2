//! Orders commands behind the changes of subscriptions: those of their own connection, and for a message those of all.

use crate::api::resp::session::Session;
use crate::engine::commands::{Control, Flags, Spec};

/// Whether a command needs [`keep_order`].
pub(super) fn affect(session: &Session, spec: &Spec) -> bool {
    is_change(spec)
        || session.pipeline.subscribing.is_some() && spec.control != Some(Control::Ping)
        || may_overtake(session, spec)
}

/// A change holds later messages back. Any other command completes the changes before it.
pub(super) async fn keep_order(session: &mut Session, spec: &Spec) {
    if is_change(spec) {
        if session.queue.is_none() && !session.is_stranger() {
            session
                .pipeline
                .subscribing
                .get_or_insert_with(|| session.shared.subscribing.begin(session.client.id));
        }
        return;
    }
    session.report_subscriptions().await;
    session.pipeline.subscribing = None;
    if may_overtake(session, spec) {
        session.pipeline.has_awaited_subscribers = true;
        session.shared.subscribing.wait().await;
    }
}

fn is_change(spec: &Spec) -> bool {
    matches!(spec.control, Some(Control::Subscribe(_) | Control::Unsubscribe(_)))
}

/// Whether a command may publish ahead of the subscriptions of other connections.
fn may_overtake(session: &Session, spec: &Spec) -> bool {
    (spec.flags.has(Flags::PUBLISHES) || spec.scripting.is_some())
        && !session.pipeline.has_awaited_subscribers
        && !session.shared.subscribing.is_empty()
}
