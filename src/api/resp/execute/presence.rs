//! [`Presence`]: tells a client that has given up from one that wants no reply.
//!
//! Both close the connection behind their requests. The first may since have written newer values elsewhere, so its writes
//! must not run. A close counts as giving up only if the connection finds it after a delay.

use tokio::time::Instant;

use crate::model::limits::MAX_UNCHECKED_DELAY;

/// The delays of one connection.
#[derive(Default)]
pub(crate) struct Presence {
    /// The start of the last command or batch, unless the socket has been empty since.
    last_step: Option<Instant>,
    is_delayed: bool,
    /// No further write of the connection runs.
    pub(super) has_given_up: bool,
}

impl Presence {
    /// Notes that the socket is empty, so the next request has not waited behind an earlier one.
    pub(crate) fn note_idle(&mut self) {
        self.last_step = None;
    }

    /// Notes that the next request has waited.
    pub(super) fn note_delay(&mut self) {
        self.is_delayed = true;
    }

    /// Begins a command or a batch. Returns whether it was delayed. A long pipeline that makes progress is not.
    pub(super) fn begin_step(&mut self, now: Instant) -> bool {
        let was_slow = self.last_step.replace(now).is_some_and(|last| now - last >= MAX_UNCHECKED_DELAY);
        std::mem::take(&mut self.is_delayed) || was_slow
    }
}
