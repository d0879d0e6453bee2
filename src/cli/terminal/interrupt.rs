//! The signals that ask a command to end early.

use tokio::signal::unix::{Signal, SignalKind, signal};

/// Ctrl-C and SIGTERM. One listener serves all phases of a command, so that no signal is lost between two of them.
pub(crate) struct Interrupt([Signal; 2]);

impl Interrupt {
    /// From now on, these signals no longer end the process.
    pub(crate) fn listen() -> std::io::Result<Interrupt> {
        Ok(Interrupt([signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?]))
    }

    pub(crate) async fn recv(&mut self) {
        let [interrupt, terminate] = &mut self.0;
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
        }
    }
}
