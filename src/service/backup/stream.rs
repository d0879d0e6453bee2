//! Hands out a backup in pieces.
//!
//! ```text
//! file --read off the runtime--> task --channel of one piece--> front-end --> client
//! ```
//!
//! A slow client holds three pieces at most (in the task, in the channel, in the front-end) and no lock. The task ends
//! if a client takes no piece for [`STALLED`], or with the next piece if the client has gone away. Either way it frees
//! the file and the place among the backups.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::mpsc;

use crate::platform::boxed::{boxed, spawn_blocking};
use crate::raft::{self, Taken};

/// Length of a piece.
pub(super) const PIECE_BYTES: usize = 128 << 10;

/// How long a client may take no piece.
const STALLED: Duration = Duration::from_secs(60);

/// A backup that is being read.
#[derive(Debug)]
pub(crate) struct Backup {
    taken: Taken,
    left: u64,
    pieces: mpsc::Receiver<Bytes>,
}

impl Backup {
    /// Begins to hand out a backup. On a runtime only.
    pub(super) fn begin(backup: raft::Backup) -> Backup {
        let (stream, sender) = Backup::channel(*backup.taken());
        // The task ends by itself: with the backup, with its reader, or when the reader stalls.
        tokio::spawn(boxed(hand_out(backup, sender)));
        stream
    }

    /// A backup of `taken.bytes`, and the sender of its pieces.
    pub(super) fn channel(taken: Taken) -> (Backup, mpsc::Sender<Bytes>) {
        let (sender, pieces) = mpsc::channel(1);
        (Backup { taken, left: taken.bytes, pieces }, sender)
    }

    /// Describes the snapshot. With several shards it describes that of shard 0, and `bytes` is the length of the whole.
    pub(crate) fn taken(&self) -> &Taken {
        &self.taken
    }

    /// The next piece; `None` after the last one.
    ///
    /// # Errors
    /// The rest cannot be read. The pieces so far are useless.
    pub(crate) async fn next(&mut self) -> Option<io::Result<Bytes>> {
        if self.left == 0 {
            return None;
        }
        let Some(piece) = self.pieces.recv().await else {
            self.left = 0;
            return Some(Err(io::Error::other("the backup was interrupted")));
        };
        self.left -= piece.len() as u64;
        Some(Ok(piece))
    }
}

/// Sends piece after piece, until the end or a failed send.
async fn hand_out(mut backup: raft::Backup, sender: mpsc::Sender<Bytes>) {
    loop {
        let read = spawn_blocking(move || backup.next(PIECE_BYTES).map(|piece| (backup, piece)));
        let piece = match read.await {
            Ok(Ok((back, piece))) => {
                backup = back;
                Bytes::from(piece)
            }
            Ok(Err(error)) => return tracing::error!(%error, "a backup could not be read completely"),
            // The runtime is ending.
            Err(_) => return,
        };
        if piece.is_empty() || !send(&sender, piece).await {
            return;
        }
    }
}

/// Returns whether the client is still reading.
pub(super) async fn send(sender: &mpsc::Sender<Bytes>, piece: Bytes) -> bool {
    let sent = sender.send_timeout(piece, STALLED).await;
    if let Err(mpsc::error::SendTimeoutError::Timeout(_)) = sent {
        tracing::warn!("a backup was aborted: its client read nothing for {STALLED:?}");
    }
    sent.is_ok()
}
