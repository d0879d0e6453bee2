//! Passes the bytes of a streamed snapshot from its writer to its reader. Both ends block.
//!
//! The reader grants each piece in advance, so that the writer can wait with a timeout.

use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::time::Duration;

use bytes::{Buf, Bytes};
use parking_lot::Mutex;

use super::error::Error;

/// How many pieces the writer may be ahead.
const MAX_PIECES_AHEAD: usize = 2;

/// How often a writer that waits for its reader does its other work.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// The end of the writer.
pub(super) struct Inlet {
    pieces: SyncSender<Vec<u8>>,
    grants: Receiver<()>,
}

/// The end of the reader.
#[derive(Debug)]
pub(super) struct Outlet {
    /// The lock only makes the receiver `Sync`.
    pieces: Mutex<Receiver<Vec<u8>>>,
    grants: SyncSender<()>,
    rest: Bytes,
}

pub(super) fn pipe() -> (Inlet, Outlet) {
    let (sender, pieces) = sync_channel(MAX_PIECES_AHEAD);
    let (granter, grants) = sync_channel(MAX_PIECES_AHEAD);
    while granter.try_send(()).is_ok() {}
    let outlet = Outlet { pieces: Mutex::new(pieces), grants: granter, rest: Bytes::new() };
    (Inlet { pieces: sender, grants }, outlet)
}

impl Inlet {
    /// Calls `meanwhile` at intervals while the reader is behind. [`Error::Cancelled`] if the reader is gone.
    pub(super) fn send(
        &self,
        piece: Vec<u8>,
        meanwhile: impl Fn() -> Result<(), Error>,
    ) -> Result<(), Error> {
        while self.grants.recv_timeout(CHECK_INTERVAL) == Err(RecvTimeoutError::Timeout) {
            meanwhile()?;
        }
        self.pieces.send(piece).map_err(|_| Error::Cancelled)
    }
}

impl Outlet {
    /// Fills the whole buffer. [`Error::Cancelled`] if the writer has ended before.
    pub(super) fn read(&mut self, mut buffer: &mut [u8]) -> Result<(), Error> {
        while !buffer.is_empty() {
            if self.rest.is_empty() {
                self.rest = self.pieces.get_mut().recv().map_err(|_| Error::Cancelled)?.into();
                _ = self.grants.try_send(());
            }
            let (now, later) = buffer.split_at_mut(buffer.len().min(self.rest.len()));
            self.rest.copy_to_slice(now);
            buffer = later;
        }
        Ok(())
    }
}
