//! [`Upload`]: writes a file in parts, and holds one part at a time.

use std::io;

use bytes::Bytes;
use object_store::path::Path as Key;
use object_store::{MultipartUpload, ObjectStoreExt, PutPayload, PutPayloadMut};

use super::folder::{Folder, run};

/// The limits of S3.
const MIN_PART_BYTES: u64 = 5 << 20;
const MAX_PARTS: u64 = 10_000;

/// Dropping it before [`Upload::finish`] removes the parts.
pub(crate) struct Upload {
    folder: Folder,
    key: Key,
    parts: Box<dyn MultipartUpload>,
    /// Some servers demand equal parts.
    part_bytes: usize,
    part: PutPayloadMut,
    missing_bytes: u64,
    has_parts: bool,
    is_finished: bool,
}

impl Upload {
    pub(crate) fn begin(folder: &Folder, name: &str, length: u64) -> io::Result<Upload> {
        let key = folder.key(name)?;
        Ok(Upload {
            parts: run(folder.writer().put_multipart(&key))?,
            folder: folder.clone(),
            key,
            part_bytes: length.div_ceil(MAX_PARTS).max(MIN_PART_BYTES) as usize,
            part: PutPayloadMut::new(),
            missing_bytes: length,
            has_parts: false,
            is_finished: false,
        })
    }

    pub(crate) fn write(&mut self, mut piece: Bytes) -> io::Result<()> {
        while !piece.is_empty() {
            let fitting = piece.split_to(piece.len().min(self.part_bytes - self.part.content_length()));
            self.missing_bytes = self.missing_bytes.saturating_sub(fitting.len() as u64);
            self.part.push(fitting);
            if self.part.content_length() == self.part_bytes || self.missing_bytes == 0 {
                let part = std::mem::take(&mut self.part).freeze();
                self.send(part)?;
                self.has_parts = true;
            }
        }
        Ok(())
    }

    /// Makes the file visible, if it has its whole length.
    pub(crate) fn finish(mut self) -> io::Result<()> {
        if self.missing_bytes > 0 {
            return Err(io::Error::other("the backup was interrupted"));
        }
        run(self.parts.complete())?;
        self.is_finished = true;
        Ok(())
    }

    fn send(&mut self, part: PutPayload) -> io::Result<()> {
        match run(async { self.parts.put_part(part.clone()).await }) {
            // An upload declares its checksums when it begins.
            Err(error) if !self.has_parts && self.folder.adopts_checksums(&error) => {
                _ = run(self.parts.abort());
                self.parts = run(self.folder.writer().put_multipart(&self.key))?;
                run(async { self.parts.put_part(part).await })
            }
            sent => sent,
        }
    }
}

impl Drop for Upload {
    fn drop(&mut self) {
        if !self.is_finished {
            // Parts that stay are in no listing.
            _ = run(self.parts.abort());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::platform::disk::{Disk, Real};
    use crate::storage::bucket::location::Location;

    #[test]
    fn a_short_upload_leaves_nothing() {
        let directory = tempfile::tempdir().unwrap();
        let folder =
            Folder::open(&Location::parse(&format!("file://{}", directory.path().display())).unwrap())
                .unwrap();
        let mut upload = Upload::begin(&folder, "a.backup", 7 << 20).unwrap();
        upload.write(vec![1; 6 << 20].into()).unwrap();
        assert_eq!(folder.files().unwrap(), []);
        assert!(upload.finish().is_err());
        assert!(Real.read_dir(directory.path()).unwrap().is_empty());
    }
}
