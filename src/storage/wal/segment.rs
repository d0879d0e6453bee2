//! A segment file. It is complete before it gets its name. One thread writes it, and many read it.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::platform::disk::{Disk, File, TEMPORARY};
use crate::platform::system::fill_random;

use super::error::Error;
use super::head::{Head, path_of};
use super::layout::{HEAD, SECTOR};
use super::record;
use super::values::Identity;

/// An open segment.
#[derive(Debug)]
pub(super) struct Segment {
    pub(super) head: Head,
    pub(super) path: PathBuf,
    pub(super) file: Arc<dyn File>,
}

/// The plan for a new segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Plan {
    pub(super) sequence: u32,
    pub(super) previous_id: u64,
    pub(super) length: u32,
}

impl Plan {
    /// The length of a segment that must hold a record with this payload after its opening records: the usual
    /// one, or more.
    pub(super) fn length_for(usual: u64, opening: u64, payload: usize) -> u32 {
        // Includes room for the closing records, and for the Synced records of several restarts.
        let needed = u64::from(HEAD) + opening + record::size(payload) + END_SIZE + 16 * record::size(0);
        let length = usual.max(needed.next_multiple_of(u64::from(SECTOR)));
        u32::try_from(length).expect("segment and payload sizes are bounded far below 4 GiB")
    }
}

/// Zeros are written into a new segment in pieces of this size.
pub(super) const FILL_PIECE_BYTES: u64 = 1 << 20;

/// Room that stays free for the SegmentEnd.
pub(super) const END_SIZE: u64 = record::size(16);

impl Segment {
    /// Creates the segment under a temporary name, fills it with zeros, syncs it, renames it and syncs the
    /// directory. Replaces an unused segment with the same name. `may_go_on` is called before each of several pieces of
    /// zeros. If it returns `false`, the rest of the segment stays allocated and unwritten.
    ///
    /// # Errors
    /// [`Error::NoSpace`] or [`Error::Io`]. The next attempt replaces any leftover.
    pub(super) fn create(
        disk: &dyn Disk,
        dir: &Path,
        identity: Identity,
        plan: Plan,
        may_go_on: &dyn Fn() -> bool,
    ) -> Result<Segment, Error> {
        let path = path_of(dir, plan.sequence);
        let temporary = temporary_of(&path);
        let head = Head {
            identity,
            sequence: plan.sequence,
            id: random_id(&path)?,
            length: plan.length,
            previous_id: plan.previous_id,
        };
        let made = write_new(disk, &temporary, &head, may_go_on);
        if made.is_err() {
            // Frees the reserved blocks. If this fails, the next start removes the file.
            let _leftover = disk.remove(&temporary);
        }
        let file = made?;
        disk.rename(&temporary, &path).map_err(|error| Error::io("rename to", &path, error))?;
        disk.sync_dir(dir).map_err(|error| Error::io("sync directory", dir, error))?;
        Ok(Segment { head, path, file })
    }

    /// Opens the segment with this head, which was read before.
    pub(super) fn open(disk: &dyn Disk, dir: &Path, head: Head) -> Result<Segment, Error> {
        let path = path_of(dir, head.sequence);
        let file = disk.open(&path).map_err(|error| Error::io("open", &path, error))?;
        Ok(Segment { head, path, file })
    }
}

fn temporary_of(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(TEMPORARY);
    PathBuf::from(name)
}

fn write_new(
    disk: &dyn Disk,
    path: &Path,
    head: &Head,
    may_go_on: &dyn Fn() -> bool,
) -> Result<Arc<dyn File>, Error> {
    let failed = |operation| move |error| Error::io(operation, path, error);
    if disk.exists(path).map_err(failed("look for"))? {
        disk.remove(path).map_err(failed("remove"))?;
    }
    let file = disk.create(path).map_err(failed("create"))?;
    file.allocate(u64::from(head.length)).map_err(failed("allocate"))?;
    file.write_at(0, &head.encode()).map_err(failed("write"))?;
    fill(file.as_ref(), u64::from(head.length), may_go_on).map_err(failed("fill"))?;
    file.sync_all().map_err(failed("sync"))?;
    Ok(file)
}

/// Writes zeros behind the head. The first write to an allocated block changes metadata, and the next
/// `fdatasync` has to write that too. Here this happens before the log uses the segment.
///
/// Each piece is synced by itself, so that syncs of the log never wait for the whole segment.
fn fill(file: &dyn File, length: u64, may_go_on: &dyn Fn() -> bool) -> io::Result<()> {
    let zeros = vec![0; FILL_PIECE_BYTES.min(length) as usize];
    let mut at = u64::from(HEAD);
    while at < length && (length <= FILL_PIECE_BYTES || may_go_on()) {
        let piece = FILL_PIECE_BYTES.min(length - at);
        file.write_at(at, zeros.get(..piece as usize).unwrap_or_default())?;
        at += piece;
        if at < length {
            file.sync_data()?;
        }
    }
    Ok(())
}

fn random_id(path: &Path) -> Result<u64, Error> {
    loop {
        let mut bytes = [0; 8];
        fill_random(&mut bytes)
            .map_err(|error| Error::io("generate an id for", path, io::Error::other(error.to_string())))?;
        let id = u64::from_le_bytes(bytes);
        if id != 0 {
            return Ok(id);
        }
    }
}
