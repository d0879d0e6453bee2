//! The layout of an archive.
//!
//! ```text
//! byte  size
//!    0     8  89 'K' 'V' 'S' 'H' 'R' 'D' 0A
//!    8     2  format: 1
//!   10     2  number of shards: 1 to 256
//!   12     4  CRC-32C of bytes 0 to 12. Up to here the layout is the same in every format
//!   16    33  for each shard, by ascending id from 0 on:
//!                1  id
//!               16  cluster
//!                8  index of the last entry in its snapshot
//!                8  length of its snapshot
//!    -     4  CRC-32C of the list of shards
//!    -     -  the snapshots in the same order, without gaps; the file ends behind the last one
//! ```
//!
//! Numbers are little endian.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::partition::is_partition;
use crate::model::{ShardId, ShardState};
use crate::platform::disk::{Disk, File};
use crate::storage::bucket;
use crate::storage::snapshot::error::Error;
use crate::storage::snapshot::reader::Reader;
use crate::storage::snapshot::wire::Cursor;

const MAGIC: [u8; 8] = *b"\x89KVSHRD\n";
const FORMAT: u16 = 1;
const PREFIX_BYTES: usize = 16;
const LISTING_BYTES: usize = 33;
const CHECKSUM_BYTES: usize = 4;

/// The description of one snapshot in the header.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Listing {
    pub(crate) shard: ShardId,
    pub(crate) cluster: u128,
    pub(crate) index: u64,
    pub(crate) bytes: u64,
}

/// The place of one snapshot in a file.
#[derive(Clone, Debug)]
pub(in crate::storage::snapshot) struct Section {
    pub(in crate::storage::snapshot) range: Range<u64>,
    /// `None` if the file is a plain snapshot.
    listing: Option<Listing>,
}

/// A backup whose header is verified. A plain snapshot counts as an archive of one section.
#[derive(Debug)]
pub(in crate::storage::snapshot) struct Archive {
    file: Arc<dyn File>,
    path: PathBuf,
    /// Never empty. Shard 0 comes first.
    pub(in crate::storage::snapshot) sections: Vec<Section>,
}

/// The bytes in front of these snapshots.
pub(crate) fn archive_header(listings: &[Listing]) -> Vec<u8> {
    let mut out = [&MAGIC[..], &FORMAT.to_le_bytes(), &(listings.len() as u16).to_le_bytes()].concat();
    out.extend(crc32c::crc32c(&out).to_le_bytes());
    for Listing { shard, cluster, index, bytes } in listings {
        out.push(shard.0);
        out.extend(cluster.to_le_bytes());
        out.extend(index.to_le_bytes());
        out.extend(bytes.to_le_bytes());
    }
    out.extend(crc32c::crc32c(&out[PREFIX_BYTES..]).to_le_bytes());
    out
}

impl Archive {
    /// `path` may be a URL.
    pub(in crate::storage::snapshot) fn open(disk: &dyn Disk, path: &Path) -> Result<Archive, Error> {
        let file = bucket::open_read(disk, path).map_err(Error::io("opening", path))?;
        Archive::of_file(file, path)
    }

    /// `path` names the file in errors.
    pub(in crate::storage::snapshot) fn of_file(file: Arc<dyn File>, path: &Path) -> Result<Archive, Error> {
        let length = file.len().map_err(Error::io("reading", path))?;
        let mut archive = Archive { file, path: path.to_owned(), sections: Vec::new() };
        archive.sections = match length >= MAGIC.len() as u64 && archive.read(0, MAGIC.len())? == MAGIC {
            true => archive.list(length)?,
            false => vec![Section { range: 0..length, listing: None }],
        };
        Ok(archive)
    }

    /// Whether the file is a snapshot and no archive.
    pub(in crate::storage::snapshot) fn is_plain(&self) -> bool {
        self.sections[0].listing.is_none()
    }

    /// Opens the snapshot in a section.
    pub(in crate::storage::snapshot) fn reader(&self, section: &Section) -> Result<Reader, Error> {
        let reader = Reader::within(Arc::clone(&self.file), &self.path, section.range.clone())?;
        let meta = &reader.header().meta;
        match section.listing {
            Some(listed) if (listed.cluster, listed.index) != (meta.cluster, meta.last_log.index) => {
                Err(reader.corrupt(0, "the snapshot does not match the list of shards"))
            }
            _ => Ok(reader),
        }
    }

    /// The state as a shard in a section. Only a plain snapshot may have none.
    pub(in crate::storage::snapshot) fn state(&self, section: &Section) -> Result<Option<ShardState>, Error> {
        let mut reader = self.reader(section)?;
        let state = reader.find_shard_state()?;
        match section.listing {
            Some(listed) if state.as_ref().is_none_or(|state| state.id != listed.shard) => {
                Err(reader.corrupt(0, format!("the snapshot is not one of shard {}", listed.shard)))
            }
            _ => Ok(state),
        }
    }

    /// The states in all sections. Checks that those of an archive share all hash slots among them.
    pub(in crate::storage::snapshot) fn states(&self) -> Result<Vec<Option<ShardState>>, Error> {
        let states =
            self.sections.iter().map(|section| self.state(section)).collect::<Result<Vec<_>, _>>()?;
        if self.is_plain() || is_partition(&states.iter().flatten().collect::<Vec<_>>()) {
            return Ok(states);
        }
        Err(Error::corrupt(&self.path, 0, "its shards do not own each hash slot exactly once"))
    }

    /// The section of a shard. A cluster without shards is shard 0.
    pub(in crate::storage::snapshot) fn section(&self, shard: ShardId) -> Result<&Section, Error> {
        let mut ids = Vec::new();
        for section in &self.sections {
            let id = match section.listing {
                Some(listed) => listed.shard,
                None => self.state(section)?.map_or(ShardId::FIRST, |state| state.id),
            };
            if id == shard {
                return Ok(section);
            }
            ids.push(id.to_string());
        }
        let held = ids.join(", ");
        Err(Error::unfit(&self.path, format!("the backup has no shard {shard}; its shards: {held}")))
    }

    fn list(&self, length: u64) -> Result<Vec<Section>, Error> {
        let corrupt = |offset, what: &str| Error::corrupt(&self.path, offset, what);
        let prefix = self.read_checked(0, PREFIX_BYTES, length)?;
        let mut cursor = Cursor::new(&prefix[MAGIC.len()..]);
        let (Some(FORMAT), Some(count @ 1..=256)) = (cursor.u16(), cursor.u16()) else {
            return Err(corrupt(0, "unknown backup format"));
        };
        let list_bytes = usize::from(count) * LISTING_BYTES + CHECKSUM_BYTES;
        let list = self.read_checked(PREFIX_BYTES as u64, list_bytes, length)?;
        let mut cursor = Cursor::new(&list);
        let listings: Vec<_> = std::iter::from_fn(|| decode_listing(&mut cursor)).collect();
        if listings[0].shard != ShardId::FIRST || !listings.is_sorted_by(|a, b| a.shard < b.shard) {
            return Err(corrupt(PREFIX_BYTES as u64, "the list of shards is out of order"));
        }
        let (mut start, mut sections) = ((PREFIX_BYTES + list_bytes) as u64, Vec::new());
        for listing in listings {
            if listing.bytes > length - start {
                return Err(corrupt(start, "the file is truncated"));
            }
            sections.push(Section { range: start..start + listing.bytes, listing: Some(listing) });
            start += listing.bytes;
        }
        if start == length {
            Ok(sections)
        } else {
            Err(corrupt(start, "unexpected data after the last shard"))
        }
    }

    /// Reads `bytes` that end with their checksum, and returns them without it. `length` is that of the file.
    fn read_checked(&self, offset: u64, bytes: usize, length: u64) -> Result<Vec<u8>, Error> {
        if offset + bytes as u64 > length {
            return Err(Error::corrupt(&self.path, offset, "the file is truncated"));
        }
        let mut fields = self.read(offset, bytes)?;
        let checksum = fields.split_off(bytes - CHECKSUM_BYTES);
        if checksum != crc32c::crc32c(&fields).to_le_bytes() {
            return Err(Error::corrupt(&self.path, offset, "the header does not match its checksum"));
        }
        Ok(fields)
    }

    fn read(&self, offset: u64, bytes: usize) -> Result<Vec<u8>, Error> {
        let mut buffer = vec![0; bytes];
        self.file.read_exact_at(offset, &mut buffer).map_err(Error::io("reading", &self.path))?;
        Ok(buffer)
    }
}

fn decode_listing(cursor: &mut Cursor<'_>) -> Option<Listing> {
    let shard = ShardId(cursor.u8()?);
    Some(Listing { shard, cluster: cursor.u128()?, index: cursor.u64()?, bytes: cursor.u64()? })
}
