//! Converts a backup into an RDB file while it is read.

use bytes::Bytes;
use tokio::runtime::Handle;
use tokio::sync::mpsc;

use super::stream::{Backup, PIECE_BYTES, send};
use crate::engine::rdb::{Dialect, Writer};
use crate::model::ClockOffset;
use crate::platform::boxed::spawn_blocking;
use crate::storage::snapshot::{self, Content, stream_contents};

/// In memory, a collection takes less than this many times its size in the backup.
const COLLECTION_FACTOR: u64 = 5;

impl Backup {
    /// The pieces of the RDB file. An empty piece follows the last one; without it the file is incomplete.
    pub(crate) fn into_rdb(self, offset: ClockOffset, spare_memory_bytes: u64) -> mpsc::Receiver<Bytes> {
        let (sender, pieces) = mpsc::channel(1);
        // The task ends by itself: with the backup, with its reader, or when the reader stalls.
        drop(spawn_blocking(move || match convert(self, offset, spare_memory_bytes, &sender) {
            Ok(()) | Err(snapshot::Error::Cancelled) => {}
            Err(snapshot::Error::NoSpace { .. }) => tracing::warn!(
                "an RDB export was aborted: a collection does not fit into the free memory; use `kvorum export`"
            ),
            Err(error) => tracing::warn!(%error, "an RDB export was aborted"),
        }));
        pieces
    }
}

fn convert(
    mut backup: Backup,
    offset: ClockOffset,
    spare_bytes: u64,
    sender: &mpsc::Sender<Bytes>,
) -> Result<(), snapshot::Error> {
    let length = backup.taken().bytes;
    let pieces = std::iter::from_fn(move || Handle::current().block_on(backup.next()));
    let deliver = |piece: &[u8]| Handle::current().block_on(send(sender, Bytes::copy_from_slice(piece)));
    let mut write = |piece: &[u8]| match piece.chunks(PIECE_BYTES).all(deliver) {
        true => Ok(()),
        false => Err(snapshot::Error::Cancelled),
    };
    let mut writer = Writer::new(Dialect::Common, offset, &mut write);
    stream_contents(length, pieces, spare_bytes / COLLECTION_FACTOR, &mut |content| match content {
        Content::AnnounceCluster(is_on) => writer.announce_cluster(is_on).is_ok(),
        // The writer has the present one.
        Content::ClockOffset(_) => true,
        Content::Library(source) => writer.library(source).is_ok(),
        Content::Entry(database, key, entry) => writer.entry(database, key, &entry).is_ok(),
    })?;
    writer.finish()?;
    if deliver(&[]) { Ok(()) } else { Err(snapshot::Error::Cancelled) }
}
