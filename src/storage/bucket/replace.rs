//! Replaces a small file unless somebody else has changed it, as far as the server can check that.
//!
//! ```text
//! If-Match: "tag" --412--> If-Match: tag --412--> no condition
//!       '-------------------501------------------------^
//! ```
//!
//! Each step to the right first reads the file, and fails if it has changed. Every write starts on the left, so one odd
//! response weakens no later write.

use std::io::{self, ErrorKind};

use bytes::Bytes;
use object_store::{ObjectStoreExt, PutMode, UpdateVersion};

use super::folder::{Folder, if_found, run};

impl Folder {
    /// The content and the version of a small file. `None` if there is no such file.
    pub(super) fn read(&self, name: &str) -> io::Result<Option<(Bytes, UpdateVersion)>> {
        let Some(file) = if_found(run(self.store.get(&self.key(name)?)))? else { return Ok(None) };
        let version = UpdateVersion { e_tag: file.meta.e_tag.clone(), version: file.meta.version.clone() };
        Ok(Some((run(file.bytes())?, version)))
    }

    /// Fails unless the file has the `expected` version, or is absent for `None`. Returns the new version.
    pub(super) fn replace(
        &self,
        name: &str,
        content: &Bytes,
        expected: Option<UpdateVersion>,
    ) -> io::Result<UpdateVersion> {
        let tag = expected.as_ref().map(|version| version.e_tag.clone());
        let conditions = match expected {
            Some(version) => vec![PutMode::Update(version.clone()), PutMode::Update(unquoted(version))],
            None => vec![PutMode::Create],
        };
        for condition in conditions {
            let kind = match self.put(name, content, condition) {
                Err(error) if matches!(error.kind(), ErrorKind::Unsupported | ErrorKind::AlreadyExists) => {
                    error.kind()
                }
                written => return written,
            };
            if self.read(name)?.map(|(_, version)| version.e_tag) != tag {
                return Err(io::Error::other(format!("another writer has changed {name}")));
            }
            if kind == ErrorKind::Unsupported {
                break;
            }
        }
        self.put(name, content, PutMode::Overwrite)
    }

    fn put(&self, name: &str, content: &Bytes, mode: PutMode) -> io::Result<UpdateVersion> {
        let key = self.key(name)?;
        let put = || run(self.writer().put_opts(&key, content.clone().into(), mode.clone().into()));
        let written = match put() {
            Err(error) if self.adopts_checksums(&error) => put(),
            written => written,
        };
        Ok(written?.into())
    }
}

/// Ceph compares `If-Match` with the bare tag, while R2 demands the quotes.
fn unquoted(version: UpdateVersion) -> UpdateVersion {
    UpdateVersion { e_tag: version.e_tag.map(|tag| tag.replace('"', "")), version: None }
}
