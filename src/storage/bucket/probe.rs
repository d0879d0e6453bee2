//! Tries each kind of request that scheduled backups need, on a file that neither a restore nor the retention looks at.

use std::io;

use bytes::Bytes;
use serde_json::json;

use super::folder::Folder;
use super::upload::Upload;

const CREATED: Bytes = Bytes::from_static(b"created");
const REPLACED: Bytes = Bytes::from_static(b"replaced");
const UPLOADED: Bytes = Bytes::from_static(b"uploaded");

impl Folder {
    /// `id` keeps the files of concurrent probes apart.
    pub(crate) fn probe(&self, id: u64) -> io::Result<()> {
        self.files()?;
        let name = format!("check-{id:016x}.tmp");
        let created = self.replace(&name, &CREATED, None).map_err(cannot("create a file"))?;
        let changed = self.change(&name);
        let deleted = self.delete(&[&name]).map_err(cannot(&format!("delete {name}")));
        if created.version.is_some_and(|id| id != "null") {
            tracing::warn!(
                "the bucket keeps versions, so deleting old backups frees no space without a lifecycle rule such as {}",
                self.lifecycle_rule()
            );
        }
        changed.and(deleted)
    }

    fn change(&self, name: &str) -> io::Result<()> {
        let read = |expected: Bytes| match self.read(name).map_err(cannot("read a file"))? {
            Some((content, version)) if content == expected => Ok(version),
            _ => Err(io::Error::other("a file does not read back as it was written")),
        };
        self.replace(name, &REPLACED, Some(read(CREATED)?)).map_err(cannot("replace a file"))?;
        let uploaded = Upload::begin(self, name, UPLOADED.len() as u64).and_then(|mut upload| {
            upload.write(UPLOADED)?;
            upload.finish()
        });
        uploaded.map_err(cannot("upload a file in parts"))?;
        read(UPLOADED).map(drop)
    }

    fn lifecycle_rule(&self) -> serde_json::Value {
        json!({
            "Status": "Enabled",
            "Filter": { "Prefix": format!("{}/", self.location.key).trim_start_matches('/') },
            "NoncurrentVersionExpiration": { "NoncurrentDays": 1 },
            "Expiration": { "ExpiredObjectDeleteMarker": true },
            "AbortIncompleteMultipartUpload": { "DaysAfterInitiation": 1 },
        })
    }
}

fn cannot(action: &str) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::other(format!("cannot {action}: {error}"))
}
