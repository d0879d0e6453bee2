//! The progress of the commands that a client has sent without waiting for a reply.

use super::subscribing::SubscribingGuard;
use crate::engine::commands::{Control, Spec};
use crate::service::Error;

/// The pipeline of a connection. It may span several reads of the socket.
#[derive(Debug, Default)]
pub(crate) struct Pipeline {
    /// Whether parsed commands are yet to run.
    pub(crate) is_running: bool,
    /// Whether the running command is part of a transaction.
    pub(crate) is_in_exec: bool,
    /// Whether a tracked command may read keys that it does not declare.
    pub(crate) tracks_other_keys: bool,
    /// Whether one of its commands may have written.
    pub(crate) has_written: bool,
    /// Set from a change of its subscriptions until another command or the end of its input.
    pub(crate) subscribing: Option<SubscribingGuard>,
    /// Whether such changes have passed a read barrier, and are yet to be reported.
    pub(crate) has_barrier: bool,
    /// Whether the parsed commands have waited for the subscriptions of other connections.
    pub(crate) has_awaited_subscribers: bool,
    /// Set if one of the parsed commands has waited in vain for the start of the node. The others do not wait again.
    pub(super) start_error: Option<Box<Error>>,
}

/// Whether clients send a command again after an error with this word. Such a command has not run.
pub(crate) fn is_retried(word: &[u8]) -> bool {
    matches!(word, b"TRYAGAIN" | b"CLUSTERDOWN" | b"LOADING")
}

impl Pipeline {
    /// Begins the commands of one read of the socket.
    pub(crate) fn begin(&mut self) {
        self.is_running = true;
        self.has_awaited_subscribers = false;
        self.start_error = None;
    }

    /// Records commands that ran, each with the first word of its error if it failed.
    pub(super) fn record(&mut self, commands: &[(&'static Spec, Option<&[u8]>)]) {
        self.has_written |= commands.iter().any(|(spec, error)| {
            (spec.may_write() || spec.control == Some(Control::Exec)) && !error.is_some_and(is_retried)
        });
    }
}
