//! A command that sets up a connection takes effect, or the connection closes.
//!
//! Redis never rejects SELECT or SUBSCRIBE because of its own state, so clients ignore their replies. After an error they would
//! use the wrong database, or hear nothing. All of them set a new connection up again. They reconnect at once, so a command waits
//! where that can help.

use super::pipeline::is_retried;
use super::state::Session;
use crate::engine::commands::{Control, Failure, Flags, Spec};
use crate::service::{Code, Error};

impl Session {
    /// Whether a command has to call [`Session::wait_for_start`].
    pub(crate) fn is_before_start(&self, spec: &Spec) -> bool {
        let waits = spec.flags.has(Flags::LOADING) && !spec.flags.has(Flags::NEVER_WAITS);
        waits && !self.shared.gate.has_started()
    }

    /// Waits until the node has its data and its accounts. A member gives up after a while, because its clients can use another.
    pub(crate) async fn wait_for_start(&mut self) -> Result<(), Error> {
        if let Some(error) = &self.pipeline.start_error {
            return Err(Error::clone(error));
        }
        loop {
            match self.shared.gate.wait_for_accounts().await {
                Ok(_) => return Ok(()),
                Err(_) if !self.shared.has_peers && self.shared.gate.kv().is_err() => {}
                Err(error) => {
                    self.pipeline.start_error = Some(Box::new(error.clone()));
                    return Err(error);
                }
            }
        }
    }

    /// Keeps the later commands from running as if this one had succeeded.
    pub(crate) fn note_failure(&mut self, spec: &Spec, failure: &Failure) {
        let is_caused_by_node = is_retried(failure.word()) || failure.code == Code::UnknownOutcome;
        self.is_closing |= is_caused_by_node && spec.flags.has(Flags::SETS_UP);
        self.watched.is_broken |= spec.control == Some(Control::Watch) && self.queue.is_none();
    }
}
