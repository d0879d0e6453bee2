//! [`Savepoint`]: the state of a connection before a transaction, for the case that the transaction does not run.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering::Relaxed;

use bytes::Bytes;

use crate::api::resp::control;
use crate::api::resp::session::{Labels, Replies, Session, Tracking};
use crate::engine::commands::{Call, Control, Output, Protocol, Requests};
use crate::model::{Database, Principal, Scope, Victims};
use crate::service::Consistency;

/// All that commands on the connection can change.
pub(super) struct Savepoint {
    database: Database,
    protocol: Protocol,
    login: Option<Principal>,
    labels: Labels,
    replies: Replies,
    is_readonly: bool,
    consistency: Consistency,
    no_touch: bool,
    victims: Victims,
    /// The options and the prefixes, once a command may change them.
    tracking: Option<(Option<Tracking>, Vec<Bytes>)>,
    /// The names of each scope, once a command may change them.
    subscriptions: Option<[BTreeSet<Bytes>; Scope::ALL.len()]>,
    /// Whether one of those subscriptions has ended, if only for a moment.
    has_gap: bool,
}

impl Savepoint {
    pub(super) fn new(session: &Session, protocol: Protocol) -> Savepoint {
        Savepoint {
            database: session.database,
            protocol,
            login: session.login,
            labels: session.client.labels.lock().clone(),
            replies: session.replies,
            is_readonly: session.client.is_readonly.load(Relaxed),
            consistency: session.consistency,
            victims: session.victims,
            no_touch: session.client.no_touch.load(Relaxed),
            tracking: None,
            subscriptions: None,
            has_gap: false,
        }
    }

    /// Saves the larger parts of the state that a command is about to change.
    pub(super) fn cover(&mut self, session: &Session, Call { spec, request }: &Call<'_>) {
        match spec.control {
            Some(Control::ClientTracking) if self.tracking.is_none() => {
                let prefixes = session.listening.as_ref().map(|own| own.listener.prefixes().to_vec());
                self.tracking = Some((session.tracking().copied(), prefixes.unwrap_or_default()));
            }
            Some(control @ (Control::Subscribe(scope) | Control::Unsubscribe(scope))) => {
                let all = || Scope::ALL.map(|scope| session.subscriptions(scope).cloned().collect());
                let Some(names) = self.subscriptions.get_or_insert_with(all).get(scope as usize) else {
                    return;
                };
                let is_ended = match request.len() {
                    1 => !names.is_empty(),
                    _ => request.words(1).any(|name| names.contains(name)),
                };
                self.has_gap |= control == Control::Unsubscribe(scope) && is_ended;
            }
            _ => {}
        }
    }

    /// Closes the connection after its replies if it may have missed a message.
    pub(super) async fn restore(self, session: &mut Session) {
        session.select(self.database);
        session.speak(self.protocol, &mut Output::default());
        (session.login, session.replies) = (self.login, self.replies);
        session.listening.iter().for_each(|own| own.listener.act_as(session.principal()));
        *session.client.labels.lock() = self.labels;
        session.set_readonly(self.is_readonly);
        session.consistency = self.consistency;
        session.victims = self.victims;
        session.client.no_touch.store(self.no_touch, Relaxed);
        session.is_closing |= self.has_gap;
        if let Some((tracking, prefixes)) = self.tracking {
            restore_tracking(session, tracking, prefixes).await;
        }
        if let Some(subscriptions) = self.subscriptions {
            end_other_subscriptions(session, &subscriptions).await;
        }
    }
}

async fn restore_tracking(session: &mut Session, tracking: Option<Tracking>, prefixes: Vec<Bytes>) {
    if let Some(own) = &mut session.listening {
        own.listener.stop_tracking();
        own.tracking = None;
    }
    if let Some(tracking) = tracking {
        let Ok(own) = session.listen().await else {
            session.is_closing = true;
            return;
        };
        own.listener.start_tracking(prefixes, tracking.origin);
        own.tracking = Some(tracking);
        // The client may have missed invalidations.
        own.listener.track_since(&[Bytes::new()], own.listener.mark());
    }
    session.note_listening();
}

async fn end_other_subscriptions(session: &mut Session, kept: &[BTreeSet<Bytes>]) {
    for (scope, kept) in Scope::ALL.into_iter().zip(kept) {
        let others = session.subscriptions(scope).filter(|name| !kept.contains(*name)).map(Bytes::as_ref);
        let requests = Requests::of(&[&b"unsubscribe"[..]].into_iter().chain(others).collect::<Vec<_>>());
        let Some(request) = requests.iter().next().filter(|request| request.len() > 1) else { continue };
        let ended = control::run(Control::Unsubscribe(scope), session, request, &mut Output::default()).await;
        session.is_closing |= ended.is_err();
    }
    if !session.client.is_subscribed() {
        session.client.mailbox.drop_messages();
    }
}
