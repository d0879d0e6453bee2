//! [`Folder`]: the files directly below one prefix.

use std::io::{self, ErrorKind};
use std::sync::{Arc, LazyLock, OnceLock};

use futures_util::stream::{self, StreamExt};
use object_store::aws::{AmazonS3, Checksum};
use object_store::local::LocalFileSystem;
use object_store::path::Path as Key;
use object_store::{ObjectStore, ObjectStoreExt};
use tokio::runtime::{Builder, Runtime};

use super::location::Location;
use super::name::Name;
use super::s3;
use crate::platform::disk::{Disk, Real};
use crate::platform::http_client::cause;

/// Encrypting an upload must not delay the threads that serve clients. It starts with the first request.
static RUNTIME: LazyLock<io::Result<Runtime>> = LazyLock::new(|| {
    Builder::new_multi_thread().worker_threads(1).thread_name("bucket").enable_all().build()
});

#[derive(Clone)]
pub(crate) struct Folder {
    pub(crate) location: Location,
    pub(super) store: Arc<dyn ObjectStore>,
    /// The client for writes, once the server has demanded checksums. Some other servers reject them.
    with_checksums: Arc<OnceLock<AmazonS3>>,
}

impl Folder {
    /// Sends no request. A directory must exist.
    pub(crate) fn open(location: &Location) -> io::Result<Folder> {
        let store: Arc<dyn ObjectStore> = match &location.bucket {
            Some(bucket) => Arc::new(s3::client(bucket, None).map_err(io::Error::other)?),
            None => Arc::new(LocalFileSystem::new().with_fsync(true)),
        };
        let folder = Folder { location: location.clone(), store, with_checksums: Arc::default() };
        folder.local_names()?;
        Ok(folder)
    }

    /// The name and the length of each file.
    pub(crate) fn files(&self) -> io::Result<Vec<(String, u64)>> {
        // The library lists a missing directory as empty.
        self.local_names()?;
        let files = run(self.store.list_with_delimiter(Some(&self.location.key)))?.objects;
        Ok(files.iter().filter_map(|file| Some((file.location.filename()?.to_owned(), file.size))).collect())
    }

    /// The regular backups, the newest first.
    pub(crate) fn backups(&self) -> io::Result<Vec<Name>> {
        let mut names: Vec<_> = self.files()?.iter().filter_map(|(name, _)| Name::parse(name)).collect();
        names.sort_unstable_by(|one, other| other.cmp(one));
        Ok(names)
    }

    /// `None` if there is no such file.
    pub(crate) fn length(&self, name: &str) -> io::Result<Option<u64>> {
        if_found(run(self.store.head(&self.key(name)?)).map(|file| file.size))
    }

    pub(crate) fn delete(&self, names: &[impl ToString]) -> io::Result<()> {
        let keys = names.iter().map(|name| self.key(&name.to_string())).collect::<io::Result<Vec<_>>>()?;
        let mut deleted = self.store.delete_stream(stream::iter(keys).map(Ok).boxed());
        while run(async { deleted.next().await.transpose() })?.is_some() {}
        Ok(())
    }

    /// Removes the files that killed uploads of the same line have left in a directory before `next`.
    pub(crate) fn delete_unfinished(&self, next: Name) -> io::Result<()> {
        for file in self.local_names()? {
            let name = file.split_once('#').and_then(|(name, _)| Name::parse(name));
            if name.is_some_and(|name| name.line == next.line && name < next) {
                Real.remove(&self.location.directory().join(file))?;
            }
        }
        Ok(())
    }

    pub(super) fn writer(&self) -> &dyn ObjectStore {
        self.with_checksums.get().map_or(&*self.store, |client| client)
    }

    /// Whether a write has failed for lack of a checksum, which Object Lock demands. All further writes then have one.
    pub(super) fn adopts_checksums(&self, error: &io::Error) -> bool {
        let reason = error.to_string().to_ascii_lowercase();
        let is_demand = ["content-md5", "x-amz-checksum"].iter().any(|header| reason.contains(header));
        let Some(bucket) = self.location.bucket.as_ref().filter(|_| is_demand) else { return false };
        let Ok(client) = s3::client(bucket, Some(Checksum::SHA256)) else { return false };
        self.with_checksums.get_or_init(|| client);
        true
    }

    pub(super) fn key(&self, name: &str) -> io::Result<Key> {
        Key::parse(format!("{}/{name}", self.location.key)).map_err(io::Error::other)
    }

    fn local_names(&self) -> io::Result<Vec<String>> {
        match self.location.bucket {
            Some(_) => Ok(Vec::new()),
            None => Real.read_dir(&self.location.directory()),
        }
    }
}

/// Waits for a request. A failed `If-Match` has the kind `AlreadyExists`.
pub(super) fn run<T>(request: impl Future<Output = object_store::Result<T>>) -> io::Result<T> {
    let runtime = RUNTIME.as_ref().map_err(io::Error::other)?;
    runtime.block_on(request).map_err(|error| {
        let reason =
            cause(&error).replace("Server returned non-2xx status code:", "the server responded with");
        let kind = match error {
            object_store::Error::NotFound { .. } if !reason.contains("NoSuchBucket") => ErrorKind::NotFound,
            object_store::Error::NotImplemented { .. } => ErrorKind::Unsupported,
            object_store::Error::Precondition { .. } => ErrorKind::AlreadyExists,
            _ if reason.contains("501 Not Implemented") || reason.contains(": NotImplemented") => {
                ErrorKind::Unsupported
            }
            _ => ErrorKind::Other,
        };
        io::Error::new(kind, reason.trim_end_matches([':', ' ']))
    })
}

pub(super) fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}
