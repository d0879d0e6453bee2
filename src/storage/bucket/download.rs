//! Reads a file at a URL in ranges, so that its readers need neither memory nor disk for a copy.

use std::io::{self, ErrorKind, Read};
use std::path::Path;
use std::sync::Arc;

use futures_util::TryStreamExt;
use object_store::GetOptions;
use parking_lot::Mutex;

use super::folder::{Folder, run};
use super::location::Location;
use crate::platform::disk::{Disk, File, ReadOnly};

const RANGE_BYTES: u64 = 2 << 20;

/// As [`Disk::open_read`], for a path that may be the URL of a file.
pub(crate) fn open_read(disk: &dyn Disk, path: &Path) -> io::Result<Arc<dyn File>> {
    let Ok(Some(location)) = Location::of_path(path) else { return disk.open_read(path) };
    let (parent, name) = location.split();
    let folder = Folder::open(&parent)?;
    let key = folder.key(name)?;
    let length = folder.length(name)?.ok_or_else(|| io::Error::new(ErrorKind::NotFound, "no such file"))?;
    let cache = Mutex::new((0, Vec::with_capacity(RANGE_BYTES as usize)));
    Ok(Arc::new(ReadOnly::new(length, move |offset, buffer: &mut [u8]| {
        let (start, range) = &mut *cache.lock();
        if !(*start..*start + range.len() as u64).contains(&offset) {
            range.clear();
            *start = offset;
            let options = GetOptions {
                range: Some((offset..length.min(offset + RANGE_BYTES)).into()),
                ..GetOptions::default()
            };
            let mut pieces = run(folder.store.get_opts(&key, options))?.into_stream();
            while let Some(piece) = run(pieces.try_next())? {
                range.extend_from_slice(&piece);
            }
        }
        (&range[(offset - *start) as usize..]).read(buffer)
    })))
}
