//! The seam between a script and the server that runs it.

use bytes::Bytes;

use crate::engine::commands::protocol::{Protocol, Requests};

/// The server, as a script sees it.
pub(crate) trait Host {
    /// Runs a command and returns one encoded reply, which may be an error reply. `Err` ends the script at once.
    fn call(&mut self, requests: Requests, protocol: Protocol) -> Result<Bytes, Stop>;

    /// Whether the user may run a command. `None` if there is no such command.
    fn is_allowed(&mut self, requests: Requests) -> Option<bool>;

    /// Fails if time is up or the script was killed. Must be cheap: it runs every few hundred instructions.
    fn check(&self) -> Result<(), Stop>;
}

/// The reason that a script was ended from outside. The caller rolls back its writes and writes the error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stop {
    /// The script passed its time limit.
    Time,
    /// The deadline of its request comes before that limit.
    Deadline,
    /// The node is stopping.
    Shutdown,
    /// The script delays the other batches of its round. It runs again in a round of its own.
    Yield,
    /// The script passed its memory limit.
    Memory,
    /// A client killed the script.
    Killed,
    /// The host cannot go on, or a defect occurred in the host or the interpreter.
    Host,
}
